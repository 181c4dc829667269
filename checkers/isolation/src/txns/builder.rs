//! [`TxnsBuilder`]: from the operations of a history to [`Txns`].

use danso_checkers_common::brief::brief;
use danso_checkers_common::limits::CheckError;
use danso_vocab::history::{MicroOp, MicroOpKind, ReadList};
use danso_vocab::{History, Op, Status, Value};
use index_vec::{IndexVec, index_vec};
use rustc_hash::FxHashMap;

use super::value_table::ValueTable;
use super::{InitialValues, ListRef, Mop, ObjectType, Txns, requested};
use crate::ids::{KeyId, TxnName, ValueId};

/// Whether this is the result of a requested micro-operation.
fn is_result_of(requested: MicroOp, result: MicroOp) -> bool {
    use MicroOpKind::{Append, Read, ReadList, ReadNil, Write};
    requested.key == result.key
        && match (requested.kind, result.kind) {
            (Append(a), Append(b)) | (Write(a), Write(b)) => a == b,
            (ReadNil | Read(_) | ReadList(_), ReadNil | Read(_) | ReadList(_)) => true,
            _ => false,
        }
}

/// The longest list that was read of each key, as ids of the history.
///
/// The history stores the longest list of each key in any transaction. That is not the longest
/// result if a request or a failed transaction contains a list, too.
fn longest(history: &History) -> IndexVec<KeyId, &[u32]> {
    let mut longest: IndexVec<KeyId, &[u32]> = index_vec![&[][..]; history.txn_keys()];
    let mut contradicted: IndexVec<KeyId, bool> = index_vec![false; longest.len()];
    let reads = || {
        let mops = history.ops().filter_map(Op::ret_micro_ops).flatten();
        mops.filter_map(|mop| match mop.kind {
            MicroOpKind::ReadList(list) => Some((KeyId::from_raw(mop.key), list)),
            _ => None,
        })
    };
    for (key, list) in reads() {
        let longest = &mut longest[key];
        match list {
            ReadList::Prefix(length) if length as usize <= longest.len() => {}
            ReadList::Prefix(_) => *longest = history.txn_list(key.raw(), list),
            ReadList::Other(_) => contradicted[key] = true,
        }
    }
    if contradicted.contains(&true) {
        longest.iter_mut().zip(&contradicted).filter(|(_, c)| **c).for_each(|(l, _)| *l = &[]);
        for (key, list) in reads().filter(|(key, _)| contradicted[*key]) {
            let (longest, list) = (&mut longest[key], history.txn_list(key.raw(), list));
            if list.len() > longest.len() && list.starts_with(longest) {
                *longest = list;
            }
        }
    }
    longest
}

/// Builds [`Txns`].
pub(super) struct TxnsBuilder<'h> {
    txns: Txns<'h>,
    table: ValueTable,
    /// The longest list of each key, as ids of the history.
    longest: IndexVec<KeyId, &'h [u32]>,
    /// Whether a transaction that did not fail writes each value.
    is_written: IndexVec<ValueId, bool>,
    /// Values of registers that are not in the history on their own, by key.
    unwritten: FxHashMap<(KeyId, Value), ValueId>,
    /// The lists that contradict a longer one, by their number in the history.
    divergent: FxHashMap<(KeyId, ReadList), ListRef>,
}

impl<'h> TxnsBuilder<'h> {
    pub(super) fn new(
        history: &'h History,
        objects: ObjectType,
        initial: InitialValues,
    ) -> TxnsBuilder<'h> {
        let txns = Txns {
            rows: IndexVec::with_capacity(history.len()),
            keys: (0..history.txn_keys() as u32).collect(),
            ..Txns::empty(history, objects, initial)
        };
        let longest = longest(history);
        let table = ValueTable::new(history, &longest);
        let (unwritten, divergent) = (FxHashMap::default(), FxHashMap::default());
        let is_written = IndexVec::new();
        let mut builder = TxnsBuilder { txns, table, longest, is_written, unwritten, divergent };
        for key in builder.txns.keys() {
            for element in builder.longest[key] {
                let id = builder.value(key, *element);
                builder.txns.longest.push(id);
            }
            builder.txns.longest.end_row();
        }
        builder
    }

    pub(super) fn finish(self) -> Txns<'h> {
        self.txns
    }

    pub(super) fn add(&mut self, op: Op<'h>) -> Result<(), CheckError> {
        let Some(asked) = requested(op) else {
            if op.f() != "txn" || op.status() == Status::Fail {
                return Ok(());
            }
            if op.is_ok() || !op.arg().is_nil() {
                return Err(CheckError::Malformed(self.malformed(op)));
            }
            self.txns.unrecorded = Some(op);
            return Ok(());
        };
        let answered = op.ret_micro_ops();
        match &answered {
            Some(answered) => {
                let mut both = asked.clone().zip(answered.clone());
                if asked.len() != answered.len() || !both.all(|(a, b)| is_result_of(a, b)) {
                    return Err(CheckError::Input(format!(
                        "the result of {} has other micro-operations than its invocation",
                        TxnName::from(op)
                    )));
                }
            }
            // It took effect, and does not say what it read.
            None if op.ret().is_none_or(|ret| ret.is_nil()) => {}
            None => return Err(CheckError::Malformed(self.malformed(op))),
        }
        self.txns.rows.push(op.into());
        let known = answered.is_some();
        for mop in answered.unwrap_or(asked) {
            let mop = self.mop(op, mop, known)?;
            self.txns.mops.push(mop);
        }
        self.txns.mops.end_row();
        Ok(())
    }

    fn mop(&mut self, op: Op<'h>, mop: MicroOp, answered: bool) -> Result<Mop, CheckError> {
        let key = KeyId::from_raw(mop.key);
        Ok(match (mop.kind, self.txns.objects) {
            (MicroOpKind::Append(value), ObjectType::Lists) => {
                Mop::Append { key, value: self.written(op, key, value) }
            }
            (MicroOpKind::Write(id), ObjectType::Registers) => {
                let value = self.written(op, key, id);
                if op.status() != Status::Fail && self.is_initial(key, &self.txns.history.value(id))
                {
                    self.txns.rewritten.insert(key, value);
                    self.txns.has_repeats = true;
                }
                Mop::Write { key, value }
            }
            (MicroOpKind::Append(_), ObjectType::Registers) => {
                return Err(CheckError::Input(format!(
                    "{} appends to a list: use --model list-append",
                    brief(op)
                )));
            }
            (MicroOpKind::Write(_), ObjectType::Lists) => {
                return Err(CheckError::Input(format!(
                    "{} writes a register: use --model rw-register",
                    brief(op)
                )));
            }
            (_, _) if !answered => Mop::Unread { key },
            (MicroOpKind::ReadNil, ObjectType::Registers) if self.txns.initial.is_nil() => {
                Mop::Read { key, value: ValueId::INITIAL }
            }
            (MicroOpKind::ReadNil, ObjectType::Registers) => {
                let value = self.number(key, Value::Nil);
                self.read(key, value)
            }
            (MicroOpKind::Read(value), ObjectType::Registers) => {
                let value = self.value(key, value);
                self.read(key, value)
            }
            (MicroOpKind::ReadList(list), ObjectType::Registers) => {
                let history = self.txns.history;
                let elements = history.txn_list(key.raw(), list).iter();
                let list = elements.map(|id| history.value(*id).into_owned()).collect();
                let value = self.number(key, Value::List(list));
                self.read(key, value)
            }
            (MicroOpKind::ReadNil, ObjectType::Lists) => Mop::ReadList { key, list: ListRef(0) },
            (MicroOpKind::ReadList(list), ObjectType::Lists) => {
                Mop::ReadList { key, list: self.list(key, list) }
            }
            (MicroOpKind::Read(_), ObjectType::Lists) => {
                return Err(CheckError::Malformed(self.malformed(op)));
            }
        })
    }

    /// The number of a value, given its id in the history.
    fn value(&mut self, key: KeyId, id: u32) -> ValueId {
        let entry = self.table.entry(key, id);
        entry.get().unwrap_or_else(|| {
            let value = self.txns.values.push(id);
            *entry = value.into();
            value
        })
    }

    /// The number of a value that a transaction writes.
    fn written(&mut self, op: Op<'h>, key: KeyId, id: u32) -> ValueId {
        let value = self.value(key, id);
        if op.status() != Status::Fail {
            if self.is_written.len() <= value {
                self.is_written.resize(2 * self.txns.values.len(), false);
            }
            self.txns.has_repeats |= std::mem::replace(&mut self.is_written[value], true);
        }
        value
    }

    fn is_initial(&self, key: KeyId, value: &Value) -> bool {
        match self.txns.initial.is_nil() {
            true => value.is_nil(),
            false => *value == *self.txns.value_of(key, ValueId::INITIAL),
        }
    }

    /// A read of a register.
    fn read(&self, key: KeyId, value: ValueId) -> Mop {
        let is_initial =
            !self.txns.initial.is_nil() && self.is_initial(key, &self.txns.value(value));
        Mop::Read { key, value: if is_initial { ValueId::INITIAL } else { value } }
    }

    /// The number of a value of a register that may have no id in the history.
    fn number(&mut self, key: KeyId, value: Value) -> ValueId {
        if let Some(id) = self.txns.history.value_id(&value) {
            return self.value(key, id);
        }
        *self.unwritten.entry((key, value)).or_insert_with_key(|(_, value)| {
            // This entry is never read, since `unwritten` has the value.
            let number = self.txns.values.push(u32::MAX);
            self.txns.unwritten.insert(number, value.clone());
            number
        })
    }

    fn list(&mut self, key: KeyId, list: ReadList) -> ListRef {
        let elements = self.txns.history.txn_list(key.raw(), list);
        // Prefixes of the longest list need no comparison: in the history they begin at the same
        // address.
        let longest = self.longest[key];
        if elements.len() <= longest.len()
            && (elements.as_ptr() == longest.as_ptr() || longest.starts_with(elements))
        {
            return ListRef(elements.len() as u32);
        }
        if let Some(known) = self.divergent.get(&(key, list)) {
            return *known;
        }
        let ids = elements.iter().map(|element| self.value(key, *element)).collect();
        self.txns.divergent.push(ids);
        let number = ListRef(ListRef::FIRST_DIVERGENT + self.txns.divergent.len() as u32 - 1);
        self.divergent.insert((key, list), number);
        number
    }

    /// The error for a transaction of another form.
    fn malformed(&self, op: Op<'_>) -> String {
        let expected = match self.txns.objects {
            ObjectType::Lists => "[[append key element] [r key nil] …]",
            ObjectType::Registers => "[[w key value] [r key nil] …]",
        };
        // Text is a value of its own, so a list that is not JSON is not rejected earlier.
        let is_text = op.arg().str().is_some_and(|text| text.trim_start().starts_with('['));
        let hint = match is_text {
            true => "; this is text, not JSON: write plain double quotes, and null for nothing",
            false => "",
        };
        format!("cannot read `{}`: expected {expected}{hint}", brief(op))
    }
}

//! [`Reader`]: from the operations of a history to [`Txns`].

use danso_checkers_common::brief::brief;
use danso_checkers_common::rows::Rows;
use danso_vocab::history::{MicroOp, MicroOpKind, ReadList};
use danso_vocab::{History, Op, Status, Value};
use rustc_hash::FxHashMap;

use super::numbers::Numbers;
use super::{Initial, List, Mop, NIL_VALUE, Objects, Txns, requested};

/// Whether this is the result of a requested micro-operation.
fn answers(requested: MicroOp, result: MicroOp) -> bool {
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
fn longest(history: &History) -> Vec<&[u32]> {
    let mut longest: Vec<&[u32]> = vec![&[]; history.txn_keys()];
    let mut contradicted = vec![false; longest.len()];
    let reads = || {
        let mops = history.ops().filter_map(Op::ret_micro_ops).flatten();
        mops.filter_map(|mop| match mop.kind {
            MicroOpKind::ReadList(list) => Some((mop.key, list)),
            _ => None,
        })
    };
    for (key, list) in reads() {
        let (at, longest) = (key as usize, &mut longest[key as usize]);
        match list {
            ReadList::Prefix(length) if length as usize <= longest.len() => {}
            ReadList::Prefix(_) => *longest = history.txn_list(key, list),
            ReadList::Other(_) => contradicted[at] = true,
        }
    }
    if contradicted.contains(&true) {
        longest.iter_mut().zip(&contradicted).filter(|(_, c)| **c).for_each(|(l, _)| *l = &[]);
        for (key, list) in reads().filter(|(key, _)| contradicted[*key as usize]) {
            let (longest, list) = (&mut longest[key as usize], history.txn_list(key, list));
            if list.len() > longest.len() && list.starts_with(longest) {
                *longest = list;
            }
        }
    }
    longest
}

/// Builds [`Txns`].
pub(super) struct Reader<'h> {
    txns: Txns<'h>,
    numbers: Numbers,
    /// The longest list of each key, as ids of the history.
    longest: Vec<&'h [u32]>,
    /// By register: the last transaction that writes its initial value again, and one that does so
    /// and did not fail.
    rewritten: FxHashMap<u32, (u32, Option<Op<'h>>)>,
    /// Values of registers that are not in the history on their own, by key.
    unwritten: FxHashMap<(u32, Value), u32>,
    /// Numbers of lists that contradict a longer one, by their number in the history.
    others: FxHashMap<(u32, ReadList), List>,
}

impl<'h> Reader<'h> {
    pub(super) fn new(history: &'h History, objects: Objects, initial: Initial) -> Reader<'h> {
        let txns = Txns {
            history,
            objects,
            rows: Vec::with_capacity(history.len()),
            mops: Rows::default(),
            values: Vec::new(),
            unwritten: FxHashMap::default(),
            longest: Rows::default(),
            others: Vec::new(),
            vague: None,
            initial,
        };
        let longest = longest(history);
        let numbers = Numbers::new(history, &longest);
        let (unwritten, others) = (FxHashMap::default(), FxHashMap::default());
        let rewritten = FxHashMap::default();
        let mut reader = Reader { txns, numbers, longest, rewritten, unwritten, others };
        for key in 0..reader.longest.len() {
            for element in reader.longest[key] {
                let id = reader.value(key as u32, *element);
                reader.txns.longest.push(id);
            }
            reader.txns.longest.end();
        }
        reader
    }

    /// # Errors
    /// If a transaction writes the initial value of a register again, and one reads that value.
    pub(super) fn finish(self) -> Result<Txns<'h>, String> {
        let mops = if self.rewritten.is_empty() { &[] } else { self.txns.mops.items() };
        for mop in mops {
            if let Mop::Read { key, value: NIL_VALUE } = *mop
                && let Some((_, Some(writer))) = self.rewritten.get(&key)
            {
                return Err(format!(
                    "{} writes {} to key {}, which is also its initial value, so reads do not show \
                     which of the two they saw; if the history writes its initial values itself, \
                     pass --initial nil",
                    writer.id(),
                    self.txns.value_of(key, NIL_VALUE),
                    self.txns.key(key)
                ));
            }
        }
        Ok(self.txns)
    }

    pub(super) fn add(&mut self, op: Op<'h>) -> Result<(), String> {
        let Some(asked) = requested(op) else {
            if op.f() != "txn" || op.status() == Status::Fail {
                return Ok(());
            }
            if op.is_ok() || !op.arg().is_nil() {
                return Err(self.strange(op));
            }
            self.txns.vague = Some(op);
            return Ok(());
        };
        let answered = op.ret_micro_ops();
        match &answered {
            Some(answered) => {
                let mut both = asked.clone().zip(answered.clone());
                if asked.len() != answered.len() || !both.all(|(a, b)| answers(a, b)) {
                    return Err(format!(
                        "{} answers another transaction than it was sent",
                        op.id()
                    ));
                }
            }
            // It took effect, and does not say what it read.
            None if op.ret().is_none_or(|ret| ret.is_nil()) => {}
            None => return Err(self.strange(op)),
        }
        self.txns.rows.push(op.row() as u32);
        let known = answered.is_some();
        for mop in answered.unwrap_or(asked) {
            let mop = self.mop(op, mop, known)?;
            self.txns.mops.push(mop);
        }
        self.txns.mops.end();
        Ok(())
    }

    fn mop(&mut self, op: Op<'h>, mop: MicroOp, answered: bool) -> Result<Mop, String> {
        let key = mop.key;
        Ok(match (mop.kind, self.txns.objects) {
            (MicroOpKind::Append(value), Objects::Lists) => {
                Mop::Append { key, value: self.value(key, value) }
            }
            (MicroOpKind::Write(value), Objects::Registers) if !self.txns.initial.is_nil() => {
                if self.txns.history.value(value) == self.txns.value_of(key, NIL_VALUE) {
                    let (last, writer) = self.rewritten.entry(key).or_default();
                    *last = op.row() as u32;
                    *writer = writer.or((op.status() != Status::Fail).then_some(op));
                }
                Mop::Write { key, value: self.value(key, value) }
            }
            (MicroOpKind::Write(value), Objects::Registers)
                if op.status() != Status::Fail && self.txns.history.value(value).is_nil() =>
            {
                return Err(format!("{} writes nil, which is also the initial state", brief(op)));
            }
            (MicroOpKind::Write(value), Objects::Registers) => {
                Mop::Write { key, value: self.value(key, value) }
            }
            (MicroOpKind::Append(_), Objects::Registers) => {
                return Err(format!("{} appends to a list: use --model list-append", brief(op)));
            }
            (MicroOpKind::Write(_), Objects::Lists) => {
                return Err(format!("{} writes a register: use --model rw-register", brief(op)));
            }
            (_, _) if !answered => Mop::Unread { key },
            (MicroOpKind::ReadNil, Objects::Registers) if self.txns.initial.is_nil() => {
                Mop::Read { key, value: NIL_VALUE }
            }
            (MicroOpKind::ReadNil, Objects::Registers) => {
                let value = self.number(key, Value::Nil);
                self.read(op, key, value)
            }
            (MicroOpKind::Read(value), Objects::Registers) => {
                let value = self.value(key, value);
                self.read(op, key, value)
            }
            (MicroOpKind::ReadList(list), Objects::Registers) => {
                let history = self.txns.history;
                let elements = history.txn_list(key, list).iter();
                let list = elements.map(|id| history.value(*id).into_owned()).collect();
                let value = self.number(key, Value::List(list));
                self.read(op, key, value)
            }
            (MicroOpKind::ReadNil, Objects::Lists) => Mop::ReadList { key, list: List(0) },
            (MicroOpKind::ReadList(list), Objects::Lists) => {
                Mop::ReadList { key, list: self.list(key, list) }
            }
            (MicroOpKind::Read(_), Objects::Lists) => return Err(self.strange(op)),
        })
    }

    /// The number of a value, given its id in the history.
    fn value(&mut self, key: u32, value: u32) -> u32 {
        let number = self.numbers.at(key, value);
        if *number == Numbers::NONE {
            *number = self.txns.values.len() as u32;
            self.txns.values.push(value);
        }
        *number
    }

    /// A read of a register. It shows the initial value, unless its own transaction wrote the same.
    fn read(&self, op: Op<'h>, key: u32, value: u32) -> Mop {
        let is_initial = !self.txns.initial.is_nil()
            && self.txns.value(value) == self.txns.value_of(key, NIL_VALUE)
            && self.rewritten.get(&key).is_none_or(|(last, _)| *last != op.row() as u32);
        Mop::Read { key, value: if is_initial { NIL_VALUE } else { value } }
    }

    /// The number of a value of a register that may have no id in the history.
    fn number(&mut self, key: u32, value: Value) -> u32 {
        if let Some(id) = self.txns.history.value_id(&value) {
            return self.value(key, id);
        }
        let next = self.txns.values.len() as u32;
        *self.unwritten.entry((key, value)).or_insert_with_key(|(_, value)| {
            self.txns.values.push(Numbers::NONE);
            self.txns.unwritten.insert(next, value.clone());
            next
        })
    }

    fn list(&mut self, key: u32, list: ReadList) -> List {
        let elements = self.txns.history.txn_list(key, list);
        // Lists of the history that begin the longest one need no comparison: they begin at the same
        // place in memory.
        let longest = self.longest[key as usize];
        if elements.len() <= longest.len()
            && (elements.as_ptr() == longest.as_ptr() || longest.starts_with(elements))
        {
            return List(elements.len() as u32);
        }
        if let Some(known) = self.others.get(&(key, list)) {
            return *known;
        }
        let ids = elements.iter().map(|element| self.value(key, *element)).collect();
        self.txns.others.push(ids);
        let number = List(List::OTHER + self.txns.others.len() as u32 - 1);
        self.others.insert((key, list), number);
        number
    }

    /// The error for a transaction of another form.
    fn strange(&self, op: Op<'_>) -> String {
        let expected = match self.txns.objects {
            Objects::Lists => "[[append key element] [r key nil] …]",
            Objects::Registers => "[[w key value] [r key nil] …]",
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

//! [`HistoryFacts`]: what a history says about its transactions, for verifying proofs.

use danso_checkers_common::brief::brief;
use danso_checkers_common::index::Row;
use danso_vocab::certificate::Rejected;
use danso_vocab::history::{MicroOp, MicroOpKind};
use danso_vocab::{History, Op, OpId, Status, Value};
use index_vec::{IndexVec, index_vec};
use rustc_hash::{FxHashMap, FxHashSet};

use super::{ProofSubject, ensure};
use crate::assumptions::Assumptions;
use crate::ids::KeyId;
use crate::initial::InitialValues;
use crate::txns::ObjectType;

/// What a transaction does with one key. Values have their ids in the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum KeyAccess<'h> {
    Write(u32),
    /// It reads a list.
    List(&'h [u32]),
    /// It reads a register, which has no value of a transaction before the first write.
    Value(Option<u32>),
}

impl KeyAccess<'_> {
    /// The elements of the list, or the value of the register, if it is a read.
    pub(crate) fn seen(&self) -> Option<&[u32]> {
        match self {
            KeyAccess::Write(_) => None,
            KeyAccess::List(list) => Some(list),
            KeyAccess::Value(value) => Some(value.as_slice()),
        }
    }
}

/// What is known about a value of a key.
#[derive(Clone, Copy, Default)]
struct ValueFacts {
    /// The row of a transaction that may have committed and writes it.
    writer: Option<Row>,
    /// Whether there are several.
    several: bool,
    /// Whether a failed transaction writes it.
    failed: bool,
    /// Whether a transaction read it.
    read: bool,
    /// Its position in the list, if no read contradicts that.
    position: Option<u32>,
}

/// See the [module](self).
pub(crate) struct HistoryFacts<'h> {
    pub(crate) history: &'h History,
    pub(crate) assumptions: Assumptions,
    objects: ObjectType,
    initial: InitialValues,
    values: FxHashMap<(KeyId, u32), ValueFacts>,
    /// The longest list that was read of each key, and up to where no read contradicts it.
    longest: IndexVec<KeyId, (&'h [u32], usize)>,
    /// The initial values that are written again. They count as values with several writers.
    rewritten: FxHashSet<(KeyId, u32)>,
    /// For a reader and such a value, the writer that is assumed; none for the initial value.
    pub(super) chosen: FxHashMap<(Row, KeyId, u32), Option<Row>>,
}

/// A value that no transaction writes.
const UNWRITTEN: u32 = u32::MAX;

impl<'h> HistoryFacts<'h> {
    /// # Errors
    /// If an operation that may have happened is not such a transaction.
    pub(crate) fn new(
        history: &'h History,
        subject: ProofSubject<'_>,
    ) -> Result<HistoryFacts<'h>, Rejected> {
        let ProofSubject { objects, assumptions, .. } = subject;
        let initial = subject.initial.clone();
        let longest = index_vec![(&[][..], usize::MAX); history.txn_keys()];
        let (values, rewritten, chosen) = Default::default();
        let mut facts = HistoryFacts {
            history,
            assumptions,
            objects,
            initial,
            values,
            longest,
            rewritten,
            chosen,
        };
        ensure(history.unrecorded().next().is_none(), || "some writes are unknown".to_owned())?;
        for op in history.ops() {
            if facts.is_txn(op) {
                facts.add(op);
            } else {
                let why = || format!("{} is not a transaction of this model", brief(op));
                ensure(op.status() == Status::Fail, why)?;
            }
        }
        for (key, (list, agreed)) in facts.longest.iter_enumerated() {
            for (position, value) in (0..).zip(list.iter().take(*agreed)) {
                let known = facts.values.entry((key, *value)).or_default();
                known.position = known.position.or(Some(position));
            }
        }
        let written = facts.values.iter().filter(|(_, known)| known.writer.is_some());
        let again = written.map(|(value, _)| *value).filter(|it| facts.is_initial_id(it.0, it.1));
        facts.rewritten = again.collect();
        for value in &facts.rewritten {
            facts.values.entry(*value).or_default().several = true;
        }
        Ok(facts)
    }

    /// Whether this is the value of a register before the first write.
    fn is_initial(&self, key: KeyId, value: &Value) -> bool {
        value == self.initial.get(&self.history.value(self.history.txn_key(key.raw())))
    }

    /// The same for the id of a value.
    pub(crate) fn is_initial_id(&self, key: KeyId, id: u32) -> bool {
        !self.has_lists() && id != UNWRITTEN && self.is_initial(key, &self.history.value(id))
    }

    /// Whether the objects are lists. Otherwise they are registers.
    pub(crate) fn has_lists(&self) -> bool {
        self.objects == ObjectType::Lists
    }

    /// Whether an operation is a transaction whose result fits what was requested.
    fn is_txn(&self, op: Op<'h>) -> bool {
        let Some(asked) = op.arg_micro_ops().filter(|m| m.len() > 0 || op.f() == "txn") else {
            return false;
        };
        let fits = |mop: MicroOp| match (mop.kind, self.objects) {
            (MicroOpKind::Append(_), objects) => objects == ObjectType::Lists,
            (MicroOpKind::Write(_), objects) => objects == ObjectType::Registers,
            _ => true,
        };
        let write = |mop: MicroOp| match mop.kind {
            MicroOpKind::Append(value) | MicroOpKind::Write(value) => Some(value),
            _ => None,
        };
        let same = |(a, b): (MicroOp, MicroOp)| {
            let is_value = matches!(b.kind, MicroOpKind::Read(_));
            a.key == b.key && write(a) == write(b) && !(self.has_lists() && is_value)
        };
        let answered = match op.ret_micro_ops() {
            Some(answered) => {
                asked.len() == answered.len() && asked.clone().zip(answered).all(same)
            }
            None => op.ret().is_none_or(|ret| ret.is_nil()),
        };
        answered && asked.clone().all(fits)
    }

    fn add(&mut self, op: Op<'h>) {
        for (key, step) in self.steps(op) {
            match step {
                KeyAccess::Write(value) => {
                    let known = self.values.entry((key, value)).or_default();
                    let row = Row::from(op);
                    if op.status() == Status::Fail {
                        known.failed = true;
                    } else {
                        let again = self.objects == ObjectType::Lists;
                        known.several |= known.writer.is_some_and(|by| by != row || again);
                        known.writer = Some(row);
                    }
                }
                KeyAccess::Value(None) => {}
                KeyAccess::Value(Some(value)) => {
                    self.values.entry((key, value)).or_default().read = true;
                }
                KeyAccess::List(list) => {
                    let (longest, agreed) = &mut self.longest[key];
                    let common = if list.as_ptr() == longest.as_ptr() {
                        list.len().min(longest.len())
                    } else {
                        list.iter().zip(*longest).take_while(|(a, b)| a == b).count()
                    };
                    if common == longest.len() {
                        *longest = list;
                    } else if common < list.len() {
                        *agreed = common.min(*agreed);
                    }
                    for value in &list[common..] {
                        self.values.entry((key, *value)).or_default().read = true;
                    }
                }
            }
        }
    }

    /// What a transaction does, by the number of the key. Only one that committed is known to have
    /// read something.
    pub(crate) fn steps(&self, op: Op<'h>) -> Vec<(KeyId, KeyAccess<'h>)> {
        let answered = op.ret_micro_ops();
        let is_known = answered.is_some();
        let mut steps = Vec::new();
        for MicroOp { key, kind, .. } in answered.or(op.arg_micro_ops()).into_iter().flatten() {
            let key = KeyId::from_raw(key);
            // The id of what is read from a register, and whether that is its initial value.
            let with_id = |value: Value| {
                (self.history.value_id(&value).unwrap_or(UNWRITTEN), self.is_initial(key, &value))
            };
            let read = |(id, is_initial): (u32, bool)| {
                let is_initial = is_initial && !self.rewritten.contains(&(key, id));
                KeyAccess::Value((!is_initial).then_some(id))
            };
            let step = match kind {
                MicroOpKind::Append(value) | MicroOpKind::Write(value) => KeyAccess::Write(value),
                _ if !is_known => continue,
                MicroOpKind::ReadNil if self.has_lists() => KeyAccess::List(&[]),
                MicroOpKind::ReadNil => read(with_id(Value::Nil)),
                MicroOpKind::Read(id) => read((id, self.is_initial(key, &self.history.value(id)))),
                MicroOpKind::ReadList(list) if self.has_lists() => {
                    KeyAccess::List(self.history.txn_list(key.raw(), list))
                }
                MicroOpKind::ReadList(list) => {
                    let ids = self.history.txn_list(key.raw(), list).iter();
                    let values = ids.map(|id| self.history.value(*id).into_owned());
                    read(with_id(Value::List(values.collect())))
                }
            };
            steps.push((key, step));
        }
        steps
    }

    /// What a transaction does with one key.
    pub(crate) fn on(&self, op: Op<'h>, key: KeyId) -> Vec<KeyAccess<'h>> {
        self.steps(op).into_iter().filter(|(k, _)| *k == key).map(|(_, step)| step).collect()
    }

    /// What it writes to one key; to a list, as far as it alone writes that.
    pub(crate) fn writes(&self, op: Op<'h>, key: KeyId) -> Vec<u32> {
        let row = Some(Row::from(op));
        let steps = self.on(op, key).into_iter().filter_map(|step| match step {
            KeyAccess::Write(value) => Some(value),
            _ => None,
        });
        steps.filter(|value| !self.has_lists() || self.writer(key, *value) == row).collect()
    }

    /// The number of a key that a transaction uses.
    pub(crate) fn key(&self, op: Op<'h>, key: &Value) -> Option<KeyId> {
        let mut keys = self.steps(op).into_iter().map(|(key, _)| key);
        keys.find(|id| *self.history.value(self.history.txn_key(id.raw())) == *key)
    }

    /// A transaction that may have committed.
    pub(crate) fn find(&self, id: OpId) -> Result<Op<'h>, Rejected> {
        let op = self.history.op(id).filter(|op| op.status() != Status::Fail && self.is_txn(*op));
        op.ok_or_else(|| {
            Rejected::Wrong(format!("{id} is not a transaction that may have happened"))
        })
    }

    fn known(&self, key: KeyId, value: u32) -> ValueFacts {
        self.values.get(&(key, value)).copied().unwrap_or_default()
    }

    /// The row of the only transaction that writes a value and may have committed.
    pub(crate) fn writer(&self, key: KeyId, value: u32) -> Option<Row> {
        let known = self.known(key, value);
        known.writer.filter(|_| !known.several)
    }

    /// Whether a read of a value does not show its writer.
    pub(crate) fn is_repeated(&self, key: KeyId, value: u32) -> bool {
        self.known(key, value).several
    }

    /// The transaction from which `reader` has a value, if that is known or assumed.
    pub(crate) fn origin(&self, reader: Op<'h>, key: KeyId, value: u32) -> Option<Row> {
        self.writer(key, value).or_else(|| *self.chosen.get(&(reader.into(), key, value))?)
    }

    /// Whether it is known or assumed that `reader` saw the initial value of a register.
    pub(crate) fn sees_initial(&self, reader: Op<'h>, key: KeyId, seen: &[u32]) -> bool {
        seen.iter().all(|value| self.chosen.get(&(reader.into(), key, *value)) == Some(&None))
    }

    /// Whether only failed transactions write a value.
    pub(crate) fn is_aborted(&self, key: KeyId, value: u32) -> bool {
        let known = self.known(key, value);
        known.writer.is_none() && known.failed
    }

    /// Whether no transaction writes a value.
    pub(crate) fn is_invented(&self, key: KeyId, value: u32) -> bool {
        let known = self.known(key, value);
        known.writer.is_none() && !known.failed
    }

    /// The position of an element in its list.
    pub(crate) fn position(&self, key: KeyId, value: u32) -> Option<u32> {
        self.known(key, value).position
    }

    /// Whether a transaction certainly committed: it says so, or another one read from it.
    pub(crate) fn committed(&self, op: Op<'h>) -> bool {
        let read = |(key, step): &(KeyId, KeyAccess<'_>)| match step {
            KeyAccess::Write(value) => {
                self.writer(*key, *value) == Some(Row::from(op)) && self.known(*key, *value).read
            }
            _ => false,
        };
        op.is_ok()
            || self.steps(op).iter().any(read)
            || self.chosen.values().any(|row| *row == Some(op.into()))
    }
}

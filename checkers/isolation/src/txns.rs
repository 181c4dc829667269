//! [`Txns`]: the transactions of a history, in columns.
//!
//! An operation is a transaction if its argument is a list of micro-operations: `[append key
//! element]`, `[w key value]`, `[r key nil]`. Its name does not matter. Its result is the same list
//! with the values that were read, perhaps with versions: `[r key value version]`.
//!
//! Keys and values are dense ids. Values are numbered for all keys together, so that an id stands
//! for a value *of its key*: tables can be indexed by it.

mod numbers;
mod reader;
#[cfg(test)]
mod tests;

use std::borrow::Cow;

use danso_checkers_common::objects::{misread, twin};
use danso_checkers_common::rows::Rows;
use danso_vocab::history::MicroOps;
use danso_vocab::{History, Op, Status, Value};
use rustc_hash::FxHashMap;

use super::initial::Initial;
use reader::Reader;

/// What transactions read and write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Objects {
    /// Lists, to which elements are appended.
    Lists,
    /// Registers.
    Registers,
}

/// The value of a register before the first write.
pub(crate) const NIL_VALUE: u32 = u32::MAX;

/// One micro-operation of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mop {
    /// Appends an element to a list.
    Append { key: u32, value: u32 },
    /// Writes a register.
    Write { key: u32, value: u32 },
    /// Reads a list.
    ReadList { key: u32, list: List },
    /// Reads a register; [`NIL_VALUE`] if it had its initial value.
    Read { key: u32, value: u32 },
    /// A read without a known result, as in transactions that failed or whose outcome is unknown.
    Unread { key: u32 },
}

impl Mop {
    /// Its object.
    pub(crate) fn key(self) -> u32 {
        match self {
            Mop::Append { key, .. }
            | Mop::Write { key, .. }
            | Mop::ReadList { key, .. }
            | Mop::Read { key, .. }
            | Mop::Unread { key } => key,
        }
    }

    /// The value that it writes or appends.
    pub(crate) fn written(self) -> Option<u32> {
        match self {
            Mop::Append { value, .. } | Mop::Write { value, .. } => Some(value),
            _ => None,
        }
    }
}

/// A list that was read. Almost every list is the beginning of the longest one that was read of its
/// key, and takes no memory of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct List(u32);

impl List {
    /// From here on, the number of a list that contradicts a longer one.
    const OTHER: u32 = 1 << 31;

    /// Its length, if it is the beginning of the longest list of its key.
    pub(crate) fn prefix(self) -> Option<u32> {
        (self.0 < List::OTHER).then_some(self.0)
    }
}

/// The transactions of a history, in order of invocation; see the [module](self).
pub(crate) struct Txns<'h> {
    history: &'h History,
    objects: Objects,
    /// The row of each transaction.
    rows: Vec<u32>,
    /// The micro-operations of each transaction.
    mops: Rows<Mop>,
    /// The id in the history of each value.
    values: Vec<u32>,
    /// Values that are not in the history on their own: lists or nil that were read of a register to
    /// which no transaction had written them.
    unwritten: FxHashMap<u32, Value>,
    /// The longest list of each key.
    longest: Rows,
    /// The lists that contradict the longest one of their key.
    others: Vec<Vec<u32>>,
    /// A transaction that may have written anything.
    vague: Option<Op<'h>>,
    initial: Initial,
}

impl<'h> Txns<'h> {
    /// Reads the transactions of a history. Other operations are left out.
    ///
    /// # Errors
    /// If a transaction cannot be read: which one, and what was expected.
    pub(crate) fn new(history: &'h History, objects: Objects) -> Result<Txns<'h>, String> {
        Txns::with_initial(history, objects, &Initial::default())
    }

    /// The same for registers that begin with these values.
    ///
    /// # Errors
    /// Also if it is not clear whether a read shows the initial value or a write of the same value.
    pub(crate) fn with_initial(
        history: &'h History,
        objects: Objects,
        initial: &Initial,
    ) -> Result<Txns<'h>, String> {
        let mut reader = Reader::new(history, objects, initial.clone());
        history.ops().try_for_each(|op| reader.add(op))?;
        reader.finish()
    }

    /// A transaction that may have taken effect although the history does not say what it wrote.
    pub(crate) fn vague(&self) -> Option<Op<'h>> {
        self.vague.or_else(|| self.history.unrecorded().next())
    }

    /// Looks for a transaction that may have written a value after all: one that the history does not
    /// describe, or a number that was recorded as text, or the reverse.
    ///
    /// # Errors
    /// If there is one.
    pub(crate) fn find_source(&self, op: Op<'h>, key: &Value, value: &Value) -> Result<(), String> {
        if let Some(vague) = self.vague() {
            return Err(format!(
                "{} reads {value} of {key}, and the history does not say what {} wrote",
                op.id(),
                vague.id()
            ));
        }
        let (other_key, other) = (twin(key), twin(value));
        for mop in self.mops.items() {
            let Some(written) = mop.written() else { continue };
            let (k, v) = (self.key(mop.key()), self.value(written));
            if *k == *key && Some(&*v) == other.as_ref() {
                return Err(misread(op, value, &v));
            }
            if *v == *value && Some(&*k) == other_key.as_ref() {
                return Err(misread(op, key, &k));
            }
        }
        Ok(())
    }

    pub(crate) fn objects(&self) -> Objects {
        self.objects
    }

    /// The number of transactions.
    pub(crate) fn len(&self) -> usize {
        self.rows.len()
    }

    /// The number of keys.
    pub(crate) fn keys(&self) -> usize {
        self.history.txn_keys()
    }

    /// The number of values of all keys.
    pub(crate) fn values(&self) -> usize {
        self.values.len()
    }

    /// What a transaction does.
    pub(crate) fn mops(&self, txn: u32) -> &[Mop] {
        self.mops.of(txn)
    }

    pub(crate) fn status(&self, txn: u32) -> Status {
        self.op(txn).status()
    }

    pub(crate) fn process(&self, txn: u32) -> u32 {
        self.op(txn).process().0
    }

    /// The ranks of the invocation and of the completion of each transaction.
    pub(crate) fn spans(&self) -> Vec<(u32, u32)> {
        (0..self.len() as u32).map(|txn| (self.inv(txn), self.res(txn))).collect()
    }

    /// The process of each of these transactions, with its number.
    pub(crate) fn processes(
        &self,
        txns: impl Iterator<Item = u32>,
    ) -> impl Iterator<Item = (u32, u32)> {
        txns.map(|txn| (self.process(txn), txn))
    }

    /// The rank of its invocation.
    pub(crate) fn inv(&self, txn: u32) -> u32 {
        self.op(txn).inv_rank()
    }

    /// The rank of its completion; [`History::NEVER`] if the outcome is unknown.
    pub(crate) fn res(&self, txn: u32) -> u32 {
        self.op(txn).res_rank()
    }

    pub(crate) fn op(&self, txn: u32) -> Op<'h> {
        self.history.row(self.rows[txn as usize] as usize)
    }

    /// The elements of a list that was read of this key.
    pub(crate) fn elements(&self, key: u32, list: List) -> &[u32] {
        match list.prefix() {
            Some(length) => &self.longest(key)[..length as usize],
            None => &self.others[(list.0 - List::OTHER) as usize],
        }
    }

    /// The longest list that was read of this key, the first of them if there are several.
    pub(crate) fn longest(&self, key: u32) -> &[u32] {
        self.longest.of(key)
    }

    pub(crate) fn key(&self, key: u32) -> Cow<'h, Value> {
        self.history.value(self.history.txn_key(key))
    }

    /// A transaction that writes a value: one that did not fail, if possible.
    pub(crate) fn writer(&self, value: u32) -> Option<u32> {
        let writes = |txn: &u32| self.mops(*txn).iter().any(|mop| mop.written() == Some(value));
        (0..self.len() as u32).filter(writes).min_by_key(|txn| self.status(*txn) == Status::Fail)
    }

    /// The first transaction that reads a list with this element.
    pub(crate) fn reader(&self, key: u32, value: u32) -> Option<u32> {
        let place = self.longest(key).iter().position(|element| *element == value);
        let shows = |mop: &Mop| match *mop {
            Mop::ReadList { key: read, list } if read == key => match list.prefix() {
                Some(length) => place.is_some_and(|place| place < length as usize),
                None => self.elements(key, list).contains(&value),
            },
            _ => false,
        };
        (0..self.len() as u32).find(|txn| self.mops(*txn).iter().any(shows))
    }

    /// What this id of a value of a register stands for, which may be its initial value.
    pub(crate) fn value_of(&self, key: u32, value: u32) -> Cow<'_, Value> {
        match value {
            NIL_VALUE => Cow::Borrowed(self.initial.of(&self.key(key))),
            _ => self.value(value),
        }
    }

    /// What this id of a value stands for.
    pub(crate) fn value(&self, value: u32) -> Cow<'h, Value> {
        match self.unwritten.get(&value) {
            _ if value == NIL_VALUE => Cow::Owned(Value::Nil),
            Some(value) => Cow::Owned(value.clone()),
            None => self.history.value(self.values[value as usize]),
        }
    }
}

/// Whether an operation is a transaction.
pub(crate) fn is_txn(op: Op<'_>) -> bool {
    requested(op).is_some()
}

fn requested(op: Op<'_>) -> Option<MicroOps<'_>> {
    op.arg_micro_ops().filter(|mops| mops.len() > 0 || op.f() == "txn")
}

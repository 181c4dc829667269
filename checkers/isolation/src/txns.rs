//! [`Txns`]: the transactions of a history, in columns.
//!
//! An operation is a transaction if its argument is a list of micro-operations: `[append key
//! element]`, `[w key value]`, `[r key nil]`. Its name does not matter. Its result is the same list
//! with the values that were read, perhaps with versions: `[r key value version]`.
//!
//! Keys and values are dense ids. Values are numbered for all keys together, so that a [`ValueId`]
//! identifies a value *of its key*: tables can be indexed by it.

mod ambiguity;
mod builder;
mod selection;
#[cfg(test)]
mod tests;
mod value_table;

use std::borrow::Cow;

use danso_checkers_common::index::Row;
use danso_checkers_common::limits::CheckError;
use danso_checkers_common::objects::{retyped, type_mismatch};
use danso_vocab::history::MicroOps;
use danso_vocab::{History, Op, Process, Status, Value};
use index_vec::IndexVec;
use rustc_hash::{FxHashMap, FxHashSet};

use crate::ids::{Indices, KeyId, Rank, Span, TxnId, TxnName, ValueId, indices};
use crate::index_rows::IndexRows;
use crate::initial::InitialValues;
use builder::TxnsBuilder;

pub(crate) use ambiguity::{Ambiguity, Write};
pub(crate) use selection::Writers;

/// What transactions read and write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ObjectType {
    /// Lists, to which elements are appended.
    Lists,
    /// Registers.
    Registers,
}

/// One micro-operation of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mop {
    /// Appends an element to a list.
    Append { key: KeyId, value: ValueId },
    /// Writes a register.
    Write { key: KeyId, value: ValueId },
    /// Reads a list.
    ReadList { key: KeyId, list: ListRef },
    /// Reads a register; [`ValueId::INITIAL`] if it had its initial value.
    Read { key: KeyId, value: ValueId },
    /// A read without a known result, as in transactions that failed or whose outcome is unknown.
    Unread { key: KeyId },
}

impl Mop {
    /// Its object.
    pub(crate) fn key(self) -> KeyId {
        match self {
            Mop::Append { key, .. }
            | Mop::Write { key, .. }
            | Mop::ReadList { key, .. }
            | Mop::Read { key, .. }
            | Mop::Unread { key } => key,
        }
    }

    /// The value that it writes or appends.
    pub(crate) fn written(self) -> Option<ValueId> {
        match self {
            Mop::Append { value, .. } | Mop::Write { value, .. } => Some(value),
            _ => None,
        }
    }
}

/// A list that was read. Almost every list is a prefix of the longest one that was read of its key,
/// and takes no memory of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct ListRef(u32);

impl ListRef {
    /// Numbers from here on refer to lists that contradict a longer one.
    const FIRST_DIVERGENT: u32 = 1 << 31;

    /// Its length, if it is a prefix of the longest list of its key.
    pub(crate) fn prefix(self) -> Option<usize> {
        (self.0 < ListRef::FIRST_DIVERGENT).then_some(self.0 as usize)
    }
}

/// The transactions of a history, in order of invocation; see the [module](self).
pub(crate) struct Txns<'h> {
    history: &'h History,
    objects: ObjectType,
    /// The row of each transaction in the history.
    rows: IndexVec<TxnId, Row>,
    /// The micro-operations of each transaction.
    mops: IndexRows<TxnId, Mop>,
    /// The id in the history of each value, unless it is in `unwritten`.
    values: IndexVec<ValueId, u32>,
    /// Values that are not in the history on their own: lists or nil that were read of a register to
    /// which no transaction had written them.
    unwritten: FxHashMap<ValueId, Value>,
    /// The longest list of each key.
    longest: IndexRows<KeyId, ValueId>,
    /// The lists that contradict the longest one of their key.
    divergent: Vec<Vec<ValueId>>,
    /// A transaction that may have written anything.
    unrecorded: Option<Op<'h>>,
    initial: InitialValues,
    /// The number of each key in the history.
    keys: IndexVec<KeyId, u32>,
    /// Whether a value is written twice by transactions that did not fail, or is in `rewritten`.
    has_repeats: bool,
    /// The initial values that such transactions write again.
    rewritten: FxHashMap<KeyId, ValueId>,
    /// See [`selection`].
    anonymous: FxHashSet<ValueId>,
}

impl<'h> Txns<'h> {
    fn empty(history: &'h History, objects: ObjectType, initial: InitialValues) -> Txns<'h> {
        Txns {
            history,
            objects,
            rows: IndexVec::new(),
            mops: IndexRows::default(),
            values: IndexVec::new(),
            unwritten: FxHashMap::default(),
            longest: IndexRows::default(),
            divergent: Vec::new(),
            unrecorded: None,
            initial,
            keys: IndexVec::new(),
            has_repeats: false,
            rewritten: FxHashMap::default(),
            anonymous: FxHashSet::default(),
        }
    }

    /// Reads the transactions of a history. Other operations are left out.
    ///
    /// # Errors
    /// If a transaction cannot be read: which one, and what was expected.
    pub(crate) fn new(history: &'h History, objects: ObjectType) -> Result<Txns<'h>, CheckError> {
        Txns::with_initial(history, objects, &InitialValues::default())
    }

    /// Reads the transactions of a history whose registers begin with these values.
    ///
    /// # Errors
    /// As [`Txns::new`].
    pub(crate) fn with_initial(
        history: &'h History,
        objects: ObjectType,
        initial: &InitialValues,
    ) -> Result<Txns<'h>, CheckError> {
        let mut builder = TxnsBuilder::new(history, objects, initial.clone());
        history.ops().try_for_each(|op| builder.add(op))?;
        Ok(builder.finish())
    }

    /// Whether a value was written, but it is left open by which transaction.
    pub(crate) fn is_anonymous(&self, value: ValueId) -> bool {
        self.anonymous.contains(&value)
    }

    /// The write at this position of a transaction. Those of one value to a register count as one.
    fn write(&self, txn: TxnId, at: usize) -> Write {
        (txn, if self.objects == ObjectType::Lists { at } else { 0 })
    }

    /// A transaction that may have taken effect although the history does not say what it wrote.
    pub(crate) fn unrecorded(&self) -> Option<Op<'h>> {
        self.unrecorded.or_else(|| self.history.unrecorded().next())
    }

    /// Searches for a transaction that may have written a value after all: one that the history
    /// does not describe, or a number that was recorded as text, or the reverse.
    ///
    /// # Errors
    /// If there is one.
    pub(crate) fn find_source(
        &self,
        op: Op<'h>,
        key: &Value,
        value: &Value,
    ) -> Result<(), CheckError> {
        if let Some(unrecorded) = self.unrecorded() {
            return Err(CheckError::Input(format!(
                "{} read value {value} from key {key}, and the history does not say what {} wrote",
                TxnName::from(op),
                TxnName::from(unrecorded)
            )));
        }
        let (other_key, other) = (retyped(key), retyped(value));
        for mop in self.mops.items() {
            let Some(written) = mop.written() else { continue };
            let (k, v) = (self.key(mop.key()), self.value(written));
            if *k == *key && Some(&*v) == other.as_ref() {
                return Err(CheckError::Input(type_mismatch(op, value, &v)));
            }
            if *v == *value && Some(&*k) == other_key.as_ref() {
                return Err(CheckError::Input(type_mismatch(op, key, &k)));
            }
        }
        Ok(())
    }

    pub(crate) fn objects(&self) -> ObjectType {
        self.objects
    }

    /// The number of transactions.
    pub(crate) fn len(&self) -> usize {
        self.rows.len()
    }

    /// All transactions, in order of invocation.
    pub(crate) fn ids(&self) -> Indices<TxnId> {
        indices(self.len())
    }

    pub(crate) fn key_count(&self) -> usize {
        self.keys.len()
    }

    pub(crate) fn keys(&self) -> Indices<KeyId> {
        indices(self.key_count())
    }

    /// The number of values of all keys.
    pub(crate) fn value_count(&self) -> usize {
        self.values.len()
    }

    /// What a transaction does.
    pub(crate) fn mops(&self, txn: TxnId) -> &[Mop] {
        &self.mops[txn]
    }

    pub(crate) fn status(&self, txn: TxnId) -> Status {
        self.op(txn).status()
    }

    pub(crate) fn process(&self, txn: TxnId) -> Process {
        self.op(txn).process()
    }

    /// The invocation and the completion of each transaction.
    pub(crate) fn spans(&self) -> IndexVec<TxnId, Span> {
        self.ids().map(|txn| self.op(txn).into()).collect()
    }

    /// Each of these transactions with its process.
    pub(crate) fn processes(
        &self,
        txns: impl Iterator<Item = TxnId>,
    ) -> impl Iterator<Item = (Process, TxnId)> {
        txns.map(|txn| (self.process(txn), txn))
    }

    /// The rank of its invocation.
    pub(crate) fn inv(&self, txn: TxnId) -> Rank {
        Rank::from_raw(self.op(txn).inv_rank())
    }

    /// The rank of its completion; [`Rank::NEVER`] if the outcome is unknown.
    pub(crate) fn res(&self, txn: TxnId) -> Rank {
        Rank::from_raw(self.op(txn).res_rank())
    }

    pub(crate) fn op(&self, txn: TxnId) -> Op<'h> {
        self.rows[txn].op(self.history)
    }

    pub(crate) fn name(&self, txn: TxnId) -> TxnName {
        self.op(txn).into()
    }

    /// The elements of a list that was read of this key.
    pub(crate) fn elements(&self, key: KeyId, list: ListRef) -> &[ValueId] {
        match list.prefix() {
            Some(length) => &self.longest(key)[..length],
            None => &self.divergent[(list.0 - ListRef::FIRST_DIVERGENT) as usize],
        }
    }

    /// The longest list that was read of this key, the first of them if there are several.
    pub(crate) fn longest(&self, key: KeyId) -> &[ValueId] {
        &self.longest[key]
    }

    pub(crate) fn key(&self, key: KeyId) -> Cow<'h, Value> {
        self.history.value(self.history.txn_key(self.keys[key]))
    }

    /// A transaction that writes a value: one that did not fail, if possible.
    pub(crate) fn writer(&self, value: ValueId) -> Option<TxnId> {
        let writes = |txn: &TxnId| self.mops(*txn).iter().any(|mop| mop.written() == Some(value));
        self.ids().filter(writes).min_by_key(|txn| self.status(*txn) == Status::Fail)
    }

    /// The first transaction that reads a list with this element.
    pub(crate) fn reader(&self, key: KeyId, value: ValueId) -> Option<TxnId> {
        let position = self.longest(key).iter().position(|element| *element == value);
        let shows = |mop: &Mop| match *mop {
            Mop::ReadList { key: read, list } if read == key => match list.prefix() {
                Some(length) => position.is_some_and(|position| position < length),
                None => self.elements(key, list).contains(&value),
            },
            _ => false,
        };
        self.ids().find(|txn| self.mops(*txn).iter().any(shows))
    }

    /// The value of a register with this id, which may be its initial value.
    pub(crate) fn value_of(&self, key: KeyId, value: ValueId) -> Cow<'_, Value> {
        match value {
            ValueId::INITIAL => Cow::Borrowed(self.initial.get(&self.key(key))),
            _ => self.value(value),
        }
    }

    /// The value with this id.
    pub(crate) fn value(&self, value: ValueId) -> Cow<'h, Value> {
        match self.unwritten.get(&value) {
            _ if value == ValueId::INITIAL => Cow::Owned(Value::Nil),
            Some(value) => Cow::Owned(value.clone()),
            None => self.history.value(self.values[value]),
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

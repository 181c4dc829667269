//! [`History`]: every operation of a run, in compact rows, well formed by construction.
//!
//! One row per operation, in order of invocation: 56 bytes per row; values, keys and words are
//! interned once, small integers are not stored at all, and a micro-operation of a transaction takes
//! eight bytes ([`MicroOp`]). [`HistoryBuilder`] is the only way to
//! create a `History`, so its users can rely on:
//!
//! - indices strictly increase in file order;
//! - a process has at most one open operation, and none after an `info`;
//! - a completion belongs to the open operation of its process.
//!
//! Algorithms use event *ranks*, not times: distinct integers `0..2n`, in index order except that
//! among events with the same timestamp invocations come first, since operations that only touch
//! are concurrent ([`Ties`] says more). An operation of unknown outcome has a completion with rank [`History::NEVER`].

mod adopt;
mod alone;
pub(crate) mod builder;
mod clockless;
pub(crate) mod events;
pub(crate) mod ill_formed;
mod intern;
pub(crate) mod ints;
mod marks;
mod open_ops;
mod order;
mod plain;
mod prefetch;
mod rearrange;
mod rebuilt;
mod row;
mod ties;
pub(crate) mod token;
mod transactions;
pub(crate) mod values;

pub use builder::HistoryBuilder;
use builder::{Begin, End};
pub use ill_formed::IllFormed;
pub use intern::Interner;
pub use marks::Marks;
pub use rearrange::Wording;
use row::{Events, Row};
pub use ties::Ties;
pub use transactions::{MicroOp, MicroOpKind, MicroOps, ReadList};
use values::Values;

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::error_code::ErrorClass;
use crate::event::note;
use crate::{Event, NodeId, Note, Process, Time, Value};

/// Identifies an operation by the history index of its invocation: the number in the file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
pub struct OpId(pub u32);

impl fmt::Display for OpId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "#{}", self.0)
    }
}

/// The outcome of an operation, as far as known. An operation still open at the end is `Info`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[repr(u8)]
pub enum Status {
    /// It happened.
    Ok,
    /// It did not happen.
    Fail,
    /// The outcome is unknown.
    Info,
}

impl fmt::Display for Status {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Status::Ok => "ok",
            Status::Fail => "fail",
            Status::Info => "info",
        })
    }
}

/// The number of operations by outcome.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Operations that happened.
    pub ok: u64,
    /// Operations that did not happen.
    pub fail: u64,
    /// Operations of unknown outcome.
    pub info: u64,
}

impl Counts {
    /// All operations.
    pub fn total(self) -> u64 {
        self.ok + self.fail + self.info
    }

    /// Counts one more.
    pub fn add(&mut self, status: Status) {
        match status {
            Status::Ok => self.ok += 1,
            Status::Fail => self.fail += 1,
            Status::Info => self.info += 1,
        }
    }
}

const NONE: u32 = u32::MAX;

/// The canonical texts of the fractions and large integers of a history, by how they were written.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Spellings {
    /// Those without quotes.
    pub numbers: BTreeSet<String>,
    /// Those in quotes.
    pub texts: BTreeSet<String>,
}

/// A well-formed history; see the [module](self).
#[derive(Clone, Debug, Default)]
pub struct History {
    /// One of each for every operation.
    rows: Vec<Row>,
    events: Vec<Events>,
    fs: Interner<String>,
    values: Values,
    reasons: Interner<String>,
    notes: Vec<(u32, Time, Note)>,
    /// The rows in the order of their ids; empty if they are known to be in that order.
    by_id: Vec<u32>,
    /// See [`Op::answered_by`]; by the index of the invocation.
    answered_by: std::collections::BTreeMap<u32, NodeId>,
    /// Whether arguments were taken from completions.
    completed: bool,
    /// Whether arguments must stay as they were recorded.
    #[doc(hidden)]
    pub is_verbatim: bool,
    /// See [`History::large_integers`].
    #[doc(hidden)]
    pub large_integers: BTreeSet<String>,
    /// Those of its file, if it comes directly from a reader with `ReadOptions::verbatim`.
    #[doc(hidden)]
    pub spellings: Spellings,
    /// See [`History::has_real_time`].
    clockless: bool,
    /// See [`History::initial`].
    #[doc(hidden)]
    pub initial: Option<Value>,
}

impl History {
    /// The rank of a completion that never came.
    pub const NEVER: u32 = u32::MAX;

    /// The history of these events, in this order; see [`HistoryBuilder`] for more control.
    ///
    /// # Errors
    /// If they are not a well-formed history.
    pub fn from_events(
        events: impl IntoIterator<Item = (Time, Event)>,
    ) -> Result<History, IllFormed> {
        let mut builder = HistoryBuilder::new();
        for (time, event) in events {
            builder.push(time, event)?;
        }
        Ok(builder.finish())
    }

    /// The number of operations.
    pub fn len(&self) -> usize {
        self.rows.len()
    }

    /// Whether there are no operations.
    pub fn is_empty(&self) -> bool {
        self.rows.is_empty()
    }

    /// All operations, by invocation.
    pub fn ops(&self) -> impl ExactSizeIterator<Item = Op<'_>> + Clone {
        (0..self.len()).map(|row| Op { history: self, row })
    }

    /// The operation in row `row`.
    ///
    /// # Panics
    /// If `row` is not below [`History::len`].
    #[inline]
    pub fn row(&self, row: usize) -> Op<'_> {
        assert!(row < self.len(), "row {row} of a history of {}", self.len());
        Op { history: self, row }
    }

    /// The operation with this `id`.
    pub fn op(&self, id: OpId) -> Option<Op<'_>> {
        let row = if self.by_id.is_empty() {
            self.events.binary_search_by_key(&id.0, |event| event.inv_index).ok()?
        } else {
            let id_of = |row: &u32| self.events[*row as usize].inv_index;
            self.by_id[self.by_id.binary_search_by_key(&id.0, id_of).ok()?] as usize
        };
        Some(Op { history: self, row })
    }

    /// The events other than operations: index, time and note, in index order.
    pub fn notes(&self) -> impl Iterator<Item = (u32, Time, &Note)> {
        self.notes.iter().map(|(index, time, note)| (*index, *time, note))
    }

    /// The index and the time at which the closing operations of a run began, unless another phase with
    /// load has followed them.
    pub fn closing_phase(&self) -> Option<(u32, Time)> {
        let phases = self.notes.iter().rev().filter(|(.., it)| it.f == note::PHASE);
        let mut phases = phases.skip_while(|(.., it)| it.value.str() == Some(note::END));
        let (index, time, last) = phases.next()?;
        (last.value.str() == Some(note::CLOSING)).then_some((*index, *time))
    }

    /// The value with this id. Ids are equal exactly if the values are. Only integers are not
    /// borrowed.
    ///
    /// # Panics
    /// If the id does not belong to this history.
    #[inline]
    pub fn value(&self, id: u32) -> Cow<'_, Value> {
        self.values.get(id)
    }

    /// The id of a value, if an operation has it as key, argument or result; a small integer
    /// always has one.
    pub fn value_id(&self, value: &Value) -> Option<u32> {
        self.values.find(value)
    }

    /// The value of every key before the first operation, if the format of the history defines one.
    pub fn initial(&self) -> Option<&Value> {
        self.initial.as_ref()
    }

    /// The integers beyond 64 bits that its file has only as numbers, and never as strings. Values
    /// have both as text. Empty unless it comes directly from a reader with
    /// `ReadOptions::verbatim`.
    pub fn large_integers(&self) -> &BTreeSet<String> {
        &self.large_integers
    }

    /// The operation names, by id.
    pub fn fs(&self) -> impl Iterator<Item = &str> {
        self.fs.iter().map(String::as_str)
    }

    /// The number of operations by name and outcome.
    pub fn counts(&self) -> BTreeMap<&str, Counts> {
        let mut by_id = vec![Counts::default(); self.fs.len()];
        self.rows.iter().for_each(|row| by_id[usize::from(row.f)].add(row.status));
        self.fs().zip(by_id).filter(|(_, counts)| counts.total() > 0).collect()
    }

    /// The timestamp of the last event; zero if there is none.
    pub fn end(&self) -> Time {
        let times = self.events.iter().flat_map(|event| [event.inv_time, event.res_time]);
        let last = times.filter(|time| *time != u64::MAX).max();
        let note = self.notes.last().map(|(_, t, _)| t.0);
        Time(last.max(note).unwrap_or(0))
    }

    /// Bytes of memory, with everything the history owns.
    pub fn bytes(&self) -> usize {
        let words = |words: &Interner<String>| {
            words.bytes() + words.iter().map(String::capacity).sum::<usize>()
        };
        let note = |(_, _, note): &(u32, Time, Note)| {
            note.nodes.capacity() * size_of::<NodeId>() + plain::heap(&note.value)
        };
        self.rows.capacity() * size_of::<Row>()
            + self.events.capacity() * size_of::<Events>()
            + self.by_id.capacity() * size_of::<u32>()
            + self.answered_by.len() * 2 * size_of::<(u32, NodeId)>()
            + words(&self.fs)
            + words(&self.reasons)
            + self.values.bytes()
            + self.notes.capacity() * size_of::<(u32, Time, Note)>()
            + self.notes.iter().map(note).sum::<usize>()
    }

    /// Bytes an operation takes, without interned values.
    pub const ROW_BYTES: usize = size_of::<Row>() + size_of::<Events>();
}

/// One operation: a row of a [`History`].
#[derive(Clone, Copy)]
pub struct Op<'h> {
    history: &'h History,
    row: usize,
}

impl<'h> Op<'h> {
    /// Its id: the index of its invocation.
    #[inline]
    pub fn id(self) -> OpId {
        OpId(self.history.events[self.row].inv_index)
    }

    /// Its row: its position among the operations, by invocation.
    #[inline]
    pub fn row(self) -> usize {
        self.row
    }

    /// The process that invoked it.
    #[inline]
    pub fn process(self) -> Process {
        Process(self.history.rows[self.row].process)
    }

    /// The node that received the request, if known.
    #[inline]
    pub fn node(self) -> Option<NodeId> {
        Some(self.history.rows[self.row].node).filter(|n| *n > 0).map(NodeId)
    }

    /// The node that answered, if the client followed redirections to another than [`Op::node`].
    /// It is for reports only: the system chose this node, so a final read cannot return to it,
    /// and checkers must not take it for a replica.
    pub fn answered_by(self) -> Option<NodeId> {
        self.history.answered_by.get(&self.history.events[self.row].inv_index).copied()
    }

    /// The operation's name.
    #[inline]
    pub fn f(self) -> &'h str {
        self.history.fs.get(u32::from(self.history.rows[self.row].f))
    }

    /// The id of [`Op::f`], dense from 0.
    #[inline]
    pub fn f_id(self) -> u16 {
        self.history.rows[self.row].f
    }

    /// The object, if the history names one.
    #[inline]
    pub fn key(self) -> Option<Cow<'h, Value>> {
        let key = Some(self.history.rows[self.row].key).filter(|id| *id != NONE);
        key.map(|id| self.history.value(id))
    }

    /// The value id of [`Op::key`].
    #[inline]
    pub fn key_id(self) -> Option<u32> {
        let key = Some(self.history.rows[self.row].key).filter(|id| *id != NONE);
        key.map(|id| self.history.values.unique(id))
    }

    /// The argument.
    #[inline]
    pub fn arg(self) -> Cow<'h, Value> {
        self.history.value(self.history.rows[self.row].arg)
    }

    /// The argument and the result while a file is read: the history keeps no copy of a pair.
    #[doc(hidden)]
    pub fn while_reading(self) -> (Cow<'h, Value>, Option<Cow<'h, Value>>) {
        if self.history.pair(self.history.rows[self.row].arg).is_none() {
            return (self.arg(), self.ret());
        }
        let (arg, ret) = self.copies();
        (Cow::Owned(arg), ret.map(Cow::Owned))
    }

    /// Copies of the argument and, if it is known to have happened, of the result.
    #[doc(hidden)]
    pub fn copies(self) -> (Value, Option<Value>) {
        let (history, row) = (self.history, self.row);
        let ret = self.is_ok().then(|| history.values.copy(history.rows[row].ret));
        (history.values.copy(history.rows[row].arg), ret)
    }

    /// The value id of [`Op::arg`].
    #[inline]
    pub fn arg_id(self) -> u32 {
        self.history.values.unique(self.history.rows[self.row].arg)
    }

    /// Its outcome.
    #[inline]
    pub fn status(self) -> Status {
        self.history.rows[self.row].status
    }

    /// Whether it certainly happened.
    #[inline]
    pub fn is_ok(self) -> bool {
        self.status() == Status::Ok
    }

    /// Whether the history marks it as final, as Jepsen does with `:final? true`: it ran at the end
    /// of the test, after all faults had healed and the system had had time to converge.
    #[inline]
    pub fn is_final(self) -> bool {
        self.marks().contains(Marks::FINAL)
    }

    /// Whether this `assign` moves a consumer of logs to their beginning: `:seek-to-beginning? true`.
    pub fn seeks_to_beginning(self) -> bool {
        self.marks().contains(Marks::SEEK_TO_BEGINNING)
    }

    /// Whether logs were assigned to its consumer or revoked meanwhile: it has a `:rebalance-log`.
    pub fn was_rebalanced(self) -> bool {
        self.marks().contains(Marks::REBALANCED)
    }

    /// All its flags.
    #[inline]
    pub fn marks(self) -> Marks {
        self.history.rows[self.row].marks
    }

    /// The result, if it is known to have happened.
    #[inline]
    pub fn ret(self) -> Option<Cow<'h, Value>> {
        self.is_ok().then(|| self.history.value(self.history.rows[self.row].ret))
    }

    /// The value id of [`Op::ret`].
    #[inline]
    pub fn ret_id(self) -> Option<u32> {
        self.is_ok().then(|| self.history.values.unique(self.history.rows[self.row].ret))
    }

    /// Why it failed or is unknown; `None` for an `ok` and for one still open at the end.
    pub fn reason(self) -> Option<&'h str> {
        let reason = self.history.rows[self.row].ret;
        (!self.is_ok() && reason != NONE).then(|| self.history.reasons.get(reason).as_str())
    }

    /// The class of that error, if its run has recorded one.
    pub fn error_class(self) -> Option<ErrorClass> {
        self.marks().error_class()
    }

    /// When it was invoked.
    #[inline]
    pub fn inv_time(self) -> Time {
        Time(self.history.events[self.row].inv_time)
    }

    /// When its client recorded its outcome, of whatever status; `None` if it never did.
    #[inline]
    pub fn res_time(self) -> Option<Time> {
        Some(self.history.events[self.row].res_time).filter(|t| *t != u64::MAX).map(Time)
    }

    /// The history index of its completion, of whatever status.
    #[inline]
    pub fn res_index(self) -> Option<u32> {
        Some(self.history.events[self.row].res_index).filter(|i| *i != NONE)
    }

    /// The rank of its invocation.
    #[inline]
    pub fn inv_rank(self) -> u32 {
        self.history.rows[self.row].inv_rank
    }

    /// The rank of its completion; [`History::NEVER`] for an `info`.
    #[inline]
    pub fn res_rank(self) -> u32 {
        self.history.rows[self.row].res_rank
    }

    /// How long its client waited.
    #[inline]
    pub fn latency(self) -> Option<Duration> {
        self.res_time().map(|end| end - self.inv_time())
    }
}

/// Prints as in a report: `#812 p4 read k3 -> 2`.
impl fmt::Display for Op<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} {} {}", self.id(), self.process(), self.f())?;
        if let Some(key) = self.key() {
            write!(out, " {key}")?;
        }
        if !self.arg().is_nil() {
            write!(out, " {}", self.arg())?;
        }
        match (self.ret(), self.reason().filter(|reason| !reason.is_empty())) {
            (Some(ret), _) if ret.is_nil() && !self.arg().is_nil() => out.write_str(" -> ok"),
            (Some(ret), _) => write!(out, " -> {ret}"),
            (None, Some(reason)) => write!(out, " -> {} ({reason})", self.status()),
            (None, None) => write!(out, " -> {}", self.status()),
        }
    }
}

impl fmt::Debug for Op<'_> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, out)
    }
}

#[cfg(test)]
mod tests;

//! Levels that cycles of dependencies do not decide: whether some order of commits satisfies read
//! committed, monotonic atomic view, read atomic or causal consistency.
//!
//! Known are the order of sessions and which transaction each read reads from. If a transaction sees
//! `a` and reads an object that `a` wrote from `b`, then `a` must have committed before `b`. The
//! levels differ in what a transaction sees:
//!
//! | level | a transaction sees |
//! | --- | --- |
//! | read committed | nothing more than it reads |
//! | monotonic atomic view | the transactions that it has read from so far |
//! | read atomic | those that it reads from at any time, and its session's earlier ones |
//! | causal | also what those see |
//!
//! A level is satisfied exactly if all these orders together have no cycle. Memory: 16 bytes for each
//! order that is added.

mod cases;
mod order;
mod search;
#[cfg(test)]
mod tests;

use danso_checkers_common::rows::Rows;
pub use search::breach;

/// A level that is decided here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    /// Checkers decide it by cycles, benchmarks and tests also in this way.
    ReadCommitted,
    /// Once a transaction sees one effect of another, it sees all of them.
    MonotonicAtomicView,
    /// A transaction sees all effects of another or none.
    ReadAtomic,
    /// A transaction also sees what those that it sees have seen.
    Causal,
}

/// The writer of the initial version of an object.
pub const INITIAL: u32 = u32::MAX;

/// A read of another transaction's version.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Read {
    pub(crate) key: u32,
    /// The transaction that wrote the version, or [`INITIAL`].
    pub(crate) from: u32,
    /// Whether the next read belongs to the same step, so that it need not come later.
    pub(crate) with_next: bool,
}

/// What the transactions of a history read from each other, in columns. Transactions that did not
/// take effect have no reads and no writes.
pub struct Flow {
    keys: usize,
    /// What each transaction reads, in the order of its steps, and the objects that it writes.
    reads: Rows<Read>,
    writes: Rows,
    /// The transactions of each process, in order.
    sessions: Rows,
    /// Further orders: the known ones of versions, each with its object.
    known: Vec<(u32, u32, u32)>,
}

impl Flow {
    /// Of no transactions on this number of objects.
    pub fn new(keys: usize) -> Flow {
        let (reads, writes, sessions) = (Rows::default(), Rows::default(), Rows::default());
        Flow { keys, reads, writes, sessions, known: Vec::new() }
    }

    /// Adds a read to the current transaction, in the order of its steps.
    pub fn read(&mut self, key: u32, from: u32) {
        self.reads.push(Read { key, from, with_next: false });
    }

    /// Adds a read that the current transaction makes in one step with the next one.
    pub(crate) fn read_with_next(&mut self, key: u32, from: u32) {
        self.reads.push(Read { key, from, with_next: true });
    }

    /// Adds a write to the current transaction.
    pub fn write(&mut self, key: u32) {
        self.writes.push(key);
    }

    /// Begins the next transaction.
    pub fn next(&mut self) {
        self.reads.end();
        self.writes.end();
    }

    /// Adds that a transaction's version of an object precedes that of another one.
    pub(crate) fn precedes(&mut self, key: u32, before: u32, after: u32) {
        self.known.push((before, after, key));
    }

    /// An object of which a transaction is known to have written an earlier version than another one.
    fn ordered_key(&self, before: u32, after: u32) -> Option<u32> {
        self.known.iter().find(|(a, b, _)| (*a, *b) == (before, after)).map(|(.., key)| *key)
    }

    /// The transaction before each one in its session, if sessions count; otherwise [`INITIAL`].
    fn predecessors(&self, sessions: bool) -> Vec<u32> {
        let mut before = vec![INITIAL; self.len()];
        for pair in self.by_session().filter(|_| sessions).flat_map(|session| session.windows(2)) {
            before[pair[1] as usize] = pair[0];
        }
        before
    }

    /// Adds the sessions: the process of each transaction, by number.
    pub fn sessions(&mut self, process: impl Fn(u32) -> u32) {
        let mut numbers = rustc_hash::FxHashMap::default();
        let mut sessions = Vec::with_capacity(self.len());
        for txn in 0..self.len() as u32 {
            let next = numbers.len() as u32;
            sessions.push((*numbers.entry(process(txn)).or_insert(next), txn));
        }
        self.sessions = Rows::new(numbers.len(), sessions.iter().copied());
    }

    /// The number of transactions.
    pub(crate) fn len(&self) -> usize {
        self.reads.len()
    }

    /// The transactions of each session, in order.
    fn by_session(&self) -> impl Iterator<Item = &[u32]> {
        (0..self.sessions.len() as u32).map(|session| self.sessions.of(session))
    }
}

/// Why a transaction must commit before another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Why {
    /// The other one reads this object from it.
    Reads(u32),
    /// It precedes the other one in its session.
    Session,
    /// Its version of an object is known to precede that of the other one.
    Version,
    /// `reader` sees it, but reads this object from the other one.
    Seen {
        /// The transaction that sees it.
        reader: u32,
        /// The object.
        key: u32,
    },
}

/// Why no order of commits satisfies a level.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Breach {
    /// `reader` reads the initial state of an object that `seen` wrote, although it sees `seen`.
    Initial {
        /// The transaction that reads.
        reader: u32,
        /// The transaction that it sees.
        seen: u32,
        /// The object.
        key: u32,
    },
    /// Each transaction must commit before the next one, and the last before the first.
    Cycle(Vec<(u32, Why)>),
}

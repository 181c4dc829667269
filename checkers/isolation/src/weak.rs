//! Levels that cycles of dependencies do not decide: whether some order of commits satisfies read
//! committed, monotonic atomic view, read atomic or causal consistency.
//!
//! Known are the order of sessions and which transaction each read reads from. If a transaction sees
//! `a` and reads a key that `a` wrote from `b`, then `a` must have committed before `b`. The
//! levels differ in what a transaction sees:
//!
//! | level | a transaction sees |
//! | --- | --- |
//! | read committed | nothing more than it reads |
//! | monotonic atomic view | the transactions that it has read from so far |
//! | read atomic | those that it reads from at any time, and its session's earlier ones |
//! | causal | also what those see |
//!
//! A level is satisfied exactly if all these orders together have no cycle. These are the axioms of
//! Biswas and Enea. Memory: 16 bytes for each order that is inferred.

mod cases;
mod order;
mod search;
#[cfg(test)]
mod tests;

use danso_checkers_common::index::OptionIdx;
use danso_checkers_common::index_types;
use danso_vocab::Process;
use index_vec::{IndexVec, index_vec};

use crate::ids::{KeyId, TxnId};
use crate::index_rows::IndexRows;

pub use search::find_violation;

/// A level that is decided here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum WeakLevel {
    /// Checkers decide it by cycles, benchmarks and tests also in this way.
    ReadCommitted,
    /// Once a transaction sees one effect of another, it sees all of them.
    MonotonicAtomicView,
    /// A transaction sees all effects of another or none.
    ReadAtomic,
    /// A transaction also sees what those that it sees have seen.
    Causal,
}

index_types! {
    /// A process, numbered in order of appearance.
    struct SessionId;
}

/// A read of another transaction's version.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct ReadEdge {
    pub(crate) key: KeyId,
    /// The transaction that wrote the version, or [`TxnId::INITIAL`].
    pub(crate) from: TxnId,
    /// Whether the next read belongs to the same step, so that it need not come later.
    pub(crate) with_next: bool,
}

/// What the transactions of a history read from each other, in columns. Transactions that did not
/// take effect have no reads and no writes.
pub struct ReadsFrom {
    key_count: usize,
    /// What each transaction reads, in the order of its steps, and the keys that it writes.
    reads: IndexRows<TxnId, ReadEdge>,
    writes: IndexRows<TxnId, KeyId>,
    /// The transactions of each process, in order.
    sessions: IndexRows<SessionId, TxnId>,
    /// The known orders of versions: the earlier writer, the later one and the key.
    known: Vec<(TxnId, TxnId, KeyId)>,
}

impl ReadsFrom {
    /// Without transactions, for this number of keys.
    pub fn new(key_count: usize) -> ReadsFrom {
        let (reads, writes, sessions) = Default::default();
        ReadsFrom { key_count, reads, writes, sessions, known: Vec::new() }
    }

    /// Adds a read to the current transaction, in the order of its steps. `from` may be
    /// [`TxnId::INITIAL`].
    pub fn read(&mut self, key: KeyId, from: TxnId) {
        self.reads.push(ReadEdge { key, from, with_next: false });
    }

    /// Adds a read that the current transaction makes in one step with the next one.
    pub(crate) fn read_with_next(&mut self, key: KeyId, from: TxnId) {
        self.reads.push(ReadEdge { key, from, with_next: true });
    }

    /// Adds a write to the current transaction.
    pub fn write(&mut self, key: KeyId) {
        self.writes.push(key);
    }

    /// Completes the current transaction, and begins the next one.
    pub fn end_txn(&mut self) {
        self.reads.end_row();
        self.writes.end_row();
    }

    /// Adds that a transaction's version of a key precedes that of another one.
    pub(crate) fn precedes(&mut self, key: KeyId, before: TxnId, after: TxnId) {
        self.known.push((before, after, key));
    }

    /// A key of which a transaction is known to have written an earlier version than another one.
    fn ordered_key(&self, before: TxnId, after: TxnId) -> Option<KeyId> {
        self.known.iter().find(|(a, b, _)| (*a, *b) == (before, after)).map(|(.., key)| *key)
    }

    /// The transaction before each one in its session, if sessions count.
    fn predecessors(&self, sessions: bool) -> IndexVec<TxnId, OptionIdx<TxnId>> {
        let mut before = index_vec![OptionIdx::NONE; self.len()];
        for pair in self.by_session().filter(|_| sessions).flat_map(|session| session.windows(2)) {
            before[pair[1]] = pair[0].into();
        }
        before
    }

    /// Adds the sessions, given the process of each transaction.
    pub fn set_sessions(&mut self, process: impl Fn(TxnId) -> Process) {
        let mut ids = rustc_hash::FxHashMap::default();
        let mut sessions = Vec::with_capacity(self.len());
        for txn in self.reads.indices() {
            let next = SessionId::new(ids.len());
            sessions.push((*ids.entry(process(txn)).or_insert(next), txn));
        }
        self.sessions = IndexRows::new(ids.len(), sessions.iter().copied());
    }

    /// The number of transactions.
    pub(crate) fn len(&self) -> usize {
        self.reads.len()
    }

    /// The transactions of each session, in order.
    fn by_session(&self) -> impl Iterator<Item = &[TxnId]> {
        self.sessions.indices().map(|session| &self.sessions[session])
    }
}

/// Why a transaction must commit before another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommitReason {
    /// The other one reads this key from it.
    Reads(KeyId),
    /// It precedes the other one in its session.
    Session,
    /// Its version of a key is known to precede that of the other one.
    Version,
    /// `reader` sees it, but reads this key from the other one.
    Seen {
        /// The transaction that sees it.
        reader: TxnId,
        /// The key.
        key: KeyId,
    },
}

/// Why no order of commits satisfies a level.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WeakViolation {
    /// `reader` reads the initial state of a key that `seen` wrote, although it sees `seen`.
    InitialRead {
        /// The transaction that reads.
        reader: TxnId,
        /// The transaction that it sees.
        seen: TxnId,
        /// The key.
        key: KeyId,
    },
    /// Each transaction must commit before the next one, and the last before the first.
    Cycle(Vec<(TxnId, CommitReason)>),
}

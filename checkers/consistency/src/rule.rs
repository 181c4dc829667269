//! [`Rule`]: what a level demands of reads, and how that is decided.

use danso_checkers_common::limits::LimitExceeded;
use danso_vocab::Limits;

use super::execution::Execution;
use super::ids::OpIdx;

/// How a level is decided.
#[derive(Clone, Copy)]
pub(super) struct Rule {
    /// Decides it for registers.
    pub(super) find_violation: fn(&Execution, &Limits) -> SearchResult,
    /// How a violation on registers is explained.
    pub(super) scope: ReadScope,
    /// What each read of another object must include.
    pub(super) visibility: Visibility,
}

/// Operations that violate a level together; `None` if the level holds.
pub(super) type SearchResult = Result<Option<Vec<OpIdx>>, LimitExceeded>;

/// The reads that a single order of the writes has to explain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ReadScope {
    /// The reads of all processes.
    Global,
    /// The reads of one process; each process may have another order.
    PerProcess,
    /// The reads of all processes, where each shows the last write of its causal past.
    CausalPast,
}

/// The updates that must be visible to a read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Visibility {
    /// Those that a session guarantee names.
    Session(SessionGuarantee),
    /// Those that its process has made or read, and all earlier updates of the same processes.
    Pram,
    /// Its causal past: the transitive closure of session order and reads-from.
    Convergent,
    /// The same with the order of each log, which is part of the view of every process.
    Causal,
    /// Those before it in one order of all operations.
    Sequential,
}

/// The four session guarantees (Terry et al., *Session Guarantees for Weakly Consistent Replicated
/// Data*, 1994), by the writes that a read must include.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SessionGuarantee {
    /// Those that its process made before.
    ReadYourWrites,
    /// Those that its process read before.
    MonotonicReads,
    /// If its process has read a write of another one: the writes that the writer had made before.
    MonotonicWrites,
    /// If its process has read a write of another one: the writes that the writer had read before.
    WritesFollowReads,
}

//! From a history to a finding: every checker, and the models they check against.
//!
//! Pure: no files, no clock, no threads except scoped ones, no global state, no randomness. The
//! only way in which a checker can fail is a wrong result; so the fast algorithms here are compared
//! with slow and obvious ones on millions of random histories, and a verdict that can be verified
//! cheaply is verified before it is returned.
//!
//! This crate has the registry and the checker of pairs. The other modules come from the crates in
//! the folders beside `src`, which the rest of danso imports through this one.
//!
//! | module | decides |
//! | --- | --- |
//! | [`mod@linearizable`] | whether single objects are linearizable, for any [`Model`]: without search where that is possible |
//! | [`mod@delivery`] | whether a queue delivers the messages that were sent: often enough, not too often, in order |
//! | [`kafka`] | logs with offsets: whether messages keep their offsets, and polls skip none |
//! | [`mod@eventual`] | whether replicas converge once updates have stopped, and to a state that follows from the updates |
//! | [`mod@shrink`] | nothing: finds the smallest part of a refuted history that is still refuted |
//! | [`verify`] | whether a [`Proof`] of a linearizability verdict holds, without trusting the checker |
//! | [`accounting`] | sets, banks, and writes seen in two orders: compares acknowledged operations with reads |
//! | [`consistency`] | which consistency levels a history of single operations allows |
//! | [`isolation`], [`list_append`] | which isolation levels a history of transactions allows |
//! | [`mod@saga`] | whether each saga commits or is compensated as a whole, from journals, states and answers to clients |
//! | [`locks`] | leases with fencing tokens, and leaders with terms |
//! | [`lease`] | whether a key lives as long as its renewed lease |
//! | [`watch`] | whether watches deliver every change once and in order, and revisions never decrease |
//! | [`hash_chain`] | whether all nodes of a ledger have the same chain of blocks, without coins spent twice |
//! | [`pairs`] | whether two concurrent operations end as they do in one of their serial orders |
//! | [`ties`] | nothing: checks again where the order of events with equal timestamps matters |
//! | [`late`] | nothing: the statistics of findings that later reads could change |
//! | [`models`] | nothing: the sequential specifications |
//! | [`registry`] | nothing: all checkers by name, with their parameters |
//!
//! [`Model`]: danso_vocab::Model
//! [`Proof`]: danso_vocab::certificate::Proof

pub mod list_append;
pub mod pairs;
pub mod registry;
mod serial;
#[cfg(test)]
mod tests;
pub mod ties;

pub use danso_checkers_common::late;
pub use danso_eventual::{self as eventual, eventual};
pub use danso_invariants::{accounting, delivery, hash_chain, kafka, lease, locks, watch};
pub use danso_linearizable::{linearizable, models, shrink, verify};
pub use danso_saga as saga;
pub use registry::{AnyChecker, CHECKERS, CheckerSpec, find};

/// Consistency levels of single operations: which of them a history allows.
pub mod consistency {
    pub use danso_consistency::Consistency;
}

/// Transactional isolation: which levels a history of transactions allows.
pub mod isolation {
    pub use danso_isolation::{
        ClosedPredicate, Isolation, ListAppend, RwRegister, anomaly, weak_levels,
    };
}

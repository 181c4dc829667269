//! [`Checker`]: decides one guarantee of one history.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use crate::certificate::{Certifier, TxnCertifier};
use crate::{Finding, History, IsolationLevels, LiveChecker, Op};

/// Decides one guarantee. A pure function of history and limits: no I/O, no clock, no global state.
/// Total: when it exceeds the limits it returns `Unknown` with the reason, never a guess.
pub trait Checker: Send + Sync {
    /// The checker's name: what it decides, as in `linearizable`.
    fn name(&self) -> &'static str;

    /// The guarantee in one sentence.
    fn decides(&self) -> &'static str;

    /// The names of the anomalies it can find.
    fn anomalies(&self) -> &'static [&'static str] {
        &[]
    }

    /// The finding about `history`.
    fn check(&self, history: &History, limits: &Limits) -> Finding;

    /// The finding about `history` and, if this checker decides them, the isolation levels that
    /// allow it.
    fn check_levels(
        &self,
        history: &History,
        limits: &Limits,
    ) -> (Finding, Option<IsolationLevels>) {
        (self.check(history, limits), None)
    }

    /// Why this checker cannot use an operation with this name, key and argument, if it can tell
    /// that without a result. `op` has an unknown outcome and is the only operation of `history`.
    fn rejects(&self, history: &History, op: Op<'_>) -> Option<UnknownCause> {
        let _ = (history, op);
        None
    }

    /// Whether a violation in a prefix of a history is a violation of the whole history, whatever
    /// follows, if open operations count as having an unknown outcome. Then the history can be
    /// checked while it is being recorded.
    ///
    /// # Errors
    /// With the reason why not.
    fn violations_are_final(&self) -> Result<(), &'static str> {
        Err("what follows may explain what looks like a violation")
    }

    /// A checker that watches a history while it is being recorded, if this guarantee has one.
    fn live<'a>(&'a self, limits: &Limits) -> Option<Box<dyn LiveChecker + 'a>> {
        let _ = limits;
        None
    }

    /// The certifier that proves this checker's verdicts, if it has one.
    fn certifier(&self) -> Option<&dyn Certifier> {
        None
    }

    /// What proves its verdicts, if they are about the isolation of transactions.
    fn txn_certifier(&self) -> Option<&dyn TxnCertifier> {
        None
    }
}

/// A cause of the verdict `unknown` on which a caller can act.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum UnknownCause {
    /// The limit of states or of memory was reached.
    Limit,
    /// The model leaves out operations of this name.
    Ignored,
    /// An operation has another form than the checker expects.
    Malformed,
}

/// How much a checker may spend. A deadline reaches it as a [`Stop`] that the caller trips, so
/// that checkers need no clock and tests are exact.
#[derive(Clone, Debug)]
pub struct Limits {
    /// Configurations a search may visit.
    pub states: u64,
    /// Bytes a search may hold.
    pub memory: u64,
    /// Threads it may use.
    pub threads: usize,
    /// Tripped when the checker must give up.
    pub stop: Stop,
    /// Where the checker reports its progress.
    pub progress: Progress,
}

impl Default for Limits {
    /// No bound on states, 4 GiB, one thread, never stopped.
    fn default() -> Self {
        Limits {
            states: u64::MAX,
            memory: 4 << 30,
            threads: 1,
            stop: Stop::default(),
            progress: Progress::default(),
        }
    }
}

/// The progress of a check, shared between the checker and the display.
#[derive(Clone, Debug, Default)]
pub struct Progress(Arc<[AtomicU64; 3]>);

impl Progress {
    /// Adds this many objects to decide.
    pub fn objects(&self, count: u64) {
        self.0[0].fetch_add(count, Ordering::Relaxed);
    }

    /// Records that one object is decided.
    pub fn decided(&self) {
        self.0[1].fetch_add(1, Ordering::Relaxed);
    }

    /// Records that a search visited about `count` more configurations.
    pub fn visited(&self, count: u64) {
        self.0[2].fetch_add(count, Ordering::Relaxed);
    }

    /// The number of objects, of decided objects and of visited configurations.
    pub fn read(&self) -> [u64; 3] {
        [0, 1, 2].map(|i: usize| self.0[i].load(Ordering::Relaxed))
    }
}

/// A flag that requests giving up, shared between the thread that trips it and those that check it.
#[derive(Clone, Debug, Default)]
pub struct Stop(Arc<Flag>);

#[derive(Debug, Default)]
struct Flag {
    tripped: AtomicBool,
    parent: Option<Stop>,
}

impl Stop {
    /// A flag not yet tripped.
    pub fn new() -> Self {
        Stop::default()
    }

    /// A flag that counts as tripped if this one is, and that can be tripped on its own.
    #[must_use]
    pub fn child(&self) -> Stop {
        Stop(Arc::new(Flag { tripped: AtomicBool::new(false), parent: Some(self.clone()) }))
    }

    /// Trips it permanently.
    pub fn trip(&self) {
        self.0.tripped.store(true, Ordering::Relaxed);
    }

    /// Whether it was tripped.
    pub fn is_tripped(&self) -> bool {
        self.0.tripped.load(Ordering::Relaxed)
            || self.0.parent.as_ref().is_some_and(Stop::is_tripped)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_child_stops_with_its_parent_but_not_the_other_way() {
        let parent = Stop::new();
        let (one, other) = (parent.child(), parent.child());
        one.trip();
        assert!(one.is_tripped() && !other.is_tripped() && !parent.is_tripped());
        parent.trip();
        assert!(other.is_tripped());
    }
}

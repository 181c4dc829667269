//! [`Effort`]: the transitions of a model, and how much work may still be spent on them.

use super::Budget;
use super::machine::StateMachine;

/// The work between two looks at the limits of the check.
const CHECK_EVERY: u64 = 1 << 10;

/// The work that takes as long as a move of a search.
const WORK_PER_MOVE: u64 = 8;

/// A limit was reached before the answer was known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::linearizable) struct Exhausted;

/// A model with an allowance of work. It is counted, so that the result does not depend on time.
pub(in crate::linearizable) struct Effort<'e, 'p> {
    pub(in crate::linearizable) machine: &'e mut StateMachine<'p>,
    budget: &'e Budget,
    /// The number of transitions and comparisons that are left.
    left: u64,
    /// The configurations that frontiers have visited, and the bytes that the current one holds.
    pub(super) visited: u64,
    pub(super) bytes: usize,
}

impl<'e, 'p> Effort<'e, 'p> {
    pub(in crate::linearizable) fn new(
        machine: &'e mut StateMachine<'p>,
        budget: &'e Budget,
    ) -> Self {
        Effort { machine, budget, left: 0, visited: 0, bytes: 0 }
    }

    /// Replaces the allowance.
    pub(in crate::linearizable) fn allow(&mut self, work: u64) {
        self.bytes = 0;
        self.left = if self.is_over_limits() { 0 } else { work };
    }

    /// Accounts for this much work.
    pub(in crate::linearizable) fn spend(&mut self, work: usize) -> Result<(), Exhausted> {
        let (before, cost) = (self.left, std::mem::take(&mut self.machine.cost));
        self.budget.share.spend(1 + cost + work as u64 / WORK_PER_MOVE);
        self.left = before.saturating_sub(work as u64);
        if before / CHECK_EVERY != self.left / CHECK_EVERY && self.is_over_limits() {
            self.left = 0;
        }
        if self.left == 0 { Err(Exhausted) } else { Ok(()) }
    }

    /// What the share of the budget has counted.
    pub(super) fn spent(&self) -> u64 {
        self.budget.share.spent()
    }

    pub(super) fn is_over_limits(&self) -> bool {
        let bytes = (self.machine.bytes() + self.bytes) as u64;
        self.budget.stop.is_tripped() || bytes > self.budget.memory
    }
}

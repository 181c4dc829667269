//! [`Effort`]: the transitions of a model, and how much work may still be spent on them.

use danso_checkers_common::minimize::minimize;
use danso_vocab::Stop;

use super::super::super::search::Budget;
use super::super::super::search::machine::StateMachine;

/// The work between two looks at the limits of the check.
const CHECK_EVERY: u64 = 1 << 10;

/// A limit was reached before the answer was known.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Exhausted;

/// A model with an allowance of work. It is counted, so that the result does not depend on time.
pub(super) struct Effort<'e, 'p> {
    pub(super) machine: &'e mut StateMachine<'p>,
    budget: &'e Budget,
    /// The number of transitions and comparisons that are left.
    left: u64,
}

impl<'e, 'p> Effort<'e, 'p> {
    pub(super) fn new(machine: &'e mut StateMachine<'p>, budget: &'e Budget) -> Self {
        Effort { machine, budget, left: 0 }
    }

    /// Replaces the allowance.
    pub(super) fn allow(&mut self, work: u64) {
        self.left = if self.is_over_limits() { 0 } else { work };
    }

    /// Accounts for this much work.
    pub(super) fn spend(&mut self, work: usize) -> Result<(), Exhausted> {
        let before = self.left;
        self.left = before.saturating_sub(work as u64);
        if before / CHECK_EVERY != self.left / CHECK_EVERY && self.is_over_limits() {
            self.left = 0;
        }
        if self.left == 0 { Err(Exhausted) } else { Ok(()) }
    }

    fn is_over_limits(&self) -> bool {
        self.budget.stop.is_tripped() || self.machine.bytes() as u64 > self.budget.memory
    }
}

/// As few of `all` as possible for which `holds` is true, with all that are `fixed`. Both ascend.
/// The first ones are removed first, so that the latest of equal operations stays. It ends at the
/// first error of `holds`.
pub(super) fn fewest(
    all: &[usize],
    fixed: &[usize],
    mut holds: impl FnMut(&[usize]) -> Result<bool, Exhausted>,
) -> Vec<usize> {
    let is_free = |at: &usize| fixed.binary_search(at).is_err();
    let free: Vec<usize> = all.iter().rev().copied().filter(is_free).collect();
    let chosen = |kept: &[bool]| {
        let kept = free.iter().zip(kept).filter(|(_, kept)| **kept);
        union(fixed, kept.map(|(at, _)| *at))
    };
    let stop = Stop::new();
    let mut holds = |kept: &[bool]| {
        !stop.is_tripped() && holds(&chosen(kept)).inspect_err(|_| stop.trip()) == Ok(true)
    };
    // `minimize` never removes the last one.
    if free.is_empty() || holds(&[]) {
        return fixed.to_vec();
    }
    chosen(&minimize(&(), vec![true; free.len()], &stop, holds))
}

/// The numbers of both, in ascending order.
pub(super) fn union(some: &[usize], more: impl IntoIterator<Item = usize>) -> Vec<usize> {
    let mut all: Vec<usize> = some.iter().copied().chain(more).collect();
    all.sort();
    all.dedup();
    all
}

//! [`RequiredRuns`]: the runs that come before all that the scheduler chooses.

use std::collections::VecDeque;

use crate::experiment::purpose::Proposal;
use crate::experiment::run_kind::RunKind;

/// After this many required runs at calls, they get only their share: a call may need another fault to occur.
const MAX_WRITING_CALLS: u32 = 3;

/// A run, and why it is required.
pub(crate) enum Required {
    /// The system has made it `unknown`, which may not recur.
    Repetition(Box<Proposal>),
    /// The first anomaly of this mode has ended a run before others could show.
    WholeRun(usize),
    /// Nothing of this kind has been tried.
    FirstPass(RunKind),
    /// The last run of this kind had a bug at one call, which may have hidden those at others.
    OtherCalls(RunKind),
    /// No call that writes has had a fault.
    WritingCall,
}

impl Required {
    /// Whether the hunt cannot be `valid` without it, so that it may begin after the budget.
    fn decides_verdict(&self) -> bool {
        matches!(self, Required::Repetition(_) | Required::WritingCall)
    }

    fn rank(&self) -> u8 {
        match self {
            Required::Repetition(_) => 0,
            Required::WholeRun(_) | Required::OtherCalls(_) => 1,
            Required::FirstPass(_) => 2,
            Required::WritingCall => 3,
        }
    }
}

/// See the [module](self).
#[derive(Default)]
pub(crate) struct RequiredRuns {
    queue: VecDeque<Required>,
    writing_calls: u32,
}

impl RequiredRuns {
    pub(crate) fn push(&mut self, run: Required) {
        self.queue.insert(self.queue.partition_point(|other| other.rank() <= run.rank()), run);
    }

    /// The next one; if it `is_late`, only one that decides the verdict.
    pub(crate) fn pop(&mut self, is_late: bool) -> Option<Required> {
        let next = self.queue.iter().position(|run| !is_late || run.decides_verdict())?;
        if let Required::WritingCall = self.queue[next] {
            self.writing_calls += if is_late { MAX_WRITING_CALLS } else { 1 };
        }
        self.queue.remove(next)
    }

    /// The kinds of runs that the first pass still lacks.
    pub(crate) fn first_pass(&self) -> impl Iterator<Item = RunKind> {
        self.queue
            .iter()
            .filter_map(|run| if let Required::FirstPass(kind) = run { Some(*kind) } else { None })
    }

    /// The kind of the next run, if that belongs to the first pass.
    pub(crate) fn next_of_first_pass(&self) -> Option<RunKind> {
        if let Some(Required::FirstPass(kind)) = self.queue.front() { Some(*kind) } else { None }
    }

    pub(crate) fn set_first_pass(&mut self, kinds: Vec<RunKind>) {
        self.queue.retain(|run| !matches!(run, Required::FirstPass(_)));
        kinds.into_iter().for_each(|kind| self.push(Required::FirstPass(kind)));
    }

    pub(crate) fn set_writing_call(&mut self, is_needed: bool) {
        self.queue.retain(|run| !matches!(run, Required::WritingCall));
        if is_needed && self.writing_calls < MAX_WRITING_CALLS {
            self.push(Required::WritingCall);
        }
    }

    /// Whether the verdict waits for one of them.
    pub(crate) fn decides_verdict(&self) -> bool {
        self.queue.iter().any(Required::decides_verdict)
    }

    /// The hunt cannot be `valid` any more.
    pub(crate) fn settle_verdict(&mut self) {
        self.queue.retain(|run| !run.decides_verdict());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_at_writing_calls_are_required_a_few_times_and_once_after_the_budget() {
        for (is_late, times) in [(false, MAX_WRITING_CALLS), (true, 1)] {
            let mut required = RequiredRuns::default();
            let next = || {
                required.set_writing_call(true);
                required.pop(is_late)
            };
            assert_eq!(std::iter::from_fn(next).count() as u32, times);
        }
    }

    #[test]
    fn the_first_pass_ends_with_the_budget() {
        let mut required = RequiredRuns::default();
        required.set_first_pass(vec![RunKind::Rotation]);
        assert!(required.pop(true).is_none() && required.pop(false).is_some());
    }
}

//! How a hunt divides its time and its clusters between the search and the tests of its findings.
//!
//! A test usually waits for the first pass, and then gets half of the clusters. But it begins as soon
//! as the rest of the budget is just enough for it. In the last third of the budget, the search starts
//! no run while a test is unfinished. A hunt without findings searches until its end.

use std::time::{Duration, Instant};

use super::HuntState;
use crate::keep::regression::Effort;
use crate::keep::reproducer::CONFIRMATIONS;

/// The budget is divided by this to get the part in which tests have priority.
const RESERVE_DIVISOR: u32 = 3;
/// The number of runs of its finding that the work on a test takes at least.
const RUNS_PER_TEST: u32 = 5;
/// A run that takes this long mostly waits, for an outage to end or for its deadline.
const SLOW_RUN: Duration = Duration::from_secs(30);
/// The number of such runs that confirm a test, all at once.
const MIN_PARALLEL_RUNS: usize = 3;
/// So many tests that are due are made at once, even if the machine is busy.
const MIN_PARALLEL_TESTS: usize = 2;

/// Whether a test must begin now, if the run of its finding takes this long.
fn is_due(budget: Duration, left: Duration, run: Duration) -> bool {
    left <= (budget / RESERVE_DIVISOR).max(run * RUNS_PER_TEST)
}

/// The number of clusters for the test of a finding whose run takes this long. `most` of them may begin now.
fn clusters_for(run: Duration, limit: usize, most: usize) -> usize {
    if run < SLOW_RUN || limit == 1 {
        return 1;
    }
    (limit / 2).clamp(MIN_PARALLEL_RUNS, CONFIRMATIONS as usize).min(most)
}

impl<'a> HuntState<'a> {
    /// Whether a test that waits has no time to wait for the first pass.
    pub(super) fn is_test_due(&self) -> bool {
        self.tests.longest_run().is_some_and(|run| is_due(self.options.budget, self.left(), run))
    }

    /// Whether a test begins although no cluster is free for it. Otherwise the work on one finding could
    /// take all the time of the next.
    pub(super) fn may_exceed_limit(&self, reducing: usize, limit: usize) -> bool {
        self.options.jobs.is_none()
            && limit > 1
            && reducing < MIN_PARALLEL_TESTS
            && self.is_test_due()
    }

    /// Whether the search must leave the machine to the tests, of which `reducing` have begun.
    pub(super) fn yields_to_tests(&self, reducing: usize) -> bool {
        self.left() <= self.options.budget / RESERVE_DIVISOR
            && self.options.until.is_empty()
            && self.assessor.has_findings()
            && reducing + self.tests.waiting() > 0
    }

    /// The number of clusters for a test, if `running` of `limit` are in use. The search makes room
    /// for them as its runs end, but a limit of the user holds at every moment.
    pub(super) fn clusters_for_test(&self, run: Duration, running: usize, limit: usize) -> usize {
        let most = if self.options.jobs.is_some() { limit - running } else { usize::MAX };
        clusters_for(run, limit, most)
    }

    /// The limits of the work on a test, if `limit` clusters run at once. Some of the time is left for
    /// other anomalies, unless the hunt has what it was to find.
    pub(super) fn effort(&mut self, finding: Option<usize>, limit: usize) -> Effort<'a> {
        let (left, waiting) = (self.left(), self.tests.waiting() as u32);
        let reserve = self.options.budget / RESERVE_DIVISOR;
        let time = match self.assessor.goal() {
            Some(goal) if Some(goal) == finding => left,
            Some(_) if self.options.until_found => left,
            Some(_) => Duration::ZERO,
            None if !self.options.until.is_empty() && self.goes_on() => Duration::ZERO,
            None if limit == 1 && self.goes_on() => {
                (left / (2 + waiting)).max(left.min(reserve) / (1 + waiting))
            }
            None => left * 2 / (2 + waiting),
        };
        // A hunt that has what it was to find only confirms its other findings.
        let is_beside_goal = self.assessor.goal().is_some_and(|goal| Some(goal) != finding);
        let search = if is_beside_goal { Duration::ZERO } else { time * 2 / 3 };
        self.efforts += 1;
        let now = Instant::now();
        Effort {
            out: self.run_dir.root().join(format!("s{}", self.efforts)),
            budget: self.options.shrink.min(search / 2),
            search_end: now + search,
            deadline: now + time,
            clusters: 1,
            launcher: self.launcher,
            recorded: self.recorded.clone(),
            reruns: Default::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_is_due_in_the_last_third_or_earlier_if_its_runs_are_long() {
        let is_due = |left, run| {
            let [budget, left, run] = [600, left, run].map(Duration::from_secs);
            is_due(budget, left, run)
        };
        assert!(!is_due(201, 5) && is_due(200, 5));
        assert!(!is_due(501, 100) && is_due(500, 100));
    }

    #[test]
    fn only_slow_runs_are_repeated_in_parallel_and_only_if_clusters_may_overlap() {
        let [quick, slow] = [5, 90].map(Duration::from_secs);
        assert_eq!([1, 2, 8, 18].map(|limit| clusters_for(slow, limit, usize::MAX)), [1, 3, 4, 5]);
        assert_eq!(clusters_for(slow, 4, 2), 2);
        assert_eq!(clusters_for(quick, 18, usize::MAX), 1);
    }
}

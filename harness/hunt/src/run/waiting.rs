//! [`WaitingRuns`]: when another run may begin that mostly waits. Such a run needs a processor for
//! the start of its cluster and little afterwards, so many fit beside the other runs.

use std::time::Duration;

use super::jobs::Capacity;

/// With `--jobs`, they get one in this many clusters, or that part of the time of fewer.
const FIXED_SHARE: usize = 5;
/// The least time between two starts, on a machine with one processor that has time to spare.
const SPARE_INTERVAL: Duration = Duration::from_secs(2);
/// On a busy machine, that time is this many starts of a cluster, and at least this long.
const BUSY_STARTS: u32 = 8;
const BUSY_INTERVAL: Duration = Duration::from_secs(20);
/// The most that run on each busy processor.
const MAX_PER_BUSY_PROCESSOR: usize = 2;

/// See the [module](self). All times count from the beginning of the hunt.
#[derive(Default)]
pub(crate) struct WaitingRuns {
    pub(crate) running: usize,
    /// The planned time of all that have begun.
    spent: Duration,
    last_start: Option<Duration>,
}

impl WaitingRuns {
    /// How long a run may take that begins `now`, if one may. Its cluster needs the time `start`.
    pub(crate) fn allowance(
        &self,
        capacity: Capacity,
        now: Duration,
        start: Duration,
    ) -> Option<Duration> {
        let has_passed = |interval| self.last_start.is_none_or(|last| now >= last + interval);
        let may_begin = match capacity {
            Capacity::Fixed { jobs } if jobs < FIXED_SHARE => {
                let share = now * jobs as u32 / FIXED_SHARE as u32;
                return share.checked_sub(self.spent).filter(|_| self.running == 0);
            }
            Capacity::Fixed { jobs } => self.running < jobs / FIXED_SHARE,
            // What a cluster needs shows only when it has started.
            Capacity::Spare { processors } => {
                has_passed(start.max(SPARE_INTERVAL / processors as u32))
            }
            Capacity::Busy { processors } => {
                self.running < processors * MAX_PER_BUSY_PROCESSOR
                    && has_passed(BUSY_INTERVAL.max(start * BUSY_STARTS))
            }
            Capacity::NoMemory => false,
        };
        may_begin.then_some(Duration::MAX)
    }

    /// Counts a run that begins `now`, and is planned to take this `time`.
    pub(crate) fn begin(&mut self, now: Duration, time: Duration) {
        self.running += 1;
        self.spent += time;
        self.last_start = Some(now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const RUN: Duration = Duration::from_secs(30);

    /// The number of runs that begin in five minutes, and the most at once.
    fn simulate(capacity: Capacity) -> (usize, usize) {
        let (mut waiting, mut ends, mut most) = (WaitingRuns::default(), Vec::new(), 0);
        for now in (0..300).map(Duration::from_secs) {
            waiting.running = ends.iter().filter(|end| **end > now).count();
            let allowance = waiting.allowance(capacity, now, Duration::from_secs(1));
            if allowance.is_some_and(|time| time >= RUN) {
                waiting.begin(now, RUN);
                ends.push(now + RUN);
            }
            most = most.max(waiting.running);
        }
        (ends.len(), most)
    }

    #[test]
    fn processors_and_memory_decide_how_many_runs_wait_at_once() {
        assert_eq!(simulate(Capacity::Spare { processors: 2 }), (300, 30));
        assert_eq!(simulate(Capacity::Busy { processors: 2 }), (15, 2));
        assert_eq!(simulate(Capacity::NoMemory), (0, 0));
    }

    #[test]
    fn they_get_a_fifth_of_a_fixed_number_of_clusters() {
        let runs = [1, 3, 10].map(|jobs| simulate(Capacity::Fixed { jobs }));
        assert_eq!(runs, [(1, 1), (5, 1), (20, 2)]);
    }
}

//! [`JobLimiter`]: how many clusters run at once. A cluster mostly waits, so one processor serves
//! several. But clusters that compete for processors distort each other's timing, so their number
//! follows the processor time and the memory that are left. Runs that mostly wait come in addition, as
//! far as the [`Capacity`] allows.

use std::path::Path;
use std::time::{Duration, Instant};

use super::memory;

/// The time over which the use of the processors is measured. Starts of nodes are short peaks.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(3);
/// The share of all processors that may be in use with one more cluster.
const MAX_UTILIZATION: f64 = 0.9;
/// Above this share, clusters wait for processors.
const SATURATION: f64 = 0.97;
/// The number of clusters that run even on a busy machine, and the most for each processor.
const MIN_JOBS: usize = 2;
const MAX_JOBS_PER_PROCESSOR: usize = 3;
/// The share of the memory that must be available for one more cluster.
const MIN_FREE_MEMORY: f64 = 0.25;
/// The share of the processors in use below which runs that wait are added freely: while the limit can
/// still rise, and once it cannot. Their starts must not keep it down.
const SPARE_UTILIZATION: (f64, f64) = (0.5, 0.7);
/// The share of the memory that must be available for that.
const SPARE_MEMORY: f64 = 0.4;

/// What a machine has left for runs that mostly wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Capacity {
    /// The user has chosen the number of all clusters.
    Fixed {
        jobs: usize,
    },
    Spare {
        processors: usize,
    },
    Busy {
        processors: usize,
    },
    NoMemory,
}

/// Decides how many clusters may run.
pub(crate) struct JobLimiter {
    limit: usize,
    /// The least and the greatest limit.
    bounds: (usize, usize),
    /// The counters at the beginning of the current span.
    since: Option<(Instant, Counters)>,
    /// The share of the processors in use, whatever for, as an exponential moving average.
    utilization: Option<f64>,
    /// The number of clusters that the user requests.
    fixed: Option<usize>,
    /// The processors that danso may use.
    processors: usize,
    /// The share of these that was in use lately, if all work of the machine was done on them.
    demand: f64,
    free_memory: f64,
}

/// The time that the machine's processors have spent, in units that do not matter here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Counters {
    idle: u64,
    all: u64,
}

impl JobLimiter {
    /// With `fixed`, as many as the user requests.
    pub(crate) fn new(fixed: Option<usize>) -> JobLimiter {
        let processors = std::thread::available_parallelism().map_or(1, usize::from);
        let free = (MIN_JOBS.min(processors), processors * MAX_JOBS_PER_PROCESSOR);
        let bounds = fixed.map_or(free, |fixed| (fixed, fixed));
        // One run shows whether the test works at all.
        JobLimiter {
            limit: fixed.unwrap_or(1),
            bounds,
            since: None,
            utilization: None,
            fixed,
            processors,
            demand: 1.0,
            free_memory: 1.0,
        }
    }

    /// How many clusters may run, while this many are running.
    pub(crate) fn limit(&mut self, running: usize) -> usize {
        if self.since.is_some_and(|(since, _)| since.elapsed() < SAMPLE_INTERVAL) {
            return self.limit;
        }
        let statistics = std::fs::read_to_string("/proc/stat").unwrap_or_default();
        let Some(now) = read(&statistics) else { return self.limit };
        if let Some((_, before)) = self.since.replace((Instant::now(), now)) {
            let all = now.all.saturating_sub(before.all).max(1);
            let busy = all.saturating_sub(now.idle.saturating_sub(before.idle));
            let share = busy as f64 / all as f64;
            self.free_memory = memory::free_share(Path::new("/")).unwrap_or(1.0);
            self.adapt(running, share, self.free_memory >= MIN_FREE_MEMORY);
            // A container may use fewer processors than it sees. The first line is their sum.
            let seen = statistics.lines().skip(1).filter(|line| line.starts_with("cpu")).count();
            let recent = self.utilization.map_or(share, |average| average.max(share));
            self.demand = recent * seen.max(self.processors) as f64 / self.processors as f64;
        }
        self.limit
    }

    /// What was left when [`JobLimiter::limit`] last measured it.
    pub(crate) fn capacity(&self) -> Capacity {
        let (while_rising, at_most) = SPARE_UTILIZATION;
        let spare = if self.limit < self.bounds.1 { while_rising } else { at_most };
        match self.fixed {
            Some(jobs) => Capacity::Fixed { jobs },
            None if self.free_memory < MIN_FREE_MEMORY => Capacity::NoMemory,
            None if self.demand < spare && self.free_memory >= SPARE_MEMORY => {
                Capacity::Spare { processors: self.processors }
            }
            None => Capacity::Busy { processors: self.processors },
        }
    }

    /// Whether the processors have so much time left that another run is as good as alone.
    pub(crate) fn is_calm(&self) -> bool {
        self.demand < SPARE_UTILIZATION.0
    }

    /// Changes the limit by at most one, after a span with this share of the processors in use.
    fn adapt(&mut self, running: usize, share: f64, has_memory: bool) {
        let average = self.utilization.map_or(share, |earlier| earlier.midpoint(share));
        self.utilization = Some(average);
        let with_another = average.max(share) * (running + 1) as f64 / running.max(1) as f64;
        // A change shows only when as many clusters run as it allows.
        if running == self.limit && has_memory && with_another <= MAX_UTILIZATION {
            self.limit += 1;
        } else if running <= self.limit && (average > SATURATION || !has_memory) {
            self.limit -= 1;
        }
        self.limit = self.limit.clamp(self.bounds.0, self.bounds.1);
    }
}

/// Reads the first line of /proc/stat: user, nice, system, idle, iowait, irq, softirq, steal.
/// Processes with a lower priority leave the processors to clusters, so their time counts as idle.
fn read(text: &str) -> Option<Counters> {
    let numbers = text.lines().next()?.strip_prefix("cpu ")?.split_whitespace();
    let numbers: Vec<u64> = numbers.take(8).map(|n| n.parse().ok()).collect::<Option<_>>()?;
    let idle = numbers.get(1)? + numbers.get(3)? + numbers.get(4)?;
    Some(Counters { idle, all: numbers.iter().sum() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clusters_are_added_until_the_machine_is_busy() {
        let mut jobs = JobLimiter { bounds: (2, 6), ..JobLimiter::new(None) };
        let mut settled = |each: f64, has_memory: bool| {
            for _ in 0..20 {
                jobs.adapt(jobs.limit, (each * jobs.limit as f64).min(1.0), has_memory);
            }
            jobs.limit
        };
        assert_eq!([0.05, 0.3, 0.2, 1.0].map(|each| settled(each, true)), [6, 3, 4, 2]);
        assert_eq!(settled(0.05, false), 2);
        assert_eq!(JobLimiter::new(None).limit(0), 1, "nothing is measured yet");
        let mut fixed = JobLimiter::new(Some(4));
        fixed.adapt(4, 1.0, false);
        assert_eq!(fixed.limit(4), 4);
    }

    #[test]
    fn runs_that_wait_get_what_the_others_leave() {
        let capacity = |limit, demand, free_memory| {
            let free = JobLimiter { bounds: (2, 6), processors: 2, ..JobLimiter::new(None) };
            JobLimiter { limit, demand, free_memory, ..free }.capacity()
        };
        let (spare, busy) = (Capacity::Spare { processors: 2 }, Capacity::Busy { processors: 2 });
        assert_eq!([capacity(3, 0.3, 0.9), capacity(6, 0.6, 0.9)], [spare; 2]);
        assert_eq!(
            [capacity(3, 0.6, 0.9), capacity(6, 0.8, 0.9), capacity(6, 0.1, 0.3)],
            [busy; 3]
        );
        assert_eq!(capacity(6, 0.1, 0.2), Capacity::NoMemory);
        assert_eq!(JobLimiter::new(Some(4)).capacity(), Capacity::Fixed { jobs: 4 });
    }

    #[test]
    fn counters_are_read_as_the_kernel_writes_them() {
        let text = "cpu  10 1 5 80 4 0 0 0 7 7\ncpu0 1 2 3\n";
        assert_eq!(read(text), Some(Counters { idle: 85, all: 100 }));
        assert_eq!(read(""), None);
        assert_eq!(read("cpu  1 2\n"), None);
    }
}

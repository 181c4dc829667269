//! [`JobLimiter`]: how many clusters run at once. A cluster mostly waits, so one processor serves
//! several. But clusters that compete for processors distort each other's timing, so their number
//! follows the processor time and the memory that are left.

use std::time::{Duration, Instant};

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

/// Decides how many clusters may run.
pub(crate) struct JobLimiter {
    limit: usize,
    /// The least and the greatest limit.
    bounds: (usize, usize),
    /// The counters at the beginning of the current span.
    since: Option<(Instant, Counters)>,
    /// The share of the processors in use, whatever for, as an exponential moving average.
    utilization: Option<f64>,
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
        JobLimiter { limit: fixed.unwrap_or(1), bounds, since: None, utilization: None }
    }

    /// How many clusters may run, while this many are running.
    pub(crate) fn limit(&mut self, running: usize) -> usize {
        if self.since.is_some_and(|(since, _)| since.elapsed() < SAMPLE_INTERVAL) {
            return self.limit;
        }
        let file = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
        let Some(now) = read(&file("/proc/stat")) else { return self.limit };
        if let Some((_, before)) = self.since.replace((Instant::now(), now)) {
            let all = now.all.saturating_sub(before.all).max(1);
            let busy = all.saturating_sub(now.idle.saturating_sub(before.idle));
            let free = free_memory(&file("/proc/meminfo"));
            self.adapt(
                running,
                busy as f64 / all as f64,
                free.is_none_or(|f| f >= MIN_FREE_MEMORY),
            );
        }
        self.limit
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

/// The share of the memory that is available, according to /proc/meminfo.
fn free_memory(text: &str) -> Option<f64> {
    let field = |name: &str| -> Option<f64> {
        let rest = text.lines().find_map(|line| line.strip_prefix(name))?;
        rest.split_whitespace().next()?.parse().ok()
    };
    Some(field("MemAvailable:")? / field("MemTotal:")?)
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
        assert_eq!(free_memory("MemTotal:  400 kB\nMemAvailable: 100 kB\n"), Some(0.25));
    }

    #[test]
    fn counters_are_read_as_the_kernel_writes_them() {
        let text = "cpu  10 1 5 80 4 0 0 0 7 7\ncpu0 1 2 3\n";
        assert_eq!(read(text), Some(Counters { idle: 85, all: 100 }));
        assert_eq!(read(""), None);
        assert_eq!(read("cpu  1 2\n"), None);
    }
}

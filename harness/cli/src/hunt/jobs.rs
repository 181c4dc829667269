//! [`JobLimiter`]: how many clusters run at once. Clusters that compete for processors distort each
//! other's timing, so another one starts only if enough processor time is left for it.

use std::time::{Duration, Instant};

/// The time over which the use of the processors is measured.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
/// The share of all processors that may be in use.
const MAX_UTILIZATION: f64 = 0.8;

/// Decides whether another cluster may start.
pub(super) struct JobLimiter {
    /// As many as the user requests.
    fixed: Option<usize>,
    processors: usize,
    /// The counters at the beginning of the current span.
    since: Option<(Instant, Counters)>,
    /// Clusters that started during the current span.
    started: usize,
    last: Option<CpuUsage>,
}

/// The use of the processors during a span.
#[derive(Clone, Copy, Debug)]
struct CpuUsage {
    /// The number of processors in use, whatever for: other programs compete as well.
    processors: f64,
    /// That number divided by the number of clusters.
    each: f64,
    /// Clusters that started during it or later, which it does not contain in full.
    new: usize,
}

/// The time that the machine's processors have spent, in units that do not matter here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Counters {
    idle: u64,
    all: u64,
}

impl JobLimiter {
    pub(super) fn new(fixed: Option<usize>) -> JobLimiter {
        let processors = std::thread::available_parallelism().map_or(1, usize::from);
        JobLimiter { fixed, processors, since: None, started: 0, last: None }
    }

    /// Whether another cluster may start while this many are running.
    pub(super) fn allow(&mut self, running: usize) -> bool {
        if let Some(fixed) = self.fixed {
            return running < fixed;
        }
        self.measure(running);
        let room = |last: CpuUsage| room(self.processors, last);
        running == 0 || running < self.processors && self.last.is_some_and(room)
    }

    /// A cluster has started.
    pub(super) fn started(&mut self) {
        self.started += 1;
        if let Some(last) = &mut self.last {
            last.new += 1;
        }
    }

    fn measure(&mut self, running: usize) {
        let before = match self.since {
            Some((since, _)) if since.elapsed() < SAMPLE_INTERVAL => return,
            Some((_, before)) => Some(before),
            None => None,
        };
        let text = std::fs::read_to_string("/proc/stat");
        let Some(now) = text.ok().and_then(|text| read(&text)) else { return };
        let new = std::mem::take(&mut self.started);
        self.since = Some((Instant::now(), now));
        let Some(before) = before.filter(|_| running > new) else { return };
        let all = now.all.saturating_sub(before.all).max(1);
        let busy = all.saturating_sub(now.idle.saturating_sub(before.idle));
        let processors = busy as f64 / all as f64 * self.processors as f64;
        self.last = Some(CpuUsage { processors, each: processors / (running - new) as f64, new });
    }
}

/// Whether a further cluster fits.
fn room(processors: usize, last: CpuUsage) -> bool {
    last.processors + last.each * (last.new + 1) as f64 <= MAX_UTILIZATION * processors as f64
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
    fn a_busy_machine_runs_one_cluster() {
        let room = |of, processors, each, new| room(of, CpuUsage { processors, each, new });
        assert!(room(8, 1.0, 1.0, 0) && room(8, 3.0, 1.5, 1));
        assert!(!room(2, 1.0, 1.0, 0) && !room(8, 3.0, 1.5, 2));
        let mut jobs = JobLimiter::new(None);
        assert!(jobs.allow(0) && !jobs.allow(1), "nothing is measured yet");
        let mut jobs = JobLimiter::new(Some(2));
        assert!(jobs.allow(1) && !jobs.allow(2));
    }

    #[test]
    fn counters_are_read_as_the_kernel_writes_them() {
        let text = "cpu  10 1 5 80 4 0 0 0 7 7\ncpu0 1 2 3\n";
        assert_eq!(read(text), Some(Counters { idle: 85, all: 100 }));
        assert_eq!(read(""), None);
        assert_eq!(read("cpu  1 2\n"), None);
    }
}

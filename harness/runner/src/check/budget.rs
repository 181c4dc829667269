//! [`Budget`]: the limits of time, memory and threads for checking.

use std::time::{Duration, Instant};

use danso_vocab::{Limits, Progress, Stop};

use crate::common::observer::Observer;

/// The limits of reading and checking a history.
#[derive(Clone)]
pub struct Budget {
    /// The time limit.
    pub time: Duration,
    /// When the time began to run. Without it, every piece of work has all of it.
    began: Option<Instant>,
    /// The memory limit in bytes.
    pub memory: u64,
    threads: usize,
    /// Receives the progress of the work that is done within these limits.
    pub observer: &'static dyn Observer,
}

impl Budget {
    /// These limits; without a number of threads, one for each processor.
    pub fn new(
        time: Duration,
        memory: u64,
        threads: Option<usize>,
        observer: &'static dyn Observer,
    ) -> Budget {
        let processors = || std::thread::available_parallelism().map_or(1, usize::from);
        let threads = threads.unwrap_or_else(processors).max(1);
        Budget { time, began: None, memory, threads, observer }
    }

    /// The default limits: a minute and 4 GiB.
    pub fn with_defaults(observer: &'static dyn Observer) -> Budget {
        Budget::new(Duration::from_secs(60), 4 << 30, None, observer)
    }

    /// These limits with one deadline for all work from now on.
    pub fn started(&self) -> Budget {
        Budget { began: Some(Instant::now()), ..self.clone() }
    }

    /// The time until the deadline.
    pub fn time_left(&self) -> Duration {
        self.time.saturating_sub(self.began.map_or(Duration::ZERO, |began| began.elapsed()))
    }

    /// The limits except time.
    pub fn limits(&self, stop: Stop) -> Limits {
        Limits {
            states: u64::MAX,
            memory: self.memory,
            threads: self.threads,
            stop,
            progress: Progress::default(),
        }
    }
}

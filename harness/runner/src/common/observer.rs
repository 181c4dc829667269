//! [`Observer`]: how the stages report their progress without knowing the terminal.

use std::any::Any;
use std::sync::Arc;
use std::sync::atomic::AtomicU32;

use danso_engine::record::progress::Monitor;
use danso_vocab::Progress;

/// Receives the progress of a command. Texts may come from the system under test.
pub trait Observer: Sync {
    /// A line of the command's regular output.
    fn message(&self, line: &str);

    /// A line that only `--verbose` shows.
    fn detail(&self, _line: &str) {}

    /// A diagnostic line.
    fn notice(&self, line: &str);

    /// An activity has begun. It lasts until the result is dropped.
    fn begin(&self, activity: Activity) -> Box<dyn Any>;
}

/// Work that takes time, with the counters of its progress.
pub enum Activity {
    /// A cluster is running, with a load of this length.
    Running(Arc<Monitor>, std::time::Duration),
    /// A history is being checked.
    Checking(Progress),
    /// A plan is being run up to `total` times.
    Repeating {
        /// The number of runs that have ended.
        done: Arc<AtomicU32>,
        /// The number of all runs.
        total: u32,
    },
}

/// The observer that ignores everything.
pub struct Silent;

impl Observer for Silent {
    fn message(&self, _: &str) {}

    fn notice(&self, _: &str) {}

    fn begin(&self, _: Activity) -> Box<dyn Any> {
        Box::new(())
    }
}

//! [`WorkerHandle`]: what the clients of a worker share, across its nodes and processes.

use std::sync::Arc;
use std::time::Duration;

use danso_vocab::Note;

/// The worker for which a client is created.
#[derive(Clone)]
pub struct WorkerHandle {
    /// Its number, which is also that of its first process.
    pub index: u32,
    /// How long a client may take to start.
    pub ready_timeout: Duration,
    /// Adds a note to the history.
    pub record: Arc<dyn Fn(Note) + Send + Sync>,
}

tokio::task_local! {
    static CURRENT: WorkerHandle;
}

impl WorkerHandle {
    /// The worker whose client is being created, if any.
    pub fn current() -> Option<WorkerHandle> {
        CURRENT.try_with(Clone::clone).ok()
    }

    /// Creates a client of this worker.
    pub fn scope<T>(self, connect: impl FnOnce() -> T) -> T {
        CURRENT.sync_scope(self, connect)
    }
}

//! [`Acknowledged`]: counts the operations that succeeded, for faults that wait for them.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use crate::poll::Poll;

/// A read leaves nothing that a fault could lose. It counts a little, since some loads hardly write.
const READS_PER_WRITE: u64 = 8;
/// Polling keeps the cost for workers at one addition.
const POLL_INTERVAL: Duration = Duration::from_millis(2);

/// See the [module](self).
#[derive(Default)]
pub(crate) struct Acknowledged(AtomicU64);

impl Acknowledged {
    pub(crate) fn add(&self, is_read: bool) {
        self.0.fetch_add(if is_read { 1 } else { READS_PER_WRITE }, Ordering::Relaxed);
    }

    /// Waits for this many more operations.
    pub(crate) async fn wait_for(&self, count: u64) {
        let goal = self.0.load(Ordering::Relaxed) + count * READS_PER_WRITE;
        let poll = Poll::every(POLL_INTERVAL);
        while self.0.load(Ordering::Relaxed) < goal {
            poll.pause().await;
        }
    }
}

//! [`Poll`]: the pauses of a loop that waits for a change.

use std::sync::LazyLock;
use std::time::Duration;

use danso_sandbox::clock::skipping;
use tokio::time::{Instant, sleep, sleep_until};

/// In a run that skips time, each pause ends a step of the clocks. So pauses grow to this part of the time
/// that the loop has waited, up to about a second, or half a minute where little depends on the change.
const WAITED_DIVISOR: u32 = 16;
const LONGEST_PAUSE_MS: u64 = 1 << 10;
const LONGEST_LAZY_PAUSE_MS: u64 = 1 << 15;

/// Those pauses end at multiples of their length after this instant, so that all loops share their steps.
static ORIGIN: LazyLock<Instant> = LazyLock::new(Instant::now);

/// See the [module](self).
pub(crate) struct Poll {
    interval: Duration,
    began: Instant,
}

impl Poll {
    /// For a loop that begins now.
    pub(crate) fn every(interval: Duration) -> Poll {
        Poll::since(Instant::now(), interval)
    }

    /// For a change that has been awaited since then.
    pub(crate) fn since(began: Instant, interval: Duration) -> Poll {
        Poll { interval, began }
    }

    pub(crate) async fn pause(&self) {
        self.pause_at_most(LONGEST_PAUSE_MS).await;
    }

    /// For a change that may be noticed much later.
    pub(crate) async fn lazy_pause(&self) {
        self.pause_at_most(LONGEST_LAZY_PAUSE_MS).await;
    }

    async fn pause_at_most(&self, longest_ms: u64) {
        let grown = self.began.elapsed() / WAITED_DIVISOR;
        if !skipping::is_active() || grown <= self.interval {
            return sleep(self.interval).await;
        }
        let length = (grown.as_millis() as u64).next_power_of_two().min(longest_ms);
        let end = (ORIGIN.elapsed().as_millis() as u64 + 1).next_multiple_of(length);
        sleep_until(*ORIGIN + Duration::from_millis(end)).await;
    }
}

//! With `skip-idle`, the load thins out while a long fault lasts. A load at its full rate leaves no idle time.

use std::time::Duration;

use danso_vocab::stored::IdleTime;

use super::{Pace, Worker, sleep_until_due};

/// The load keeps its rate for this long after a fault has begun.
const FULL_RATE_TIME: Duration = Duration::from_secs(10);
/// Then a worker pauses before each call for this part of the time that the fault has lasted.
const LASTED_DIVISOR: u32 = 8;

impl Worker {
    /// Makes that pause, until a fault begins or ends, or the time is over.
    pub(super) async fn thin_out(&mut self, pace: &mut Pace) {
        if self.context.cluster.idle_time() == IdleTime::Avoided {
            return;
        }
        let mut disturbed = self.context.monitor.disturbed();
        let Some(since) = *disturbed.borrow_and_update() else { return };
        let lasted = since.elapsed();
        if lasted > FULL_RATE_TIME {
            tokio::select! {
                _ = sleep_until_due(&mut pace.over, since + lasted + lasted / LASTED_DIVISOR) => {}
                _ = disturbed.changed() => {}
            }
        }
    }
}

//! With `skip-idle`, calls thin out while a long fault lasts, and while a system takes long to recover. At their
//! full rate they leave no idle time.

use std::time::Duration;

use danso_vocab::plan::IdleTime;
use tokio::time::Instant;

use super::{Pace, RECOVERY_BACKOFF, Worker, WorkerContext, sleep_until_due};

/// The load keeps its rate for this long after a fault has begun.
const FULL_RATE_TIME: Duration = Duration::from_secs(10);
/// Then a worker pauses before each call for this part of the time that the fault has lasted.
const LASTED_DIVISOR: u32 = 8;
/// A wait for recovery has the full rate for this long at its beginning, and again before its deadline. So a
/// system that needs some calls to recover gets at least as many as within the default deadline.
const FULL_RATE_MARGIN: Duration = Duration::from_secs(15);

/// The end of a pause in a wait for recovery; `None` if it has the full rate now.
fn end_of_pause(since: Instant, now: Instant, deadline: Instant) -> Option<Instant> {
    let (lasted, left) = (now - since, deadline.saturating_duration_since(now));
    let longest = left.checked_sub(FULL_RATE_MARGIN)?;
    (lasted > FULL_RATE_MARGIN).then(|| now + (lasted / LASTED_DIVISOR).min(longest))
}

impl WorkerContext {
    /// The end of that pause, in a run that has them.
    pub(super) fn thinned_retry(&self, since: Instant, deadline: Instant) -> Option<Instant> {
        let is_thinned = self.cluster.idle_time() != IdleTime::Avoided;
        end_of_pause(since, Instant::now(), deadline).filter(|_| is_thinned)
    }

    /// When to make the next call after the load, if calls have failed `since` then.
    pub(super) fn next_retry(&self, since: Instant, deadline: Instant) -> Instant {
        let usual = Instant::now() + RECOVERY_BACKOFF;
        self.thinned_retry(since, deadline).map_or(usual, |thinned| thinned.max(usual))
    }
}

impl Worker {
    /// Makes the pause after a call of the load. It ends early if its cause changes, or the time is over.
    pub(super) async fn thin_out(&mut self, pace: &mut Pace) {
        let context = &self.context;
        if context.cluster.idle_time() == IdleTime::Avoided {
            return;
        }
        let (mut disturbed, mut awaited) =
            (context.monitor.disturbed(), context.recovery_watch.awaited_since());
        let due = match (*disturbed.borrow_and_update(), *awaited.borrow_and_update()) {
            (Some(since), _) if since.elapsed() > FULL_RATE_TIME => {
                Some(Instant::now() + since.elapsed() / LASTED_DIVISOR)
            }
            (None, Some(since)) => {
                let deadline = context.cluster.rules.deadline;
                context.thinned_retry(since, since + deadline)
            }
            _ => None,
        };
        let Some(due) = due else { return };
        tokio::select! {
            _ = sleep_until_due(&mut pace.over, due) => {}
            _ = disturbed.changed() => {}
            _ = awaited.changed() => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_for_recovery_begins_and_ends_at_the_full_rate() {
        let since = Instant::now();
        let at = |seconds| since + Duration::from_secs(seconds);
        let pause = |now, deadline| end_of_pause(since, at(now), at(deadline));
        assert_eq!(pause(10, 3_600), None);
        assert_eq!(pause(800, 3_600), Some(at(900)));
        assert_eq!(pause(3_500, 3_600), Some(at(3_585)));
        assert_eq!(pause(3_590, 3_600), None);
        assert_eq!(pause(4_000, 3_600), None);
        assert!((0..40).all(|now| pause(now, 30).is_none()));
    }
}

//! [`Outages`]: the times in which the API server does not answer. Port-forwarding passes through it,
//! so operations then fail although the system works.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::access::Kubectl;

/// The pause between two requests.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// An answer that takes longer counts as an outage. The time includes the start of `kubectl`.
const MAX_LATENCY: Duration = Duration::from_secs(3);

/// See the [module](self).
#[derive(Debug)]
pub(super) struct Outages {
    begun: Instant,
    state: Mutex<State>,
}

/// Times are relative to the beginning of the run.
#[derive(Debug, Default)]
struct State {
    /// When the first request was sent that has no answer yet.
    waiting_since: Option<Duration>,
    has_failed: bool,
    /// The beginning and the end of each outage that is over.
    past: Vec<(Duration, Duration)>,
}

impl State {
    /// The outage that lasts until now, if there is one.
    fn current(&self, now: Duration) -> Option<(Duration, Duration)> {
        let since = self.waiting_since?;
        (self.has_failed || now > since + MAX_LATENCY).then_some((since, now))
    }
}

impl Outages {
    pub(super) fn new() -> Outages {
        Outages { begun: Instant::now(), state: Mutex::default() }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        // A poisoned lock protects plain data, which is still valid.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sends requests until the task is aborted.
    pub(super) async fn poll(self: Arc<Self>, access: Arc<Kubectl>) {
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            self.state().waiting_since.get_or_insert(self.begun.elapsed());
            let answer = access.ping().await;
            let mut state = self.state();
            if let Err(error) = answer {
                tracing::warn!(%error, "the API server does not answer");
                state.has_failed = true;
            } else {
                let outage = state.current(self.begun.elapsed());
                state.past.extend(outage);
                (state.waiting_since, state.has_failed) = (None, false);
            }
        }
    }

    /// The warning about all outages until now.
    pub(super) fn warning(&self) -> Option<String> {
        let state = self.state();
        let all = state.past.iter().copied().chain(state.current(self.begun.elapsed()));
        let all: Vec<_> = all.collect();
        let total: Duration = all.iter().map(|(from, to)| to.saturating_sub(*from)).sum();
        Some(format!(
            "the API server did not answer for about {total:.0?} in total, first at {:.0?}, and \
             port-forwarding passes through it: operations may have failed for that reason; set \
             `address` to reach the pods directly",
            all.first()?.0
        ))
    }
}

//! How long the runs of a hunt with `skip-idle` take in true time.

use std::time::Duration;

use danso_vocab::Plan;
use danso_vocab::plan::IdleTime;

use super::HuntedSystem;

/// No time is skipped in this much of the load of a single outage, since the load has its full rate.
const BUSY_LOAD: Duration = Duration::from_secs(20);

impl HuntedSystem {
    /// Learns from a run that has let its whole deadline pass, and took this long.
    pub(crate) fn has_waited(&mut self, plan: &Plan, took: Duration) {
        if plan.rules.idle_time == IdleTime::Skipped {
            let deadline = plan.rules.deadline;
            let waited = took.saturating_sub(self.start() + plan.load.time.min(BUSY_LOAD));
            self.true_share = waited.div_duration_f64(deadline).min(1.0);
        }
    }

    /// The true time that a run needs for a load and a wait.
    pub(crate) fn true_time(&self, load: Duration, wait: Duration) -> Duration {
        let busy = load.min(BUSY_LOAD);
        busy + (load - busy + wait).mul_f64(self.true_share)
    }
}

//! With `skip-idle`, the whole deadline passes before the last reads and checks, so that late duplicates and
//! expiries show.

use danso_sandbox::task::lock;
use danso_vocab::plan::IdleTime;
use tokio::time::{Instant, sleep_until};

use super::confirmation::FinalReads;
use super::interpreter::Worker;
use super::{CLOSING_TIMEOUT, Controller, RunError};

impl Controller {
    /// Whether the run has yet to let its deadline pass.
    pub(super) fn awaits_deadline(&self) -> bool {
        self.cluster.idle_time() != IdleTime::Avoided
            && !self.cluster.is_broken()
            && Instant::now() < self.end_of_deadline()
    }

    fn end_of_deadline(&self) -> Instant {
        self.healed() + self.cluster.rules.deadline
    }

    /// Waits for that, if it has.
    pub(super) async fn let_deadline_pass(&self) {
        if !self.awaits_deadline() {
            return;
        }
        self.setup.monitor.set_detail(Some("letting the deadline pass".to_owned()));
        tokio::select! {
            () = sleep_until(self.end_of_deadline()) => {}
            () = self.setup.interrupt.wait() => {}
            () = self.setup.stop_load.wait() => {}
        }
        self.setup.monitor.set_detail(None);
    }

    /// Runs the closing operations of a workload that has only one round of them. Reads come after the
    /// deadline, or at the workload's own bound. If they write, the checks come a whole deadline later, since
    /// such a write may start a timer.
    pub(super) async fn close_around_deadline(
        &self,
        workers: Vec<Worker>,
    ) -> Result<Vec<Worker>, RunError> {
        let is_judged_by_reads =
            self.setup.inspection.checks.is_empty() || !self.setup.reads.is_empty();
        if is_judged_by_reads && !self.setup.closing_has_own_wait {
            let began = Instant::now();
            self.let_deadline_pass().await;
            *lock(&self.time_for_first_calls) = began.elapsed().min(CLOSING_TIMEOUT);
        }
        let calls = FinalReads::new(&self.setup.reads, self.plan.seed);
        let generators = |info| calls.record(info, (self.setup.closing)(info));
        let (workers, _) = self.closing_round(workers, &generators).await?;
        if calls.has_written() && !self.setup.inspection.checks.is_empty() {
            let spent = self.healed().elapsed();
            *lock(&self.uncounted) += spent;
        }
        Ok(workers)
    }
}

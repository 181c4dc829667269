//! Some damage shows only when a timer of the system expires, such as a lease. So the first look at the
//! system ends no earlier than `schedule.failover` after the last fault, and a repeated check runs again at
//! a deadline that the test states. With `skip-idle`, the whole deadline always passes.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_sandbox::task::lock;
use danso_vocab::plan::{IdleTime, Promise, Rules};
use danso_vocab::{Call, Generator, Name, NodeId, Outcome, Rng, Step};
use tokio::time::{Instant, sleep_until};

use super::confirmation::FinalReads;
use super::end::Look;
use super::interpreter::Worker;
use super::{Controller, RunError};

/// The failover of a test that states none.
const USUAL_FAILOVER: Duration = Duration::from_millis(500);

impl Controller {
    /// When the timers that the faults have started will have expired, unless they have.
    pub(super) fn end_of_timers(&self) -> Option<Instant> {
        self.end_of_timers_after(Instant::now())
    }

    /// The same, unless they had at this time.
    pub(super) fn end_of_timers_after(&self, time: Instant) -> Option<Instant> {
        self.end_of_wait(self.failover(), time)
    }

    /// When a repeated check must run again, unless it has at this time.
    pub(super) fn end_of_watch_after(&self, time: Instant) -> Option<Instant> {
        let Rules { deadline, promise, .. } = self.cluster.rules;
        let watch = if promise == Promise::Test { deadline } else { Duration::ZERO };
        self.end_of_wait(self.failover().max(watch), time)
    }

    fn failover(&self) -> Duration {
        self.cluster.rules.failover.unwrap_or(USUAL_FAILOVER)
    }

    /// The end of this wait after the last fault, or that of `skip-idle`, if it is later than `time`.
    fn end_of_wait(&self, wait: Duration, time: Instant) -> Option<Instant> {
        let Look { number: 0, began, .. } = *lock(&self.look) else { return None };
        let disturbed = self.recorder.ask(|monitor| monitor.last_disturbance());
        let disturbed =
            disturbed.map(|at| Instant::from_std(self.recorder.base() + at.since_start()));
        // A node that keeps restarting must not prolong the wait.
        let end = disturbed.map(|at| at.min(began) + wait);
        end.max(self.idle_deadline()).filter(|end| time < *end && self.can_wait())
    }

    /// With `skip-idle`, when the deadline of the current look will have passed, unless it has.
    pub(super) fn end_of_idle_deadline(&self) -> Option<Instant> {
        self.idle_deadline().filter(|end| Instant::now() < *end && self.can_wait())
    }

    fn idle_deadline(&self) -> Option<Instant> {
        let end = lock(&self.look).began + self.cluster.rules.deadline;
        (self.cluster.idle_time() != IdleTime::Avoided).then_some(end)
    }

    /// Whether waiting can change the verdict.
    fn can_wait(&self) -> bool {
        !self.cluster.is_broken() && self.setup.stop_load.raised().is_none()
    }

    pub(super) async fn await_timers(&self, end: Option<Instant>) {
        let Some(end) = end else { return };
        self.setup.monitor.set_detail(Some("letting the timers of the system expire".to_owned()));
        tokio::select! {
            () = sleep_until(end) => {}
            () = self.setup.interrupt.wait() => {}
            () = self.setup.stop_load.wait() => {}
        }
        self.setup.monitor.set_detail(None);
    }

    /// Runs the closing operations of a workload that has only one round of them. Reads come after the
    /// timers, or at the workload's own bound. If they write, the deadline of `skip-idle` begins again for
    /// the checks, since such a write may start a timer.
    pub(super) async fn close_after_timers(
        &self,
        mut workers: Vec<Worker>,
    ) -> Result<Vec<Worker>, RunError> {
        let (has_checks, reads) = (!self.setup.inspection.checks.is_empty(), &self.setup.reads);
        let is_judged_by_reads = !has_checks || !reads.is_empty();
        if is_judged_by_reads
            && !self.setup.closing_has_own_wait
            && let Some(end) = self.end_of_timers()
        {
            // Nothing would show that reads have missed their deadline during a long wait.
            let has_open_reads = self
                .recorder
                .ask(|monitor| monitor.open_kinds().into_iter().any(|f| reads.contains(f)));
            if has_open_reads && end > Instant::now() + USUAL_FAILOVER {
                let first_read = |info| -> Box<dyn Generator> {
                    let inner = Some(self.closing_generator(info));
                    Box::new(FirstRead { inner, reads: reads.clone() })
                };
                workers = self.closing_round(workers, &first_read).await?.0;
            }
            self.await_timers(self.end_of_timers()).await;
        }
        let calls = FinalReads::new(reads, self.plan.seed);
        let generators = |info| calls.record(info, self.closing_generator(info));
        let (workers, _) = self.closing_round(workers, &generators).await?;
        if calls.has_written() && has_checks && self.cluster.idle_time() != IdleTime::Avoided {
            lock(&self.look).began = Instant::now();
        }
        Ok(workers)
    }
}

/// The calls of a closing generator until a read has succeeded, or until it would write.
struct FirstRead {
    inner: Option<Box<dyn Generator>>,
    reads: BTreeSet<Name>,
}

impl Generator for FirstRead {
    fn next(&mut self, rng: &mut Rng) -> Step {
        match self.inner.as_mut().map(|inner| inner.next(rng)) {
            Some(Step::Invoke(call)) if !self.reads.contains(&call.f) => Step::Done,
            step => step.unwrap_or(Step::Done),
        }
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        if let Outcome::Ok(_) = outcome {
            self.inner = None;
        } else if let Some(inner) = &mut self.inner {
            inner.observe(call, outcome);
        }
    }

    fn node(&self) -> Option<NodeId> {
        self.inner.as_ref()?.node()
    }
}

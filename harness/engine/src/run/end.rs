//! The end of a run. A *look* at the system consists of the closing operations and the checks. The first
//! one follows healing, so that no new write can hide a loss. While the monitor of recovery has open
//! obligations, the load then resumes, and another look reads back what it wrote.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use danso_liveness::{MAX_CLEAN_TIME, MAX_LOOKS, Monitor, Next};
use danso_record::notes::{Phase, RunNote};
use danso_sandbox::task::lock;
use danso_vocab::Plan;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use super::interpreter::{Pace, Worker};
use super::workers::DRAIN_TIMEOUT;
use super::{Controller, RunError};

/// How many operations in a row may time out after the deadline.
const OVERTIME_OPERATIONS: u32 = 24;

/// What the looks of a run remember.
pub(super) struct Look {
    /// The number of earlier ones.
    pub(super) number: u32,
    /// From when its waits count: its beginning, moved by the time that danso has spent on checking.
    pub(super) began: Instant,
    /// Whether an earlier one has waited for effects in vain.
    pub(super) is_futile: bool,
    /// The positions of the checks that did not hold in an earlier one. Nothing can undo that.
    pub(super) failed_checks: BTreeSet<usize>,
}

impl Look {
    pub(super) fn first() -> Look {
        Look { number: 0, began: Instant::now(), is_futile: false, failed_checks: BTreeSet::new() }
    }
}

/// How long a worker may need after the deadline to show that an operation still fails. If all operations
/// time out, it waits for its pending one, and then until it has drawn one kind three times.
pub fn max_overtime(plan: &Plan) -> Duration {
    plan.load.timeout.saturating_mul(OVERTIME_OPERATIONS).saturating_add(DRAIN_TIMEOUT)
}

/// How long after the first look the load may go on. Errors may return until the deadline, and the last
/// of them has a deadline of its own.
pub fn max_recovery_time(plan: &Plan) -> Duration {
    plan.rules.deadline.saturating_mul(2).saturating_add(MAX_CLEAN_TIME + max_overtime(plan))
}

impl Controller {
    /// Performs everything after healing. `before_checks` is called before the checks of the first look, and
    /// `stop_load` is why the load has ended early. Returns why the run did, if so.
    pub(super) async fn end(
        &self,
        mut workers: Vec<Worker>,
        before_checks: impl FnOnce(),
        stop_load: Option<String>,
    ) -> Result<Option<String>, RunError> {
        let (interrupt, mut before_checks) = (&self.setup.interrupt, Some(before_checks));
        let mut limit = None;
        loop {
            if interrupt.raised().is_none() {
                workers = self.closing(workers).await?;
            }
            before_checks.take().into_iter().for_each(|call| call());
            let interrupted = interrupt.raised().or(stop_load.clone());
            if let Some(reason) = &interrupted {
                self.note(RunNote::Interrupted(reason.as_str()).note());
            }
            self.phase(Phase::End);
            let interrupted = interrupted.or(self.run_checks().await);
            // Pairs have no load that could be resumed.
            if interrupted.is_some() || self.setup.pairs.is_some() {
                return Ok(interrupted);
            }
            let limit =
                *limit.get_or_insert_with(|| Instant::now() + max_recovery_time(&self.plan));
            if lock(&self.look).number + 1 == MAX_LOOKS || !self.must_resume(limit) {
                self.add_silent_nodes();
                return Ok(None);
            }
            self.phase(Phase::Recovery);
            // An operation that was pending when the load stopped may open an obligation again.
            while self.must_resume(limit) {
                workers = self.resume_load(workers, limit).await?;
            }
            lock(&self.look).number += 1;
        }
    }

    fn must_resume(&self, limit: Instant) -> bool {
        self.recorder.ask(Monitor::next) != Next::Finish
            && Instant::now() < limit
            && !self.cluster.is_broken()
            && self.setup.interrupt.raised().is_none()
    }

    async fn resume_load(
        &self,
        workers: Vec<Worker>,
        limit: Instant,
    ) -> Result<Vec<Worker>, RunError> {
        let ((end, over), (abandon, abandoned)) = (watch::channel(false), watch::channel(false));
        let (end, pace) = (Arc::new(end), Pace::new(self.rate(), over.clone(), Some(abandoned)));
        let work = workers.into_iter().map(|worker| {
            worker.resume_load(pace.clone(), end.clone(), self.setup.with_key.clone())
        });
        let stop = async {
            tokio::select! {
                () = sleep_until(limit) => {}
                () = self.setup.interrupt.wait() => {}
            }
            end.send_replace(true);
            std::future::pending().await
        };
        tokio::select! {
            workers = self.join_workers(work) => workers,
            never = self.abandon_later(over, abandon) => match never {},
            never = stop => never,
        }
    }

    /// Notes the nodes whose stacks are worth taking.
    fn add_silent_nodes(&self) {
        self.recorder.ask(|monitor| {
            for (node, f) in monitor.silent_nodes() {
                lock(&self.silent_nodes).entry(node).or_default().insert(f.to_owned());
            }
        });
    }
}

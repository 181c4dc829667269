//! The phase before the load in which one client works alone, so that a mistake in the test shows at
//! once and is not blamed on a fault.

use danso_sandbox::network::Party;
use danso_sandbox::task;
use tokio::sync::watch;

use super::interpreter::{Calls, MAX_FAILING, Pace, Worker};
use super::{Controller, Rehearsal, RunError};

impl Controller {
    /// Lets a worker begin its calls. Interrupts the run if they fail, or violate the model.
    pub(super) async fn rehearse(
        &self,
        rehearsal: &Rehearsal,
        mut worker: Worker,
        mut calls: Calls,
    ) -> Result<(Worker, Calls), RunError> {
        self.setup.monitor.enter("rehearsal");
        let (end, over) = watch::channel(false);
        let mut working = self.setup.network.runtime(Party::Clients).spawn(async move {
            let report =
                worker.rehearse(&mut calls, Pace::new(None, over.clone(), Some(over))).await;
            (worker, calls, report)
        });
        let done = tokio::select! {
            done = &mut working => done,
            () = self.setup.interrupt.wait() => {
                end.send_replace(true);
                working.await
            }
        };
        let panicked = |error| RunError::Internal(format!("the rehearsal panicked: {error}"));
        let (worker, calls, mut report) = done.map_err(panicked)?;
        self.recorder.flush();
        let is_violated = rehearsal.is_violated.clone();
        let reason = if task::spawn_blocking(move || is_violated()).await.map_err(panicked)? {
            report.failing = None;
            "a violation by one client alone ended the run before its load".to_owned()
        } else if let Some(f) = &report.failing {
            format!("{f} got only errors for {} s, before any fault", MAX_FAILING.as_secs())
        } else {
            return Ok((worker, calls));
        };
        report.places.clone_from(&rehearsal.places);
        self.note(report.to_note());
        self.setup.interrupt.raise(&reason);
        Ok((worker, calls))
    }
}

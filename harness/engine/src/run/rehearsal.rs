//! Ends a run whose first operations fail or violate the model, with what reveals a mistake in its test.

use std::time::Duration;

use danso_record::notes::FailedRehearsal;
use danso_sandbox::task::{self, lock};

use super::first_operations::{FirstOperations, Progress};
use super::{Controller, Rehearsal, RunError};

/// How often the first operations are looked at.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

impl Controller {
    /// Waits for the first operations of the load, which the workers report.
    pub(super) async fn watch_first_operations(
        &self,
        rehearsal: &Rehearsal,
    ) -> Result<(), RunError> {
        self.setup.monitor.enter("first operations");
        let has_exception =
            || self.cluster.members.iter().any(|node| node.printed.last_exception().is_some());
        let failing = loop {
            if rehearsal.stops_at_crash && self.setup.monitor.crash().is_some() {
                self.setup.interrupt.raise("a node crashed during the first operations");
            }
            let progress =
                lock(&self.first_operations).as_ref().map(|it| it.progress(has_exception));
            match progress {
                Some(Progress::Waiting(detail)) if self.setup.interrupt.raised().is_none() => {
                    self.setup.monitor.set_detail(detail)
                }
                Some(Progress::Failing { f, time, has_timed_out }) => {
                    if has_timed_out {
                        let mut silent_nodes = lock(&self.silent_nodes);
                        for node in self.cluster.homes() {
                            silent_nodes.entry(node).or_default().insert(f.to_string());
                        }
                    }
                    break Some((f.to_string(), time));
                }
                _ => break None,
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        };
        let is_violated = self.is_violated(rehearsal).await?;
        let report = lock(&self.first_operations).take().map(FirstOperations::into_report);
        self.end_early(rehearsal, report.unwrap_or_default(), is_violated, failing);
        Ok(())
    }

    async fn is_violated(&self, rehearsal: &Rehearsal) -> Result<bool, RunError> {
        self.recorder.flush();
        let is_violated = rehearsal.is_violated.clone();
        task::spawn_blocking(move || is_violated())
            .await
            .map_err(|error| RunError::Internal(format!("the first operations panicked: {error}")))
    }

    /// Interrupts the run after a violation, or if an operation has been `failing` for some time.
    fn end_early(
        &self,
        rehearsal: &Rehearsal,
        mut report: FailedRehearsal,
        is_violated: bool,
        failing: Option<(String, Duration)>,
    ) {
        let reason = match failing {
            _ if is_violated => "a violation in its first operations ended the run".to_owned(),
            Some((f, time)) => {
                report.failing = Some(f.clone());
                format!("{f} got only errors for {} s, before any fault", time.as_secs())
            }
            None => return,
        };
        report.places.clone_from(&rehearsal.places);
        self.note(report.to_note());
        self.setup.interrupt.raise(&reason);
    }
}

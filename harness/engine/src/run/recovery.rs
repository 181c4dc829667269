//! The recovery phase: workers continue their load until each kind of operation has worked since the
//! last fault. All calls of a generator are made, since one kind may need the results of another.

use std::collections::BTreeMap;
use std::sync::Arc;

use danso_sandbox::task::lock;
use danso_vocab::{Name, Time};
use tokio::sync::watch;

use super::workers::DRAIN_TIMEOUT;
use super::{Controller, RunError};
use crate::record::recovery::{Attempts, Recovery};
use crate::run::interpreter::{Pace, Successes, Worker};

/// A kind that generators do not call is given up after as many calls as contained this number of
/// its successes in the load. It may need a state that does not come back, such as a free seat.
const EXPECTED_CALLS: u64 = 30;
/// And after at least this many calls of each worker.
const MIN_CALLS: u64 = 20;

/// The attempts so far.
struct Progress {
    recovery: Recovery,
    /// How many more calls are made for kinds without errors.
    calls_left: u64,
}

impl Progress {
    /// The kinds for which the phase continues.
    fn awaited(&self) -> Vec<&str> {
        let is_awaited =
            |it: &Attempts| it.has_only_errors() || !it.is_decided() && self.calls_left > 0;
        let kinds = self.recovery.kinds.iter();
        kinds.filter(|(_, attempts)| is_awaited(attempts)).map(|(f, _)| f.as_str()).collect()
    }
}

impl Controller {
    /// Performs the phase and records its result, if the run had a fault or a restart.
    pub(super) async fn test_recovery(&self, workers: Vec<Worker>) -> Result<(), RunError> {
        let fault = *lock(&self.last_fault);
        let restart = self.cluster.last_restart().map(|at| Time::from(at - self.recorder.base()));
        let since = fault.map(|(_, healed)| healed).max(restart);
        let Some((rules, since)) = self.cluster.rules.zip(since) else { return Ok(()) };
        let mut progress = unconfirmed(&workers, since);
        progress.recovery.after = fault.map(|(id, _)| id);
        let progress = Arc::new(watch::Sender::new(progress));
        if !progress.borrow().awaited().is_empty() && !self.cluster.is_broken() {
            self.setup.monitor.enter("recovery");
            let (end, over) = watch::channel(false);
            let pace = Pace::new(None, over, Some(DRAIN_TIMEOUT));
            let working = self.join_workers(workers.into_iter().map(|worker| {
                let progress = progress.clone();
                worker.resume_load(pace.clone(), move |call, outcome, is_refusal| {
                    progress.send_modify(|progress| {
                        progress.calls_left = progress.calls_left.saturating_sub(1);
                        if let Some(attempts) = progress.recovery.kinds.get_mut(&*call.f) {
                            attempts.add(outcome, is_refusal);
                        }
                    });
                })
            }));
            let timer = async {
                tokio::select! {
                    () = self.await_kinds(progress.subscribe()) => {}
                    () = tokio::time::sleep(rules.deadline) => {}
                    () = self.setup.interrupt.wait() => {}
                }
                end.send_replace(true);
                std::future::pending().await
            };
            tokio::select! {
                done = working => drop(done?),
                () = timer => {}
            }
        }
        self.note(progress.borrow().recovery.note());
        Ok(())
    }

    /// Waits until no kind is awaited, and displays those that are.
    async fn await_kinds(&self, mut progress: watch::Receiver<Progress>) {
        let done = progress.wait_for(|progress| {
            let awaited = progress.awaited();
            let detail = format!("waiting for {} to succeed (expect.deadline)", awaited.join(", "));
            self.setup.monitor.set_detail((!awaited.is_empty()).then_some(detail));
            awaited.is_empty()
        });
        // The caller owns the sender, so this cannot fail.
        drop(done.await);
    }
}

/// The kinds of operations that succeeded in the load, but of which none began later than `since`.
fn unconfirmed(workers: &[Worker], since: Time) -> Progress {
    let mut kinds = BTreeMap::<&Name, Successes>::new();
    for (f, own) in workers.iter().flat_map(Worker::successes) {
        let all = kinds.entry(f).or_default();
        *all = Successes { in_load: all.in_load + own.in_load, last: all.last.max(own.last) };
    }
    let total: u64 = kinds.values().map(|kind| kind.in_load).sum();
    kinds.retain(|_, kind| kind.in_load > 0 && kind.last < since);
    let rarest = kinds.values().map(|kind| kind.in_load).min().unwrap_or(1);
    let kinds = kinds.into_keys().map(|f| (f.to_string(), Attempts::default())).collect();
    Progress {
        recovery: Recovery { after: None, kinds },
        calls_left: (EXPECTED_CALLS * total / rarest).max(MIN_CALLS * workers.len() as u64),
    }
}

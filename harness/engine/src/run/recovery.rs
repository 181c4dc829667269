//! The recovery phase: workers continue their load until each kind of operation has worked since the
//! last fault. All calls of a generator are made, since one kind may need the results of another.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use danso_record::notes::recovery::{Attempts, Kind, Recovery};
use danso_sandbox::task::lock;
use danso_vocab::compact::{CompactCollect, btree_set};
use danso_vocab::stored::{Rules, RunRule};
use danso_vocab::{NodeId, Time};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::workers::DRAIN_TIMEOUT;
use super::{Controller, RunError};
use crate::nemesis;
use crate::run::interpreter::{Attempt, Pace, Tally, Worker};

/// A kind that generators do not call is given up after as many calls as contained this number of
/// its successes in the load. It may need a state that does not come back, such as a free seat.
const EXPECTED_CALLS: u64 = 30;
/// And after at least this many calls of each worker.
const MIN_CALLS: u64 = 20;
/// The phase has this time even if the closing operations have used up the deadline: a pool may need
/// some calls to discard its broken connections.
const MIN_TIME: Duration = Duration::from_secs(2);

/// The attempts so far.
struct Progress {
    recovery: Recovery,
    /// How many more calls are made for kinds without errors.
    calls_left: u64,
}

impl Progress {
    /// The kinds for which the phase continues.
    fn awaited(&self) -> BTreeSet<&str> {
        let is_awaited =
            |it: &Attempts| it.has_only_errors() || !it.is_decided() && self.calls_left > 0;
        let kinds = self.recovery.kinds.iter();
        kinds
            .filter(|(_, attempts)| is_awaited(attempts))
            .map(|((f, _), _)| f.as_str())
            .collect_set()
    }

    /// Whether further attempts after the deadline would not change the verdict.
    fn is_conclusive(&self) -> bool {
        let failing = || self.recovery.kinds.values().filter(|it| it.has_only_errors());
        failing().all(Attempts::fails_at_deadline)
            || failing().any(|it| it.fails_at_deadline() && it.unclear == 0)
    }

    fn add(&mut self, attempt: &Attempt<'_>, deadline: Instant, now: Time) {
        self.calls_left = self.calls_left.saturating_sub(1);
        for node in btree_set([None, attempt.node]) {
            if let Some(attempts) = self.recovery.kinds.get_mut(&(attempt.call.f.to_string(), node))
            {
                attempts.add(attempt.outcome, attempt.class, attempt.began >= deadline, now);
            }
        }
    }
}

impl Controller {
    /// Performs the phase and records its result, if the run had a fault, a restart or an outage.
    pub(super) async fn test_recovery(&self, workers: Vec<Worker>) -> Result<(), RunError> {
        // Pairs have no faults, and no load that could be resumed.
        let Some(rules) =
            self.plan.rules_with(RunRule::RetryAfterHealing).filter(|_| self.setup.pairs.is_none())
        else {
            return Ok(());
        };
        let fault = *lock(&self.last_fault);
        let restart = self.cluster.last_restart().map(|at| Time::from(at - self.recorder.base()));
        let since = fault.map(|(_, healed)| healed).max(restart);
        let tallies = merged(&workers);
        let mut progress = self.unconfirmed(&tallies, since.unwrap_or(Time::ZERO));
        if since.is_none() && progress.awaited().is_empty() {
            return Ok(());
        }
        progress.recovery.after = fault.map(|(id, _)| id);
        let progress = Arc::new(watch::Sender::new(progress));
        if !progress.borrow().awaited().is_empty() && !self.cluster.is_broken() {
            self.setup.monitor.enter("recovery");
            let deadline = Instant::now() + self.time_left(rules, &tallies);
            let ((end, over), (abandon, abandoned)) =
                (watch::channel(false), watch::channel(false));
            let pace = Pace::new(None, over, Some(abandoned));
            let working = self.join_workers(workers.into_iter().map(|worker| {
                let (progress, recorder) = (progress.clone(), self.recorder.clone());
                worker.resume_load(pace.clone(), move |attempt| {
                    progress.send_modify(|it| it.add(attempt, deadline, recorder.now()));
                })
            }));
            let timer = async {
                tokio::select! {
                    () = self.await_kinds(progress.subscribe()) => {}
                    () = self.await_deadline(deadline, progress.subscribe()) => {}
                    () = self.setup.interrupt.wait() => {}
                }
                end.send_replace(true);
                sleep(DRAIN_TIMEOUT).await;
                abandon.send_replace(true);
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

    /// The deadline without the time for which closing operations met an outage. Other time does not
    /// count, since a system may begin to recover only when it is called.
    fn time_left(&self, rules: Rules, tallies: &BTreeMap<Kind, Tally>) -> Duration {
        if !rules.include(RunRule::SharedDeadline) {
            return rules.deadline;
        }
        let last = tallies.values().map(|it| it.last_outage).max();
        let last = self.recorder.base() + (last.unwrap_or(Time::ZERO) - Time::ZERO);
        let spent = last.saturating_duration_since(self.healed().into_std());
        rules.deadline.saturating_sub(spent).max(MIN_TIME.min(rules.deadline))
    }

    /// Waits until no kind is awaited, and displays those that are.
    async fn await_kinds(&self, mut progress: watch::Receiver<Progress>) {
        let done = progress.wait_for(|progress| {
            let awaited = Vec::from_iter(progress.awaited());
            let detail = format!("waiting for {} to succeed (expect.deadline)", awaited.join(", "));
            self.setup.monitor.set_detail((!awaited.is_empty()).then_some(detail));
            awaited.is_empty()
        });
        // The caller owns the sender, so this cannot fail.
        drop(done.await);
    }

    /// Waits for the deadline, and for the outcomes of some operations that began after it.
    async fn await_deadline(&self, deadline: Instant, mut progress: watch::Receiver<Progress>) {
        sleep_until(deadline).await;
        if self.plan.follows(RunRule::JudgeRecovery) {
            // The judge reports it if the time does not suffice.
            let limit = max_overtime(self.plan.load.timeout);
            drop(timeout(limit, progress.wait_for(Progress::is_conclusive)).await);
        }
    }

    /// The kinds that succeeded in the load, but not later than `since` or than their last outage.
    fn unconfirmed(&self, tallies: &BTreeMap<Kind, Tally>, since: Time) -> Progress {
        let is_judged = self.plan.follows(RunRule::JudgeRecovery);
        let is_open = |((f, node), tally): &(&Kind, &Tally)| {
            tally.in_load > 0
                && (tally.last_ok < since || is_judged && tally.last_ok < tally.last_outage)
                && node.is_none_or(|node| is_judged && self.must_serve(f, node, tallies))
        };
        let open = || tallies.iter().filter(is_open);
        let overall = tallies.iter().filter(|((_, node), _)| node.is_none());
        let total: u64 = overall.map(|(_, tally)| tally.in_load).sum();
        let rarest = open().map(|(_, tally)| tally.in_load).min().unwrap_or(1);
        let kinds = open().map(|(kind, _)| (kind.clone(), Attempts::default())).collect_map();
        let least = MIN_CALLS * u64::from(self.plan.load.workers());
        Progress {
            recovery: Recovery { after: None, kinds },
            calls_left: (EXPECTED_CALLS * total / rarest).max(least),
        }
    }

    /// Whether `f` must work at this node: all nodes of its role served it before the first fault.
    /// Otherwise that may depend on which of them leads.
    fn must_serve(&self, f: &str, node: NodeId, tallies: &BTreeMap<Kind, Tally>) -> bool {
        let (cluster, injections) = (&self.cluster, &self.plan.schedule.injections);
        let has_served = |node: NodeId| {
            let first = tallies.get(&(f.to_owned(), Some(node))).and_then(|tally| tally.first_ok);
            first.zip(cluster.first_fault.get()).is_some_and(|(ok, fault)| ok < *fault)
        };
        let role = cluster.roles.of(node);
        cluster.nodes().into_iter().filter(|it| cluster.roles.of(*it) == role).all(has_served)
            && !cluster.has_crashed(node)
            && !injections.iter().any(|it| nemesis::changes_members(&it.fault))
    }
}

/// How long the phase may continue after its deadline, if operations have this timeout: a single
/// worker needs it for its pending operation and for three more.
pub fn max_overtime(timeout: Duration) -> Duration {
    timeout.saturating_mul(4).saturating_add(DRAIN_TIMEOUT)
}

/// The tallies of all workers, for each node and for all nodes together.
fn merged(workers: &[Worker]) -> BTreeMap<Kind, Tally> {
    let mut all = BTreeMap::<Kind, Tally>::new();
    for ((f, node), own) in workers.iter().flat_map(Worker::tallies) {
        for node in btree_set([None, *node]) {
            all.entry((f.to_string(), node)).or_default().merge(own);
        }
    }
    all
}

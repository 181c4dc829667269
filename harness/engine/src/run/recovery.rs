//! The recovery phase: workers continue their load until each kind of operation works again, also at
//! each node and on each key whose last outcome was an outage. All calls of a generator are made, since
//! one kind may need the results of another.
//!
//! Keys with an outage are retried in a `[workload]` and in workloads with `ops-per-key`. Elsewhere
//! the phase waits until the load chooses such a key again.
//!
//! After a fault, an error that may be a refusal is retried like an outage. Conflicts are such errors,
//! and there are more of them at full speed. So a run that has had any keeps the rate of its load.

mod progress;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use danso_record::notes::recovery::{Attempts, IN_A_ROW, Kind};
use danso_sandbox::task::lock;
use danso_vocab::{NodeId, Plan, Time, Value};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use self::progress::Progress;
use super::outages::{KeyOutages, Tally};
use super::workers::DRAIN_TIMEOUT;
use super::{Controller, RunError};
use crate::record::recorder::Recorder;
use crate::recovery::Peers;
use crate::run::interpreter::{Attempt, Pace, Retries, Worker};

/// A kind that generators do not call is given up after as many calls as contained this number of
/// its successes in the load. It may need a state that does not come back, such as a free seat.
const EXPECTED_CALLS: u64 = 30;
/// And after at least this many calls of each worker.
const MIN_CALLS: u64 = 20;
/// The phase has this time even if the closing operations have used up the deadline: a pool may need
/// some calls to discard its broken connections.
const MIN_TIME: Duration = Duration::from_secs(2);
/// How many operations in a row may time out after the deadline.
const OVERTIME_OPERATIONS: u32 = 24;

/// The progress as workers share it.
struct SharedProgress {
    progress: Arc<watch::Sender<Progress>>,
    failing_workers: Arc<Mutex<BTreeSet<u32>>>,
    recorder: Arc<Recorder>,
    deadline: Instant,
}

impl Retries for SharedProgress {
    fn report(&self, attempt: &Attempt<'_>) {
        let is_late = attempt.began >= self.deadline;
        self.progress.send_modify(|progress| progress.add(attempt, is_late, self.recorder.now()));
        if attempt.is_answered() {
            lock(&self.failing_workers).remove(&attempt.worker);
        } else {
            lock(&self.failing_workers).insert(attempt.worker);
        }
    }

    fn is_any_worker_failing(&self) -> bool {
        !lock(&self.failing_workers).is_empty()
    }

    fn next_key(&self, f: &str, node: Option<NodeId>) -> Option<Value> {
        let mut key = None;
        self.progress.send_modify(|progress| key = progress.next_key(f, node));
        key
    }
}

impl Controller {
    /// Performs the phase and records its result, if the run had a fault, a restart or an outage.
    pub(super) async fn test_recovery(&self, workers: Vec<Worker>) -> Result<(), RunError> {
        // Pairs have no faults, and no load that could be resumed.
        if self.setup.pairs.is_some() {
            return Ok(());
        }
        let fault = *lock(&self.last_fault);
        let restart = self.cluster.last_restart().map(|at| Time::from(at - self.recorder.base()));
        let since = fault.map(|(_, healed)| healed).max(restart);
        let tallies = merged(&workers);
        self.add_nodes_without_answer(&tallies);
        let mut progress = self.unconfirmed(&tallies, since.unwrap_or(Time::ZERO));
        if since.is_none() && progress.is_done() {
            return Ok(());
        }
        progress.recovery.after = fault.map(|(id, _)| id);
        let progress = Arc::new(watch::Sender::new(progress));
        if !progress.borrow().is_done() && !self.cluster.is_broken() {
            self.setup.monitor.enter("recovery");
            let deadline = Instant::now() + self.time_left(&tallies);
            let ((end, over), (abandon, abandoned)) =
                (watch::channel(false), watch::channel(false));
            let keeps_rate = self.doubts_unclear() && tallies.values().any(has_had_unclear_errors);
            let rate = if keeps_rate { self.rate() } else { None };
            let pace = Pace::new(rate, over, Some(abandoned));
            let failing_workers = Arc::new(Mutex::new(BTreeSet::new()));
            let working = self.join_workers(workers.into_iter().map(|worker| {
                let shared = SharedProgress {
                    progress: progress.clone(),
                    failing_workers: failing_workers.clone(),
                    recorder: self.recorder.clone(),
                    deadline,
                };
                worker.resume_load(pace.clone(), shared, self.setup.with_key.clone(), deadline)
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
        for (node, kinds) in progress.borrow().silent_nodes() {
            lock(&self.silent_nodes).entry(node).or_default().extend(kinds);
        }
        let mut recovery = progress.borrow().recovery.clone();
        // The history shows a success of these, and the generators have not called them again.
        recovery.kinds.retain(|kind, attempts| {
            attempts.count() > 0 || lacks_success(&tallies[kind], since.unwrap_or(Time::ZERO))
        });
        self.note(recovery.note());
        Ok(())
    }

    /// An operation that has never succeeded is not retried, but a node at which it times out is silent.
    fn add_nodes_without_answer(&self, tallies: &BTreeMap<Kind, Tally>) {
        for ((f, node), tally) in tallies {
            if let Some(node) = node
                && tally.has_timed_out
                && tallies[&(f.clone(), None)].first_ok.is_none()
            {
                lock(&self.silent_nodes).entry(*node).or_default().insert(f.clone());
            }
        }
    }

    /// Whether unclear errors count. Without a fault, there is no earlier rate to compare with.
    fn doubts_unclear(&self) -> bool {
        self.cluster.first_fault.get().is_some()
    }

    /// The deadline without the time for which closing operations met an outage. Other time does not
    /// count, since a system may begin to recover only when it is called.
    fn time_left(&self, tallies: &BTreeMap<Kind, Tally>) -> Duration {
        let deadline = self.cluster.rules.deadline;
        let last = tallies.values().map(|it| it.last_outage).max();
        let last = self.recorder.base() + (last.unwrap_or(Time::ZERO) - Time::ZERO);
        let spent = last.saturating_duration_since(self.healed().into_std());
        let allowed = deadline + *lock(&self.time_for_first_calls);
        allowed.saturating_sub(spent).max(MIN_TIME.min(deadline))
    }

    /// Waits until no kind is awaited, and displays those that are.
    async fn await_kinds(&self, mut progress: watch::Receiver<Progress>) {
        let done = progress.wait_for(|progress| {
            let awaited = Vec::from_iter(progress.awaited_names());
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
        // The judge reports it if the time does not suffice.
        let limit = max_overtime(&self.plan);
        drop(timeout(limit, progress.wait_for(Progress::is_conclusive)).await);
    }

    /// What succeeded in the load, but not often enough after `since` and after its last outage.
    fn unconfirmed(&self, tallies: &BTreeMap<Kind, Tally>, since: Time) -> Progress {
        let is_doubtful = |tally: &Tally| {
            let last_error = tally.last_outage.max(tally.last_unclear);
            if last_error > Time::ZERO {
                tally.recent_ok.count_after(since.max(last_error)) < IN_A_ROW
                    || tally.relapses.count_after(since) > 1
            } else {
                lacks_success(tally, since)
            }
        };
        let is_open = |((f, node), tally): &(&Kind, &Tally)| {
            tally.in_load > 0
                && is_doubtful(tally)
                && node.is_none_or(|node| self.must_serve(f, node, tallies))
        };
        let open = || tallies.iter().filter(is_open);
        let overall = tallies.iter().filter(|((_, node), _)| node.is_none());
        let total: u64 = overall.map(|(_, tally)| tally.in_load).sum();
        let mut progress =
            Progress { doubts_unclear: self.doubts_unclear(), ..Progress::default() };
        for (kind, tally) in open() {
            let mut none = Attempts::new(tally.before_faults, progress.doubts_unclear);
            if let Some(reliability) = &mut none.reliability {
                reliability.relapses = tally.relapses.count_after(since);
            }
            progress.recovery.kinds.insert(kind.clone(), none);
        }
        self.add_failed_keys(tallies, &mut progress);
        let rarest = progress.recovery.all().map(|(kind, ..)| tallies[kind].in_load).min();
        let least = MIN_CALLS * u64::from(self.plan.load.workers());
        progress.max_idle_calls = (EXPECTED_CALLS * total / rarest.unwrap_or(1)).max(least);
        progress
    }

    /// Adds the keys whose last outcome was an outage.
    fn add_failed_keys(&self, tallies: &BTreeMap<Kind, Tally>, progress: &mut Progress) {
        let can_choose = self.setup.with_key.is_some();
        let failed = lock(&self.failed_keys);
        for (kind @ (f, node), tally) in tallies.iter().filter(|(_, tally)| tally.in_load > 0) {
            if node.is_some_and(|node| !can_choose || !self.must_serve(f, node, tallies)) {
                continue;
            }
            // Generators need not come back to a key that they have used only once.
            let has_failed = |outages: &KeyOutages| match node {
                Some(_) => outages.nodes.contains(node),
                None => outages.in_a_row > u32::from(!can_choose),
            };
            let keys =
                failed.0.iter().filter(|(_, of_key)| of_key.get(&**f).is_some_and(has_failed));
            let none = Attempts::new(tally.before_faults, progress.doubts_unclear);
            let keys = keys.map(|(key, _)| (key.clone(), none.clone()));
            progress.recovery.keys.insert(kind.clone(), keys.collect());
            if can_choose && node.is_none() && tally.before_faults.outages == 0 {
                progress.retried.insert(f.clone(), tally.before_faults);
            }
        }
    }

    /// Whether `f` must work at this node.
    fn must_serve(&self, f: &str, node: NodeId, tallies: &BTreeMap<Kind, Tally>) -> bool {
        let cluster = &self.cluster;
        let has_served = |node: NodeId| {
            let first = tallies.get(&(f.to_owned(), Some(node))).and_then(|tally| tally.first_ok);
            first.zip(cluster.first_fault.get()).is_some_and(|(ok, fault)| ok < *fault)
        };
        Peers::new(cluster, &self.plan.schedule).must_serve(node, has_served)
            && !cluster.has_crashed(node)
    }
}

/// How long the phase may continue after its deadline. If all operations time out, a single worker
/// needs that time for its pending operation, and until it has drawn one kind three times.
pub fn max_overtime(plan: &Plan) -> Duration {
    plan.load.timeout.saturating_mul(OVERTIME_OPERATIONS).saturating_add(DRAIN_TIMEOUT)
}

fn has_had_unclear_errors(tally: &Tally) -> bool {
    tally.before_faults.unclear > 0 || tally.last_unclear > Time::ZERO
}

fn lacks_success(tally: &Tally, since: Time) -> bool {
    tally.recent_ok.count_after(since.max(tally.last_outage)) == 0
}

/// The tallies of all workers, for each node and for all nodes together.
fn merged(workers: &[Worker]) -> BTreeMap<Kind, Tally> {
    let mut all = BTreeMap::<Kind, Tally>::new();
    for ((f, node), own) in workers.iter().flat_map(Worker::tallies) {
        for node in BTreeSet::from([None, *node]) {
            all.entry((f.to_string(), node)).or_default().merge(own);
        }
    }
    all
}

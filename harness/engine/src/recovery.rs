//! [`RecoveryWatch`]: whether the operations of the load work again after each fault.
//!
//! | module | what it does |
//! | --- | --- |
//! | `answers` | finds the operations that have not worked since the last fault; a generated restart waits for them |
//! | `period` | counts the errors in a period without faults, which the judge compares with the deadline |
//! | `peers` | decides at which nodes an operation must work |
//!
//! It only observes. After the load, `run::recovery` makes further operations for the same purpose.

mod answers;
mod peers;
mod period;
#[cfg(test)]
mod tests;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use danso_record::notes::recovery::{ErrorClass, QuietPeriod};
use danso_sandbox::task::lock;
use danso_vocab::{Call, Event, FaultId, NodeId, Outcome, Plan, Time};
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use self::answers::Answers;
pub(crate) use self::peers::Peers;
use self::period::Period;
use crate::cluster::{Cluster, Hold};
use crate::poll::Poll;
use crate::record::recorder::Recorder;

/// How often the state of the nodes is read.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The pause before nodes that were not ready are probed again.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// Probes can be expensive, and most systems recover at once. So nodes are probed only if operations
/// still fail after this part of the deadline, which therefore begins up to that much too late.
const PROBE_DELAY_DIVISOR: u32 = 10;

/// An operation of the load that has begun.
#[derive(Clone, Copy)]
pub(crate) struct Invocation<'a> {
    pub(crate) worker: u32,
    pub(crate) call: &'a Call,
    /// Its node, unless the client chooses one.
    pub(crate) node: Option<NodeId>,
    pub(crate) time: Time,
}

/// How it ended.
#[derive(Clone, Copy)]
pub(crate) struct Completion<'a> {
    pub(crate) outcome: &'a Outcome,
    pub(crate) class: Option<ErrorClass>,
    pub(crate) time: Time,
}

impl Completion<'_> {
    /// Whether it shows that the system works: it is a success or a refusal.
    fn is_answer(self) -> bool {
        self.class.is_none_or(|class| class == ErrorClass::Refusal)
    }
}

/// What the watch knows. It has no clock, and performs no I/O.
struct State {
    deadline: Duration,
    answers: Answers,
    faults_in_force: u32,
    /// `None` before the first fault, and during faults.
    period: Option<Period>,
    /// Whether a correct system may need an operator because of a fault, and has not worked since.
    is_excused: bool,
}

impl State {
    fn new(deadline: Duration, peers: Peers) -> State {
        State {
            deadline,
            answers: Answers::new(peers),
            faults_in_force: 0,
            period: None,
            is_excused: false,
        }
    }

    fn complete(&mut self, invocation: Invocation<'_>, completion: Completion<'_>) {
        if let Some(period) = &mut self.period {
            period.add(invocation, completion, &self.answers);
        }
        self.answers.complete(invocation, completion, self.faults_in_force > 0);
    }

    /// Ends the period without faults, and returns it if operations failed for too long in it.
    fn end_period(&mut self) -> Option<QuietPeriod> {
        self.period.take()?.finish()
    }

    fn begin_fault(&mut self) -> Option<QuietPeriod> {
        self.is_excused = self.is_excused && self.answers.awaited().is_some();
        self.faults_in_force += 1;
        self.answers.begin_fault();
        self.end_period()
    }

    fn end_fault(&mut self, fault: FaultId, now: Time) {
        self.faults_in_force -= 1;
        self.answers.end_fault(now);
        if self.faults_in_force == 0 {
            self.period = Some(Period::new(fault, now, self.deadline));
        }
    }

    /// A node has ended or started on its own, so the deadline begins again.
    fn restart_period(&mut self, now: Time) -> Option<QuietPeriod> {
        let next = self.period.as_ref()?.successor(now);
        self.period.replace(next)?.finish()
    }

    fn needs_probe(&self, now: Time) -> bool {
        let delay = self.deadline / PROBE_DELAY_DIVISOR;
        self.period.as_ref().is_some_and(|period| {
            let has_hang =
                self.answers.oldest_pending().is_some_and(|(_, since)| now - since >= delay);
            !period.is_ready() && now - period.began() >= delay && (period.has_errors() || has_hang)
        })
    }

    /// An operation that has not been seen to work, for a wait that began at this time.
    fn awaited(&self, waiting_since: Time) -> Option<String> {
        if self.is_excused {
            return None;
        }
        // It may hang, although the others of its kind are answered.
        let pending = self.period.as_ref().and(self.answers.oldest_pending());
        let pending = pending.filter(|(_, since)| *since < waiting_since);
        self.answers.awaited().or_else(|| Some(pending?.0.to_string()))
    }
}

/// See the [module](self).
pub(crate) struct RecoveryWatch {
    /// `None` if the plan has no faults.
    state: Option<Mutex<State>>,
    recorder: Arc<Recorder>,
    /// Since when the schedule has waited for operations to work.
    awaited_since: watch::Sender<Option<Instant>>,
}

/// Counts a fault as in force until it is dropped.
pub(crate) struct FaultInForce<'a> {
    watch: &'a RecoveryWatch,
    fault: FaultId,
}

impl FaultInForce<'_> {
    /// Ends a fault that has healed. If it `excuses_recovery`, restarts do not wait until operations
    /// have worked again.
    pub(crate) fn end(self, excuses_recovery: bool) {
        self.watch.with_state(|state| state.is_excused |= excuses_recovery);
    }
}

impl Drop for FaultInForce<'_> {
    fn drop(&mut self) {
        self.watch.with_state(|state| state.end_fault(self.fault, self.watch.recorder.now()));
    }
}

impl RecoveryWatch {
    pub(crate) fn new(plan: &Plan, cluster: &Cluster, recorder: Arc<Recorder>) -> RecoveryWatch {
        let state = (!plan.schedule.injections.is_empty())
            .then(|| State::new(cluster.rules.deadline, Peers::new(cluster, &plan.schedule)));
        RecoveryWatch {
            state: state.map(Mutex::new),
            recorder,
            awaited_since: watch::Sender::new(None),
        }
    }

    fn with_state<T>(&self, work: impl FnOnce(&mut State) -> T) -> Option<T> {
        self.state.as_ref().map(|state| work(&mut lock(state)))
    }

    /// Records the period that `work` ends.
    fn record(&self, work: impl FnOnce(&mut State) -> Option<QuietPeriod>) {
        if let Some(period) = self.with_state(work).flatten() {
            self.recorder.record(&Event::Note(period.note()));
        }
    }

    pub(crate) fn invoke(&self, invocation: Invocation<'_>) {
        self.with_state(|state| state.answers.invoke(invocation));
    }

    pub(crate) fn complete(&self, invocation: Invocation<'_>, completion: Completion<'_>) {
        self.with_state(|state| state.complete(invocation, completion));
    }

    /// Notes that a worker makes no further calls in the load.
    pub(crate) fn retire(&self, worker: u32) {
        self.with_state(|state| state.answers.retire(worker));
    }

    pub(crate) fn begin_fault(&self, fault: FaultId) -> FaultInForce<'_> {
        self.record(State::begin_fault);
        FaultInForce { watch: self, fault }
    }

    /// An operation that worked before the first fault, but has not been seen to since the last one.
    pub(crate) fn awaited(&self, waiting_since: Time) -> Option<String> {
        self.with_state(|state| state.awaited(waiting_since)).flatten()
    }

    /// Notes that the schedule begins or ceases to wait for such an operation.
    pub(crate) fn set_awaited_since(&self, since: Option<Instant>) {
        self.awaited_since.send_replace(since);
    }

    pub(crate) fn awaited_since(&self) -> watch::Receiver<Option<Instant>> {
        self.awaited_since.subscribe()
    }

    /// Whether an operation has failed beyond the deadline since the last fault.
    pub(crate) fn has_missed_deadline(&self) -> bool {
        let has_missed = |state: &mut State| state.period.as_ref().is_some_and(Period::is_overdue);
        self.with_state(has_missed) == Some(true)
    }

    pub(crate) fn end_load(&self) {
        self.record(State::end_period);
    }

    /// Finds out since when all nodes have been ready in each period, until this future is dropped.
    pub(crate) async fn watch_nodes(&self, cluster: &Cluster) {
        if self.state.is_none() {
            return std::future::pending().await;
        }
        loop {
            let nodes = node_states(cluster);
            let changed = async {
                let poll = Poll::every(POLL_INTERVAL);
                while node_states(cluster) == nodes {
                    poll.pause().await;
                }
            };
            tokio::select! {
                biased;
                () = changed => self.record(|state| state.restart_period(self.recorder.now())),
                () = self.probe_periods(cluster) => {}
            }
        }
    }

    async fn probe_periods(&self, cluster: &Cluster) {
        let start = || self.with_state(|state| state.period.as_ref().map(Period::began)).flatten();
        let poll = Poll::every(POLL_INTERVAL);
        loop {
            poll.pause().await;
            let period = start();
            if self.with_state(|state| state.needs_probe(self.recorder.now())) != Some(true) {
                continue;
            }
            let ended = async {
                while start() == period {
                    poll.pause().await;
                }
            };
            tokio::select! {
                () = ended => continue,
                () = all_ready(cluster) => {}
            }
            self.with_state(|state| {
                if let Some(current) = state.period.as_mut().filter(|it| Some(it.began()) == period)
                {
                    current.set_ready(self.recorder.now());
                }
            });
        }
    }
}

/// For each node, how often it has started, and whether it is down.
fn node_states(cluster: &Cluster) -> Vec<(u32, bool)> {
    let state = |node| (cluster.start_count(node), is_down(cluster, node));
    cluster.nodes().into_iter().map(state).collect()
}

fn is_down(cluster: &Cluster, node: NodeId) -> bool {
    cluster.is_held(node, Hold::Down) || cluster.awaits_restart(node) || cluster.has_crashed(node)
}

/// Waits until each node has passed its probe.
async fn all_ready(cluster: &Cluster) {
    for node in cluster.nodes() {
        let timeout = cluster.target.timeouts.node_ready_timeout(node);
        while is_down(cluster, node) || cluster.ready(node, timeout).await.is_err() {
            sleep(RETRY_DELAY).await;
        }
    }
}

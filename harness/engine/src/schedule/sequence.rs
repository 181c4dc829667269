//! [`Sequences`]: how far each injection has come, for those that wait for it.
//!
//! A follow-up is repeated for each injection that it follows, and skipped if that did not happen.
//! One that waits for `finished` is skipped only after a crash, so that a run can try several
//! points in turn. An injection does not heal before its follow-ups at `injected` are in force or
//! armed.
//!
//! The source of a sequence is the last node that reached a point, or else the first node of its
//! first fault. Its `quorum-peers` exclude the leader if possible.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use danso_vocab::Fault;
use danso_vocab::{NodeId, Schedule};
use futures_util::future::join_all;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::resolve::Source;
use crate::cluster::{Cluster, Hold};
use crate::nemesis::{Trigger, When, after_ops};

/// How long a sequence waits for nodes to serve. Without a quorum they never do.
const READY_TIMEOUT: Duration = Duration::from_secs(20);
/// How long an injection waits for acknowledged operations.
const OPS_TIMEOUT: Duration = Duration::from_secs(5);
/// By how much sequences that have begun may extend the load.
pub(super) const MAX_EXTENSION: Duration = Duration::from_secs(60);
/// How long the load continues after the injection that ends it.
const LAST_LOAD: Duration = Duration::from_secs(1);
/// How long a node may be down between the end of a fault and its start.
const START_GAP: Duration = Duration::from_millis(200);

/// See the [module](self).
pub(crate) struct Sequences {
    /// One for each injection, in order.
    steps: Vec<Step>,
    /// The number of sequences that have begun and are not finished.
    running: watch::Sender<u32>,
    /// Set by an injection that ends the load.
    done: watch::Sender<bool>,
    /// Set when a crash has ended a chain, so that its many other sequences end at once.
    is_abandoned: AtomicBool,
}

/// An injection as part of a sequence.
pub(super) struct Step {
    pub(super) trigger: Trigger,
    /// Why a stored plan does not let it begin.
    pub(super) error: Option<String>,
    after_ops: Option<u64>,
    follows: Option<(usize, When)>,
    until: Option<(usize, When)>,
    /// The injections that follow it, except those that wait for it to finish.
    follow_ups: Vec<(usize, When)>,
    /// Whether any injection waits for its nodes to serve.
    awaited_ready: bool,
    progress: watch::Sender<Progress>,
    /// Its source and its nodes, once it is injected.
    pub(super) injected: OnceLock<(Option<Arc<Source>>, Vec<NodeId>)>,
}

#[derive(Clone, Copy, Default)]
struct Progress {
    /// The last stage that it has reached, up to [`When::Ready`].
    stage: Option<When>,
    /// Whether it reaches no further one.
    over: bool,
    finished: bool,
}

/// Keeps the load running until it is dropped.
pub(super) struct Running<'a>(&'a Sequences);

impl Drop for Running<'_> {
    fn drop(&mut self) {
        self.0.running.send_modify(|count| *count -= 1);
    }
}

impl Step {
    pub(super) fn reach(&self, stage: When) {
        self.progress.send_modify(|progress| progress.stage = Some(stage));
    }

    /// Waits until it has reached `stage` or never will. Returns whether it has.
    pub(super) async fn reached(&self, stage: When) -> bool {
        let has = |p: &Progress| p.stage >= Some(stage) || stage == When::Finished && p.finished;
        let is_decided = |p: &Progress| has(p) || stage != When::Finished && p.over;
        self.progress.subscribe().wait_for(is_decided).await.is_ok_and(|progress| has(&progress))
    }

    pub(super) fn has_follow_ups(&self) -> bool {
        !self.follow_ups.is_empty()
    }
}

impl Sequences {
    pub(crate) fn new(schedule: &Schedule) -> Sequences {
        let step = |fault: &Fault| Step {
            error: None,
            trigger: fault.trigger.clone(),
            after_ops: after_ops(fault),
            follows: None,
            until: None,
            follow_ups: Vec::new(),
            awaited_ready: false,
            progress: watch::Sender::default(),
            injected: OnceLock::new(),
        };
        let mut steps: Vec<_> = schedule.injections.iter().map(|i| step(&i.fault)).collect();
        let labelled =
            steps.iter().zip(0..).filter_map(|(s, i)| Some((s.trigger.label.clone()?, i)));
        let labels: BTreeMap<String, usize> = labelled.collect();
        for i in 0..steps.len() {
            let step = &mut steps[i];
            let stages = [&step.trigger.after, &step.trigger.until].map(Option::as_ref);
            let [follows, until] = stages.map(|stage| {
                let (label, when) = stage?;
                let found = labels.get(label);
                if found.is_none() {
                    step.error = Some(format!("no injection has the label `{label}`"));
                }
                Some((*found?, *when))
            });
            (step.follows, step.until) = (follows, until);
            if let Some((earlier, when)) = follows.filter(|(_, when)| *when != When::Finished) {
                steps[earlier].follow_ups.push((i, when));
            }
            for (other, when) in follows.into_iter().chain(until) {
                steps[other].awaited_ready |= when == When::Ready;
            }
        }
        let (running, done, is_abandoned) = Default::default();
        Sequences { steps, running, done, is_abandoned }
    }

    pub(super) fn step(&self, index: usize) -> &Step {
        &self.steps[index]
    }

    /// Waits for the end of a load that is planned to last for `time`, and has this `allowance` beyond
    /// the usual extension.
    pub(crate) async fn end_of_load(&self, time: Duration, allowance: Duration) {
        let (mut running, mut done) = (self.running.subscribe(), self.done.subscribe());
        let planned = async {
            sleep(time).await;
            if timeout(MAX_EXTENSION + allowance, running.wait_for(|count| *count == 0))
                .await
                .is_err()
            {
                tracing::warn!("the load ends although a sequence of faults is not finished");
            }
        };
        let early = async {
            drop(done.wait_for(|done| *done).await);
            sleep(LAST_LOAD).await;
        };
        tokio::select! {
            () = planned => {}
            () = early => {}
        }
    }

    pub(super) fn keep_running(&self) -> Running<'_> {
        self.running.send_modify(|count| *count += 1);
        Running(self)
    }

    /// The injection that `step` follows, if that is injected by then.
    pub(super) fn predecessor(&self, step: &Step) -> Option<&Step> {
        step.follows.filter(|(_, when)| when.has_source()).map(|(index, _)| &self.steps[index])
    }

    /// Waits for the injection that `step` follows, and for its operations. Returns whether `step`
    /// takes place.
    pub(super) async fn turn(&self, step: &Step, cluster: &Cluster) -> bool {
        if let Some((earlier, when)) = step.follows
            && !self.steps[earlier].reached(when).await
        {
            return false;
        }
        let begins_sequence = matches!(step.follows, Some((_, When::Finished)));
        if begins_sequence {
            if self.is_abandoned.load(Ordering::Relaxed) {
                return false;
            }
            serve(cluster, &cluster.nodes()).await;
        }
        if let Some(count) = step.after_ops {
            tokio::select! {
                () = cluster.acknowledged.wait_for(count) => {}
                () = crash(cluster) => {}
                () = sleep(OPS_TIMEOUT) => tracing::info!("a fault stops waiting for operations"),
            }
        }
        // Further faults would only hide the cause.
        if begins_sequence && has_crashed(cluster).await {
            self.is_abandoned.store(step.after_ops.is_some(), Ordering::Relaxed);
            return false;
        }
        sleep(step.trigger.delay).await;
        true
    }

    /// Waits until the time for which the point of this injection is armed begins to count: a node
    /// reaches the points of its start only after the fault that keeps it down has healed.
    pub(super) async fn start_of_arming(&self, index: usize) {
        let Some((earlier, When::Injected)) = self.steps[index].follows else { return };
        let earlier = &self.steps[earlier];
        let followed = |i: &usize| self.steps[*i].follows.map(|(i, _)| i);
        let awaited = std::iter::successors(earlier.until.map(|(i, _)| i), followed);
        // Unless that fault lasts until the point is reached.
        if awaited.take(self.steps.len()).all(|i| i != index) {
            earlier.reached(When::Healed).await;
        }
    }

    /// Waits until the injection of `step`, which is in force and is to last this long, may heal.
    pub(super) async fn end_of_fault(&self, step: &Step, lasts: Duration, cluster: &Cluster) {
        if let Some((other, when)) = step.until
            && self.steps[other].reached(when).await
            && when >= When::Ready
        {
            serve(cluster, &cluster.nodes()).await;
        }
        sleep(lasts).await;
        for (index, _) in step.follow_ups.iter().filter(|(_, when)| *when == When::Injected) {
            // An injection without a point goes past this stage when it is in force.
            self.steps[*index].reached(When::Armed).await;
        }
    }

    /// Waits for the nodes of a healed injection, if another one waits for them.
    pub(super) async fn await_ready(&self, step: &Step, cluster: &Cluster) {
        let is_healed = step.progress.borrow().stage == Some(When::Healed);
        if let Some((_, nodes)) = step.injected.get().filter(|_| is_healed && step.awaited_ready) {
            serve(cluster, nodes).await;
            step.reach(When::Ready);
        }
    }

    /// Ends `step`, whether or not it took place, and waits for its follow-ups.
    pub(super) async fn finish(&self, step: &Step, cluster: &Cluster) {
        step.progress.send_modify(|progress| progress.over = true);
        for (index, _) in &step.follow_ups {
            self.steps[*index].reached(When::Finished).await;
        }
        step.progress.send_modify(|progress| progress.finished = true);
        if step.trigger.ends_load {
            serve(cluster, &cluster.nodes()).await;
            self.done.send_replace(true);
        }
    }
}

/// Waits until each of these nodes that no fault stops serves, for a limited time. If any node has
/// crashed, the others may lack a quorum, and the wait ends.
async fn serve(cluster: &Cluster, nodes: &[NodeId]) {
    let is_free = |node: &&NodeId| {
        !cluster.is_held(**node, Hold::Down) && !cluster.is_held(**node, Hold::Paused)
    };
    let waits = nodes.iter().filter(is_free).map(|node| cluster.ready(*node, READY_TIMEOUT));
    let all_serve = tokio::select! {
        results = join_all(waits) => results.iter().all(Result::is_ok),
        () = crash(cluster) => false,
        () = sleep(READY_TIMEOUT) => false,
    };
    if !all_serve {
        tracing::info!("a sequence of faults stops waiting although not all nodes serve");
    }
}

/// Waits until any node has crashed.
async fn crash(cluster: &Cluster) {
    while !has_crashed(cluster).await {
        sleep(START_GAP).await;
    }
}

/// Whether any node has crashed.
pub(super) async fn has_crashed(cluster: &Cluster) -> bool {
    let Some(node) = cluster.nodes().into_iter().find(|node| cluster.has_crashed(*node)) else {
        return false;
    };
    sleep(START_GAP).await;
    // Waits for a start in progress.
    drop(cluster.starts(node).read().await);
    cluster.has_crashed(node)
}

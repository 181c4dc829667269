//! [`Timetable`]: postpones generated faults while nodes start, and restarts while operations fail.
//!
//! A fault with `after-ready` waits for the nodes. All later generated faults, and the end of the
//! load, move by as much. So the faults of a scenario keep their distances, and faults that were
//! planned apart stay apart.
//!
//! For a generated scenario, `after-ready` is the shortest gap between faults: the lower bound of
//! `schedule.gap`, by default 700 ms for a user's system, and less in a very short load. Nothing
//! waits within a scenario, so `crash-loop` and `kill-on-start` still kill a node while it starts.
//! Faults at explicit times, log lines and points do not move.
//!
//! A restart repairs most damage of earlier faults. So a generated scenario that may restart a node also
//! waits until operations work again. If they miss the deadline, no further generated fault begins.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use danso_record::fault::{awaits_nodes, begins_scenario, is_generated, may_restart_nodes};
use danso_record::notes::{AwaitedOperation, Recorded, RunNote};
use danso_record::planned::recovery_allowance;
use danso_sandbox::task::lock;
use danso_vocab::{Event, Injection, Plan};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout};

use super::readiness::{POLL_INTERVAL, Readiness};
use super::sequence::{MAX_EXTENSION, has_crashed};
use super::{InjectionContext, until};
use crate::nemesis::{self, When};
use crate::poll::Poll;

/// See the [module](self).
pub(crate) struct Timetable {
    /// The injections that may be postponed, with their indices, in order.
    movable: Vec<(usize, Injection)>,
    /// The planned duration of the load.
    load: Duration,
    /// How much of the waiting for operations prolongs the load beyond the usual limit. With none,
    /// nothing waits for operations.
    allowance: Duration,
    /// How many of them may begin.
    released: watch::Sender<usize>,
    /// How long restarts have waited for each operation.
    waited: Mutex<BTreeMap<String, Duration>>,
}

/// Operations have not worked again within the deadline.
struct MissedDeadline;

impl Timetable {
    pub(crate) fn new(plan: &Plan) -> Timetable {
        let (schedule, load) = (&plan.schedule, plan.load.time);
        let awaits_nodes = awaits_nodes(schedule);
        let is_movable = |(_, it): &(usize, Injection)| {
            awaits_nodes && is_generated(it) && planned_start(it) <= load
        };
        let movable = schedule.injections.iter().cloned().enumerate().filter(is_movable).collect();
        let allowance = recovery_allowance(plan);
        Timetable {
            movable,
            load,
            allowance,
            released: watch::Sender::default(),
            waited: Mutex::default(),
        }
    }

    /// Waits while the injection with this index is postponed.
    pub(super) async fn turn(&self, index: usize) {
        if let Ok(position) = self.movable.binary_search_by_key(&index, |(index, _)| *index) {
            // `self` owns the sender, so this cannot fail.
            drop(self.released.subscribe().wait_for(|released| *released > position).await);
        }
    }

    /// Releases the injections, and prolongs the load by at most its planned duration and the allowance.
    pub(super) async fn run(&self, context: &InjectionContext) {
        if self.movable.is_empty() {
            return;
        }
        let _running = context.sequences.keep_running();
        let readiness = Readiness::new(&context.cluster);
        let releasing = async {
            tokio::select! {
                biased;
                () = self.release(context, &readiness) => {}
                () = self.await_limit(context.start) => {}
                () = readiness.watch(&context.recorder) => {}
            }
        };
        if until(context.over.clone(), releasing).await.is_some() {
            self.record_skipped(context);
        }
    }

    fn total_wait(&self) -> Duration {
        lock(&self.waited).values().sum()
    }

    async fn await_limit(&self, start: Instant) {
        let usual = start + self.load + self.load.min(MAX_EXTENSION);
        let limit = || usual + self.total_wait().min(self.allowance);
        while Instant::now() < limit() {
            sleep_until(limit()).await;
        }
    }

    fn record_skipped(&self, context: &InjectionContext) {
        let skipped = &self.movable[*self.released.borrow()..];
        if skipped.is_empty() {
            return;
        }
        let ids = skipped.iter().map(|(_, injection)| injection.id).collect();
        context.recorder.record(&Event::Note(RunNote::FaultsSkipped(ids).note()));
        // Within the allowance, the waiting for operations takes no time from the faults.
        let total = self.total_wait();
        if (total > self.allowance || context.recovery_watch.has_missed_deadline())
            && let Some((operation, _)) = lock(&self.waited).iter().max_by_key(|(_, time)| **time)
        {
            let awaited = AwaitedOperation {
                operation: operation.clone(),
                waited_ms: total.as_millis() as u64,
            };
            context.recorder.record(&Event::Note(awaited.note()));
        }
    }

    async fn release(&self, context: &InjectionContext, readiness: &Readiness<'_>) {
        let mut zero = context.start;
        // The index and the planned end of each fault that may not have healed yet.
        let mut in_force = Vec::<(usize, Duration)>::new();
        for (position, (index, injection)) in self.movable.iter().enumerate() {
            let start = planned_start(injection);
            sleep_until(zero + start).await;
            if let Some(time) = nemesis::after_ready(&injection.fault) {
                let since = Instant::now();
                for (earlier, _) in in_force.iter().filter(|(_, end)| *end <= start) {
                    context.sequences.step(*earlier).reached(When::Healed).await;
                }
                in_force.retain(|(_, end)| *end > start);
                if self.await_scenario(position, context, readiness, time).await.is_err() {
                    return;
                }
                zero += since.elapsed();
            }
            if !nemesis::is_action(&injection.fault) {
                in_force.push((*index, start + injection.lasts));
            }
            self.released.send_modify(|released| *released += 1);
        }
        sleep_until(zero + self.load).await;
    }

    /// Whether the scenario that begins at this position may restart a node. It includes all later
    /// faults that do not wait themselves.
    fn restarts_nodes(&self, position: usize) -> bool {
        let mut faults = self.movable[position..].iter().map(|(_, injection)| injection);
        let first = faults.next().filter(|first| begins_scenario(first));
        let others = faults.take_while(|later| nemesis::after_ready(&later.fault).is_none());
        first.is_some() && first.into_iter().chain(others).any(|it| may_restart_nodes(&it.fault))
    }

    /// Waits until the scenario at this position may begin.
    async fn await_scenario(
        &self,
        position: usize,
        context: &InjectionContext,
        readiness: &Readiness<'_>,
        time: Duration,
    ) -> Result<(), MissedDeadline> {
        loop {
            await_nodes(context, readiness, time).await;
            if self.allowance.is_zero() || !self.restarts_nodes(position) {
                return Ok(());
            }
            let last_fault = *lock(&context.last_fault);
            self.await_operations(context).await?;
            // A fault that has ended meanwhile may have restarted a node.
            if last_fault == *lock(&context.last_fault) {
                return Ok(());
            }
        }
    }

    /// Waits until operations work. If a node has crashed, they may need its restart, and the wait ends.
    async fn await_operations(&self, context: &InjectionContext) -> Result<(), MissedDeadline> {
        let mut result = Ok(());
        let (watch, since) = (&context.recovery_watch, context.recorder.now());
        let poll = Poll::every(POLL_INTERVAL);
        watch.set_awaited_since(Some(Instant::now()));
        while let Some(operation) = watch.awaited(since)
            && !has_crashed(&context.cluster).await
        {
            if watch.has_missed_deadline() {
                result = Err(MissedDeadline);
                break;
            }
            context
                .monitor
                .set_detail(Some(format!("the next restart waits for {operation} to work")));
            let began = Instant::now();
            poll.pause().await;
            *lock(&self.waited).entry(operation).or_default() += began.elapsed();
        }
        watch.set_awaited_since(None);
        context.monitor.set_detail(None);
        result
    }
}

fn planned_start(injection: &Injection) -> Duration {
    injection.start.earliest().since_start()
}

/// Waits until the restarted nodes have been ready for `time`, or had their timeout to become so. If
/// a node has crashed, the others may lack a quorum, and the wait ends.
async fn await_nodes(context: &InjectionContext, readiness: &Readiness<'_>, time: Duration) {
    let cluster = &*context.cluster;
    let timeouts =
        cluster.nodes().into_iter().map(|node| cluster.target.timeouts.node_ready_timeout(node));
    let limit = timeouts.max().unwrap_or_default().saturating_add(time);
    let waiting = async {
        let poll = Poll::every(POLL_INTERVAL);
        while let Some(node) = readiness.awaited(time)
            && !has_crashed(cluster).await
        {
            let detail = format!("the next fault waits for {}", cluster.roles.label(node));
            context.monitor.set_detail(Some(detail));
            poll.pause().await;
        }
    };
    if timeout(limit, waiting).await.is_err() {
        tracing::info!("a fault begins although not all nodes serve");
    }
    context.monitor.set_detail(None);
}

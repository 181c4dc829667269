//! [`Timetable`]: postpones generated faults while nodes start.
//!
//! A fault with `after-ready` waits for the nodes. All later generated faults, and the end of the
//! load, move by as much. So the faults of a scenario keep their distances, and faults that were
//! planned apart stay apart.
//!
//! For a generated scenario, `after-ready` is the shortest gap between faults: the lower bound of
//! `schedule.gap`, by default 700 ms for a user's system, and less in a very short load. Nothing
//! waits within a scenario, so `crash-loop` and `kill-on-start` still kill a node while it starts.
//! Faults at explicit times, log lines and points do not move.

use std::time::Duration;

use danso_record::fault::{awaits_nodes, is_generated};
use danso_record::notes::RunNote;
use danso_vocab::{Event, Injection, Schedule};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

use super::readiness::{POLL_INTERVAL, Readiness};
use super::sequence::{MAX_EXTENSION, has_crashed};
use super::{InjectionContext, until};
use crate::nemesis::{self, When};

/// See the [module](self).
pub(crate) struct Timetable {
    /// The injections that may be postponed, with their indices, in order.
    movable: Vec<(usize, Injection)>,
    /// The planned duration of the load.
    load: Duration,
    /// How many of them may begin.
    released: watch::Sender<usize>,
}

impl Timetable {
    pub(crate) fn new(schedule: &Schedule, load: Duration) -> Timetable {
        let awaits_nodes = awaits_nodes(schedule);
        let is_movable = |(_, it): &(usize, Injection)| {
            awaits_nodes && is_generated(it) && planned_start(it) <= load
        };
        let movable = schedule.injections.iter().cloned().enumerate().filter(is_movable).collect();
        Timetable { movable, load, released: watch::Sender::default() }
    }

    /// Waits while the injection with this index is postponed.
    pub(super) async fn turn(&self, index: usize) {
        if let Ok(position) = self.movable.binary_search_by_key(&index, |(index, _)| *index) {
            // `self` owns the sender, so this cannot fail.
            drop(self.released.subscribe().wait_for(|released| *released > position).await);
        }
    }

    /// Releases the injections, and prolongs the load by at most its planned duration.
    pub(super) async fn run(&self, context: &InjectionContext) {
        if self.movable.is_empty() {
            return;
        }
        let _running = context.sequences.keep_running();
        let readiness = Readiness::new(&context.cluster);
        let limit = context.start + self.load + self.load.min(MAX_EXTENSION);
        tokio::select! {
            _ = until(context.over.clone(), timeout_at(limit, self.release(context, &readiness))) => {}
            () = readiness.watch(&context.recorder) => {}
        }
        let skipped = &self.movable[*self.released.borrow()..];
        if !skipped.is_empty() && Instant::now() >= limit {
            let ids = skipped.iter().map(|(_, injection)| injection.id).collect();
            context.recorder.record(&Event::Note(RunNote::FaultsSkipped(ids).note()));
        }
    }

    async fn release(&self, context: &InjectionContext, readiness: &Readiness<'_>) {
        let mut zero = context.start;
        // The index and the planned end of each fault that may not have healed yet.
        let mut in_force = Vec::<(usize, Duration)>::new();
        for (index, injection) in &self.movable {
            let start = planned_start(injection);
            sleep_until(zero + start).await;
            if let Some(time) = nemesis::after_ready(&injection.fault) {
                let since = Instant::now();
                for (earlier, _) in in_force.iter().filter(|(_, end)| *end <= start) {
                    context.sequences.step(*earlier).reached(When::Healed).await;
                }
                in_force.retain(|(_, end)| *end > start);
                await_nodes(context, readiness, time).await;
                zero += since.elapsed();
            }
            if !nemesis::is_action(&injection.fault) {
                in_force.push((*index, start + injection.lasts));
            }
            self.released.send_modify(|released| *released += 1);
        }
        sleep_until(zero + self.load).await;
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
        while let Some(node) = readiness.awaited(time)
            && !has_crashed(cluster).await
        {
            let detail = format!("the next fault waits for {}", cluster.roles.label(node));
            context.monitor.set_detail(Some(detail));
            sleep(POLL_INTERVAL).await;
        }
    };
    if timeout(limit, waiting).await.is_err() {
        tracing::info!("a fault begins although not all nodes serve");
    }
    context.monitor.set_detail(None);
}

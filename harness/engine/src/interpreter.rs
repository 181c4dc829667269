//! Workers: each drives one process at a time through the calls of its generator.
//!
//! A worker's process is retired after an `info`, since that operation may still take effect; a
//! new process with new clients takes its place.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use danso_vocab::{Call, Event, Generator, NodeId, Outcome, Process, Rng, Step};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::cluster::Cluster;
use crate::deadline;
use crate::progress::Monitor;
use crate::recorder::Recorder;
use crate::resilience::RetryPolicy;
use crate::startup::{Startup, expiry};
use crate::target::{Client, Connect, Destination};

/// After this many quick failures in a row, a worker slows down: a terminated node must not flood
/// the history with refusals.
const MAX_FAST_FAILURES: u32 = 4;
/// The longest duration of a quick failure.
const FAST_FAILURE_TIME: Duration = Duration::from_millis(5);
/// The longest pause of a worker that slows down.
const MAX_BACKOFF: Duration = Duration::from_millis(50);

/// How far a worker with a rate may be behind and still catch up. That compensates for the jitter
/// of timers and answers; the operations that were due during an outage are skipped.
const MAX_BACKLOG: Duration = Duration::from_millis(100);

/// The context that all workers share.
#[derive(Clone)]
pub(crate) struct WorkerContext {
    pub(crate) cluster: Arc<Cluster>,
    /// Creates the clients, if the target does not.
    pub(crate) connect: Option<Connect>,
    pub(crate) recorder: Arc<Recorder>,
    pub(crate) monitor: Arc<Monitor>,
    pub(crate) workers: u32,
    pub(crate) timeout: Duration,
    pub(crate) retry_policy: Arc<RetryPolicy>,
    /// Operations without side effects: indeterminate ones are recorded as `fail`.
    pub(crate) reads: Arc<BTreeSet<&'static str>>,
}

/// The rate of operations, and when to stop.
#[derive(Clone)]
pub(crate) struct Pace {
    /// Operations per second, all workers together.
    pub(crate) rate: Option<u32>,
    /// Turns true when it is time to stop.
    pub(crate) over: watch::Receiver<bool>,
    /// How long an operation may still take after that; `None` for as long as its timeout.
    pub(crate) grace: Option<Duration>,
}

impl Pace {
    /// Completes when no operation may continue.
    async fn cut_off(mut self) {
        let Some(grace) = self.grace else { return std::future::pending().await };
        // An error means that the run is gone: there is nothing left to wait for.
        let _ = self.over.wait_for(|over| *over).await;
        sleep(grace).await;
    }
}

/// One worker: a slot of the engine that outlives its processes.
pub(crate) struct Worker {
    index: u32,
    context: WorkerContext,
    process: Process,
    /// The node of its current call: its home, unless the generator chooses another one.
    node: NodeId,
    /// The clients of its current process, by node.
    clients: BTreeMap<NodeId, Box<dyn Client>>,
    quick_failures: u32,
}

impl Worker {
    pub(crate) fn new(index: u32, context: WorkerContext) -> Worker {
        let nodes = context.cluster.homes();
        let node = nodes[index as usize % nodes.len()];
        let clients = BTreeMap::new();
        Worker { index, context, process: Process(index), node, clients, quick_failures: 0 }
    }

    /// Its slot.
    pub(crate) fn index(&self) -> u32 {
        self.index
    }

    /// Starts its client, unless that can answer at once.
    pub(crate) fn start_client(&mut self) -> Option<Startup> {
        self.client().startup()
    }

    /// Sends the next calls to this one of the nodes that have clients; `None` is its home.
    fn select_node(&mut self, chosen: Option<NodeId>) {
        let nodes = self.context.cluster.homes();
        self.node = nodes[chosen.map_or(self.index as usize, NodeId::index) % nodes.len()];
    }

    /// The client of its current process and node.
    fn client(&mut self) -> &mut dyn Client {
        let (cluster, node, process) = (&self.context.cluster, self.node, self.process);
        let connect = || match &self.context.connect {
            Some(connect) => connect(&cluster.members, node, process),
            None => cluster.target.connect(&cluster.members, node, process),
        };
        &mut **self.clients.entry(node).or_insert_with(connect)
    }

    /// Works until the generator is done or time is over; returns itself for the next phase.
    pub(crate) async fn work(
        mut self,
        mut generator: Box<dyn Generator>,
        mut rng: Rng,
        mut pace: Pace,
    ) -> Worker {
        let mut slots = pace.rate.map(|rate| Slots::new(rate, self.context.workers, self.index));
        // A separate random stream: the number of a client's retries must not change its later
        // calls.
        let mut chance = rng.split("retries");
        while !*pace.over.borrow() {
            match generator.next(&mut rng) {
                Step::Done => break,
                Step::Wait(time) => {
                    if !sleep_until_due(&mut pace.over, Instant::now() + time).await {
                        break;
                    }
                }
                Step::Invoke(call) => {
                    self.select_node(generator.node());
                    if !self.await_client(&call, &mut pace.over).await {
                        break;
                    }
                    if let Some(slots) = &mut slots
                        && !sleep_until_due(&mut pace.over, slots.take(Instant::now())).await
                    {
                        break;
                    }
                    let outcome = self.invoke(&call, &mut chance, &pace).await;
                    generator.observe(&call, &outcome);
                }
            }
        }
        self
    }

    /// Waits for a client that will report when it is ready; returns false if time is over first.
    async fn await_client(&mut self, call: &Call, over: &mut watch::Receiver<bool>) -> bool {
        let Some(startup) = self.client().startup_for(call).filter(|startup| startup.announced)
        else {
            return true;
        };
        // If it is not ready in time, the next call records that.
        let ready = timeout(self.context.cluster.target.ready_timeout(), startup.finished);
        tokio::select! {
            biased;
            _ = over.wait_for(|over| *over) => false,
            _ = ready => true,
        }
    }

    async fn invoke(&mut self, call: &Call, chance: &mut Rng, pace: &Pace) -> Outcome {
        let (process, node) = (self.process, self.node);
        let ready_timeout = self.context.cluster.target.ready_timeout();
        let expired = expiry(self.client().startup_for(call), ready_timeout, self.context.timeout);
        let may_retry = self.context.retry_policy.may_retry();
        let destination = self.client().destination(call);
        let node = if let Destination::Always(other) = destination { other } else { node };
        let recorded = recorded_node(destination, node, may_retry);
        let invoke = Event::Invoke { process, node: recorded, call: call.clone() };
        let start = self.context.recorder.record(&invoke);
        let retry_policy = self.context.retry_policy.clone();
        let limit = self.context.timeout;
        let called = retry_policy.call(self.client(), node, call, chance);
        let outcome = tokio::select! {
            biased;
            outcome = deadline::scope("load.timeout", limit, called) => outcome,
            outcome = expired => outcome,
            () = pace.clone().cut_off() => Outcome::Info("load-ended".into()),
        };
        let answered_by = self.client().answered_by(call).filter(|_| recorded.is_none());
        let (recorded, retire) = match outcome {
            Outcome::Info(reason) if self.context.reads.contains(&*call.f) => {
                (Outcome::Fail(reason), false)
            }
            Outcome::Info(reason) => (Outcome::Info(reason), true),
            other => (other, false),
        };
        let complete = Event::Complete { process, outcome: recorded.clone() };
        let end = self.context.recorder.record_answered(&complete, answered_by);
        self.context.monitor.count(&recorded);
        if retire {
            self.process = Process(process.0 + self.context.workers);
            self.clients.clear();
        }
        self.slow_down(&recorded, end - start).await;
        recorded
    }

    async fn slow_down(&mut self, outcome: &Outcome, took: Duration) {
        if matches!(outcome, Outcome::Ok(_)) || took > FAST_FAILURE_TIME {
            self.quick_failures = 0;
            return;
        }
        self.quick_failures += 1;
        if let Some(excess) = self.quick_failures.checked_sub(MAX_FAST_FAILURES) {
            sleep(Duration::from_millis(1 << excess.min(6)).min(MAX_BACKOFF)).await;
        }
    }
}

/// The node that the history names for a call. A client that chooses the node may choose another
/// one for a retry, so its first choice is recorded only if calls are never retried.
fn recorded_node(destination: Destination, home: NodeId, may_retry: bool) -> Option<NodeId> {
    match destination {
        Destination::Home => Some(home),
        Destination::Always(node) => Some(node),
        Destination::Node(node) if !may_retry => Some(node),
        Destination::Node(_) | Destination::Unknown => None,
    }
}

/// The times at which a worker with a rate may invoke operations: workers take turns.
struct Slots {
    began: Instant,
    /// Operations per second, all workers together.
    rate: u128,
    workers: u128,
    /// The number of its next slot among those of all workers.
    next: u128,
}

impl Slots {
    fn new(rate: u32, workers: u32, worker: u32) -> Slots {
        let (rate, workers) = (rate.max(1).into(), workers.max(1).into());
        Slots { began: Instant::now(), rate, workers, next: worker.into() }
    }

    /// The time of the next slot. Of those more than [`MAX_BACKLOG`] before `now`, only the last
    /// one is used.
    fn take(&mut self, now: Instant) -> Instant {
        const SECOND: u128 = 1_000_000_000;
        let elapsed = now.saturating_duration_since(self.began).saturating_sub(MAX_BACKLOG);
        let missed = (elapsed.as_nanos() * self.rate / SECOND).saturating_sub(self.next);
        let slot = self.next + missed / self.workers * self.workers;
        self.next = slot + self.workers;
        let ns = u64::try_from(slot * SECOND / self.rate).unwrap_or(u64::MAX);
        self.began + Duration::from_nanos(ns)
    }
}

/// Waits until `due`; returns false if time is over first.
async fn sleep_until_due(over: &mut watch::Receiver<bool>, due: Instant) -> bool {
    tokio::select! {
        biased;
        _ = over.wait_for(|over| *over) => false,
        () = sleep_until(due) => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_is_recorded_only_if_it_is_certain() {
        let (home, other) = (NodeId(1), NodeId(3));
        let all = [Destination::Home, Destination::Node(other), Destination::Unknown];
        assert_eq!(all.map(|to| recorded_node(to, home, false)), [Some(home), Some(other), None]);
        assert_eq!(all.map(|to| recorded_node(to, home, true)), [Some(home), None, None]);
        assert_eq!(recorded_node(Destination::Always(other), home, true), Some(other));
    }

    #[test]
    fn operations_that_were_due_during_an_outage_are_skipped() {
        // The second of two workers, each with a slot every 100 ms.
        let mut slots = Slots::new(20, 2, 1);
        let began = slots.began;
        let mut take = |now| (slots.take(began + Duration::from_millis(now)) - began).as_millis();
        assert_eq!([0, 50, 290, 300].map(&mut take), [50, 150, 250, 350]);
        assert_eq!([10_000; 3].map(&mut take), [9850, 9950, 10_050]);
    }
}

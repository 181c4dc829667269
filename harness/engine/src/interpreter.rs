//! Workers: each drives one client at a time through the calls of its generator.
//!
//! A worker's process is retired after an `info`, since that operation may still take effect; a
//! new process with a new client takes its place.

use std::sync::Arc;
use std::time::Duration;

use danso_vocab::lean::VecSet;
use danso_vocab::{Call, Event, Generator, NodeId, Outcome, Process, Rng, Step};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::cluster::Cluster;
use crate::progress::Monitor;
use crate::recorder::Recorder;
use crate::resilience::RetryPolicy;
use crate::target::{Client, Connect};

/// After this many quick failures in a row, a worker slows down: a terminated node must not flood
/// the history with refusals.
const PATIENCE: u32 = 4;
/// The longest duration of a quick failure.
const QUICK: Duration = Duration::from_millis(5);
/// The longest pause of a worker that slows down.
const SLOWEST: Duration = Duration::from_millis(50);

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
    pub(crate) reads: Arc<VecSet<&'static str>>,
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
    node: NodeId,
    client: Option<Box<dyn Client>>,
    quick_failures: u32,
}

impl Worker {
    pub(crate) fn new(index: u32, context: WorkerContext) -> Worker {
        let nodes = context.cluster.nodes();
        let node = nodes[index as usize % nodes.len()];
        Worker { index, context, process: Process(index), node, client: None, quick_failures: 0 }
    }

    /// Its slot.
    pub(crate) fn index(&self) -> u32 {
        self.index
    }

    /// Works until the generator is done or time is over; returns itself for the next phase.
    pub(crate) async fn work(
        mut self,
        mut generator: Box<dyn Generator>,
        mut rng: Rng,
        mut pace: Pace,
    ) -> Worker {
        let began = Instant::now();
        let mut calls = 0_u64;
        // A separate random stream: the number of a client's retries must not change its later
        // calls.
        let mut chance = rng.split("retries");
        while !*pace.over.borrow() {
            match generator.next(&mut rng) {
                Step::Done => break,
                Step::Wait(time) => {
                    if !rest(&mut pace.over, Instant::now() + time).await {
                        break;
                    }
                }
                Step::Invoke(call) => {
                    if let Some(due) = self.due(began, calls, pace.rate)
                        && !rest(&mut pace.over, due).await
                    {
                        break;
                    }
                    calls += 1;
                    let outcome = self.invoke(&call, &mut chance, &pace).await;
                    generator.observe(&call, &outcome);
                }
            }
        }
        self
    }

    /// When call number `calls` of this worker is due: workers take turns.
    fn due(&self, began: Instant, calls: u64, rate: Option<u32>) -> Option<Instant> {
        let turn = calls * u64::from(self.context.workers) + u64::from(self.index);
        let ns = u128::from(turn) * 1_000_000_000 / u128::from(rate?.max(1));
        Some(began + Duration::from_nanos(u64::try_from(ns).unwrap_or(u64::MAX)))
    }

    async fn invoke(&mut self, call: &Call, chance: &mut Rng, pace: &Pace) -> Outcome {
        let process = self.process;
        let (cluster, node) = (&self.context.cluster, self.node);
        let connect = || match &self.context.connect {
            Some(connect) => connect(&cluster.members, node, process),
            None => cluster.target.connect(&cluster.members, node, process),
        };
        let client = self.client.get_or_insert_with(connect);
        let invoke = Event::Invoke { process, node: Some(node), call: call.clone() };
        let start = self.context.recorder.record(&invoke);
        let called = self.context.retry_policy.call(&mut **client, node, call, chance);
        let outcome = tokio::select! {
            biased;
            answer = timeout(self.context.timeout, called) => {
                answer.unwrap_or(Outcome::Info("timeout".into()))
            }
            () = pace.clone().cut_off() => Outcome::Info("load-ended".into()),
        };
        let (recorded, retire) = match outcome {
            Outcome::Info(reason) if self.context.reads.contains(&*call.f) => {
                (Outcome::Fail(reason), false)
            }
            Outcome::Info(reason) => (Outcome::Info(reason), true),
            other => (other, false),
        };
        let complete = Event::Complete { process, outcome: recorded.clone() };
        let end = self.context.recorder.record(&complete);
        self.context.monitor.count(&recorded);
        if retire {
            self.process = Process(process.0 + self.context.workers);
            self.client = None;
        }
        self.slow_down(&recorded, end - start).await;
        recorded
    }

    async fn slow_down(&mut self, outcome: &Outcome, took: Duration) {
        if matches!(outcome, Outcome::Ok(_)) || took > QUICK {
            self.quick_failures = 0;
            return;
        }
        self.quick_failures += 1;
        if let Some(excess) = self.quick_failures.checked_sub(PATIENCE) {
            sleep(Duration::from_millis(1 << excess.min(6)).min(SLOWEST)).await;
        }
    }
}

/// Waits until `due`; returns false if time is over first.
async fn rest(over: &mut watch::Receiver<bool>, due: Instant) -> bool {
    tokio::select! {
        biased;
        _ = over.wait_for(|over| *over) => false,
        () = sleep_until(due) => true,
    }
}

//! Workers: each drives one process at a time through the calls of its generator.
//!
//! A worker's process is retired after an `info`, since that operation may still take effect; a
//! new process with new clients takes its place. Only a client that asks for it is kept.
//!
//! With a rate, `slots.rs` draws the start times. `choice.rs` asks a client that chooses its own
//! operations.

mod choice;
mod closing;
mod pauses;
mod reopen;
mod resume;
mod slots;
mod thinning;
mod values;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use danso_record::notes::RunNote;
use danso_sandbox::task::lock;
use danso_vocab::codec::spelling::Spellings;
use danso_vocab::driver::Performed;
use danso_vocab::error_code::ErrorClass;
use danso_vocab::error_code::ErrorCode;
use danso_vocab::plan::InspectionRequest;
use danso_vocab::{
    Call, Event, Generator, Name, NodeId, Outcome, Process, Rng, Step, Time, Value, warning,
};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout};

pub(crate) use self::slots::Rate;

use self::pauses::Pauses;
use self::slots::Slots;
use crate::cluster::Cluster;
use crate::record::progress::{Interrupt, Monitor};
use crate::record::recorder::Recorder;
use crate::recovery::RecoveryWatch;
use crate::run::Identify;
use crate::run::first_operations::FirstOperations;
use crate::run::resilience::RetryPolicy;
use crate::target::startup::{ExpectedCall, Startup, expiry};
use crate::target::worker::WorkerHandle;
use crate::target::{Client, Connect, Destination, answer, deadline, refusal};

/// After this many quick failures in a row, a worker slows down: a terminated node must not flood
/// the history with refusals.
const MAX_FAST_FAILURES: u32 = 4;
/// The longest duration of a quick failure.
const FAST_FAILURE_TIME: Duration = Duration::from_millis(5);
/// The longest pause of a worker that slows down.
const MAX_BACKOFF: Duration = Duration::from_millis(50);

/// After the load, how long a worker pauses after each call that does not succeed, once it has made
/// [`MAX_UNPAUSED_ERRORS`] of them.
const RECOVERY_BACKOFF: Duration = Duration::from_millis(200);
const MAX_UNPAUSED_ERRORS: u32 = 5;

/// The most failed assertions of clients that get a warning, each on another line.
const MAX_ASSERTIONS: usize = 20;

/// The context that all workers share.
#[derive(Clone)]
pub(crate) struct WorkerContext {
    pub(crate) cluster: Arc<Cluster>,
    /// Creates the clients, if the target does not.
    pub(crate) connect: Option<Connect>,
    pub(crate) recorder: Arc<Recorder>,
    pub(crate) monitor: Arc<Monitor>,
    pub(crate) interrupt: Interrupt,
    pub(crate) workers: u32,
    pub(crate) timeout: Duration,
    pub(crate) retry_policy: Arc<RetryPolicy>,
    /// Operations without side effects: indeterminate ones are recorded as `fail`.
    pub(crate) reads: Arc<BTreeSet<Name>>,
    pub(crate) identify: Option<Identify>,
    /// It has the refusals that the test declares.
    pub(crate) inspection: Arc<InspectionRequest>,
    /// Whether a client that a fault has left broken is replaced for the closing operations.
    pub(crate) reopens_clients: bool,
    /// Those of all operations so far, if the model needs them.
    pub(crate) spellings: Option<Arc<Mutex<Spellings>>>,
    /// The places of the assertions of clients that have failed.
    pub(crate) assertions: Arc<Mutex<BTreeSet<String>>>,
    /// The first operations of the load, while they are watched.
    pub(super) first_operations: Arc<Mutex<Option<FirstOperations>>>,
    /// The number of workers whose load has no further call.
    pub(super) exhausted_workers: Arc<AtomicU32>,
    pub(super) recovery_watch: Arc<RecoveryWatch>,
    /// With `skip-idle`, it announces each outcome to the workers that make [`Pauses`].
    pub(super) outcomes: Option<watch::Sender<()>>,
}

impl WorkerContext {
    /// Passes the outcome of a call to its generator, which others may be waiting for.
    fn observe(&self, calls: &mut Calls, call: &Call, outcome: &Outcome) {
        calls.generator.observe(call, outcome);
        if let Some(outcomes) = &self.outcomes {
            outcomes.send_replace(());
        }
    }

    /// Records a warning for the first failure of each assertion, so that every verdict shows it.
    fn warn_of_assertion(&self, call: &Call, outcome: &Outcome) {
        let (Outcome::Fail(error) | Outcome::Info(error)) = outcome else { return };
        let Some((place, details)) = ErrorCode::failed_assertion(error) else { return };
        let mut known = lock(&self.assertions);
        if known.len() < MAX_ASSERTIONS && known.insert(place.to_owned()) {
            let text =
                format!("an assertion of the client failed in {}, at {place}: {details}", call.f);
            self.recorder.record(&Event::Note(warning::note(&text)));
        }
    }

    /// Links later calls between services to an operation, if it has an id.
    fn identify(&self, call: &Call, result: Option<&Value>, invoked: Time) {
        if let Some((requests, identify)) =
            self.cluster.points.requests().zip(self.identify.as_ref())
            && let Some(id) = identify(call, result)
        {
            requests.identify(&values::text(&id), invoked);
        }
    }

    /// Records the spellings that `find` returns before the event that has them, unless they are known.
    fn record_spellings(&self, find: impl FnOnce(&Spellings) -> Spellings) {
        let Some(known) = &self.spellings else { return };
        let mut known = lock(known);
        let found = find(&known);
        if let Some(note) = known.extend_and_report(found).note() {
            self.recorder.record(&Event::Note(note));
        }
    }

    fn handle(&self, index: u32) -> WorkerHandle {
        let recorder = self.recorder.clone();
        let record = Arc::new(move |note| {
            recorder.record(&Event::Note(note));
        });
        WorkerHandle { index, ready_timeout: self.cluster.target.timeouts.ready_timeout(), record }
    }
}

/// The rate of operations, and when to stop.
#[derive(Clone)]
pub(crate) struct Pace {
    rate: Option<Rate>,
    /// Time 0 of the slots of all workers.
    began: Instant,
    /// Turns true when it is time to stop.
    over: watch::Receiver<bool>,
    /// Turns true when pending operations are abandoned; `None` if they have their whole timeout.
    abandon: Option<watch::Receiver<bool>>,
}

impl Pace {
    pub(crate) fn new(
        rate: Option<Rate>,
        over: watch::Receiver<bool>,
        abandon: Option<watch::Receiver<bool>>,
    ) -> Pace {
        Pace { rate, began: Instant::now(), over, abandon }
    }

    /// Completes when no operation may continue.
    async fn cut_off(&self) {
        let Some(mut abandon) = self.abandon.clone() else { return std::future::pending().await };
        // An error means that the run is gone: there is nothing left to wait for.
        let _ = abandon.wait_for(|abandon| *abandon).await;
    }
}

/// The calls of a worker in one phase.
pub(crate) struct Calls {
    generator: Box<dyn Generator>,
    rng: Rng,
    /// A separate random stream: the number of a client's retries must not change its later calls.
    retries: Rng,
    /// The seeds for the choices of a client.
    choices: Rng,
    /// A call that is drawn, and not invoked yet.
    next: Option<Call>,
    /// The source of the seeds of keys, and the seed of the key of the last call.
    keys: Rng,
    key_seed: Option<u64>,
}

impl Calls {
    pub(crate) fn new(generator: Box<dyn Generator>, rng: Rng) -> Calls {
        let (retries, keys) = (rng.split("retries"), rng.split("keys"));
        Calls {
            generator,
            retries,
            keys,
            choices: rng.split("choices"),
            rng,
            next: None,
            key_seed: None,
        }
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
    /// The [nodes](Worker::fixed_node) at which a call of its load has succeeded.
    served_by: BTreeSet<Option<NodeId>>,
    /// Whether its load has not ended yet for the first time.
    is_in_first_load: bool,
    /// Whether it made all closing operations of its last round.
    has_closed: bool,
    /// The nodes at which the closing operations have tested its client.
    tested_nodes: BTreeSet<NodeId>,
    /// The remaining calls of its load, once that has ended, unless there are none.
    load: Option<Calls>,
}

impl Worker {
    pub(crate) fn new(index: u32, context: WorkerContext) -> Worker {
        let nodes = context.cluster.homes();
        let node = nodes[index as usize % nodes.len()];
        let clients = BTreeMap::new();
        Worker {
            index,
            context,
            process: Process(index),
            node,
            clients,
            quick_failures: 0,
            served_by: BTreeSet::new(),
            is_in_first_load: true,
            has_closed: false,
            tested_nodes: BTreeSet::new(),
            load: None,
        }
    }

    /// Its slot.
    pub(crate) fn index(&self) -> u32 {
        self.index
    }

    pub(crate) fn context(&self) -> &WorkerContext {
        &self.context
    }

    /// See [`Client::prepare`].
    pub(crate) async fn prepare_client(&mut self, calls: &[ExpectedCall]) -> Result<(), String> {
        let limit = self.context.cluster.target.timeouts.ready_timeout();
        self.client().prepare(calls, limit).await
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
            None => cluster.target.clients.connect(&cluster.members, node, process),
        };
        &mut **self
            .clients
            .entry(node)
            .or_insert_with(|| self.context.handle(self.index).scope(connect))
    }

    /// The node that the history names for a call.
    fn recorded_node(&mut self, call: &Call) -> Option<NodeId> {
        let may_retry = self.context.retry_policy.may_retry();
        recorded_node(self.client().destination(call), self.node, may_retry)
    }

    /// The node of a call, unless the client chooses one.
    fn fixed_node(&mut self, call: &Call) -> Option<NodeId> {
        recorded_node(self.client().destination(call), self.node, true)
    }

    /// Works until the generator is done or time is over; returns itself for the next phase. Its
    /// first phase is the load.
    pub(crate) async fn work(mut self, mut calls: Calls, mut pace: Pace) -> Worker {
        let mut slots = pace.rate.map(|rate| Slots::new(rate, self.context.workers, self.index));
        while let Some(call) = self.next_call(&mut calls, &mut slots, &mut pace).await {
            let (outcome, _) = self.invoke(&call, &mut calls, &pace).await;
            self.context.observe(&mut calls, &call, &outcome);
            self.thin_out(&mut pace).await;
        }
        self.end_load(calls, &pace).await;
        self.is_in_first_load = false;
        self
    }

    /// Keeps the remaining calls for a resumed load, unless they have ended before their time.
    async fn end_load(&mut self, mut calls: Calls, pace: &Pace) {
        if !*pace.over.borrow() {
            let exhausted = self.context.exhausted_workers.fetch_add(1, Ordering::Relaxed) + 1;
            if exhausted == self.context.workers {
                self.context.recorder.record(&Event::Note(RunNote::LoadExhausted.note()));
            }
            return;
        }
        if self.context.interrupt.raised().is_none()
            && let Some(call) = calls.generator.wind_down()
        {
            calls.next = None;
            let (outcome, _) = self.invoke(&call, &mut calls, pace).await;
            self.context.observe(&mut calls, &call, &outcome);
        }
        self.load = Some(calls);
    }

    /// The next call, once it is due; `None` if the generator is done or time is over first.
    async fn next_call(
        &mut self,
        calls: &mut Calls,
        slots: &mut Option<Slots>,
        pace: &mut Pace,
    ) -> Option<Call> {
        let mut pauses = Pauses::new(self.context.outcomes.as_ref());
        while !*pace.over.borrow() {
            let Some(call) = &calls.next else {
                let slot = slots.as_mut().map(|slots| slots.peek(pace.began.elapsed()));
                calls.key_seed = self.key_seed(slot.and_then(|slot| slot.burst), &mut calls.keys);
                calls.rng.set_burst(calls.key_seed);
                match calls.generator.next(&mut calls.rng) {
                    Step::Invoke(call) => calls.next = Some(self.choose(call, calls, pace).await?),
                    Step::Wait(time) => {
                        if !pauses.make(time, &mut pace.over).await {
                            break;
                        }
                    }
                    Step::Done => break,
                }
                continue;
            };
            self.select_node(calls.generator.node());
            if !self.await_client(call, &mut pace.over).await {
                break;
            }
            if let Some(slot) = slots.as_mut().map(|slots| slots.take(pace.began.elapsed()))
                && !sleep_until_due(&mut pace.over, pace.began + slot.at).await
            {
                break;
            }
            return calls.next.take();
        }
        None
    }

    /// The seed of the key of the next call, if others may share it. In a load with faults at calls
    /// between services every key has one, so that all clients can use that of a held call.
    fn key_seed(&self, burst: Option<u64>, keys: &mut Rng) -> Option<u64> {
        let cluster = &self.context.cluster;
        match cluster.points.requests().filter(|_| cluster.holds_requests && self.is_in_first_load)
        {
            Some(requests) => requests.contended_key().or(burst).or(Some(keys.bits())),
            None => burst,
        }
    }

    /// Waits for a client that will report when it is ready; returns false if time is over first.
    async fn await_client(&mut self, call: &Call, over: &mut watch::Receiver<bool>) -> bool {
        let Some(startup) = self.client().startup_for(call).filter(|startup| startup.announced)
        else {
            return true;
        };
        // If it is not ready in time, the next call records that.
        let ready = timeout(self.context.cluster.target.timeouts.ready_timeout(), startup.finished);
        tokio::select! {
            biased;
            _ = over.wait_for(|over| *over) => false,
            _ = ready => true,
        }
    }

    /// Performs a call, and records it.
    async fn invoke(
        &mut self,
        call: &Call,
        calls: &mut Calls,
        pace: &Pace,
    ) -> (Outcome, Option<ErrorClass>) {
        let (performed, class) = self.record(call, &mut calls.retries, calls.key_seed, pace).await;
        (performed.outcome, class)
    }

    /// The same for a call that no generator has drawn.
    pub(crate) async fn invoke_now(
        &mut self,
        call: &Call,
        retries: &mut Rng,
        pace: &mut Pace,
    ) -> Performed {
        self.await_client(call, &mut pace.over).await;
        self.record(call, retries, None, pace).await.0
    }

    async fn record(
        &mut self,
        call: &Call,
        retries: &mut Rng,
        key_seed: Option<u64>,
        pace: &Pace,
    ) -> (Performed, Option<ErrorClass>) {
        let (process, node) = (self.process, self.recorded_node(call));
        self.context.record_spellings(|known| known.of_argument(&call.arg));
        let start =
            self.context.recorder.record(&Event::Invoke { process, node, call: call.clone() });
        let requests = self.context.cluster.points.requests().cloned();
        if let Some(requests) = &requests {
            let is_read = self.context.reads.contains(&*call.f);
            self.context.identify(call, None, start);
            requests.begin(values::operation(call, is_read, node, start, key_seed));
        }
        let fixed_node = self.fixed_node(call);
        let is_watched = lock(&self.context.first_operations).is_some();
        let ((outcome, class), mut answer) = answer::scope(
            is_watched,
            self.context.spellings.is_some(),
            self.perform(call, retries, pace),
        )
        .await;
        requests.iter().for_each(|it| it.end(start));
        let answered_by =
            self.client().answered_by(call).or(answer.node).filter(|it| Some(*it) != node);

        let outcome = self.conclude(call, outcome);
        if let Outcome::Ok(result) = &outcome {
            self.context.identify(call, Some(result), start);
            self.context.record_spellings(|_| answer.spellings.take().unwrap_or_default());
        }
        let complete = Event::Complete { process, outcome: outcome.clone() };
        let end = self.context.recorder.record_answered(&complete, answered_by, class);
        self.context.monitor.count(&outcome);
        if is_watched && let Some(first) = &mut *lock(&self.context.first_operations) {
            first.add(&call.f, start, &outcome, class, answer);
        }
        if class.is_none() {
            self.context.cluster.acknowledged.add(self.context.reads.contains(&*call.f));
            if self.is_in_first_load {
                self.served_by.insert(fixed_node);
            }
        }
        self.slow_down(&outcome, end - start).await;
        (Performed { invoked: start, outcome }, class)
    }

    async fn perform(
        &mut self,
        call: &Call,
        chance: &mut Rng,
        pace: &Pace,
    ) -> (Outcome, Option<ErrorClass>) {
        let (limit, retry_policy) = (self.context.timeout, self.context.retry_policy.clone());
        let ready_timeout = self.context.cluster.target.timeouts.ready_timeout();
        let expired = expiry(self.client().startup_for(call), ready_timeout, limit);
        let destination = self.client().destination(call);
        let node = if let Destination::Always(other) = destination { other } else { self.node };
        let inspection = self.context.inspection.clone();
        let called = retry_policy.call(self.client(), node, call, chance);
        let limited = async {
            tokio::select! {
                biased;
                outcome = deadline::scope("load.timeout", limit, called) => outcome,
                outcome = expired => outcome,
                () = pace.cut_off() => Outcome::Info(ErrorCode::LoadEnded.word().into()),
            }
        };
        let (outcome, class) = refusal::scope(&inspection, limited).await;
        self.context.warn_of_assertion(call, &outcome);
        (outcome, class)
    }

    /// The outcome to record. Retires the process if the call may still take effect.
    fn conclude(&mut self, call: &Call, outcome: Outcome) -> Outcome {
        let Outcome::Info(reason) = outcome else { return outcome };
        if self.context.reads.contains(&*call.f) {
            return Outcome::Fail(reason);
        }
        self.process = Process(self.process.0 + self.context.workers);
        self.clients.retain(|_, client| client.continue_as(self.process));
        Outcome::Info(reason)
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
}

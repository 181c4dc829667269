//! The load of a run of pairs: a [`Driver`] with the first two workers.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};

use danso_record::notes::Phase;
use danso_sandbox::network::Party;
use danso_sandbox::points::{Arm, HeldRequest, RequestFilter};
use danso_sandbox::task;
use danso_vocab::driver::{Driver, Overlap, Performed, SecondStart, TracedCall};
use danso_vocab::point::Message;
use danso_vocab::scenario::HeldCall;
use danso_vocab::{Call, Event, Note, Rng, Time, Timestamp};
use futures_util::FutureExt;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};

use super::interpreter::{Pace, Worker, WorkerContext};
use super::{Controller, PairLoad, RunError};

/// A call that has waited this long behind a held one is taken to wait for a lock.
const LOCK_WAIT: Duration = Duration::from_millis(60);
/// What an operation may take beyond four times its usual time. It may wait for a lock within its node.
const MAX_DELAY: Duration = Duration::from_millis(300);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

impl Controller {
    /// Lets `load` use the first two workers.
    pub(super) async fn drive(
        &self,
        load: PairLoad,
        mut workers: Vec<Worker>,
    ) -> Result<Vec<Worker>, RunError> {
        if workers.len() < 2 {
            return Err(RunError::Client(
                "pairs need two clients: raise load.processes".to_owned(),
            ));
        }
        self.phase(Phase::Load);
        self.setup.monitor.enter("pairs");
        let (stop, stopped) = watch::channel(false);
        let mut driver = WorkerDriver {
            context: workers[0].context().clone(),
            workers: workers.drain(..2).collect(),
            runtime: self.setup.network.runtime(Party::Clients),
            stopped,
            rng: Rng::new(self.plan.seed).split("retries"),
        };
        let mut working = task::spawn_blocking(move || {
            load(&mut driver);
            driver.workers
        });
        let done = tokio::select! {
            done = &mut working => Some(done),
            () = self.setup.interrupt.wait() => None,
            () = self.setup.stop_load.wait() => None,
        };
        stop.send_replace(true);
        let done = match done {
            Some(done) => done,
            None => working.await,
        };
        let used =
            done.map_err(|error| RunError::Internal(format!("the pairs panicked: {error}")))?;
        Ok(used.into_iter().chain(workers).collect())
    }
}

struct WorkerDriver {
    context: WorkerContext,
    workers: Vec<Worker>,
    runtime: Handle,
    stopped: watch::Receiver<bool>,
    rng: Rng,
}

impl WorkerDriver {
    /// Waits for work on the runtime of the clients, whose threads are in their network.
    fn run<T: Send + 'static>(&self, work: impl Future<Output = T> + Send + 'static) -> T {
        self.runtime.block_on(self.runtime.spawn(work)).expect("a client must not panic")
    }

    /// The same, with the calls between services meanwhile.
    fn traced<T: Send + 'static>(
        &self,
        work: impl Future<Output = T> + Send + 'static,
    ) -> (T, Vec<TracedCall>) {
        let requests = self.context.cluster.points.requests();
        requests.iter().for_each(|it| it.trace());
        let (result, mut counts) = (self.run(work), BTreeMap::new());
        let calls = requests.iter().flat_map(|it| it.take_trace()).map(|(point, has_effect)| {
            let nth = *counts.entry(point.clone()).and_modify(|count| *count += 1).or_insert(1);
            TracedCall { point, nth, has_effect }
        });
        (result, calls.collect())
    }

    /// The operation of the worker at this position, which it removes and returns.
    fn operation(
        &mut self,
        at: usize,
        call: &Call,
    ) -> impl Future<Output = (Worker, Performed)> + Send + use<> {
        let (mut worker, call, mut rng) = (self.workers.remove(at), call.clone(), self.rng.fork());
        let mut pace = Pace::new(None, self.stopped.clone(), Some(self.stopped.clone()));
        async move {
            let performed = worker.invoke_now(&call, &mut rng, &mut pace).await;
            (worker, performed)
        }
    }
}

impl Driver for WorkerDriver {
    fn invoke(&mut self, client: usize, call: &Call) -> (Performed, Vec<TracedCall>) {
        let operation = self.operation(client, call);
        let ((worker, performed), calls) = self.traced(operation);
        self.workers.insert(client, worker);
        (performed, calls)
    }

    fn overlap(&mut self, first: usize, calls: [&Call; 2], start: &SecondStart) -> Overlap {
        let (one, other) = (self.operation(first, calls[0]), self.operation(0, calls[1]));
        let (context, start) = (self.context.clone(), start.clone());
        let ((one, (other, held)), calls) = self.traced(async move {
            let (end, ended) = tokio::sync::oneshot::channel::<()>();
            // The point is armed when its future is first polled, so that comes first.
            let second = second(&context, start, ended.map(drop), other);
            let (second, one) = tokio::join!(biased; second, one.inspect(|_| drop(end)));
            (one, second)
        });
        self.workers = vec![one.0, other.0];
        self.workers.sort_by_key(Worker::index);
        Overlap { performed: [one.1, other.1], held, calls }
    }

    fn note(&mut self, note: Note) {
        self.context.recorder.record(&Event::Note(note));
    }

    fn progress(&mut self, text: String) {
        self.context.monitor.set_detail(Some(text));
    }

    fn now(&self) -> Time {
        self.context.recorder.now()
    }

    #[expect(clippy::disallowed_methods, reason = "it is recorded, so the verdict can be repeated")]
    fn origin(&self) -> Duration {
        let origin = Timestamp::from(SystemTime::now()) - self.now().since_start();
        origin.since_1970()
    }

    fn wait_until(&mut self, time: Time) {
        let (due, mut stopped) =
            (self.context.recorder.base() + time.since_start(), self.stopped.clone());
        self.run(async move {
            tokio::select! {
                () = sleep_until(due.into()) => {}
                _ = stopped.wait_for(|is| *is) => {}
            }
        });
    }

    fn is_stopped(&self) -> bool {
        *self.stopped.borrow()
    }
}

/// Performs the second operation when it is due. Also returns the call that was held meanwhile.
async fn second<T>(
    context: &WorkerContext,
    start: SecondStart,
    first_ended: impl Future<Output = ()>,
    operation: impl Future<Output = T>,
) -> (T, Option<HeldCall>) {
    let (TracedCall { point, nth, .. }, message, usual) = match start {
        SecondStart::AtCall { call, message, usual } => (call, message, usual),
        SecondStart::After(delay) => {
            if delay.is_zero() {
                tokio::task::yield_now().await
            } else {
                sleep(delay).await
            }
            return (operation.await, None);
        }
    };
    let arm =
        Arm { point, nth, nodes: context.cluster.nodes(), preceded_by: None, first_start: None };
    let hit = {
        let armed = context
            .cluster
            .points
            .arm_request(arm, RequestFilter { message, ..RequestFilter::default() });
        let mut armed = armed.expect("a call is known only if calls are recorded");
        tokio::select! {
            hit = armed.hit() => Some(hit),
            () = first_ended => None,
        }
    };
    let Some((point, held)) =
        hit.and_then(|hit| Some((hit.point.to_string(), hit.into_request()?)))
    else {
        return (operation.await, None);
    };
    tokio::pin!(operation);
    let done = tokio::select! {
        done = &mut operation => Some(done),
        () = blocked(context, &held, usual) => None,
    };
    let reply_resumed = (message == Message::Reply).then(|| context.recorder.now().0);
    let call = Some(HeldCall { point, number: held.number, reply_resumed });
    drop(held);
    match done {
        Some(done) => (done, call),
        None => (operation.await, call),
    }
}

/// Completes when the second operation seems to wait for the held one. If that is wrong, the trial
/// is less likely to show a race, but is judged correctly.
async fn blocked(context: &WorkerContext, held: &HeldRequest, usual: Duration) {
    let end = Instant::now() + (MAX_DELAY + usual * 4).min(context.timeout / 2);
    let wait = || context.cluster.points.requests().map(|it| it.longest_wait_behind(held));
    while Instant::now() < end && wait() < Some(LOCK_WAIT.max(usual)) {
        sleep(POLL_INTERVAL).await;
    }
}

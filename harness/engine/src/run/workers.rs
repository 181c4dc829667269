//! The phases in which workers invoke operations: the load, with its faults, and the closing
//! operations.

use std::sync::Arc;
use std::time::Duration;

use danso_sandbox::network::Party;
use danso_sandbox::task;
use danso_vocab::{Rng, WorkerInfo};
use futures_util::future::{select_all, try_join_all};
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};

use super::{Controller, Generators, RunError};
use crate::run::interpreter::{Calls, Pace, Rate, Worker, WorkerContext};
use crate::schedule::{self, InjectionContext, Sequences, Timetable};
use crate::target::Startup;

/// How long operations may still run after the end of the load, even if their timeout is longer.
pub(super) const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the closing operations of a run with points retry if a node did not start again. Hunts
/// and their replays make many such runs.
const FUTILE_CLOSING: Duration = Duration::from_secs(3);
/// How long a load may continue to reach its number of operations, and how often that is compared.
const COUNT_TIMEOUT: Duration = Duration::from_secs(60);
const COUNT_INTERVAL: Duration = Duration::from_millis(10);

impl Controller {
    /// Creates the workers of the plan.
    pub(super) fn create_workers(&self) -> Vec<Worker> {
        let context = WorkerContext {
            cluster: self.cluster.clone(),
            connect: self.setup.connect.clone(),
            recorder: self.recorder.clone(),
            monitor: self.setup.monitor.clone(),
            workers: self.plan.load.workers(),
            timeout: self.plan.load.timeout,
            retry_policy: self.retry_policy.clone(),
            reads: Arc::new(self.setup.reads.clone()),
        };
        (0..context.workers).map(|index| Worker::new(index, context.clone())).collect()
    }

    /// Runs the load and injects the faults at the same time.
    pub(super) async fn load(&self, workers: Vec<Worker>) -> Result<Vec<Worker>, RunError> {
        let (workers, startups) = self.start_clients(workers).await?;
        let (end, over) = watch::channel(false);
        let seed = self.cluster.rules.map(|_| Rng::new(self.plan.seed).split("starts").seed());
        let rate = self.plan.load.rate.map(|per_second| Rate { per_second, seed });
        let pace = Pace::new(rate, over.clone(), Some(DRAIN_TIMEOUT));
        let timer = async {
            // A client that does not announce that it is ready shows it by its first answer, so
            // workers run already. The time of the load and of its faults begins after that.
            if !startups.is_empty() {
                let first = select_all(startups.into_iter().map(|startup| startup.finished));
                tokio::select! {
                    _ = tokio::time::timeout(self.setup.target.timeouts.ready_timeout(), first) => {}
                    () = self.setup.interrupt.wait() => {}
                }
            }
            self.phase("load");
            let sequences = Arc::new(Sequences::new(&self.plan.schedule));
            let faults = self.inject_faults(sequences.clone(), over);
            tokio::select! {
                () = self.end_of_load(&sequences) => {}
                () = self.setup.interrupt.wait() => {}
                () = self.setup.stop_load.wait() => {}
            }
            end.send_replace(true);
            faults.await
        };
        let working = self.run_workers(workers, &self.setup.load, "load", pace);
        let (faults, workers) = tokio::join!(biased; timer, working);
        faults.map_err(|error| RunError::Internal(format!("the schedule panicked: {error}")))?;
        workers
    }

    /// Completes when the time of the load is over, and enough operations have succeeded.
    async fn end_of_load(&self, sequences: &Sequences) {
        sequences.end_of_load(self.plan.load.time).await;
        let counted = async {
            while self.setup.monitor.counts().ok < self.setup.load_ops {
                tokio::time::sleep(COUNT_INTERVAL).await;
            }
        };
        if tokio::time::timeout(COUNT_TIMEOUT, counted).await.is_err() {
            tracing::warn!("the load ends before enough operations have succeeded");
        }
    }

    /// Starts the client of each worker. Returns the workers, and the clients that are not ready.
    async fn start_clients(
        &self,
        mut workers: Vec<Worker>,
    ) -> Result<(Vec<Worker>, Vec<Startup>), RunError> {
        let (calls, interrupt) = (self.setup.expected_calls.clone(), self.setup.interrupt.clone());
        let started = self.setup.network.runtime(Party::Clients).spawn(async move {
            let prepared = try_join_all(workers.iter_mut().map(|it| it.prepare_client(&calls)));
            tokio::select! {
                biased;
                () = interrupt.wait() => {}
                prepared = prepared => drop(prepared.map_err(RunError::Client)?),
            }
            let startups = workers.iter_mut().filter_map(Worker::start_client).collect();
            Ok((workers, startups))
        });
        started.await.map_err(|error| RunError::Internal(format!("a client panicked: {error}")))?
    }

    /// Injects the faults of the schedule, whose times count from now, until `over` is true.
    fn inject_faults(
        &self,
        sequences: Arc<Sequences>,
        over: watch::Receiver<bool>,
    ) -> JoinHandle<()> {
        let context = self.injection_context(sequences, over);
        task::spawn(schedule::execute(self.plan.schedule.clone(), context))
    }

    pub(super) fn injection_context(
        &self,
        sequences: Arc<Sequences>,
        over: watch::Receiver<bool>,
    ) -> InjectionContext {
        InjectionContext {
            cluster: self.cluster.clone(),
            recorder: self.recorder.clone(),
            undo: self.undo.clone(),
            monitor: self.setup.monitor.clone(),
            sequences,
            timetable: Arc::new(Timetable::new(&self.plan.schedule, self.plan.load.time)),
            last_fault: self.last_fault.clone(),
            start: tokio::time::Instant::now(),
            over,
        }
    }

    /// The calls of a worker in the phase with this label.
    fn calls(&self, worker: &Worker, generators: &Generators, label: &str) -> Calls {
        let generator = generators(WorkerInfo {
            worker: worker.index(),
            workers: self.plan.load.workers(),
            nodes: self.cluster.homes().len() as u16,
        });
        let seed = self.plan.load.streams[worker.index() as usize];
        Calls::new(generator, Rng::new(seed).split(label))
    }

    /// Runs all workers, each with its own generator and random stream.
    async fn run_workers(
        &self,
        workers: Vec<Worker>,
        generators: &Generators,
        label: &str,
        pace: Pace,
    ) -> Result<Vec<Worker>, RunError> {
        let work = workers.into_iter().map(|worker| {
            let calls = self.calls(&worker, generators, label);
            worker.work(calls, pace.clone())
        });
        self.join_workers(work).await
    }

    /// Runs the work of all workers on the clients' runtime.
    pub(super) async fn join_workers(
        &self,
        work: impl Iterator<Item = impl Future<Output = Worker> + Send + 'static>,
    ) -> Result<Vec<Worker>, RunError> {
        let clients = self.setup.network.runtime(Party::Clients);
        let mut working = JoinSet::new();
        for work in work {
            working.spawn_on(work, &clients);
        }
        let mut done = Vec::new();
        while let Some(worker) = working.join_next().await {
            done.push(worker.map_err(|e| RunError::Internal(format!("a worker panicked: {e}")))?);
        }
        done.sort_by_key(Worker::index);
        Ok(done)
    }

    /// Runs the closing operations, at full speed.
    pub(super) async fn closing(&self, workers: Vec<Worker>) -> Result<Vec<Worker>, RunError> {
        self.phase("closing");
        match &self.setup.late {
            Some(late) => self.await_effects(workers, late).await,
            None => Ok(self.closing_round(workers, &self.setup.closing).await?.0),
        }
    }

    /// Runs one round of closing operations. Returns the workers, and whether all of them finished.
    pub(super) async fn closing_round(
        &self,
        workers: Vec<Worker>,
        generators: &Generators,
    ) -> Result<(Vec<Worker>, bool), RunError> {
        let (end, over) = watch::channel(false);
        let pace = Pace::new(None, over, None);
        let is_futile = self.cluster.points.are_recorded() && self.cluster.is_broken();
        let timeout = if is_futile { FUTILE_CLOSING } else { self.setup.closing_timeout };
        let working = self.run_workers(workers, generators, "closing", pace);
        tokio::pin!(working);
        tokio::select! {
            done = &mut working => return Ok((done?, true)),
            () = tokio::time::sleep(timeout) => {}
            () = self.setup.interrupt.wait() => {}
        }
        end.send_replace(true);
        Ok((working.await?, false))
    }
}

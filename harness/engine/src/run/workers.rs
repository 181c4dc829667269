//! The phases in which workers invoke operations: the load, with its faults, and the closing
//! operations.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use danso_record::fault::is_generated;
use danso_record::notes::{Phase, RunNote};
use danso_record::planned::recovery_allowance;
use danso_sandbox::network::Party;
use danso_sandbox::task::{self, lock};
use danso_vocab::plan::IdleTime;
use danso_vocab::{Generator, Rng, WorkerInfo};
use futures_util::future::{select_all, try_join_all};
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::Instant;

use super::first_operations::FirstOperations;
use super::{CLOSING_TIMEOUT, Controller, Rehearsal, RunError};
use crate::run::interpreter::{Calls, Pace, Rate, Worker, WorkerContext};
use crate::schedule::{self, InjectionContext, Sequences, Timetable};
use crate::target::Startup;

/// The least time that pending operations get after the end of a phase.
pub(super) const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the closing operations of a run with points retry if a node did not start again. Hunts
/// and their replays make many such runs.
const FUTILE_CLOSING: Duration = Duration::from_secs(3);
/// How long a load may continue to reach its number of operations, and how often that is compared.
const COUNT_TIMEOUT: Duration = Duration::from_secs(60);
const COUNT_INTERVAL: Duration = Duration::from_millis(10);

/// Creates the generators of one phase or round.
pub(super) type GeneratorsRef<'a> = &'a (dyn Fn(WorkerInfo) -> Box<dyn Generator> + Send + Sync);

impl Controller {
    /// Creates the workers of the plan.
    pub(super) fn create_workers(&self) -> Vec<Worker> {
        let context = WorkerContext {
            cluster: self.cluster.clone(),
            connect: self.setup.connect.clone(),
            recorder: self.recorder.clone(),
            monitor: self.setup.monitor.clone(),
            interrupt: self.setup.interrupt.clone(),
            workers: self.plan.load.workers(),
            timeout: self.plan.load.timeout,
            retry_policy: self.retry_policy.clone(),
            reads: Arc::new(self.setup.reads.clone()),
            identify: self.setup.identify.clone(),
            inspection: Arc::new(self.plan.inspection.clone()),
            reopens_clients: self.setup.target.clients.are_programs()
                || self.setup.connect.is_some(),
            spellings: self.setup.records_spellings.then(Arc::default),
            assertions: Arc::default(),
            first_operations: self.first_operations.clone(),
            exhausted_workers: Arc::default(),
            recovery_watch: self.recovery_watch.clone(),
            outcomes: (self.cluster.idle_time() != IdleTime::Avoided).then(watch::Sender::default),
        };
        (0..context.workers).map(|index| Worker::new(index, context.clone())).collect()
    }

    /// That of the load, unless it runs at full speed.
    pub(super) fn rate(&self) -> Option<Rate> {
        let seed = Rng::new(self.plan.seed).split("starts").seed();
        self.plan.load.rate.map(|per_second| Rate { per_second, seed })
    }

    /// Runs the load and injects the faults at the same time.
    pub(super) async fn load(&self, workers: Vec<Worker>) -> Result<Vec<Worker>, RunError> {
        let (workers, startups) = self.start_clients(workers).await?;
        if let Some(pairs) = &self.setup.pairs {
            return self.drive(pairs.clone(), workers).await;
        }
        let with_calls = |worker| {
            let calls = self.calls(&worker, &self.setup.load, "load");
            (worker, calls)
        };
        let workers: Vec<_> = workers.into_iter().map(with_calls).collect();
        let may_wait = self.plan.schedule.injections.iter().all(is_generated);
        let rehearsal = self.setup.rehearsal.as_ref().filter(|_| may_wait);
        *lock(&self.first_operations) =
            rehearsal.map(|it| FirstOperations::new(&it.kinds, self.plan.load.time));
        let (end, over) = watch::channel(false);
        let (abandon, abandoned) = watch::channel(false);
        let pace = Pace::new(self.rate(), over.clone(), Some(abandoned));
        let drain = self.abandon_later(over.clone(), abandon);
        let timer = async {
            let may_begin = self.await_first_answers(startups, rehearsal).await;
            if !matches!(may_begin, Ok(true)) {
                end.send_replace(true);
                return may_begin.map(drop);
            }
            self.phase(Phase::Load);
            let sequences = Arc::new(Sequences::new(&self.plan.schedule));
            let faults = self.inject_faults(sequences.clone(), over);
            tokio::select! {
                () = self.end_of_load(&sequences) => {}
                () = self.setup.interrupt.wait() => {}
                () = self.setup.stop_load.wait() => {}
            }
            end.send_replace(true);
            faults
                .await
                .map_err(|error| RunError::Internal(format!("the schedule panicked: {error}")))
        };
        let working = async {
            let work = workers.into_iter().map(|(worker, calls)| worker.work(calls, pace.clone()));
            tokio::select! {
                workers = self.join_workers(work) => workers,
                never = drain => match never {},
            }
        };
        let (faults, workers) = tokio::join!(biased; timer, working);
        faults.and(workers)
    }

    /// Workers run already, but the time of the load and of its faults begins only after this. Returns
    /// whether it begins at all.
    async fn await_first_answers(
        &self,
        startups: Vec<Startup>,
        rehearsal: Option<&Rehearsal>,
    ) -> Result<bool, RunError> {
        // A client that does not announce that it is ready shows it by its first answer.
        if !startups.is_empty() {
            let first = select_all(startups.into_iter().map(|startup| startup.finished));
            tokio::select! {
                _ = tokio::time::timeout(self.setup.target.timeouts.ready_timeout(), first) => {}
                () = self.setup.interrupt.wait() => {}
            }
        }
        let Some(rehearsal) = rehearsal else { return Ok(true) };
        self.watch_first_operations(rehearsal).await?;
        Ok(self.setup.interrupt.raised().is_none())
    }

    /// Abandons the operations that are still pending long after the load is `over`: after the time of
    /// the deadline, unless the run is to end early.
    pub(super) async fn abandon_later(
        &self,
        mut over: watch::Receiver<bool>,
        abandon: watch::Sender<bool>,
    ) -> Infallible {
        // The caller owns the sender, so this cannot fail.
        drop(over.wait_for(|over| *over).await);
        tokio::time::sleep(DRAIN_TIMEOUT).await;
        if !self.cluster.is_broken() && !self.recovery_watch.has_missed_deadline() {
            self.setup.monitor.set_detail(Some("waiting for pending operations".to_owned()));
            tokio::select! {
                () = tokio::time::sleep(self.cluster.rules.deadline.saturating_sub(DRAIN_TIMEOUT)) => {}
                () = self.setup.interrupt.wait() => {}
                () = self.setup.stop_load.wait() => {}
            }
        }
        abandon.send_replace(true);
        std::future::pending().await
    }

    /// Completes when the time of the load is over, and enough operations have succeeded.
    async fn end_of_load(&self, sequences: &Sequences) {
        sequences.end_of_load(self.plan.load.time, recovery_allowance(&self.plan)).await;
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
            timetable: Arc::new(Timetable::new(&self.plan)),
            last_fault: self.last_fault.clone(),
            recovery_watch: self.recovery_watch.clone(),
            start: Instant::now(),
            over,
        }
    }

    /// The calls of a worker in the phase with this label.
    fn calls(&self, worker: &Worker, generators: GeneratorsRef<'_>, label: &str) -> Calls {
        let generator = generators(WorkerInfo {
            worker: worker.index(),
            workers: self.plan.load.workers(),
            nodes: self.cluster.homes().len() as u16,
        });
        let seed = self.plan.load.streams[worker.index() as usize];
        Calls::new(generator, Rng::new(seed).split(label))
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
        self.phase(Phase::Closing);
        lock(&self.look).began = Instant::now();
        self.cluster.end_faults();
        match &self.setup.late {
            Some(late) => self.await_effects(workers, late).await,
            None if self.end_of_timers().is_some() || self.end_of_idle_deadline().is_some() => {
                self.close_after_timers(workers).await
            }
            None => Ok(self.closing_round(workers, &|info| self.closing_generator(info)).await?.0),
        }
    }

    /// That of a worker in the current look.
    pub(super) fn closing_generator(&self, info: WorkerInfo) -> Box<dyn Generator> {
        let earlier_looks = lock(&self.look).number;
        (self.setup.closing)(info, earlier_looks)
    }

    /// Runs one round of closing operations. Returns the workers, and whether all of them finished.
    pub(super) async fn closing_round(
        &self,
        workers: Vec<Worker>,
        generators: GeneratorsRef<'_>,
    ) -> Result<(Vec<Worker>, bool), RunError> {
        let (end, over) = watch::channel(false);
        let pace = Pace::new(None, over, None);
        // What the workload itself needs beyond the usual time, such as a long pause.
        let usual = self.cluster.rules.deadline.max(CLOSING_TIMEOUT);
        let extra = self.setup.closing_timeout.saturating_sub(usual);
        let deadline = self.cluster.rules.deadline + extra;
        let timeout = match self.cluster.is_broken() {
            true if self.cluster.points.are_recorded() => FUTILE_CLOSING,
            true => self.setup.closing_timeout.min(CLOSING_TIMEOUT + extra),
            // A broken client uses up the deadline, and a new one then makes the closing operations.
            false if workers.iter().any(|it| it.context().may_have_broken_clients()) => {
                self.setup.closing_timeout + usual + super::max_overtime(&self.plan)
            }
            false => self.setup.closing_timeout,
        };
        let due = Instant::now() + deadline;
        let working = self.join_workers(workers.into_iter().map(|worker| {
            let calls = self.calls(&worker, generators, "closing");
            worker.close(calls, pace.clone(), due)
        }));
        tokio::pin!(working);
        let in_time = tokio::select! {
            done = &mut working => Some(done?),
            () = tokio::time::sleep(timeout) => None,
            () = self.setup.interrupt.wait() => None,
        };
        end.send_replace(true);
        let (workers, is_in_time) = match in_time {
            Some(workers) => (workers, true),
            None => (working.await?, false),
        };
        let finished = workers.iter().all(Worker::has_closed);
        if !finished {
            let limit = if is_in_time { deadline } else { timeout };
            self.note(RunNote::ClosingStopped(limit).note());
        }
        Ok((workers, finished))
    }
}

//! [`run`]: from a plan to a history. Start, load under faults, heal, closing operations, stop.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use danso_vocab::event::note;
use danso_vocab::{Event, Generator, NodeId, Note, Plan, Rng, Step, Value, WorkerInfo, warning};
use futures_util::future::{join_all, select_all};
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};

use crate::cluster::Cluster;
use crate::collect::collect;
use crate::interpreter::{Pace, Worker, WorkerContext};
use crate::network::{Network, Party};
use crate::observe;
use crate::progress::{Interrupt, Monitor};
use crate::recorder::{Observer, Recorder};
use crate::redact;
use crate::resilience::RetryPolicy;
use crate::schedule::{self, Context};
use crate::site::Site;
use crate::target::{Connect, Fut, Member, Printed, Startup, Target};
use crate::task;
use crate::undo::{self, UndoLog};

/// The longest time a kernel waits between two retransmissions (RFC 6298 with Linux' TCP_RTO_MAX).
const LONGEST_SILENCE: Duration = Duration::from_secs(120);
/// How long the target's setup may take, and how long its teardown.
const SETUP: Duration = Duration::from_secs(120);
/// How long operations may still run after the end of the load, even if their timeout is longer.
const LAST_ANSWERS: Duration = Duration::from_secs(5);
/// How long the closing operations may take beyond their own timeouts.
pub const CLOSING: Duration = Duration::from_secs(20);

/// Creates the generator of a worker.
pub type Generators = Box<dyn Fn(WorkerInfo) -> Box<dyn Generator> + Send + Sync>;

/// What a run needs in addition to its plan.
pub struct Setup {
    /// The definition of the system under test.
    pub target: Arc<dyn Target>,
    /// The network, already open.
    pub network: Arc<dyn Network>,
    /// The run folder.
    pub site: Site,
    /// The danso binary, for bundled nodes.
    pub exe: PathBuf,
    /// Creates the clients; `None` uses the target's own clients.
    pub connect: Option<Connect>,
    /// What workers do during the load.
    pub load: Generators,
    /// What workers do after all faults are healed.
    pub closing: Generators,
    /// Operations without side effects.
    pub reads: BTreeSet<&'static str>,
    /// How to end it early.
    pub interrupt: Interrupt,
    /// Is called with every event as it is recorded.
    pub observer: Option<Observer>,
    /// How to end the load early, as if its time were up: the later phases run as usual.
    pub stop_load: Interrupt,
    /// Receives the progress of the run, for display.
    pub monitor: Arc<Monitor>,
}

/// The facts about a run that are not in its history.
#[derive(Clone, Debug)]
pub struct Facts {
    /// Time 0 of the history.
    pub base: Instant,
    /// From the first start of a process until all nodes were ready.
    pub ready: Duration,
    /// From the end of the closing operations until no process was left.
    pub teardown: Duration,
    /// CPU time of this process during the load.
    pub cpu: Duration,
    /// The isolation that kept each node's processes together.
    pub isolation: String,
    /// A summary of the clients' attempts, retries and refused calls, if the plan has rules for
    /// them.
    pub clients: Option<String>,
    /// What could not be removed from other machines.
    pub left: Option<String>,
    /// Why it ended early, if it did.
    pub interrupted: Option<String>,
}

/// Why there is no history, or only an incomplete one.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// The cluster did not come up.
    #[error("the cluster did not come up: {0}")]
    Start(String),
    /// The run folder cannot be written.
    #[error("{path}: {error}")]
    Folder {
        /// The file.
        path: PathBuf,
        /// The error.
        error: std::io::Error,
    },
    /// The history could not be written to its end.
    #[error("the end of the history could not be written: {0}; what came before is whole")]
    Recording(std::io::Error),
    /// danso has a bug.
    #[error("danso itself failed: {0}; please report this")]
    Internal(String),
}

/// Runs `plan`. Blocks until everything it started has ended.
///
/// # Errors
/// See [`RunError`]. The events recorded until then are in the run folder.
pub fn run(plan: &Plan, mut setup: Setup) -> Result<Facts, RunError> {
    let folder = |path: PathBuf| move |error| RunError::Folder { path, error };
    let site = setup.site.clone();
    let undo = UndoLog::create(&site.undo()).map_err(folder(site.undo()))?;
    for node in NodeId::all(plan.target.nodes()) {
        std::fs::create_dir_all(site.node(node)).map_err(folder(site.node(node)))?;
    }
    let recorder = Recorder::create(&site.history(), setup.interrupt.clone())
        .map_err(folder(site.history()))?;
    if let Ok(now) = nix::time::clock_gettime(nix::time::ClockId::CLOCK_MONOTONIC) {
        let base = Duration::from(now).saturating_sub(recorder.base().elapsed());
        tracing::info!(monotonic_ns = base.as_nanos(), "time 0 of the history");
    }
    if let Some(observer) = setup.observer.take() {
        recorder.observe(observer);
    }
    let members = members(plan, &setup);
    let internal = |error: std::io::Error| RunError::Internal(error.to_string());
    let (target, network) = (setup.target.clone(), setup.network.clone());
    let mut cluster = Cluster::new(target, members, network, site).map_err(internal)?;
    let warnings = cluster.prepare(&plan.schedule).map_err(|e| RunError::Start(e.to_string()))?;
    let cluster = Arc::new(cluster);
    let control = setup.network.runtime(Party::Control);
    let retry_policy =
        Arc::new(RetryPolicy::new(plan.load.resilience.clone(), plan.target.nodes()));
    let undo = Arc::new(undo);
    let plan = plan.clone();
    let set_up = AtomicBool::new(false);
    let conductor = Controller { plan, setup, cluster, recorder, undo, retry_policy, set_up };
    // The conductor's sockets belong to the control party, so it runs on that party's runtime.
    let (notify, notifications) = mpsc::channel();
    control.spawn(task::boxed(async move {
        let result = conductor.conduct(warnings).await;
        let result = match conductor.recorder.finish() {
            Err(error) if result.is_ok() => Err(RunError::Recording(error)),
            _ => result,
        };
        drop(conductor);
        // The receiver waits below; it cannot be gone.
        let _ = notify.send(result);
    }));
    notifications.recv().map_err(|_| RunError::Internal("the conductor panicked".to_owned()))?
}

fn members(plan: &Plan, setup: &Setup) -> Vec<Member> {
    let all = NodeId::all(plan.target.nodes());
    let options = Arc::new(plan.target.options.clone());
    let member = |(id, seed): (&NodeId, &u64)| Member {
        id: *id,
        all: all.clone(),
        data: setup.site.data(*id),
        conf: setup.site.node(*id).join("conf"),
        printed: Printed::new(setup.site.node(*id)),
        seed: *seed,
        exe: setup.exe.clone(),
        options: options.clone(),
        network: setup.network.clone(),
    };
    all.iter().zip(&plan.target.seeds).map(member).collect()
}

struct Controller {
    plan: Plan,
    setup: Setup,
    cluster: Arc<Cluster>,
    recorder: Arc<Recorder>,
    undo: Arc<UndoLog>,
    retry_policy: Arc<RetryPolicy>,
    /// Whether the target's setup was started.
    set_up: AtomicBool,
}

impl Controller {
    async fn conduct(&self, mut warnings: Vec<Note>) -> Result<Facts, RunError> {
        warnings.iter().for_each(|warning| self.note(warning.clone()));
        let elsewhere = self.setup.network.remote().is_some();
        let listener = observe::nodes(elsewhere, self.recorder.clone());
        self.cluster.processes.listen(Some(listener));
        let mut result = match self.settle().await {
            Ok(()) => self.phases().await,
            Err(error) => Err(RunError::Start(error)),
        };
        let since = Instant::now();
        self.setup.monitor.enter("stopping");
        if let Some(text) = self.cluster.leaders.warning() {
            self.note(warning::note(&text));
        }
        if self.set_up.load(Ordering::Relaxed)
            && let Err(error) =
                self.for_cluster(self.setup.target.teardown(&self.cluster.members)).await
        {
            tracing::warn!(error, "teardown");
            let warning = warning::teardown_failed(&error);
            self.note(warning.clone());
            warnings.push(warning);
        }
        self.cluster.down().await;
        collect(&self.cluster, &self.setup.site).await;
        let redacted = self.cluster.nodes().into_iter().try_for_each(|node| {
            let path = self.setup.site.node(node);
            redact::logs(&path).map_err(|error| RunError::Folder { path, error })
        });
        let left = self.leave().await;
        self.cluster.processes.listen(None);
        // Such a run has no report that would show the warnings.
        if let Err(RunError::Start(error)) = &mut result {
            let texts = warnings.iter().filter_map(warning::text);
            error.extend(texts.map(|text| format!("\n  warning: {text}")));
        }
        let mut facts = result?;
        redacted?;
        facts.teardown = since.elapsed();
        facts.left = left;
        Ok(facts)
    }

    /// Runs the target's setup or teardown.
    async fn for_cluster(&self, work: Fut<'_, Result<(), String>>) -> Result<(), String> {
        let done = tokio::time::timeout(SETUP, self.cluster.for_nodes(&[], work)).await;
        done.unwrap_or_else(|_| Err(format!("no end after {SETUP:?}")))
    }

    /// Creates what the run needs on other machines.
    async fn settle(&self) -> Result<(), String> {
        let intend = |kind, traces| {
            let intended = self.undo.intend(undo::HOSTS, kind, &traces);
            intended.map_err(|e| format!("{}: {e}", self.setup.site.undo().display()))
        };
        if let Some(platform) = self.setup.target.platform() {
            intend(undo::ON_PLATFORM, platform.traces())?;
            let nodes = self.cluster.nodes().into_iter();
            let folders = nodes.map(|node| self.setup.site.node(node)).collect();
            let observer = Arc::new(observe::PlatformNodes(self.cluster.clone()));
            return platform.open(folders, observer).await;
        }
        let Some(remote) = self.setup.network.remote() else { return Ok(()) };
        intend(undo::ON_HOSTS, remote.traces())?;
        remote.settle().await?;
        self.cluster.prepare_remote(&self.plan.schedule, &remote).await
    }

    /// Removes it. Returns the error if something is left.
    async fn leave(&self) -> Option<String> {
        let left = match (self.setup.target.platform(), self.setup.network.remote()) {
            (Some(platform), _) => platform.close().await,
            (None, Some(remote)) => remote.leave().await,
            (None, None) => return None,
        };
        let left = left.and_then(|()| self.undo.undone(undo::HOSTS).map_err(|e| e.to_string()));
        let error = left.err()?;
        tracing::warn!(error, "hosts");
        Some(error)
    }

    async fn phases(&self) -> Result<Facts, RunError> {
        let interrupt = &self.setup.interrupt;
        self.setup.monitor.enter("starting");
        let ready = tokio::select! {
            ready = self.start() => ready.map_err(RunError::Start)?,
            () = interrupt.wait() => Duration::ZERO,
        };
        let samples = observe::samples(&self.cluster, &self.recorder);
        let mut workers = self.context();
        let cpu = cpu_time();
        if interrupt.raised().is_none() {
            workers = self.load(workers).await?;
        }
        let stop_load = self.setup.stop_load.raised();
        let cpu = cpu_time().saturating_sub(cpu);
        if interrupt.raised().is_none() {
            self.heal().await;
        }
        if interrupt.raised().is_none() {
            self.closing(workers).await?;
        }
        drop(samples);
        let interrupted = interrupt.raised().or(stop_load);
        if let Some(reason) = &interrupted {
            self.note(Note::new(note::INTERRUPTED, reason.as_str()));
        }
        self.phase("end");
        let isolation = match self.cluster.processes.isolation() {
            _ if self.setup.network.remote().is_some() => "a mark, on their machines".to_owned(),
            _ if self.setup.target.platform().is_some() => "the platform that runs them".to_owned(),
            Ok((isolation, None)) => isolation.word().to_owned(),
            Ok((isolation, Some(unavailable))) => format!("{} ({unavailable})", isolation.word()),
            Err(error) => error.to_string(),
        };
        let base = self.recorder.base();
        let clients = self.retry_policy.summary();
        let teardown = Duration::ZERO;
        Ok(Facts { base, ready, teardown, cpu, isolation, clients, left: None, interrupted })
    }

    fn context(&self) -> Vec<Worker> {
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

    async fn start(&self) -> Result<Duration, String> {
        let since = Instant::now();
        let target = &self.setup.target;
        for stage in target.stages(&self.cluster.nodes()) {
            let mut elsewhere = Vec::new();
            for node in &stage {
                if !self.cluster.start(*node)? {
                    elsewhere.push(*node);
                }
            }
            self.cluster.started(&stage).await?;
            // For nodes without processes started by danso, no other component records this.
            for node in elsewhere {
                self.note(Note::new(note::NODE_UP, ()).nodes([node]));
            }
        }
        let took = since.elapsed();
        tracing::info!(after = ?took, "all nodes serve");
        self.set_up.store(true, Ordering::Relaxed);
        let setup = self.for_cluster(target.setup(&self.cluster.members)).await;
        setup.map_err(|e| format!("setup: {e}"))?;
        // A power failure must lose what the load wrote, not the files of a new database.
        let disks = self.cluster.disks.clone();
        let synced = task::spawn_blocking(move || disks.sync()).await;
        synced.map_err(|e| e.to_string())?.map_err(|e| e.to_string())?;
        if !target.starts() && self.setup.connect.is_none() {
            self.opening().await?;
        }
        Ok(took)
    }

    /// Queries the data that the system already holds, and records it.
    async fn opening(&self) -> Result<(), String> {
        let info = WorkerInfo { worker: 0, workers: 1, nodes: self.plan.target.nodes() };
        // The operation that reads the object at the end of the run reads it now, too. The
        // generator is not asked for a second step.
        let question = match (self.setup.closing)(info).next(&mut Rng::new(0)) {
            Step::Invoke(call) => Some(call),
            Step::Wait(_) | Step::Done => None,
        };
        let question = question.filter(|call| {
            call.key.is_none() && call.arg.is_nil() && self.setup.reads.contains(&*call.f)
        });
        let found = self.setup.target.opening(question.as_ref()).await?;
        if !found.is_empty() {
            self.note(Note::new(note::OPENING, Value::Map(found)));
        }
        Ok(())
    }

    /// Runs the load and injects the faults at the same time.
    async fn load(&self, workers: Vec<Worker>) -> Result<Vec<Worker>, RunError> {
        let (workers, startups) = self.start_clients(workers).await?;
        let (end, over) = watch::channel(false);
        let pace =
            Pace { rate: self.plan.load.rate, over: over.clone(), grace: Some(LAST_ANSWERS) };
        let timer = async {
            // A client that does not announce that it is ready shows it by its first answer, so
            // workers run already. The time of the load and of its faults begins after that.
            if !startups.is_empty() {
                let first = select_all(startups.into_iter().map(|startup| startup.finished));
                tokio::select! {
                    _ = tokio::time::timeout(self.setup.target.ready_timeout(), first) => {}
                    () = self.setup.interrupt.wait() => {}
                }
            }
            self.phase("load");
            let faults = self.inject_faults(over);
            tokio::select! {
                () = tokio::time::sleep(self.plan.load.time) => {}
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

    /// Starts the client of each worker. Returns the workers, and the clients that are not ready.
    async fn start_clients(
        &self,
        mut workers: Vec<Worker>,
    ) -> Result<(Vec<Worker>, Vec<Startup>), RunError> {
        let started = self.setup.network.runtime(Party::Clients).spawn(async move {
            let startups = workers.iter_mut().filter_map(Worker::start_client).collect();
            (workers, startups)
        });
        started.await.map_err(|error| RunError::Internal(format!("a client panicked: {error}")))
    }

    /// Injects the faults of the schedule, whose times count from now, until `over` is true.
    fn inject_faults(&self, over: watch::Receiver<bool>) -> JoinHandle<()> {
        let context = Context {
            cluster: self.cluster.clone(),
            recorder: self.recorder.clone(),
            undo: self.undo.clone(),
            monitor: self.setup.monitor.clone(),
            start: tokio::time::Instant::now(),
            over,
        };
        task::spawn(schedule::execute(self.plan.schedule.clone(), context))
    }

    /// Runs all workers on the clients' runtime, each with its own generator and random stream.
    async fn run_workers(
        &self,
        workers: Vec<Worker>,
        generators: &Generators,
        label: &str,
        pace: Pace,
    ) -> Result<Vec<Worker>, RunError> {
        let clients = self.setup.network.runtime(Party::Clients);
        let count = self.plan.load.workers();
        let mut working = JoinSet::new();
        for (index, worker) in workers.into_iter().enumerate() {
            let generator = generators(WorkerInfo {
                worker: index as u32,
                workers: count,
                nodes: self.cluster.homes().len() as u16,
            });
            let rng = Rng::new(self.plan.load.streams[index]).split(label);
            working.spawn_on(worker.work(generator, rng, pace.clone()), &clients);
        }
        let mut done = Vec::new();
        while let Some(worker) = working.join_next().await {
            done.push(worker.map_err(|e| RunError::Internal(format!("a worker panicked: {e}")))?);
        }
        done.sort_by_key(Worker::index);
        Ok(done)
    }

    /// Starts the nodes that are down and waits until all are ready. Faults are healed by now.
    async fn heal(&self) {
        self.phase("heal");
        for node in self.cluster.nodes() {
            if self.cluster.processes.pid(node).is_none()
                && let Err(error) = self.cluster.start(node)
            {
                tracing::warn!(%node, error, "cannot be started again");
            }
        }
        let nodes = self.cluster.nodes();
        let recovering = join_all(nodes.iter().map(|n| self.cluster.ready(*n, self.recovery(*n))));
        let recovered = tokio::select! {
            recovered = recovering => recovered,
            () = self.setup.interrupt.wait() => return,
        };
        for (node, served) in nodes.into_iter().zip(recovered) {
            if let Err(reason) = served {
                self.note(Note::new("not-recovered", reason).nodes([node]));
            }
        }
    }

    /// How long a node may take to become ready after healing. A connection that was cut stays
    /// silent after its link is restored for up to as long as it had been cut: its kernel doubles
    /// the time between retransmissions, up to two minutes.
    fn recovery(&self, node: NodeId) -> Duration {
        let lasted = self.plan.schedule.injections.iter().map(|i| i.lasts).max();
        self.setup.target.node_ready_timeout(node) + lasted.unwrap_or_default().min(LONGEST_SILENCE)
    }

    async fn closing(&self, workers: Vec<Worker>) -> Result<(), RunError> {
        self.phase("closing");
        let (end, over) = watch::channel(false);
        let pace = Pace { rate: None, over, grace: None };
        let working = self.run_workers(workers, &self.setup.closing, "closing", pace);
        tokio::pin!(working);
        tokio::select! {
            done = &mut working => return done.map(drop),
            () = tokio::time::sleep(CLOSING) => {}
            () = self.setup.interrupt.wait() => {}
        }
        end.send_replace(true);
        working.await.map(drop)
    }

    fn phase(&self, name: &'static str) {
        tracing::info!("phase {name}");
        self.setup.monitor.enter(name);
        self.note(Note::new(note::PHASE, name));
    }

    fn note(&self, note: Note) {
        self.recorder.record(&Event::Note(note));
    }
}

/// CPU time this process has used so far, its own threads only.
fn cpu_time() -> Duration {
    use nix::sys::resource::{UsageWho, getrusage};
    let Ok(usage) = getrusage(UsageWho::RUSAGE_SELF) else { return Duration::ZERO };
    let time = |t: nix::sys::time::TimeVal| {
        Duration::new(t.tv_sec().unsigned_abs(), t.tv_usec().unsigned_abs() as u32 * 1_000)
    };
    time(usage.user_time()) + time(usage.system_time())
}

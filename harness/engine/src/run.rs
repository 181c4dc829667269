//! [`run`]: from a plan to a history. Start, load under faults, heal, closing operations, stop.
//!
//! | module | what it does |
//! | --- | --- |
//! | `phases` | the order of the phases; starting, healing and stopping the cluster |
//! | `stages` | the first start of nodes and jobs, and its faults |
//! | `workers` | the load and the closing operations |
//! | `first_operations` | delays the schedule until a user's own operations have had answers |
//! | `driver` | pairs of operations, in place of the load |
//! | `interpreter`, `resilience` | workers that drive clients from generators, and their retries |
//! | `observe`, `collect` | what a run keeps on its own: states of nodes, leaders, clocks, log files |
//! | `end` | the closing operations and the checks, and the load again until operations work |
//! | `rounds` | repeating the final reads and the checks while effects are missing |
//! | `timers` | letting the timers of the system expire before the last of these |
//! | `confirmation` | the further reads that confirm a final state |
//! | `inspect` | the user's checks, and the logs and assertions of nodes |
//! | `commands` | reviews the placeholders of the user's commands before anything starts |
//! | `remote` | what a run creates and removes on other machines |
//!
//! Client programs start once all nodes serve and their disks are synced. With `--check-live`, the
//! caller checks the history during the run and ends the load at the first violation; nothing else
//! changes. The pods of a Kubernetes cluster are not started here: its `Platform` observes them, and
//! injects all faults.
//!
//! Each round of final reads is a note, from which `danso_record::notes::late` derives how the wait
//! ended, both for the run and for the judge. The results of checks, lines of logs and assertions
//! become notes too.

mod collect;
mod commands;
mod confirmation;
mod driver;
mod end;
mod first_operations;
mod inspect;
mod interpreter;
mod observe;
mod phases;
mod rehearsal;
mod remote;
mod resilience;
mod rounds;
mod stages;
mod timers;
mod workers;

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};

use danso_liveness::Obligations;
use danso_record::notes::late::{Backlog, Wait};
use danso_record::notes::{Phase, RunNote};
pub use danso_record::planned::CLOSING_TIMEOUT;
use danso_sandbox::network::{Network, Party};
use danso_sandbox::shell::Session;
use danso_sandbox::task;
use danso_vocab::{
    Call, Event, Generator, Name, NodeId, Note, Plan, Rng, Value, WorkerInfo, warning,
};

use self::end::Look;
pub use danso_liveness::MAX_LOOKS;

pub use self::end::{max_overtime, max_recovery_time};
use self::first_operations::FirstOperations;
use self::resilience::RetryPolicy;
use crate::cluster::inspect::Inspection;
use crate::cluster::inspect::assertions::Assertions;
use crate::cluster::{Cluster, SilentNodes};
use crate::record::progress::{Interrupt, Monitor};
use crate::record::recorder::{Observer, Recorder};
use crate::record::run_dir::RunDir;
use crate::record::undo::UndoLog;
use crate::recovery::RecoveryWatch;
use crate::schedule::LastFault;
use crate::target::parts::TargetParts;
use crate::target::{Connect, Member, Printed};

/// Creates the generator of a worker.
pub type Generators = Box<dyn Fn(WorkerInfo) -> Box<dyn Generator> + Send + Sync>;

/// Creates the closing generator of a worker, in a run that has made this many earlier closing phases.
pub type ClosingGenerators = Box<dyn Fn(WorkerInfo, u32) -> Box<dyn Generator> + Send + Sync>;

/// Performs pairs of operations. It blocks.
pub type PairLoad = Arc<dyn Fn(&mut dyn danso_vocab::driver::Driver) + Send + Sync>;

/// How a run waits for the late effects of its workload.
pub struct LateEffects {
    /// What workers do in each round after the first; `None` if all of these only confirm it.
    pub again: Option<Generators>,
    /// Checks the history that has been written so far. It may block.
    pub measure: Arc<dyn Fn() -> Result<Backlog, String> + Send + Sync>,
    /// The shortest pause between two rounds.
    pub pause: Duration,
    /// The wait before its first round.
    pub wait: Wait,
    /// Whether one more round follows at the deadline, to find effects that are repeated late.
    pub watches: bool,
}

/// What a run needs to find a mistake of its test in its first operations.
#[derive(Clone)]
pub struct Rehearsal {
    /// The operations of the load.
    pub kinds: Vec<Name>,
    /// Whether the history on the disk has a violation that no later operation can explain.
    pub is_violated: Arc<dyn Fn() -> bool + Send + Sync>,
    /// Whether the crash of a node ends the run.
    pub stops_at_crash: bool,
    /// The name of each operation, and the place in the test file that defines its request.
    pub places: Vec<(String, String)>,
}

/// Makes a call of the same kind as a given one for another key, with new values of a worker; `None` if
/// that key allows none.
pub type WithKey = Arc<dyn Fn(&Call, &Value, u32, &mut Rng) -> Option<Call> + Send + Sync>;

/// The id of the work that a call begins, such as a saga, from the call or else from its result. Calls
/// between services that have it belong to that operation.
pub type Identify = Arc<dyn Fn(&Call, Option<&Value>) -> Option<Value> + Send + Sync>;

/// What a run needs in addition to its plan.
pub struct Setup {
    /// It is left out if the plan has faults at explicit times or points.
    pub rehearsal: Option<Rehearsal>,
    /// Whether the history says which fractions and large integers were numbers, and which were texts.
    pub records_spellings: bool,
    /// The definition of the system under test.
    pub target: Arc<TargetParts>,
    /// The network, already open.
    pub network: Arc<dyn Network>,
    /// The run folder.
    pub run_dir: RunDir,
    /// The danso binary, for bundled nodes.
    pub exe: PathBuf,
    /// Creates the clients; `None` uses the target's own clients.
    pub connect: Option<Connect>,
    /// The calls that clients must be able to perform.
    pub expected_calls: Arc<[crate::target::ExpectedCall]>,
    /// What workers do during the load.
    pub load: Generators,
    /// It takes the place of `load` and of the schedule.
    pub pairs: Option<PairLoad>,
    /// What the system must show after each fault.
    pub obligations: Obligations,
    /// Without it, a key is retried after healing only if the load chooses it again.
    pub with_key: Option<WithKey>,
    /// `None` if no operation has work that continues under an id.
    pub identify: Option<Identify>,
    /// What workers do after all faults are healed.
    pub closing: ClosingGenerators,
    /// How long the closing operations may take beyond their own timeouts.
    pub closing_timeout: Duration,
    /// Whether they wait for effects up to a bound of their own, so that they must begin right after healing.
    pub closing_has_own_wait: bool,
    /// How to wait for late effects; `None` runs the closing operations once.
    pub late: Option<LateEffects>,
    /// The checks, and what to look for in the logs and assertions of nodes.
    pub inspection: Arc<Inspection>,
    /// Operations without side effects.
    pub reads: BTreeSet<Name>,
    /// How to end it early.
    pub interrupt: Interrupt,
    /// Is called with every event as it is recorded.
    pub observer: Option<Observer>,
    /// How to end the load early, as if its time were up: the later phases run as usual.
    pub stop_load: Interrupt,
    /// The load continues after its time until this many operations have succeeded.
    pub load_ops: u64,
    /// Receives the progress of the run, for display.
    pub monitor: Arc<Monitor>,
}

/// The facts about a run that are not in its history.
#[derive(Clone, Debug)]
pub struct RunStats {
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
    /// A command of the test cannot be filled in; nothing was started.
    #[error("{0}")]
    Command(String),
    /// A client did not start, or does not fit the workload; the load has not begun.
    #[error("{0}")]
    Client(String),
    /// The run folder cannot be written.
    #[error("{path}: {error}")]
    Folder {
        /// The file.
        path: PathBuf,
        /// The error.
        error: std::io::Error,
    },
    /// The history could not be written to its end.
    #[error("the end of the history could not be written: {0}; the earlier events are intact")]
    Recording(std::io::Error),
    /// danso has a bug.
    #[error("danso itself failed: {0}; please report this")]
    Internal(String),
}

/// Runs `plan`. Blocks until everything it started has ended.
///
/// # Errors
/// See [`RunError`]. The events recorded until then are in the run folder.
pub fn run(plan: &Plan, mut setup: Setup) -> Result<RunStats, RunError> {
    let folder = |path: PathBuf| move |error| RunError::Folder { path, error };
    danso_sandbox::process::raise_file_limit().map_err(|error| {
        RunError::Start(format!("the limit of open files cannot be raised: {error}"))
    })?;
    let run_dir = setup.run_dir.clone();
    let undo = UndoLog::create(&run_dir.undo()).map_err(folder(run_dir.undo()))?;
    for node in NodeId::all(plan.target.nodes()) {
        std::fs::create_dir_all(run_dir.node(node)).map_err(folder(run_dir.node(node)))?;
    }
    let monitor = danso_liveness::Monitor::new(setup.obligations.clone());
    let recorder = Recorder::create(&run_dir.history(), monitor, setup.interrupt.clone())
        .map_err(folder(run_dir.history()))?;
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
    let mut cluster = Cluster::new(target, members, network, run_dir).map_err(internal)?;
    cluster.rules = plan.rules;
    let mut warnings = commands::review(&cluster, &plan.schedule, &setup.inspection.checks)
        .map_err(RunError::Command)?;
    let runtimes = [Party::Control, Party::Clients].map(|party| setup.network.runtime(party).id());
    let env = cluster.proxy_exceptions(&[Party::Control, Party::Clients], &Vec::new());
    let _commands = Session::new(&setup.exe, runtimes, env);
    warnings.extend(cluster.prepare(&plan.schedule).map_err(|e| RunError::Start(e.to_string()))?);
    warnings.extend(setup.target.warnings.iter().map(|text| warning::note(text)));
    warnings.extend(
        cluster.prepare_points(plan, setup.pairs.is_some(), &recorder).map_err(RunError::Start)?,
    );
    if setup.inspection.assertions {
        cluster.assertions.insert(Assertions::new(recorder.clone())).follow().map_err(internal)?;
    }
    let cluster = Arc::new(cluster);
    let control = setup.network.runtime(Party::Control);
    let retry_policy =
        Arc::new(RetryPolicy::new(plan.load.resilience.clone(), plan.target.nodes()));
    let undo = Arc::new(undo);
    let plan = plan.clone();
    let (set_up, last_fault) = (AtomicBool::new(false), LastFault::default());
    let recovery_watch = Arc::new(RecoveryWatch::new(recorder.clone()));
    let controller = Controller {
        plan,
        setup,
        cluster,
        recorder,
        undo,
        retry_policy,
        set_up,
        last_fault,
        recovery_watch,
        look: Mutex::new(Look::first()),
        first_operations: Arc::default(),
        silent_nodes: Mutex::default(),
    };
    // The controller's sockets belong to the control party, so it runs on that party's runtime.
    let (notify, notifications) = mpsc::channel();
    control.spawn(task::boxed(async move {
        let result = controller.run(warnings).await;
        let result = match controller.recorder.finish() {
            Err(error) if result.is_ok() => Err(RunError::Recording(error)),
            _ => result,
        };
        drop(controller);
        // The receiver waits below; it cannot be gone.
        let _ = notify.send(result);
    }));
    notifications.recv().map_err(|_| RunError::Internal("the controller panicked".to_owned()))?
}

fn members(plan: &Plan, setup: &Setup) -> Vec<Member> {
    let all = NodeId::all(plan.target.nodes());
    let options = Arc::new(plan.target.options.clone());
    let member = |(id, seed): (&NodeId, &u64)| Member {
        id: *id,
        all: all.clone(),
        data: setup.run_dir.data(*id),
        conf: setup.run_dir.node(*id).join("conf"),
        printed: Printed::new(setup.run_dir.node(*id)),
        seed: *seed,
        exe: setup.exe.clone(),
        options: options.clone(),
        reports_assertions: plan.inspection.assertions,
        network: setup.network.clone(),
    };
    all.iter().zip(&plan.target.seeds).map(member).collect()
}

/// Performs the phases of one run.
struct Controller {
    plan: Plan,
    setup: Setup,
    cluster: Arc<Cluster>,
    recorder: Arc<Recorder>,
    undo: Arc<UndoLog>,
    retry_policy: Arc<RetryPolicy>,
    /// Whether the target's setup was started.
    set_up: AtomicBool,
    last_fault: LastFault,
    recovery_watch: Arc<RecoveryWatch>,
    look: Mutex<Look>,
    /// The first operations of the load, while they are watched.
    first_operations: Arc<Mutex<Option<FirstOperations>>>,
    /// The nodes whose stacks are taken at the end.
    silent_nodes: Mutex<SilentNodes>,
}

impl Controller {
    /// Announces a phase in the log, the display and the history.
    fn phase(&self, phase: Phase) {
        let name = phase.word();
        tracing::info!("phase {name}");
        self.setup.monitor.enter(name);
        self.note(RunNote::Phase(phase).note());
    }

    fn note(&self, note: Note) {
        self.recorder.record(&Event::Note(note));
    }
}

//! [`ProcessManager`]: starts all nodes of a run through their supervisors and tracks their state.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Child, ExitStatus};
use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use danso_vocab::NodeId;
use nix::unistd::Pid;
use tokio::sync::{broadcast, watch};

use super::event::EventReceiver;
use super::isolation::{self, Isolation};
use super::launch_spec::LaunchSpec;
use super::node_events::{Listener, NodeEventKind, NodeEvents};
use super::output::{Diversion, LogFile, LogLine, Tail, pump};
use super::spawn::{Spawner, Supervisor};
use super::stacks::{self, ProcessStacks};
use super::state::{ExitHandler, NodeProcess};
use super::{exec, mark};
use crate::network::Destinations;
use crate::remote::Remote;
use crate::task::{self, lock};
use crate::{Unavailable, procfs};

mod control;

/// How long it may take until all processes of a killed node are gone.
const KILL_TIMEOUT: Duration = Duration::from_secs(5);

/// A node that runs, is paused, or is about to start.
struct Running {
    supervisor: Pid,
    receiver: Arc<EventReceiver>,
    state: Arc<Mutex<NodeProcess>>,
    /// Set once all its processes are gone: how its main process ended.
    gone: watch::Receiver<Option<ExitStatus>>,
    /// Set when the node is ended on purpose.
    expected: Arc<Mutex<bool>>,
    /// Whether it was paused.
    paused: bool,
    stderr: Tail,
    diversion: Diversion,
    /// What lets commands enter it, if it has an image.
    entry: Option<std::fs::File>,
}

impl Running {
    fn is_gone(&self) -> bool {
        self.gone.borrow().is_some()
    }

    /// Its main process; before that is started, the process that will start it.
    fn pid(&self) -> Pid {
        let state = lock(&self.state);
        state.main.or(state.init).unwrap_or(self.supervisor)
    }

    fn processes(&self) -> Vec<Pid> {
        lock(&self.state).init.map(procfs::below).unwrap_or_default()
    }
}

/// Wraps an output of a node, `stdout` or `stderr`, to see all that is read from it.
type OutputTap = Box<dyn Fn(NodeId, &str, Pipe) -> Pipe + Send + Sync>;
type Pipe = Box<dyn io::Read + Send>;

/// Starts, watches, pauses and kills the processes of a run.
pub struct ProcessManager {
    exe: PathBuf,
    spawner: Spawner,
    isolation: OnceLock<(Isolation, Option<Unavailable>)>,
    /// The machines of the nodes' own processes, if the local processes only represent them.
    remote: Option<Arc<dyn Remote>>,
    running: Mutex<BTreeMap<NodeId, Running>>,
    events: NodeEvents,
    lines: broadcast::Sender<LogLine>,
    tap: Mutex<Option<OutputTap>>,
    /// The instant from which the times of lines are measured.
    time_base: OnceLock<Instant>,
}

impl ProcessManager {
    /// Creates a manager without processes. `exe` is the danso binary, which also runs the
    /// supervisors. The best available isolation is determined at the first start.
    ///
    /// # Errors
    /// If the thread cannot be created.
    pub fn new(exe: PathBuf) -> io::Result<ProcessManager> {
        Ok(ProcessManager {
            spawner: Spawner::new(exe.clone())?,
            exe,
            isolation: OnceLock::new(),
            remote: None,
            running: Mutex::default(),
            events: NodeEvents::default(),
            lines: broadcast::Sender::new(1024),
            tap: Mutex::default(),
            time_base: OnceLock::new(),
        })
    }

    /// A manager that uses this isolation, even if a better one is available.
    ///
    /// # Errors
    /// If the thread cannot be created.
    pub fn with(exe: PathBuf, isolation: Isolation) -> io::Result<ProcessManager> {
        let manager = ProcessManager::new(exe)?;
        manager.isolation.get_or_init(|| (isolation, None));
        Ok(manager)
    }

    /// Lets it manage nodes on these other machines.
    #[must_use]
    pub fn elsewhere(mut self, remote: Option<Arc<dyn Remote>>) -> ProcessManager {
        self.remote = remote;
        self
    }

    /// The isolation that keeps nodes' processes together, and why no better one is available.
    ///
    /// # Errors
    /// If that cannot be determined.
    pub fn isolation(&self) -> io::Result<(Isolation, Option<Unavailable>)> {
        if let Some(known) = self.isolation.get() {
            return Ok(known.clone());
        }
        let found = isolation::probe(&self.exe)?;
        if let Some(unavailable) = &found.1 {
            tracing::info!(%unavailable, "no PID namespaces");
        }
        Ok(self.isolation.get_or_init(|| found).clone())
    }

    /// For each node that has a supervisor, the process that answers its stopped calls; `None` until its
    /// program has started.
    pub fn interceptors(&self) -> Vec<(NodeId, Option<Pid>)> {
        let mut found = Vec::new();
        for (node, running) in lock(&self.running).iter().filter(|(_, it)| !it.is_gone()) {
            let state = lock(&running.state);
            found.push((*node, if state.started { state.init } else { None }));
        }
        found
    }

    /// Whether `node` is paused.
    pub fn has_paused(&self, node: NodeId) -> bool {
        lock(&self.running).get(&node).is_some_and(|it| it.paused && !it.is_gone())
    }

    /// Reports all further events of nodes to `listener`, which replaces the previous one.
    pub fn listen(&self, listener: Option<Listener>) {
        self.events.listen(listener);
    }

    /// What nodes with [`LaunchSpec::reports_connections`] have reported since the last call.
    pub fn take_destinations(&self) -> Destinations {
        self.events.take_destinations()
    }

    /// Reports an event of a node whose processes are not danso's own.
    pub fn report(&self, node: NodeId, what: NodeEventKind) {
        self.events.hold().report(node, what);
    }

    /// Passes on a line that such a node has printed.
    pub fn forward_line(&self, line: LogLine) {
        // No listener is not an error.
        let _ = self.lines.send(line);
    }

    /// Called before all nodes are stopped for good: their end is not reported as an event.
    pub fn close(&self) {
        self.events.close();
    }

    /// Passes the outputs of all later starts through `tap`, which misses nothing, unlike a slow
    /// subscriber of [`ProcessManager::lines`].
    pub fn tap(&self, tap: OutputTap) {
        *lock(&self.tap) = Some(tap);
    }

    /// Stores the time of each line that the nodes print in later starts, measured from `base`.
    pub fn time_lines(&self, base: Instant) {
        self.time_base.get_or_init(|| base);
    }

    /// Subscribes to everything nodes print from now on.
    pub fn lines(&self) -> broadcast::Receiver<LogLine> {
        self.lines.subscribe()
    }

    /// Starts `node` and returns the pid of its main process once it runs, or of its init process
    /// if the start is delayed. Its output goes to `logs`. Takes a few milliseconds.
    ///
    /// # Errors
    /// If it runs already or cannot be started.
    pub fn start(&self, node: NodeId, mut spec: LaunchSpec, logs: &Path) -> io::Result<Pid> {
        if self.pid(node).is_some() {
            return Err(io::Error::other(format!("{node} runs already")));
        }
        let isolation = match self.isolation()?.0 {
            // That namespace maps only the controller's own user id.
            Isolation::UserNamespace if spec.user.is_some() => Isolation::Tree,
            isolation => isolation,
        };
        let marked = format!("{}-{node}", mark::ours());
        spec.env.push((mark::VARIABLE.to_owned(), marked.clone()));
        let points = spec.points.as_ref().map(|points| points.duplicate_socket()).transpose()?;
        let with_image = spec.root.is_some().then(|| spec.clone());
        let Supervisor { mut child, receiver } = self.spawner.spawn(spec, isolation)?;
        let mut state = NodeProcess::default();
        let entry = state.receive_start(node, &receiver).and_then(|()| {
            let with_image = state.init.zip(with_image);
            with_image.map(|(init, spec)| exec::announce(init, spec, logs)).transpose()
        });
        let entry = match entry {
            Ok(entry) => entry,
            Err(error) => {
                receiver.request_kill();
                wait_for_exit(&mut child)?;
                return Err(error);
            }
        };
        // Locked until the start is reported, because the node may end before that.
        let mut reporter = self.events.hold();
        let started = state.started;
        let (report, gone) = watch::channel(None);
        let running = Running {
            supervisor: Pid::from_raw(child.id().cast_signed()),
            receiver: Arc::new(receiver),
            state: Arc::new(Mutex::new(state)),
            gone,
            expected: Arc::default(),
            paused: false,
            stderr: Tail::default(),
            diversion: Diversion::default(),
            entry,
        };
        let pid = running.pid();
        let pumps = self.pump(node, &mut child, logs, &running)?;
        let end = ExitHandler {
            node,
            marked,
            isolation,
            child,
            receiver: running.receiver.clone(),
            state: running.state.clone(),
            expected: running.expected.clone(),
            stderr: running.stderr.clone(),
            pumps,
            points,
            events: self.events.clone(),
        };
        task::spawn_thread(format!("{node}-wait"), move || end.wait(&report))?;
        lock(&self.running).insert(node, running);
        if started {
            reporter.report(node, NodeEventKind::Up);
        }
        Ok(pid)
    }

    /// Starts the threads that copy a child's output.
    fn pump(
        &self,
        node: NodeId,
        child: &mut Child,
        logs: &Path,
        running: &Running,
    ) -> io::Result<Vec<std::thread::JoinHandle<()>>> {
        let mut pumps = Vec::new();
        let err = child.stderr.take().map(|pipe| Box::new(running.diversion.wrap(pipe)) as Pipe);
        let out = child.stdout.take().map(|pipe| Box::new(running.diversion.wrap(pipe)) as Pipe);
        let outputs = [("stderr", err, running.stderr.clone()), ("stdout", out, Tail::default())];
        for (name, pipe, tail) in outputs {
            let Some(mut pipe) = pipe else { continue };
            if let Some(tap) = &*lock(&self.tap) {
                pipe = tap(node, name, pipe);
            }
            let path = logs.join(format!("{name}.log"));
            let file = Mutex::new(LogFile::open(&path, self.time_base.get().copied())?);
            let lines = self.lines.clone();
            pumps.push(task::spawn_thread(format!("{node}-{name}"), move || {
                pump(pipe, &file, &tail, |text| {
                    // No listener is not an error.
                    let _ = lines.send(LogLine { node, text: text.to_owned() });
                });
            })?);
        }
        Ok(pumps)
    }

    /// Applies `of` to `node`, if it runs.
    fn running<T>(&self, node: NodeId, of: impl FnOnce(&Running) -> T) -> Option<T> {
        let running = lock(&self.running);
        running.get(&node).filter(|r| !r.is_gone()).map(of)
    }

    /// The pid of `node`'s main process, if it runs; if its start is delayed, the pid of the
    /// process that will start it.
    pub fn pid(&self, node: NodeId) -> Option<Pid> {
        self.running(node, Running::pid)
    }

    /// The pids of all processes of `node`; none if it does not run.
    pub fn processes(&self, node: NodeId) -> Vec<Pid> {
        self.running(node, Running::processes).unwrap_or_default()
    }

    /// The process that started `node` and whose own limits are never changed, if it runs.
    pub(super) fn init(&self, node: NodeId) -> Option<Pid> {
        self.running(node, |r| lock(&r.state).init).flatten()
    }

    /// Whether the start of `node` is under way and its program has not been started yet.
    pub fn is_delayed(&self, node: NodeId) -> bool {
        // The supervisor's message about it may not have arrived yet.
        self.running(node, |r| !lock(&r.state).started && r.processes().is_empty()).unwrap_or(false)
    }

    /// From now on, nothing that the running nodes print reaches their files, the tap or a subscriber.
    pub fn divert_output(&self) {
        for running in lock(&self.running).values() {
            running.diversion.start();
        }
    }

    /// The stacks of the processes of `node`, whose output must be diverted. That may end them.
    pub async fn take_stacks(&self, node: NodeId) -> Vec<ProcessStacks> {
        let running = self.running(node, |running| {
            *lock(&running.expected) = true;
            (running.processes(), running.diversion.clone())
        });
        match running {
            Some((processes, output)) => stacks::take(&processes, &output).await,
            None => Vec::new(),
        }
    }

    /// The last lines `node` printed to stderr since its last start.
    pub fn stderr(&self, node: NodeId) -> String {
        lock(&self.running).get(&node).map(|p| p.stderr.text()).unwrap_or_default()
    }
}

/// Waits until a supervisor has ended everything it started, and itself; kills it after
/// [`KILL_TIMEOUT`].
fn wait_for_exit(child: &mut Child) -> io::Result<()> {
    let deadline = Instant::now() + KILL_TIMEOUT;
    while child.try_wait()?.is_none() {
        if Instant::now() > deadline {
            child.kill()?;
        }
        std::thread::sleep(Duration::from_millis(1));
    }
    Ok(())
}

impl Drop for ProcessManager {
    fn drop(&mut self) {
        for process in lock(&self.running).values() {
            *lock(&process.expected) = true;
            process.receiver.request_kill();
        }
    }
}

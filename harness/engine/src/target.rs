//! [`Target`]: the definition of one kind of system; [`Client`]: one connection to it.
//!
//! | module | content |
//! | --- | --- |
//! | [`parts`] | a target as the engine uses it |
//! | `member`, [`roles`] | a node as its target sees it; which service each node is |
//! | [`template`], [`secret`], [`names`] | the syntax of placeholders, and their values |
//! | [`script`], [`action`] | the user's commands and administrative actions |
//! | [`remote`], [`platform`] | nodes on other machines; nodes that another system runs |
//! | `need`, [`capabilities`] | what faults need; what machine, network and target allow |
//! | [`deadline`], `startup`, [`refusal`] | the timeouts and answers of clients |
//! | `worker` | what a client knows of its worker |

pub mod action;
#[doc(hidden)]
pub mod answer;
pub mod capabilities;
pub mod deadline;
mod member;
pub mod names;
pub(crate) mod need;
pub mod parts;
pub mod platform;
pub mod refusal;
pub mod remote;
pub mod roles;
pub mod script;
pub mod secret;
pub(crate) mod startup;
pub mod template;
#[doc(hidden)]
pub mod worker;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

pub use danso_sandbox::command::NodeCommand;
use danso_sandbox::container::{Container, Job};
use danso_sandbox::network::Party;
pub use danso_sandbox::task::Fut;
use danso_vocab::{Call, NodeId, Outcome, Process, Value};
use nix::sys::signal::Signal;

use self::action::Action;
pub use self::member::{Member, Printed};
use self::platform::Platform;
use self::remote::Hosts;
pub use self::startup::{ExpectedCall, Startup};

/// Runs one node with the arguments of its command line until it is asked to stop.
pub type RunNode = fn(Vec<String>) -> Result<(), NodeError>;

/// Why a node did not start, or why it ended; one line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeError {
    /// Its command line is wrong.
    Usage(String),
    /// Anything else.
    Failed(String),
}

impl From<String> for NodeError {
    fn from(message: String) -> NodeError {
        NodeError::Failed(message)
    }
}

/// Defines how to start, reach and query one kind of system. Implementations hold no running state:
/// the engine supervises the processes, the network carries the packets.
pub trait Target: Send + Sync {
    /// The registered name.
    fn name(&self) -> &str;

    /// The ports each node listens on. Every node uses the same ports on its own address.
    fn ports(&self) -> &[u16];

    /// The process to run as `node`; `None` if danso does not start one.
    ///
    /// # Errors
    /// If the command cannot be built: a missing binary, an invalid option. One line, with the fix.
    fn command(&self, node: &Member) -> Result<Option<NodeCommand>, String>;

    /// Checks that this machine has everything the target needs, such as a program. Called before
    /// anything is started.
    ///
    /// # Errors
    /// One line: what is missing, and the fix.
    fn fits(&self) -> Result<(), String> {
        Ok(())
    }

    /// Whether danso starts its processes. If not, [`Target::command`] is `None` for all nodes.
    fn starts(&self) -> bool {
        true
    }

    /// Whether its nodes are expected to contact each other, so that a network fault between them
    /// that affected no packet is suspicious. `false` is a promise: they know no other node, or
    /// contact it only at the address [`Member::peer`] returns.
    fn expects_peer_traffic(&self) -> bool {
        true
    }

    /// The machines its nodes run on, if they do not run on this one.
    fn hosts(&self) -> Option<Arc<dyn Hosts>> {
        None
    }

    /// What runs its nodes and injects faults into them, if danso does not.
    fn platform(&self) -> Option<Arc<dyn Platform>> {
        None
    }

    /// Files to write for `node` before each of its starts: paths below [`Member::conf`], and their
    /// contents.
    ///
    /// # Errors
    /// If the files cannot be built. One line, with the fix.
    fn files(&self, node: &Member) -> Result<Vec<(PathBuf, String)>, String> {
        let _ = node;
        Ok(Vec::new())
    }

    /// The role of each node, in order, such as `db`; empty if all nodes are alike. Faults can
    /// select nodes by it, and it is a host name of the node.
    fn roles(&self) -> Vec<String> {
        Vec::new()
    }

    /// After how long `node` is started again if it exits on its own. With `None`, it stays down
    /// and its exit is an anomaly.
    fn restart_delay(&self, node: NodeId) -> Option<Duration> {
        let _ = node;
        None
    }

    /// The order in which nodes start: a stage begins when all nodes of the previous one are ready.
    fn stages(&self, nodes: &[NodeId]) -> Vec<Vec<NodeId>> {
        vec![nodes.to_vec()]
    }

    /// How long a node may take to become ready.
    fn ready_timeout(&self) -> Duration {
        self.patience()
    }

    /// How long this node may take to become ready, if that differs between nodes.
    fn node_ready_timeout(&self, node: NodeId) -> Duration {
        self.patience_of(node)
    }

    /// The former name of [`Target::ready_timeout`]. Implement either; call that one.
    fn patience(&self) -> Duration {
        Duration::from_secs(15)
    }

    /// The former name of [`Target::node_ready_timeout`]. Implement either; call that one.
    fn patience_of(&self, node: NodeId) -> Duration {
        let _ = node;
        self.ready_timeout()
    }

    /// After how long without messages other nodes replace a node or continue without it, if that
    /// is known. Automatically drawn faults last longer than that.
    fn failure_timeout(&self) -> Option<Duration> {
        None
    }

    /// How to stop a node.
    fn farewell(&self) -> StopPolicy {
        StopPolicy::default()
    }

    /// How to stop this node, if that differs between nodes.
    fn stop_policy(&self, node: NodeId) -> StopPolicy {
        let _ = node;
        self.farewell()
    }

    /// How long a fault that stops this node waits before it kills it, if the target has a time for
    /// that. The default of [`StopPolicy`] is only meant for the end of a run.
    fn grace_period(&self, node: NodeId) -> Option<Duration> {
        Some(self.stop_policy(node).grace).filter(|grace| *grace != StopPolicy::default().grace)
    }

    /// `Some` gives each node a `/tmp`, `/dev/shm` and `/run` of its own, in which only the run
    /// folder and these folders are shared. The target's own code and its clients then cannot open
    /// files or sockets that nodes create there, so the default is `None`.
    fn private_tmp(&self) -> Option<Vec<PathBuf>> {
        None
    }

    /// What `{name}` stands for in a command of a custom fault that affects `node`; `None` if it is
    /// not a name of this target.
    fn placeholder(&self, name: &str, node: &Member) -> Option<String> {
        let port = *self.ports().first()?;
        Some(match names::value(name, node, Party::Control, &|_| port)? {
            Value::Str(text) => text,
            value => value.to_string(),
        })
    }

    /// Prepares the system once all nodes are ready, before the load. Called from
    /// [`Party::Control`].
    fn setup<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Result<(), String>> {
        let _ = nodes;
        Box::pin(async { Ok(()) })
    }

    /// Prepares clients for a system that runs already and may have data of earlier runs. Called
    /// after [`Target::setup`] if [`Target::starts`] is false. `probe` reads the object of the
    /// workload, if the workload has a single object without a key. The result is recorded.
    ///
    /// # Errors
    /// If `probe` gets no answer.
    fn opening<'a>(
        &'a self,
        probe: Option<&'a Call>,
    ) -> Fut<'a, Result<BTreeMap<String, Value>, String>> {
        let _ = probe;
        Box::pin(async { Ok(BTreeMap::new()) })
    }

    /// Cleans up before the nodes are stopped, if [`Target::setup`] was started. Called from
    /// [`Party::Control`].
    fn teardown<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Result<(), String>> {
        let _ = nodes;
        Box::pin(async { Ok(()) })
    }

    /// Files worth keeping that a node writes in addition to its output: glob patterns.
    fn logs(&self, node: &Member) -> Vec<String> {
        let _ = node;
        Vec::new()
    }

    /// Checks once whether `node` is ready. Called from [`Party::Control`] until it succeeds.
    fn ready<'a>(&'a self, node: &'a Member) -> Fut<'a, Result<(), String>>;

    /// The current leaders, as reported by the nodes themselves. Called from [`Party::Control`].
    fn primaries<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Vec<NodeId>>;

    /// Asks one node whether it leads; the error is its answer otherwise. If this is `Some` for any
    /// node, the engine uses it in place of [`Target::primaries`], and a node that does not answer
    /// does not delay the others. Called from [`Party::Control`].
    fn is_primary<'a>(&'a self, node: &'a Member) -> Option<Fut<'a, Result<(), String>>> {
        let _ = node;
        None
    }

    /// The actions on a running node other than starting and killing it: names for
    /// [`Target::hook`], such as `leave` and `join`.
    fn hooks(&self) -> &'static [&'static str] {
        &[]
    }

    /// Performs one of [`Target::hooks`] on `node` and describes the result. Called from
    /// [`Party::Control`].
    fn hook<'a>(
        &'a self,
        hook: &'a str,
        _node: &'a Member,
        _all: &'a [Member],
    ) -> Fut<'a, Result<String, String>> {
        Box::pin(async move { Err(format!("{} has no hook `{hook}`", self.name())) })
    }

    /// The administrative actions that its test file declares.
    #[doc(hidden)]
    fn actions(&self) -> &[Action] {
        &[]
    }

    /// The versions of its program in the order of upgrades; nodes begin with the first. Empty if it
    /// names none.
    #[doc(hidden)]
    fn versions(&self) -> Vec<Version> {
        Vec::new()
    }

    /// Problems with its description that do not prevent a run.
    #[doc(hidden)]
    fn warnings(&self) -> &[String] {
        &[]
    }

    /// Whether any node or job runs from a container image.
    #[doc(hidden)]
    fn has_images(&self) -> bool {
        false
    }

    /// Unpacks its images, before the run.
    ///
    /// # Errors
    /// One line: which image cannot be used, and why.
    #[doc(hidden)]
    fn load_images(&self, progress: &dyn Fn(&str)) -> Result<(), String> {
        let _ = progress;
        Ok(())
    }

    /// The image in which [`Target::command`] of `node` runs, if any.
    ///
    /// # Errors
    /// If it is not loaded.
    #[doc(hidden)]
    fn container(&self, node: &Member) -> Result<Option<Container>, String> {
        let _ = node;
        Ok(None)
    }

    /// The jobs that run, in this order, before the stage at this position of [`Target::stages`], or
    /// after the last one. `first` is the first node.
    ///
    /// # Errors
    /// As [`Target::command`].
    #[doc(hidden)]
    fn jobs(&self, stage: usize, first: &Member) -> Result<Vec<Job>, String> {
        let _ = (stage, first);
        Ok(Vec::new())
    }

    /// The host names of `node` besides those that follow from its role.
    #[doc(hidden)]
    fn host_names(&self, node: NodeId) -> Vec<String> {
        let _ = node;
        Vec::new()
    }

    /// Ports of `localhost`, and the ports of `node` to which they lead.
    #[doc(hidden)]
    fn published(&self, node: NodeId) -> Vec<(u16, u16)> {
        let _ = node;
        Vec::new()
    }

    /// Whether clients send requests to `node`. [`Target::connect`] is called only for such nodes.
    fn has_clients(&self, node: NodeId) -> bool {
        let _ = node;
        true
    }

    /// A client for `process` that contacts `node` first. Cheap and without I/O: the first call
    /// opens the connection. Runs on the runtime of [`Party::Clients`].
    fn connect(&self, nodes: &[Member], node: NodeId, process: Process) -> Box<dyn Client>;
}

/// A version of the program of a target.
#[doc(hidden)]
#[derive(Clone)]
pub struct Version {
    /// Its name in the test file.
    pub name: String,
    /// The nodes that can run it.
    pub nodes: Vec<NodeId>,
    /// Whether the system supports returning from it to the previous one.
    pub reversible: bool,
    /// Supplies the command, the files and the readiness probe of a node that runs it.
    pub target: Arc<dyn Target>,
}

impl Version {
    /// The name of the version with which nodes begin, besides its own.
    pub const FIRST: &str = "first";
    /// The name of the version after a node's current one.
    pub const NEXT: &str = "next";
}

impl std::fmt::Debug for Version {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.write_str(&self.name)
    }
}

/// [`Target::primaries`] for a target that implements [`Target::is_primary`].
pub fn probed_primaries<'a>(target: &'a dyn Target, nodes: &'a [Member]) -> Fut<'a, Vec<NodeId>> {
    let probe = move |node: &'a Member| async move {
        target.is_primary(node)?.await.ok().map(|()| node.id)
    };
    let answers = futures_util::future::join_all(nodes.iter().map(probe));
    Box::pin(async { answers.await.into_iter().flatten().collect() })
}

/// One connection, one call at a time. It cannot return an error: a table next to the
/// implementation decides between `fail` and `info`, and everything that is not in the table is
/// `info`.
pub trait Client: Send {
    /// Performs a call and waits for its outcome. The engine drops the future when the operation's
    /// timeout expires and records `info`.
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome>;

    /// Starts what the client needs for calls, such as a program, unless it is running. Returns
    /// `None` if the client can answer at once. Called before the load and before each call, so
    /// that the time for starting does not count against the timeout of an operation.
    fn startup(&mut self) -> Option<Startup> {
        None
    }

    /// [`Client::startup`] before this call, for a client that needs different things for different
    /// calls.
    fn startup_for(&mut self, call: &Call) -> Option<Startup> {
        let _ = call;
        self.startup()
    }

    /// Starts the client before the load, within `limit`, and verifies that it can perform these
    /// calls. An error ends the run.
    #[doc(hidden)]
    fn prepare<'a>(
        &'a mut self,
        calls: &'a [ExpectedCall],
        limit: Duration,
    ) -> Fut<'a, Result<(), String>> {
        let _ = (calls, limit);
        Box::pin(async { Ok(()) })
    }

    /// Its answer to a request for its next operation, within `limit`; nil if it leaves that to the workload.
    /// An error ends the run.
    #[doc(hidden)]
    fn choose<'a>(
        &'a mut self,
        request: &'a Call,
        limit: Duration,
    ) -> Fut<'a, Result<Value, String>> {
        let _ = (request, limit);
        Box::pin(async { Ok(Value::Nil) })
    }

    /// Whether it also serves `process`, which replaces its own after an `info`. If not, it is
    /// dropped.
    #[doc(hidden)]
    fn continue_as(&mut self, process: Process) -> bool {
        let _ = process;
        false
    }

    /// Ends the program that it shares with other clients, so that the next call starts a new one. The
    /// client is dropped next.
    #[doc(hidden)]
    fn end_shared_program(&mut self) {}

    /// The node that will get this call, which the history records. Checkers of replicas rely on
    /// it, so a client that may contact other nodes than its own should implement this.
    fn destination(&self, call: &Call) -> Destination {
        let _ = call;
        Destination::Home
    }

    /// The node that gave the last answer to this call, for a client that follows redirections and
    /// whose [`Client::destination`] is therefore unknown. Called once after each call, also after
    /// one that timed out or never reached the client. The history records it for reports;
    /// checkers do not use it.
    fn answered_by(&mut self, call: &Call) -> Option<NodeId> {
        let _ = call;
        None
    }
}

/// The node to which a client sends a call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Destination {
    /// The node for which the client was created.
    Home,
    /// This node.
    Node(NodeId),
    /// This node, which also gets every retry of the call.
    Always(NodeId),
    /// It is not known in advance, as when the client first has to find the primary.
    Unknown,
}

/// Creates clients in place of [`Target::connect`].
pub type Connect = Arc<dyn Fn(&[Member], NodeId, Process) -> Box<dyn Client> + Send + Sync>;

/// How to stop a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StopPolicy {
    /// The signal sent to all its processes.
    pub signal: Signal,
    /// How long it may take at the end of a run before it is killed.
    pub grace: Duration,
}

impl Default for StopPolicy {
    fn default() -> Self {
        StopPolicy { signal: Signal::SIGTERM, grace: Duration::from_millis(700) }
    }
}

/// The former name of [`StopPolicy`].
#[deprecated(note = "renamed to `StopPolicy`")]
pub type Farewell = StopPolicy;

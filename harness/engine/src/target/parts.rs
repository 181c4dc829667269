//! [`TargetParts`]: a target as the engine uses it.
//!
//! No field and no method has a default, so a kind of target that lacks one does not compile. A kind
//! that builds on another replaces some fields with [`TargetParts::wrap`], and keeps all others.
//! `adapter` derives the parts from the public trait [`Target`](super::Target). Probes and
//! commands are called from `Party::Control`.

mod adapter;

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use danso_sandbox::container::Container;
use danso_sandbox::container::shared::SharedMount;
use danso_vocab::point::CLIENTS;
use danso_vocab::{Call, NodeId, Process, Value};

use super::action::Action;
use super::platform::Platform;
use super::remote::Hosts;
use super::script::CommandTemplate;
use super::{Client, Fut, Member, NodeCommand, StopPolicy};

/// How to start, reach and query a system.
#[derive(Clone)]
pub struct TargetParts {
    /// Where its nodes run.
    pub placement: Placement,
    /// The ports on which nodes listen.
    pub ports: Vec<u16>,
    /// The role of each node; empty if all nodes are alike.
    pub roles: Vec<String>,
    /// Whether a network fault between nodes that affected no packet is suspicious. `false` is a
    /// promise: they know no other node, or contact it only at the address [`Member::peer`] returns.
    pub expects_peer_traffic: bool,
    /// After how long without messages other nodes continue without a node, if that is known.
    pub failure_timeout: Option<Duration>,
    /// `Some` gives each node its own temporary folders, in which only these folders are shared.
    pub private_tmp: Option<Vec<PathBuf>>,
    /// What its nodes need on this machine.
    pub requirements: Vec<Requirement>,
    /// The process of each node.
    pub program: Arc<dyn Program>,
    /// The files that this process reads.
    pub config: Arc<dyn ConfigFiles>,
    /// Its container images, if any node or job has one.
    pub images: Option<Arc<dyn Images>>,
    /// The mounts that its nodes and jobs should share, but of which each has a copy.
    pub shared_mounts: Vec<SharedMount>,
    /// The programs that run once while its nodes start.
    pub jobs: Option<Arc<dyn Jobs>>,
    /// How its nodes are started, stopped and named.
    pub nodes: Arc<dyn NodeSettings>,
    /// A node is ready when all of these succeed, in this order.
    pub ready_probes: Vec<Arc<dyn ReadyProbe>>,
    /// How long that may take.
    pub timeouts: Arc<dyn ReadyTimeouts>,
    /// Finds the leaders.
    pub leaders: Arc<dyn LeaderProbe>,
    /// Setup, teardown and hooks.
    pub commands: Arc<dyn Commands>,
    /// Creates its clients.
    pub clients: Arc<dyn Clients>,
    /// Its administrative actions.
    pub actions: Vec<Action>,
    /// The versions of its program in the order of upgrades; empty if it names none.
    pub versions: Vec<ProgramVersion>,
    /// Problems with its description that do not prevent a run.
    pub warnings: Vec<String>,
}

impl TargetParts {
    /// Applies `change` to this target and to each of its versions.
    #[must_use]
    pub fn wrap(&self, change: &dyn Fn(TargetParts) -> TargetParts) -> Arc<TargetParts> {
        let mut parts = self.clone();
        for version in &mut parts.versions {
            version.target = version.target.wrap(change);
        }
        Arc::new(change(parts))
    }

    /// Checks that this machine has everything that nodes and clients need.
    ///
    /// # Errors
    /// One line: what is missing, and the fix.
    pub fn fits(&self) -> Result<(), String> {
        self.requirements.iter().try_for_each(|check| check())?;
        self.clients.fits()
    }

    /// Checks once whether `node` is ready.
    pub fn ready<'a>(&'a self, node: &'a Member) -> Fut<'a, Result<(), String>> {
        Box::pin(async {
            for probe in &self.ready_probes {
                probe.ready(node).await?;
            }
            Ok(())
        })
    }

    /// Whether danso starts its processes.
    pub fn starts(&self) -> bool {
        matches!(self.placement, Placement::Local | Placement::Hosts(_))
    }

    /// The machines its nodes run on, if danso starts them elsewhere.
    pub fn hosts(&self) -> Option<Arc<dyn Hosts>> {
        if let Placement::Hosts(hosts) = &self.placement { Some(hosts.clone()) } else { None }
    }

    /// What runs its nodes and injects faults into them, if danso does not.
    pub fn platform(&self) -> Option<Arc<dyn Platform>> {
        if let Placement::Platform(it) = &self.placement { Some(it.clone()) } else { None }
    }

    /// Whether a role has the name that stands for the clients in calls.
    pub fn has_role_clients(&self) -> bool {
        self.roles.iter().any(|role| role == CLIENTS)
    }

    /// Whether its clients are programs or classes, and no role has their name.
    pub fn has_client_programs(&self) -> bool {
        self.clients.are_programs() && !self.has_role_clients()
    }

    /// Whether any node or job runs from a container image.
    pub fn has_images(&self) -> bool {
        self.images.is_some()
    }

    /// Unpacks the images of all versions.
    ///
    /// # Errors
    /// One line: which image cannot be used, and why.
    pub fn load_images(&self, progress: &dyn Fn(&str)) -> Result<(), String> {
        self.images.iter().try_for_each(|images| images.load(progress))?;
        self.versions.iter().try_for_each(|version| version.target.load_images(progress))
    }
}

/// Where the nodes of a target run.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub enum Placement {
    /// danso starts them on this machine.
    Local,
    /// danso starts them on other machines.
    Hosts(Arc<dyn Hosts>),
    /// They are already running.
    External,
    /// Another system runs them, and injects the faults.
    Platform(Arc<dyn Platform>),
}

/// Checks that this machine has something. The error is one line, with the fix.
pub type Requirement = Arc<dyn Fn() -> Result<(), String> + Send + Sync>;

/// A version of the program of a target.
#[derive(Clone)]
pub struct ProgramVersion {
    /// Its name in the test file.
    pub name: String,
    /// The nodes that can run it.
    pub nodes: Vec<NodeId>,
    /// Whether the system supports returning from it to the previous one.
    pub reversible: bool,
    /// Supplies the program, the files and the readiness probes of a node that runs it.
    pub target: Arc<TargetParts>,
}

impl ProgramVersion {
    /// The name of the version with which nodes begin, besides its own.
    pub const FIRST: &str = "first";
    /// The name of the version after a node's current one.
    pub const NEXT: &str = "next";
}

impl fmt::Debug for ProgramVersion {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.name)
    }
}

/// The process of each node.
pub trait Program: Send + Sync {
    /// The process to run as `node`; `None` if danso does not start one.
    fn command(&self, node: &Member) -> Result<Option<NodeCommand>, String>;

    /// The image in which it runs, if any. The image must be loaded.
    fn container(&self, node: &Member) -> Result<Option<Container>, String>;
}

/// The files to write before each start of a node.
pub trait ConfigFiles: Send + Sync {
    /// Paths below [`Member::conf`], and their contents.
    fn files(&self, node: &Member) -> Result<Vec<(PathBuf, String)>, String>;
}

/// A program that runs once while the nodes start.
#[derive(Debug)]
pub struct StartJob {
    /// Its name, which is also that of its folder.
    pub name: String,
    /// Its process.
    pub command: NodeCommand,
    /// The image in which it runs, if any.
    pub container: Option<Container>,
}

/// The jobs of a target.
pub trait Jobs: Send + Sync {
    /// The jobs that run, in this order, before the stage at this position, or after the last one.
    /// `first` is the first node.
    fn before(&self, stage: usize, first: &Member) -> Result<Vec<StartJob>, String>;
}

/// What only a target with container images has.
pub trait Images: Send + Sync {
    /// Unpacks the images, before the run.
    fn load(&self, progress: &dyn Fn(&str)) -> Result<(), String>;

    /// Ports of `localhost`, and the ports of `node` to which they lead.
    fn published(&self, node: NodeId) -> Vec<(u16, u16)>;
}

/// How nodes are started, stopped and named.
pub trait NodeSettings: Send + Sync {
    /// The order in which nodes start: a stage begins when all nodes of the previous one are ready.
    fn stages(&self, nodes: &[NodeId]) -> Vec<Vec<NodeId>>;

    /// After how long `node` is started again if it exits on its own; `None` if it stays down.
    fn restart_delay(&self, node: NodeId) -> Option<Duration>;

    /// How to stop `node`.
    fn stop_policy(&self, node: NodeId) -> StopPolicy;

    /// How long a fault that stops `node` waits before it kills it, if the target sets that.
    fn grace_period(&self, node: NodeId) -> Option<Duration>;

    /// The host names of `node` besides those that follow from its role.
    fn host_names(&self, node: NodeId) -> Vec<String>;

    /// The ports of `node`, if they may be fewer than those of the target.
    fn ports(&self, node: NodeId) -> Option<Vec<u16>>;

    /// Glob patterns of the log files of `node`.
    fn logs(&self, node: &Member) -> Vec<String>;
}

/// A condition for a node to be ready.
pub trait ReadyProbe: Send + Sync {
    /// Checks it once.
    fn ready<'a>(&'a self, node: &'a Member) -> Fut<'a, Result<(), String>>;
}

/// How long nodes may take to become ready.
pub trait ReadyTimeouts: Send + Sync {
    /// That of the target as a whole, which also applies to clients and jobs.
    fn ready_timeout(&self) -> Duration;

    /// That of one node.
    fn node_ready_timeout(&self, node: NodeId) -> Duration;
}

/// Finds the leaders.
pub trait LeaderProbe: Send + Sync {
    /// Asks one node whether it leads; `None` if it has no such probe.
    fn is_primary<'a>(&'a self, node: &'a Member) -> Option<Fut<'a, Result<(), String>>>;

    /// The current leaders. Called only if no node has a probe.
    fn primaries<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Vec<NodeId>>;
}

/// What the controller runs for a target.
pub trait Commands: Send + Sync {
    /// What `{name}` stands for in a command for `node`; `None` if it is not a name of the target.
    fn placeholder(&self, name: &str, node: &Member) -> Option<String>;

    /// Prepares the system once all nodes are ready.
    fn setup<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Result<(), String>>;

    /// Cleans up before the nodes are stopped, if the setup was started.
    fn teardown<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Result<(), String>>;

    /// The names of its hooks.
    fn hooks(&self) -> Vec<&'static str>;

    /// Performs one of them on `node`, and describes the result.
    fn hook<'a>(
        &'a self,
        hook: &'a str,
        node: &'a Member,
        all: &'a [Member],
    ) -> Fut<'a, Result<String, String>>;

    /// The commands that its test file defines, except those of actions and later versions.
    fn command_templates(&self) -> Vec<CommandTemplate>;
}

/// Creates the clients of a target.
pub trait Clients: Send + Sync {
    /// Whether any are the user's own programs or classes, whose libraries may retry and reconnect.
    fn are_programs(&self) -> bool;

    /// Checks that this machine has what clients need, such as their program.
    fn fits(&self) -> Result<(), String>;

    /// Prepares clients for a system that may have data of earlier runs. `probe` reads the object
    /// of the workload, if that has a single object without a key. The result is recorded.
    fn opening<'a>(
        &'a self,
        probe: Option<&'a Call>,
    ) -> Fut<'a, Result<BTreeMap<String, Value>, String>>;

    /// Whether clients send requests to `node`.
    fn has_clients(&self, node: NodeId) -> bool;

    /// A client for `process` that contacts `node` first.
    fn connect(&self, nodes: &[Member], node: NodeId, process: Process) -> Box<dyn Client>;
}

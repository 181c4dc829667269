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

use std::sync::Arc;
use std::time::Duration;

pub use danso_sandbox::command::NodeCommand;
pub use danso_sandbox::task::Fut;
use danso_vocab::{Call, NodeId, Outcome, Process, Value};
use nix::sys::signal::Signal;

pub use self::member::{Member, Printed};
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

    /// Whether danso starts its processes. If not, [`Target::command`] is `None` for all nodes.
    fn starts(&self) -> bool {
        true
    }

    /// After how long without messages other nodes replace a node or continue without it, if that
    /// is known. Automatically drawn faults last longer than that.
    fn failure_timeout(&self) -> Option<Duration> {
        None
    }

    /// Checks once whether `node` is ready. Called from `Party::Control` until it succeeds.
    fn ready<'a>(&'a self, node: &'a Member) -> Fut<'a, Result<(), String>>;

    /// The current leaders, as reported by the nodes themselves. Called from `Party::Control`.
    fn primaries<'a>(&'a self, nodes: &'a [Member]) -> Fut<'a, Vec<NodeId>>;

    /// The actions on a running node other than starting and killing it: names for
    /// [`Target::hook`], such as `leave` and `join`.
    fn hooks(&self) -> &'static [&'static str] {
        &[]
    }

    /// Performs one of [`Target::hooks`] on `node` and describes the result. Called from
    /// `Party::Control`.
    fn hook<'a>(
        &'a self,
        hook: &'a str,
        _node: &'a Member,
        _all: &'a [Member],
    ) -> Fut<'a, Result<String, String>> {
        Box::pin(async move { Err(format!("{} has no hook `{hook}`", self.name())) })
    }

    /// A client for `process` that contacts `node` first. Cheap and without I/O: the first call
    /// opens the connection. Runs on the runtime of `Party::Clients`.
    fn connect(&self, nodes: &[Member], node: NodeId, process: Process) -> Box<dyn Client>;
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

//! [`Platform`]: what runs a target's nodes if danso does not, and can inject faults into them, as
//! Kubernetes can. It replaces danso's own ways to reach processes, links, clocks and disks.

use std::collections::BTreeMap;
use std::fmt;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use danso_sandbox::Unavailable;
use danso_sandbox::network::{Link, Policy};
use danso_sandbox::task::Fut;
use danso_vocab::{NodeId, Value};

/// Runs the nodes of a target.
pub trait Platform: fmt::Debug + Send + Sync {
    /// Whether it can inject a fault of this kind with these arguments, as requested or as drawn.
    /// Tested when a run is planned.
    ///
    /// # Errors
    /// Which component is missing, and the fix.
    fn can(&self, kind: &str, args: &BTreeMap<String, Value>) -> Result<(), Unavailable>;

    /// What is left out of faults of this kind although [`Platform::can`] accepts them, and why.
    fn left_out(&self, _kind: &str) -> Option<String> {
        None
    }

    /// How long it usually takes to inject and heal a fault of this kind.
    fn overhead(&self, _kind: &str) -> Duration {
        Duration::ZERO
    }

    /// What [`Platform::close`] removes, so that it can be removed even after this process is gone.
    fn traces(&self) -> Value;

    /// Connects to the nodes. From now on `observer` receives their changes and their output, which
    /// is also kept in `folders`, one for each node.
    fn open(
        &self,
        folders: Vec<PathBuf>,
        observer: Arc<dyn NodeObserver>,
    ) -> Fut<'_, Result<(), String>>;

    /// Injects a fault and waits until it is in force. If that fails, no effect remains.
    fn inject(&self, fault: PlatformFault) -> Fut<'_, Result<ActiveFault, String>>;

    /// The [warnings](danso_vocab::warning) of the open run.
    fn warnings(&self) -> Vec<String> {
        Vec::new()
    }

    /// Removes everything that this run has created, and stops observing.
    fn close(&self) -> Fut<'_, Result<(), String>>;
}

/// A fault to inject, with complete arguments.
#[derive(Clone, Debug)]
pub struct PlatformFault {
    /// Its kind.
    pub kind: String,
    /// Its arguments.
    pub args: BTreeMap<String, Value>,
    /// The nodes it affects.
    pub nodes: Vec<NodeId>,
    /// The links it affects, if it is a fault of links.
    pub links: Vec<Link>,
    /// What happens on them.
    pub policy: Policy,
    /// How long it is to be in force.
    pub lasts: Duration,
}

/// A fault in force.
pub struct ActiveFault {
    /// What was injected, for the history.
    pub detail: Value,
    /// Heals it. Returns whether it was observed to take effect, and what was observed.
    pub heal: Fut<'static, Result<(bool, String), String>>,
}

/// A change of a node's state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NodeChange {
    /// Its program runs.
    Up,
    /// A fault or the platform ended it: how, in words.
    Down(String),
    /// It ended on its own.
    Died {
        /// How, in words.
        status: String,
        /// The last lines it printed.
        output: String,
    },
    /// Its processes are paused.
    Paused,
    /// They continue.
    Resumed,
}

/// Receives what a platform observes of the nodes.
pub trait NodeObserver: Send + Sync {
    /// A node's state has changed.
    fn changed(&self, node: NodeId, change: NodeChange);

    /// A node has printed a line.
    fn printed(&self, node: NodeId, line: &str);
}

//! [`Event`]: one line of a history, as it happens.

use std::fmt;
use std::str::FromStr;

use crate::{Call, FaultId, Name, Value};

/// A logical single-threaded client. Retired after an `info`: a new process takes its worker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Process(pub u32);

impl fmt::Display for Process {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "p{}", self.0)
    }
}

/// A member of the cluster, counted from 1 and written `n1`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct NodeId(pub u16);

impl NodeId {
    /// The position in a list of all nodes, counted from 0.
    pub fn index(self) -> usize {
        usize::from(self.0) - 1
    }

    /// All nodes of a cluster of `count`, in order.
    pub fn all(count: u16) -> Vec<NodeId> {
        (1..=count).map(NodeId).collect()
    }
}

impl fmt::Display for NodeId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "n{}", self.0)
    }
}

impl FromStr for NodeId {
    type Err = String;

    fn from_str(s: &str) -> Result<Self, Self::Err> {
        s.strip_prefix('n')
            .and_then(|n| n.parse().ok())
            .filter(|n| *n > 0)
            .map(NodeId)
            .ok_or_else(|| format!("invalid node `{s}`: expected n1, n2, …"))
    }
}

/// How an operation ended, as its client saw it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// It happened, with this result.
    Ok(Value),
    /// It certainly did not happen, for this reason.
    Fail(Name),
    /// The outcome is unknown; the operation stays concurrent with everything after its invocation.
    Info(Name),
}

/// An action of the harness or a node, beside the clients' operations.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Note {
    /// What happened: a fault kind at its injection, `heal`, `node-crashed`, `phase`…
    pub f: Name,
    /// The injection it belongs to.
    pub fault: Option<FaultId>,
    /// The nodes involved.
    pub nodes: Vec<NodeId>,
    /// Details: arguments of the fault, its *observed effect*, a log tail…
    pub value: Value,
}

impl Note {
    /// A note about `f` with `value` as its detail.
    pub fn new(f: impl Into<Name>, value: impl Into<Value>) -> Self {
        Note { f: f.into(), fault: None, nodes: Vec::new(), value: value.into() }
    }

    /// This note, about these nodes.
    #[must_use]
    pub fn nodes(mut self, nodes: impl Into<Vec<NodeId>>) -> Self {
        self.nodes = nodes.into();
        self
    }

    /// This note, about this injection.
    #[must_use]
    pub fn fault(mut self, fault: FaultId) -> Self {
        self.fault = Some(fault);
        self
    }
}

/// Words that notes use for `f`, in addition to the fault kinds.
pub mod note {
    /// A fault was healed; its value carries `bit` and `effect`.
    pub const HEAL: &str = "heal";
    /// An injection could not be carried out; its value is the reason.
    pub const FAULT_FAILED: &str = "fault-failed";
    /// In the value of an injection that may end nodes: how long it took to inject, ns.
    pub const TOOK: &str = "took";
    /// A node's process started (first start or restart).
    pub const NODE_UP: &str = "node-up";
    /// A node died although no fault caused it; its value carries `status` and `stderr`.
    pub const NODE_CRASHED: &str = "node-crashed";
    /// A fault ended a node's process.
    pub const NODE_DOWN: &str = "node-down";
    /// A node's processes are paused.
    pub const NODE_PAUSED: &str = "node-paused";
    /// They are resumed.
    pub const NODE_RESUMED: &str = "node-resumed";
    /// The leader from now on: the note's nodes; empty if no node claims to lead any more.
    pub const LEADER: &str = "leader";
    /// A node's wall clock was read from inside: its value is how far it is ahead of the true time,
    /// ns.
    pub const CLOCK_OFFSET: &str = "clock-offset";
    /// A phase of the run begins; its value is one of `load`, `heal`, `closing`, `end`, `recovery`.
    pub const PHASE: &str = "phase";
    /// The phase of the closing operations.
    pub const CLOSING: &str = "closing";
    /// The phase that follows them.
    pub const END: &str = "end";
    /// The run was cut short; its value is the reason.
    pub const INTERRUPTED: &str = "interrupted";
    /// The state of a system that was not started for this run, before the load: a map from words
    /// to values.
    pub const OPENING: &str = "opening";
    /// In it: the sum of a bank's accounts.
    pub const TOTAL: &str = "total before the load";
    /// In it: the balance of each account.
    pub const BALANCES: &str = "balances before the load";
    /// The first line of a stored history.
    pub const HISTORY: &str = "history";
}

/// One event: the smallest unit of the history file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A process invokes an operation. Timestamped before the request is sent.
    Invoke {
        /// The process.
        process: Process,
        /// The node that receives the request, if known.
        node: Option<NodeId>,
        /// The request.
        call: Call,
    },
    /// The operation of `process` completed. Timestamped after the response arrived.
    Complete {
        /// The process that invoked it.
        process: Process,
        /// Its outcome.
        outcome: Outcome,
    },
    /// Any other event of interest.
    Note(Note),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_names_round_trip() {
        for id in NodeId::all(7) {
            assert_eq!(id.to_string().parse(), Ok(id));
        }
        for bad in ["", "n", "n0", "1", "m1", "n-1"] {
            assert!(bad.parse::<NodeId>().is_err(), "{bad}");
        }
    }
}

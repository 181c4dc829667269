//! [`LimitUse`]: which nodes reached the limit of a fault.

use danso_vocab::{FaultId, NodeId};
use serde::{Deserialize, Serialize};

use super::Recorded;

/// What a fault that limits a resource did to its nodes. It is noted when the fault has healed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LimitUse {
    /// The number of the fault.
    pub fault: u32,
    /// Its nodes, except those that certainly stayed below the limit.
    pub nodes: Vec<NodeAtLimit>,
}

/// A node that reached a limit, or may have.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct NodeAtLimit {
    /// Its name.
    pub node: String,
    /// Whether it was seen to reach the limit. Otherwise, it could not be watched throughout the fault.
    pub is_observed: bool,
    /// The nodes of other roles that call it, directly or through others.
    pub callers: Vec<String>,
    /// Those of its own role.
    pub peers: Vec<String>,
}

impl LimitUse {
    /// That of a fault whose nodes were not watched.
    pub fn unobserved(fault: FaultId, nodes: &[NodeId]) -> LimitUse {
        let unobserved = |node: &NodeId| NodeAtLimit {
            node: node.to_string(),
            is_observed: false,
            callers: Vec::new(),
            peers: Vec::new(),
        };
        LimitUse { fault: fault.0, nodes: nodes.iter().map(unobserved).collect() }
    }
}

impl NodeAtLimit {
    /// Whether `node` may exit. A replica must outlast the failure of another one.
    pub fn allows_exit(&self, node: NodeId) -> bool {
        let name = node.to_string();
        self.node == name || self.callers.contains(&name)
    }

    /// Whether `node` may stay out of service.
    pub fn allows_outage(&self, node: NodeId) -> bool {
        self.allows_exit(node) || self.peers.contains(&node.to_string())
    }
}

impl Recorded for LimitUse {
    const NOTE: &str = "limit-use";
}

//! [`Dependents`]: the nodes that the damage of a fault can keep out of service.

use danso_vocab::NodeId;
use serde::{Deserialize, Serialize};

use super::Recorded;

/// It is noted when a fault has healed after which a correct system may need an operator. A limit has its
/// [`LimitUse`](super::LimitUse) instead. Without either, the damage may be anywhere.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Dependents {
    /// The number of the fault.
    pub fault: u32,
    /// The names of its nodes, and of those that call their roles, directly or through others.
    pub nodes: Vec<String>,
}

impl Dependents {
    /// Whether `node` is one of them.
    pub fn include(&self, node: NodeId) -> bool {
        self.nodes.contains(&node.to_string())
    }
}

impl Recorded for Dependents {
    const NOTE: &str = "dependents";
}

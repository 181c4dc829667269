//! The choice of nodes, for generators whose calls do not all go to the worker's home.

use danso_vocab::{NodeId, Rng, WorkerInfo};

/// The node after this one; after the last one, the first.
pub(crate) fn next(node: NodeId, info: WorkerInfo) -> NodeId {
    NodeId(node.0 % info.nodes.max(1) + 1)
}

/// Any node.
pub(crate) fn random(info: WorkerInfo, rng: &mut Rng) -> NodeId {
    NodeId(rng.between(1, info.nodes.max(1).into()) as u16)
}

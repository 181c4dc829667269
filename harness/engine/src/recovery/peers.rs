//! [`Peers`]: the nodes at which an operation must work after a fault.

use danso_vocab::{NodeId, Schedule};

use crate::cluster::Cluster;
use crate::nemesis;

/// The nodes of each role; none if faults change the members.
pub(crate) struct Peers(pub(super) Vec<Vec<NodeId>>);

impl Peers {
    pub(crate) fn new(cluster: &Cluster, schedule: &Schedule) -> Peers {
        let mut roles = Vec::<Vec<NodeId>>::new();
        if schedule.injections.iter().any(|it| nemesis::changes_members(&it.fault)) {
            return Peers(roles);
        }
        for node in cluster.nodes() {
            let role = cluster.roles.of(node);
            match roles.iter_mut().find(|peers| cluster.roles.of(peers[0]) == role) {
                Some(peers) => peers.push(node),
                None => roles.push(vec![node]),
            }
        }
        Peers(roles)
    }

    /// Whether an operation must work at this node: all nodes of its role have served it before the
    /// first fault. Otherwise that may depend on which of them leads.
    pub(crate) fn must_serve(&self, node: NodeId, has_served: impl Fn(NodeId) -> bool) -> bool {
        let peers = self.0.iter().find(|peers| peers.contains(&node));
        peers.is_some_and(|peers| peers.iter().copied().all(has_served))
    }
}

//! Network faults between nodes that never contact each other.
//!
//! The evidence of a network fault is a packet that it affected. A system whose nodes work
//! independently sends none, which is correct: the fault was active and had nothing to affect.
//! Three facts distinguish this from a fault without effect: the network counted traffic of
//! clients, so its counters work; it never counted any between nodes; and the target does not
//! expect any.

use danso_sandbox::network::{Link, LinkStats, Party};
use danso_vocab::NodeId;

use super::Effect;
use crate::cluster::Cluster;

/// The `effect` of a fault on these links, which counts as observed if nodes that need not contact
/// each other never did.
pub(super) fn allow(effect: Effect, cluster: &Cluster, links: &[Link]) -> Effect {
    if effect.observed || cluster.target.expects_peer_traffic {
        return effect;
    }
    let nodes = cluster.nodes();
    let count = |links: Vec<Link>| {
        let LinkStats { passed, stopped, touched } = cluster.network.total(&links);
        passed + stopped + touched
    };
    let from_clients = |node: &NodeId| Link { from: Party::Clients, to: Party::Node(*node) };
    let of_clients = count(nodes.iter().map(from_clients).collect());
    let pairs = nodes.iter().flat_map(|a| nodes.iter().map(move |b| (*a, *b)));
    let between = count(pairs.filter(|(a, b)| a != b).map(|(a, b)| Link::nodes(a, b)).collect());
    decide(effect, links, of_clients, between)
}

fn decide(effect: Effect, links: &[Link], of_clients: u64, between: u64) -> Effect {
    let is_node = |party: Party| matches!(party, Party::Node(_));
    let only_nodes = links.iter().all(|link| is_node(link.from) && is_node(link.to));
    if !only_nodes || of_clients == 0 || between > 0 {
        return effect;
    }
    let words = "it was in force, but the nodes never contact each other".to_owned();
    Effect { observed: true, words }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_nodes_that_never_talk_need_no_packet_as_evidence() {
        let none = || Effect { observed: false, words: "none".to_owned() };
        let peers = [Link::nodes(NodeId(1), NodeId(2))];
        let clients = [Link { from: Party::Clients, to: Party::Node(NodeId(1)) }];
        assert!(decide(none(), &peers, 7, 0).observed);
        assert_eq!(decide(none(), &peers, 7, 1), none());
        assert_eq!(decide(none(), &peers, 0, 0), none());
        assert_eq!(decide(none(), &clients, 7, 0), none());
    }
}

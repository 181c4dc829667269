//! Topological orders of graphs that implement petgraph's traits.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use index_vec::{Idx, IndexVec, index_vec};
use petgraph::visit::{DfsPostOrder, IntoNeighbors, NodeIndexable};

use crate::ids::indices;
use crate::index_rows::IndexRows;

/// The nodes in an order in which each follows its predecessors, except along one edge or more of
/// every cycle. The edges are pairs with the earlier node first.
///
/// This is the postorder of petgraph's depth-first search over predecessors, from each node in
/// ascending order. So a node moves only as far as its successors require, and transactions that are
/// close in time stay close. Cost: O(nodes + edges). petgraph's `toposort` makes a second search,
/// in the reversed graph, and with it the check of causal consistency takes a third longer.
pub(crate) fn postorder<N: Idx>(predecessors: &IndexRows<N, N>) -> Vec<N> {
    let mut search = DfsPostOrder::empty(predecessors);
    let mut order = Vec::with_capacity(predecessors.len());
    for root in predecessors.indices() {
        search.move_to(root);
        while let Some(node) = search.next(predecessors) {
            order.push(node);
        }
    }
    order
}

/// The input of [`postorder`], from edges with the earlier node first. The predecessors of a node are
/// visited in the order of their edges.
pub(crate) fn predecessors<N: Idx + Default>(count: usize, edges: &[(N, N)]) -> IndexRows<N, N> {
    // petgraph visits the last neighbor first.
    IndexRows::new(count, edges.iter().rev().map(|(before, after)| (*after, *before)))
}

/// The topological order in which the node with the smallest key, then the smallest index, comes first
/// wherever there is a choice. Nodes on a cycle, and those that a cycle leads to, are left out.
///
/// Kahn's algorithm with a priority queue; petgraph's `toposort` cannot be given priorities. Invariant:
/// the queue holds the nodes all of whose predecessors are in the order. Cost: O(edges + nodes · log
/// nodes).
pub(crate) fn toposort_by_key<N, G, K>(graph: G, key: impl Fn(N) -> K) -> Vec<N>
where
    N: Idx,
    G: IntoNeighbors<NodeId = N> + NodeIndexable,
    K: Ord,
{
    let count = graph.node_bound();
    let mut in_degree: IndexVec<N, u32> = index_vec![0; count];
    indices(count).flat_map(|node| graph.neighbors(node)).for_each(|next| in_degree[next] += 1);
    let entry = |node: N| Reverse((key(node), node));
    let sources = indices::<N>(count).filter(|node| in_degree[*node] == 0);
    let mut ready: BinaryHeap<_> = sources.map(entry).collect();
    let mut order = Vec::with_capacity(count);
    while let Some(Reverse((_, node))) = ready.pop() {
        order.push(node);
        for next in graph.neighbors(node) {
            in_degree[next] -= 1;
            if in_degree[next] == 0 {
                ready.push(entry(next));
            }
        }
    }
    order
}

#[cfg(test)]
mod tests {
    use danso_vocab::Rng;
    use petgraph::algo::toposort;
    use petgraph::graph::DiGraph;

    use super::*;
    use crate::ids::TxnId;

    #[test]
    fn an_order_is_found_exactly_if_petgraph_finds_one() {
        let (mut rng, mut seen) = (Rng::new(6), [0; 2]);
        for _ in 0..2_000 {
            let count = rng.between(1, 10) as usize;
            let length = rng.below(12);
            let mut node = || TxnId::new(rng.below(count as u64) as usize);
            let edges: Vec<_> = (0..length).map(|_| (node(), node())).collect();
            let raw = edges.iter().map(|(from, to)| (from.raw(), to.raw()));
            let is_acyclic = toposort(&DiGraph::<(), ()>::from_edges(raw), None).is_ok();
            seen[usize::from(is_acyclic)] += 1;
            let is_sorted = |order: &[TxnId]| {
                let at = |node: &TxnId| order.iter().position(|other| other == node);
                order.len() == count && edges.iter().all(|(from, to)| at(from) < at(to))
            };
            assert_eq!(
                is_sorted(&postorder(&predecessors(count, &edges))),
                is_acyclic,
                "{edges:?}"
            );
            let order = toposort_by_key(&IndexRows::new(count, edges.iter().copied()), Reverse);
            assert_eq!((order.len() == count, is_sorted(&order)), (is_acyclic, is_acyclic));
            for (at, node) in order.iter().enumerate() {
                let is_met =
                    |(from, to): &(TxnId, TxnId), next| *to != next || order[..at].contains(from);
                let is_ready = |next: &&TxnId| edges.iter().all(|edge| is_met(edge, **next));
                assert_eq!(order[at..].iter().filter(is_ready).max(), Some(node), "{edges:?}");
            }
        }
        assert!(seen.iter().all(|count| *count > 300), "{seen:?}");
    }
}

//! Strongly connected components, by Tarjan's algorithm with an explicit stack.
//!
//! Invariant: the low-link of a node on the stack is the smallest discovery number on the stack that it
//! is known to reach, so a finished node whose low-link is its own number is the root of a component.
//! Cost: O(nodes + edges).
//!
//! petgraph's algorithms are not used here. `tarjan_scc` is recursive, and the path along one process
//! overflows a stack of 8 MiB in a history of a million transactions. `kosaraju_scc` needs the
//! reversed graph and allocates each component, which makes the check of `list-append` a quarter slower.
//! The tests compare the results with petgraph's.

#[cfg(test)]
mod tests;

use danso_checkers_common::index_types;
use index_vec::{Idx, IndexVec, index_vec};
use petgraph::visit::{IntoNeighbors, NodeIndexable};

use crate::ids::indices;

index_types! {
    /// A strongly connected component. Edges lead to the same one or to one with a lower number.
    pub(crate) struct ComponentId;
}

/// The strongly connected components of a graph with nodes of type `N`.
pub(crate) struct Components<N: Idx> {
    /// The component of each node.
    pub(crate) ids: IndexVec<N, ComponentId>,
    /// All nodes, sorted by component.
    pub(crate) order: Vec<N>,
    /// The number of nodes of each component.
    pub(crate) sizes: IndexVec<ComponentId, u32>,
}

/// The low-link of a node that has not been discovered, and of one whose component is complete.
const UNDISCOVERED: u32 = 0;
const ASSIGNED: u32 = u32::MAX;

impl<N: Idx> Components<N> {
    pub(crate) fn new<G: IntoNeighbors<NodeId = N> + NodeIndexable>(graph: G) -> Components<N> {
        let count = graph.node_bound();
        let mut found = Components {
            ids: index_vec![ComponentId::default(); count],
            order: Vec::with_capacity(count),
            sizes: IndexVec::new(),
        };
        let mut low: IndexVec<N, u32> = index_vec![UNDISCOVERED; count];
        // `path` has each node of the search with its discovery number and its remaining successors.
        let (mut stack, mut path, mut discovered) = (Vec::new(), Vec::new(), 0);
        for root in indices::<N>(count) {
            let mut enter = (low[root] == UNDISCOVERED).then_some(root);
            loop {
                if let Some(node) = enter.take() {
                    discovered += 1;
                    low[node] = discovered;
                    stack.push(node);
                    path.push((node, discovered, graph.neighbors(node)));
                }
                let Some((node, number, successors)) = path.last_mut() else { break };
                let (node, number) = (*node, *number);
                for next in successors {
                    if low[next] == UNDISCOVERED {
                        enter = Some(next);
                        break;
                    }
                    low[node] = low[node].min(low[next]);
                }
                if enter.is_some() {
                    continue;
                }
                path.pop();
                if low[node] == number {
                    let first = found.order.len();
                    while let Some(member) = stack.pop() {
                        found.ids[member] = found.sizes.next_idx();
                        low[member] = ASSIGNED;
                        found.order.push(member);
                        if member == node {
                            break;
                        }
                    }
                    found.sizes.push((found.order.len() - first) as u32);
                }
                if let Some((parent, ..)) = path.last() {
                    low[*parent] = low[*parent].min(low[node]);
                }
            }
        }
        found
    }

    /// Whether two nodes are in the same component.
    pub(crate) fn same(&self, a: N, b: N) -> bool {
        self.ids[a] == self.ids[b]
    }

    /// Whether a node is on a cycle with another node.
    pub(crate) fn on_cycle(&self, node: N) -> bool {
        self.sizes[self.ids[node]] > 1
    }

    /// Whether any node is on a cycle with another node.
    pub(crate) fn are_cyclic(&self) -> bool {
        self.sizes.len() < self.ids.len()
    }
}

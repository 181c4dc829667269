//! [`BitGraph`]: a graph of at most 64 nodes for the algorithms of petgraph.
//!
//! Every saga is checked for cycles, so the graph is one allocation and a set of nodes is one word.

use std::ops::Range;

use petgraph::visit::{GraphBase, IntoNeighbors, IntoNodeIdentifiers, VisitMap, Visitable};

/// An adjacency matrix: the successors of each node, as a bit set.
pub(crate) struct BitGraph(pub(crate) Vec<u64>);

/// A set of nodes, and an iterator that removes them in ascending order.
#[derive(Default)]
pub(crate) struct NodeSet(u64);

impl Iterator for NodeSet {
    type Item = usize;

    fn next(&mut self) -> Option<usize> {
        let node = (self.0 != 0).then(|| self.0.trailing_zeros() as usize)?;
        self.0 &= self.0 - 1;
        Some(node)
    }
}

impl VisitMap<usize> for NodeSet {
    fn visit(&mut self, node: usize) -> bool {
        let is_new = !self.is_visited(&node);
        self.0 |= 1 << node;
        is_new
    }

    fn is_visited(&self, node: &usize) -> bool {
        self.0 >> node & 1 == 1
    }

    fn unvisit(&mut self, node: usize) -> bool {
        let was_visited = self.is_visited(&node);
        self.0 &= !(1 << node);
        was_visited
    }
}

impl GraphBase for BitGraph {
    type NodeId = usize;
    type EdgeId = (usize, usize);
}

impl Visitable for BitGraph {
    type Map = NodeSet;

    fn visit_map(&self) -> NodeSet {
        NodeSet::default()
    }

    fn reset_map(&self, map: &mut NodeSet) {
        *map = NodeSet::default();
    }
}

impl IntoNodeIdentifiers for &BitGraph {
    type NodeIdentifiers = Range<usize>;

    fn node_identifiers(self) -> Range<usize> {
        0..self.0.len()
    }
}

impl IntoNeighbors for &BitGraph {
    type Neighbors = NodeSet;

    fn neighbors(self, node: usize) -> NodeSet {
        NodeSet(self.0[node])
    }
}

#[cfg(test)]
mod tests {
    use petgraph::algo::is_cyclic_directed;

    use super::*;

    #[test]
    fn a_path_through_all_nodes_is_cyclic_only_if_it_is_closed() {
        let mut graph = BitGraph((1..64).map(|next| 1 << next).chain([0]).collect());
        graph.0[0] |= 1 << 63;
        assert_eq!(graph.neighbors(0).collect::<Vec<_>>(), [1, 63]);
        assert!(!is_cyclic_directed(&graph));
        graph.0[63] = 1 << 5;
        assert!(is_cyclic_directed(&graph));
    }
}

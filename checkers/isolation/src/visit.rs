//! What the graphs of this crate have in common in implementing petgraph's `visit` traits.

use index_vec::{Idx, IndexVec, index_vec};
use petgraph::visit::VisitMap;

/// Implements the traits that concern only nodes, for a graph whose nodes are the first
/// `$count()` indices of a type. `IntoNeighbors` is left to the graph.
macro_rules! dense_nodes {
    ([$($generics:tt)*] $graph:ty, $node:ty, $count:ident) => {
        impl<$($generics)*> petgraph::visit::GraphBase for $graph {
            type NodeId = $node;
            type EdgeId = ($node, $node);
        }

        impl<$($generics)*> petgraph::visit::NodeIndexable for $graph {
            fn node_bound(&self) -> usize {
                self.$count()
            }

            fn to_index(&self, node: $node) -> usize {
                node.index()
            }

            fn from_index(&self, index: usize) -> $node {
                <$node>::from_usize(index)
            }
        }

        impl<$($generics)*> petgraph::visit::IntoNodeIdentifiers for &$graph {
            type NodeIdentifiers = $crate::ids::Indices<$node>;

            fn node_identifiers(self) -> Self::NodeIdentifiers {
                $crate::ids::indices(self.$count())
            }
        }

        impl<$($generics)*> petgraph::visit::Visitable for $graph {
            type Map = $crate::visit::Visited<$node>;

            fn visit_map(&self) -> Self::Map {
                $crate::visit::Visited::new(self.$count())
            }

            fn reset_map(&self, map: &mut Self::Map) {
                *map = self.visit_map();
            }
        }
    };
}

pub(crate) use dense_nodes;

/// The nodes that a traversal has visited. petgraph's own bit set needs an `unsafe` trait of the index.
pub(crate) struct Visited<I: Idx>(IndexVec<I, bool>);

impl<I: Idx> Visited<I> {
    pub(crate) fn new(count: usize) -> Self {
        Visited(index_vec![false; count])
    }
}

impl<I: Idx> VisitMap<I> for Visited<I> {
    fn visit(&mut self, node: I) -> bool {
        !std::mem::replace(&mut self.0[node], true)
    }

    fn is_visited(&self, node: &I) -> bool {
        self.0[*node]
    }

    fn unvisit(&mut self, node: I) -> bool {
        std::mem::replace(&mut self.0[node], false)
    }
}

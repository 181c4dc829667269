//! [`Subgraph`]: the part of a dependency graph that fits in a figure.

use std::collections::{BTreeSet, VecDeque};

use danso_vocab::figure::{Edge, Graph, Vertex};

/// The maximum number of vertices: of a larger graph, only those near the cycle or the violated
/// edge are drawn.
pub(super) const MAX_VERTICES: usize = 30;

/// The part of a graph that is drawn.
pub(super) struct Subgraph<'g> {
    pub(super) vertices: Vec<&'g Vertex>,
    pub(super) edges: Vec<DrawnEdge<'g>>,
}

/// An edge, by indices of the drawn vertices.
pub(super) struct DrawnEdge<'g> {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) edge: &'g Edge,
}

/// At most `MAX_VERTICES` vertices: those of edges in the cycle or violated, then their neighbours. An edge
/// to a missing vertex is ignored.
pub(super) fn select_subgraph(graph: &Graph) -> Subgraph<'_> {
    let n = graph.vertices.len();
    let known = |edge: &&Edge| (edge.from as usize) < n && (edge.to as usize) < n;
    let ends = |edge: &Edge| [edge.from as usize, edge.to as usize];
    let mut kept = BTreeSet::new();
    if n <= MAX_VERTICES {
        kept.extend(0..n);
    } else {
        let mut next: VecDeque<usize> =
            graph.edges.iter().filter(known).filter(|e| e.guilty).flat_map(ends).collect();
        if next.is_empty() {
            next.push_back(0);
        }
        while let Some(vertex) = next.pop_front() {
            if kept.len() == MAX_VERTICES || !kept.insert(vertex) {
                continue;
            }
            let touching = graph.edges.iter().filter(known).filter(|e| ends(e).contains(&vertex));
            next.extend(touching.flat_map(ends).filter(|v| !kept.contains(v)));
        }
    }
    let order: Vec<usize> = kept.into_iter().collect();
    let at = |vertex: u32| order.binary_search(&(vertex as usize)).ok();
    let drawn = |edge| -> Option<DrawnEdge<'_>> {
        let edge: &Edge = edge;
        Some(DrawnEdge { from: at(edge.from)?, to: at(edge.to)?, edge })
    };
    Subgraph {
        vertices: order.iter().map(|i| &graph.vertices[*i]).collect(),
        edges: graph.edges.iter().filter_map(drawn).collect(),
    }
}

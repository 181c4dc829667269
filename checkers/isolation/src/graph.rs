//! [`DependencyGraph`]: which transaction depends on which; Adya's direct serialization graph, with
//! the order of each process and real-time order.
//!
//! | kind | `a → b` means |
//! | --- | --- |
//! | `ww` | `b` installs the version of a key that follows the one of `a` |
//! | `wr` | `b` reads a version that `a` installed |
//! | `rw` | `a` reads a version of a key, and `b` installs the next one |
//! | `process` | the same process executed `a` before `b` |
//! | `rt` | `a` completed before `b` was invoked |
//!
//! Real-time order has no edges: it follows from the ranks of invocations and completions.

use std::iter::Copied;
use std::slice;

use danso_checkers_common::index::OptionIdx;
use danso_vocab::Process;
use index_vec::{IndexVec, index_vec};
use rustc_hash::FxHashMap;

use crate::ids::{Indices, Rank, Span, TxnId, indices};
use crate::index_rows::IndexRows;

/// A set of kinds of dependencies.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct EdgeKinds(u8);

impl EdgeKinds {
    /// The second transaction replaced the version of the first.
    pub const WW: EdgeKinds = EdgeKinds(1);
    /// The second transaction read the version of the first.
    pub const WR: EdgeKinds = EdgeKinds(2);
    /// The second transaction replaced the version that the first read.
    pub const RW: EdgeKinds = EdgeKinds(4);
    /// The next transaction of the same process.
    pub const PROCESS: EdgeKinds = EdgeKinds(8);
    pub(crate) const REALTIME: EdgeKinds = EdgeKinds(16);
    /// The second half of an edge through an auxiliary node, whose kind is that of the first half.
    pub const PASS: EdgeKinds = EdgeKinds(32);

    pub(crate) const fn union(self, more: EdgeKinds) -> EdgeKinds {
        EdgeKinds(self.0 | more.0)
    }

    /// Whether this set contains one of `kinds`.
    pub(crate) fn intersects(self, kinds: EdgeKinds) -> bool {
        self.0 & kinds.0 != 0
    }

    /// Its name in figures; that of the first kind if there are several.
    pub(crate) fn label(self) -> &'static str {
        match self.0 & self.0.wrapping_neg() {
            1 => "ww",
            2 => "wr",
            4 => "rw",
            8 => "process",
            _ => "rt",
        }
    }
}

/// A type whose values number the nodes of a graph: an index type, or `u32`.
pub trait NodeIndex: Copy + Eq + TryFrom<usize> + TryInto<usize> {
    /// The node with this number.
    fn to_node(self) -> TxnId {
        TxnId::new(self.try_into().ok().expect("an index is not negative"))
    }

    /// The number of a node.
    fn from_node(node: TxnId) -> Self {
        node.index().try_into().ok().expect("an index has 32 bits")
    }
}

impl<N: Copy + Eq + TryFrom<usize> + TryInto<usize>> NodeIndex for N {}

/// Collects the edges of a [`DependencyGraph`]. The nodes are transactions, or other operations
/// with an index type of their own.
#[derive(Clone)]
pub struct GraphBuilder<N = TxnId> {
    spans: IndexVec<TxnId, Span>,
    edges: Vec<(N, N, EdgeKinds)>,
}

impl<N: NodeIndex> GraphBuilder<N> {
    /// For this number of nodes, which have no real-time order.
    pub fn untimed(count: usize) -> Self {
        GraphBuilder::with_spans(index_vec![Span::UNBOUNDED; count])
    }

    /// For nodes that took effect within these spans.
    pub(crate) fn with_spans(spans: IndexVec<TxnId, Span>) -> Self {
        // Most transactions depend on few others.
        let edges = Vec::with_capacity(2 * spans.len());
        GraphBuilder { spans, edges }
    }

    /// Adds an edge. A transaction does not depend on itself, so a loop is left out.
    pub fn add(&mut self, from: N, to: N, kind: EdgeKinds) {
        if from != to {
            self.edges.push((from, to, kind));
        }
    }

    /// Adds an auxiliary node, which represents no transaction. An edge to it, followed by edges of
    /// kind [`EdgeKinds::PASS`] from it, replaces one edge to each of their targets.
    pub fn add_node(&mut self) -> N {
        N::from_node(self.spans.push(Span::UNBOUNDED))
    }

    /// The number of edges.
    pub fn edge_count(&self) -> usize {
        self.edges.len()
    }

    /// The edges: source, target and kind.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (N, N, EdgeKinds)> + '_ {
        self.edges.iter().copied()
    }

    /// When each node took effect.
    pub(crate) fn spans(&self) -> &IndexVec<TxnId, Span> {
        &self.spans
    }

    /// Adds the order of each process between these transactions, which come with their processes.
    pub fn add_processes(&mut self, txns: impl Iterator<Item = (Process, N)>) {
        let mut last = FxHashMap::default();
        for (process, txn) in txns {
            if let Some(before) = last.insert(process, txn) {
                self.add(before, txn, EdgeKinds::PROCESS);
            }
        }
    }

    /// The graph with these edges.
    pub(crate) fn finish(self) -> DependencyGraph {
        let edges =
            self.edges.iter().map(|(from, to, kind)| (from.to_node(), (to.to_node(), *kind)));
        DependencyGraph { edges: IndexRows::new(self.spans.len(), edges), spans: self.spans }
    }
}

/// The dependencies between transactions; see the [module](self). Algorithms traverse it as a
/// `ProductGraph`, which selects kinds of edges and implements petgraph's traits.
pub struct DependencyGraph {
    spans: IndexVec<TxnId, Span>,
    /// The targets and kinds of the edges from each node.
    edges: IndexRows<TxnId, (TxnId, EdgeKinds)>,
}

impl DependencyGraph {
    /// The number of nodes.
    pub(crate) fn len(&self) -> usize {
        self.spans.len()
    }

    pub(crate) fn nodes(&self) -> Indices<TxnId> {
        indices(self.len())
    }

    pub(crate) fn edge_count(&self) -> usize {
        self.edges.items().len()
    }

    /// The targets and kinds of the edges from a node.
    pub(crate) fn successors(&self, node: TxnId) -> Copied<slice::Iter<'_, (TxnId, EdgeKinds)>> {
        self.edges[node].iter().copied()
    }

    /// The subgraph induced by some of the nodes, which are renumbered in this order.
    pub(crate) fn subgraph(&self, nodes: &IndexVec<TxnId, TxnId>) -> DependencyGraph {
        let renumbered = renumbering(self.len(), nodes);
        let mut part =
            GraphBuilder::with_spans(nodes.iter().map(|node| self.spans[*node]).collect());
        for (from, node) in nodes.iter_enumerated() {
            for (to, kind) in self.successors(*node) {
                if let Some(to) = renumbered[to].get() {
                    part.add(from, to, kind);
                }
            }
        }
        part.finish()
    }

    /// Whether `a` completed before `b` was invoked.
    pub(crate) fn precedes(&self, a: TxnId, b: TxnId) -> bool {
        self.res(a) < self.inv(b)
    }

    /// The rank of its invocation.
    pub(crate) fn inv(&self, node: TxnId) -> Rank {
        self.spans[node].inv
    }

    /// The rank of its completion; [`Rank::NEVER`] if nothing is known to follow it.
    pub(crate) fn res(&self, node: TxnId) -> Rank {
        self.spans[node].res
    }
}

/// The index in `nodes` of each of `count` nodes, if it is among them.
pub(crate) fn renumbering(
    count: usize,
    nodes: &IndexVec<TxnId, TxnId>,
) -> IndexVec<TxnId, OptionIdx<TxnId>> {
    let mut renumbered = index_vec![OptionIdx::NONE; count];
    nodes.iter_enumerated().for_each(|(new, old)| renumbered[*old] = new.into());
    renumbered
}

#[cfg(test)]
mod tests {
    use danso_vocab::History;

    use super::*;

    #[test]
    fn edges_are_found_by_their_source() {
        let [a, b, c] = [0, 1, 2].map(TxnId::new);
        let spans = index_vec![Span::new(0, 1), Span::new(2, 5), Span::new(3, History::NEVER)];
        let mut edges = GraphBuilder::with_spans(spans);
        edges.add(c, a, EdgeKinds::WW);
        edges.add(a, a, EdgeKinds::WW);
        edges.add(a, b, EdgeKinds::WR);
        edges.add(c, b, EdgeKinds::RW.union(EdgeKinds::PROCESS));
        let graph = edges.finish();
        assert_eq!(graph.successors(a).collect::<Vec<_>>(), [(b, EdgeKinds::WR)]);
        assert_eq!(graph.successors(b).count(), 0);
        let text: Vec<_> = graph.successors(c).map(|(to, kinds)| (to, kinds.label())).collect();
        assert_eq!(text, [(a, "ww"), (b, "rw")]);
        assert!(graph.precedes(a, b) && !graph.precedes(c, a) && !graph.precedes(b, c));
        assert!(
            EdgeKinds::RW.union(EdgeKinds::WW).intersects(EdgeKinds::WW)
                && !EdgeKinds::RW.intersects(EdgeKinds::WW)
        );
    }
}

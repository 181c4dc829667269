//! Shortest paths and short cycles in a [`DependencyGraph`].
//!
//! Some classes of cycles restrict which edges may follow each other. Such a restriction is an
//! `RwRule`: a finite automaton whose few states are called layers. In the product of the graph and the
//! automaton, a state is a node together with a layer, and every path obeys the rule. So the ordinary
//! algorithms for paths and components apply, at up to four times their cost.

use std::iter::Copied;
use std::slice;

use danso_checkers_common::index_types;
use index_vec::{IndexVec, index_vec};
use petgraph::visit::IntoNeighbors;

use crate::components::Components;
use crate::graph::{DependencyGraph, EdgeKinds, GraphBuilder, NodeIndex};
use crate::ids::{Indices, Rank, TxnId, indices};
use crate::visit::dense_nodes;

index_types! {
    /// A node of a [`ProductGraph`]: a transaction together with a layer.
    pub(crate) struct StateId;
}

/// Which sequences of `rw` and other edges a walk may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RwRule {
    /// Any sequence.
    Any,
    /// At most one `rw`. The layer is their number.
    AtMostOne,
    /// No two `rw` in a row. Layer 1: the last edge was `rw`.
    Nonadjacent,
    /// No two `rw` in a row, where one precedes the walk. Layers 2 and 3 follow a second one.
    NonadjacentTwice,
    /// Any sequence. Layer 1: the last edge was `rw`.
    TrackLast,
}

impl RwRule {
    /// The binary logarithm of the number of layers.
    fn layer_bits(self) -> u8 {
        match self {
            RwRule::Any => 0,
            RwRule::AtMostOne | RwRule::Nonadjacent | RwRule::TrackLast => 1,
            RwRule::NonadjacentTwice => 2,
        }
    }

    /// The layer after an edge; `None` if the edge is not allowed.
    fn step(self, layer: u8, is_rw: bool) -> Option<u8> {
        match (self, is_rw) {
            (RwRule::Any, _) => Some(0),
            (RwRule::AtMostOne, false) => Some(layer),
            (RwRule::AtMostOne | RwRule::Nonadjacent, true) => (layer == 0).then_some(1),
            (RwRule::Nonadjacent, false) => Some(0),
            (RwRule::NonadjacentTwice, true) => (layer & 1 == 0).then_some(3),
            (RwRule::NonadjacentTwice, false) => Some(layer & 2),
            (RwRule::TrackLast, is_rw) => Some(u8::from(is_rw)),
        }
    }
}

/// The product of a dependency graph, restricted to some kinds of edges, and a rule.
#[derive(Clone, Copy)]
pub(crate) struct ProductGraph<'g> {
    pub(super) graph: &'g DependencyGraph,
    kinds: EdgeKinds,
    rule: RwRule,
    layer_bits: u8,
}

impl<'g> ProductGraph<'g> {
    pub(crate) fn new(
        graph: &'g DependencyGraph,
        kinds: EdgeKinds,
        rule: RwRule,
    ) -> ProductGraph<'g> {
        ProductGraph {
            graph,
            kinds: kinds.union(EdgeKinds::PASS),
            rule,
            layer_bits: rule.layer_bits(),
        }
    }

    fn state_count(&self) -> usize {
        self.graph.len() << self.layer_bits
    }

    pub(crate) fn states(&self) -> Indices<StateId> {
        indices(self.state_count())
    }

    pub(crate) fn state(&self, node: TxnId, layer: u8) -> StateId {
        StateId::from_raw(node.raw() << self.layer_bits | u32::from(layer))
    }

    pub(crate) fn node(&self, state: StateId) -> TxnId {
        TxnId::from_raw(state.raw() >> self.layer_bits)
    }

    /// The states after this one, each with the kind of its edge.
    pub(crate) fn successors(&self, state: StateId) -> Successors<'g> {
        let ProductGraph { graph, kinds, rule, layer_bits } = *self;
        let layer = (state.raw() & ((1 << layer_bits) - 1)) as u8;
        Successors { edges: graph.successors(self.node(state)), kinds, rule, layer_bits, layer }
    }

    pub(crate) fn components(&self) -> Components<StateId> {
        Components::new(self)
    }

    /// The earliest completion that each state leads to, its own included. There must be no cycle.
    pub(crate) fn earliest_completions(&self) -> IndexVec<StateId, Rank> {
        let mut end = index_vec![Rank::NEVER; self.state_count()];
        for state in self.components().order {
            let own = self.graph.res(self.node(state));
            end[state] = self.neighbors(state).map(|next| end[next]).fold(own, Rank::min);
        }
        end
    }

    /// A short cycle, if there is any.
    fn short_cycle(self) -> Option<Path> {
        let components = self.components();
        if !components.are_cyclic() {
            return None;
        }
        let (mut search, mut best) = (PathSearch::new(self), None::<Path>);
        let all = self.states().filter(|state| components.on_cycle(*state));
        for start in all.take(MAX_STARTS) {
            let limit = best.as_ref().map_or(usize::MAX, |best| best.len() - 1);
            if let PathResult::Path(path, _) = search.path(start, limit, |state| state == start) {
                best = Some(path);
            }
        }
        // Without auxiliary nodes.
        best.map(|path| path.into_iter().filter(|(_, kind)| *kind != EdgeKinds::PASS).collect())
    }
}

/// The iterator of [`ProductGraph::successors`]. Depth-first searches keep one for each state on
/// their path.
pub(crate) struct Successors<'g> {
    edges: Copied<slice::Iter<'g, (TxnId, EdgeKinds)>>,
    kinds: EdgeKinds,
    rule: RwRule,
    layer_bits: u8,
    layer: u8,
}

impl Iterator for Successors<'_> {
    type Item = (StateId, EdgeKinds);

    #[inline]
    fn next(&mut self) -> Option<(StateId, EdgeKinds)> {
        self.edges.find_map(|(to, kind)| {
            let layer = match kind {
                _ if !self.kinds.intersects(kind) => return None,
                EdgeKinds::PASS => self.layer,
                _ => self.rule.step(self.layer, kind.intersects(EdgeKinds::RW))?,
            };
            Some((StateId::from_raw(to.raw() << self.layer_bits | u32::from(layer)), kind))
        })
    }
}

/// [`Successors`] without the kinds of their edges.
pub(crate) struct Neighbors<'g>(Successors<'g>);

impl Iterator for Neighbors<'_> {
    type Item = StateId;

    #[inline]
    fn next(&mut self) -> Option<StateId> {
        self.0.next().map(|(state, _)| state)
    }
}

dense_nodes!([] ProductGraph<'_>, StateId, state_count);

impl<'g> IntoNeighbors for &ProductGraph<'g> {
    type Neighbors = Neighbors<'g>;

    fn neighbors(self, state: StateId) -> Neighbors<'g> {
        Neighbors(self.successors(state))
    }
}

/// A short cycle of these edges, if there is any.
pub fn cycle<N: NodeIndex>(edges: GraphBuilder<N>) -> Option<Path<N>> {
    let graph = edges.finish();
    let kinds = EdgeKinds::WW.union(EdgeKinds::WR).union(EdgeKinds::RW).union(EdgeKinds::PROCESS);
    let cycle = ProductGraph::new(&graph, kinds, RwRule::Any).short_cycle()?;
    Some(cycle.into_iter().map(|(node, kind)| (N::from_node(node), kind)).collect())
}

/// The number of states from which a shortest cycle is searched for.
const MAX_STARTS: usize = 200;

/// A path: each node with the kind of the edge that follows it. The last node is left out.
pub type Path<N = TxnId> = Vec<(N, EdgeKinds)>;

/// The result of a [`PathSearch`].
pub(crate) enum PathResult {
    /// A path, and the state in which it ends.
    Path(Path, StateId),
    /// There is no path.
    Unreachable,
    /// There is no path within the maximum length.
    TooLong,
}

/// Breadth-first searches that share their memory, so that each costs only as much as the edges that it
/// follows. petgraph's `Bfs` records no paths, and needs O(nodes) to start again.
pub(crate) struct PathSearch<'g> {
    walks: ProductGraph<'g>,
    /// The number of the search that last reached each state, and from where.
    seen: IndexVec<StateId, u32>,
    parent: IndexVec<StateId, (StateId, EdgeKinds)>,
    queue: Vec<StateId>,
    count: u32,
    /// Edges followed so far.
    pub(crate) work: u64,
}

impl<'g> PathSearch<'g> {
    pub(crate) fn new(walks: ProductGraph<'g>) -> PathSearch<'g> {
        let states = walks.state_count();
        PathSearch {
            walks,
            seen: index_vec![0; states],
            parent: index_vec![Default::default(); states],
            queue: Vec::new(),
            count: 0,
            work: 0,
        }
    }

    /// A shortest path of at most `limit` edges, at least one, to a state that is accepted.
    pub(crate) fn path(
        &mut self,
        from: StateId,
        limit: usize,
        accept: impl Fn(StateId) -> bool,
    ) -> PathResult {
        self.path_within(from, limit, |_| true, accept)
    }

    /// A shortest path as in [`Self::path`] that passes only through states that are allowed.
    pub(crate) fn path_within(
        &mut self,
        from: StateId,
        limit: usize,
        allow: impl Fn(StateId) -> bool,
        accept: impl Fn(StateId) -> bool,
    ) -> PathResult {
        self.count += 1;
        self.queue.clear();
        self.queue.push(from);
        self.seen[from] = self.count;
        let (mut at, mut length) = (0, 0);
        while at < self.queue.len() {
            if length == limit {
                return PathResult::TooLong;
            }
            length += 1;
            let end = self.queue.len();
            for position in at..end {
                let state = self.queue[position];
                for (next, kind) in self.walks.successors(state) {
                    self.work += 1;
                    // The path may end where it begins.
                    let again = self.seen[next] == self.count;
                    if (again && next != from) || !allow(next) {
                        continue;
                    }
                    self.seen[next] = self.count;
                    self.parent[next] = (state, kind);
                    if accept(next) {
                        return PathResult::Path(self.trace(from, next), next);
                    }
                    if !again {
                        self.queue.push(next);
                    }
                }
            }
            at = end;
        }
        PathResult::Unreachable
    }

    fn trace(&self, from: StateId, to: StateId) -> Path {
        let (mut path, mut state) = (Path::new(), to);
        loop {
            let (before, kind) = self.parent[state];
            path.push((self.walks.node(before), kind));
            state = before;
            if state == from {
                break;
            }
        }
        path.reverse();
        path
    }
}

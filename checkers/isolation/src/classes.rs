//! `classify`: which classes of cycles a dependency graph contains, each with a shortest one.
//!
//! | class | its edges |
//! | --- | --- |
//! | G0 | only `ww` |
//! | G1c | `ww` and `wr`, at least one `wr` |
//! | G-single | exactly one `rw` |
//! | G-nonadjacent | several `rw`, no two in a row |
//! | G2-item | several `rw`, two of them in a row |
//!
//! A cycle of class `X-process` also has edges of the order of processes, one of class `X-realtime`
//! also real-time order.
//!
//! The classes are Adya's, with those that Elle adds. As in Elle, cycles are searched for breadth-first
//! within strongly connected components. Existence is decided exactly and, except for G-single, in
//! O(nodes + edges); only the effort to find the shortest cycle is limited. These facts make that
//! possible:
//!
//! - A closed walk without two `rw` in a row contains a cycle without two in a row: if it repeats a
//!   node, it is split there into two walks, and only one of them can have got two in a row.
//! - Real-time order needs no edges. Of two steps `a → b`, `c → d` in real-time order, one of
//!   `a → d` and `c → b` is one, too. So a cycle with several such steps contains a shorter one,
//!   down to a single step: some `x` leads to some `y` that completed before `x` was invoked.
//! - A class is implied by those above it in the table, and by the same ones with fewer kinds of
//!   edges: whatever isolation level it rules out, they rule out as well. An implied class that needs
//!   process or real-time order is left out, and so is a G-nonadjacent or G2-item that is not found
//!   quickly. Where nothing implies it, all walks of the kind that is searched for have its class.

#[cfg(test)]
mod tests;

use danso_checkers_common::limits::{LimitExceeded, check_time};
use danso_vocab::Stop;
use index_vec::{IndexVec, index_vec};

use crate::cycles::{Path, PathResult, PathSearch, ProductGraph, RwRule, StateId};
use crate::graph::{DependencyGraph, EdgeKinds};
use crate::ids::{Rank, TxnId};
use crate::reach::connected;

/// A class of cycles, the most severe one first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CycleClass {
    /// Only writes.
    G0,
    /// Writes, and reads of them.
    G1c,
    /// One read of a version that another transaction of the cycle replaced.
    GSingle,
    /// Several such reads, never two in succession.
    GNonadjacent,
    /// Any number of them.
    G2Item,
}

/// The kinds of order that a cycle needs in addition to data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum OrderKind {
    /// None.
    Data,
    /// The order of the transactions of a process.
    Process,
    /// Real-time order.
    Realtime,
}

/// All cycles of this class and of those above it, with this order or less.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CycleBound {
    /// The least severe class.
    pub class: CycleClass,
    /// The strongest order.
    pub order: OrderKind,
}

const WW_AND_WR: EdgeKinds = EdgeKinds::WW.union(EdgeKinds::WR);
const DATA_EDGES: EdgeKinds = WW_AND_WR.union(EdgeKinds::RW);
const ALL_EDGES: EdgeKinds = DATA_EDGES.union(EdgeKinds::PROCESS);

impl CycleBound {
    /// All of them, the weakest requirement first.
    pub(crate) fn all() -> impl Iterator<Item = CycleBound> {
        use CycleClass::{G0, G1c, G2Item, GNonadjacent, GSingle};
        let orders = [OrderKind::Data, OrderKind::Process, OrderKind::Realtime].into_iter();
        orders.flat_map(|order| {
            [G0, G1c, GSingle, GNonadjacent, G2Item].map(|class| CycleBound { class, order })
        })
    }

    /// The established name of a cycle of this very class and order.
    pub(crate) fn name(self) -> &'static str {
        let names = match self.class {
            CycleClass::G0 => ["G0", "G0-process", "G0-realtime"],
            CycleClass::G1c => ["G1c", "G1c-process", "G1c-realtime"],
            CycleClass::GSingle => ["G-single", "G-single-process", "G-single-realtime"],
            CycleClass::GNonadjacent => {
                ["G-nonadjacent", "G-nonadjacent-process", "G-nonadjacent-realtime"]
            }
            CycleClass::G2Item => ["G2-item", "G2-item-process", "G2-item-realtime"],
        };
        names[self.order as usize]
    }

    /// Whether a cycle of the other bound is one of this bound, too.
    pub(crate) fn covers(self, other: CycleBound) -> bool {
        other.class <= self.class && other.order <= self.order
    }

    /// What the edges of these cycles have in common.
    pub(crate) fn rule(self) -> RwRule {
        match self.class {
            CycleClass::G0 | CycleClass::G1c | CycleClass::G2Item => RwRule::Any,
            CycleClass::GSingle => RwRule::AtMostOne,
            CycleClass::GNonadjacent => RwRule::Nonadjacent,
        }
    }

    /// The walks along which these cycles are found, without steps in real-time order.
    pub(crate) fn walks(self, graph: &DependencyGraph) -> ProductGraph<'_> {
        let kinds = match self.class {
            CycleClass::G0 => EdgeKinds::WW,
            CycleClass::G1c => WW_AND_WR,
            CycleClass::GSingle | CycleClass::GNonadjacent | CycleClass::G2Item => DATA_EDGES,
        };
        let kinds =
            if self.order == OrderKind::Data { kinds } else { kinds.union(EdgeKinds::PROCESS) };
        ProductGraph::new(graph, kinds, self.rule())
    }
}

/// The budget for finding a shortest cycle of one class, in edges followed: at least this number, and
/// at least this many times all edges. After that, any cycle is good enough.
const MIN_BUDGET: u64 = 1 << 20;
const BUDGET_PER_EDGE: u64 = 4;

/// When the budget is exhausted, the shortest of this many cycles is taken.
const FALLBACK_CYCLES: usize = 8;

/// A cycle of dependencies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Cycle {
    pub(crate) bound: CycleBound,
    /// Each transaction with the kind of the edge to the next one; after the last one comes the
    /// first one.
    pub(crate) steps: Path,
}

/// Every class of cycles that `graph` contains and that no other implies, each with a shortest cycle;
/// the most severe first.
///
/// # Errors
/// If `stop` was tripped.
pub(crate) fn classify(graph: &DependencyGraph, stop: &Stop) -> Result<Vec<Cycle>, LimitExceeded> {
    let nodes = nodes_on_cycles(graph);
    if nodes.is_empty() {
        return Ok(Vec::new());
    }
    let part = graph.subgraph(&nodes);
    let mut judge = Classifier { part: &part, stop, found: Vec::new() };
    for bound in CycleBound::all() {
        check_time(stop)?;
        if bound.order > OrderKind::Data && judge.is_implied(bound) {
            continue;
        }
        let steps = match bound.order {
            OrderKind::Realtime => judge.with_realtime_edge(bound),
            _ => judge.closed(bound)?,
        };
        judge.found.extend(steps.map(|steps| Cycle { bound, steps }));
    }
    let mut found = judge.found;
    for cycle in &mut found {
        cycle.steps.retain(|(_, kind)| *kind != EdgeKinds::PASS);
        cycle.steps.iter_mut().for_each(|(node, _)| *node = nodes[*node]);
    }
    found.sort_by_key(|cycle| cycle.bound);
    Ok(found)
}

/// An order in which the transactions may have committed, where a snapshot of the data explains
/// their reads: a transaction with a greater number committed before one with a smaller number.
pub(crate) fn commit_ranks(graph: &DependencyGraph) -> IndexVec<TxnId, u32> {
    let walks = ProductGraph::new(graph, ALL_EDGES, RwRule::Nonadjacent);
    let components = walks.components();
    graph.nodes().map(|node| components.ids[walks.state(node, 1)].raw()).collect()
}

/// The nodes on cycles of any class.
fn nodes_on_cycles(graph: &DependencyGraph) -> IndexVec<TxnId, TxnId> {
    let walks = ProductGraph::new(graph, ALL_EDGES, RwRule::Any);
    let components = walks.components();
    let (ids, count) = (&components.ids, components.sizes.len());
    // The earliest completion that a component leads to, and the latest invocation that leads to it.
    let (mut end, mut begin) = (index_vec![Rank::NEVER; count], index_vec![Rank::FIRST; count]);
    for state in &components.order {
        let (here, node) = (ids[*state], walks.node(*state));
        begin[here] = graph.inv(node).max(begin[here]);
        end[here] = graph.res(node).min(end[here]);
        for (next, _) in walks.successors(*state) {
            end[here] = end[here].min(end[ids[next]]);
        }
    }
    for state in components.order.iter().rev() {
        let here = begin[ids[*state]];
        for (next, _) in walks.successors(*state) {
            begin[ids[next]] = here.max(begin[ids[next]]);
        }
    }
    let on_cycle =
        |state: &StateId| components.on_cycle(*state) || end[ids[*state]] < begin[ids[*state]];
    walks.states().filter(on_cycle).map(|state| walks.node(state)).collect()
}

/// Searches for one class after the other.
struct Classifier<'g> {
    part: &'g DependencyGraph,
    stop: &'g Stop,
    found: Vec<Cycle>,
}

/// An edge that a cycle of a class must contain.
#[derive(Clone, Copy)]
struct Anchor {
    from: TxnId,
    to: TxnId,
    kind: EdgeKinds,
}

impl Classifier<'_> {
    /// Whether a cycle was found that rules out whatever this class rules out.
    fn is_implied(&self, bound: CycleBound) -> bool {
        self.found.iter().any(|cycle| bound.covers(cycle.bound))
    }

    /// The edges of one kind that fit.
    fn anchors(&self, kind: EdgeKinds, fits: impl Fn(TxnId, TxnId) -> bool) -> Vec<Anchor> {
        let from = self.part.nodes();
        let edges = from.flat_map(|from| {
            self.part.successors(from).map(move |(to, kind)| Anchor { from, to, kind })
        });
        edges.filter(|edge| edge.kind.intersects(kind) && fits(edge.from, edge.to)).collect()
    }

    /// A cycle of this class without real-time order.
    fn closed(&self, bound: CycleBound) -> Result<Option<Path>, LimitExceeded> {
        let CycleBound { class, order } = bound;
        let more = if order == OrderKind::Data { EdgeKinds::default() } else { EdgeKinds::PROCESS };
        let walks = |class| CycleBound { class, order }.walks(self.part);
        let plain = match class {
            CycleClass::G0 => walks(CycleClass::G0),
            CycleClass::G1c | CycleClass::GSingle => walks(CycleClass::G1c),
            CycleClass::GNonadjacent | CycleClass::G2Item => walks(CycleClass::G2Item),
        };
        let kind = match (class, order) {
            (CycleClass::G0 | CycleClass::G1c, OrderKind::Process) => EdgeKinds::PROCESS,
            (CycleClass::G0, _) => EdgeKinds::WW,
            (CycleClass::G1c, _) => EdgeKinds::WR,
            _ => EdgeKinds::RW,
        };
        // Cycles of these classes have no two `rw` in a row.
        let is_nonadjacent = matches!(class, CycleClass::GSingle | CycleClass::GNonadjacent);
        let around = if is_nonadjacent { walks(CycleClass::GNonadjacent) } else { plain };
        let components = around.components();
        let anchors = self.anchors(kind, |from, to| {
            components.same(around.state(from, 0), around.state(to, u8::from(is_nonadjacent)))
        });
        if anchors.is_empty() {
            return Ok(None);
        }
        // The walk from the end of the anchor back to its beginning.
        let (back, start, end) = match class {
            CycleClass::G0 | CycleClass::G1c | CycleClass::GSingle => (plain, 0, 0),
            CycleClass::GNonadjacent => (
                ProductGraph::new(self.part, DATA_EDGES.union(more), RwRule::NonadjacentTwice),
                1,
                2,
            ),
            CycleClass::G2Item => {
                (ProductGraph::new(self.part, DATA_EDGES.union(more), RwRule::TrackLast), 1, 1)
            }
        };
        let starts: Vec<StateId> = anchors.iter().map(|a| back.state(a.to, start)).collect();
        let accept = |at: usize, state| state == back.state(anchors[at].from, end);
        let close = |at: usize, path: Path| {
            let Anchor { from, kind, .. } = anchors[at];
            [(from, kind)].into_iter().chain(path).collect::<Path>()
        };
        match shortest(back, &starts, accept) {
            ShortestPath::Path(at, path, _) => {
                let cycle = close(at, path);
                return Ok(is_simple(&cycle).then(|| merge_process_edges(&cycle)));
            }
            ShortestPath::Unreachable => return Ok(None),
            ShortestPath::BudgetExhausted => {}
        }
        let some: Vec<usize> = match class {
            CycleClass::GSingle => {
                let pairs: Vec<_> = anchors.iter().map(|a| (a.to, a.from)).collect();
                connected(plain, &pairs, self.stop)?.into_iter().collect()
            }
            CycleClass::GNonadjacent | CycleClass::G2Item if self.is_implied(bound) => Vec::new(),
            _ => (0..anchors.len()).step_by(anchors.len().div_ceil(FALLBACK_CYCLES)).collect(),
        };
        // All cycles of `plain` have the class, unless two `rw` must not follow each other.
        let (back, start, end) =
            if class == CycleClass::GNonadjacent { (back, start, end) } else { (plain, 0, 0) };
        let (mut search, mut best) = (PathSearch::new(back), None::<Path>);
        for at in some {
            let Anchor { from, to, .. } = anchors[at];
            let (goal, limit) = (back.state(from, end), best.as_ref().map(|cycle| cycle.len() - 2));
            let found =
                search.path(back.state(to, start), limit.unwrap_or(usize::MAX), |s| s == goal);
            if let PathResult::Path(path, _) = found {
                best = Some(close(at, path));
            }
        }
        Ok(best.map(|cycle| merge_process_edges(&split(cycle))))
    }

    /// A cycle of this class with one step in real-time order. Nothing implies the class, so the
    /// walks that it allows form no cycles without that step.
    fn with_realtime_edge(&self, bound: CycleBound) -> Option<Path> {
        let walks = bound.walks(self.part);
        let end = walks.earliest_completions();
        let starts: Vec<StateId> = self
            .part
            .nodes()
            .map(|node| walks.state(node, 0))
            .filter(|state| end[*state] < self.part.inv(walks.node(*state)))
            .collect();
        let accept = |at: usize, state: StateId| {
            self.part.precedes(walks.node(state), walks.node(starts[at]))
        };
        let (mut path, last) = match shortest(walks, &starts, accept) {
            ShortestPath::Path(_, path, last) => (path, last),
            ShortestPath::Unreachable => return None,
            ShortestPath::BudgetExhausted => {
                let found = PathSearch::new(walks).path(starts[0], usize::MAX, |s| accept(0, s));
                let PathResult::Path(path, last) = found else { return None };
                (path, last)
            }
        };
        path.push((walks.node(last), EdgeKinds::REALTIME));
        Some(merge_process_edges(&path))
    }
}

/// The result of looking for a shortest path from any of several states.
enum ShortestPath {
    /// Which state it begins with, the path, and the state in which it ends.
    Path(usize, Path, StateId),
    /// There is no path.
    Unreachable,
    /// The search gave up.
    BudgetExhausted,
}

/// Searches for a shortest path from any of `starts` to a state that `accept` allows for that start, by
/// iterative deepening.
fn shortest(
    walks: ProductGraph<'_>,
    starts: &[StateId],
    accept: impl Fn(usize, StateId) -> bool,
) -> ShortestPath {
    let mut search = PathSearch::new(walks);
    let budget = MIN_BUDGET.max(walks.graph.edge_count() as u64 * BUDGET_PER_EDGE);
    let mut open: Vec<usize> = (0..starts.len()).collect();
    let mut limit = 0;
    while !open.is_empty() {
        limit += 1;
        let mut left = Vec::new();
        for at in open {
            match search.path(starts[at], limit, |state| accept(at, state)) {
                PathResult::Path(path, last) => return ShortestPath::Path(at, path, last),
                PathResult::TooLong => left.push(at),
                PathResult::Unreachable => {}
            }
            if search.work > budget {
                return ShortestPath::BudgetExhausted;
            }
        }
        open = left;
    }
    ShortestPath::Unreachable
}

fn is_simple(cycle: &Path) -> bool {
    let mut nodes: Vec<TxnId> = cycle.iter().map(|(node, _)| *node).collect();
    nodes.sort_unstable();
    nodes.windows(2).all(|pair| pair[0] != pair[1])
}

/// Whether no two `rw` follow each other.
fn is_nonadjacent(cycle: &[(TxnId, EdgeKinds)]) -> bool {
    let edges = cycle.iter().map(|(_, kind)| *kind).filter(|kind| *kind != EdgeKinds::PASS);
    let next = edges.clone().cycle().skip(1);
    edges.zip(next).all(|(a, b)| !(a.intersects(EdgeKinds::RW) && b.intersects(EdgeKinds::RW)))
}

/// A cycle without repeated nodes from a closed walk without two `rw` in a row.
fn split(mut walk: Path) -> Path {
    loop {
        let mut last = rustc_hash::FxHashMap::default();
        let again = walk
            .iter()
            .enumerate()
            .find_map(|(at, (node, _))| last.insert(*node, at).map(|before| before..at));
        let Some(loops) = again else { return walk };
        let inner: Path = walk.drain(loops).collect();
        if is_nonadjacent(&inner) {
            walk = inner;
        }
    }
}

/// The order of a process is transitive, so of several of its steps in a row one is enough.
fn merge_process_edges(cycle: &Path) -> Path {
    let before = cycle.iter().cycle().skip(cycle.len() - 1);
    let needed = |((_, kind), (_, before)): &(&(TxnId, EdgeKinds), &(TxnId, EdgeKinds))| {
        !(kind.intersects(EdgeKinds::PROCESS) && before.intersects(EdgeKinds::PROCESS))
    };
    cycle.iter().zip(before).filter(needed).map(|(step, _)| *step).collect()
}

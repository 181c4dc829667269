//! [`forbidden`]: cycles that a level does not allow, many at once.
//!
//! Breadth-first searches within strongly connected components. Once one cycle is found, the cost is
//! bounded by a multiple of the size of the graph.

use danso_checkers_common::limits::{LimitExceeded, check_time};
use danso_vocab::Stop;
use index_vec::{IndexVec, index_vec};

use crate::classes::{CycleBound, CycleClass, OrderKind};
use crate::cycles::{Path, PathResult, PathSearch, ProductGraph, RwRule, StateId};
use crate::graph::{DependencyGraph, EdgeKinds};
use crate::ids::TxnId;
use crate::reach::connected;

/// The edges that may be followed to find more than one cycle, for each node and edge of the graph.
const BUDGET_FACTOR: u64 = 4;

/// Closed walks of a class or of one above it: none only if there are none. No two have a node in
/// common if they are found separately, so that each is the result of another wrong guess.
pub(super) fn forbidden(
    graph: &DependencyGraph,
    bound: CycleBound,
    stop: &Stop,
) -> Result<Vec<Path>, LimitExceeded> {
    let budget = (graph.len() + graph.edge_count()) as u64 * BUDGET_FACTOR;
    let covered = index_vec![false; graph.len()];
    let mut finder = CycleFinder { graph, stop, budget, covered, found: vec![] };
    if bound.rule() == RwRule::AtMostOne {
        let items = CycleBound { class: CycleClass::G1c, ..bound }.walks(graph);
        finder.closed(items)?;
        if finder.found.is_empty() {
            finder.single(
                items,
                CycleBound { class: CycleClass::GNonadjacent, ..bound }.walks(graph),
            )?;
        }
    } else {
        finder.closed(bound.walks(graph))?;
    }
    if bound.order == OrderKind::Realtime && finder.found.is_empty() {
        finder.with_realtime_edge(bound.walks(graph))?;
    }
    Ok(finder.found)
}

struct CycleFinder<'g> {
    graph: &'g DependencyGraph,
    stop: &'g Stop,
    budget: u64,
    /// The nodes of the walks that were found.
    covered: IndexVec<TxnId, bool>,
    found: Vec<Path>,
}

impl CycleFinder<'_> {
    fn add(&mut self, path: Path) {
        path.iter().for_each(|(node, _)| self.covered[*node] = true);
        self.found.push(path);
    }

    fn is_done(&self, work: u64) -> Result<bool, LimitExceeded> {
        check_time(self.stop)?;
        Ok(work > self.budget && !self.found.is_empty())
    }

    /// Walks that end where they begin.
    fn closed(&mut self, walks: ProductGraph<'_>) -> Result<(), LimitExceeded> {
        let components = walks.components();
        if !components.are_cyclic() {
            return Ok(());
        }
        let mut search = PathSearch::new(walks);
        for state in walks.states() {
            if !components.on_cycle(state) || self.covered[walks.node(state)] {
                continue;
            }
            if self.is_done(search.work)? {
                break;
            }
            let allow = |next| components.same(next, state);
            let found = search.path_within(state, usize::MAX, allow, |next| next == state);
            if let PathResult::Path(path, _) = found {
                self.add(path);
            }
        }
        Ok(())
    }

    /// Cycles with one `rw`, where there are none without. `items` are the walks without `rw`, `all`
    /// those without two in a row.
    fn single(
        &mut self,
        items: ProductGraph<'_>,
        all: ProductGraph<'_>,
    ) -> Result<(), LimitExceeded> {
        let components = all.components();
        let mut pairs = Vec::new();
        for from in self.graph.nodes() {
            for (to, kind) in self.graph.successors(from) {
                if kind.intersects(EdgeKinds::RW)
                    && components.same(all.state(from, 0), all.state(to, 1))
                {
                    pairs.push((to, from));
                }
            }
        }
        let mut search = PathSearch::new(items);
        // Adds the `rw` between two nodes with the way back, if there is one.
        let mut close = |finder: &mut Self, from: TxnId, to: TxnId| {
            let allow =
                |state| components.same(all.state(items.node(state), 0), all.state(from, 0));
            let (start, goal) = (items.state(to, 0), items.state(from, 0));
            let found = search.path_within(start, usize::MAX, allow, |state| state == goal);
            if let PathResult::Path(path, _) = found {
                finder.add([(from, EdgeKinds::RW)].into_iter().chain(path).collect());
            }
            search.work > finder.budget
        };
        let mut exhausted = false;
        for (to, from) in &pairs {
            if !self.covered[*from] && !self.covered[*to] {
                exhausted = close(self, *from, *to);
            }
            if exhausted {
                break;
            }
        }
        if self.found.is_empty()
            && exhausted
            && let Some(pair) = connected(items, &pairs, self.stop)?
        {
            close(self, pairs[pair].1, pairs[pair].0);
        }
        Ok(())
    }

    /// Walks to a transaction that completed before the first one was invoked, where there are no
    /// closed ones. More than one step in real-time order is never needed; see `classes`.
    fn with_realtime_edge(&mut self, walks: ProductGraph<'_>) -> Result<(), LimitExceeded> {
        let end = walks.earliest_completions();
        let mut search = PathSearch::new(walks);
        for node in self.graph.nodes() {
            let start = walks.state(node, 0);
            if end[start] >= self.graph.inv(node) || self.covered[node] {
                continue;
            }
            if self.is_done(search.work)? {
                break;
            }
            let allow = |state: StateId| end[state] < self.graph.inv(node);
            let accept = |state| self.graph.precedes(walks.node(state), node);
            let found = search.path_within(start, usize::MAX, allow, accept);
            if let PathResult::Path(mut path, last) = found {
                path.push((walks.node(last), EdgeKinds::REALTIME));
                self.add(path);
            }
        }
        Ok(())
    }
}

//! `connected`: whether one of many pairs of nodes is connected by a path.
//!
//! Bit-parallel reachability on the condensation of the graph. Its components are sorted
//! topologically, early transactions first. A path between two components uses only those between them
//! in this order, which are few since dependencies rarely reach far back in time. One pass over such a
//! range answers `PAIRS_PER_PASS` queries at once.
//!
//! Invariant: when the pass arrives at a component, its bit set holds all sources that reach it.
//! Cost: for each pass, the edges in its range.

use danso_checkers_common::limits::{LimitExceeded, check_time};
use danso_vocab::Stop;
use index_vec::{IndexVec, index_vec};
use petgraph::visit::IntoNeighbors;

use crate::components::{ComponentId, Components};
use crate::cycles::{ProductGraph, StateId};
use crate::ids::{Position, Rank, TxnId, positions};
use crate::index_rows::IndexRows;
use crate::topological::toposort_by_key;

const PAIRS_PER_PASS: usize = 256;

/// One bit for each pair of a pass.
type PairSet = [u64; PAIRS_PER_PASS / 64];

/// The first pair `(from, to)` found for which a walk leads from one node to the other. The rule of
/// `walks` must allow all sequences of edges.
///
/// # Errors
/// If `stop` was tripped.
pub(crate) fn connected(
    walks: ProductGraph<'_>,
    pairs: &[(TxnId, TxnId)],
    stop: &Stop,
) -> Result<Option<usize>, LimitExceeded> {
    let components = walks.components();
    let component = |node: TxnId| components.ids[walks.state(node, 0)];
    if let Some(pair) = pairs.iter().position(|(from, to)| component(*from) == component(*to)) {
        return Ok(Some(pair));
    }
    let (position, successors) = condense(walks, &components);
    let mut queries: Vec<(Position, Position, usize)> = (0..)
        .zip(pairs)
        .map(|(pair, (from, to))| (position[component(*from)], position[component(*to)], pair))
        .filter(|(from, to, _)| from < to)
        .collect();
    // Pairs with ranges of similar length share a pass, so that few long ones do not slow down all.
    queries.sort_by_key(|(from, to, _)| ((to.raw() - from.raw()).ilog2(), *from));
    let mut reached: IndexVec<Position, PairSet> = index_vec![PairSet::default(); successors.len()];
    for group in queries.chunks(PAIRS_PER_PASS) {
        check_time(stop)?;
        let first = group.iter().map(|(from, ..)| *from).min().unwrap_or_default();
        let last = group.iter().map(|(_, to, _)| *to).max().unwrap_or_default();
        for (bit, (from, ..)) in group.iter().enumerate() {
            reached[*from][bit / 64] |= 1 << (bit % 64);
        }
        for at in (first.raw()..=last.raw()).map(Position::from_raw) {
            let sources = reached[at];
            if sources == PairSet::default() {
                continue;
            }
            for next in successors[at].iter().filter(|next| **next <= last) {
                reached[*next].iter_mut().zip(sources).for_each(|(set, more)| *set |= more);
            }
        }
        for (bit, (_, to, pair)) in group.iter().enumerate() {
            if reached[*to][bit / 64] >> (bit % 64) & 1 == 1 {
                return Ok(Some(*pair));
            }
        }
        reached[first..=last].raw.fill(PairSet::default());
    }
    Ok(None)
}

/// The condensation, in a topological order in which early transactions come first: the position of
/// each component, and the successors of each position.
fn condense(
    walks: ProductGraph<'_>,
    components: &Components<StateId>,
) -> (IndexVec<ComponentId, Position>, IndexRows<Position, Position>) {
    let count = components.sizes.len();
    let mut invoked: IndexVec<ComponentId, Rank> = index_vec![Rank::NEVER; count];
    let mut edges = Vec::new();
    for (state, id) in components.ids.iter_enumerated() {
        invoked[*id] = invoked[*id].min(walks.graph.inv(walks.node(state)));
        let targets = walks.neighbors(state).map(|next| components.ids[next]);
        edges.extend(targets.filter(|next| next != id).map(|next| (*id, next)));
    }
    let condensation = IndexRows::new(count, edges.iter().copied());
    let position = positions(&toposort_by_key(&condensation, |id| invoked[id]));
    let edges = edges.iter().map(|(from, to)| (position[*from], position[*to]));
    let successors = IndexRows::new(count, edges);
    (position, successors)
}

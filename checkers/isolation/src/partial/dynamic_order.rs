//! [`DynamicOrder`]: a topological order of events that is maintained while edges are added and
//! removed.
//!
//! This is the dynamic topological sort of Pearce and Kelly. Invariant: every edge leads to a later
//! position. If a new edge leads backwards, only events between its ends move, so it costs as much as
//! searching and sorting the affected region. Removing an edge costs O(1).
//!
//! petgraph's `Acyclic` has the same algorithm, but searches recursively and cannot begin with a given
//! order. Its `dijkstra` and `astar` do not return the edges of a path, which may be parallel. The test
//! compares this module with petgraph's reachability.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::iter::Map;

use danso_checkers_common::index::OptionIdx;
use danso_checkers_common::index_types;
use index_vec::{IndexVec, index_vec};
use petgraph::Direction;
use petgraph::Direction::{Incoming, Outgoing};
use petgraph::visit::IntoNeighbors;
use rustc_hash::FxHashMap;

use crate::ids::Position;
use crate::topological::toposort_by_key;
use crate::visit::dense_nodes;

index_types! {
    /// A start or a commit of a transaction, or an auxiliary event.
    pub(super) struct EventId;
}

index_types! {
    /// An edge, numbered in the order of insertion.
    struct EdgeId;
}

/// The number of edges of a cycle through which a shorter one is searched for.
const SHORTENING_ATTEMPTS: usize = 16;

/// A dependency, and why it exists.
#[derive(Clone, Copy)]
pub(super) struct EventEdge<W> {
    pub(super) from: EventId,
    pub(super) to: EventId,
    pub(super) why: W,
}

/// One link in each of two lists of edges, by `Direction::index`.
type Links = [OptionIdx<EdgeId>; 2];

/// See the [module](self).
pub(super) struct DynamicOrder<W> {
    positions: IndexVec<EventId, Position>,
    events: IndexVec<Position, EventId>,
    edges: IndexVec<EdgeId, EventEdge<W>>,
    /// Linked lists of the outgoing and the incoming edges of each event, the latest first.
    heads: IndexVec<EventId, Links>,
    next: IndexVec<EdgeId, Links>,
    /// The number of the search that last reached each event.
    seen: IndexVec<EventId, u32>,
    searches: u32,
}

impl<W: Copy> DynamicOrder<W> {
    /// For events with these ranks, of which the lowest comes first where possible.
    ///
    /// # Errors
    /// With the edges of a cycle, in their order.
    pub(super) fn new(
        ranks: &IndexVec<EventId, u64>,
        edges: Vec<EventEdge<W>>,
    ) -> Result<Self, Vec<EventEdge<W>>> {
        let count = ranks.len();
        let mut order = DynamicOrder {
            positions: index_vec![Position::ABSENT; count],
            events: IndexVec::new(),
            edges: IndexVec::with_capacity(edges.len()),
            heads: index_vec![[OptionIdx::NONE; 2]; count],
            next: IndexVec::with_capacity(edges.len()),
            seen: index_vec![0; count],
            searches: 0,
        };
        edges.into_iter().for_each(|edge| order.push(edge));
        order.events = toposort_by_key(&order, |event| ranks[event]).into();
        for (position, event) in order.events.iter_enumerated() {
            order.positions[*event] = position;
        }
        if order.events.len() == count { Ok(order) } else { Err(order.cycle()) }
    }

    /// A cycle among the events that could not be sorted. Each of these has such a predecessor.
    fn cycle(mut self) -> Vec<EventEdge<W>> {
        let is_unsorted = |event: EventId| self.position(event) == Position::ABSENT;
        let mut event =
            self.positions.indices().find(|event| is_unsorted(*event)).unwrap_or_default();
        let (mut path, mut reached) = (Vec::new(), FxHashMap::default());
        while !reached.contains_key(&event) {
            reached.insert(event, path.len());
            let edge = self.adjacent(event, Incoming).find(|edge| is_unsorted(edge.from));
            let Some(edge) = edge else { break };
            path.push(edge);
            event = edge.from;
        }
        let mut best = path.split_off(reached.get(&event).copied().unwrap_or(0));
        best.reverse();
        // All events have the same position, so none is out of reach.
        self.positions.raw.fill(Position::default());
        for edge in best.clone().into_iter().take(SHORTENING_ATTEMPTS) {
            let back = self.path(edge.to, edge.from, |_| false);
            if back.len() + 1 < best.len() {
                best = [edge].into_iter().chain(back).collect();
            }
        }
        best
    }

    pub(super) fn position(&self, event: EventId) -> Position {
        self.positions[event]
    }

    fn event_count(&self) -> usize {
        self.heads.len()
    }

    pub(super) fn edge_count(&self) -> usize {
        self.edges.len()
    }

    /// The edges from an event, or to it.
    fn adjacent(&self, event: EventId, direction: Direction) -> Adjacent<'_, W> {
        let edge = self.heads[event][direction.index()];
        Adjacent { edges: &self.edges, next: &self.next, edge, direction }
    }

    fn push(&mut self, edge: EventEdge<W>) {
        let id = self.edges.push(edge).into();
        let from = std::mem::replace(&mut self.heads[edge.from][Outgoing.index()], id);
        let to = std::mem::replace(&mut self.heads[edge.to][Incoming.index()], id);
        self.next.push([from, to]);
    }

    /// Removes all edges but the first ones. The order remains.
    pub(super) fn truncate(&mut self, count: usize) {
        while self.edges.len() > count {
            let (Some(edge), Some([from, to])) = (self.edges.pop(), self.next.pop()) else {
                break;
            };
            self.heads[edge.from][Outgoing.index()] = from;
            self.heads[edge.to][Incoming.index()] = to;
        }
    }

    /// Adds an edge, unless that makes a cycle: `false`.
    pub(super) fn add(&mut self, edge: EventEdge<W>) -> bool {
        if self.position(edge.from) >= self.position(edge.to) {
            let Some(later) = self.reached(edge.to, edge.from, Outgoing) else { return false };
            let earlier = self.reached(edge.from, edge.to, Incoming).unwrap_or_default();
            let moved: Vec<EventId> = earlier.into_iter().chain(later).collect();
            let mut positions: Vec<_> = moved.iter().map(|event| self.position(*event)).collect();
            positions.sort_unstable();
            for (event, position) in moved.into_iter().zip(positions) {
                self.positions[event] = position;
                self.events[position] = event;
            }
        }
        self.push(edge);
        true
    }

    /// Whether a path leads from one event to another one, or they are the same.
    pub(super) fn has_path(&mut self, from: EventId, to: EventId) -> bool {
        self.position(from) <= self.position(to) && self.reached(from, to, Outgoing).is_none()
    }

    /// An event and those that paths lead to, up to the position of `goal`, in order. `None` if that
    /// is one of them.
    fn reached(
        &mut self,
        start: EventId,
        goal: EventId,
        direction: Direction,
    ) -> Option<Vec<EventId>> {
        self.searches += 1;
        let (search, end) = (self.searches, self.position(goal));
        let mut found = vec![start];
        self.seen[start] = search;
        let mut at = 0;
        while let Some(event) = found.get(at).copied() {
            if event == goal {
                return None;
            }
            at += 1;
            let edge = self.heads[event][direction.index()];
            for edge in (Adjacent { edges: &self.edges, next: &self.next, edge, direction }) {
                let (other, is_inside) = match direction {
                    Outgoing => (edge.to, self.positions[edge.to] <= end),
                    Incoming => (edge.from, self.positions[edge.from] >= end),
                };
                if is_inside && self.seen[other] != search {
                    self.seen[other] = search;
                    found.push(other);
                }
            }
        }
        found.sort_unstable_by_key(|event| self.position(*event));
        Some(found)
    }

    /// For each event, a bit set of those among the first `count` events that lead to it.
    pub(super) fn ancestors(&self, count: usize) -> IndexVec<EventId, Vec<u64>> {
        let mut sets: IndexVec<EventId, Vec<u64>> = index_vec![Vec::new(); self.event_count()];
        for event in &self.events {
            let mut set = vec![0; count.div_ceil(64)];
            for edge in self.adjacent(*event, Incoming) {
                set.iter_mut().zip(&sets[edge.from]).for_each(|(set, before)| *set |= before);
                let from = edge.from.index();
                if from < count {
                    set[from / 64] |= 1 << (from % 64);
                }
            }
            sets[*event] = set;
        }
        sets
    }

    /// The edges of a path with as few `open` edges as possible, and then as few edges as possible, by
    /// Dijkstra's algorithm.
    pub(super) fn path(
        &self,
        from: EventId,
        to: EventId,
        open: impl Fn(W) -> bool,
    ) -> Vec<EventEdge<W>> {
        let end = self.position(to);
        // The cost of reaching each event, and the last edge on the way.
        let mut best = FxHashMap::<EventId, ((u32, u32), Option<EventEdge<W>>)>::default();
        best.insert(from, ((0, 0), None));
        let mut queue = BinaryHeap::from([Reverse(((0, 0), from))]);
        while let Some(Reverse((cost, event))) = queue.pop() {
            if event == to {
                break;
            }
            if best[&event].0 < cost {
                continue;
            }
            for edge in self.adjacent(event, Outgoing).filter(|edge| self.position(edge.to) <= end)
            {
                let cost = (cost.0 + u32::from(open(edge.why)), cost.1 + 1);
                if best.get(&edge.to).is_none_or(|(other, _)| cost < *other) {
                    best.insert(edge.to, (cost, Some(edge)));
                    queue.push(Reverse((cost, edge.to)));
                }
            }
        }
        let last = |event: EventId| best.get(&event)?.1;
        let mut path: Vec<_> = std::iter::successors(last(to), |edge| last(edge.from)).collect();
        path.reverse();
        path
    }
}

/// The edges in one of the lists of an event.
pub(super) struct Adjacent<'o, W> {
    edges: &'o IndexVec<EdgeId, EventEdge<W>>,
    next: &'o IndexVec<EdgeId, Links>,
    edge: OptionIdx<EdgeId>,
    direction: Direction,
}

impl<W: Copy> Iterator for Adjacent<'_, W> {
    type Item = EventEdge<W>;

    fn next(&mut self) -> Option<EventEdge<W>> {
        let id = self.edge.get()?;
        self.edge = self.next[id][self.direction.index()];
        Some(self.edges[id])
    }
}

dense_nodes!([W: Copy] DynamicOrder<W>, EventId, event_count);

impl<'o, W: Copy> IntoNeighbors for &'o DynamicOrder<W> {
    type Neighbors = Map<Adjacent<'o, W>, fn(EventEdge<W>) -> EventId>;

    fn neighbors(self, event: EventId) -> Self::Neighbors {
        self.adjacent(event, Outgoing).map(|edge| edge.to)
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::Rng;
    use petgraph::algo::has_path_connecting;

    use super::*;

    #[test]
    fn the_order_satisfies_all_edges_or_there_is_a_cycle() {
        let (mut rng, mut cycles) = (Rng::new(4), 0);
        for _ in 0..500 {
            let count = rng.between(2, 12);
            let ranks = index_vec![0; count as usize];
            let mut order = DynamicOrder::new(&ranks, Vec::new()).ok().unwrap();
            for _ in 0..40 {
                let [from, to] = [(), ()].map(|()| EventId::new(rng.below(count) as usize));
                let edge = EventEdge { from, to, why: () };
                let contradicts = order.has_path(to, from);
                assert_eq!(contradicts, has_path_connecting(&order, to, from, None));
                assert_eq!(order.add(edge), !contradicts);
                if contradicts {
                    let path = order.path(to, from, |()| true);
                    assert!(path.windows(2).all(|pair| pair[0].to == pair[1].from));
                    assert_eq!(path.last().map_or(to, |last| last.to), from);
                    cycles += 1;
                    order.truncate(rng.below(order.edge_count() as u64 + 1) as usize);
                }
                let mut edges = order.edges.raw.clone();
                assert!(edges.iter().all(|e| order.position(e.from) < order.position(e.to)));
                assert!(DynamicOrder::new(&ranks, edges.clone()).is_ok());
                edges.push(edge);
                if let Err(cycle) = DynamicOrder::new(&ranks, edges) {
                    let next = cycle.iter().cycle().skip(1);
                    assert!(cycle.iter().zip(next).all(|(a, b)| a.to == b.from));
                    assert!(!cycle.is_empty());
                }
            }
        }
        assert!(cycles > 1_000, "{cycles}");
    }
}

//! The guided engine: a [`Beam`] over the most likely configurations at each response.
//!
//! After a wrong choice the exact engines try everything that can follow it, which includes every
//! sequence of the operations of unknown outcome so far. This engine gives each move a cost instead, as
//! sequential decoding does (Zigangirov 1966, Jelinek 1969), and tries cheap ones first. A result that
//! fits lowers the cost; taking effect early, against a [hint](Hints), or long after a timeout raises it.
//!
//! It can only find an order, which is replayed like any other. States are not interned, so its memory
//! is that of the recent beams.

mod dead_end;
mod tuning;

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::hash::BuildHasher;
use std::rc::Rc;

use rustc_hash::{FxBuildHasher, FxHashMap, FxHashSet};

use super::super::beam::{Beam, Layers, Pace, Path};
use super::super::object::erased::{ErasedModel, State};
use super::super::object::{ClassIdx, Item};
use super::hints::Hints;
use super::timeline::{Cursor, EventIdx, ItemIdx, OpenOp, Timeline, TimelineEvent};
use super::{Budget, Problem};
use dead_end::DeadEnds;
use tuning::{
    AGAINST_CHAIN, AGAINST_HINT, AGAINST_LEARNED, BY_TIMES, BY_VALUES, CLOSER,
    FAILURES_WITH_CHAINS, FITS, Tuning,
};

/// A set of slots, or of the moves at one response.
type Bits = u128;

/// The moves at one response at most, which bounds the memory.
const MAX_MOVES: usize = 1 << 17;

/// Up to this width, only the most common mistakes are corrected.
const NARROW: usize = 4;

/// The number of responses within which the cause of a dead end is looked for, at least.
const LOOK_BACK: usize = 256;

/// A state of an order, with the operation after which the order had it.
type Snapshot = (Option<ItemIdx>, State);

/// A configuration.
#[derive(Clone)]
pub(crate) struct Node {
    state: State,
    /// The slots of the open operations that are linearized.
    linearized: Bits,
    /// The operations of unknown outcome that are, each with the event at which it was.
    used: Path<(ItemIdx, EventIdx)>,
    pub(crate) order: Path<ItemIdx>,
    cost: i64,
    /// The part of the cost that depends on the time that its open operations have left.
    timing: i64,
    /// The last two, from which its recent states can be computed; none for a model with hints.
    snapshots: Option<Rc<[Snapshot; 2]>>,
}

/// An operation that can take effect before the current response.
struct Move {
    item: ItemIdx,
    class: ClassIdx,
    /// The bit of its slot; none if its outcome is unknown.
    slot: Bits,
    cost: i64,
    /// The earlier moves that the model cannot tell from it.
    twins: Bits,
    /// The moves that probably precede it, once that was needed.
    after: Option<Bits>,
}

/// The layers are the responses.
pub(crate) struct Guided<'g> {
    items: &'g [Item],
    line: &'g Timeline,
    hints: Hints<'g>,
    cursor: Cursor<'g>,
    responses: Vec<EventIdx>,
    /// The operations of unknown outcome, each after the event before which it was invoked.
    unknown: Vec<(EventIdx, ItemIdx)>,
    dead_ends: DeadEnds,
    /// Whether the model says nothing about its operations.
    is_opaque: bool,
    tuning: &'static Tuning,
    budget: &'g Budget,
}

/// `None` if too many operations are open at once.
pub(crate) fn beam<'g>(
    model: &'g ErasedModel,
    Problem { object, line, .. }: Problem<'g>,
    items: &'g [Item],
    is_opaque: bool,
    budget: &'g Budget,
) -> Option<Beam<Guided<'g>>> {
    if line.slots > Bits::BITS as usize {
        return None;
    }
    let events = (0..line.len()).map(EventIdx::new);
    let responses = events.filter(|at| matches!(line.event(*at), TimelineEvent::Response(_)));
    let mut unknown: Vec<_> = line.pools.iter().flat_map(|pool| pool.invocations()).collect();
    unknown.sort_unstable();
    let (hints, cursor) = (Hints::new(model, object, items, is_opaque, budget), Cursor::new(line));
    let (responses, dead_ends) = (responses.collect(), DeadEnds::default());
    let tuning = if is_opaque && !hints.has_chains() { &BY_TIMES } else { &BY_VALUES };
    let guided = Guided {
        items,
        line,
        hints,
        cursor,
        responses,
        unknown,
        dead_ends,
        is_opaque,
        tuning,
        budget,
    };
    let (used, order) = (Path::default(), Path::default());
    let snapshots = is_opaque.then(|| Rc::new([(None, model.init()), (None, model.init())]));
    Some(Beam::new(
        guided,
        Node { state: model.init(), linearized: 0, used, order, cost: 0, timing: 0, snapshots },
    ))
}

fn bit(open: &OpenOp) -> Bits {
    1 << open.slot.raw()
}

/// The positions of the bits that are set.
fn members(bits: Bits) -> impl Iterator<Item = usize> {
    let rests = std::iter::successors(Some(bits), |rest| Some(rest & rest.wrapping_sub(1)));
    rests.take_while(|rest| *rest != 0).map(|rest| rest.trailing_zeros() as usize)
}

impl Guided<'_> {
    /// The cost of an open operation that is linearized already.
    fn timing(&self, op: &OpenOp, observes: bool) -> i64 {
        let now = self.items[self.cursor.open()[0].item.index()].res;
        let Item { inv, res, .. } = self.items[op.item.index()];
        let (least, more) = match observes {
            true => self.tuning.observed,
            false if res == now || !self.hints.links[op.item].sources.is_empty() => return 0,
            false => self.tuning.early[self.dead_ends.repeats / 2 % 2],
        };
        least + more * (res - now) as i64 / (res - inv) as i64
    }

    /// Linearizes an observer if it is possible.
    fn observe(&self, node: &mut Node, open: &OpenOp) {
        let is_same = |next: State| open.observer || next == node.state;
        if (open.observer || self.hints.observes(open.item))
            && node.linearized & bit(open) == 0
            && self.hints.step(&node.state, open.item).is_some_and(is_same)
        {
            node.linearized |= bit(open);
            node.order.push(open.item);
            let timing = self.timing(open, true);
            (node.cost, node.timing) = (node.cost + timing, node.timing + timing);
        }
    }

    /// The moves at the cursor, and the first event at which one of unknown outcome can have been made.
    fn moves(&self, width: usize) -> (Vec<Move>, EventIdx) {
        let (open, links) = (self.cursor.open(), &self.hints.links);
        let mut moves = Vec::<Move>::new();
        let mut add = |item: ItemIdx, slot, cost| {
            let class = self.items[item.index()].class;
            let twins = (0..).zip(&moves).filter(|(_, other)| other.class == class);
            if moves.len() < Bits::BITS as usize {
                let twins = twins.map(|(at, _)| 1 << at).sum();
                moves.push(Move { item, class, slot, cost, twins, after: None });
            }
        };
        let is_idle = |op: &OpenOp| op.item != open[0].item && self.hints.is_idle(op.item);
        for op in open.iter().filter(|op| !op.observer && !is_idle(op)) {
            add(op.item, bit(op), self.timing(op, false));
        }
        let begun = self.unknown.partition_point(|(since, _)| *since <= self.cursor.at);
        let recent = begun.saturating_sub(self.line.slots / 2 + 4 + 2 * width.isqrt());
        // Older ones only if the result shows them, and after a failure.
        let sources = links[open[0].item]
            .sources
            .iter()
            .chain(&links[open[0].item].possible_source)
            .filter(|_| width > NARROW);
        let position = |item| self.unknown[..recent].binary_search_by_key(item, |it| it.1).ok();
        let mut first = self.cursor.at;
        for at in
            sources.filter_map(position).chain((recent..begun).rev()).take(Bits::BITS as usize)
        {
            let (since, item) = self.unknown[at];
            let age = 1 + (self.cursor.at - since).index() / (1 + self.line.slots);
            let is_unseen = links[item].produces && links[item].consumer.is_none();
            let Tuning { unknown: (least, older), unseen, .. } = self.tuning;
            let idle = 2 * AGAINST_HINT * i64::from(self.hints.is_idle(item));
            add(
                item,
                0,
                least + older * i64::from(age.ilog2()) + unseen * i64::from(is_unseen) + idle,
            );
            first = first.min(since);
        }
        (moves, first)
    }

    /// The moves that probably precede an operation.
    fn predecessors(&mut self, moves: &[Move], item: ItemIdx) -> Bits {
        let others = (0..).zip(moves).filter(|(_, other)| other.item != item);
        others.filter(|(_, it)| self.hints.precedes(it.item, item)).map(|(at, _)| 1 << at).sum()
    }

    /// Whether an operation probably follows one that is not invoked yet.
    fn is_premature(&mut self, item: ItemIdx) -> bool {
        let now = self.items[self.cursor.open()[0].item.index()].res;
        let next = self.items.partition_point(|other| other.inv < now);
        let later = (next..self.items.len()).take(self.line.slots);
        let later = later.take_while(|at| self.items[*at].inv < self.items[item.index()].res);
        later.map(ItemIdx::new).any(|other| self.hints.precedes(other, item))
    }

    /// Makes the moves cheap that probably precede the operation that responds.
    fn prefer_predecessors(&mut self, moves: &mut [Move], available: Bits) {
        let responds = self.cursor.open()[0].item;
        let (mut open, mut seen, mut premature) = (self.predecessors(moves, responds), 0, 0);
        if let Some(own) = moves.first_mut().filter(|first| first.item == responds) {
            (own.after, seen) = (Some(open), 1);
        }
        while let Some(at) = members(open & available & !seen).next() {
            seen |= 1 << at;
            if self.is_premature(moves[at].item) {
                premature |= 1 << at;
                moves[at].cost += AGAINST_HINT;
                continue;
            }
            let after = self.predecessors(moves, moves[at].item);
            (moves[at].after, moves[at].cost) = (Some(after), -1);
            open |= after;
        }
        moves.iter_mut().flat_map(|it| &mut it.after).for_each(|after| *after &= !premature);
    }

    /// Whether an operation is not linearized.
    fn is_pending(&self, node: &Node, item: ItemIdx) -> bool {
        let (entry, open) = (self.line.entry(item), self.cursor.open());
        if entry.end == EventIdx::NEVER {
            return node.used.backwards().take(LOOK_BACK).all(|(used, _)| used != item);
        }
        let is_early = open.iter().any(|it| it.item == item && node.linearized & bit(it) != 0);
        entry.end >= self.cursor.at && !is_early
    }

    /// The configuration after a move, if that is possible and of any use.
    fn apply(&self, node: &Node, chosen: &Move, cost: i64) -> Option<Node> {
        let state = self.hints.step(&node.state, chosen.item)?;
        let is_changed = state != node.state;
        let mut next =
            Node { state, cost, linearized: node.linearized | chosen.slot, ..node.clone() };
        next.order.push(chosen.item);
        if self.hints.learned_before(chosen.item).iter().any(|it| self.is_pending(node, *it)) {
            next.cost += AGAINST_LEARNED;
        }
        if chosen.slot != 0 {
            next.timing += self.timing(&self.line.entry(chosen.item), false);
        } else {
            next.used.push((chosen.item, self.cursor.at));
            let (states, is_pending) = ([&node.state, &next.state], |it| self.is_pending(node, it));
            next.cost += match self.hints.continues_chain(chosen.item, states, &is_pending) {
                Some(true) => -FITS,
                Some(false) if self.dead_ends.repeats <= FAILURES_WITH_CHAINS => return None,
                Some(false) => AGAINST_CHAIN,
                None => 0,
            };
        }
        if !self.hints.links[chosen.item].sources.is_empty() {
            next.cost -= FITS;
        }
        if is_changed && self.is_opaque {
            let waiting = self.cursor.open().iter().filter(|it| next.linearized & bit(it) == 0);
            let waiting = waiting.map(|it| it.item);
            self.hints.prefetch(&next.state, waiting.clone().filter(|it| self.hints.observes(*it)));
            let difficult = waiting.filter(|it| self.dead_ends.difficult.contains(it));
            let closer = difficult.filter_map(|it| {
                let [from, to] = [node, &next].map(|node| self.hints.distance(&node.state, it));
                Some(from?.cmp(&to?) as i64)
            });
            next.cost -= CLOSER * closer.sum::<i64>();
        }
        if is_changed {
            self.cursor.open().iter().for_each(|open| self.observe(&mut next, open));
        }
        (is_changed || chosen.slot != 0).then_some(next)
    }

    /// Drops the configurations that a better one reaches with one move or none, until `width` are found.
    /// Otherwise the orders of independent operations would fill the beam.
    fn drop_covered(&self, nodes: &mut Vec<Node>, width: usize) {
        let is_change = |it: &&OpenOp| !it.observer && !self.hints.is_idle(it.item);
        let changes: Vec<&OpenOp> = self.cursor.open().iter().filter(is_change).collect();
        let mask: Bits = changes.iter().copied().map(bit).sum();
        let (mut better, mut kept) = (FxHashMap::<_, Vec<(Bits, State)>>::default(), 0);
        nodes.retain(|node| {
            let used = node
                .used
                .backwards()
                .take(NARROW)
                .fold(0, |all, it| all ^ FxBuildHasher.hash_one(it.0));
            let without = |slot: Bits| {
                let alike =
                    better.get(&(node.linearized & mask & !slot, used)).into_iter().flatten();
                alike
                    .filter(move |it| node.linearized & !slot & !it.0 == 0)
                    .map(|it| &it.1)
                    .take(NARROW)
            };
            let is_covered = kept >= width
                || without(0).any(|state| *state == node.state)
                || changes.iter().filter(|it| node.linearized & bit(it) != 0).any(|it| {
                    without(bit(it))
                        .any(|from| self.hints.step(from, it.item).as_ref() == Some(&node.state))
                });
            better
                .entry((node.linearized & mask, used))
                .or_default()
                .push((node.linearized, node.state.clone()));
            kept += usize::from(!is_covered);
            !is_covered
        });
    }

    /// Best-first search from configurations that lack the operation that responds to some that have it.
    fn extend(&mut self, roots: Vec<Node>, width: usize, passed: &mut Vec<Node>) -> usize {
        let (responds, (mut moves, first)) = (bit(&self.cursor.open()[0]), self.moves(width));
        let mut by_item: Vec<(ItemIdx, Bits)> = Vec::new();
        // Those of unknown outcome whose value a later result may still need.
        let mut scarce = 0;
        for (at, it) in moves.iter().enumerate().filter(|(_, it)| it.slot == 0) {
            by_item.push((it.item, 1 << at));
            scarce |= Bits::from(width > NARROW && self.hints.links[it.item].produces) << at;
        }
        by_item.sort_unstable();
        let left = |node: &Node| {
            let used = node.used.backwards().take_while(|(_, at)| *at >= first);
            let used =
                used.filter_map(|(item, _)| by_item.binary_search_by_key(&item, |it| it.0).ok());
            let all = (0..).zip(&moves).filter(|(_, it)| node.linearized & it.slot == 0);
            used.fold(all.map(|(at, _)| 1 << at).sum::<Bits>(), |left, at| left & !by_item[at].1)
        };
        // A collision only loses a configuration.
        let hash = |left: Bits, node: &Node| {
            FxBuildHasher.hash_one((left & scarce, node.linearized, &node.state))
        };
        let mut seen: FxHashSet<u64> = passed.iter().map(|node| hash(left(node), node)).collect();
        let mut nodes: Vec<(Bits, Node)> = roots.into_iter().map(|it| (left(&it), it)).collect();
        seen.extend(nodes.iter().map(|(left, node)| hash(*left, node)));
        self.prefer_predecessors(&mut moves, nodes.iter().fold(0, |all, (left, _)| all | left));
        let (mut queue, mut expanded, mut tried) = (BinaryHeap::new(), 0, 0);
        let cost = |(left, node): &(Bits, Node), it: &Move| {
            let against = (it.after.unwrap_or(0) & left).count_ones();
            node.cost + it.cost + AGAINST_HINT * i64::from(against)
        };
        let (usual, persistence) = (self.tuning.moves_per_width * width, self.tuning.persistence);
        let has_failed = self.dead_ends.last.as_ref().is_some_and(|(at, _)| *at == self.cursor.at);
        let again = if has_failed { persistence.1 * usual } else { 0 };
        let most = (persistence.0 * (usual + moves.len()) + again).min(MAX_MOVES);
        while tried < if passed.is_empty() { most } else { usual } && !self.budget.stop.is_tripped()
        {
            for (parent, node) in nodes.iter().enumerate().skip(expanded) {
                let distinct = members(node.0).filter(|at| moves[*at].twins & node.0 == 0);
                queue.extend(distinct.map(|at| Reverse((cost(node, &moves[at]), parent, at))));
            }
            expanded = nodes.len();
            let Some(Reverse((estimate, parent, at))) = queue.pop() else { break };
            if moves[at].after.is_none() {
                moves[at].after = Some(self.predecessors(&moves, moves[at].item));
                moves[at].cost += AGAINST_HINT * i64::from(self.is_premature(moves[at].item));
            }
            let cost = cost(&nodes[parent], &moves[at]);
            if cost > estimate {
                queue.push(Reverse((cost, parent, at)));
                continue;
            }
            tried += 1;
            let (left, node) = (nodes[parent].0 & !(1 << at), &nodes[parent].1);
            match self.apply(node, &moves[at], cost).filter(|next| seen.insert(hash(left, next))) {
                Some(next) if next.linearized & responds != 0 => passed.push(next),
                Some(next) => nodes.push((left, next)),
                None => {}
            }
        }
        self.budget.share.spend(tried as u64);
        tried
    }
}

impl Layers for Guided<'_> {
    type Node = Node;

    fn len(&self) -> usize {
        self.responses.len()
    }

    fn horizon(&self) -> usize {
        4 + self.line.slots
    }

    fn advance(
        &mut self,
        layer: usize,
        mut nodes: Vec<Node>,
        width: usize,
        visited: &mut u64,
    ) -> Vec<Node> {
        self.cursor.seek(self.responses[layer]);
        let from = self.responses[..layer].last().map_or(0, |last| last.index() + 1);
        for event in (from..self.responses[layer].index()).map(EventIdx::new) {
            if let TimelineEvent::Invocation(item) = self.line.event(event) {
                nodes.iter_mut().for_each(|node| self.observe(node, &self.line.entry(item)));
            }
        }
        if self.is_beyond_dead_ends() {
            self.dead_ends.repeats = 0;
        }
        let responds = bit(&self.cursor.open()[0]);
        *visited += nodes.len() as u64;
        for node in nodes.iter_mut().filter(|_| self.tuning.is_retimed) {
            let early = self.cursor.open().iter().filter(|it| node.linearized & bit(it) != 0);
            let timing =
                early.map(|it| self.timing(it, it.observer || self.hints.observes(it.item))).sum();
            node.cost += timing - std::mem::replace(&mut node.timing, timing);
        }
        let lacking: Vec<Node> = nodes.extract_if(.., |it| it.linearized & responds == 0).collect();
        if let Some(best) = lacking.first().cloned() {
            *visited += self.extend(lacking, width, &mut nodes) as u64;
            if nodes.is_empty() {
                self.fail(best);
            }
        }
        nodes.sort_by_key(|node| node.cost);
        if self.is_opaque {
            self.drop_covered(&mut nodes, width);
        }
        nodes.truncate(width);
        nodes.iter_mut().for_each(|node| node.linearized &= !responds);
        for node in nodes.iter_mut().filter(|_| layer.is_multiple_of(LOOK_BACK)) {
            let now = (node.order.backwards().next(), node.state.clone());
            node.snapshots = node.snapshots.take().map(|old| Rc::new([old[1].clone(), now]));
        }
        nodes
    }

    fn pace(&self) -> Pace {
        self.tuning.pace
    }

    fn mistake(&mut self) -> Option<usize> {
        let (first, second) = self.wrong_pair()?;
        let is_earlier = |at: &EventIdx| {
            let (TimelineEvent::Invocation(it) | TimelineEvent::Response(it)) =
                self.line.event(*at);
            self.items[it.index()].res < self.items[second.index()].inv
        };
        self.hints.learn(first, second).then(|| self.responses.partition_point(is_earlier))
    }
}

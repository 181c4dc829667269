//! [`DeadEnds`]: what the guided engine learns from the responses that no configuration passed.
//!
//! A wrong choice may show hundreds of operations later, beyond the reach of any affordable width. So
//! the best order is searched for two concurrent operations that made the result impossible, and the
//! search goes back to exchange them, as in conflict-directed backjumping (Prosser 1993).

use rustc_hash::FxHashSet;

use super::super::super::beam::{Layers, Path};
use super::super::super::object::NEVER;
use super::super::timeline::{EventIdx, ItemIdx};
use super::{Guided, Node};

/// The failures so far.
#[derive(Default)]
pub(super) struct DeadEnds {
    /// The response of the last one, and the best configuration that reached it.
    pub(super) last: Option<(EventIdx, Node)>,
    /// Their number since the search last passed a new response.
    pub(super) repeats: usize,
    /// The operations that responded there.
    pub(super) difficult: FxHashSet<ItemIdx>,
    /// The one of them that responds last, and an order that reached its response.
    longest: Option<(ItemIdx, Path<ItemIdx>)>,
}

impl Guided<'_> {
    /// The last operation at whose response the search has failed, and an order that reaches it.
    pub(in super::super) fn longest(&self) -> Option<&(ItemIdx, Path<ItemIdx>)> {
        self.dead_ends.longest.as_ref()
    }

    /// Whether the cursor is beyond all dead ends.
    pub(super) fn is_beyond_dead_ends(&self) -> bool {
        self.longest().is_none_or(|(item, _)| self.line.entry(*item).end < self.cursor.at)
    }

    /// Records that no configuration has passed the response at the cursor.
    pub(super) fn fail(&mut self, best: Node) {
        let responds = self.cursor.open()[0].item;
        if self.is_beyond_dead_ends() {
            self.dead_ends.longest = Some((responds, best.order.clone()));
        }
        self.dead_ends.last = Some((self.cursor.at, best));
        self.dead_ends.repeats += 1;
        self.dead_ends.difficult.insert(responds);
    }

    /// Two operations that the last dead end had in the opposite order, which may have caused it.
    pub(super) fn wrong_pair(&self) -> Option<(ItemIdx, ItemIdx)> {
        let ((_, node), x) = (self.dead_ends.last.as_ref()?, self.cursor.open()[0].item);
        let ((last, mut state), links) =
            (node.snapshots.as_ref()?[0].clone(), &self.hints.links[x]);
        let source = links.possible_source.or(links.sources.last().copied());
        // A read of a common value is often possible by chance.
        if source.is_none() && self.hints.is_idle(x) {
            return None;
        }
        let mut recent: Vec<ItemIdx> =
            node.order.backwards().take_while(|it| Some(*it) != last).collect();
        recent.reverse();
        let at = recent.iter().position(|item| Some(*item) == source);
        let overlaps =
            |it: &ItemIdx| (self.items[x.index()].inv..NEVER).contains(&self.items[it.index()].res);
        let first = recent.iter().position(overlaps).unwrap_or(recent.len());
        let from = at.unwrap_or(first.saturating_sub(self.horizon()));
        // The last operation that made the result impossible.
        let (mut was_possible, mut cause) = (false, None);
        for (nth, &item) in recent.iter().enumerate() {
            state = self.hints.step(&state, item)?;
            let is_possible = nth >= from && self.hints.step(&state, x).is_some();
            cause = (was_possible && !is_possible).then_some(item).or(cause);
            was_possible = is_possible;
        }
        let may_precede =
            |a: ItemIdx, b: ItemIdx| self.items[a.index()].inv < self.items[b.index()].res;
        let (first, second) = match cause {
            Some(cause) if may_precede(x, cause) => (x, cause),
            Some(cause) => (cause, recent[at?]),
            None => self.unknown_neighbours(&recent, at?)?,
        };
        may_precede(first, second).then_some((first, second))
    }

    /// The operation at this position and the nearest one with its name, the later one first, if both
    /// have an unknown outcome. Two creations may each have got the other's id.
    fn unknown_neighbours(&self, order: &[ItemIdx], at: usize) -> Option<(ItemIdx, ItemIdx)> {
        let is_alike = |nth: &usize| {
            !self.items[order[*nth].index()].is_required()
                && self.hints.name(order[*nth]) == self.hints.name(order[at])
        };
        let near = (0..order.len()).filter(|nth| (1..self.horizon()).contains(&nth.abs_diff(at)));
        let other = near.filter(is_alike).min_by_key(|nth| nth.abs_diff(at))?;
        is_alike(&at).then_some((order[at.max(other)], order[at.min(other)]))
    }
}

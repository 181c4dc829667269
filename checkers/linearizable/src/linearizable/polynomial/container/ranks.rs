//! Compact numbering of ranks and value ids.

use danso_checkers_common::index::{OptionIdx, Row};
use danso_checkers_common::index_types;
use danso_vocab::{History, Op};
use rustc_hash::FxHashMap;

use super::ElementIdx;

index_types! {
    /// The rank of an event, renumbered by [`Ranks`] so that it can index an array of events.
    pub(in super::super) struct Rank;
}

impl Rank {
    /// The rank of the first event.
    pub(in super::super) const FIRST: Rank = Rank::from_raw_unchecked(0);
    /// Later than every event, and out of the bounds of every array of events.
    pub(in super::super) const NEVER: Rank = Rank::from_raw_unchecked(History::NEVER);
}

/// Event ranks of some operations, renumbered if the operations are a small part of the history.
pub(in super::super) enum Ranks {
    /// Ranks are unchanged, and below this.
    Same(usize),
    /// Each rank becomes its position here.
    Sorted(Vec<u32>),
}

impl Ranks {
    /// The ranks for these rows.
    pub(in super::super) fn new(history: &History, rows: &[Row]) -> Ranks {
        let most = 2 * history.len();
        if most <= 64 + 8 * rows.len() {
            return Ranks::Same(most);
        }
        let ranks = |op: Op<'_>| {
            [op.inv_rank(), op.res_rank()].into_iter().filter(|r| *r != History::NEVER)
        };
        let each = || rows.iter().map(|row| row.op(history));
        let mut sorted: Vec<u32> = each().flat_map(ranks).collect();
        sorted.sort_unstable();
        Ranks::Sorted(sorted)
    }

    /// Ranks are below this.
    pub(in super::super) fn end(&self) -> usize {
        match self {
            Ranks::Same(end) => *end,
            Ranks::Sorted(sorted) => sorted.len(),
        }
    }

    /// The new number of a rank of the history; [`History::NEVER`] becomes [`Rank::NEVER`].
    pub(in super::super) fn of(&self, rank: u32) -> Rank {
        match self {
            Ranks::Sorted(sorted) if rank != History::NEVER => {
                Rank::new(sorted.partition_point(|r| *r < rank))
            }
            _ => Rank::from_raw(rank),
        }
    }
}

/// Numbers value ids densely, in order of appearance: in an array where they are close together, as
/// counted values are, else in a table.
pub(in super::super) struct ElementNumbers {
    base: u32,
    places: Vec<OptionIdx<ElementIdx>>,
    others: FxHashMap<u32, ElementIdx>,
    len: usize,
    expected: usize,
}

impl ElementNumbers {
    /// For ids that are mostly among these.
    pub(in super::super) fn new(ids: impl Iterator<Item = u32>) -> ElementNumbers {
        // Small integers have the upper half of the ids to themselves.
        let none = (u32::MAX, 0, 0_usize);
        let mut halves = [none; 2];
        for id in ids {
            let (low, high, count) = &mut halves[(id >> 31) as usize];
            (*low, *high, *count) = (id.min(*low), id.max(*high), *count + 1);
        }
        let (low, high, count) = if halves[1].2 > 0 { halves[1] } else { halves[0] };
        let span = (high as usize + 1).saturating_sub(low as usize);
        let places = if span <= 64 + 8 * count { vec![OptionIdx::NONE; span] } else { Vec::new() };
        let expected = halves[0].2 + halves[1].2;
        ElementNumbers { base: low, places, others: FxHashMap::default(), len: 0, expected }
    }

    /// How many ids there were.
    pub(in super::super) fn expected(&self) -> usize {
        self.expected
    }

    /// The number of `id`, if it has one.
    pub(in super::super) fn get(&self, id: u32) -> Option<ElementIdx> {
        match id.checked_sub(self.base).and_then(|at| self.places.get(at as usize)) {
            Some(number) => number.get(),
            None => self.others.get(&id).copied(),
        }
    }

    /// Leaves out the next number.
    pub(in super::super) fn skip(&mut self) {
        self.len += 1;
    }

    /// The number of `id`, a new one if it has none, and whether it is new.
    pub(in super::super) fn number(&mut self, id: u32) -> (ElementIdx, bool) {
        if let Some(number) = self.get(id) {
            return (number, false);
        }
        let number = ElementIdx::new(self.len);
        self.len += 1;
        match id.checked_sub(self.base).and_then(|at| self.places.get_mut(at as usize)) {
            Some(place) => *place = number.into(),
            None => drop(self.others.insert(id, number)),
        }
        (number, true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_dense() {
        for ids in [vec![5, 6, 9], vec![0, 1 << 20, 1 << 31, (1 << 31) + 7], vec![]] {
            let mut numbers = ElementNumbers::new(ids.iter().copied());
            for (i, id) in ids.iter().enumerate() {
                assert_eq!(numbers.get(*id), None);
                assert_eq!(numbers.number(*id), (ElementIdx::new(i), true));
                assert_eq!(numbers.number(*id), (ElementIdx::new(i), false));
            }
            assert_eq!(numbers.get(77), None);
            assert_eq!(numbers.number(77), (ElementIdx::new(ids.len()), true));
        }
    }
}

//! Which elements removals of unknown result may have taken.

use danso_checkers_common::index::{OptionIdx, Row};
use index_vec::{IndexSlice, index_vec};

use super::ranks::Rank;
use super::{Container, ElementIdx};

impl Container {
    /// The removal of an element, in a solution.
    pub(in super::super) fn taker(&self, v: ElementIdx) -> Option<Row> {
        self.taken[v].get().or_else(|| self.lost.get(v)?.get())
    }

    /// Assigns the remaining elements to removals of unknown result: the element that was inside
    /// *k*-th to the *k*-th removal. They may take effect at any later time.
    pub(in super::super) fn give_to_crashed(&mut self) {
        if self.crashed.is_empty() {
            return;
        }
        let mut left = self.left();
        left.sort_by_key(|v| self.inside_from[*v]);
        self.give(&left);
    }

    /// Assigns to removals of unknown result only the elements that must be gone by some time, in the
    /// order of these times: because an operation found the container empty after the element was
    /// inside, or because another element, whose `under` is less than `comes` of the remaining one,
    /// was taken out after that one was inside. A good guess, but not the only possible one. Returns
    /// whether there are enough removals.
    pub(in super::super) fn give_if_needed<K: Copy + Ord>(
        &mut self,
        comes: &IndexSlice<ElementIdx, [K]>,
        under: &IndexSlice<ElementIdx, [K]>,
    ) -> bool {
        let mut left = self.left();
        left.sort_by_key(|v| comes[*v]);
        let mut taken: Vec<_> = self.elements().filter(|v| self.taken[*v].is_some()).collect();
        taken.sort_by_key(|v| under[*v]);
        let mut ends = EarliestEnds::new(self.events);
        let mut empty_ends = EarliestEnds::new(self.events);
        self.empties.iter().for_each(|empty| empty_ends.add(empty.inv, empty.res));
        let mut taken = taken.into_iter().peekable();
        let mut needed: Vec<(Rank, ElementIdx)> = Vec::new();
        for v in left {
            while let Some(w) = taken.next_if(|w| under[*w] < comes[v]) {
                ends.add(self.inside_until[w], self.remove_res[w]);
            }
            let end = ends.after(self.inside_from[v]).min(empty_ends.after(self.inside_from[v]));
            needed.extend((end != Rank::NEVER).then_some((end, v)));
        }
        needed.sort_unstable();
        let needed: Vec<ElementIdx> = needed.into_iter().map(|(_, v)| v).collect();
        self.give(&needed);
        needed.len() <= self.crashed.len()
    }

    fn left(&self) -> Vec<ElementIdx> {
        self.elements().filter(|v| self.taken[*v].is_none()).collect()
    }

    /// Assigns these elements to the removals of unknown result, one each, in order.
    fn give(&mut self, elements: &[ElementIdx]) {
        let mut seen = index_vec![Rank::FIRST; self.len()];
        for peek in &self.peeks {
            let last = &mut seen[peek.element];
            *last = peek.inv.max(*last);
        }
        self.lost = index_vec![OptionIdx::NONE; self.len()];
        for (&v, crashed) in elements.iter().zip(&self.crashed) {
            self.lost[v] = crashed.row.into();
            self.inside_until[v] = crashed.inv.max(self.insert_inv[v]).max(seen[v]);
        }
    }
}

/// The earliest completion of the operations that begin after an event: a Fenwick tree.
struct EarliestEnds {
    ends: Vec<Rank>,
}

impl EarliestEnds {
    fn new(events: usize) -> EarliestEnds {
        EarliestEnds { ends: vec![Rank::NEVER; events + 1] }
    }

    fn add(&mut self, inv: Rank, res: Rank) {
        // Later invocations come first.
        let mut at = self.ends.len() - 1 - inv.index();
        while let Some(end) = self.ends.get_mut(at) {
            *end = res.min(*end);
            at += at & at.wrapping_neg();
        }
    }

    fn after(&self, event: Rank) -> Rank {
        let mut at = self.ends.len().saturating_sub(2 + event.index());
        let mut end = Rank::NEVER;
        while at > 0 {
            end = self.ends[at].min(end);
            at &= at - 1;
        }
        end
    }
}

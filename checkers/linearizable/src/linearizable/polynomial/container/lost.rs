//! Which elements removals of unknown result may have taken.

use danso_checkers_common::index::{OptionIdx, Row};
use danso_vocab::sort::SortByU32;
use index_vec::{IndexSlice, index_vec};
use rustc_hash::FxHashSet;

use super::ranks::Rank;
use super::{Container, ElementIdx, NoOrder, Refuted};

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
        left.sort_by_u32(|v| self.inside_from[*v]);
        self.give(&left);
    }

    /// When each remaining element must be gone: because an operation found the container empty after
    /// the element was inside, or because another element, whose `under` is less than `comes` of the
    /// remaining one, was taken out after that one was inside.
    pub(in super::super) fn deadlines<K: Copy + Ord>(
        &self,
        comes: &IndexSlice<ElementIdx, [K]>,
        under: &IndexSlice<ElementIdx, [K]>,
    ) -> Deadlines {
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
            needed.push((end, v));
        }
        needed.sort_unstable();
        Deadlines(needed)
    }

    /// The invocation of the removal of unknown result at this position.
    fn release(&self, at: usize) -> Rank {
        self.crashed.get(at).map_or(Rank::NEVER, |crashed| crashed.inv)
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

/// The remaining elements, each with the rank by which it is to be gone, the earliest first.
pub(in super::super) struct Deadlines(Vec<(Rank, ElementIdx)>);

impl Deadlines {
    /// Whether any element has to go.
    pub(super) fn any(&self) -> bool {
        self.0.first().is_some_and(|(end, _)| *end != Rank::NEVER)
    }

    /// Refutes the container if fewer removals had begun than elements must be gone.
    pub(super) fn check(&self, container: &Container) -> Result<(), NoOrder> {
        let is_missed = |(at, (end, _)): (usize, &(Rank, _))| container.release(at) > *end;
        let Some(last) = self.0.iter().enumerate().position(is_missed) else { return Ok(()) };
        let due = &self.0[..=last];
        let is_deadline = |rank: Rank| due.binary_search_by_key(&rank, |(end, _)| *end).is_ok();
        let taken = container.elements().filter(|v| is_deadline(container.remove_res[*v]));
        let elements: Vec<ElementIdx> = taken.chain(due.iter().map(|(_, v)| *v)).collect();
        let mut conflict = container.conflict(&elements, None);
        if let Refuted(rows) = &mut conflict {
            rows.extend(container.empties.iter().filter(|it| is_deadline(it.res)).map(|it| it.row));
        }
        Err(conflict)
    }

    /// From the time on when there are always enough removals, lets each element go as soon as it is
    /// inside, so that it is in the way of nothing.
    pub(super) fn use_surplus(&mut self, container: &Container) {
        let mut arrivals: Vec<Rank> = self.0.iter().map(|it| container.inside_from[it.1]).collect();
        arrivals.sort_unstable();
        let late = (0..arrivals.len()).rfind(|at| container.release(*at) > arrivals[*at]);
        let since = late.map_or(Rank::FIRST, |at| container.release(at));
        for (end, v) in &mut self.0 {
            *end = container.inside_from[*v].max(since).min(*end);
        }
        self.0.sort_unstable();
    }

    /// Assigns the elements to removals in order. Those for which none is left go after all events,
    /// so that they do not keep the others from being removed in the end.
    pub(super) fn assign(&self, mut container: Container) -> Container {
        let elements: Vec<ElementIdx> = self.0.iter().map(|(_, v)| *v).collect();
        container.give(&elements);
        for v in elements.into_iter().skip(container.crashed.len()) {
            container.inside_until[v] = Rank::new(container.events);
            container.events += 1;
        }
        container
    }

    /// Lets the remaining elements of a conflict go before one more of its responses. Returns whether
    /// that changes anything.
    pub(super) fn tighten(&mut self, guess: &Container, conflict: &[Row]) -> bool {
        let rows: FxHashSet<&Row> = conflict.iter().collect();
        let named = guess.elements().filter(|v| rows.contains(&guess.put[*v]));
        let mut ends: Vec<Rank> = named.map(|v| guess.remove_res[v]).collect();
        ends.extend(guess.empties.iter().filter(|it| rows.contains(&it.row)).map(|it| it.res));
        ends.extend(guess.peeks.iter().filter(|it| rows.contains(&it.row)).map(|it| it.res));
        ends.sort_unstable();
        let mut changed = false;
        for (end, v) in self.0.iter_mut().filter(|(_, v)| rows.contains(&guess.put[*v])) {
            let gone = guess.inside_until[*v].min(*end);
            let earlier = ends[..ends.partition_point(|rank| *rank < gone)].last();
            let earlier = earlier.copied().unwrap_or(Rank::FIRST).max(guess.inside_from[*v]);
            changed |= earlier < *end;
            *end = earlier.min(*end);
        }
        self.0.sort_unstable();
        changed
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
            at += at.isolate_lowest_one();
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

//! Peeks at a stack: they may take effect while only their element is inside.

use std::ops::Range;

use danso_checkers_common::index::{OptionIdx, indices};
use danso_checkers_common::index_types;
use danso_vocab::sort::SortByU32;
use index_vec::{IndexSlice, IndexVec, index_vec};

use super::super::container::{Container, ElementIdx};
use super::trees::MaxTree;
use super::{Segment, Segments, WaitingIdx, WaitingOp};

index_types! {
    /// A position in [`Peeks::peeks`].
    struct SortedIdx;
}

/// The waiting peeks, by element.
pub(super) struct Peeks {
    /// By element, then by first segment: the first segment and the waiting operation.
    peeks: IndexVec<SortedIdx, (Segment, WaitingIdx)>,
    /// Where the peeks of each element begin; at the end, where the last ones end.
    first: IndexVec<ElementIdx, SortedIdx>,
    /// The last segment of each, plus one.
    ends: MaxTree,
    /// Where each waiting operation is in `peeks`, if it is a peek.
    positions: IndexVec<WaitingIdx, OptionIdx<SortedIdx>>,
    /// A Fenwick tree of the numbers of the elements inside, combined by exclusive or: where only
    /// one is inside, this gives its number.
    inside: Vec<u32>,
    /// Segments that were reached with one element left, or contain none from the start.
    reached: IndexVec<Segment, bool>,
}

impl Peeks {
    /// Also lowers every number in `heights` that is not 0 by one.
    pub(super) fn new(
        stack: &Container,
        segments: &Segments,
        waiting: &IndexSlice<WaitingIdx, [WaitingOp]>,
        heights: &mut [i32],
    ) -> Peeks {
        let reached = heights.iter().map(|height| *height == 0).collect();
        heights.iter_mut().for_each(|height| *height = (*height - 1).max(0));
        let mut order: Vec<_> = waiting.indices().filter(|i| waiting[*i].peek.is_some()).collect();
        // Stable: they are already ordered by first segment.
        order.sort_by_u32(|i| waiting[*i].element);
        let first = indices::<ElementIdx>(stack.len() + 1)
            .map(|v| SortedIdx::new(order.partition_point(|i| waiting[*i].element < v)))
            .collect();
        let ends: Vec<u32> = order.iter().map(|i| waiting[*i].upto.raw() + 1).collect();
        let mut positions = index_vec![OptionIdx::NONE; waiting.len()];
        for (at, i) in order.iter().enumerate() {
            positions[*i] = SortedIdx::new(at).into();
        }
        let mut peeks = Peeks {
            peeks: order.iter().map(|i| (waiting[*i].from, *i)).collect(),
            first,
            ends: MaxTree::new(&ends),
            positions,
            inside: vec![0; segments.len() + 2],
            reached,
        };
        for v in stack.elements().filter(|v| stack.is_inside(*v)) {
            peeks.toggle(v, segments.inside(stack, v));
        }
        peeks
    }

    /// The element that is alone in this segment, if the segment is reached for the first time.
    pub(super) fn alone(&mut self, segment: Segment) -> Option<ElementIdx> {
        if std::mem::replace(&mut self.reached[segment], true) {
            return None;
        }
        let (mut at, mut number) = (segment.index() + 1, 0);
        while at > 0 {
            number ^= self.inside[at];
            at &= at - 1;
        }
        Some(ElementIdx::from_raw(number))
    }

    /// A waiting peek at this element that may take effect here.
    pub(super) fn waiting_at(&self, v: ElementIdx, segment: Segment) -> Option<WaitingIdx> {
        let mine = self.first[v]..self.first[v + 1];
        let begun = self.peeks[mine.clone()].raw.partition_point(|(from, _)| *from <= segment);
        let at = SortedIdx::new(self.ends.last(mine.start.index() + begun, segment.raw() + 1)?);
        mine.contains(&at).then(|| self.peeks[at].1)
    }

    /// Removes an operation that no longer waits.
    pub(super) fn clear(&mut self, waiting: WaitingIdx) {
        if let Some(at) = self.positions[waiting].get() {
            self.ends.clear(at.index());
        }
    }

    /// Records that an element is no longer inside in these segments (or is, if it was not).
    pub(super) fn toggle(&mut self, v: ElementIdx, inside: Range<usize>) {
        for end in [inside.start, inside.end] {
            let mut at = end + 1;
            while let Some(number) = self.inside.get_mut(at) {
                *number ^= v.raw();
                at += at.isolate_lowest_one();
            }
        }
    }
}

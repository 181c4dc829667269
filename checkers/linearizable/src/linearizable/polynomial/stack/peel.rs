//! Removes the lowest elements of a stack, one after another.

use danso_checkers_common::index::OptionIdx;
use danso_checkers_common::index_types;
use danso_checkers_common::rows::Rows;
use index_vec::{IndexSlice, IndexVec, index_vec};

use super::super::container::ranks::Rank;
use super::super::container::{Container, ElementIdx, PeekIdx};
use super::super::{DecideOptions, NoOrder};
use super::peeks::Peeks;
use super::trees::{MaxTree, MinTree, PositionSet};
use super::{Segment, Segments, WaitingIdx, WaitingOp};

index_types! {
    /// The number of elements that were removed before an element.
    pub(super) struct Turn;
}

/// The order in which elements were removed, and where their operations take effect.
pub(super) struct Peeled {
    /// The turn of each element that was removed.
    pub(super) turn: IndexVec<ElementIdx, OptionIdx<Turn>>,
    /// The last segment where it can be pushed.
    pub(super) put: IndexVec<ElementIdx, Segment>,
    /// The first segment where it can be popped; past the end if it is not.
    pub(super) taken: IndexVec<ElementIdx, Segment>,
    /// A segment where each peek at a removed element can take effect.
    pub(super) peeked: IndexVec<PeekIdx, Segment>,
}

impl Peeled {
    /// Whether the element was removed.
    pub(super) fn is_gone(&self, v: ElementIdx) -> bool {
        self.turn[v].is_some()
    }
}

/// Removes all elements that can be removed. O(n log n).
pub(super) fn peel(
    stack: &Container,
    segments: &Segments,
    options: &DecideOptions,
) -> Result<Peeled, NoOrder> {
    let mut peeling = Peeling::new(stack, segments, options.witness);
    for turn in 0.. {
        let mut polled = 0;
        while let Some(position) = peeling.heights.zero() {
            peeling.reach(Segment::new(position));
            polled += 1;
            options.poll(polled)?;
        }
        options.poll(turn)?;
        let Some(v) = peeling.ready.pop() else { break };
        peeling.take_away(v, Turn::new(turn));
    }
    Ok(peeling.peeled)
}

struct Peeling<'s> {
    stack: &'s Container,
    segments: &'s Segments,
    /// By segment: the number of elements certainly inside. With peeks one less, until the segment is
    /// reached with a single element inside.
    heights: MinTree,
    /// By first segment.
    waiting: Rows<WaitingOp, Segment>,
    /// By waiting operation: its last segment, plus one.
    ends: MaxTree,
    /// The number of operations of each element that wait.
    missing: IndexVec<ElementIdx, u32>,
    /// Elements that can be removed.
    ready: Vec<ElementIdx>,
    peeks: Option<Peeks>,
    /// The segments where no element is inside, if a witness is requested.
    open: Option<PositionSet>,
    peeled: Peeled,
}

impl<'s> Peeling<'s> {
    fn new(stack: &'s Container, segments: &'s Segments, witness: bool) -> Peeling<'s> {
        let (waiting, missing) = wait(stack, segments);
        let waiting = Rows::new(segments.len(), waiting.iter().map(|w| (w.from, *w)));
        let mut heights = vec![0; segments.len() + 1];
        for v in stack.elements().filter(|v| stack.is_inside(*v)) {
            let inside = segments.inside(stack, v);
            heights[inside.start] += 1;
            heights[inside.end] -= 1;
        }
        let mut height = 0;
        for step in &mut heights {
            height += *step;
            *step = height;
        }
        heights.truncate(segments.len());
        let peeks = (!stack.peeks.is_empty())
            .then(|| Peeks::new(stack, segments, IndexSlice::new(waiting.items()), &mut heights));
        let ends: Vec<u32> = waiting.items().iter().map(|w| w.upto.raw() + 1).collect();
        let mut peeled = Peeled {
            turn: index_vec![OptionIdx::NONE; stack.len()],
            put: IndexVec::new(),
            taken: IndexVec::new(),
            peeked: index_vec![Segment::new(segments.len()); stack.peeks.len()],
        };
        if witness {
            peeled.put = index_vec![Segment::new(0); stack.len()];
            peeled.taken = index_vec![Segment::new(segments.len()); stack.len()];
        }
        Peeling {
            stack,
            segments,
            heights: MinTree::new(&heights),
            waiting,
            ends: MaxTree::new(&ends),
            missing,
            ready: Vec::new(),
            peeks,
            open: witness.then(|| PositionSet::new(segments.len())),
            peeled,
        }
    }

    /// Handles a segment in which no element is inside any more, or only one.
    fn reach(&mut self, segment: Segment) {
        let position = segment.index();
        if let Some(peeks) = &mut self.peeks
            && let Some(v) = peeks.alone(segment)
        {
            self.heights.add(position, position + 1, 1);
            while let Some(i) = self.peeks.as_ref().and_then(|peeks| peeks.waiting_at(v, segment)) {
                self.happens(i, segment);
            }
            return;
        }
        self.heights.lift(position);
        if let Some(open) = &mut self.open {
            open.insert(position);
        }
        let begun = self.waiting.range(segment).end;
        while let Some(i) = self.ends.last(begun, segment.raw() + 1) {
            self.happens(WaitingIdx::new(i), segment);
        }
    }

    /// Handles a waiting operation that can take effect here.
    fn happens(&mut self, i: WaitingIdx, segment: Segment) {
        self.ends.clear(i.index());
        let WaitingOp { element, peek, .. } = self.waiting.items()[i.index()];
        if let Some(peek) = peek.get() {
            self.peeled.peeked[peek] = segment;
        }
        if let Some(peeks) = &mut self.peeks {
            peeks.clear(i);
        }
        self.missing[element] -= 1;
        if self.missing[element] == 0 {
            self.ready.push(element);
        }
    }

    fn take_away(&mut self, v: ElementIdx, turn: Turn) {
        let (stack, segments) = (self.stack, self.segments);
        self.peeled.turn[v] = turn.into();
        if let Some(open) = &self.open {
            // As close as possible to the interval in which it is certainly inside, so that no
            // segment given to other elements before lies in between.
            let put = open.before(segments.upto(stack.inside_from[v]).index());
            self.peeled.put[v] = Segment::new(put.unwrap_or(0));
            if stack.inside_until[v] != Rank::NEVER
                && let Some(position) = open.after(segments.from(stack.inside_until[v]).index())
            {
                self.peeled.taken[v] = Segment::new(position);
            }
        }
        let inside = segments.inside(stack, v);
        self.heights.add(inside.start, inside.end, -1);
        if let Some(peeks) = &mut self.peeks {
            peeks.toggle(v, inside);
        }
    }
}

/// The operations of elements that are certainly inside at some time, and how many each element
/// has.
fn wait(stack: &Container, segments: &Segments) -> (Vec<WaitingOp>, IndexVec<ElementIdx, u32>) {
    let mut waiting = Vec::with_capacity(2 * stack.len() + stack.peeks.len());
    let mut missing = index_vec![0; stack.len()];
    let mut wait = |v: ElementIdx, peek: Option<PeekIdx>, inv: Rank, res: Rank| {
        let (from, upto) = (segments.from(inv), segments.upto(res));
        waiting.push(WaitingOp { element: v, peek: peek.into(), from, upto });
        missing[v] += 1;
    };
    for v in stack.elements().filter(|v| stack.is_inside(*v)) {
        wait(v, None, stack.insert_inv[v], stack.inside_from[v]);
        if stack.inside_until[v] != Rank::NEVER {
            wait(v, None, stack.inside_until[v], stack.remove_res[v]);
        }
    }
    for (i, peek) in stack.peeks.iter_enumerated() {
        let v = peek.element;
        if stack.is_inside(v) {
            wait(v, Some(i), peek.inv.max(stack.insert_inv[v]), peek.res.min(stack.remove_res[v]));
        }
    }
    (waiting, missing)
}

//! Stacks: last in, first out.
//!
//! An element can be the lowest of all exactly if it can be pushed, and popped, while no other
//! element is certainly inside, and every operation that saw it can have taken effect while no
//! other was. Then it does not constrain the rest, which is decided separately: the elements that
//! can be gone before it comes, those that can be inside during its stay, and those that can come
//! after it is gone. So remove any such element, repeatedly: if none is left in the end, the
//! history is linearizable; if the remaining ones have no such element, it is not.
//!
//! Between two events at which an element begins or ceases to be certainly inside, nothing changes:
//! such an interval is one *segment*. O(n log n).
//!
//! With a new proof; removing elements one after another is also the idea of Emmi and Enea's
//! *Violin* (2015) and of Lee and Mathur's *PolyLin*.

mod peeks;
mod peel;
mod schedule;
#[cfg(test)]
mod tests;
mod trees;

use danso_checkers_common::index::OptionIdx;
use danso_checkers_common::index_types;
use danso_vocab::History;
use index_vec::{IndexVec, index_vec};

use super::container::ranks::Rank;
use super::container::sweep::{chain, sweep};
use super::container::{Container, Deadlines, Discipline, ElementIdx, PeekIdx};
use super::{DecideOptions, Decision, NoOrder};
use crate::alphabet::container::ContainerOp;

/// Decides [`Stack`](crate::models::Stack). Exact except for many repeated values and for pops
/// of unknown result, where it rejects some histories. Gives a linearization. O(n log n); 1 M
/// operations take about 180 ms.
#[derive(Clone, Copy, Debug, Default)]
pub struct Stack;

impl Discipline for Stack {
    fn kind(&self) -> &'static str {
        "stack"
    }

    fn word(&self, f: &str) -> Option<ContainerOp> {
        ContainerOp::parse_stack(f)
    }

    fn solve(&self, _: &History, stack: &mut Container, options: &DecideOptions) -> Decision {
        let instants = sweep(stack, false, options)?;
        let segments = Segments::new(stack);
        let peeled = peel::peel(stack, &segments, options)?;
        let left = |v: &ElementIdx| stack.is_inside(*v) && !peeled.is_gone(*v);
        if let Some(first) = stack.elements().find(left) {
            return Err(entangled(stack, first, |v| left(&v)));
        }
        Ok(options.witness.then(|| schedule::schedule(stack, &segments, &peeled, &instants)))
    }

    fn deadlines(&self, _: &History, stack: &Container) -> Option<Deadlines> {
        // An element above another one leaves before it.
        Some(stack.deadlines(&stack.insert_inv, &stack.inside_from))
    }

    fn takes_newest(&self) -> bool {
        true
    }
}

/// Elements none of which can be the lowest of them: `first`, those that are inside in turn while
/// one of its operations can take effect, and so on. `left` are the elements that cannot be
/// removed.
fn entangled(stack: &Container, first: ElementIdx, left: impl Fn(ElementIdx) -> bool) -> NoOrder {
    let mut elements = vec![first];
    let mut next = 0;
    while let Some(&v) = elements.get(next) {
        next += 1;
        let (earliest, latest) = (stack.insert_inv[v], stack.remove_res[v]);
        let peeks = stack.peeks.iter().filter(|peek| peek.element == v);
        let peeks = peeks.map(|peek| (peek.inv.max(earliest), peek.res.min(latest)));
        let pop = Some((stack.inside_until[v], latest)).filter(|(inv, _)| *inv != Rank::NEVER);
        let mut windows = std::iter::once((earliest, stack.inside_from[v])).chain(pop).chain(peeks);
        let others = |w| w != v && left(w);
        let blocked = |(inv, res)| {
            let chain = chain(stack, inv, res, others);
            let until = chain.last().map_or(inv, |last| stack.inside_until[*last]);
            (until >= res).then_some(chain)
        };
        let new = windows.find_map(blocked).unwrap_or_default();
        elements.extend(new.into_iter().filter(|w| !elements.contains(w)).collect::<Vec<_>>());
    }
    stack.conflict(&elements, None)
}

index_types! {
    /// An interval of a stack's history in which the same elements are certainly inside.
    struct Segment;
}

/// The segments of a stack's history.
struct Segments {
    /// The event that ends each segment but the last: one at which an element begins or ceases to be
    /// certainly inside.
    cuts: IndexVec<Segment, Rank>,
    /// The segment right after each event.
    after: IndexVec<Rank, Segment>,
}

impl Segments {
    fn new(stack: &Container) -> Segments {
        let mut is_cut = index_vec![false; stack.events];
        for v in stack.elements().filter(|v| stack.is_inside(*v)) {
            is_cut[stack.inside_from[v]] = true;
            if let Some(is_cut) = is_cut.get_mut(stack.inside_until[v]) {
                *is_cut = true;
            }
        }
        let mut cuts = IndexVec::new();
        let segment = |(event, is_cut): (Rank, &bool)| {
            if *is_cut {
                cuts.push(event);
            }
            cuts.next_idx()
        };
        let after = is_cut.iter_enumerated().map(segment).collect();
        Segments { cuts, after }
    }

    /// The number of segments.
    fn len(&self) -> usize {
        self.cuts.len() + 1
    }

    /// The first segment of an operation that begins with this event.
    fn from(&self, inv: Rank) -> Segment {
        self.after[inv]
    }

    /// The last segment of an operation that ends with this event.
    fn upto(&self, res: Rank) -> Segment {
        match res == Rank::FIRST {
            true => Segment::new(0),
            false => self.after.get(res - 1).copied().unwrap_or(self.cuts.next_idx()),
        }
    }

    /// The positions of the segments where an element is certainly inside.
    fn inside(&self, stack: &Container, v: ElementIdx) -> std::ops::Range<usize> {
        let end = stack.inside_until[v].min(self.after.next_idx());
        self.from(stack.inside_from[v]).index()..self.upto(end).index() + 1
    }

    /// The event after which a segment begins: an operation there may take effect after it.
    fn start(&self, segment: Segment) -> Rank {
        if segment.raw() == 0 { Rank::FIRST } else { self.cuts[segment - 1] }
    }

    /// The last event of a segment.
    fn end(&self, segment: Segment) -> Rank {
        match self.cuts.get(segment) {
            Some(cut) => Rank::from_raw(cut.raw().saturating_sub(1)),
            None => self.after.next_idx(),
        }
    }
}

index_types! {
    /// A position among the waiting operations, which are sorted by their first segment.
    struct WaitingIdx;
}

/// An operation that waits for a segment where it can take effect.
#[derive(Clone, Copy, Default)]
struct WaitingOp {
    element: ElementIdx,
    /// None for a push or pop.
    peek: OptionIdx<PeekIdx>,
    /// Its first and last segment.
    from: Segment,
    upto: Segment,
}

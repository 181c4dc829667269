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
//! such an interval is one place. O(n log n).
//!
//! With a new proof; removing elements one after another is also the idea of Emmi and Enea's
//! *Violin* (2015) and of Lee and Mathur's *PolyLin*.

mod looks;
mod peel;
mod schedule;
#[cfg(test)]
mod tests;
mod trees;

use danso_vocab::History;

use super::container::sweep::{chain, sweep};
use super::container::{Container, Discipline};
use super::{Decision, How, NONE, NoOrder};
use crate::models::Stack as Model;
use crate::models::words::Word;

/// Decides [`Stack`](crate::models::Stack) where no element is pushed twice. Exact except for pops
/// of unknown result, where it rejects some histories. Gives a linearization. O(n log n); 1 M
/// operations take about 180 ms.
#[derive(Clone, Copy, Debug, Default)]
pub struct Stack;

impl Discipline for Stack {
    fn kind(&self) -> &'static str {
        "stack"
    }

    fn word(&self, f: &str) -> Option<Word> {
        Model.word(f)
    }

    fn solve(&self, _: &History, stack: &mut Container, how: &How) -> Decision {
        let instants = sweep(stack, false, how)?;
        let line = Line::new(stack);
        let peeled = peel::peel(stack, &line, how)?;
        let left = |v: &usize| stack.is_inside(*v) && !peeled.is_gone(*v);
        if let Some(first) = (0..stack.len()).find(left) {
            return Err(entangled(stack, first, |v| left(&v)));
        }
        Ok(how.witness.then(|| schedule::schedule(stack, &line, &peeled, &instants)))
    }

    fn guess(&self, _: &History, stack: &mut Container) -> bool {
        // An element above another one leaves before it.
        let (comes, under) = (stack.a.clone(), stack.b.clone());
        stack.give_if_needed(&comes, &under)
    }
}

/// Elements none of which can be the lowest of them: `first`, those that are inside in turn while
/// one of its operations can take effect, and so on. `left` are the elements that cannot be
/// removed.
fn entangled(stack: &Container, first: usize, left: impl Fn(usize) -> bool) -> NoOrder {
    let mut elements = vec![first as u32];
    let mut next = 0;
    while let Some(&v) = elements.get(next) {
        next += 1;
        let element = v as usize;
        let Container { a, b, c, d, .. } = stack;
        let peeks = stack.peeks.iter().filter(|peek| peek.element == v);
        let peeks = peeks.map(|peek| (peek.inv.max(a[element]), peek.res.min(d[element])));
        let pop = Some((c[element], d[element])).filter(|_| c[element] != NONE);
        let mut windows = std::iter::once((a[element], b[element])).chain(pop).chain(peeks);
        let others = |w| w != element && left(w);
        let blocked = |(inv, res)| {
            let chain = chain(stack, inv, res, others);
            let until = chain.last().map_or(inv, |last| c[*last as usize]);
            (until >= res).then_some(chain)
        };
        let new = windows.find_map(blocked).unwrap_or_default();
        elements.extend(new.into_iter().filter(|w| !elements.contains(w)).collect::<Vec<_>>());
    }
    stack.conflict(&elements, None)
}

/// The places of a stack's history.
struct Line {
    /// The events at which an element begins or ceases to be certainly inside, in order. The place
    /// *p* is the interval before the *p*-th of them.
    cuts: Vec<u32>,
    /// By event: the number of cuts up to it, including itself.
    place: Vec<u32>,
}

impl Line {
    fn new(stack: &Container) -> Line {
        let mut place = vec![0; stack.events as usize];
        for v in (0..stack.len()).filter(|v| stack.is_inside(*v)) {
            place[stack.b[v] as usize] = 1;
            if let Some(cut) = place.get_mut(stack.c[v] as usize) {
                *cut = 1;
            }
        }
        let mut cuts = Vec::new();
        for (event, place) in place.iter_mut().enumerate() {
            if *place == 1 {
                cuts.push(event as u32);
            }
            *place = cuts.len() as u32;
        }
        Line { cuts, place }
    }

    /// The number of places.
    fn len(&self) -> usize {
        self.cuts.len() + 1
    }

    /// The first place of an operation that begins with this event.
    fn from(&self, inv: u32) -> usize {
        self.place[inv as usize] as usize
    }

    /// The last place of an operation that ends with this event.
    fn upto(&self, res: u32) -> usize {
        match res.checked_sub(1) {
            Some(last) => self.place.get(last as usize).map_or(self.cuts.len(), |p| *p as usize),
            None => 0,
        }
    }

    /// The places where an element is certainly inside.
    fn inside(&self, stack: &Container, v: usize) -> std::ops::Range<usize> {
        let end = stack.c[v].min(self.place.len() as u32);
        self.from(stack.b[v])..self.upto(end) + 1
    }

    /// The event after which a place begins: an operation there may take effect after it.
    fn start(&self, place: usize) -> u32 {
        place.checked_sub(1).map_or(0, |cut| self.cuts[cut])
    }

    /// The last event of a place.
    fn end(&self, place: usize) -> u32 {
        match self.cuts.get(place) {
            Some(cut) => cut.saturating_sub(1),
            None => self.place.len() as u32,
        }
    }
}

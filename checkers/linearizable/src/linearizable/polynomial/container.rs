//! The common part of queues, stacks, priority queues and bags: elements that are inserted once and
//! removed at most once, and answers that the container is empty.
//!
//! An element is *certainly inside* from `b`, the first event that proves its insertion, to `c`,
//! the last event before which it was not removed; both strictly. It can be inside only between
//! `a`, the invocation of its insertion, and `d`, the response of its removal. Everything here is
//! decided by these four ranks. Removing an element from a history, with all operations on it,
//! never makes the rest illegal.
//!
//! **Empty answers.** If the history without its answers that the container is empty is
//! linearizable, the whole is linearizable exactly if each such answer has an instant at which no
//! element is certainly inside. At such an instant every element can be treated as already removed
//! or not yet inserted: order the operations on the former, then the answers, then the operations
//! on the latter.

mod lost;
mod parse;
pub(super) mod ranks;
pub(super) mod sweep;
#[cfg(test)]
pub(super) mod testing;

use danso_vocab::History;

pub(super) use super::NONE;
use super::{Decision, How, NoOrder, Part, Polynomial, Refuted, unfit};
use crate::models::words::Word;

use parse::parse;

/// The elements of one container, in columns, and the other answers.
#[derive(Clone, Default)]
pub(super) struct Container {
    /// By element: its value id.
    pub(super) id: Vec<u32>,
    /// The row of its insertion.
    pub(super) put: Vec<u32>,
    /// The row of its removal; [`NONE`] if it was not removed.
    pub(super) taken: Vec<u32>,
    /// The row of the removal of unknown result that takes it, in a solution; may be empty.
    pub(super) lost: Vec<u32>,
    /// The invocation of its insertion.
    pub(super) a: Vec<u32>,
    /// The rank after which it is certainly inside.
    pub(super) b: Vec<u32>,
    /// The rank up to which it is certainly inside; [`NONE`] if it was never removed.
    pub(super) c: Vec<u32>,
    /// The response of its removal.
    pub(super) d: Vec<u32>,
    /// Answers that the container is empty.
    pub(super) empties: Vec<Seen>,
    /// Answers that did not remove an element.
    pub(super) peeks: Vec<Seen>,
    /// Removals of unknown result, by invocation.
    pub(super) crashed: Vec<Seen>,
    /// All ranks are below this.
    pub(super) events: u32,
}

/// An operation that observed something.
#[derive(Clone, Copy, Debug)]
pub(super) struct Seen {
    pub(super) row: u32,
    /// The element; [`NONE`] if the operation found the container empty.
    pub(super) element: u32,
    pub(super) inv: u32,
    pub(super) res: u32,
}

impl Container {
    /// The number of elements.
    pub(super) fn len(&self) -> usize {
        self.id.len()
    }

    /// The rows of these elements and this answer, and all removals of unknown result: an element may
    /// be gone thanks to any of them.
    pub(super) fn conflict(&self, elements: &[u32], empty: Option<&Seen>) -> NoOrder {
        let mut suspected = vec![false; self.len()];
        elements.iter().for_each(|v| suspected[*v as usize] = true);

        let peeks = self.peeks.iter().filter(|peek| suspected[peek.element as usize]);
        let mut rows: Vec<u32> = empty.into_iter().chain(peeks).map(|seen| seen.row).collect();
        for &v in elements {
            rows.extend([self.put[v as usize], self.taken[v as usize]]);
        }
        rows.extend(self.crashed.iter().map(|crashed| crashed.row));
        rows.retain(|row| *row != NONE);
        Refuted(rows)
    }

    /// Whether there is an instant at which it is certainly inside.
    pub(super) fn is_inside(&self, element: usize) -> bool {
        self.b[element] < self.c[element]
    }
}

/// A kind of container.
pub(super) trait Discipline: Send + Sync {
    /// The name of its procedure.
    fn kind(&self) -> &'static str;

    /// What an operation does.
    fn word(&self, f: &str) -> Option<Word>;

    /// Decides a container whose elements are each inserted once and removed at most once, by
    /// operations that are possible in this order, with peeks in between.
    fn solve(&self, history: &History, container: &mut Container, how: &How) -> Decision;

    /// Whether removals of unknown result are taken into account by [`Discipline::solve`].
    /// Otherwise it must ignore them.
    fn counts_crashed(&self, _: &Container) -> bool {
        false
    }

    /// Guesses which of the remaining elements the removals of unknown result took, so that the
    /// rest can be decided without them. Returns whether a guess was possible.
    fn guess(&self, _: &History, _: &mut Container) -> bool {
        false
    }
}

impl<D: Discipline> Polynomial for D {
    fn name(&self) -> &'static str {
        self.kind()
    }

    fn decide(&self, part: &Part<'_>, how: &How) -> Decision {
        decide(self, part, how)
    }
}

/// Decides a history of a container of this kind.
///
/// Where removals of unknown result are not taken into account, the answer is still exact in three
/// cases: the history is linearizable as if they had not happened; it is linearizable as if they
/// had taken the guessed elements; or it is not linearizable even without all elements that they
/// may have taken.
pub(super) fn decide(kind: &dyn Discipline, part: &Part<'_>, how: &How) -> Decision {
    let mut whole = parse(kind, part)?;
    let exact = whole.crashed.is_empty() || kind.counts_crashed(&whole);
    match kind.solve(part.history, &mut whole, how) {
        Err(Refuted(_)) if !exact => {}
        decision => return decision,
    }
    if kind.guess(part.history, &mut whole)
        && let Ok(order) = kind.solve(part.history, &mut whole, how)
    {
        return Ok(order);
    }
    let crashed = part.op(whole.crashed[0].row);
    kind.solve(part.history, &mut whole.without_left(), &How { witness: false, ..how.clone() })?;
    Err(unfit(crashed, "of unknown result may have taken any of several elements"))
}

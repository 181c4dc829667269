//! The common part of queues, stacks, priority queues and bags: elements that are inserted once and
//! removed at most once, and answers that the container is empty. `repeats.rs` reduces repeated
//! values to such elements.
//!
//! An element is *certainly inside* from the first event that proves its insertion to the last event
//! before which it was not removed; both strictly. It can be inside only between the invocation of its
//! insertion and the response of its removal. Everything here is decided by these four ranks.
//! Removing an element from a history, with all operations on it, never makes the rest illegal.
//!
//! **Empty answers.** If the history without its answers that the container is empty is
//! linearizable, the whole is linearizable exactly if each such answer has an instant at which no
//! element is certainly inside. At such an instant every element can be treated as already removed
//! or not yet inserted: order the operations on the former, then the answers, then the operations
//! on the latter.

mod lost;
mod parse;
pub(super) mod ranks;
mod repeats;
pub(super) mod sweep;
#[cfg(test)]
pub(super) mod testing;

use danso_checkers_common::index::{OptionIdx, Row, indices};
use danso_checkers_common::index_types;
use danso_vocab::History;
use index_vec::{IndexVec, index_vec};

use super::{DecideOptions, Decision, NoOrder, Polynomial, Refuted, Subhistory, unsupported};
use crate::alphabet::container::ContainerOp;
pub(super) use lost::Deadlines;
use ranks::Rank;

use parse::parse;

index_types! {
    /// An element of a container or a set, numbered in order of appearance.
    pub(super) struct ElementIdx;
    /// A position in [`Container::peeks`].
    pub(super) struct PeekIdx;
}

/// The elements of one container, in columns, and the other answers.
#[derive(Clone, Default)]
pub(super) struct Container {
    /// The value id of each element.
    pub(super) id: IndexVec<ElementIdx, u32>,
    /// Its insertion.
    pub(super) put: IndexVec<ElementIdx, Row>,
    /// Its removal, if it was removed.
    pub(super) taken: IndexVec<ElementIdx, OptionIdx<Row>>,
    /// The removal of unknown result that takes it, in a solution; the column may be empty.
    pub(super) lost: IndexVec<ElementIdx, OptionIdx<Row>>,
    /// The invocation of its insertion.
    pub(super) insert_inv: IndexVec<ElementIdx, Rank>,
    /// The rank after which it is certainly inside.
    pub(super) inside_from: IndexVec<ElementIdx, Rank>,
    /// The rank up to which it is certainly inside; [`Rank::NEVER`] if it was never removed.
    pub(super) inside_until: IndexVec<ElementIdx, Rank>,
    /// The response of its removal.
    pub(super) remove_res: IndexVec<ElementIdx, Rank>,
    /// Answers that the container is empty.
    pub(super) empties: Vec<OpInterval>,
    /// Answers that did not remove an element.
    pub(super) peeks: IndexVec<PeekIdx, Observation>,
    /// Removals of unknown result, by invocation.
    pub(super) crashed: Vec<OpInterval>,
    /// All ranks are below this.
    pub(super) events: usize,
}

/// An operation that returned an element.
#[derive(Clone, Copy, Debug)]
pub(super) struct Observation {
    pub(super) row: Row,
    pub(super) element: ElementIdx,
    pub(super) inv: Rank,
    pub(super) res: Rank,
}

/// An operation without a known element.
#[derive(Clone, Copy, Debug)]
pub(super) struct OpInterval {
    pub(super) row: Row,
    pub(super) inv: Rank,
    pub(super) res: Rank,
}

impl Container {
    /// The number of elements.
    pub(super) fn len(&self) -> usize {
        self.id.len()
    }

    /// All elements.
    pub(super) fn elements(&self) -> impl Iterator<Item = ElementIdx> + Clone + use<> {
        indices(self.len())
    }

    /// The rows of these elements and this answer, and the first removals of unknown result, one for
    /// each element: any later one could only do the same.
    pub(super) fn conflict(&self, elements: &[ElementIdx], empty: Option<&OpInterval>) -> NoOrder {
        let mut suspected = index_vec![false; self.len()];
        elements.iter().for_each(|v| suspected[*v] = true);

        let mut rows = Vec::from_iter(empty.map(|empty| empty.row));
        rows.extend(self.peeks.iter().filter(|peek| suspected[peek.element]).map(|peek| peek.row));
        for &v in elements {
            rows.push(self.put[v]);
            rows.extend(self.taken[v].get());
        }
        rows.extend(self.crashed.iter().take(elements.len()).map(|crashed| crashed.row));
        Refuted(rows)
    }

    /// Whether there is an instant at which it is certainly inside.
    pub(super) fn is_inside(&self, element: ElementIdx) -> bool {
        self.inside_from[element] < self.inside_until[element]
    }
}

/// A kind of container.
pub(super) trait Discipline: Send + Sync {
    /// The name of its procedure.
    fn kind(&self) -> &'static str;

    /// What an operation does.
    fn word(&self, f: &str) -> Option<ContainerOp>;

    /// Decides a container whose elements are each inserted once and removed at most once, by
    /// operations that are possible in this order, with peeks in between.
    fn solve(
        &self,
        history: &History,
        container: &mut Container,
        options: &DecideOptions,
    ) -> Decision;

    /// Whether removals of unknown result are taken into account by [`Discipline::solve`].
    /// Otherwise it must ignore them.
    fn counts_crashed(&self, _: &Container) -> bool {
        false
    }

    /// When the elements must be gone that only removals of unknown result can have taken.
    fn deadlines(&self, _: &History, _: &Container) -> Option<Deadlines> {
        None
    }

    /// Whether the newest of equal elements leaves first.
    fn takes_newest(&self) -> bool {
        false
    }
}

impl<D: Discipline> Polynomial for D {
    fn name(&self) -> &'static str {
        self.kind()
    }

    fn decide(&self, part: &Subhistory<'_>, options: &DecideOptions) -> Decision {
        match parse(self, part, None)? {
            Some(container) => decide_distinct(self, part, container, options),
            None => repeats::decide(self, part, options),
        }
    }
}

/// How often a guess is corrected of what the removals of unknown result took.
const MAX_CORRECTIONS: usize = 32;

/// Decides a container of this kind.
///
/// Where removals of unknown result are not taken into account, the answer is still exact in these
/// cases: the history is linearizable as if they had not happened, or as if they had taken guessed
/// elements; it is not linearizable even without all elements that they may have taken; or they are
/// too few for the elements that must be gone by some time.
fn decide_distinct(
    kind: &dyn Discipline,
    part: &Subhistory<'_>,
    mut whole: Container,
    options: &DecideOptions,
) -> Decision {
    let quick = DecideOptions { witness: false, ..options.clone() };
    if whole.crashed.is_empty() || kind.counts_crashed(&whole) {
        let decision = kind.solve(part.history, &mut whole, options);
        if !whole.crashed.is_empty() && matches!(decision, Err(Refuted(_))) {
            // A conflict without the remaining elements is shorter.
            kind.solve(part.history, &mut whole.without_left(), &quick)?;
        }
        return decision;
    }
    let mut deadlines = kind.deadlines(part.history, &whole);
    if deadlines.as_ref().is_none_or(|deadlines| !deadlines.any()) {
        match kind.solve(part.history, &mut whole, options) {
            Err(Refuted(_)) => {}
            decision => return decision,
        }
    }
    kind.solve(part.history, &mut whole.clone().without_left(), &quick)?;
    if let Some(deadlines) = &mut deadlines {
        deadlines.check(&whole)?;
        deadlines.use_surplus(&whole);
        for _ in 0..=MAX_CORRECTIONS {
            let mut guess = deadlines.assign(whole.clone());
            match kind.solve(part.history, &mut guess, options) {
                Err(Refuted(rows)) if deadlines.tighten(&guess, &rows) => {}
                Err(Refuted(_)) => break,
                decision => return decision,
            }
        }
    }
    let crashed = part.op(whole.crashed[0].row);
    Err(unsupported(crashed, "of unknown result may have taken any of several elements"))
}

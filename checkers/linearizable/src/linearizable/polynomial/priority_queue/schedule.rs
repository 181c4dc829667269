//! A linearization of a priority queue.

use danso_checkers_common::index::Row;
use index_vec::{IndexSlice, IndexVec};

use super::super::DecideOptions;
use super::super::container::ranks::Rank;
use super::super::container::{Container, ElementIdx, Observation, PeekIdx};
use super::{Priorities, first_instants};

/// The rows in an order in which they can have taken effect. `None` if it was stopped, or if a peek
/// can only have come before its element was certainly inside.
///
/// Removals take effect as early as possible, insertions as late as possible; peeks as early as
/// possible once the element is certainly inside.
pub(super) fn schedule(
    queue: &Container,
    priorities: &Priorities,
    peeks: &IndexSlice<PeekIdx, [Observation]>,
    instants: &[Rank],
    options: &DecideOptions,
) -> Option<Vec<Row>> {
    let late = |peek: &Observation| {
        let v = peek.element;
        Observation {
            inv: peek.inv.max((queue.inside_from[v] - 1).min(queue.inside_until[v])),
            ..*peek
        }
    };
    let peeks: IndexVec<PeekIdx, Observation> = peeks.iter().map(late).collect();
    let first = first_instants(queue, priorities, &peeks, options).ok()?;
    if first.peeks.contains(&Rank::NEVER) {
        return None;
    }
    let taken = &first.takes;
    let mut put: IndexVec<ElementIdx, Rank> =
        queue.inside_from.iter().zip(taken).map(|(from, taken)| (*from - 1).min(*taken)).collect();
    for (peek, instant) in peeks.iter().zip(&first.peeks) {
        let put = &mut put[peek.element];
        *put = (*put).min(*instant);
    }
    // The order of operations after the same event: removals, the highest priority first, together
    // with the insertions of elements that are only inserted then; peeks at elements inside;
    // answers that the queue is empty; insertions, the highest priority last, with peeks at these
    // elements.
    let mut steps = Vec::with_capacity(2 * queue.len() + peeks.len() + instants.len());
    let step = |v: ElementIdx, at: Rank, sub: u8, row: Row| {
        let priority = priorities[v];
        match (at == taken[v], at == put[v]) {
            (true, _) => (at, 0, u32::MAX - priority, sub, row),
            (_, true) => (at, 3, priority, sub, row),
            _ => (at, 1, priority, sub, row),
        }
    };
    for (v, row) in queue.put.iter_enumerated() {
        steps.push(step(v, put[v], 0, *row));
    }
    for v in queue.elements().filter(|v| taken[*v] != Rank::NEVER) {
        steps.extend(queue.taker(v).map(|row| step(v, taken[v], 2, row)));
    }
    for (peek, instant) in peeks.iter().zip(&first.peeks) {
        steps.push(step(peek.element, *instant, 1, peek.row));
    }
    let empties = queue.empties.iter().zip(instants);
    steps.extend(empties.map(|(empty, at)| (*at, 2, 0, 0, empty.row)));
    steps.sort_unstable();
    Some(steps.into_iter().map(|(.., row)| row).collect())
}

//! A linearization of a stack.

use danso_checkers_common::index::Row;

use super::super::container::Container;
use super::super::container::ranks::Rank;
use super::Segments;
use super::peel::Peeled;

/// The rows in an order in which they can have taken effect.
///
/// Every element was given segments where no other remaining element was inside, as close as possible
/// to the interval in which it is certainly inside; so of two elements, one follows the other or is
/// above it. In a segment, pops come first, the highest element first; then peeks at the elements
/// that stay, answers that the stack is empty, and elements that are pushed and popped at once,
/// with their peeks; then pushes, the lowest element first.
pub(super) fn schedule(
    stack: &Container,
    segments: &Segments,
    peeled: &Peeled,
    instants: &[Rank],
) -> Vec<Row> {
    // The event after which it takes effect, the phase there, two keys within the phase, the row.
    let mut steps: Vec<(Rank, u8, u32, u8, Row)> = Vec::with_capacity(2 * stack.len());
    for v in stack.elements() {
        let (put, taken) = (stack.put[v], stack.taker(v));
        let Some(turn) = peeled.turn[v].get() else {
            steps.push((stack.inside_until[v], 1, put.raw(), 0, put));
            steps.extend(taken.map(|taken| (stack.inside_until[v], 1, put.raw(), 2, taken)));
            continue;
        };
        steps.push((segments.end(peeled.put[v]), 2, turn.raw(), 0, put));
        if let Some(taken) = taken {
            steps.push((segments.start(peeled.taken[v]), 0, u32::MAX - turn.raw(), 1, taken));
        }
    }
    for (peek, segment) in stack.peeks.iter().zip(&peeled.peeked) {
        let v = peek.element;
        let Some(turn) = peeled.turn[v].get() else {
            steps.push((stack.inside_until[v], 1, stack.put[v].raw(), 1, peek.row));
            continue;
        };
        let segment = (*segment).clamp(peeled.put[v], peeled.taken[v]);
        let (start, end) = (segments.start(segment), segments.end(segment));
        steps.push(match segment {
            _ if segment == peeled.taken[v] => (start, 0, u32::MAX - turn.raw(), 0, peek.row),
            _ if segment == peeled.put[v] => (end, 2, turn.raw(), 1, peek.row),
            _ => (start.max(peek.inv), 1, peek.row.raw(), 0, peek.row),
        });
    }
    let empties = stack.empties.iter().zip(instants);
    steps.extend(empties.map(|(empty, instant)| (*instant, 1, empty.row.raw(), 0, empty.row)));
    steps.sort_unstable();
    steps.into_iter().map(|(.., row)| row).collect()
}

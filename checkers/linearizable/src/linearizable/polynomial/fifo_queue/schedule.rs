//! A linearization of a queue.

use danso_checkers_common::index::Row;
use danso_vocab::sort::SortByU32;

use super::super::container::ranks::Rank;
use super::super::container::{Container, ElementIdx, Observation};

/// The rows in an order in which they can have taken effect, given an order of the elements and,
/// for each answer that the queue is empty, the event after which it takes effect.
///
/// These instants cut the history into segments. An element comes after an instant if it was not
/// certainly inside yet, else it is gone. Within a segment every operation takes effect as early as
/// its own invocation and those of the elements before it allow.
pub(super) fn schedule(
    queue: &Container,
    mut order: Vec<ElementIdx>,
    instants: &[Rank],
) -> Vec<Row> {
    let mut empties: Vec<usize> = (0..instants.len()).collect();
    empties.sort_by_u32(|e| instants[*e]);
    let mut cuts = instants.to_vec();
    cuts.sort_unstable();
    cuts.dedup();
    let segment = |v: &ElementIdx| cuts.partition_point(|cut| *cut < queue.inside_from[*v]);
    if !cuts.is_empty() {
        order.sort_by_key(segment);
    }
    let mut peeks = queue.peeks.raw.clone();
    peeks.sort_by_u32(|peek| peek.element);
    let mut rows = Vec::with_capacity(2 * order.len() + peeks.len() + empties.len());
    let (mut elements, mut empties) = (order.as_slice(), empties.into_iter().peekable());
    for at in 0..=cuts.len() {
        let many = match at == cuts.len() {
            true => elements.len(),
            false => elements.partition_point(|v| segment(v) <= at),
        };
        let (now, later) = elements.split_at(many);
        let start = at.checked_sub(1).map_or(Rank::FIRST, |at| cuts[at]);
        merge(puts(queue, now, start), heads(queue, &peeks, now, start), &mut rows);
        if let Some(cut) = cuts.get(at) {
            while let Some(e) = empties.next_if(|e| instants[*e] == *cut) {
                rows.push(queue.empties[e].row);
            }
        }
        elements = later;
    }
    rows
}

/// The enqueues of these elements, and the event after which each takes effect.
fn puts<'q>(
    queue: &'q Container,
    elements: &'q [ElementIdx],
    start: Rank,
) -> impl Iterator<Item = (Rank, Row)> + 'q {
    let mut now = start;
    elements.iter().map(move |v| {
        now = queue.insert_inv[*v].max(now);
        (now, queue.put[*v])
    })
}

/// The operations that see these elements at the head or take them out, and the event after which
/// each takes effect.
fn heads(
    queue: &Container,
    peeks: &[Observation],
    elements: &[ElementIdx],
    start: Rank,
) -> Vec<(Rank, Row)> {
    let (mut put, mut now, mut rows) = (start, start, Vec::with_capacity(elements.len()));
    for &v in elements {
        put = queue.insert_inv[v].max(put);
        now = now.max(put);
        let mine = peeks.partition_point(|peek| peek.element < v);
        for peek in peeks[mine..].iter().take_while(|peek| peek.element == v) {
            now = peek.inv.max(now);
            rows.push((now, peek.row));
        }
        if let Some(taker) = queue.taker(v) {
            now = queue.inside_until[v].max(now);
            rows.push((now, taker));
        }
    }
    rows
}

/// Merges both by time; at the same instant, the first list comes before the second.
fn merge(first: impl Iterator<Item = (Rank, Row)>, second: Vec<(Rank, Row)>, rows: &mut Vec<Row>) {
    let mut second = second.into_iter().peekable();
    for (now, row) in first {
        while let Some((_, before)) = second.next_if(|(then, _)| *then < now) {
            rows.push(before);
        }
        rows.push(row);
    }
    rows.extend(second.map(|(_, row)| row));
}

//! The invocations and completions of operations, in order.

use danso_vocab::{Op, Status};

use super::{NONE, Part};

/// Where an operation begins on a time line on which 0 is before everything.
pub(super) fn begins(op: Op<'_>) -> u32 {
    op.inv_rank() + 1
}

/// Where it ends there. An operation of unknown outcome never does.
pub(super) fn ends(op: Op<'_>) -> u32 {
    op.res_rank().saturating_add(1)
}

/// All events of the operations that did not fail, by rank: the position of the operation among the
/// rows, and whether it is the completion.
pub(super) fn events(part: &Part<'_>) -> impl Iterator<Item = (usize, bool)> + use<> {
    let ops = part.rows.iter().map(|row| part.op(*row)).zip(0..);
    let happened = ops.filter(|(op, _)| op.status() != Status::Fail);
    let events =
        happened.flat_map(|(op, at)| [(op.inv_rank(), at << 1), (op.res_rank(), at << 1 | 1)]);
    by_rank(events).into_iter().map(|event| (event as usize >> 1, event & 1 == 1))
}

/// The items with these distinct ranks in order, without those whose rank is [`NONE`]. Sorted by
/// buckets, or by comparison if the ranks are far apart.
pub(super) fn by_rank(items: impl Iterator<Item = (u32, u32)> + Clone) -> Vec<u32> {
    let items = items.filter(|(rank, _)| *rank != NONE);
    let (mut count, mut low, mut high) = (0, NONE, 0);
    items
        .clone()
        .for_each(|(rank, _)| (count, low, high) = (count + 1, low.min(rank), high.max(rank)));
    let span = high.saturating_sub(low) as usize + 1;
    if span > 8 * count + 64 {
        let mut items: Vec<(u32, u32)> = items.collect();
        items.sort_unstable();
        return items.into_iter().map(|(_, item)| item).collect();
    }
    let mut slots = vec![NONE; span];
    items.for_each(|(rank, item)| slots[(rank - low) as usize] = item);
    slots.retain(|item| *item != NONE);
    slots
}

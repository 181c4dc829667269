//! The invocations and completions of operations, in order.

use danso_checkers_common::index::OptionIdx;
use danso_checkers_common::index_types;
use danso_vocab::{History, Op, Status};
use index_vec::Idx;

use super::Subhistory;

index_types! {
    /// The start or the end of one of a list of intervals, in four bytes.
    pub(super) struct Endpoint;
}

impl Endpoint {
    /// The start of the interval at this position.
    pub(super) fn start(interval: usize) -> Endpoint {
        Endpoint::new(interval << 1)
    }

    /// The end of the interval at this position.
    pub(super) fn end(interval: usize) -> Endpoint {
        Endpoint::new(interval << 1 | 1)
    }

    /// The position of its interval.
    pub(super) fn interval(self) -> usize {
        self.index() >> 1
    }

    pub(super) fn is_end(self) -> bool {
        self.raw() & 1 == 1
    }
}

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
pub(super) fn events(part: &Subhistory<'_>) -> impl Iterator<Item = (usize, bool)> + use<> {
    let ops = part.rows.iter().map(|row| part.op(*row)).enumerate();
    let happened = ops.filter(|(_, op)| op.status() != Status::Fail);
    let events = happened.flat_map(|(at, op)| {
        [(op.inv_rank(), Endpoint::start(at)), (op.res_rank(), Endpoint::end(at))]
    });
    by_rank(events).into_iter().map(|event| (event.interval(), event.is_end()))
}

/// The items with these distinct ranks in order, without those whose rank is [`History::NEVER`].
/// Sorted by buckets, or by comparison if the ranks are far apart.
pub(super) fn by_rank<I: Idx>(items: impl Iterator<Item = (u32, I)> + Clone) -> Vec<I> {
    let items = items.filter(|(rank, _)| *rank != History::NEVER);
    let (mut count, mut low, mut high) = (0, History::NEVER, 0);
    items
        .clone()
        .for_each(|(rank, _)| (count, low, high) = (count + 1, low.min(rank), high.max(rank)));
    let span = high.saturating_sub(low) as usize + 1;
    if span > 8 * count + 64 {
        let mut items: Vec<(u32, I)> = items.collect();
        items.sort_unstable();
        return items.into_iter().map(|(_, item)| item).collect();
    }
    let mut buckets = vec![OptionIdx::<I>::NONE; span];
    items.for_each(|(rank, item)| buckets[(rank - low) as usize] = item.into());
    buckets.into_iter().filter_map(OptionIdx::get).collect()
}

//! [`Revisions`]: at which revisions an operation can have happened, and [`Passed`]: at which of them
//! a watch would have shown that.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use danso_vocab::Op;
use rustc_hash::FxHashMap;

use super::parse::{Ops, Parsed, Response};

/// The revisions between two that the history names differ only in their order. This many of them
/// are tried.
const TRIED_PER_GAP: i64 = 4;

/// The revision of the store over time.
pub(super) struct Revisions {
    /// By rank: the greatest revision that had been shown by then.
    floors: Vec<(u32, i64)>,
    /// By rank: the least revision that an operation found which began then or later.
    ceilings: Vec<(u32, i64)>,
    /// The revisions that the history names, and those that are tried.
    named: Vec<i64>,
    tried: Vec<i64>,
}

impl Revisions {
    pub(super) fn new(ops: Ops<'_>) -> Revisions {
        let (mut floors, mut ceilings, mut named) =
            (Vec::new(), Vec::new(), vec![-1, i64::MAX - 1]);
        for (op, parsed) in ops {
            floors.extend(parsed.latest().map(|revision| (op.res_rank(), revision)));
            ceilings.extend(parsed.found().map(|revision| (op.inv_rank(), revision)));
            named.extend(parsed.latest().into_iter().chain(parsed.found()));
            named.extend(parsed.observed().flat_map(|it| [it.revision - 1, it.revision]));
            named.extend(parsed.responses().iter().filter_map(Response::reached));
            if let Parsed::Watch { request, opened, .. } = parsed {
                named.extend(request.from.map(|from| from - 1).into_iter().chain(*opened));
            }
        }
        floors.sort_unstable();
        (1..floors.len()).for_each(|at| floors[at].1 = floors[at].1.max(floors[at - 1].1));
        ceilings.sort_unstable();
        for at in (1..ceilings.len()).rev() {
            ceilings[at - 1].1 = ceilings[at - 1].1.min(ceilings[at].1);
        }
        named.sort_unstable();
        named.dedup();
        let gaps = named.windows(2).flat_map(|it| it[0].max(it[1] - TRIED_PER_GAP) + 1..=it[1]);
        let tried = [-1].into_iter().chain(gaps).collect();
        Revisions { floors, ceilings, named, tried }
    }

    /// The least revision that the store can have had at the event of this rank; -1 is none.
    pub(super) fn floor(&self, rank: u32) -> i64 {
        let ended = self.floors.partition_point(|(end, _)| *end < rank);
        self.floors[..ended].last().map_or(-1, |(_, revision)| *revision)
    }

    /// The greatest one.
    pub(super) fn ceiling(&self, rank: u32) -> i64 {
        let begun = self.ceilings.partition_point(|(begin, _)| *begin < rank);
        self.ceilings.get(begun).map_or(i64::MAX - 1, |(_, revision)| *revision)
    }

    /// The revisions that are tried in a range.
    pub(super) fn tried(&self, range: RangeInclusive<i64>) -> &[i64] {
        let upto = &self.tried[..self.tried.partition_point(|it| it <= range.end())];
        &upto[upto.partition_point(|it| it < range.start())..]
    }

    /// The revisions that are tried in the gap of this one, if the gap has more.
    pub(super) fn sample(&self, revision: i64) -> Option<RangeInclusive<i64>> {
        let (before, after) = self.named.split_at(self.named.partition_point(|it| *it < revision));
        let (start, end) = (*before.last()?, *after.first()?);
        (start < end - TRIED_PER_GAP).then(|| end - TRIED_PER_GAP + 1..=end)
    }
}

/// For each key, or all keys: the ranges of revisions of which a watch has delivered every change,
/// each with the operation that reached its end. No range contains another.
#[derive(Default)]
pub(super) struct Passed<'a>(FxHashMap<Option<&'a str>, BTreeMap<i64, (i64, Op<'a>)>>);

impl<'a> Passed<'a> {
    pub(super) fn add(&mut self, key: Option<&'a str>, (from, to): (i64, i64), op: Op<'a>) {
        let ranges = self.0.entry(key).or_default();
        if ranges.range(..=from).next_back().is_some_and(|(_, (end, _))| *end >= to) {
            return;
        }
        while let Some((&inner, _)) = ranges.range(from..).next().filter(|(_, (end, _))| *end <= to)
        {
            ranges.remove(&inner);
        }
        ranges.insert(from, (to, op));
    }

    /// An operation with which a watch of this key passed this revision.
    pub(super) fn by(&self, key: &'a str, revision: i64) -> Option<Op<'a>> {
        [None, Some(key)].iter().find_map(|key| {
            let (_, (end, op)) = self.0.get(key)?.range(..=revision).next_back()?;
            (revision <= *end).then_some(*op)
        })
    }
}

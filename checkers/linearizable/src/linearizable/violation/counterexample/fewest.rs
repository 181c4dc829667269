//! [`fewest`]: minimizes a set of positions within an allowance of work.

use danso_checkers_common::minimize::minimize;
use danso_vocab::Stop;

use super::super::super::search::effort::Exhausted;

/// As few of `all` as possible for which `holds` is true, with all that are `fixed`. Both ascend.
/// The first ones are removed first, so that the latest of equal operations stays. It ends at the
/// first error of `holds`.
pub(super) fn fewest(
    all: &[usize],
    fixed: &[usize],
    mut holds: impl FnMut(&[usize]) -> Result<bool, Exhausted>,
) -> Vec<usize> {
    let is_free = |at: &usize| fixed.binary_search(at).is_err();
    let free: Vec<usize> = all.iter().rev().copied().filter(is_free).collect();
    let chosen = |kept: &[bool]| {
        let kept = free.iter().zip(kept).filter(|(_, kept)| **kept);
        union(fixed, kept.map(|(at, _)| *at))
    };
    let stop = Stop::new();
    let mut holds = |kept: &[bool]| {
        !stop.is_tripped() && holds(&chosen(kept)).inspect_err(|_| stop.trip()) == Ok(true)
    };
    // `minimize` never removes the last one.
    if free.is_empty() || holds(&[]) {
        return fixed.to_vec();
    }
    chosen(&minimize(&(), vec![true; free.len()], &stop, holds))
}

/// The numbers of both, in ascending order.
pub(super) fn union(some: &[usize], more: impl IntoIterator<Item = usize>) -> Vec<usize> {
    let mut all: Vec<usize> = some.iter().copied().chain(more).collect();
    all.sort();
    all.dedup();
    all
}

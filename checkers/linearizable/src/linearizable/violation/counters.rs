//! The known anomalies of counters.
//!
//! | name | what happened |
//! | --- | --- |
//! | `stale-read` | a read lacks steps that had ended before it began |
//! | `lost-update` | a stale read, where every read after all steps had ended lacks some, too |
//! | `future-read` | a read includes more steps than had begun |
//! | `thin-air` | no number of steps results in the value read |

use danso_vocab::{Op, Status};

use super::super::object::Item;
use super::MAX_LISTED_OPS;
use super::case::PatternCase;
use super::pattern::Pattern;
use crate::alphabet::numbers::added;

/// The pattern that *x* completes on a counter.
pub(super) fn counter(case: &PatternCase<'_, '_>) -> Option<Pattern> {
    let (x, did) = (case.x, case.did());
    let initial = i128::from(case.initial().parse::<i64>().ok()?);
    let ret = case.ret(x)?;
    let value = if ret.is_nil() { initial } else { i128::from(ret.int()?) };
    // The number of all steps, and their size if they have the same.
    let happened = |op: &Op<'_>| op.status() != Status::Fail;
    let step = |op: Op<'_>| added(op.f(), &op.arg()).map(i128::from);
    let steps = || case.whole.ops().filter(happened).filter_map(step);
    let first = steps().next().unwrap_or(1);
    let size = Some(first).filter(|size| *size != 0 && steps().all(|other| other == *size));
    if case.minimal {
        return case.named("stale-read").filter(|_| size.is_some() || behind_read(case).is_some());
    }
    // The steps since the beginning are too many to list.
    let behind = || behind_read(case).filter(|_| case.items.len() > MAX_LISTED_OPS);
    // The least or greatest value that *x* can have seen, and the steps that prove it.
    let bound = |least: bool| {
        let by = |item: &Item| added(case.class(item).f, &case.class(item).arg).map(i128::from);
        let counts = |item: &&Item| match by(item) {
            Some(by) if (by > 0) == least => item.res < x.inv,
            Some(_) => item.inv < x.res,
            None => false,
        };
        let steps: Vec<&Item> = case.items.iter().rev().filter(counts).collect();
        (initial + steps.iter().filter_map(|item| by(item)).sum::<i128>(), steps)
    };
    let ((least, low), (most, high)) = (bound(true), bound(false));
    let is_low = value < least;
    let word = if is_low { "least" } else { "most" };
    let (bound, proof) = if is_low { (least, &low) } else { (most, &high) };
    let beyond =
        format!("{did} although the steps before and during it make the counter at {word} {bound}");
    let Some(size) = size else {
        return match (is_low, value > most) {
            (true, _) if is_lost(case, initial, is_low) => case.pattern("lost-update", low, beyond),
            (true, _) => case.pattern("stale-read", low, beyond),
            (false, true) => case.pattern("future-read", high, beyond),
            (false, false) => behind(),
        };
    };
    let goes_up = size > 0;
    if (value - initial) % size != 0 {
        let because =
            format!("{did} although the counter began at {initial} and all steps have size {size}");
        return case.pattern("thin-air", if goes_up { high } else { low }, because);
    }
    if value != initial && (value > initial) != goes_up {
        let word = if goes_up { "up" } else { "down" };
        let because = format!("{did} although the counter began at {initial} and only goes {word}");
        return case.pattern("thin-air", [], because);
    }
    let name = match (is_low, value > most) {
        (false, false) => return behind(),
        // It lacks steps that had ended.
        _ if is_low == goes_up && is_lost(case, initial, is_low) => "lost-update",
        _ if is_low == goes_up => "stale-read",
        _ if (value - initial) / size > steps().count() as i128 => "thin-air",
        _ => "future-read",
    };
    case.pattern(name, proof.iter().copied(), beyond)
}

/// On a counter that goes in one direction: *x* lacks what an earlier read and the steps between
/// them add up to.
fn behind_read(case: &PatternCase<'_, '_>) -> Option<Pattern> {
    let all = case.whole.ops().filter(|op| op.status() != Status::Fail);
    let all = all.filter_map(|op| added(op.f(), &op.arg())).map(i128::from);
    let (sum, reach) = all.fold((0, 0), |(sum, reach), by| (sum + by, reach + by.abs()));
    let initial = i128::from(case.initial().parse::<i64>().ok()?);
    if sum.abs() != reach || i64::try_from(initial + sum).is_err() {
        return None;
    }
    let value = i128::from(case.ret(case.x).filter(|_| case.class(case.x).observer)?.int()?);
    let (mut reads, steps): (Vec<&Item>, Vec<&Item>) =
        case.others().filter(|item| item.res < case.x.inv).partition(|it| case.class(it).observer);
    reads.sort_unstable_by_key(|read| read.res);
    let (mut first, mut between) = (steps.len(), 0);
    for read in reads.into_iter().rev() {
        while let Some(step) = steps[..first].last().filter(|step| step.inv > read.res) {
            between += i128::from(added(case.class(step).f, &case.class(step).arg)?);
            first -= 1;
        }
        let seen = i128::from(case.ret(read)?.int()?);
        if (seen + between - value) * sum.signum() > 0 {
            let mut because = format!("{} and returned {seen}", case.although(read));
            if between != 0 {
                because += &format!(", and the steps between them add {between}");
            }
            let others = [read].into_iter().chain(steps[first..].iter().copied());
            let pattern = case.pattern("stale-read", others, because)?;
            return Some(Pattern { begins_later: true, ..pattern });
        }
    }
    None
}

/// Whether every read that began after all acknowledged steps had ended lacks some of them.
fn is_lost(case: &PatternCase<'_, '_>, initial: i128, is_low: bool) -> bool {
    let (mut end, mut sum) = (0, initial);
    for op in case.whole.ops().filter(|op| op.status() != Status::Fail) {
        let Some(by) = added(op.f(), &op.arg()) else { continue };
        if op.is_ok() {
            end = op.res_rank().max(end);
        }
        // Others may have taken effect if that does not explain it.
        if op.is_ok() || (by > 0) != is_low {
            sum += i128::from(by);
        }
    }
    let seen = |op: Op<'_>| op.ret().and_then(|ret| ret.int()).map(i128::from);
    let reads = case.whole.ops().filter(|op| op.f() == "read" && op.is_ok() && op.inv_rank() > end);
    let mut last = reads.filter_map(seen).peekable();
    last.peek().is_some() && last.all(|value| if is_low { value < sum } else { value > sum })
}

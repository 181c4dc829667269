//! Counters: a replica ends with the sum of the additions that happened.
//!
//! Any subset of the additions of unknown outcome may have happened, so this is the subset sum problem.
//! It is solved by dynamic programming on a bit set, in O(u · r / 64) for u such additions whose sums
//! have a range of r.

use danso_checkers_common::marks;
use danso_linearizable::models::counter;
use danso_vocab::words::counted_as;
use danso_vocab::{Evidence, Op, OpId};
use rustc_hash::FxHashSet;

use super::final_reads::FinalReads;
use super::key::{KeyHistory, Read, may_have_happened};
use super::report::{Findings, describe_read, of_key};

/// Maximum work, in steps of 64 numbers, for enumerating the sums of uncertain additions; beyond
/// that every number between the minimum and the maximum counts as a sum.
const MAX_WORK: u128 = 1 << 20;

/// Judges a key of a counter.
pub(super) fn judge(
    key: &KeyHistory<'_>,
    finals: &FinalReads<'_, '_>,
    initial: i64,
    report: &mut Findings,
) {
    let mut reported = FxHashSet::default();
    check_upper_bounds(key, initial, &mut reported, report);
    let sums = Sums::new(key, initial);
    for (replica, read) in finals {
        let is_later = |op: &Op<'_>| op.is_ok() && op.res_rank() > read.op.inv_rank();
        if read.op.is_final() && key.updates.iter().any(is_later) {
            check_premature(key, initial, read, report);
            continue;
        }
        if sums.has(read.state) || !reported.insert(read.state) {
            continue;
        }
        let short = i128::from(read.state) < sums.low && sums.least_delta >= 0;
        let name = if short { "lost-increment" } else { "wrong-sum" };
        let state = i128::from(read.state);
        let distance = (sums.low - state).max(state - sums.high).max(1);
        report.may_be_late(u64::try_from(distance).unwrap_or(u64::MAX));
        report.anomaly(name, key, || explain(key, &sums, &replica.to_string(), read));
    }
}

/// Judges a read that is marked as final, although some additions were acknowledged after it began.
fn check_premature(key: &KeyHistory<'_>, initial: i64, read: &Read<'_>, report: &mut Findings) {
    let (mut low, mut high) = (i128::from(initial), i128::from(initial));
    let mut only_grows = true;
    for op in key
        .updates
        .iter()
        .filter(|op| may_have_happened(**op) && op.inv_rank() < read.op.res_rank())
    {
        let delta = i128::from(counter::added(op.f(), &op.arg()).unwrap_or(0));
        let is_due = op.is_ok() && op.res_rank() < read.op.inv_rank();
        low += if is_due { delta } else { delta.min(0) };
        high += if is_due { delta } else { delta.max(0) };
        only_grows &= delta >= 0;
    }
    let sum = i128::from(read.state);
    if (low..=high).contains(&sum) {
        return;
    }
    report.anomaly(if only_grows && sum < low { "lost-increment" } else { "wrong-sum" }, key, || {
        let because = format!(
            "{} is final and returned {sum}, but the additions before it and during it make a sum \
             from {low} to {high}",
            describe_read(read.op, key)
        );
        (vec![read.op.id()], because, vec![expected(read, low, high)])
    });
}

/// Checks reads during the load: no replica can have counted an addition that had not begun.
fn check_upper_bounds(
    key: &KeyHistory<'_>,
    initial: i64,
    reported: &mut FxHashSet<i64>,
    report: &mut Findings,
) {
    let live: Vec<_> = key.updates.iter().filter(|op| may_have_happened(**op)).collect();
    let mut bounds = vec![(i128::from(initial), i128::from(initial))];
    for op in &live {
        let delta = i128::from(counter::added(op.f(), &op.arg()).unwrap_or(0));
        let (low, high) = bounds[bounds.len() - 1];
        bounds.push((low + delta.min(0), high + delta.max(0)));
    }
    for read in &key.reads {
        let begun = live.partition_point(|op| op.inv_rank() < read.op.res_rank());
        let (low, high) = bounds[begun];
        if (low..=high).contains(&i128::from(read.state)) || !reported.insert(read.state) {
            continue;
        }
        report.anomaly("wrong-sum", key, || {
            let (reader, sum) = (describe_read(read.op, key), read.state);
            let because = format!(
                "{reader} returned {sum}, but the additions that had begun by then make a sum from \
                 {low} to {high}"
            );
            (vec![read.op.id()], because, vec![expected(read, low, high)])
        });
    }
}

/// The possible final values of a counter.
struct Sums {
    /// The minimum and the maximum.
    low: i128,
    high: i128,
    /// The sum of the acknowledged additions, and the number of uncertain ones.
    acknowledged: i128,
    uncertain: usize,
    /// The smallest amount of a single operation that may have happened.
    least_delta: i128,
    /// The possible values from `low` on, one bit per number; empty if that would take too much
    /// work.
    exact: Vec<u64>,
}

impl Sums {
    fn new(key: &KeyHistory<'_>, initial: i64) -> Sums {
        let mut acknowledged = i128::from(initial);
        let mut open = Vec::new();
        let mut least_delta = 0;
        for op in key.updates.iter().filter(|op| may_have_happened(**op)) {
            let delta = i128::from(counter::added(op.f(), &op.arg()).unwrap_or(0));
            least_delta = delta.min(least_delta);
            match op.is_ok() {
                true => acknowledged += delta,
                false => open.push(delta),
            }
        }
        let low = acknowledged + open.iter().map(|d| (*d).min(0)).sum::<i128>();
        let high = acknowledged + open.iter().map(|d| (*d).max(0)).sum::<i128>();
        let words = (high - low) / 64 + 1;
        let mut exact = Vec::new();
        if words * (open.len() as i128) < MAX_WORK as i128 {
            // The sum of a subset, counted from `low`, is a sum of absolute values.
            exact.resize(words as usize, 0);
            exact[0] = 1;
            for delta in &open {
                add_shifted(&mut exact, delta.unsigned_abs() as usize);
            }
        }
        Sums { low, high, acknowledged, uncertain: open.len(), least_delta, exact }
    }

    fn has(&self, state: i64) -> bool {
        let state = i128::from(state);
        if !(self.low..=self.high).contains(&state) {
            return false;
        }
        let bit = (state - self.low) as usize;
        self.exact.is_empty() || self.exact[bit / 64] >> (bit % 64) & 1 == 1
    }
}

/// Adds to a set of numbers each of its elements increased by `by`.
fn add_shifted(bits: &mut [u64], by: usize) {
    let (words, rest) = (by / 64, by % 64);
    for at in (words..bits.len()).rev() {
        let mut op_kind = bits[at - words] << rest;
        if rest > 0 && at > words {
            op_kind |= bits[at - words - 1] >> (64 - rest);
        }
        bits[at] |= op_kind;
    }
}

fn explain(
    key: &KeyHistory<'_>,
    sums: &Sums,
    replica: &str,
    read: &Read<'_>,
) -> (Vec<OpId>, String, Vec<Evidence>) {
    let state = i128::from(read.state);
    let could = match (sums.uncertain, sums.low == sums.high) {
        (0, _) | (_, true) => format!("the acknowledged additions sum up to {}", sums.acknowledged),
        (n, false) => format!(
            "the acknowledged additions sum up to {}, which {n} more of unknown outcome can turn \
             into something from {} to {}",
            sums.acknowledged, sums.low, sums.high
        ),
    };
    let off = if state < sums.low {
        format!(": {} missing", counted_as(sums.low - state, "is", "are"))
    } else if state > sums.high {
        format!(": {} too many", counted_as(state - sums.high, "is", "are"))
    } else {
        ", but not into this".to_owned()
    };
    let because =
        format!("{replica} ended with {state}{} ({}), but {could}{off}", of_key(key), read.op.id());
    // Shows additions whose amount equals the difference, since they are likely causes.
    let amount = (sums.low - state).max(state - sums.high);
    let suspects = key.updates.iter().filter(|op| {
        let delta = counter::added(op.f(), &op.arg()).map(i128::from);
        delta.is_some_and(|d| d.abs() == amount)
    });
    let mut ops = vec![read.op.id()];
    ops.extend(suspects.clone().map(|op| op.id()).take(5));
    let mut evidence =
        Vec::from_iter(suspects.take(5).map(|op| Evidence::Reasoning(format!("as much as {op}"))));
    evidence.push(expected(read, sums.low, sums.high));
    (ops, because, evidence)
}

/// Marks a read whose sum is impossible.
fn expected(read: &Read<'_>, low: i128, high: i128) -> Evidence {
    let label = match i128::from(read.state) {
        _ if low == high => format!("expected {low}"),
        sum if sum < low => format!("expected at least {low}"),
        sum if sum > high => format!("expected at most {high}"),
        _ => "no choice of the additions has this sum".to_owned(),
    };
    marks::wrong(read.op, label)
}

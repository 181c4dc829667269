//! Registers: a replica ends with a value that was written, and with the last one if the last write
//! wins.

use danso_checkers_common::limits::CheckError;
use danso_checkers_common::marks;
use danso_checkers_common::objects::{retyped, type_mismatch};
use danso_vocab::{Op, Value};
use rustc_hash::FxHashSet;

use super::elements::Elements;
use super::final_reads::FinalReads;
use super::key::{KeyHistory, UpdateIdx, may_have_happened, value_id, written};
use super::report::{Findings, describe_read, describe_update, of_key, time_between};
use super::staleness;

/// All writes of one value.
struct Writes {
    value: i64,
    /// At least one of them may have happened.
    may_have_happened: bool,
    /// The first of those that may have happened; the first of all if there is none.
    first: UpdateIdx,
    /// Of those that may have happened, the one that ended last.
    last: UpdateIdx,
    count: u32,
}

/// Judges a key of a register.
///
/// # Errors
/// If a value is read in another form than it was written.
pub(super) fn judge(
    key: &KeyHistory<'_>,
    finals: &FinalReads<'_, '_>,
    (last_wins, initial): (bool, &Value),
    elements: &mut Elements,
    report: &mut Findings,
) -> Result<(), CheckError> {
    let initial = value_id(key.history, initial, elements);
    let writes = writes(key, elements);
    let of = |value: i64| {
        writes.binary_search_by_key(&value, |w| w.value).ok().map(|place| &writes[place])
    };
    let mut reported = FxHashSet::default();
    for read in key.reads.iter().filter(|read| read.state != initial) {
        let (name, why) = match of(read.state) {
            None => {
                if let Some((value, retyped)) = read_retyped(read.op)
                    && of(value_id(key.history, &retyped, elements)).is_some()
                {
                    return Err(CheckError::Input(type_mismatch(read.op, &value, &retyped)));
                }
                ("invented-value", "no operation writes it".to_owned())
            }
            Some(writes) => {
                let first = key.updates[writes.first];
                if !writes.may_have_happened {
                    (
                        "aborted-read",
                        format!("every write of it failed ({})", describe_update(first)),
                    )
                } else if first.inv_rank() > read.op.res_rank() {
                    let (write, later) = (describe_update(first), time_between(read.op, first));
                    let why = format!(
                        "{write}, the first write of it that did not fail, began {later} later"
                    );
                    ("invented-value", why)
                } else {
                    continue;
                }
            }
        };
        if reported.insert(read.state) {
            report.anomaly(name, key, || {
                let mut ops = vec![read.op.id()];
                ops.extend(of(read.state).map(|w| key.updates[w.first].id()));
                let (reader, value) =
                    (describe_read(read.op, key), read.op.ret().unwrap_or_default());
                (
                    ops,
                    format!("{reader} returned {value}, but {why}"),
                    vec![marks::wrong(read.op, "this value had not been written")],
                )
            });
        }
    }
    check_lost_writes(
        key,
        finals,
        last_wins,
        |value| of(value).filter(|w| w.may_have_happened),
        initial,
        report,
    );
    let unique = |value: i64| match of(value) {
        None if value == initial => Some(None),
        Some(w) if w.may_have_happened && w.count == 1 => Some(Some(key.updates[w.first])),
        _ => None,
    };
    staleness::measure(key, unique, report);
    Ok(())
}

/// The value that a read shows, and the same value as text or as a number.
fn read_retyped(read: Op<'_>) -> Option<(Value, Value)> {
    let ret = read.ret()?;
    let shown = ret.get("seen").and_then(|_| ret.get("value")).unwrap_or(&ret);
    Some((shown.clone(), retyped(shown)?))
}

/// Reports replicas that lack an acknowledged write which no other write overwrote.
fn check_lost_writes<'w>(
    key: &KeyHistory<'_>,
    finals: &FinalReads<'_, '_>,
    last_wins: bool,
    of: impl Fn(i64) -> Option<&'w Writes>,
    initial: i64,
    report: &mut Findings,
) {
    let mut reported = FxHashSet::default();
    for (name, read) in finals {
        // Only writes that had not ended by then can overwrite the acknowledged write that began last.
        let is_due = |op: &&Op<'_>| op.is_ok() && op.res_rank() < read.op.inv_rank();
        let Some(newest) = key.updates.iter().rev().find(is_due).copied() else { continue };
        let held = of(read.state).map(|w| key.updates[w.last]);
        let because = match held {
            None if read.state == initial => format!(
                "{name} ended without any value{} ({}), but {} was acknowledged",
                of_key(key),
                read.op.id(),
                describe_update(newest)
            ),
            Some(held) if last_wins && held.res_rank() < newest.inv_rank() => format!(
                "the last read{} at {name} ({}) shows {}, but {} began {} after that had ended \
                 and was acknowledged",
                of_key(key),
                read.op.id(),
                describe_update(held),
                describe_update(newest),
                time_between(held, newest)
            ),
            _ => continue,
        };
        if reported.insert(read.state) {
            report.may_be_late(1);
            report.anomaly("lost-write", key, || {
                let mut ops = vec![read.op.id(), newest.id()];
                ops.extend(held.map(Op::id));

                // The writes that replaced the final value are all lost.
                let replaces = |op: &&Op<'_>| {
                    op.is_ok() && held.is_none_or(|held| held.res_rank() < op.inv_rank())
                };
                let first = key.updates.iter().find(replaces).copied().unwrap_or(newest);
                let label = format!("misses the write of {}", newest.arg());
                (
                    ops,
                    because,
                    key.marks(first, read.op, &|other| other.state != read.state, ["", &label]),
                )
            });
        }
    }
}

/// The writes of a key, by value.
fn writes(key: &KeyHistory<'_>, elements: &mut Elements) -> Vec<Writes> {
    let mut updates: Vec<(i64, UpdateIdx)> = Vec::with_capacity(key.updates.len());
    for (update, op) in key.updates.iter_enumerated() {
        updates.push((written(key.history, *op, elements), update));
    }
    updates.sort_unstable();
    let group = |updates: &[(i64, UpdateIdx)]| {
        let live = || {
            updates
                .iter()
                .map(|(_, update)| *update)
                .filter(|update| may_have_happened(key.updates[*update]))
        };
        Writes {
            value: updates[0].0,
            may_have_happened: live().next().is_some(),
            first: live().next().unwrap_or(updates[0].1),
            last: live()
                .max_by_key(|update| key.updates[*update].res_rank())
                .unwrap_or(updates[0].1),
            count: updates.len() as u32,
        }
    };
    updates.chunk_by(|a, b| a.0 == b.0).map(group).collect()
}

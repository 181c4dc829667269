//! Registers: a replica ends with a value that was written, and with the last one if the last write
//! wins.

use danso_checkers_common::objects::{misread, twin};
use danso_vocab::{Op, Value};
use rustc_hash::FxHashSet;

use super::elements::Elements;
use super::key::{Key, lives, value_id, written};
use super::quiet::Finals;
use super::report::{Report, gap, of_key, said, who};
use super::staleness;

/// All writes of one value.
struct Writes {
    value: i64,
    /// At least one of them may have happened.
    lives: bool,
    /// The first of those that may have happened; the first of all if there is none.
    first: u32,
    /// Of those that may have happened, the one that ended last.
    last: u32,
    count: u32,
}

/// Judges a key of a register.
///
/// # Errors
/// If a value is read in another form than it was written.
pub(super) fn judge(
    key: &Key<'_>,
    finals: &Finals<'_, '_>,
    (last_wins, initial): (bool, &Value),
    elements: &mut Elements,

    report: &mut Report,
) -> Result<(), String> {
    let initial = value_id(key.history, initial, elements);
    let writes = writes(key, elements);
    let of = |value: i64| {
        writes.binary_search_by_key(&value, |w| w.value).ok().map(|place| &writes[place])
    };
    let mut reported = FxHashSet::default();
    for read in key.reads.iter().filter(|read| read.state != initial) {
        let (name, why) = match of(read.state) {
            None => {
                if let Some((value, twin)) = read_twin(read.op)
                    && of(value_id(key.history, &twin, elements)).is_some()
                {
                    return Err(misread(read.op, &value, &twin));
                }
                ("invented-value", "no operation writes it".to_owned())
            }
            Some(writes) => {
                let first = key.updates[writes.first as usize];
                if !writes.lives {
                    ("aborted-read", format!("every write of it failed ({})", said(first)))
                } else if first.inv_rank() > read.op.res_rank() {
                    let (write, later) = (said(first), gap(read.op, first));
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
                ops.extend(of(read.state).map(|w| key.updates[w.first as usize].id()));
                let (who, value) = (who(read.op, key), read.op.ret().unwrap_or_default());
                (ops, format!("{who} returned {value}, but {why}"), Vec::new())
            });
        }
    }
    lost(key, finals, last_wins, |value| of(value).filter(|w| w.lives), initial, report);
    let unique = |value: i64| match of(value) {
        None if value == initial => Some(None),
        Some(w) if w.lives && w.count == 1 => Some(Some(key.updates[w.first as usize])),
        _ => None,
    };
    staleness::measure(key, unique, report);
    Ok(())
}

/// The value that a read shows, and the same value as text or as a number.
fn read_twin(read: Op<'_>) -> Option<(Value, Value)> {
    let ret = read.ret()?;
    let shown = ret.get("seen").and_then(|_| ret.get("value")).unwrap_or(&ret);
    Some((shown.clone(), twin(shown)?))
}

/// Reports replicas that lack an acknowledged write which no other write overwrote.
fn lost<'w>(
    key: &Key<'_>,
    finals: &Finals<'_, '_>,
    last_wins: bool,
    of: impl Fn(i64) -> Option<&'w Writes>,
    initial: i64,

    report: &mut Report,
) {
    let mut reported = FxHashSet::default();
    for (name, read) in finals {
        // Only writes that had not ended by then can overwrite the acknowledged write that began last.
        let is_due = |op: &&Op<'_>| op.is_ok() && op.res_rank() < read.op.inv_rank();
        let Some(newest) = key.updates.iter().rev().find(is_due).copied() else { continue };
        let held = of(read.state).map(|w| key.updates[w.last as usize]);
        let because = match held {
            None if read.state == initial => format!(
                "{name} ended without any value{} ({}), but {} was acknowledged",
                of_key(key),
                read.op.id(),
                said(newest)
            ),
            Some(held) if last_wins && held.res_rank() < newest.inv_rank() => format!(
                "{name} ended with the value{} of {} ({}), but {} began {} after that had ended \
                 and was acknowledged",
                of_key(key),
                said(held),
                read.op.id(),
                said(newest),
                gap(held, newest)
            ),
            _ => continue,
        };
        if reported.insert(read.state) {
            report.anomaly("lost-write", key, || {
                let mut ops = vec![read.op.id(), newest.id()];
                ops.extend(held.map(Op::id));
                (ops, because, Vec::new())
            });
        }
    }
}

/// The writes of a key, by value.
fn writes(key: &Key<'_>, elements: &mut Elements) -> Vec<Writes> {
    let mut rows: Vec<(i64, u32)> = Vec::with_capacity(key.updates.len());
    for (row, op) in (0..).zip(&key.updates) {
        rows.push((written(key.history, *op, elements), row));
    }
    rows.sort_unstable();
    let group = |rows: &[(i64, u32)]| {
        let live =
            || rows.iter().map(|(_, row)| *row).filter(|row| lives(key.updates[*row as usize]));
        Writes {
            value: rows[0].0,
            lives: live().next().is_some(),
            first: live().next().unwrap_or(rows[0].1),
            last: live()
                .max_by_key(|row| key.updates[*row as usize].res_rank())
                .unwrap_or(rows[0].1),
            count: rows.len() as u32,
        }
    };
    rows.chunk_by(|a, b| a.0 == b.0).map(group).collect()
}

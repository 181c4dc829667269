//! [`Offsets`]: append-only logs, in linear time.
//!
//! Offsets are the order of the appends. So first every offset must have one value, and every value
//! must have been appended (`claims.rs`). An offset below the greatest that no append reported
//! belongs to an append of unknown outcome: the one that appended the value read there, or else the
//! missing offsets are assigned to the remaining ones in order of invocation. Then real time: an
//! append comes after the invocations of all appends with smaller offsets, and of all operations
//! that saw the log without it; and that instant must not be after its own completion, nor after
//! the completion of any operation that saw it.

mod claims;
#[cfg(test)]
mod tests;

use danso_vocab::Op;

use super::ranks::{begins, ends};
use super::{Decision, How, NONE, NoOrder, Part, Polynomial, Refuted, Unfit};
use crate::models::append_log::offset;
use claims::{Claims, Saw};

/// Decides an [`AppendLog`](crate::models::AppendLog) if every append either reports its offset or
/// is read somewhere; appends of unknown outcome are exempt. Unfit if one value was appended twice
/// and not every offset of it is known, or if nil was appended. O(n) plus the sizes of all lists
/// read; about 30 bytes per operation.
#[derive(Clone, Debug, Default)]
pub struct Offsets;

impl Polynomial for Offsets {
    fn name(&self) -> &'static str {
        "offsets"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &[
            "stale-read",
            "future-read",
            "aborted-read",
            "thin-air",
            "divergent-offset",
            "duplicate-delivery",
            "skipped",
            "reordered",
            "non-linearizable",
        ]
    }

    fn decide(&self, part: &Part<'_>, how: &How) -> Decision {
        let claims = Claims::new(part, how)?;
        let schedule = Schedule::new(part, &claims)?;
        Ok(how.witness.then(|| schedule.order(part, &claims)))
    }
}

/// For each offset, its append and its earliest instant: an event rank plus one.
struct Schedule {
    entries: Vec<(u32, u32)>,
}

impl Schedule {
    fn new(part: &Part<'_>, claims: &Claims) -> Result<Schedule, NoOrder> {
        let op = |row: u32| part.op(row);
        let mut schedule = Schedule { entries: Vec::with_capacity(claims.spots.len()) };
        let (mut unknown, mut now, mut latest) = (claims.unknown.iter(), 0, NONE);
        for (offset, spot) in claims.spots.iter().enumerate() {
            let row = match spot.row {
                NONE => unknown.next().copied(),
                row => Some(row),
            };
            let Some(row) = row else { return Err(missing(part, claims, offset)) };
            for other in [row, spot.late].into_iter().filter(|row| *row != NONE) {
                if begins(op(other)) > now {
                    (now, latest) = (begins(op(other)), other);
                }
            }
            let dues = [row, spot.due].into_iter().filter(|row| *row != NONE);
            let due = dues.min_by_key(|row| ends(op(*row))).unwrap_or(row);
            if ends(op(due)) < now {
                return Err(match claims.unknown.contains(&latest) {
                    true => missing(part, claims, offset),
                    false => inverted(part, claims, op(due), op(latest)),
                });
            }
            schedule.entries.push((row, now));
        }
        Ok(schedule)
    }

    /// A linearization: appends by offset, and between them every read as early as possible.
    fn order(&self, part: &Part<'_>, claims: &Claims) -> Vec<u32> {
        // An append comes before all operations that saw it at the same instant.
        let mut order: Vec<(u32, bool, u32, u32)> = Vec::with_capacity(part.rows.len());
        for (offset, (row, now)) in (0..).zip(&self.entries) {
            order.push((offset + 1, false, *now, *row));
        }
        let there = |offset: usize| self.entries.get(offset).map_or(0, |(_, now)| *now);
        for &(row, saw) in &claims.saw {
            let begins = begins(part.op(row));
            let by = |at: u32| self.entries.partition_point(|(_, now)| *now < at) as u32;
            let (len, at) = match saw {
                // The entry it did not see may exist from this very instant on.
                Saw::Nothing => (by(begins), begins),
                Saw::Value(offset) => {
                    let at = begins.max(there(offset as usize));
                    (by(at + 1), at)
                }
                Saw::All(len) => {
                    let last = (len as usize).checked_sub(1).map_or(0, there);
                    (len, begins.max(last))
                }
            };
            order.push((len, true, at, row));
        }
        order.sort_unstable();
        order.into_iter().map(|(.., row)| row).collect()
    }
}

/// `due` saw or appended an entry that comes after the one that `late` appended or did not see yet.
fn inverted(part: &Part<'_>, claims: &Claims, due: Op<'_>, late: Op<'_>) -> NoOrder {
    // A read that shows what had not been appended is wrong itself.
    let [first, other] =
        if due.f() == "read" && late.f() != "read" { [due, late] } else { [late, due] };
    Refuted(proven(part, claims, [first.row() as u32, other.row() as u32]))
}

/// Up to `offset`, more appends are missing than there are appends of unknown outcome that began
/// before the completion of an operation that saw or appended a later entry.
fn missing(part: &Part<'_>, claims: &Claims, offset: usize) -> NoOrder {
    let op = |row: &u32| part.op(*row);
    let after = claims.spots[offset..].iter().flat_map(|spot| [spot.row, spot.due]);
    let Some(first) = after.filter(|row| *row != NONE).min_by_key(|row| ends(op(row))) else {
        return Unfit("the log has no end".to_owned());
    };
    let began = |row: &&u32| begins(op(row)) < ends(op(&first));
    let unknown = claims.unknown.iter().filter(began).copied();
    Refuted(proven(part, claims, [first]).into_iter().chain(unknown).collect())
}

/// These rows, and for appends that did not report their offsets, the operations that saw them
/// there.
fn proven<const N: usize>(part: &Part<'_>, claims: &Claims, rows: [u32; N]) -> Vec<u32> {
    let silent = |row: &u32| {
        let op = part.op(*row);
        op.f() == "append" && op.ret().as_deref().and_then(offset).is_none()
    };
    let spots = claims.spots.iter().filter(|spot| rows.contains(&spot.row) && silent(&spot.row));
    let mut proven = rows.to_vec();
    for claimed in spots.map(|spot| spot.claimed) {
        if !proven.contains(&claimed) {
            proven.push(claimed);
        }
    }
    proven
}

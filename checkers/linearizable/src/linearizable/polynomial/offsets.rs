//! [`Offsets`]: append-only logs, without a search. The procedure is our own.
//!
//! Offsets are the order of the appends. So first every offset must have one value, and every value
//! must have been appended (`claims.rs`). An offset below the greatest that no append reported
//! belongs to the one that appended the value read there. Acknowledged appends that nothing shows get
//! the other offsets by earliest deadline, or follow the last one; offsets that are still missing go
//! to appends of unknown outcome, in order of invocation. Then real time: an
//! append comes after the invocations of all appends with smaller offsets, and of all operations
//! that saw the log without it; and that instant must not be after its own completion, nor after
//! the completion of any operation that saw it.

mod claims;
#[cfg(test)]
mod tests;

use danso_checkers_common::index::{OptionIdx, Row};
use danso_vocab::Op;
use rustc_hash::FxHashSet;

use super::ranks::{begins, ends};
use super::{DecideOptions, Decision, NoOrder, Polynomial, Refuted, Subhistory, Unsupported};
use crate::alphabet::numbers::offset;
use claims::{Claims, LogRead, Offset};

/// Decides an [`AppendLog`](crate::models::AppendLog). Unsupported if nil was appended, and sometimes
/// if a value was appended twice and not every offset of it is known. O(n log n) plus the sizes of
/// all lists read; about 30 bytes per operation.
#[derive(Clone, Debug, Default)]
pub struct Offsets;

impl Polynomial for Offsets {
    fn name(&self) -> &'static str {
        "offsets"
    }

    fn anomalies(&self) -> &'static [&'static str] {
        &[
            "stale-read",
            "lost-write",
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

    fn decide(&self, part: &Subhistory<'_>, options: &DecideOptions) -> Decision {
        let claims = Claims::new(part, true, options)?;
        let schedule = match Schedule::new(part, &claims) {
            Err(Refuted(_)) if claims.is_ambiguous => {
                Schedule::new(part, &Claims::new(part, false, options)?)?;
                return Err(Unsupported("a value is appended again".to_owned()));
            }
            schedule => schedule?,
        };
        Ok(options.witness.then(|| schedule.order(part, &claims)))
    }
}

/// For each offset, its append and its earliest instant: an event rank plus one.
struct Schedule {
    entries: Vec<(Row, u32)>,
}

impl Schedule {
    fn new(part: &Subhistory<'_>, claims: &Claims) -> Result<Schedule, NoOrder> {
        let op = |row: Row| part.op(row);
        let mut schedule = Schedule { entries: Vec::with_capacity(claims.spots.len()) };
        let (mut unknown, mut now, mut latest) = (claims.unknown.iter(), 0, None);
        for (offset, spot) in claims.spots.iter_enumerated() {
            let row = spot.row.get().or_else(|| unknown.next().copied());
            let Some(row) = row else { return Err(missing(part, claims, offset)) };
            for other in std::iter::once(row).chain(spot.late.get()) {
                if begins(op(other)) > now {
                    (now, latest) = (begins(op(other)), Some(other));
                }
            }
            let due = spot.due.get().filter(|due| ends(op(*due)) < ends(op(row))).unwrap_or(row);
            if let Some(latest) = latest.filter(|_| ends(op(due)) < now) {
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
    fn order(&self, part: &Subhistory<'_>, claims: &Claims) -> Vec<Row> {
        // An append comes before all operations that saw it at the same instant.
        let mut order: Vec<(u32, bool, u32, Row)> = Vec::with_capacity(part.rows.len());
        for (offset, (row, now)) in (0..).zip(&self.entries) {
            order.push((offset + 1, false, *now, *row));
        }
        let there = |offset: usize| self.entries.get(offset).map_or(0, |(_, now)| *now);
        for &(row, saw) in &claims.saw {
            let begins = begins(part.op(row));
            let by = |at: u32| self.entries.partition_point(|(_, now)| *now < at) as u32;
            let (len, at) = match saw {
                // The entry it did not see may exist from this very instant on.
                LogRead::Nothing => (by(begins), begins),
                LogRead::Value(offset) => {
                    let at = begins.max(there(offset.index()));
                    (by(at + 1), at)
                }
                LogRead::All(len) => {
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
fn inverted(part: &Subhistory<'_>, claims: &Claims, due: Op<'_>, late: Op<'_>) -> NoOrder {
    // A read that shows what had not been appended is wrong itself.
    let [first, other] =
        if due.f() == "read" && late.f() != "read" { [due, late] } else { [late, due] };
    let mut rows = proven(part, claims, [Row::from(first), Row::from(other)]);
    let lacks_it = |row: &Row| {
        let read = Some(part.op(*row)).filter(|op| op.f() == "read" && op.arg().is_nil());
        read.and_then(|op| op.ret())
            .is_some_and(|all| !all.list().unwrap_or_default().contains(&due.arg()))
    };
    if claims.unseen.contains(&Row::from(due)) && !rows.iter().any(lacks_it) {
        // It is this late only because the earlier offsets are taken.
        let earlier = claims.spots.iter().take_while(|spot| spot.row.get() != Some(Row::from(due)));
        let others =
            earlier.flat_map(|spot| [spot.row, spot.claimed, spot.due]).filter_map(OptionIdx::get);
        let mut listed: FxHashSet<Row> = rows.iter().copied().collect();
        rows.extend(others.filter(|row| listed.insert(*row)));
    }
    Refuted(rows)
}

/// Up to `offset`, more appends are missing than there are appends of unknown outcome that began
/// before the completion of an operation that saw or appended a later entry.
fn missing(part: &Subhistory<'_>, claims: &Claims, offset: Offset) -> NoOrder {
    let op = |row: &Row| part.op(*row);
    let after = claims.spots[offset..].iter().flat_map(|spot| [spot.row, spot.due]);
    let Some(first) = after.filter_map(OptionIdx::get).min_by_key(|row| ends(op(row))) else {
        return Unsupported("the log has no end".to_owned());
    };
    let began = |row: &&Row| begins(op(row)) < ends(op(&first));
    let unknown = claims.unknown.iter().filter(began).copied();
    Refuted(proven(part, claims, [first]).into_iter().chain(unknown).collect())
}

/// These rows, and for appends that did not report their offsets, the operations that saw them
/// there.
fn proven<const N: usize>(part: &Subhistory<'_>, claims: &Claims, rows: [Row; N]) -> Vec<Row> {
    let silent = |row: &Row| {
        let op = part.op(*row);
        op.f() == "append" && op.ret().as_deref().and_then(offset).is_none()
    };
    let is_listed = |row: Row| rows.contains(&row) && silent(&row);
    let spots = claims.spots.iter().filter(|spot| spot.row.get().is_some_and(is_listed));
    let mut proven = rows.to_vec();
    for claimed in spots.filter_map(|spot| spot.claimed.get()) {
        if !proven.contains(&claimed) {
            proven.push(claimed);
        }
    }
    proven
}

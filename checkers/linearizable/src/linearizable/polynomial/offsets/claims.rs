//! [`Claims`]: which value is at which offset, which operations prove it, and which append wrote
//! it.

use std::borrow::Cow;

use danso_checkers_common::numbering::{Numbering, entry};
use danso_vocab::{History, Op, Value};

use super::super::ranks::{begins, ends};
use super::super::{How, NONE, NoOrder, Part, Refuted, Unfit, unfit};
use crate::models::append_log::offset;

/// One offset; rows and the number of its value, or [`NONE`].
#[derive(Clone, Copy, Debug)]
pub(super) struct Spot {
    /// The append that wrote it.
    pub(super) row: u32,
    value: u32,
    /// The first operation that saw it.
    pub(super) claimed: u32,
    /// Of the operations that saw it, the one that completed first.
    pub(super) due: u32,
    /// Of the operations that saw that the offset was empty, the one that began last.
    pub(super) late: u32,
}

/// What a read saw.
#[derive(Clone, Copy, Debug)]
pub(super) enum Saw {
    /// Nothing at its offset.
    Nothing,
    /// A value at this offset.
    Value(u32),
    /// This many items.
    All(u32),
}

/// One value.
#[derive(Clone, Copy, Debug)]
struct Item {
    /// Its append, the first one with an unknown offset if there is one.
    row: u32,
    appends: u32,
    /// The number of appends of it that did not report their offset.
    open: u32,
    /// The offset assigned to such an append.
    given: u32,
}

/// The facts reported by the operations.
pub(super) struct Claims {
    pub(super) spots: Vec<Spot>,
    /// Appends of unknown outcome that no operation saw, by invocation.
    pub(super) unknown: Vec<u32>,
    /// Reads and what they saw.
    pub(super) saw: Vec<(u32, Saw)>,
}

/// The state while the claims are parsed.
struct Reading<'p, 'h> {
    part: &'p Part<'h>,
    values: Numbering<'h>,
    items: Vec<Item>,
    claims: Claims,
}

impl Claims {
    /// The claims of these operations.
    ///
    /// # Errors
    /// Returns the decision if they contradict each other or the history is not supported.
    pub(super) fn new(part: &Part<'_>, how: &How) -> Result<Claims, NoOrder> {
        let mut reading = Reading {
            part,
            values: Numbering::new(part.rows.len()),
            items: Vec::new(),
            claims: Claims { spots: Vec::new(), unknown: Vec::new(), saw: Vec::new() },
        };
        let fs: Vec<&str> = part.history.fs().collect();
        for (i, op) in part.happened().enumerate() {
            how.poll(i)?;
            match fs[usize::from(op.f_id())] {
                "append" => reading.append(op)?,
                "read" if op.arg().is_nil() || op.arg().int().is_some() => {}
                _ => return Err(unfit(op, "is not an operation of a log")),
            }
        }
        for (i, op) in part.happened().enumerate() {
            how.poll(i)?;
            if op.is_ok() && fs[usize::from(op.f_id())] == "read" {
                reading.read(op)?;
            }
        }
        reading.assign()?;
        reading.observers();
        Ok(reading.claims)
    }
}

impl<'h> Reading<'_, 'h> {
    /// The spot at `offset`; `None` if there are fewer appends than that.
    fn spot(&mut self, offset: usize) -> Option<&mut Spot> {
        let none = Spot { row: NONE, value: NONE, claimed: NONE, due: NONE, late: NONE };
        (offset < self.part.rows.len()).then(|| entry(&mut self.claims.spots, offset as u32, none))
    }

    /// The item with this number.
    fn item(&mut self, value: u32) -> &mut Item {
        entry(&mut self.items, value, Item { row: NONE, appends: 0, open: 0, given: NONE })
    }

    fn append(&mut self, op: Op<'h>) -> Result<(), NoOrder> {
        if op.arg().is_nil() {
            return Err(unfit(op, "appends nil"));
        }
        let row = op.row() as u32;
        let value = self.values.id(self.part.history, op.arg_id());
        let at = op.ret().as_deref().and_then(offset);
        let item = self.item(value);
        item.appends += 1;
        if at.is_none() || item.row == NONE {
            item.row = row;
        }
        let Some(at) = at else {
            item.open += 1;
            return Ok(());
        };
        let spot = usize::try_from(at).ok().and_then(|at| self.spot(at));
        let spot = spot.ok_or_else(|| Refuted(vec![row]))?;
        if spot.row != NONE {
            return Err(Refuted(vec![row, spot.row]));
        }
        (spot.row, spot.value) = (row, value);
        Ok(())
    }

    fn read(&mut self, op: Op<'h>) -> Result<(), NoOrder> {
        let (row, history) = (op.row() as u32, self.part.history);
        let Some(ret) = op.ret_id() else { return Ok(()) };
        let seen = history.value(ret);
        let saw = match (op.arg().int(), &seen) {
            (Some(_), value) if value.is_nil() => Saw::Nothing,
            (Some(at), _) => {
                let value = self.values.id(history, ret);
                let at = usize::try_from(at).map_err(|_| beyond(op))?;
                self.claim(at, value, op)?;
                Saw::Value(at as u32)
            }
            (None, value) if value.is_nil() => Saw::All(0),
            (None, Cow::Borrowed(Value::List(items))) => {
                for (at, item) in items.iter().enumerate() {
                    if item.is_nil() {
                        return Err(unfit(op, "returns a list with nil"));
                    }
                    let value = self.values.value(item);
                    self.claim(at, value, op)?;
                }
                Saw::All(items.len() as u32)
            }
            _ => return Err(unfit(op, "is not a list")),
        };
        self.claims.saw.push((row, saw));
        Ok(())
    }

    /// `op` saw `value` at `at`.
    fn claim(&mut self, at: usize, value: u32, op: Op<'h>) -> Result<(), NoOrder> {
        let row = op.row() as u32;
        let spot = self.spot(at).ok_or_else(|| beyond(op))?;
        if spot.claimed == NONE {
            spot.claimed = row;
        }
        match spot.value {
            NONE => spot.value = value,
            other if other == value => {}
            _ => {
                let other = if spot.row == NONE { spot.claimed } else { spot.row };
                return Err(Refuted(vec![row, other]));
            }
        }
        Ok(())
    }

    /// Assigns offsets without a known append to appends without a known offset.
    fn assign(&mut self) -> Result<(), NoOrder> {
        for at in 0..self.claims.spots.len() {
            let spot = self.claims.spots[at];
            if spot.row != NONE || spot.value == NONE {
                continue;
            }
            let item = *self.item(spot.value);
            if item.open > 0 && item.appends > 1 {
                let op = self.part.op(item.row);
                return Err(Unfit(format!("the value of {op} is appended again")));
            }
            // It was never appended, or only elsewhere.
            if item.open == 0 || item.given != NONE {
                let first = self.claims.spots.get(item.given as usize).map(|spot| spot.claimed);
                let mut rows = vec![spot.claimed];
                rows.extend(first.filter(|first| *first != spot.claimed));
                rows.extend(Some(item.row).filter(|row| *row != NONE));
                return Err(Refuted(rows));
            }
            self.item(spot.value).given = at as u32;
            self.claims.spots[at].row = item.row;
        }
        for op in self.part.happened() {
            if op.f() != "append" || op.ret().as_deref().and_then(offset).is_some() {
                continue;
            }
            let value = self.values.id(self.part.history, op.arg_id());
            match self.item(value).given {
                // Assigned to this append, since there is no other.
                given if given != NONE => {}
                _ if op.is_ok() => {
                    return Err(unfit(op, "has an offset that no operation reports"));
                }
                _ => self.claims.unknown.push(op.row() as u32),
            }
        }
        Ok(())
    }

    /// Records for each offset the operation that saw it first and the one that missed it last.
    fn observers(&mut self) {
        let history: &History = self.part.history;
        let spots = &mut self.claims.spots;
        let due = |spots: &mut Vec<Spot>, at: usize, row: u32| {
            let end = |row: u32| ends(history.row(row as usize));
            if spots[at].due == NONE || end(row) < end(spots[at].due) {
                spots[at].due = row;
            }
        };
        let late = |spots: &mut Vec<Spot>, at: usize, row: u32| {
            let begin = |row: u32| begins(history.row(row as usize));
            // An offset past the end of the log is empty for every read and needs no record.
            if at < spots.len() && (spots[at].late == NONE || begin(row) > begin(spots[at].late)) {
                spots[at].late = row;
            }
        };
        for &(row, saw) in &self.claims.saw {
            match saw {
                Saw::Nothing => {
                    let at = history.row(row as usize).arg().int();
                    if let Some(at) = at.and_then(|at| usize::try_from(at).ok()) {
                        late(spots, at, row);
                    }
                }
                Saw::Value(at) => due(spots, at as usize, row),
                Saw::All(len) => {
                    if let Some(last) = (len as usize).checked_sub(1) {
                        due(spots, last, row);
                    }
                    late(spots, len as usize, row);
                }
            }
        }
    }
}

/// An operation saw more than all appends can have added.
fn beyond(op: Op<'_>) -> NoOrder {
    Refuted(vec![op.row() as u32])
}

//! [`Claims`]: which value is at which offset, which operations prove it, and which append wrote
//! it.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::collections::BinaryHeap;

use danso_checkers_common::index::{OptionIdx, Row};
use danso_checkers_common::index_types;
use danso_checkers_common::numbering::{Numbering, entry};
use danso_vocab::{History, Op, Value};
use index_vec::IndexVec;
use rustc_hash::{FxHashMap, FxHashSet};

use super::super::ranks::{begins, ends};
use super::super::{DecideOptions, NoOrder, Refuted, Subhistory, Unsupported, unsupported};
use crate::alphabet::numbers::offset;

index_types! {
    /// A position in the log.
    pub(super) struct Offset;
    /// A value that was appended or read, numbered in order of appearance.
    struct ValueIdx;
}

/// What is known about one offset.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LogEntry {
    /// The append that wrote it.
    pub(super) row: OptionIdx<Row>,
    value: OptionIdx<ValueIdx>,
    /// The first operation that saw it.
    pub(super) claimed: OptionIdx<Row>,
    /// Of the operations that saw it, the one that completed first.
    pub(super) due: OptionIdx<Row>,
    /// Of the operations that saw that the offset was empty, the one that began last.
    pub(super) late: OptionIdx<Row>,
}

/// What a read saw.
#[derive(Clone, Copy, Debug)]
pub(super) enum LogRead {
    /// Nothing at its offset.
    Nothing,
    /// A value at this offset.
    Value(Offset),
    /// This many items.
    All(u32),
}

/// The appends of one value.
#[derive(Clone, Copy, Debug, Default)]
struct Appends {
    /// Its append, the first one with an unknown offset if there is one.
    row: OptionIdx<Row>,
    appends: u32,
    /// The number of appends of it that did not report their offset.
    open: u32,
    /// The offset assigned to such an append.
    given: OptionIdx<Offset>,
}

/// The facts reported by the operations.
#[derive(Default)]
pub(super) struct Claims {
    pub(super) spots: IndexVec<Offset, LogEntry>,
    /// Appends of unknown outcome that no operation saw, by invocation.
    pub(super) unknown: Vec<Row>,
    /// Acknowledged appends whose offsets no operation reports, by invocation.
    pub(super) unseen: Vec<Row>,
    /// Reads and what they saw.
    pub(super) saw: Vec<(Row, LogRead)>,
    /// Whether a read shows a repeated value at an offset that no append reported.
    pub(super) is_ambiguous: bool,
}

/// The state while the claims are parsed.
struct Parser<'p, 'h> {
    part: &'p Subhistory<'h>,
    values: Numbering<'h>,
    items: Vec<Appends>,
    claims: Claims,
}

impl Claims {
    /// The claims of these operations. An offset that shows a repeated value gets the likely append
    /// with `guess`, and otherwise any append of unknown outcome.
    ///
    /// # Errors
    /// Returns the decision if they contradict each other or the history is not supported.
    pub(super) fn new(
        part: &Subhistory<'_>,
        guess: bool,
        options: &DecideOptions,
    ) -> Result<Claims, NoOrder> {
        let mut parser = Parser {
            part,
            values: Numbering::new(part.rows.len()),
            items: Vec::new(),
            claims: Claims::default(),
        };
        let fs: Vec<&str> = part.history.fs().collect();
        for (i, op) in part.happened().enumerate() {
            options.poll(i)?;
            match fs[usize::from(op.f_id())] {
                "append" => parser.append(op)?,
                "read" if op.arg().is_nil() || op.arg().int().is_some() => {}
                _ => return Err(unsupported(op, "is not an operation of a log")),
            }
        }
        for (i, op) in part.happened().enumerate() {
            options.poll(i)?;
            if op.is_ok() && fs[usize::from(op.f_id())] == "read" {
                parser.read(op)?;
            }
        }
        parser.assign(guess)?;
        let mut claims = parser.claims;
        claims.observers(part.history);
        if !claims.unseen.is_empty() {
            claims.place_unseen(part);
            claims.observers(part.history);
        }
        Ok(claims)
    }

    /// For each offset, the first completion of an operation that needs it to be filled.
    fn deadlines(&self, part: &Subhistory<'_>) -> Vec<u32> {
        let mut deadlines = vec![u32::MAX; self.spots.len() + 1];
        for (at, spot) in self.spots.iter().enumerate().rev() {
            let rows = [spot.row, spot.due].into_iter().filter_map(OptionIdx::get);
            deadlines[at] = rows.map(|row| ends(part.op(row))).fold(deadlines[at + 1], u32::min);
        }
        deadlines
    }

    /// Gives each free offset to the unseen append that ends first, among those that begin before the
    /// offset must be filled. The rest follows the last offset. Exchanging two appends shows that no
    /// other choice does better.
    fn place_unseen(&mut self, part: &Subhistory<'_>) {
        let deadlines = self.deadlines(part);
        let by_end = |row: &Row| Reverse((ends(part.op(*row)), *row));
        let (mut waiting, mut begun) = (self.unseen.iter().peekable(), BinaryHeap::new());
        for (spot, deadline) in self.spots.iter_mut().zip(deadlines).filter(|it| it.0.row.is_none())
        {
            while let Some(row) = waiting.next_if(|row| begins(part.op(**row)) < deadline) {
                begun.push(by_end(row));
            }
            if let Some(Reverse((_, row))) = begun.pop() {
                spot.row = row.into();
            }
        }
        begun.extend(waiting.map(by_end));
        while let Some(Reverse((_, row))) = begun.pop() {
            self.spots.push(LogEntry { row: row.into(), ..LogEntry::default() });
        }
    }

    /// Records for each offset the operation that saw it first and the one that missed it last.
    fn observers(&mut self, history: &History) {
        let spots = &mut self.spots;
        let due = |spot: &mut LogEntry, row: Row| {
            let end = |row: Row| ends(row.op(history));
            if spot.due.get().is_none_or(|due| end(row) < end(due)) {
                spot.due = row.into();
            }
        };
        let late = |spot: Option<&mut LogEntry>, row: Row| {
            let begin = |row: Row| begins(row.op(history));
            // An offset past the end of the log is empty for every read and needs no record.
            let Some(spot) = spot else { return };
            if spot.late.get().is_none_or(|late| begin(row) > begin(late)) {
                spot.late = row.into();
            }
        };
        for &(row, saw) in &self.saw {
            match saw {
                LogRead::Nothing => {
                    let at = row.op(history).arg().int();
                    if let Some(at) = at.and_then(|at| usize::try_from(at).ok()) {
                        late(spots.get_mut(at), row);
                    }
                }
                LogRead::Value(at) => due(&mut spots[at], row),
                LogRead::All(len) => {
                    if let Some(last) = (len as usize).checked_sub(1) {
                        due(&mut spots[last], row);
                    }
                    late(spots.get_mut(len as usize), row);
                }
            }
        }
    }
}

impl<'h> Parser<'_, 'h> {
    /// The entry at `offset`; `None` if there are fewer appends than that.
    fn spot(&mut self, offset: usize) -> Option<&mut LogEntry> {
        let spots = &mut self.claims.spots.raw;
        (offset < self.part.rows.len()).then(|| entry(spots, offset as u32, LogEntry::default()))
    }

    /// The appends of a value.
    fn item(&mut self, value: ValueIdx) -> &mut Appends {
        entry(&mut self.items, value.raw(), Appends::default())
    }

    /// The number of the value with this id.
    fn number(&mut self, id: u32) -> ValueIdx {
        ValueIdx::from_raw(self.values.id(self.part.history, id))
    }

    fn append(&mut self, op: Op<'h>) -> Result<(), NoOrder> {
        if op.arg().is_nil() {
            return Err(unsupported(op, "appends nil"));
        }
        let row = Row::from(op);
        let value = self.number(op.arg_id());
        let at = op.ret().as_deref().and_then(offset);
        let item = self.item(value);
        item.appends += 1;
        if at.is_none() || item.row.is_none() {
            item.row = row.into();
        }
        let Some(at) = at else {
            item.open += 1;
            return Ok(());
        };
        let spot = usize::try_from(at).ok().and_then(|at| self.spot(at));
        let spot = spot.ok_or_else(|| Refuted(vec![row]))?;
        if let Some(other) = spot.row.replace(row) {
            return Err(Refuted(vec![row, other]));
        }
        spot.value = value.into();
        Ok(())
    }

    fn read(&mut self, op: Op<'h>) -> Result<(), NoOrder> {
        let (row, history) = (Row::from(op), self.part.history);
        let Some(ret) = op.ret_id() else { return Ok(()) };
        let seen = history.value(ret);
        let saw = match (op.arg().int(), &seen) {
            (Some(_), value) if value.is_nil() => LogRead::Nothing,
            (Some(at), _) => {
                let value = self.number(ret);
                let at = usize::try_from(at).map_err(|_| beyond(op))?;
                self.claim(at, value, op)?;
                LogRead::Value(Offset::new(at))
            }
            (None, value) if value.is_nil() => LogRead::All(0),
            (None, Cow::Borrowed(Value::List(items))) => {
                for (at, item) in items.iter().enumerate() {
                    if item.is_nil() {
                        return Err(unsupported(op, "returns a list with nil"));
                    }
                    let value = ValueIdx::from_raw(self.values.value(item));
                    self.claim(at, value, op)?;
                }
                LogRead::All(items.len() as u32)
            }
            _ => return Err(unsupported(op, "is not a list")),
        };
        self.claims.saw.push((row, saw));
        Ok(())
    }

    /// `op` saw `value` at `at`.
    fn claim(&mut self, at: usize, value: ValueIdx, op: Op<'h>) -> Result<(), NoOrder> {
        let row = Row::from(op);
        let spot = self.spot(at).ok_or_else(|| beyond(op))?;
        let first = spot.claimed.get_or_insert_with(|| row);
        if spot.value.get_or_insert_with(|| value) != value {
            return Err(Refuted(vec![row, spot.row.get().unwrap_or(first)]));
        }
        Ok(())
    }

    /// Assigns offsets without a known append to appends without a known offset.
    fn assign(&mut self, guess: bool) -> Result<(), NoOrder> {
        let mut shown = FxHashMap::<ValueIdx, Vec<Offset>>::default();
        for at in self.claims.spots.indices() {
            let spot = self.claims.spots[at];
            let (None, Some(value)) = (spot.row.get(), spot.value.get()) else { continue };
            let item = *self.item(value);
            if item.open > 0 && item.appends > 1 {
                self.claims.is_ambiguous = true;
                shown.entry(value).or_default().push(at);
                continue;
            }
            // It was never appended, or only elsewhere.
            if item.open == 0 || item.given.is_some() {
                let first = item.given.get().map(|given| self.claims.spots[given].claimed);
                let first = first.filter(|first| *first != spot.claimed).unwrap_or_default();
                let rows = [spot.claimed, first, item.row];
                return Err(Refuted(rows.into_iter().filter_map(OptionIdx::get).collect()));
            }
            self.item(value).given = at.into();
            self.claims.spots[at].row = item.row;
        }
        let is_open =
            |op: &Op<'_>| op.f() == "append" && op.ret().as_deref().and_then(offset).is_none();
        let mut open: Vec<Op<'h>> = self.part.happened().filter(is_open).collect();
        self.check_lost(&open)?;
        if guess && !shown.is_empty() {
            let assigned = self.guess(&shown, &open)?;
            open.retain(|op| !assigned.contains(&Row::from(*op)));
        }
        for op in open {
            let value = self.number(op.arg_id());
            match self.item(value).given {
                // Assigned to this append, since there is no other.
                given if given.is_some() => {}
                _ if op.is_ok() && (guess || shown.is_empty()) => {
                    self.claims.unseen.push(Row::from(op))
                }
                _ if op.is_ok() => {
                    return Err(unsupported(op, "has an offset that no operation reports"));
                }
                _ => self.claims.unknown.push(Row::from(op)),
            }
        }
        Ok(())
    }

    /// Fails if a read of the whole log lacks one of these appends that had been acknowledged. That
    /// holds for any assignment of offsets.
    fn check_lost(&mut self, open: &[Op<'h>]) -> Result<(), NoOrder> {
        let mut firsts = FxHashMap::default();
        for (at, spot) in self.claims.spots.iter().enumerate().filter(|_| !open.is_empty()) {
            firsts.entry(spot.value.get()).or_insert(at);
        }
        // For each length, the append that ends first among those that such a list lacks.
        let mut lacking = vec![(u32::MAX, None); self.claims.spots.len() + 1];
        for op in open.iter().filter(|op| op.is_ok()) {
            let at =
                firsts.get(&Some(self.number(op.arg_id()))).map_or(lacking.len() - 1, |at| *at);
            lacking[at] = lacking[at].min((ends(*op), Some(Row::from(*op))));
        }
        (1..lacking.len()).rev().for_each(|at| lacking[at - 1] = lacking[at - 1].min(lacking[at]));
        for &(read, saw) in &self.claims.saw {
            if let LogRead::All(len) = saw
                && let (end, Some(append)) = lacking[len as usize]
                && end < begins(self.part.op(read))
            {
                return Err(Refuted(vec![read, append]));
            }
        }
        Ok(())
    }

    /// Gives each offset of a repeated value to the append of it that ends first, among those that
    /// begin before the offset must be filled. Returns the appends that got one.
    fn guess(
        &mut self,
        shown: &FxHashMap<ValueIdx, Vec<Offset>>,
        open: &[Op<'h>],
    ) -> Result<FxHashSet<Row>, NoOrder> {
        let (mut appends, mut assigned) = (FxHashMap::<_, Vec<_>>::default(), FxHashSet::default());
        open.iter().for_each(|op| appends.entry(self.number(op.arg_id())).or_default().push(*op));
        self.claims.observers(self.part.history);
        let mut deadlines = self.claims.deadlines(self.part);
        // When k appends of a value have ended, k of its offsets are filled.
        for (value, offsets) in shown {
            let mut all: Vec<u32> =
                appends.get(value).into_iter().flatten().map(|op| ends(*op)).collect();
            all.sort_unstable();
            for (at, end) in offsets.iter().zip(all) {
                deadlines[at.index()] = end.min(deadlines[at.index()]);
            }
        }
        (1..deadlines.len())
            .rev()
            .for_each(|at| deadlines[at - 1] = deadlines[at - 1].min(deadlines[at]));
        for (value, offsets) in shown {
            let mut waiting = appends.remove(value).unwrap_or_default().into_iter().peekable();
            let mut begun = BinaryHeap::new();
            for at in offsets {
                while let Some(op) =
                    waiting.next_if(|op| begun.is_empty() || begins(*op) < deadlines[at.index()])
                {
                    begun.push(Reverse((ends(op), Row::from(op))));
                }
                let why =
                    || Unsupported("a value was read more often than it was appended".to_owned());
                let Reverse((_, row)) = begun.pop().ok_or_else(why)?;
                self.claims.spots[*at].row = row.into();
                assigned.insert(row);
            }
        }
        Ok(assigned)
    }
}

/// An operation saw more than all appends can have added.
fn beyond(op: Op<'_>) -> NoOrder {
    Refuted(vec![Row::from(op)])
}

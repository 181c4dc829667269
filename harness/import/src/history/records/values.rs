//! The argument and the result of an operation, from the fields that its record has.

use danso_vocab::Status;

use super::cell::{Cell, brief};
use super::column::Column;
use super::record::{Entry, Record, RecordError};
use crate::history::fields::words::{self, answers, reads, steps, stores};
use crate::history::fields::{Fields, option};

/// The values of an operation.
pub(super) struct Parts<'a> {
    /// What a compare-and-set expects, if it is not a part of `arg`.
    pub(super) old: Option<Cell<'a>>,
    pub(super) arg: Cell<'a>,
    pub(super) ret: Cell<'a>,
    /// Whether a read has Go's zero value as its argument.
    pub(super) has_zero: bool,
}

/// Passes a field that does not apply to this operation on as unused, unless it is just not set.
fn leave(fields: &mut Fields, entry: Entry<'_>) {
    if !entry.cell.is_blank() {
        fields.unused_in_record(entry.id, entry.cell.text().as_deref());
    }
}

/// The argument and the result; `ok` if the operation certainly succeeded.
///
/// # Errors
/// If the fields contradict each other or the name of the operation.
pub(super) fn parts<'a>(
    record: &Record<'a>,
    f: &str,
    ok: bool,
    fields: &mut Fields,
) -> Result<Parts<'a>, RecordError> {
    let (old, value) = argument(record, f, fields)?;
    let result = result(record, f, fields);
    let parts = |arg, ret| Ok(Parts { old, arg, ret, has_zero: false });
    if result == Cell::Absent {
        // One value: the result of a read, the argument of a write. Where it may be either, it is
        // both, as in Jepsen's files.
        return match () {
            () if answers(f) => parts(Cell::Empty, value),
            () if stores(f) || steps(f) || record.has(Column::Old) || old.is_some() => {
                parts(value, Cell::Empty)
            }
            () => parts(value, value),
        };
    }
    // The user's field for results may be that of other operations, such as `swapped`.
    let elsewhere = result == Cell::Empty && record.is_given(Column::Result);
    if answers(f) && elsewhere && !record.unfolded && !value.is_compound() {
        return parts(Cell::Empty, value);
    }
    let outcome = || result.text().and_then(|text| Some((words::outcome(&text)?, text)));
    if reads(f) && !value.is_nil() && !value.is_compound() {
        let unset = record.unfolded
            || value == Cell::Json("\"\"")
            || !result.is_nil()
                && (result.is_zero() || result == Cell::Json("true") || outcome().is_none());
        if value.is_zero() && unset {
            return Ok(Parts {
                old,
                arg: Cell::Empty,
                ret: result,
                has_zero: value != result || record.unfolded || value != Cell::Json("0"),
            });
        }
        if ok && value == result {
            return parts(Cell::Empty, result);
        }
        if ok {
            let (value, result) = (record.entry(Column::Arg).id, record.entry(Column::Result).id);
            let mut fix = format!("{} if that is its object", option(fields.path(value), "key"));
            if outcome().is_some() && record.has(Column::Result) {
                fix = format!("{} if that is its outcome", option(fields.path(result), "status"));
            }
            return Err(RecordError::at(
                Column::Arg,
                format!(
                    "`{f}` has both a value and a result, but a read takes no value: what it returned belongs into `result`, its object into `key`, and whether it succeeded into `status`; try {fix}"
                ),
            ));
        }
    }
    if record.get(Column::Status).is_nil()
        && !answers(f)
        && !record.is_given(Column::Result)
        && let Some((Status::Fail | Status::Info, text)) =
            outcome().filter(|(_, text)| text != "false")
    {
        let column = if record.has(Column::Result) { Column::Result } else { Column::Returned };
        let fix = option(fields.path(record.entry(column).id), "status");
        let text = brief(&text);
        let message = format!("the result `{text}` of `{f}` looks like an outcome: add {fix}");
        return Err(RecordError::at(column, message));
    }
    parts(value, result)
}

/// The old value of a compare-and-set if it has its own field, and the argument.
fn argument<'a>(
    record: &Record<'a>,
    f: &str,
    fields: &mut Fields,
) -> Result<(Option<Cell<'a>>, Cell<'a>), RecordError> {
    let [old, value, new] =
        [Column::Old, Column::Arg, Column::New].map(|column| record.entry(column));
    let is_pair = |cell| matches!(cell, Cell::Json(raw) if raw.starts_with('['));
    if f == "cas" {
        return Ok(match (old.cell, new.cell) {
            (_, new) if is_pair(value.cell) && new.is_nil() && old.cell.is_nil() => {
                (None, value.cell)
            }
            (Cell::Absent, Cell::Absent) => (None, value.cell),
            (Cell::Absent, new) if value.cell == Cell::Absent => (None, new),
            (Cell::Absent, new) => (Some(value.cell), new),
            (_, Cell::Absent | Cell::Empty) if is_pair(value.cell) && !is_pair(old.cell) => {
                (None, value.cell)
            }
            (old, Cell::Absent | Cell::Empty) => (Some(old), value.cell),
            (old, new) if new.is_blank() && !value.cell.is_blank() && value.cell != old => {
                (Some(old), value.cell)
            }
            (old, new) => {
                if value.cell != old && value.cell != new {
                    leave(fields, value);
                }
                (Some(old), new)
            }
        });
    }
    if stores(f) && !old.cell.is_blank() {
        let ignore = option(fields.path(old.id), "ignore");
        return Err(RecordError::at(
            Column::Old,
            format!(
                "`{f}` has an old value, but only `cas` takes one: name conditional operations `cas`, as with --as {f}=cas, or add {ignore}"
            ),
        ));
    }
    leave(fields, old);
    let takes_new =
        !new.cell.is_nil() && (value.cell.is_nil() || value.cell.is_zero() && !new.cell.is_zero());
    if !takes_new && new.cell != value.cell {
        leave(fields, new);
    }
    Ok((None, if takes_new { new.cell } else { value.cell }))
}

/// The result. An output may have both a value, for reads, and a result, for other operations.
fn result<'a>(record: &Record<'a>, f: &str, fields: &mut Fields) -> Cell<'a> {
    let (result, value) = (record.entry(Column::Result), record.entry(Column::Returned));
    let takes_value = match (result.cell, value.cell) {
        (_, Cell::Absent) => return result.cell,
        (Cell::Absent, _) => return value.cell,
        _ if record.is_given(Column::Result) && !answers(f) => false,
        (cell, _) if answers(f) => {
            let is_outcome = cell.text().is_some_and(|text| words::outcome(&text).is_some());
            cell.is_blank() && (!record.is_given(Column::Result) || !value.cell.is_blank())
                || is_outcome && !record.is_given(Column::Result)
        }
        (cell, _) => cell.is_nil(),
    };
    let (taken, other) = if takes_value { (value, result) } else { (result, value) };
    if other.cell != taken.cell {
        leave(fields, other);
    }
    taken.cell
}

/// Applies a field that says whether a read found a value. Returns whether it says so.
pub(super) fn found<'a>(
    record: &Record<'a>,
    name: &str,
    parts: &mut Parts<'a>,
    fields: &mut Fields,
) -> Result<bool, RecordError> {
    let entry = record.entry(Column::Found);
    let Some(text) = entry.cell.text() else { return Ok(false) };
    let given = record.is_given(Column::Found);
    // `found: 1` may as well be the value that was found.
    let has_value = [Column::Arg, Column::Result, Column::Returned]
        .into_iter()
        .any(|column| !record.get(column).is_nil());
    let is_value = |truth: &bool| *truth && text == "1" && !has_value && !given;
    match words::truth(&text).filter(|truth| !is_value(truth)) {
        Some(truth) if name == "contains" && !record.has(Column::Result) => {
            parts.ret = Cell::Json(if truth { "true" } else { "false" });
        }
        Some(truth) if words::answers(name) => {
            if truth {
                return Ok(true);
            }
            if !parts.ret.is_blank() && parts.ret != Cell::Json("-1") {
                let value = brief(&parts.ret.text().unwrap_or_default());
                let message = format!(
                    "this `{name}` found nothing, but returned `{value}`: correct one of the two, or give the flag the role `ignore` with --field"
                );
                return Err(RecordError::at(Column::Found, message));
            }
            parts.ret = Cell::Empty;
        }
        Some(_) => {}
        None if given => {
            return Err(RecordError::at(
                Column::Found,
                format!("`{}` is neither true nor false", brief(&text)),
            ));
        }
        None => fields.unused_in_record(entry.id, Some(&text)),
    }
    Ok(false)
}

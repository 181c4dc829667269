//! The rows in a value: JSON objects, rows of a query, lines of a command, or an object around them.
//!
//! The cells of a line of text are separated by tabs, `|`, commas or spaces. If several services
//! share a table, the read of each may return all of its rows.

use std::borrow::Cow;
use std::collections::BTreeMap;

use danso_import::history::split_row;
use danso_vocab::Value;
use danso_vocab::codec::json;

use crate::table::EffectFields;

/// Calls `each` with the rows of a result of `effects` and their numbers, from 1.
pub(crate) fn for_each(
    result: &Value,
    fields: &EffectFields,
    each: &mut dyn FnMut(&Value, u32) -> Result<(), String>,
) -> Result<(), String> {
    match result {
        Value::Nil => Ok(()),
        Value::List(rows) => {
            let mut rows = (1..).zip(rows).filter_map(|(n, row)| Some((n, parsed(row)?)));
            rows.try_for_each(|(n, row)| match enclosed(&row, fields) {
                Some(inner) => inner.iter().try_for_each(|row| each(row, n)),
                None => each(&row, n),
            })
        }
        Value::Str(text) => match json::from_str(text) {
            Ok(Value::List(rows))
                if rows.iter().all(|row| row.str().is_none() && row.int().is_none()) =>
            {
                for_each(&Value::List(rows), fields, each)
            }
            Ok(object @ Value::Map(_)) => for_each(&object, fields, each),
            _ => for_each(&text.lines().collect::<Vec<_>>().into(), fields, each),
        },
        row => match enclosed(row, fields) {
            Some(inner) => (1..).zip(&inner).try_for_each(|(n, row)| each(row, n)),
            None => each(row, 1),
        },
    }
}

/// A row, or the row that a line stands for; `None` for a blank line.
fn parsed(row: &Value) -> Option<Cow<'_, Value>> {
    let Some(line) = row.str().map(str::trim) else { return Some(Cow::Borrowed(row)) };
    if line.starts_with(['{', '[']) {
        return Some(json::from_str(line).map_or(Cow::Borrowed(row), Cow::Owned));
    }
    (!line.is_empty()).then(|| Cow::Owned(split_row(line).into()))
}

/// The rows in an object that is not a row itself; `None` if it has none, not even an empty array.
/// They inherit its saga, and rows without names get those of its `columns`.
pub(crate) fn enclosed(object: &Value, fields: &EffectFields) -> Option<Vec<Value>> {
    let entries = object.map()?;
    if let Some(steps) = fields.step.get(object) {
        return transposed(entries, steps);
    }
    let is_row = |it: &Value| it.map().and(fields.step.get(it)).and(fields.saga.get(it)).is_some();
    if !entries.is_empty() && entries.values().all(is_row) {
        return Some(entries.values().cloned().collect());
    }
    let columns = object.get("columns").and_then(Value::list).and_then(|columns| {
        let names = columns.iter().map(|it| it.get("name").unwrap_or(it).str().map(str::to_owned));
        names.collect::<Option<Vec<String>>>().filter(|_| !fields.step.is_position())
    });
    // `{"rows": [], "error": "…"}` does not show that there are no rows.
    let may_be_empty = entries.values().all(|it| it.str().is_none());
    let mut found: Option<Vec<Value>> = None;
    for (_, value) in entries.iter().filter(|(name, _)| *name != "columns") {
        let rows = match value.list() {
            Some([]) => may_be_empty.then(Vec::new),
            Some(items @ [Value::Map(_) | Value::List(_), ..]) => {
                let rows = items.iter().flat_map(|item| match (item.list(), &columns) {
                    (Some(cells), Some(names)) => {
                        vec![Value::Map(names.iter().cloned().zip(cells.iter().cloned()).collect())]
                    }
                    _ => with_enclosed(item, fields).unwrap_or_else(|| vec![item.clone()]),
                });
                Some(rows.collect())
            }
            _ => with_enclosed(value, fields).filter(|rows| may_be_empty || !rows.is_empty()),
        };
        if let Some(rows) = rows {
            found.get_or_insert_default().extend(rows);
        }
    }
    if let Some(saga) = fields.saga.get(object) {
        // Otherwise it is a row whose step has another name.
        let rows =
            found.as_mut().filter(|it| it.iter().any(|row| fields.step.get(row).is_some()))?;
        for row in rows.iter_mut().filter(|row| fields.saga.get(row).is_none()) {
            if let Value::Map(entries) = row {
                entries.insert(fields.saga.name(), saga.clone());
            }
        }
    }
    found
}

/// The rows of a data frame that has a map for each column, as pandas writes it by default.
fn transposed(columns: &BTreeMap<String, Value>, steps: &Value) -> Option<Vec<Value>> {
    let row = |index: &String| {
        let cells = columns.iter().map(|(name, it)| Some((name.clone(), it.get(index)?.clone())));
        cells.collect::<Option<_>>().map(Value::Map)
    };
    steps.map().filter(|steps| !steps.is_empty())?.keys().map(row).collect()
}

/// The rows that an object encloses, and the object itself if it has the outcome of a saga.
pub(crate) fn with_enclosed(object: &Value, fields: &EffectFields) -> Option<Vec<Value>> {
    let mut rows = enclosed(object, fields)?;
    rows.extend(fields.outcome.text(object).and(fields.saga.get(object)).map(|_| object.clone()));
    Some(rows)
}

//! The rows in a result of `effects`: JSON objects, rows of a query, or lines of a command.

use std::borrow::Cow;

use danso_vocab::Value;
use danso_vocab::codec::json;

/// Calls `each` with the rows of a result and their numbers, from 1.
pub(super) fn for_each(
    result: &Value,
    each: &mut dyn FnMut(&Value, u32) -> Result<(), String>,
) -> Result<(), String> {
    match result {
        Value::Nil => Ok(()),
        Value::List(rows) => (1..)
            .zip(rows)
            .filter_map(|(n, row)| Some((n, parsed(row)?)))
            .try_for_each(|(n, row)| each(&row, n)),
        Value::Str(text) => match json::from_str(text) {
            Ok(Value::List(rows))
                if rows.iter().all(|row| row.str().is_none() && row.int().is_none()) =>
            {
                for_each(&Value::List(rows), each)
            }
            _ => for_each(&text.lines().collect::<Vec<_>>().into(), each),
        },
        row => each(row, 1),
    }
}

/// A row, or the row that a line stands for; `None` for a blank line.
fn parsed(row: &Value) -> Option<Cow<'_, Value>> {
    let Some(line) = row.str().map(str::trim) else { return Some(Cow::Borrowed(row)) };
    if line.starts_with(['{', '[']) {
        return Some(json::from_str(line).map_or(Cow::Borrowed(row), Cow::Owned));
    }
    // The separators of `mysql -B`, of `psql -At` and `sqlite3`, and of CSV.
    let cells: Vec<&str> = match ['\t', '|', ','].into_iter().find(|it| line.contains(*it)) {
        Some(separator) => line.split(separator).map(|it| it.trim().trim_matches('"')).collect(),
        None => words(line),
    };
    (!cells.is_empty()).then(|| Cow::Owned(cells.into()))
}

/// The words of a line. A date and the time of day after it are one.
fn words(mut line: &str) -> Vec<&str> {
    let mut words = Vec::new();
    while !line.is_empty() {
        let date = danso_vocab::Timestamp::read(line).map(|(_, rest)| line.len() - rest.len());
        let skipped = date.unwrap_or(0);
        let end = line[skipped..].find(char::is_whitespace).map_or(line.len(), |at| skipped + at);
        words.push(&line[..end]);
        line = line[end..].trim_start();
    }
    words
}

//! Effects as CSV, as databases and spreadsheets export it.

use danso_checkers::saga::RecordedEffects;
use danso_vocab::Value;
use danso_vocab::codec::ReadError;
use danso_vocab::codec::history::{CsvRow, Decoded};

use super::{DETECTION_BYTES, End};

const DELIMITERS: [char; 4] = [',', ';', '\t', '|'];
/// Lines above the header, such as titles.
const MAX_TITLE_LINES: usize = 30;
/// The length of a Unix time in seconds.
const MIN_TIMESTAMP_CHARS: usize = 10;

pub(super) fn read(
    input: &mut Decoded<'_>,
    effects: &mut RecordedEffects,
) -> Result<End, ReadError> {
    let columns = effects.columns();
    let start = String::from_utf8_lossy(input.peek(DETECTION_BYTES)?).into_owned();
    if start.contains('\0') {
        return Err(
            input.error("this is not text: expected CSV, JSON lines or OTLP in JSON".into())
        );
    }
    let (delimiter, header_line) = layout(&start, &columns);
    // Fields such as "/1" are positions, and need no header.
    let has_names = columns[0].parse::<usize>().is_err();
    let mut header: Option<Vec<String>> = None;
    let mut shortest_last = None;
    while let Some(row) = input.csv_row(delimiter as u8)? {
        let error = |message: String| ReadError { line: row.line, column: 1, message };
        let filled = row.cells.iter().filter(|cell| !cell.trim().is_empty()).count();
        if row.line < header_line || filled == 0 || filled == 1 && is_remark(&row.cells[0]) {
            continue;
        }
        let Some(names) = &header else {
            header = Some(row.cells.iter().map(|cell| column(cell, &columns)).collect());
            if !has_names {
                effects.row(&row.cells.into(), row.line).map_err(error)?;
            }
            continue;
        };
        if is_torn(&row, names.len(), shortest_last) {
            return Ok(End { torn: Some(row.line), ..End::default() });
        }
        let length = row.cells.last().map_or(0, String::len);
        shortest_last = Some(shortest_last.map_or(length, |known: usize| known.min(length)));
        if row.cells.iter().skip(names.len()).any(|cell| !cell.trim().is_empty()) {
            return Err(error(format!(
                "this row has {} cells, but the header has {}: put cells that contain separators in quotes",
                row.cells.len(),
                names.len()
            )));
        }
        // Concatenated files repeat their header.
        if has_names && row.cells.iter().zip(names).all(|(a, b)| a.trim().eq_ignore_ascii_case(b)) {
            continue;
        }
        let cells = row.cells.into_iter().map(|text| cell(text, delimiter));
        let value = match has_names {
            true => Value::Map(names.iter().cloned().zip(cells).collect()),
            false => Value::List(cells.collect()),
        };
        effects.row(&value, row.line).map_err(error)?;
    }
    Ok(End::default())
}

/// The delimiter, and the line of the header: the first that names the step or the outcome.
fn layout(start: &str, columns: &[String; 4]) -> (char, usize) {
    let is_known =
        |cell: &str| columns[..2].contains(&column(cell.trim().trim_matches('"'), columns));
    let lines =
        || (1..).zip(start.lines()).filter(|(_, line)| !is_remark(line)).take(MAX_TITLE_LINES);
    let named = lines().find_map(|(number, line)| {
        Some((DELIMITERS.into_iter().find(|it| line.split(*it).any(is_known))?, number))
    });
    named.unwrap_or_else(|| {
        let first = lines().find(|(_, line)| !line.trim().is_empty()).map_or("", |(_, line)| line);
        (DELIMITERS.into_iter().max_by_key(|it| first.matches(*it).count()).unwrap_or(','), 1)
    })
}

/// Whether a line is a comment, or names the delimiter for a spreadsheet.
fn is_remark(line: &str) -> bool {
    line.starts_with("# ") || line.starts_with("sep=")
}

/// The name of a column, in the letter case of the table.
fn column(heading: &str, columns: &[String]) -> String {
    let known = columns.iter().find(|name| name.eq_ignore_ascii_case(heading.trim()));
    known.map_or(heading.trim(), String::as_str).to_owned()
}

fn cell(text: String, delimiter: char) -> Value {
    let is_digits = |part: &str| !part.is_empty() && part.bytes().all(|it| it.is_ascii_digit());
    match text.split_once(',') {
        _ if matches!(text.trim(), "NULL" | "\\N") => Value::Nil,
        Some((whole, fraction)) if delimiter == ';' && is_digits(whole) && is_digits(fraction) => {
            format!("{whole}.{fraction}").into()
        }
        _ => text.into(),
    }
}

/// Whether the file was cut off in this row: it has too few cells, or it ends with a timestamp that is
/// shorter than all before it.
fn is_torn(row: &CsvRow, columns: usize, shortest_last: Option<usize>) -> bool {
    let last = row.cells.last().map_or("", String::as_str);
    let is_short = shortest_last.is_some_and(|it| it >= MIN_TIMESTAMP_CHARS && last.len() < it);
    let is_timestamp = last.chars().next().is_none_or(|first| first.is_ascii_digit());
    !row.is_terminated && (row.cells.len() < columns || is_short && is_timestamp)
}

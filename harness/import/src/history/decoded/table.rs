//! The rows of a table as values: maps if it has a header, and otherwise lists.

use std::collections::BTreeSet;

use danso_vocab::codec::{ReadError, json};
use danso_vocab::reading::digits;
use danso_vocab::reading::number::is_digits;
use danso_vocab::{Timestamp, Value};

use super::{RowSink, RowsEnd, is_terminated};
use crate::history::fields::MAX_FIELDS;
use crate::history::framing::rows::Rows;
use crate::history::framing::table::{self, Layout, NO_DELIMITER, Table};
use crate::history::source::Source;

/// The length of a Unix time in seconds.
const MIN_TIMESTAMP_CHARS: usize = 10;

pub(super) fn read(source: &mut Source<'_>, sink: &mut dyn RowSink) -> Result<RowsEnd, ReadError> {
    let (layout, has_header) = layout(source.peek()?, sink);
    let mut table = Table::new(layout, source.peek()?)?;
    let (mut names, mut columns, mut shortest_last) = (None, 0, None::<usize>);
    while let Some(line) = table.next(source)? {
        let cells = table.rows.cells().map(|cell| table::text(cell, line));
        let mut cells: Vec<&str> = cells.collect::<Result<_, _>>()?;
        if layout.delimiter == NO_DELIMITER {
            cells = cells.into_iter().flat_map(words).collect();
        }
        if has_header && names.is_none() {
            (names, columns) = (Some(headings(&cells)), cells.len());
            table.set_header();
            continue;
        }
        if looks_cut(&cells, columns, shortest_last) && !is_terminated(source)? {
            return Ok(RowsEnd { is_document: false, torn: Some(line) });
        }
        let length = cells.last().map_or(0, |cell| cell.len());
        shortest_last = Some(shortest_last.map_or(length, |known| known.min(length)));
        let value = |text: &&str| cell(text, layout.delimiter);
        let row = match &names {
            Some(_) if layout.delimiter == NO_DELIMITER && cells.len() != columns => {
                let why = "spaces do not show which cells this row has: export the table as CSV";
                return Err(table::error(line, why));
            }
            Some(_) if cells.iter().skip(columns).any(|cell| !cell.trim().is_empty()) => {
                return Err(table::wrong_length(line, cells.len(), columns));
            }
            Some(names) => Value::Map(names.iter().cloned().zip(cells.iter().map(value)).collect()),
            None => {
                columns = cells.len();
                Value::List(unframed(&cells, layout.delimiter).iter().map(value).collect())
            }
        };
        sink.add_row(&row, line).map_err(|message| table::error(line, message))?;
    }
    Ok(RowsEnd::default())
}

/// The layout, and whether there is a header. The first row that the sink recognizes decides.
fn layout(bytes: &[u8], sink: &dyn RowSink) -> (Layout, bool) {
    let mut rows: Vec<(Layout, Vec<String>)> = Vec::new();
    let owned = |cells: &[&str]| cells.iter().map(|cell| (*cell).to_owned()).collect();
    table::candidates(bytes, &mut |layout, cells| {
        rows.push((layout, owned(cells)));
        if let (b'\t', [line]) = (layout.delimiter, cells) {
            rows.push((Layout { delimiter: NO_DELIMITER, ..layout }, owned(&words(line))));
        }
    });
    rows.retain(|(_, cells)| cells.len() > 1);
    rows.sort_by_key(|(it, cells)| {
        (it.delimiter == NO_DELIMITER, it.above, usize::MAX - cells.len())
    });
    let is_header = |cells: &[String]| cells.iter().any(|cell| sink.is_heading(cell));
    let is_data = |cells: &[String]| cells.iter().any(|cell| sink.is_known_value(cell));
    let known = rows.iter().find(|(_, cells)| is_header(cells) || is_data(cells));
    let Some((layout, cells)) = known.or(rows.first()) else {
        return (Layout { delimiter: b',', above: 0 }, false);
    };
    if is_header(cells) {
        return (*layout, true);
    }
    // A header may have other names than the sink expects.
    let mut alike = rows
        .iter()
        .filter(|(it, own)| it.delimiter == layout.delimiter && own.len() == cells.len());
    let are_names = |cells: &[String]| {
        !is_data(cells) && !cells.iter().any(|it| it.starts_with(|c: char| c.is_ascii_digit()))
    };
    match alike.next() {
        Some((first, names))
            if sink.uses_names() && are_names(names) && alike.all(|(_, it)| it[0] != names[0]) =>
        {
            (*first, true)
        }
        _ => (Layout { above: 0, ..*layout }, false),
    }
}

/// The names of the columns. Of several with one name, as after a join, the last one keeps it.
fn headings(cells: &[&str]) -> Vec<String> {
    let mut taken = BTreeSet::new();
    let named =
        cells.iter().enumerate().rev().map(|(at, cell)| match cell.trim().trim_matches('"') {
            "" => format!("column{}", at + 1),
            name if taken.insert(name) => name.to_owned(),
            name => format!("{name}_{}", at + 1),
        });
    let mut names: Vec<String> = named.collect();
    names.reverse();
    names
}

/// The cells between the borders of `| a | b |`.
fn unframed<'c, 't>(cells: &'c [&'t str], delimiter: u8) -> &'c [&'t str] {
    match cells {
        ["", inner @ .., ""] if delimiter == b'|' && inner.iter().all(|it| it.starts_with(' ')) => {
            inner
        }
        _ => cells,
    }
}

fn cell(text: &str, delimiter: u8) -> Value {
    let text = text.trim();
    match text.split_once(',') {
        _ if matches!(text, "NULL" | "\\N") => Value::Nil,
        _ if text.starts_with(['{', '"']) => json::from_str(text).unwrap_or_else(|_| text.into()),
        Some((whole, fraction))
            if delimiter == b';'
                && is_digits(whole.trim_start_matches('-'))
                && is_digits(fraction) =>
        {
            format!("{whole}.{fraction}").into()
        }
        _ => text.into(),
    }
}

/// Whether a row has too few cells, or ends with a timestamp that is shorter than all before it.
fn looks_cut(cells: &[&str], columns: usize, shortest_last: Option<usize>) -> bool {
    let last = cells.last().copied().unwrap_or_default();
    let is_short = shortest_last.is_some_and(|it| it >= MIN_TIMESTAMP_CHARS && last.len() < it);
    cells.len() < columns || is_short && last.chars().next().is_none_or(|it| it.is_ascii_digit())
}

/// The cells of a single line, which are separated by tabs, `|`, commas or spaces.
pub fn split_row(line: &str) -> Vec<Value> {
    let Some(delimiter) = b"\t|,".iter().copied().find(|it| line.as_bytes().contains(it)) else {
        return words(line).into_iter().map(|word| cell(word, NO_DELIMITER)).collect();
    };
    let mut cells: Vec<&str> = line.split(char::from(delimiter)).collect();
    // Building a parser takes longer than splitting many lines.
    let is_open = |cell: &&str| cell.starts_with('"') && cell.matches('"').count() != 2;
    let mut parser = cells.iter().any(is_open).then(|| Rows::new(delimiter));
    if let Some(rows) = &mut parser
        && rows.next_of(&mut line.as_bytes())
    {
        cells = rows.cells().filter_map(|cell| std::str::from_utf8(cell).ok()).collect();
    }
    unframed(&cells, delimiter).iter().map(|text| cell(text, delimiter)).collect()
}

/// The words of a line, or its cells if it is drawn as a box. A date and its time are one word.
fn words(line: &str) -> Vec<&str> {
    let (mut words, mut line) = (Vec::new(), line.trim());
    if line.contains('│') {
        return line.trim_matches('│').splitn(MAX_FIELDS, '│').map(str::trim).collect();
    }
    while !line.is_empty() && words.len() < MAX_FIELDS {
        let skipped = Timestamp::read(line).map_or(0, |(_, rest)| {
            // An offset may follow, but so may a negative amount.
            let offset = [" +0", " +1", " -0"].iter().find_map(|sign| rest.strip_prefix(sign));
            let offset = offset.filter(|it| it.get(1..2) == Some(":") || digits(it) == 3);
            line.len() - offset.unwrap_or(rest).len()
        });
        let end = line[skipped..].find(char::is_whitespace).map_or(line.len(), |at| skipped + at);
        words.push(&line[..end]);
        line = line[end..].trim_start();
    }
    words
}

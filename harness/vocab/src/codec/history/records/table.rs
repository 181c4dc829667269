//! Records as rows of a table: CSV as spreadsheets and programs export it.

use std::collections::BTreeSet;

use super::cell::{Cell, brief, no_value};
use super::collect::Collector;
use super::column::Column;
use super::gather::{Meaning, Scope};
use super::peek::{column, comment};
use super::record::{Record, RecordError};
use super::rows::{Progress, Rows};
use super::stamp::Commas;
use crate::codec::ReadError;
use crate::codec::history::ReadOptions;
use crate::codec::history::fields::{FieldId, words};
use crate::codec::history::source::Source;

/// Rows above the header, such as titles.
const MAX_TITLE_ROWS: usize = 30;

/// The notation of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Layout {
    delimiter: u8,
    /// The number of rows above the header.
    above: usize,
}

impl Layout {
    /// Finds the header in the beginning of a file: the row that names most columns, or else a row
    /// of names above one that looks like an operation.
    pub(super) fn detect(bytes: &[u8], options: &ReadOptions) -> Option<Layout> {
        let named = bytes.strip_prefix(b"sep=").and_then(|rest| rest.first());
        let (mut best, mut likely): (Option<(usize, Layout)>, _) = (None, None);
        for delimiter in named.into_iter().copied().chain(*b",;\t") {
            let (mut rows, mut rest) = (Rows::new(delimiter), bytes);
            // The number of cells of the row before, if they are all names.
            let mut names = None;
            for above in 0..MAX_TITLE_ROWS {
                if !rows.next_of(&mut rest) {
                    break;
                }
                let cells =
                    rows.cells().map(|cell| std::str::from_utf8(cell).unwrap_or_default().trim());
                let known = cells.clone().filter_map(|cell| column(cell, options));
                let known = known.map(|column| column as usize).collect::<BTreeSet<usize>>().len();
                if known > best.map_or(2, |(count, _)| count) {
                    best = Some((known, Layout { delimiter, above }));
                }
                let numbers = cells
                    .clone()
                    .filter(|cell| cell.starts_with(|c: char| c.is_ascii_digit()))
                    .count();
                let operation = |cell: &str| words::answers(cell) || words::stores(cell);
                if names == Some(cells.len())
                    && numbers >= 2
                    && cells.clone().any(|cell| operation(&cell.to_lowercase()))
                {
                    likely.get_or_insert(Layout { delimiter, above: above - 1 });
                }
                names = (numbers == 0).then_some(cells.len());
            }
        }
        best.map(|(_, layout)| layout).or(likely)
    }
}

fn error(line: usize, message: impl Into<String>) -> ReadError {
    ReadError { line: line.max(1), column: 1, message: message.into() }
}

/// A column of the table.
struct Heading {
    text: Vec<u8>,
    id: FieldId,
    meaning: Meaning,
    /// Whether the header leaves its name empty.
    ambiguous_completion: bool,
}

/// Reads a whole table.
pub(super) fn read(
    source: &mut Source<'_>,
    collector: &mut Collector<'_>,
    options: &ReadOptions,
) -> Result<(), ReadError> {
    let layout = Layout::detect(source.peek()?, options).ok_or_else(|| {
        error(
            1,
            "there is no row that names the columns: process, f, key, value, result, start, end; --field NAME=ROLE says what other names mean",
        )
    })?;
    collector.open(match layout.delimiter {
        b',' => Commas::Ambiguous,
        b';' => Commas::Decimal,
        _ => Commas::Detected,
    });
    let mut rows = Rows::new(layout.delimiter);
    let mut header: Vec<Heading> = Vec::new();
    let mut number = 0;
    while let Some(line) = next(source, &mut rows)? {
        number += 1;
        let mut filled = rows.cells().filter(|cell| !cell.trim_ascii().is_empty());
        let blank = filled.next().is_none_or(|first| comment(first) && filled.next().is_none());
        let repeated = || rows.cells().eq(header.iter().map(|heading| heading.text.as_slice()));
        if number <= layout.above || blank || repeated() {
            continue;
        }
        if header.is_empty() {
            header = headings(&rows, collector).map_err(|problem| error(line, problem.message))?;
        } else {
            one(&rows, &header, line, collector)?;
        }
    }
    Ok(())
}

/// Reads the next row. Returns the line in which it begins.
pub(super) fn next(source: &mut Source<'_>, rows: &mut Rows) -> Result<Option<usize>, ReadError> {
    loop {
        source.fill_to(1)?;
        match source.rest().iter().take_while(|byte| matches!(byte, b'\r' | b'\n')).count() {
            0 => break,
            empty => source.consume(empty),
        }
    }
    let line = source.line(0);
    loop {
        source.fill_to(1)?;
        let ended = source.rest().is_empty();
        // A line break ends the last row, unless it is inside quotes.
        let input = if ended { b"\n" } else { source.rest() };
        let (progress, read) = rows.parse(input).map_err(|message| error(line, message))?;
        if !ended {
            source.consume(read);
        }
        match progress {
            Progress::Row => return Ok(Some(line)),
            Progress::Partial if !ended || read == 0 => {}
            _ if rows.parse(&[]) == Ok((Progress::End, 0)) => return Ok(None),
            _ => {
                return Err(error(
                    line,
                    "a quote is opened in this row and never closed: close it, or write \"\" for a quote within a cell",
                ));
            }
        }
    }
}

fn headings(rows: &Rows, collector: &mut Collector<'_>) -> Result<Vec<Heading>, RecordError> {
    let mut header = Vec::new();
    for (number, cell) in (1..).zip(rows.cells()) {
        let text = String::from_utf8_lossy(cell);
        let ambiguous_completion = text.trim().is_empty();
        let name =
            if ambiguous_completion { format!("column{number}") } else { text.trim().to_owned() };
        let id = collector.fields.id(FieldId::TOP, &name);
        let id = id.ok_or_else(|| {
            RecordError::whole("there are too many columns: remove those that do not matter")
        })?;
        let meaning = collector.gatherer().meaning(id, &name)?;
        header.push(Heading { text: cell.to_vec(), id, meaning, ambiguous_completion });
    }
    Ok(header)
}

/// The content of a cell in a column with this meaning.
fn content<'a>(
    text: &'a str,
    column: Option<Column>,
    collector: &mut Collector<'_>,
) -> Result<Cell<'a>, String> {
    use Column::{Arg, End, Found, Input, Key, Latency, New, Old, Output, Start, Succeeded};
    let may_lack = matches!(
        column,
        Some(Arg | Old | New | Column::Result | Input | Output | End | Latency | Found | Succeeded)
    );
    if let Some(word) = no_value(text).filter(|_| may_lack || column.is_none()) {
        collector.missing.extend(may_lack.then_some(word));
        return Ok(Cell::Empty);
    }
    let text = text.trim();
    match column {
        _ if text.is_empty() => Ok(Cell::Empty),
        Some(Start | End | Latency) => Ok(Cell::Text(text)),
        // As names, 1.1 and 1.10 differ.
        Some(Key)
            if text.split_once('.').is_some_and(|(whole, rest)| {
                whole.parse::<i64>().is_ok()
                    && !rest.contains('E')
                    && rest.bytes().any(|b| b != b'0')
            }) =>
        {
            Ok(Cell::Text(text))
        }
        Some(_) => Cell::from_table(text),
        // What is not used cannot be wrong.
        None if text.starts_with('{') => Ok(Cell::from_table(text).unwrap_or(Cell::Text(text))),
        None => Ok(Cell::Text(text)),
    }
}

fn one(
    rows: &Rows,
    header: &[Heading],
    line: usize,
    collector: &mut Collector<'_>,
) -> Result<(), ReadError> {
    let mut record = Record::default();
    // Some programs leave out the empty cells at the end of a row.
    let lacking = std::iter::repeat_n(&b""[..], header.len().saturating_sub(rows.cells().len()));
    for (at, cell) in rows.cells().chain(lacking).enumerate() {
        let Ok(text) = std::str::from_utf8(cell) else {
            return Err(error(line, "this is not UTF-8: export the table as CSV in UTF-8"));
        };
        let heading = match header.get(at) {
            Some(heading) if !heading.ambiguous_completion || !text.trim().is_empty() => heading,
            _ if text.trim().is_empty() => continue,
            _ => {
                return Err(error(
                    line,
                    format!(
                        "this row has {} cells, but the header has {}: put cells that contain separators in quotes",
                        rows.cells().len(),
                        header.len()
                    ),
                ));
            }
        };
        let cell = content(text, heading.meaning.name.column(), collector).map_err(|message| {
            error(line, format!("{}: {message}", brief(collector.fields.path(heading.id))))
        })?;
        let added = collector.gatherer().add(
            &mut record,
            Scope::Record,
            (heading.id, heading.meaning),
            cell,
        );
        added.map_err(|problem| error(line, problem.message))?;
    }
    collector.take(&mut record, line as u32).map_err(|RecordError { column, message }| match column
        .filter(|column| record.has(*column))
    {
        Some(column) => error(
            line,
            format!("{}: {message}", brief(collector.fields.path(record.entry(column).id))),
        ),
        None => error(line, message),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_header_is_found_under_titles() {
        let found = |text: &str| {
            Layout::detect(text.as_bytes(), &ReadOptions::default())
                .map(|l| (char::from(l.delimiter), l.above))
        };
        assert_eq!(found("process,f,value,start,end\n0,read,1,2,3\n"), Some((',', 0)));
        assert_eq!(found("Load test;;;\n;;;\nClient;Op;Value;Begin;End\n"), Some((';', 2)));
        assert_eq!(found("client\top\tstart\tend\n"), Some(('\t', 0)));
        assert_eq!(found("sep=|\nclient|op|start|end\n"), Some(('|', 1)));
        assert_eq!(found("\"client\",\"op\",\"start\",\"end\"\r\n"), Some((',', 0)));
        assert_eq!(found("who,verb,t0,t1\n1,write,5,6\n"), Some((',', 0)));
        assert_eq!(found("hello, world, this is, text"), None);
        assert_eq!(found(""), None);
    }
}

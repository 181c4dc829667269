//! Records as rows of a table: CSV as spreadsheets and programs export it.
//!
//! Commas, semicolons, tabs or `|` separate the cells. Rows above the header, empty rows and empty
//! columns are ignored. A column without a name is `column1`, `column2`, … by its position. Words
//! such as `NULL`, `None` and `N/A` are nil, with a note.

use std::collections::BTreeSet;

use danso_vocab::codec::ReadError;

use super::cell::{Cell, brief};
use super::collect::Collector;
use super::column::Column;
use super::gather::{Meaning, Scope};
use super::peek::column;
use super::record::{Record, RecordError};
use super::stamp::Commas;
use crate::history::ReadOptions;
use crate::history::fields::{FieldId, words};
use crate::history::framing::rows::Rows;
use crate::history::framing::table::{self, Layout, Table, error};
use crate::history::source::Source;

/// Finds the header in the beginning of a file: the row that names most columns, or else a row of
/// names above one that looks like an operation.
pub(super) fn layout(bytes: &[u8], options: &ReadOptions) -> Option<Layout> {
    let (mut best, mut likely): (Option<(usize, Layout)>, _) = (None, None);
    // The row before and the number of its cells, if they are all names.
    let mut names: Option<(Layout, usize)> = None;
    table::candidates(bytes, &mut |layout, cells| {
        let known = cells.iter().filter_map(|cell| column(cell, options));
        let known = known.map(|column| column as usize).collect::<BTreeSet<_>>().len();
        if known > best.map_or(2, |(count, _)| count) {
            best = Some((known, layout));
        }
        let numbers =
            cells.iter().filter(|cell| cell.starts_with(|c: char| c.is_ascii_digit())).count();
        let operation = |cell: &str| words::answers(cell) || words::stores(cell);
        if let Some((before, count)) = names
            && (before.delimiter, count) == (layout.delimiter, cells.len())
            && numbers >= 2
            && cells.iter().any(|cell| operation(&cell.to_lowercase()))
        {
            likely.get_or_insert(before);
        }
        names = (numbers == 0).then_some((layout, cells.len()));
    });
    best.map(|(_, layout)| layout).or(likely)
}

/// A column of the table.
struct Heading {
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
    let layout = layout(source.peek()?, options).ok_or_else(|| {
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
    let mut table = Table::new(layout, source.peek()?)?;
    let mut header: Vec<Heading> = Vec::new();
    while let Some(line) = table.next(source)? {
        if header.is_empty() {
            table.set_header();
            header =
                headings(&table.rows, collector).map_err(|problem| error(line, problem.message))?;
        } else {
            one(&table.rows, &header, line, collector)?;
        }
    }
    Ok(())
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
        header.push(Heading { id, meaning, ambiguous_completion });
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
    if let Some(word) = words::no_value(text).filter(|_| may_lack || column.is_none()) {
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
        let text = table::text(cell, line)?;
        let heading = match header.get(at) {
            Some(heading) if !heading.ambiguous_completion || !text.trim().is_empty() => heading,
            _ if text.trim().is_empty() => continue,
            _ => return Err(table::wrong_length(line, rows.cells().len(), header.len())),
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
            layout(text.as_bytes(), &ReadOptions::default())
                .map(|l| (char::from(l.delimiter), l.above))
        };
        assert_eq!(found("process,f,value,start,end\n0,read,1,2,3\n"), Some((',', 0)));
        assert_eq!(found("Load test;;;\n;;;\nClient;Op;Value;Begin;End\n"), Some((';', 2)));
        assert_eq!(found("client\top\tstart\tend\n"), Some(('\t', 0)));
        assert_eq!(found("sep=|\nclient|op|start|end\n"), Some(('|', 1)));
        assert_eq!(found("\"client\",\"op\",\"start\",\"end\"\r\n"), Some((',', 0)));
        assert_eq!(found("who,verb,t0,t1\n1,write,5,6\n"), Some((',', 0)));
        assert_eq!(found("hello, world, this is, text"), None);
        assert_eq!(found("+--+\n| client | op | start | end |\n"), Some(('|', 1)));
        assert_eq!(found(""), None);
    }
}

//! Records as rows of a table: CSV as spreadsheets and programs export it.

use std::io::{self, Read};

use csv::{ByteRecord, ReaderBuilder};

use super::cell::{Cell, Record, brief, no_value};
use super::collect::{Collector, Problem};
use super::column::{Column, Name};
use crate::codec::ReadError;
use crate::codec::history::source::Source;
use crate::lean::SortOn;

/// Rows above the header, such as titles.
const ABOVE: usize = 30;

/// The notation of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Layout {
    delimiter: u8,
    /// The number of rows above the header.
    above: usize,
}

impl Layout {
    /// Finds the header in the beginning of a file: the row that names most columns.
    pub(super) fn detect(bytes: &[u8]) -> Option<Layout> {
        let named = bytes.strip_prefix(b"sep=").and_then(|rest| rest.first());
        let mut best: Option<(usize, Layout)> = None;
        for delimiter in named.into_iter().copied().chain(*b",;\t") {
            let mut reader = reader(delimiter, bytes);
            let mut row = ByteRecord::new();
            for above in 0..ABOVE {
                if !reader.read_byte_record(&mut row).unwrap_or(false) {
                    break;
                }
                let mut known: Vec<Column> = row.iter().filter_map(column).collect();
                known.sort_on(|column| *column as usize);
                known.dedup();
                if known.len() > best.map_or(2, |(count, _)| count) {
                    best = Some((known.len(), Layout { delimiter, above }));
                }
            }
        }
        best.map(|(_, layout)| layout)
    }
}

fn column(cell: &[u8]) -> Option<Column> {
    match Name::new(std::str::from_utf8(cell).ok()?) {
        Name::Known { column, .. } => Some(column),
        _ => None,
    }
}

fn reader<R: Read>(delimiter: u8, input: R) -> csv::Reader<R> {
    ReaderBuilder::new().has_headers(false).flexible(true).delimiter(delimiter).from_reader(input)
}

/// Bytes for the table's reader.
struct Input<'s, 'r> {
    source: &'s mut Source<'r>,
    /// The number of quotes so far.
    quotes: usize,
    failed: &'s mut Option<ReadError>,
}

impl Read for Input<'_, '_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if let Err(error) = self.source.fill_to(1) {
            *self.failed = Some(error);
            return Err(io::ErrorKind::Other.into());
        }
        let rest = self.source.rest();
        let len = rest.len().min(buffer.len());
        buffer[..len].copy_from_slice(&rest[..len]);
        self.quotes += memchr::memchr_iter(b'"', &rest[..len]).count();
        self.source.consume(len);
        Ok(len)
    }
}

fn error(line: u64, message: impl Into<String>) -> ReadError {
    ReadError { line: line.max(1) as usize, column: 1, message: message.into() }
}

/// Reads a whole table.
pub(super) fn read(
    source: &mut Source<'_>,
    collector: &mut Collector<'_>,
) -> Result<(), ReadError> {
    let layout = Layout::detect(source.peek()?).ok_or_else(|| {
        error(
            1,
            "there is no row that names the columns: process, f, key, value, result, start, end",
        )
    })?;
    collector.open(layout.delimiter == b';');
    let mut failed = None;
    let input = Input { source, quotes: 0, failed: &mut failed };
    let result = rows(reader(layout.delimiter, input), layout, collector);
    match failed {
        Some(error) => Err(error),
        None => result,
    }
}

fn rows(
    mut reader: csv::Reader<Input<'_, '_>>,
    layout: Layout,
    collector: &mut Collector<'_>,
) -> Result<(), ReadError> {
    let mut row = ByteRecord::new();
    let mut header = ByteRecord::new();
    let mut names: Vec<(String, Name)> = Vec::new();
    let mut number = 0;
    let mut last = 1;
    loop {
        let more = reader.read_byte_record(&mut row).map_err(|e| error(last, e.to_string()))?;
        if !more {
            break;
        }
        number += 1;
        last = row.position().map_or(last, csv::Position::line);
        let blank = row.iter().all(|cell| cell.trim_ascii().is_empty());
        if reader.get_ref().is_open(&row) {
            return Err(error(
                last,
                "a quote is opened in this row and never closed: close it, or write \"\" for a quote within a cell",
            ));
        }
        if number <= layout.above || blank || row == header {
            continue;
        }
        if names.is_empty() {
            names = row.iter().map(name).collect();
            header.clone_from(&row);
            checked(&names, last)?;
            continue;
        }
        one(&row, &names, last, collector)?;
    }
    Ok(())
}

impl Input<'_, '_> {
    /// Whether a quote was opened in this row, the last one, and never closed: then everything
    /// that follows is one cell.
    fn is_open(&self, row: &ByteRecord) -> bool {
        let broken = || row.iter().next_back().is_some_and(|cell| cell.contains(&b'\n'));
        let ended = self.source.ended() && self.source.rest().is_empty();
        self.quotes % 2 == 1 && ended && broken()
    }
}

fn name(cell: &[u8]) -> (String, Name) {
    let text = String::from_utf8_lossy(cell).trim().to_owned();
    let name = Name::new(&text);
    (text, name)
}

/// Rejects a header without the columns that every operation needs.
fn checked(names: &[(String, Name)], line: u64) -> Result<(), ReadError> {
    let has = |wanted: &[Column]| {
        let known =
            |name: &Name| matches!(name, Name::Known { column, .. } if wanted.contains(column));
        names.iter().any(|(_, name)| known(name))
    };
    let doubtful = names.iter().find(|(_, name)| *name == Name::Doubtful);
    let hint = doubtful
        .map_or(String::new(), |(name, _)| format!("; `{name}` does not say which of them it is"));
    if !has(&[Column::Start]) || !has(&[Column::End]) {
        return Err(error(
            line,
            format!("every operation needs the columns `start` and `end`{hint}"),
        ));
    }
    if !has(&[Column::F, Column::Type, Column::Arg]) {
        return Err(error(line, "no column names the operations: call it `f`"));
    }
    Ok(())
}

fn one(
    row: &ByteRecord,
    names: &[(String, Name)],
    line: u64,
    collector: &mut Collector<'_>,
) -> Result<(), ReadError> {
    let mut record = Record::default();
    for (at, cell) in row.iter().enumerate() {
        let Ok(text) = std::str::from_utf8(cell) else {
            return Err(error(line, "this is not UTF-8: export the table as CSV in UTF-8"));
        };
        let Some((name, meaning)) = names.get(at) else {
            if text.trim().is_empty() {
                continue;
            }
            return Err(error(
                line,
                format!(
                    "this row has {} cells, but the header has {}: put cells that contain separators in quotes",
                    row.len(),
                    names.len()
                ),
            ));
        };
        if *meaning == Name::Other {
            continue;
        }
        let may_lack = matches!(
            meaning,
            Name::Known { column: Column::Arg | Column::Old | Column::Result | Column::End, .. }
        );
        let missing = no_value(text).filter(|_| may_lack);
        let cell = match (missing, meaning) {
            (Some(word), _) => {
                collector.missing.insert(word);
                Cell::Empty
            }
            (None, Name::Known { column: Column::Start | Column::End, .. }) => {
                if text.trim().is_empty() { Cell::Empty } else { Cell::Text(text) }
            }
            _ => Cell::of_table(text).map_err(|m| error(line, format!("{}: {m}", brief(name))))?,
        };
        let added = record.add(*meaning, cell);
        collector.added(name, added).map_err(|problem| error(line, problem.message))?;
    }
    collector.take(&record, line as u32).map_err(|Problem { column, message }| {
        let known =
            |name: &Name| matches!(name, Name::Known { column: c, .. } if Some(*c) == column);
        match names.iter().find(|(_, name)| known(name)) {
            Some((name, _)) => error(line, format!("{}: {message}", brief(name))),
            None => error(line, message),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_header_is_found_under_titles() {
        let found = |text: &str| {
            Layout::detect(text.as_bytes()).map(|l| (char::from(l.delimiter), l.above))
        };
        assert_eq!(found("process,f,value,start,end\n0,read,1,2,3\n"), Some((',', 0)));
        assert_eq!(found("Load test;;;\n;;;\nClient;Op;Value;Begin;End\n"), Some((';', 2)));
        assert_eq!(found("client\top\tstart\tend\n"), Some(('\t', 0)));
        assert_eq!(found("sep=|\nclient|op|start|end\n"), Some(('|', 1)));
        assert_eq!(found("\"client\",\"op\",\"start\",\"end\"\r\n"), Some((',', 0)));
        assert_eq!(found("hello, world, this is, text"), None);
        assert_eq!(found(""), None);
    }
}

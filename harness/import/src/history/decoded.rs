//! [`Decoded`]: the text of a file that is not a history, decoded as histories are.

mod json;
mod table;
#[cfg(test)]
mod tests;

use std::io::{self, Read};

use danso_vocab::codec::ReadError;
use danso_vocab::{Stop, Value};

use super::framing::preamble;
use super::framing::rows::Rows;
use super::framing::table::{next, text};
use crate::history::source::Source;

pub use table::split_row;

/// Receives the rows of a file, and helps to find them.
pub trait RowSink {
    /// Whether it finds cells by their names, and not only by their positions.
    fn uses_names(&self) -> bool;

    /// Whether a cell shows that its row is the header.
    fn is_heading(&self, cell: &str) -> bool;

    /// Whether a cell shows that its row has data.
    fn is_known_value(&self, cell: &str) -> bool;

    /// Whether an object is a row, and not an envelope around rows.
    fn is_row(&self, object: &Value) -> bool;

    /// Adds a row, which begins in this line: a map, or a list if its cells have no names.
    ///
    /// # Errors
    /// What is wrong with it, and what to do.
    fn add_row(&mut self, row: &Value, line: usize) -> Result<(), String>;
}

/// How a file of rows ended.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct RowsEnd {
    /// It is one JSON document, so nothing is missing.
    pub is_document: bool,
    /// Its last line, if that is incomplete.
    pub torn: Option<usize>,
}

/// An input in blocks: decompressed, as UTF-8 without a byte-order mark, with positions.
pub struct Decoded<'r> {
    source: Source<'r>,
    rows: Option<Rows>,
}

/// A row of CSV.
#[derive(Debug)]
#[non_exhaustive]
pub struct CsvRow {
    /// The line in which it begins, from 1.
    pub line: usize,
    /// Its cells.
    pub cells: Vec<String>,
    /// Whether a line break ends it. The last row of a file that was cut off has none.
    pub is_terminated: bool,
}

impl<'r> Decoded<'r> {
    /// Opens an input; reading gives up when `stop` is tripped.
    ///
    /// # Errors
    /// If it cannot be read.
    pub fn open(input: impl Read + 'r, stop: &Stop) -> Result<Self, ReadError> {
        let mut source = Source::open(input)?;
        source.stop = stop.clone();
        Ok(Decoded { source, rows: None })
    }

    /// The bytes that have not been consumed: at least this many, unless the input ends before.
    ///
    /// # Errors
    /// If the input cannot be read, or these are too many.
    pub fn peek(&mut self, bytes: usize) -> Result<&[u8], ReadError> {
        self.source.fill_to(bytes)?;
        Ok(self.source.rest())
    }

    /// Consumes some of the bytes that [`Decoded::peek`] returned.
    pub fn consume(&mut self, bytes: usize) {
        self.source.consume(bytes);
    }

    /// An error at the first byte that has not been consumed.
    pub fn error(&self, message: String) -> ReadError {
        self.source.error(0, message)
    }

    /// The next row of CSV. The delimiter of the first call holds for all.
    ///
    /// # Errors
    /// If the row is too large, is not UTF-8, or has a quote that is never closed.
    pub fn csv_row(&mut self, delimiter: u8) -> Result<Option<CsvRow>, ReadError> {
        let rows = self.rows.get_or_insert_with(|| Rows::new(delimiter));
        let Some(line) = next(&mut self.source, rows)? else { return Ok(None) };
        let cells = rows.cells().map(|cell| text(cell, line).map(str::to_owned));
        let cells = cells.collect::<Result<_, _>>()?;
        Ok(Some(CsvRow { line, cells, is_terminated: is_terminated(&mut self.source)? }))
    }

    /// Passes all rows to `sink`: those of a table, or JSON values, which an array or an object may
    /// enclose.
    ///
    /// # Errors
    /// The first row that is malformed or too large, or that the sink rejects.
    pub fn read_rows(&mut self, sink: &mut dyn RowSink) -> Result<RowsEnd, ReadError> {
        let start = self.source.peek()?;
        let comments = preamble(start);
        if let [b'{' | b'[', ..] = start[comments..].trim_ascii_start() {
            self.source.consume(comments);
            return json::read(&mut self.source, sink);
        }
        if start.contains(&0) {
            return Err(self.error("this is not text: expected CSV or JSON".to_owned()));
        }
        table::read(&mut self.source, sink)
    }
}

/// Whether a line break ended the row that was just read.
fn is_terminated(source: &mut Source<'_>) -> Result<bool, ReadError> {
    source.fill_to(1)?;
    Ok(!source.rest().is_empty() || source.error(0, String::new()).column == 1)
}

/// An error contains a [`ReadError`].
impl Read for Decoded<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let bytes = self.peek(1).map_err(io::Error::other)?.read(buffer)?;
        self.consume(bytes);
        Ok(bytes)
    }
}

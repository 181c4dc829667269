//! [`Decoded`]: the text of a file that is not a history, decoded as histories are.

use std::io::{self, Read};

use super::rows::Rows;
use super::table::next;
use crate::Stop;
use crate::codec::ReadError;
use crate::codec::history::source::Source;

/// An input in blocks: decompressed, as UTF-8 without a byte-order mark, with positions.
pub struct Decoded<'r> {
    source: Source<'r>,
    rows: Option<Rows>,
}

/// A row of CSV.
#[derive(Debug)]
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
        let cells = rows.cells().map(|cell| String::from_utf8(cell.to_vec()));
        let cells = cells.collect::<Result<_, _>>().map_err(|_| {
            let message = "this is not UTF-8: export the table as CSV in UTF-8".to_owned();
            ReadError { line, column: 1, message }
        })?;
        let is_terminated = !self.peek(1)?.is_empty() || self.error(String::new()).column == 1;
        Ok(Some(CsvRow { line, cells, is_terminated }))
    }
}

/// An error contains a [`ReadError`].
impl Read for Decoded<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let bytes = self.peek(1).map_err(io::Error::other)?.read(buffer)?;
        self.consume(bytes);
        Ok(bytes)
    }
}

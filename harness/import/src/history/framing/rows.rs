//! [`Rows`]: the cells of CSV, row by row and in bounded memory. The crate `csv` would let a row grow
//! without limit, so this uses its parser directly.

use csv_core::{ReadRecordResult, Reader, ReaderBuilder};

use crate::history::fields::MAX_FIELDS;

/// The greatest length of a row in bytes.
const MAX_ROW_BYTES: usize = 256 << 20;

/// A parser and its current row.
pub(in super::super) struct Rows {
    reader: Reader,
    bytes: Vec<u8>,
    ends: Vec<usize>,
    /// How much of `bytes` and `ends` is used.
    length: usize,
    count: usize,
    complete: bool,
}

/// What parsing some input has achieved.
#[derive(Debug, PartialEq, Eq)]
pub(in super::super) enum Progress {
    /// The row continues.
    Partial,
    /// A row is complete.
    Row,
    /// There are no more rows.
    End,
}

impl Rows {
    pub(in super::super) fn new(delimiter: u8) -> Rows {
        let reader = ReaderBuilder::new().delimiter(delimiter).build();
        Rows {
            reader,
            bytes: vec![0; 256],
            ends: vec![0; 32],
            length: 0,
            count: 0,
            complete: false,
        }
    }

    /// Parses input, which is empty at the end of the file. Also returns how much of it was read.
    ///
    /// # Errors
    /// If the row is too large.
    pub(in super::super) fn parse(&mut self, input: &[u8]) -> Result<(Progress, usize), String> {
        if std::mem::take(&mut self.complete) {
            (self.length, self.count) = (0, 0);
        }
        let (bytes, ends) = (&mut self.bytes[self.length..], &mut self.ends[self.count..]);
        let (result, read, written, ended) = self.reader.read_record(input, bytes, ends);
        self.length += written;
        self.count += ended;
        match result {
            ReadRecordResult::OutputFull if self.bytes.len() >= MAX_ROW_BYTES => {
                return Err(format!(
                    "this row is longer than {MAX_ROW_BYTES} bytes: is a closing quote missing?"
                ));
            }
            ReadRecordResult::OutputEndsFull if self.ends.len() > MAX_FIELDS => {
                return Err(format!(
                    "this row has more than {MAX_FIELDS} cells: are line breaks missing?"
                ));
            }
            ReadRecordResult::OutputFull => self.bytes.resize(2 * self.bytes.len(), 0),
            ReadRecordResult::OutputEndsFull => {
                self.ends.resize((2 * self.ends.len()).min(MAX_FIELDS + 1), 0)
            }
            ReadRecordResult::InputEmpty => {}
            ReadRecordResult::Record => self.complete = true,
            ReadRecordResult::End => return Ok((Progress::End, read)),
        }
        Ok((if self.complete { Progress::Row } else { Progress::Partial }, read))
    }

    /// Parses the next row of a whole text, and removes it from that. False if there is none.
    pub(in super::super) fn next_of(&mut self, text: &mut &[u8]) -> bool {
        while let Ok((progress, read)) = self.parse(text) {
            *text = &text[read..];
            if progress != Progress::Partial {
                return progress == Progress::Row;
            }
        }
        false
    }

    /// The cells of the current row.
    pub(in super::super) fn cells(&self) -> impl ExactSizeIterator<Item = &[u8]> + Clone {
        (0..self.count).map(|at| {
            let start = at.checked_sub(1).map_or(0, |before| self.ends[before]);
            &self.bytes[start..self.ends[at]]
        })
    }
}

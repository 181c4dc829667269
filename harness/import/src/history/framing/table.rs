//! Tables as spreadsheets, programs and the clients of databases write them.

use danso_vocab::codec::ReadError;

use super::comment;
use super::rows::{Progress, Rows};
use crate::history::source::Source;

/// Rows above the header, such as titles.
const MAX_TITLE_ROWS: usize = 30;
/// The delimiter of tables whose lines are split into words. No text contains it.
pub(in super::super) const NO_DELIMITER: u8 = 0;

/// The notation of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in super::super) struct Layout {
    pub(in super::super) delimiter: u8,
    /// The number of rows above the header.
    pub(in super::super) above: usize,
}

/// Passes each row that may be the header to `each`, for one delimiter after another.
pub(in super::super) fn candidates(bytes: &[u8], each: &mut dyn FnMut(Layout, &[&str])) {
    let named = bytes.strip_prefix(b"sep=").and_then(|rest| rest.first());
    for delimiter in named.into_iter().copied().chain(*b",;\t|") {
        let (mut rows, mut rest) = (Rows::new(delimiter), bytes);
        for above in 0..MAX_TITLE_ROWS {
            if !rows.next_of(&mut rest) {
                break;
            }
            if !is_decoration(&rows) {
                let cells =
                    rows.cells().map(|it| std::str::from_utf8(it).unwrap_or_default().trim());
                each(Layout { delimiter, above }, &cells.collect::<Vec<_>>());
            }
        }
    }
}

/// Whether a row is blank, a comment, a rule, or a count such as `(9 rows)`.
fn is_decoration(rows: &Rows) -> bool {
    let mut filled = rows.cells().map(<[u8]>::trim_ascii).filter(|cell| !cell.is_empty());
    let Some(first) = filled.next() else { return true };
    let is_rule = |cell: &[u8]| cell.iter().all(|byte| b"-+=: ".contains(byte));
    if filled.clone().next().is_some() {
        return is_rule(first) && filled.all(is_rule);
    }
    let text = String::from_utf8_lossy(first);
    let counted = text.trim_start_matches(|c: char| c == '(' || c.is_ascii_digit());
    comment(first)
        || is_rule(first)
        || text.starts_with("sep=")
        || text.chars().all(|c| ('\u{2500}'..='\u{257f}').contains(&c))
        || [" row)", " rows)", " row in set", " rows in set", " rows affected)"]
            .iter()
            .any(|words| counted.starts_with(words))
}

/// Whether line numbers, as `cat -n` and `grep -n` print them, would become part of the first column.
fn has_line_numbers(start: &[u8], delimiter: u8) -> bool {
    let number = |line: &[u8]| {
        let cell = line.split(|byte| *byte == delimiter).next()?.trim_ascii();
        let digits = cell.iter().position(|byte| b"\t: ".contains(byte))?;
        std::str::from_utf8(&cell[..digits]).ok()?.parse::<u64>().ok()
    };
    let lines = start.split(|byte| *byte == b'\n');
    let filled = lines.filter(|line| line.iter().any(|byte| !b"0123456789:\t\r ".contains(byte)));
    let numbers: Option<Vec<u64>> = filled.take(3).map(number).collect();
    // Where spaces separate the cells, the numbers are a column of their own.
    delimiter != NO_DELIMITER
        && numbers.is_some_and(|it| it.len() > 1 && it.is_sorted_by(|a, b| a < b))
}

/// The rows of a table that have content.
pub(in super::super) struct Table {
    /// The current row.
    pub(in super::super) rows: Rows,
    /// The number of titles that have not been skipped yet.
    titles: usize,
    header: Vec<Vec<u8>>,
}

impl Table {
    /// A table that begins with the bytes `start`.
    pub(in super::super) fn new(layout: Layout, start: &[u8]) -> Result<Table, ReadError> {
        if has_line_numbers(start, layout.delimiter) {
            return Err(error(1, "the lines of this table are numbered: remove the line numbers"));
        }
        Ok(Table { rows: Rows::new(layout.delimiter), titles: layout.above, header: Vec::new() })
    }

    /// Makes the current row the header, which concatenated files repeat.
    pub(in super::super) fn set_header(&mut self) {
        self.header = self.rows.cells().map(|cell| cell.trim_ascii().to_vec()).collect();
    }

    /// Reads the next row with content. Returns the line in which it begins.
    pub(in super::super) fn next(
        &mut self,
        source: &mut Source<'_>,
    ) -> Result<Option<usize>, ReadError> {
        while let Some(line) = next(source, &mut self.rows)? {
            let cells = self.rows.cells();
            let is_header = cells.len() == self.header.len()
                && cells.zip(&self.header).all(|(a, b)| a.trim_ascii().eq_ignore_ascii_case(b));
            if self.titles > 0 {
                self.titles -= 1;
            } else if !is_header && !is_decoration(&self.rows) {
                return Ok(Some(line));
            }
        }
        Ok(None)
    }
}

/// The text of a cell in this line.
pub(in super::super) fn text(cell: &[u8], line: usize) -> Result<&str, ReadError> {
    std::str::from_utf8(cell)
        .map_err(|_| error(line, "this is not UTF-8: export the table as CSV in UTF-8"))
}

/// The error for a row that does not fit the header.
pub(in super::super) fn wrong_length(line: usize, cells: usize, columns: usize) -> ReadError {
    let fix = "put cells that contain separators in quotes";
    error(line, format!("this row has {cells} cells, but the header has {columns}: {fix}"))
}

pub(in super::super) fn error(line: usize, message: impl Into<String>) -> ReadError {
    ReadError { line: line.max(1), column: 1, message: message.into() }
}

/// Reads the next row. Returns the line in which it begins.
pub(in super::super) fn next(
    source: &mut Source<'_>,
    rows: &mut Rows,
) -> Result<Option<usize>, ReadError> {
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

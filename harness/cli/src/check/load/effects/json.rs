//! Effects as JSON: rows or OTLP documents, one after another or in arrays.
//!
//! Values are delimited here by their brackets and then parsed one by one, because a parser for the
//! whole stream would round timestamps with fractions, and could not tell the line of a row.

use danso_checkers::saga::RecordedEffects;
use danso_vocab::codec::history::Decoded;
use danso_vocab::codec::{ReadError, json};

use super::{End, otlp};

/// The number of bytes in which the first element of an array is expected.
const LOOKAHEAD: usize = 4_096;

pub(super) fn read(
    input: &mut Decoded<'_>,
    effects: &mut RecordedEffects,
) -> Result<End, ReadError> {
    let (mut text, mut in_array) = (Vec::new(), false);
    // The values at the top level, and whether the last one was a row.
    let (mut documents, mut values, mut is_row) = (0, 0, false);
    loop {
        let rest = input.peek(LOOKAHEAD)?;
        let blanks = rest.len() - rest.trim_ascii_start().len();
        // A row may be an array too, but of cells.
        let has_rows = rest.strip_prefix(b"[").is_some_and(|inner| {
            matches!(inner.trim_ascii_start().first(), Some(b'{' | b'[' | b']') | None)
        });
        match rest.first().copied() {
            _ if blanks > 0 => input.consume(blanks),
            None if in_array => return Ok(End { torn: Some(here(input).0), ..End::default() }),
            None => return Ok(End { is_document: documents == 1 && !is_row, torn: None }),
            Some(b',') => input.consume(1),
            Some(b']') if in_array => {
                input.consume(1);
                (in_array, is_row, documents) = (false, false, documents + 1);
            }
            Some(b'[') if !in_array && has_rows => {
                input.consume(1);
                in_array = true;
            }
            Some(b'{' | b'[') => {
                let (line, column) = here(input);
                take_value(input, &mut text)?;
                is_row = !otlp::is_document(&text);
                let added = match is_row {
                    true => json::from_slice(&text).map(|row| effects.row(&row, line)),
                    false => otlp::spans(&text, |span| effects.span(span, line)),
                };
                match added {
                    Ok(added) => added.map_err(|message| ReadError { line, column, message })?,
                    Err(error) if error.is_eof() && values > 0 => {
                        return Ok(End { torn: Some(line), ..End::default() });
                    }
                    Err(error) => return Err(located(&error, line, column)),
                }
                (values, documents) = (values + 1, documents + usize::from(!in_array));
            }
            Some(_) => {
                let fix = "expected a row as a JSON object: remove the lines that are not JSON";
                return Err(input.error(fix.to_owned()));
            }
        }
    }
}

/// The line and column of the next byte.
fn here(input: &Decoded<'_>) -> (usize, usize) {
    let ReadError { line, column, .. } = input.error(String::new());
    (line, column)
}

/// Moves the next object or array to `text`; or the rest of the input, if it does not end.
fn take_value(input: &mut Decoded<'_>, text: &mut Vec<u8>) -> Result<(), ReadError> {
    let (mut depth, mut in_string, mut is_escaped) = (0_usize, false, false);
    text.clear();
    loop {
        let rest = input.peek(1)?;
        let end = rest.iter().position(|byte| {
            match byte {
                _ if is_escaped => is_escaped = false,
                b'\\' if in_string => is_escaped = true,
                b'"' => in_string = !in_string,
                _ if in_string => {}
                b'{' | b'[' => depth += 1,
                b'}' | b']' => depth -= 1,
                _ => {}
            }
            depth == 0
        });
        let taken = end.map_or(rest.len(), |end| end + 1);
        text.extend_from_slice(&rest[..taken]);
        input.consume(taken);
        if end.is_some() || taken == 0 {
            // A line break after a cut would be an error inside a string.
            text.truncate(text.trim_ascii_end().len());
            return Ok(());
        }
    }
}

/// The error in a value that begins at this line and column.
fn located(error: &serde_json::Error, line: usize, column: usize) -> ReadError {
    let text = error.to_string();
    let why = &text[..text.rfind(" at line ").unwrap_or(text.len())];
    let fix = if error.is_eof() { ": the file ends early; get the whole file" } else { "" };
    let column = if error.line() <= 1 { column - 1 + error.column() } else { error.column() };
    let line = line + error.line().saturating_sub(1);
    ReadError { line, column: column.max(1), message: format!("{why}{fix}") }
}

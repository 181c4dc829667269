//! Histories between tabs or spaces: Jepsen's `history.txt`, and `jepsen.log` around it.
//!
//! No crate reads these formats.

use danso_vocab::Value;
use danso_vocab::reading::Token;
use serde::Deserialize;

use super::comment::is_comment;
use super::intake::EventLoader;
use super::meaning::EventType;
use super::repair::Remark;
use super::row::{Field, Row};
use super::{Chunks, ParseError};
use crate::edn::{Edn, EdnError};

/// The loggers by which Jepsen prints operations: the second one since March 2026.
pub(super) const LOGGERS: [&str; 2] = ["jepsen.util", "jepsen.print"];

/// Reads lines of process, type, f, value and perhaps error.
pub(super) struct Lines {
    /// Whether they are among other lines, after one of [`LOGGERS`].
    log: bool,
    /// Whether the last event has an error, whose text may continue on further lines.
    in_error: bool,
}

impl Chunks for Lines {
    fn chunk<'a>(
        &mut self,
        bytes: &'a [u8],
        last: bool,
        row: &mut Row<'a>,
        intake: &mut EventLoader<'_>,
        _: &mut dyn FnMut() -> bool,
    ) -> Result<usize, ParseError> {
        let mut at = 0;
        loop {
            let rest = &bytes[at..];
            let (line, next) = match memchr::memchr(b'\n', rest) {
                Some(end) => (&rest[..end], at + end + 1),
                None if !last => return Ok(at),
                None if rest.trim_ascii().is_empty() => return Ok(bytes.len()),
                None => (rest, bytes.len()),
            };
            let whole = next > at + line.len();
            // A truncated number is a number too: whether an unterminated line is complete is
            // unknown.
            if !whole && intake.torn_tail() {
                return Err(ParseError { torn: Some(at), ..ParseError::at(at, "cut off") });
            }
            if self.line(line, at, row, intake)? && !whole {
                intake.remark(Remark::OpenLine, at);
            }
            at = next;
        }
    }
}

/// A line of `--logging-json`.
#[derive(Deserialize)]
struct Logged {
    logger_name: Option<String>,
    logger: Option<String>,
    #[serde(default)]
    message: String,
}

impl Lines {
    pub(super) fn new(log: bool) -> Self {
        Lines { log, in_error: false }
    }

    /// Whether the line was an operation.
    fn line<'a>(
        &mut self,
        line: &'a [u8],
        at: usize,
        row: &mut Row<'a>,
        intake: &mut EventLoader<'_>,
    ) -> Result<bool, ParseError> {
        if line.trim_ascii().is_empty() {
            return Ok(false);
        }
        if !self.log {
            if (self.in_error || is_comment(line)) && !resembles_event(line) {
                intake.remark(if self.in_error { Remark::ErrorLine } else { Remark::Comment }, at);
                return Ok(false);
            }
            let line = utf8(line).map_err(|fault| parse_error(fault, at))?;
            return match cells(line, row) {
                Ok(true) => {
                    self.in_error = row.get(Field::Error).is_some();
                    intake.take(row, at).map(|()| true).map_err(|r| r.within(at, &[]))
                }
                Ok(false) => {
                    let message = "a line is process, type, f and value: `0  :invoke  :read  nil`";
                    Err(ParseError::at(at, message))
                }
                Err(fault) => Err(parse_error(fault, at)),
            };
        }
        if line.starts_with(b"{") {
            let logged: Logged = match serde_json::from_slice(line) {
                Ok(logged) => logged,
                // Jepsen prints the test at the start of its log, a map over several lines.
                Err(error)
                    if error.is_data() || memchr::memmem::find(line, b"\"logger").is_none() =>
                {
                    intake.remark(Remark::OtherLine, at);
                    return Ok(false);
                }
                Err(error) => {
                    let message = format!("this line is not JSON: {error}");
                    return Err(ParseError::at(at, message));
                }
            };
            let mut row = Row::default();
            let logger = logged.logger_name.or(logged.logger);
            if !logger.as_deref().is_some_and(|name| LOGGERS.contains(&name))
                || !cells(&logged.message, &mut row).map_err(|f| parse_error(f, at))?
            {
                intake.remark(Remark::OtherLine, at);
                return Ok(false);
            }
            return intake.take(&row, at).map(|()| true).map_err(|r| r.within(at, &[]));
        }
        let end_of = |name: &&str| Some(memchr::memmem::find(line, name.as_bytes())? + name.len());
        let from = LOGGERS.iter().filter_map(end_of).min().unwrap_or(line.len());
        // The separator between the logger's name and the process: ` - `, `: ` or a space.
        let mut rest = &line[from..];
        if let Some(after) = rest.strip_prefix(b":") {
            rest = after;
        }
        rest = rest.trim_ascii_start();
        if let Some(after) = rest.strip_prefix(b"-") {
            rest = after;
        }
        let skipped = line.len() - rest.len();
        match utf8(rest).and_then(|rest| cells(rest, row)) {
            Ok(true) => intake.take(row, at).map(|()| true).map_err(|r| r.within(at, &[])),
            Ok(false) => {
                intake.remark(Remark::OtherLine, at);
                Ok(false)
            }
            Err(fault) => Err(parse_error(fault, at + skipped)),
        }
    }
}

/// Whether a line is an event, or a damaged one, which must not be taken for the text of an error.
fn resembles_event(line: &[u8]) -> bool {
    let mut words = line.split(u8::is_ascii_whitespace).filter(|word| !word.is_empty());
    let mut next = || std::str::from_utf8(words.next().unwrap_or_default()).unwrap_or_default();
    let (process, kind) = (next(), next());
    let is_process = process.parse::<i64>().is_ok() || process.trim_start_matches(':') == "nemesis";
    match EventType::read(kind) {
        // `200 OK` is the status of an HTTP response; an event has more words.
        Some(_) if !kind.starts_with(':') => is_process && !next().is_empty(),
        Some(_) => !is_comment(line),
        None => is_process && kind.starts_with(':'),
    }
}

fn parse_error(fault: EdnError, base: usize) -> ParseError {
    match fault {
        EdnError::Incomplete => ParseError::at(base, "this line is cut off"),
        EdnError::Wrong { at, message } => ParseError::at(base + at, message),
    }
}

fn utf8(line: &[u8]) -> Result<&str, EdnError> {
    std::str::from_utf8(line).map_err(|error| EdnError::Wrong {
        at: error.valid_up_to(),
        message: "this is not UTF-8: convert the file".to_owned(),
    })
}

/// Reads process, type, f, value and error. False if the line does not have this form.
fn cells<'a>(line: &'a str, row: &mut Row<'a>) -> Result<bool, EdnError> {
    row.clear();
    let mut edn = Edn::new(line, true);
    // Other messages may begin with any text.
    let mut head = |field| {
        let start = row.tokens.len();
        edn.form(&mut row.tokens).is_ok() && row.set(field, start)
    };
    if !head(Field::Process) || !head(Field::Type) {
        return Ok(false);
    }
    let process = matches!(row.tokens[0], Token::Int(_) | Token::Str("nemesis"));
    let Some(kind) = row.value(Field::Type).str().and_then(EventType::read) else {
        return Ok(false);
    };
    if !process {
        return Ok(false);
    }
    // The error may be printed in any notation.
    let free = matches!(kind, EventType::Fail | EventType::Info);
    for field in [Field::F, Field::Value, Field::Error] {
        let Ok(Some(byte)) = edn.blank() else {
            if field == Field::F || (field == Field::Value && !free) {
                return edn.wrong(edn.at, format!("this line ends before its {}", field.name()));
            }
            break;
        };
        let (start, at) = (row.tokens.len(), edn.at);
        let read = edn.form(&mut row.tokens);
        if read.is_err() && free && field != Field::F {
            row.tokens.truncate(start);
            let text = line.get(at..).unwrap_or_default().trim().to_owned();
            row.tokens.push(Token::Owned(Value::Str(text)));
            row.set(Field::Error, start);
            return Ok(true);
        }
        read?;
        row.set(field, start);
        // Old logs put the error where the value was: `:info :write :timed-out`.
        if free && field == Field::Value && byte == b':' {
            row.copy(Field::Value, Field::Error);
        }
    }
    match edn.blank() {
        Ok(Some(_)) if !free => edn.wrong(edn.at, "more than f, value and error stands here"),
        _ => Ok(true),
    }
}

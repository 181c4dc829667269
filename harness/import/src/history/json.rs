//! Histories of JSON objects: one per line, in an array, or one after the other.

mod ahead;
mod scan;
mod short;

use std::ops::Range;

use danso_vocab::Value;
use danso_vocab::codec::ReadError;
use danso_vocab::reading::{JsonError, Parsed, Parser, Token};

use super::comment::is_comment;
use super::intake::EventLoader;
use super::pipeline::MIN_PARALLEL_BYTES;
use super::repair::Remark;
use super::row::{Field, Row};
use super::source::Counted;
use super::{Chunks, ParseError};

/// Reads one object per line.
#[derive(Default)]
pub(super) struct Lines {
    counted: Counted,
}

impl Chunks for Lines {
    fn chunk<'a>(
        &mut self,
        bytes: &'a [u8],
        last: bool,
        row: &mut Row<'a>,
        intake: &mut EventLoader<'_>,
        idle: &mut dyn FnMut() -> bool,
    ) -> Result<usize, ParseError> {
        self.counted = Counted::default();
        if bytes.len() >= MIN_PARALLEL_BYTES {
            let end = memchr::memrchr(b'\n', bytes).map_or(0, |last| last + 1);
            if let Some(lines) = ahead::lines(&bytes[..end], row, intake, idle)? {
                self.counted = Counted { bytes: end, lines };
            }
        }
        let mut at = self.counted.bytes;
        // A character cut off at the end of a block is in a line that is passed again.
        let rest = &bytes[at..];
        let text = std::str::from_utf8(rest)
            .or_else(|error| std::str::from_utf8(&rest[..error.valid_up_to()]));
        let (start, text) = (at, text.ok());
        loop {
            let rest = &bytes[at..];
            if let Some((event, len)) = short::line(rest)
                && intake.take_short(&event)
            {
                at += len;
                continue;
            }
            let (line, next) = match memchr::memchr(b'\n', rest) {
                Some(end) => (&rest[..end], at + end + 1),
                None if !last => return Ok(at),
                None => (rest, bytes.len()),
            };
            let whole = next > at + line.len();
            if !line.trim_ascii().is_empty() {
                let torn = (!whole).then_some(at);
                let text = text.and_then(|text| text.get(at - start..at - start + line.len()));
                one(line, text, at, row, intake)
                    .map_err(|parse_error| ParseError { torn, ..parse_error })?;
            }
            if !whole {
                return Ok(next);
            }
            at = next;
        }
    }

    fn counted(&self) -> Counted {
        self.counted
    }
}

/// Reads objects in an array, or one after the other.
#[derive(Default)]
pub(super) struct Objects {
    /// Whether a list of cells may take the place of an object.
    pub(super) has_lists: bool,
    /// The number of arrays that have begun.
    pub(super) arrays: usize,
    array: bool,
    /// What must come next.
    next: Next,
}

#[derive(Clone, Copy, Default, PartialEq)]
enum Next {
    /// An object, or the array.
    #[default]
    Start,
    /// In an array, after an element.
    Comma,
    /// In an array, after a comma.
    Object,
}

/// What follows in a file of objects.
pub(super) enum Ahead {
    /// An object, at this position.
    Object(Range<usize>),
    /// No complete object. This many bytes are consumed.
    Rest(usize),
}

impl Objects {
    /// Finds the next object from `at` on.
    pub(super) fn next(
        &mut self,
        bytes: &[u8],
        mut at: usize,
        last: bool,
    ) -> Result<Ahead, ParseError> {
        let cut = |done, at, message: &str| ParseError {
            torn: Some(done),
            ..ParseError::at(at, message)
        };
        loop {
            let done = at;
            at += bytes[at..].iter().take_while(|b| b.is_ascii_whitespace()).count();
            let Some(byte) = bytes.get(at) else {
                if last && self.array {
                    return Err(cut(
                        done,
                        at,
                        "the input ends before `]`: it is cut off, or add it",
                    ));
                }
                return Ok(Ahead::Rest(at));
            };
            let is_list = self.has_lists
                && *byte == b'['
                && (self.array
                    || !matches!(bytes[at + 1..].trim_ascii_start(), [b'{' | b'[' | b']', ..]));
            match (if is_list { b'{' } else { *byte }, self.next) {
                (b'[', Next::Start) if !self.array => {
                    (self.array, self.arrays) = (true, self.arrays + 1)
                }
                // A comma after the last object, or after each line, is harmless.
                (b']', _) if self.array => (self.array, self.next) = (false, Next::Start),
                (b',', Next::Start) if !self.array => {}
                (b',', Next::Comma) => self.next = Next::Object,
                (b'{', Next::Start | Next::Object) => {
                    let Some(len) = extent(&bytes[at..]) else {
                        if last {
                            return Err(cut(done, at, "the input ends inside this: it is cut off"));
                        }
                        return Ok(Ahead::Rest(at));
                    };
                    self.next = if self.array { Next::Comma } else { Next::Start };
                    return Ok(Ahead::Object(at..at + len));
                }
                (_, Next::Comma) => return Err(ParseError::at(at, "`,` or `]` was expected here")),
                _ if self.has_lists => {
                    let fix = "expected a row as a JSON object: remove the lines that are not JSON";
                    return Err(ParseError::at(at, fix));
                }
                _ => {
                    let message =
                        "an operation was expected here: {\"process\":0,\"type\":\"ok\",…}";
                    return Err(ParseError::at(at, message));
                }
            }
            at += 1;
        }
    }
}

impl Chunks for Objects {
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
            match self.next(bytes, at, last)? {
                Ahead::Rest(done) => return Ok(done),
                Ahead::Object(place) => {
                    let object = &bytes[place.clone()];
                    one(object, std::str::from_utf8(object).ok(), place.start, row, intake)?;
                    at = place.end;
                }
            }
        }
    }
}

/// The length of the object at the start of these bytes; `None` if it does not end in them. For
/// invalid JSON, any length is acceptable.
pub(super) fn extent(bytes: &[u8]) -> Option<usize> {
    let (mut depth, mut at) = (0usize, 0);
    while let Some(byte) = bytes.get(at) {
        at += 1;
        match byte {
            b'{' | b'[' => depth += 1,
            b'}' | b']' => {
                depth = depth.saturating_sub(1);
                if depth == 0 {
                    return Some(at);
                }
            }
            b'"' => loop {
                at += memchr::memchr2(b'"', b'\\', &bytes[at..])? + 1;
                if bytes[at - 1] == b'"' {
                    break;
                }
                at += 1;
                if at > bytes.len() {
                    return None;
                }
            },
            _ => {}
        }
    }
    None
}

/// Reads one object, which begins at `at`; `text` if it is known to be text.
fn one<'a>(
    object: &'a [u8],
    text: Option<&'a str>,
    at: usize,
    row: &mut Row<'a>,
    intake: &mut EventLoader<'_>,
) -> Result<(), ParseError> {
    let fast = text.is_some_and(|text| scan::object(text, row));
    if !fast {
        if is_comment(object) {
            intake.remark(Remark::Comment, at);
            return Ok(());
        }
        *row = slow(object).map_err(|(within, message)| ParseError::at(at + within, message))?;
    }
    intake.take(row, at).map_err(|r| r.within(at, object))
}

/// Reads one object with the full JSON parser. An error has its offset in the object.
fn slow(object: &[u8]) -> Result<Row<'_>, (usize, String)> {
    let mut parser = Parser::with_quota(object, crate::quota::new());
    fields(&mut parser).map_err(|failure| match failure.explain(object) {
        Ok(error) => {
            let error = ReadError::json(&error);
            let lines = object.split_inclusive(|b| *b == b'\n');
            let before: usize = lines.take(error.line - 1).map(<[u8]>::len).sum();
            ((before + error.column - 1).min(object.len()), error.message)
        }
        Err(message) => (parser.at.min(object.len()), message),
    })
}

fn fields<'a>(parser: &mut Parser<'a>) -> Parsed<Row<'a>> {
    if parser.peek() != Some(b'{') {
        let message = r#"an event was expected here: {"process":0,"type":"invoke","f":"read"}"#;
        return Err(JsonError::Other(message.to_owned()));
    }
    let mut row = Row::default();
    parser.entries(|parser, name| {
        let field = Field::from_name(name.as_bytes());
        // Logs have messages in any encoding.
        parser.is_lossy = field.is_none();
        let token = match (field, parser.peek()) {
            // The notation of a timestamp says something about its unit.
            (Some(Field::Time), Some(b'-' | b'0'..=b'9')) => {
                let text = parser.number()?;
                text.parse().map_or(Token::Str(text), Token::Int)
            }
            _ => match parser.value()? {
                Value::Int(int) => Token::Int(int),
                other => Token::Owned(other),
            },
        };
        let Some(field) = field else {
            row.tokens.extend([Token::Owned(name.into_owned().into()), token]);
            row.add_other(row.tokens.len() - 2);
            return Ok(());
        };
        row.tokens.push(token);
        if !row.set(field, row.tokens.len() - 1) {
            return Err(JsonError::Other(format!("`{name}` is here twice")));
        }
        Ok(())
    })?;
    parser.end().map(|()| row)
}

#[cfg(test)]
mod tests;

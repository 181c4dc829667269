//! [`Text`]: the input of the JSON parser, which tracks the line that the parser has reached.

use std::cell::Cell;
use std::io::{self, Read};

use danso_import::history::Decoded;
use danso_vocab::codec::ReadError;

/// The number of bytes that are copied from the input at a time.
const BLOCK: usize = 16 << 10;
/// The number of bytes in which the first key of an object is expected.
const LOOKAHEAD: usize = 64;

/// A line and a column, from 1.
#[derive(Clone, Copy)]
pub(super) struct Position {
    pub(super) line: usize,
    pub(super) column: usize,
}

impl Position {
    pub(super) const START: Position = Position { line: 1, column: 1 };

    pub(super) fn previous(self) -> Position {
        Position { column: self.column - 1, ..self }
    }

    pub(super) fn error(self, message: impl Into<String>) -> ReadError {
        ReadError { line: self.line, column: self.column.max(1), message: message.into() }
    }

    /// The error in a document that begins here.
    pub(super) fn syntax_error(self, error: &serde_json::Error) -> ReadError {
        let (text, line, column) = (error.to_string(), error.line(), error.column());
        let why = text.strip_suffix(&format!(" at line {line} column {column}")).unwrap_or(&text);
        let column = if line <= 1 { self.column - 1 + column } else { column };
        Position { line: self.line + line.saturating_sub(1), column }.error(why)
    }
}

pub(super) struct Text<'a, 'r> {
    input: &'a mut Decoded<'r>,
    /// A copy of the first bytes of the input, and how many of them have been read.
    block: Vec<u8>,
    used: usize,
    /// That of the next byte.
    position: &'a Cell<Position>,
    /// Why the input could not be read.
    pub(super) failure: Option<ReadError>,
}

impl<'a, 'r> Text<'a, 'r> {
    pub(super) fn new(input: &'a mut Decoded<'r>, position: &'a Cell<Position>) -> Self {
        Text { input, block: Vec::new(), used: 0, position, failure: None }
    }

    #[cold]
    fn fill(&mut self) -> Result<(), ReadError> {
        self.input.consume(std::mem::take(&mut self.used));
        self.block.clear();
        let rest = self.input.peek(LOOKAHEAD)?;
        self.block.extend_from_slice(&rest[..rest.len().min(BLOCK)]);
        Ok(())
    }

    #[inline]
    fn advance(&mut self, byte: u8) {
        let Position { line, column } = self.position.get();
        self.used += 1;
        self.position.set(match byte {
            b'\n' => Position { line: line + 1, column: 1 },
            _ => Position { line, column: column + 1 },
        });
    }

    /// Skips bytes, and returns the next one.
    pub(super) fn skip_while(&mut self, skip: fn(u8) -> bool) -> Result<Option<u8>, ReadError> {
        loop {
            if self.used == self.block.len() {
                self.fill()?;
            }
            match self.block.get(self.used).copied() {
                Some(byte) if skip(byte) => self.advance(byte),
                next => return Ok(next),
            }
        }
    }

    /// Whether a JSON object, or an array of them, begins here.
    pub(super) fn is_at_object(&mut self) -> Result<bool, ReadError> {
        if self.block.len() - self.used < LOOKAHEAD {
            self.fill()?;
        }
        let mut rest = self.block[self.used..].iter().filter(|byte| !byte.is_ascii_whitespace());
        let start = (rest.next(), rest.next());
        Ok(matches!(start, (Some(b'{'), Some(b'"') | None) | (Some(b'['), Some(b'{'))))
    }
}

impl Read for Text<'_, '_> {
    #[inline]
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.used == self.block.len()
            && let Err(error) = self.fill()
        {
            self.failure.get_or_insert(error);
            return Err(io::ErrorKind::InvalidData.into());
        }
        let ([first, ..], Some(&byte)) = (buffer, self.block.get(self.used)) else { return Ok(0) };
        *first = byte;
        self.advance(byte);
        Ok(1)
    }
}

//! [`Body`]: reads the fields of a message as its bytes arrive.
//!
//! It uses no crate, because `kafka-protocol` needs whole messages in memory, and the reply to a
//! fetch can have 50 MB.

use super::apis::{Api, Field};
use super::summary::{Meaning, Summary};
use super::topics::TopicNames;
use crate::protocol::Stop;
use crate::values;

/// The maximum size of a varint of 32 bits.
const MAX_VARINT: usize = 5;

/// A part of a message that has not been read yet.
#[derive(Clone, Copy, Debug)]
enum Next {
    Fields(&'static [Field]),
    /// This many structures.
    Elements(usize, &'static [Field]),
    /// This many tagged fields. The meaning is that of tag 1.
    Tags(usize, Meaning),
    Bytes(usize, Meaning),
    /// A number of this size, or a varint in flexible versions.
    Number(usize, Number),
}

/// What a number is.
#[derive(Clone, Copy, Debug)]
enum Number {
    /// A length, in units of this many bytes.
    Length(usize, Meaning),
    Elements(&'static [Field]),
    Tags(Meaning),
    Tag(Meaning),
    TagLength(Meaning),
}

#[derive(Debug)]
pub(super) struct Body {
    version: u8,
    is_flexible: bool,
    /// The next part is last. The layout limits the depth, whatever the bytes are.
    stack: Vec<Next>,
    /// The start of the current field.
    buffer: Vec<u8>,
    summary: Summary,
}

impl Body {
    /// Reads `fields` after `skipped` bytes and the tags of the header, and ignores the rest.
    pub(super) fn new(api: &Api, version: u8, fields: &'static [Field], skipped: usize) -> Body {
        let (is_flexible, mut stack) = (version >= api.flexible, Vec::new());
        if version <= api.latest && !fields.is_empty() {
            let tags = Next::Fields(&[Field::Tags(Meaning::None)]);
            stack.extend([Next::Fields(fields), tags, Next::Bytes(skipped, Meaning::None)]);
        }
        Body { version, is_flexible, stack, buffer: Vec::new(), summary: Summary::default() }
    }

    pub(super) fn feed(&mut self, mut bytes: &[u8], names: &TopicNames) -> Result<(), Stop> {
        while let Some(next) = self.stack.pop() {
            match next {
                Next::Fields([]) | Next::Elements(0, _) | Next::Tags(0, _) => {}
                Next::Fields([field, rest @ ..]) => {
                    self.stack.push(Next::Fields(rest));
                    self.stack.extend(self.start(*field));
                }
                Next::Elements(count, fields) => self.stack.extend([
                    Next::Elements(count - 1, fields),
                    Next::Fields(&[Field::Tags(Meaning::None)]),
                    Next::Fields(fields),
                ]),
                Next::Tags(count, meaning) => {
                    self.stack.push(Next::Tags(count - 1, meaning));
                    self.stack.push(Next::Number(0, Number::Tag(meaning)));
                }
                Next::Bytes(0, meaning) => {
                    self.summary.add(meaning, &self.buffer, names);
                    self.buffer.clear();
                }
                Next::Bytes(..) | Next::Number(..) if bytes.is_empty() => {
                    self.stack.push(next);
                    break;
                }
                Next::Bytes(left, meaning) => {
                    let taken = values::first(bytes, left);
                    values::extend(&mut self.buffer, taken, meaning.kept());
                    self.stack.push(Next::Bytes(left - taken.len(), meaning));
                    bytes = &bytes[taken.len()..];
                }
                Next::Number(size, number) => {
                    let value = self.number(size, bytes[0])?;
                    self.stack.push(value.map_or(next, |value| self.after(number, value)));
                    bytes = &bytes[1..];
                }
            }
        }
        Ok(())
    }

    /// Fails if the message has ended before its fields.
    pub(super) fn finish(self) -> Result<Summary, Stop> {
        if self.stack.is_empty() { Ok(self.summary) } else { Err(Stop::Lost) }
    }

    /// `None` if this version lacks the field.
    fn start(&self, field: Field) -> Option<Next> {
        let within = |first, last, fields| {
            (first..=last).contains(&self.version).then_some(Next::Fields(fields))
        };
        Some(match field {
            Field::Since(first, fields) => within(first, u8::MAX, fields)?,
            Field::Between(first, last, fields) => within(first, last, fields)?,
            Field::Skip(size) => Next::Bytes(size, Meaning::None),
            Field::Fixed(size, meaning) => Next::Bytes(size, meaning),
            Field::Text(meaning) => Next::Number(2, Number::Length(1, meaning)),
            Field::Topic(first) if self.version >= first => Next::Bytes(16, Meaning::TopicId),
            Field::Topic(_) => Next::Number(2, Number::Length(1, Meaning::TopicName)),
            Field::Records => Next::Number(4, Number::Length(1, Meaning::Records)),
            Field::Integers(size) => Next::Number(4, Number::Length(size, Meaning::None)),
            Field::Array(fields) => Next::Number(4, Number::Elements(fields)),
            Field::Tags(meaning) if self.is_flexible => Next::Number(0, Number::Tags(meaning)),
            Field::Tags(_) => return None,
        })
    }

    /// Adds a byte to a number, and returns that if it is complete. Null, which is -1, becomes 0.
    fn number(&mut self, size: usize, byte: u8) -> Result<Option<usize>, Stop> {
        self.buffer.push(byte);
        let bytes = self.buffer.iter().map(|byte| usize::from(*byte));
        let value = match self.is_flexible {
            true if byte < 0x80 => bytes.rfold(0, |sum, byte| (sum << 7) | (byte & 0x7f)),
            true if self.buffer.len() < MAX_VARINT => return Ok(None),
            true => return Err(Stop::Lost),
            false if self.buffer.len() < size => return Ok(None),
            false if self.buffer[0] >= 0x80 => 0,
            false => bytes.fold(0, |sum, byte| (sum << 8) | byte),
        };
        self.buffer.clear();
        Ok(Some(value))
    }

    fn after(&self, number: Number, value: usize) -> Next {
        // Flexible versions add one to a length, so that zero means null.
        let length = value.saturating_sub(self.is_flexible.into());
        match number {
            Number::Length(unit, meaning) => Next::Bytes(length.saturating_mul(unit), meaning),
            Number::Elements(fields) => Next::Elements(length, fields),
            Number::Tags(meaning) => Next::Tags(value, meaning),
            Number::Tag(meaning) if value == 1 => Next::Number(0, Number::TagLength(meaning)),
            Number::Tag(_) => Next::Number(0, Number::TagLength(Meaning::None)),
            Number::TagLength(meaning) => Next::Bytes(value, meaning),
        }
    }
}

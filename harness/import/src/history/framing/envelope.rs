//! Rows inside an object, as in `{"test": "a", "operations": [...]}`. The array is read row by
//! row, so its length is not limited.
//!
//! serde_json is not used for the enclosing object, because errors in rows must name their line
//! in the file.

use danso_vocab::codec::ReadError;

use super::FrameError;
use crate::history::json::extent;
use crate::history::source::Source;

/// Objects that are nested more deeply are not searched.
const MAX_DEPTH: usize = 4;

/// A test of the path of a field, and of the bytes from its value on.
type FieldTest<'t> = dyn Fn(&str, &[u8]) -> bool + 't;

/// What a field of an envelope contains.
pub(in super::super) enum Part<F> {
    Rows,
    /// An object that may contain rows.
    Object(F),
    Other,
}

/// Decides which fields have rows, and reads those.
pub(in super::super) trait Contents {
    /// Identifies a field.
    type Field: Copy;

    /// `value` has the first bytes of the value. `may_enter` says that this is an object, and not
    /// nested too deeply.
    fn field(
        &mut self,
        parent: Self::Field,
        name: &str,
        value: &[u8],
        may_enter: bool,
    ) -> Result<Part<Self::Field>, String>;

    /// Reads one row, which begins in this line. An error contains the position in it.
    fn row(&mut self, bytes: &[u8], line: usize) -> Result<(), (usize, String)>;
}

/// The length of the JSON value that these bytes begin with; `None` if it does not end in them.
fn length(bytes: &[u8]) -> Option<usize> {
    match bytes.first()? {
        b'{' | b'[' => extent(bytes),
        b'"' => {
            let mut at = 1;
            loop {
                at += memchr::memchr2(b'"', b'\\', bytes.get(at..)?)? + 1;
                if bytes[at - 1] == b'"' {
                    return Some(at);
                }
                at += 1;
            }
        }
        _ => bytes.iter().position(|byte| b",]}".contains(byte) || byte.is_ascii_whitespace()),
    }
}

/// Whether bytes begin with an object that has such a field, directly or not.
pub(in super::super) fn has_field(bytes: &[u8], is_wanted: &FieldTest<'_>) -> bool {
    search(bytes, "", 0, is_wanted) == Some(true)
}

fn search(object: &[u8], path: &str, depth: usize, is_wanted: &FieldTest<'_>) -> Option<bool> {
    let mut rest = object.strip_prefix(b"{")?.trim_ascii_start();
    loop {
        let (name, after) = rest.split_at(length(rest).filter(|_| rest.starts_with(b"\""))?);
        let path = format!("{path}{}", String::from_utf8_lossy(&name[1..name.len() - 1]));
        rest = after.trim_ascii_start().strip_prefix(b":")?.trim_ascii_start();
        if is_wanted(&path, rest)
            || depth < MAX_DEPTH
                && search(rest, &format!("{path}."), depth + 1, is_wanted) == Some(true)
        {
            return Some(true);
        }
        rest = rest[length(rest)?..].trim_ascii_start().strip_prefix(b",")?.trim_ascii_start();
    }
}

/// The next byte that is not white space.
pub(in super::super) fn next_byte(source: &mut Source<'_>) -> Result<Option<u8>, ReadError> {
    loop {
        source.fill_to(1)?;
        let rest = source.rest();
        match rest.len() - rest.trim_ascii_start().len() {
            0 => return Ok(rest.first().copied()),
            blank => source.consume(blank),
        }
    }
}

/// Reads one envelope.
pub(in super::super) fn read<C: Contents>(
    source: &mut Source<'_>,
    contents: &mut C,
    top: C::Field,
) -> Result<(), FrameError> {
    Envelope { source, contents }.object(top, 0)
}

struct Envelope<'e, 's, C> {
    source: &'e mut Source<'s>,
    contents: &'e mut C,
}

impl<C: Contents> Envelope<'_, '_, C> {
    /// Consumes the next byte if it is this one.
    fn accept(&mut self, byte: u8) -> Result<bool, FrameError> {
        let found = next_byte(self.source)?.ok_or_else(|| self.cut())? == byte;
        self.source.consume(usize::from(found));
        Ok(found)
    }

    fn expect(&mut self, byte: u8) -> Result<(), FrameError> {
        match self.accept(byte)? {
            true => Ok(()),
            false => Err(self
                .source
                .error(0, format!("`{}` was expected here", char::from(byte)))
                .into()),
        }
    }

    fn cut(&self) -> FrameError {
        FrameError::Cut(
            self.source.error(0, "the input ends inside this: it is cut off".to_owned()),
        )
    }

    /// Makes the next value available, and returns its length.
    fn value(&mut self) -> Result<usize, FrameError> {
        loop {
            match length(self.source.rest()) {
                Some(0) => {
                    return Err(self
                        .source
                        .error(0, "a value was expected here".to_owned())
                        .into());
                }
                Some(length) => return Ok(length),
                None if self.source.ended() => return Err(self.cut()),
                None => self.source.fill_to(2 * self.source.rest().len() + 1)?,
            }
        }
    }

    /// Reads what is between two brackets. A comma after the last part is harmless.
    fn parts(
        &mut self,
        [open, close]: [u8; 2],
        mut part: impl FnMut(&mut Self) -> Result<(), FrameError>,
    ) -> Result<(), FrameError> {
        self.expect(open)?;
        while !self.accept(close)? {
            part(self)?;
            if !self.accept(b',')? {
                return self.expect(close);
            }
        }
        Ok(())
    }

    fn object(&mut self, parent: C::Field, depth: usize) -> Result<(), FrameError> {
        self.parts(*b"{}", |envelope| {
            let length = envelope.value()?;
            let name = serde_json::from_slice::<String>(&envelope.source.rest()[..length]);
            let name = name.map_err(|_| {
                envelope.source.error(0, "a name in quotes was expected here".to_owned())
            })?;
            envelope.source.consume(length);
            envelope.expect(b':')?;
            next_byte(envelope.source)?;
            envelope.field(parent, &name, depth)
        })
    }

    fn field(&mut self, parent: C::Field, name: &str, depth: usize) -> Result<(), FrameError> {
        let value = self.source.peek()?;
        let may_enter = value.starts_with(b"{") && depth < MAX_DEPTH;
        let part = self.contents.field(parent, name, value, may_enter);
        match part.map_err(|message| self.source.error(0, message))? {
            Part::Rows => self.rows(),
            Part::Object(field) => self.object(field, depth + 1),
            Part::Other => self.value().map(|length| self.source.consume(length)),
        }
    }

    fn rows(&mut self) -> Result<(), FrameError> {
        self.parts(*b"[]", |envelope| {
            let length = envelope.value()?;
            let (bytes, line) = (&envelope.source.rest()[..length], envelope.source.line(0));
            envelope
                .contents
                .row(bytes, line)
                .map_err(|(at, message)| envelope.source.error(at, message))?;
            envelope.source.consume(length);
            Ok(())
        })
    }
}

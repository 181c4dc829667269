//! [`Document`]: reads the fields of BSON.
//!
//! It uses no crate, because it must accept a truncated document.

use std::fmt::Write;

use crate::values;

/// Deeper values are not collected.
const MAX_DEPTH: usize = 16;

/// The unread fields of a document or an array.
#[derive(Clone, Debug, Default)]
pub(super) struct Document<'a>(&'a [u8]);

#[derive(Debug)]
pub(super) enum Value<'a> {
    Text(&'a [u8]),
    /// A fraction is cut off.
    Number(i64),
    Document(Document<'a>),
    ObjectId(&'a [u8]),
    Other(&'a [u8]),
}

/// The length at the start of `bytes`.
pub(super) fn length(bytes: &[u8]) -> Option<usize> {
    usize::try_from(i32::from_le_bytes(*bytes.first_chunk()?)).ok()
}

/// Removes `length` bytes, or all of them.
pub(super) fn take<'a>(bytes: &mut &'a [u8], length: usize) -> &'a [u8] {
    bytes.split_off(..length.min(bytes.len())).unwrap_or_default()
}

/// Removes a part that starts with its whole length, and returns what follows the length.
pub(super) fn take_sized<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    take(bytes, length(bytes)?).get(4..)
}

/// Removes a string that ends with a zero.
pub(super) fn take_string<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    take(bytes, memchr::memchr(0, bytes)? + 1).strip_suffix(&[0])
}

impl<'a> Document<'a> {
    /// Removes a document from the start of `bytes`.
    pub(super) fn read(bytes: &mut &'a [u8]) -> Option<Document<'a>> {
        take_sized(bytes).map(Document)
    }

    /// The value at a path such as `writeErrors.0.code`.
    pub(super) fn get(&self, path: &str) -> Option<Value<'a>> {
        path.split('.').try_fold(Value::Document(self.clone()), |value, wanted| {
            let Value::Document(mut fields) = value else { return None };
            fields.find_map(|(key, value)| (key == wanted.as_bytes()).then_some(value))
        })
    }

    pub(super) fn number(&self, path: &str) -> Option<i64> {
        if let Value::Number(number) = self.get(path)? { Some(number) } else { None }
    }
}

impl<'a> Iterator for Document<'a> {
    type Item = (&'a [u8], Value<'a>);

    fn next(&mut self) -> Option<Self::Item> {
        let rest = &mut self.0;
        let (kind, key) = (*rest.split_off_first()?, take_string(rest)?);
        let value = match kind {
            0x01 => Value::Number(f64::from_le_bytes(take(rest, 8).try_into().ok()?) as i64),
            0x10 => Value::Number(i32::from_le_bytes(take(rest, 4).try_into().ok()?).into()),
            0x12 => Value::Number(i64::from_le_bytes(take(rest, 8).try_into().ok()?)),
            0x02 | 0x0d | 0x0e => {
                let text = take(rest, 4 + length(rest)?).get(4..)?;
                Value::Text(text.strip_suffix(&[0]).unwrap_or(text))
            }
            0x03 | 0x04 => Value::Document(Document::read(rest)?),
            0x07 => Value::ObjectId(take(rest, 12)),
            // A regular expression and its options.
            0x0b => Value::Other(take_string(rest).and(take_string(rest))?),
            _ => Value::Other(take(rest, other_length(kind, rest)?)),
        };
        Some((key, value))
    }
}

/// The length of a value that is not interpreted.
fn other_length(kind: u8, bytes: &[u8]) -> Option<usize> {
    Some(match kind {
        0x06 | 0x0a | 0x7f | 0xff => 0, // undefined, null, max key, min key
        0x08 => 1,                      // boolean
        0x09 | 0x11 => 8,               // date, timestamp
        0x13 => 16,                     // decimal
        0x05 => 5 + length(bytes)?,     // binary
        0x0c => 16 + length(bytes)?,    // DBPointer
        0x0f => length(bytes)?,         // code with scope
        _ => return None,
    })
}

impl Value<'_> {
    /// Appends its strings, numbers and ids. `depth` is the number of documents around it.
    pub(super) fn push_to(self, out: &mut Vec<u8>, depth: usize) {
        match self {
            Value::Text(text) => values::push(out, text),
            Value::Number(number) => values::push(out, number.to_string().as_bytes()),
            Value::ObjectId(id) => {
                let mut text = String::new();
                let _ = id.iter().try_for_each(|byte| write!(text, "{byte:02x}"));
                values::push(out, text.as_bytes());
            }
            Value::Document(fields) if depth < MAX_DEPTH => {
                fields.for_each(|(_, value)| value.push_to(out, depth + 1));
            }
            Value::Document(_) | Value::Other(_) => {}
        }
    }
}

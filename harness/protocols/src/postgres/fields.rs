//! [`Fields`]: reads the body of a message, which may be truncated.

use crate::values::{self, MAX_VALUES};

/// The unread part of a body. Fields after its end are empty.
#[derive(Debug)]
pub(super) struct Fields<'a>(pub(super) &'a [u8]);

impl<'a> Fields<'a> {
    pub(super) fn take(&mut self, length: usize) -> &'a [u8] {
        let (taken, rest) = self.0.split_at(length.min(self.0.len()));
        self.0 = rest;
        taken
    }

    /// The bytes before the next zero, and whether there was one.
    pub(super) fn text(&mut self) -> (&'a [u8], bool) {
        let text = self.take(memchr::memchr(0, self.0).unwrap_or(usize::MAX));
        (text, !self.take(1).is_empty())
    }

    pub(super) fn string(&mut self) -> &'a [u8] {
        self.text().0
    }

    pub(super) fn count(&mut self) -> usize {
        self.take(2).try_into().map_or(0, |bytes| usize::from(u16::from_be_bytes(bytes)))
    }

    /// Appends the parameters of a `Bind`, from its format codes on.
    pub(super) fn push_parameters(&mut self, out: &mut Vec<u8>) {
        let count = self.count();
        let formats = self.take(2 * count);
        self.push_values(out, |at| {
            formats.get(if count == 1 { 1 } else { 2 * at + 1 }) == Some(&1)
        });
    }

    /// Appends the columns of a `DataRow`. It has no format codes, so their bytes decide.
    pub(super) fn push_columns(&mut self, out: &mut Vec<u8>) {
        self.push_values(out, |_| false);
    }

    fn push_values(&mut self, out: &mut Vec<u8>, is_binary: impl Fn(usize) -> bool) {
        for at in 0..self.count() {
            let Ok(length) = self.take(4).try_into().map(i32::from_be_bytes) else { return };
            if out.len() >= MAX_VALUES {
                return;
            }
            let value = self.take(usize::try_from(length).unwrap_or(0));
            let is_text = std::str::from_utf8(value).is_ok()
                && value.iter().all(|byte| *byte >= b' ' || byte.is_ascii_whitespace());
            let decoded = if is_binary(at) || !is_text { decode(value) } else { None };
            // The type is unknown, and a short string in binary format may also be a number.
            if is_text || decoded.is_none() {
                values::push(out, value);
            }
            values::push(out, decoded.unwrap_or_default().as_bytes());
        }
    }
}

/// The text of a binary integer or UUID.
fn decode(value: &[u8]) -> Option<String> {
    Some(match value.len() {
        2 => i16::from_be_bytes(value.try_into().ok()?).to_string(),
        4 => i32::from_be_bytes(value.try_into().ok()?).to_string(),
        8 => i64::from_be_bytes(value.try_into().ok()?).to_string(),
        16 if !value.is_ascii() => {
            let mut text = format!("{:032x}", u128::from_be_bytes(value.try_into().ok()?));
            [20, 16, 12, 8].into_iter().for_each(|at| text.insert(at, '-'));
            text
        }
        _ => return None,
    })
}

//! [`Reader`]: finds the values of RESP2 and RESP3 in one direction, and keeps their first strings.
//!
//! It uses no crate, because those for RESP need the whole of a value in memory.

use crate::protocol::Stop;
use crate::values::{self, MAX_VALUES};

/// The number of bytes that are kept of one string. Others follow a long script, for example.
const MAX_PART: usize = MAX_VALUES / 2;
/// The number of bytes that are kept of all strings.
const MAX_TEXT: usize = MAX_VALUES + MAX_PART;
const MAX_PARTS: usize = 256;

/// A command, a reply or a push.
#[derive(Debug, Default)]
pub(super) struct Message {
    /// The first byte of its outermost value; `_` for every form of nil.
    pub(super) kind: u8,
    /// Whether that value is nil, or an array or a map without elements.
    pub(super) is_empty: bool,
    text: Vec<u8>,
    /// For each string or number at any depth: where it starts in `text`, and its whole length.
    parts: Vec<(usize, usize)>,
}

impl Message {
    /// The start of a string or number, which is empty if there are fewer.
    pub(super) fn part(&self, at: usize) -> &[u8] {
        let start = |at: usize| self.parts.get(at).map_or(self.text.len(), |(start, _)| *start);
        &self.text[start(at)..start(at.saturating_add(1))]
    }

    pub(super) fn length_of(&self, at: usize) -> usize {
        self.parts.get(at).map_or(0, |(_, length)| *length)
    }

    pub(super) fn parts(&self) -> impl Iterator<Item = &[u8]> {
        (0..self.parts.len()).map(|at| self.part(at))
    }
}

#[derive(Debug, Default)]
pub(super) struct Reader {
    message: Message,
    /// The start of an incomplete line.
    line: Vec<u8>,
    /// The bytes until the end of the current string, including its line break.
    left: usize,
    /// The number of its bytes that are still to be kept.
    room: usize,
    /// The number of values that the open arrays and maps lack. Their sum suffices to find the end.
    missing: usize,
    /// The number of values that belong to an attribute before the message.
    ignored: usize,
    is_complete: bool,
}

impl Reader {
    /// Consumes a line or part of a string, and returns the message that this completes.
    pub(super) fn next(&mut self, bytes: &[u8]) -> Result<(usize, Option<&Message>), Stop> {
        if std::mem::take(&mut self.is_complete) {
            self.message.kind = 0;
            self.message.text.clear();
            self.message.parts.clear();
        }
        let used = if self.left > 0 { self.string(bytes) } else { self.line(bytes)? };
        self.is_complete = self.left == 0 && self.missing == 0 && self.line.is_empty();
        Ok((used, self.is_complete.then_some(&self.message)))
    }

    fn string(&mut self, bytes: &[u8]) -> usize {
        let bytes = values::first(bytes, self.left);
        let kept = values::first(bytes, self.room);
        values::extend(&mut self.message.text, kept, MAX_TEXT);
        self.room -= kept.len();
        self.left -= bytes.len();
        bytes.len()
    }

    fn line(&mut self, bytes: &[u8]) -> Result<usize, Stop> {
        let end = memchr::memchr(b'\n', bytes);
        values::extend(&mut self.line, &bytes[..end.unwrap_or(bytes.len())], MAX_PART);
        if !self.line.first().is_some_and(|kind| b"+-:$*_,#!=(%~>|".contains(kind)) {
            return Err(Stop::Lost);
        }
        let Some(end) = end else { return Ok(bytes.len()) };
        let mut line = std::mem::take(&mut self.line);
        self.value(line[0], line[1..].trim_ascii_end()).ok_or(Stop::Lost)?;
        line.clear();
        self.line = line;
        Ok(end + 1)
    }

    fn value(&mut self, kind: u8, rest: &[u8]) -> Option<()> {
        let kind = if matches!(kind, b'$' | b'*') && rest == b"-1" { b'_' } else { kind };
        let number = || std::str::from_utf8(rest).ok()?.parse::<usize>().ok();
        let children = match kind {
            b'*' | b'~' | b'>' => number()?,
            b'%' | b'|' => number()?.checked_mul(2)?,
            _ => 0,
        };
        // An attribute precedes a value and does not replace it.
        let added = children.checked_add(usize::from(kind == b'|'))?;
        self.missing = self.missing.saturating_sub(1).checked_add(added)?;
        let is_ignored = self.ignored > 0;
        if is_ignored {
            self.ignored = (self.ignored - 1).checked_add(added)?;
        } else if kind == b'|' {
            self.ignored = children;
        } else if self.message.kind == 0 {
            self.message.kind = kind;
            self.message.is_empty = children == 0 && b"_*~%".contains(&kind);
        }
        let (text, length) = match kind {
            b'$' | b'!' | b'=' => {
                self.left = number()?.checked_add(2)?;
                (&[][..], self.left - 2)
            }
            b'+' | b'-' | b':' | b',' | b'(' | b'#' => (rest, rest.len()),
            _ => return Some(()),
        };
        self.room = 0;
        if !is_ignored && self.message.parts.len() < MAX_PARTS {
            self.message.parts.push((self.message.text.len(), length));
            values::extend(&mut self.message.text, text, MAX_TEXT);
            self.room = length.min(MAX_PART);
        }
        Some(())
    }
}

//! [`Frames`]: finds the messages in one direction, and keeps the start of those that are needed.
//!
//! It uses no crate, because `postgres-protocol` parses only replies, and only complete ones.

use crate::protocol::Stop;
use crate::values;

/// The tag that is reported for the first messages of a client, which have none.
pub(super) const UNTAGGED: u8 = 0;

#[derive(Debug, Default)]
pub(super) struct Frames {
    header: [u8; 5],
    filled: usize,
    left: usize,
    body: Vec<u8>,
}

#[derive(Debug)]
pub(super) struct Message {
    pub(super) tag: u8,
    /// The start of its body.
    pub(super) body: Vec<u8>,
}

impl Frames {
    /// Makes the next message one without a tag.
    pub(super) fn expect_untagged(&mut self) {
        (self.header[0], self.filled) = (UNTAGGED, 1);
    }

    /// Consumes bytes up to the end of a message. `kept` gives the number of bytes to keep for a
    /// tag, or `None` if the tag is invalid.
    pub(super) fn next(
        &mut self,
        bytes: &[u8],
        kept: impl Fn(u8) -> Option<usize>,
    ) -> Result<(usize, Option<Message>), Stop> {
        let (header, rest) = bytes.split_at((self.header.len() - self.filled).min(bytes.len()));
        self.header[self.filled..][..header.len()].copy_from_slice(header);
        self.filled += header.len();
        if self.filled < self.header.len() {
            return Ok((header.len(), None));
        }
        let [tag, length @ ..] = self.header;
        if !header.is_empty() {
            let length = usize::try_from(i32::from_be_bytes(length)).ok();
            self.left = length.and_then(|length| length.checked_sub(4)).ok_or(Stop::Lost)?;
        }
        let body = values::first(rest, self.left);
        values::extend(&mut self.body, body, kept(tag).ok_or(Stop::Lost)?);
        self.left -= body.len();
        let message = (self.left == 0).then(|| {
            self.filled = 0;
            Message { tag, body: std::mem::take(&mut self.body) }
        });
        Ok((header.len() + body.len(), message))
    }
}

//! [`Frames`]: finds the messages in one direction, and collects their headers.

use crate::protocol::Stop;
use crate::values::first;

/// `HEADER` is the number of bytes that are collected after the size.
#[derive(Debug, Default)]
pub(super) struct Frames<const HEADER: usize> {
    size: [u8; 4],
    /// The number of consumed bytes of the message, including its size.
    position: usize,
    header: Vec<u8>,
}

/// Some bytes of a message.
#[derive(Debug, Default)]
pub(super) struct Part<'a> {
    pub(super) used: usize,
    /// The header that they complete. It is shorter if the message is.
    pub(super) header: Option<Vec<u8>>,
    pub(super) body: &'a [u8],
    pub(super) is_last: bool,
}

impl<const HEADER: usize> Frames<HEADER> {
    /// Consumes bytes up to the end of a message.
    pub(super) fn next<'a>(&mut self, bytes: &'a [u8]) -> Result<Part<'a>, Stop> {
        let unfilled = self.size.get_mut(self.position..).unwrap_or_default();
        let (prefix, rest) = bytes.split_at(unfilled.len().min(bytes.len()));
        unfilled[..prefix.len()].copy_from_slice(prefix);
        self.position += prefix.len();
        let Some(start) = self.position.checked_sub(self.size.len()) else {
            return Ok(Part { used: prefix.len(), ..Part::default() });
        };
        let size = usize::try_from(i32::from_be_bytes(self.size)).map_err(|_| Stop::Lost)?;
        let rest = first(rest, size - start);
        let (header, body) = rest.split_at(HEADER.saturating_sub(start).min(rest.len()));
        self.header.extend_from_slice(header);
        let is_last = start + rest.len() == size;
        self.position = if is_last { 0 } else { self.position + rest.len() };
        let is_complete = self.header.len() == HEADER.min(size);
        let header = is_complete.then(|| std::mem::take(&mut self.header));
        Ok(Part { used: prefix.len() + rest.len(), header, body, is_last })
    }
}

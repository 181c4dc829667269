//! [`Packets`]: finds the packets in one direction, and keeps the start of each.
//!
//! It uses no crate, because `mysql_common` needs whole packets in memory, which can have a gigabyte.

use crate::values;

/// A part of this length is followed by another part of the same packet.
pub(super) const MAX_PART: usize = 0xff_ffff;

#[derive(Debug, Default)]
pub(super) struct Packets {
    header: [u8; 4],
    filled: usize,
    left: usize,
    kept: usize,
    packet: Packet,
}

#[derive(Debug, Default)]
pub(super) struct Packet {
    /// That of its first part.
    pub(super) sequence: u8,
    pub(super) length: usize,
    /// The start of its body.
    pub(super) body: Vec<u8>,
}

impl Packet {
    pub(super) fn is_complete(&self) -> bool {
        self.body.len() == self.length
    }
}

impl Packets {
    /// Consumes bytes up to the end of a packet. `kept` gives the number of bytes to keep for a
    /// sequence number and a first byte.
    pub(super) fn next(
        &mut self,
        bytes: &[u8],
        kept: impl Fn(u8, u8) -> usize,
    ) -> (usize, Option<Packet>) {
        let (header, rest) = bytes.split_at((self.header.len() - self.filled).min(bytes.len()));
        self.header[self.filled..][..header.len()].copy_from_slice(header);
        self.filled += header.len();
        if self.filled < self.header.len() {
            return (header.len(), None);
        }
        let [low, middle, high, sequence] = self.header;
        let length = u32::from_le_bytes([low, middle, high, 0]) as usize;
        if !header.is_empty() {
            self.left = length;
        }
        let body = values::first(rest, self.left);
        if self.packet.length == 0 {
            self.packet.sequence = sequence;
            self.kept = body.first().map_or(0, |byte| kept(sequence, *byte));
        }
        values::extend(&mut self.packet.body, body, self.kept);
        self.packet.length = self.packet.length.saturating_add(body.len());
        self.left -= body.len();
        if self.left == 0 {
            self.filled = 0;
        }
        let has_ended = self.left == 0 && length < MAX_PART;
        (header.len() + body.len(), has_ended.then(|| std::mem::take(&mut self.packet)))
    }
}

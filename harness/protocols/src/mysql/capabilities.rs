//! [`Capabilities`]: the options of the protocol that both sides support.

use super::fields::Fields;

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Capabilities(u64);

impl Capabilities {
    /// The size of the flags at the start of a handshake response.
    pub(super) const RESPONSE_BYTES: usize = 4;

    const COMPRESS: u64 = 1 << 5;
    const PROTOCOL_41: u64 = 1 << 9;
    pub(super) const SSL: u64 = 1 << 11;
    pub(super) const DEPRECATE_EOF: u64 = 1 << 24;
    const ZSTD: u64 = 1 << 26;
    pub(super) const QUERY_ATTRIBUTES: u64 = 1 << 27;

    pub(super) fn from_greeting(mut fields: Fields<'_>) -> Capabilities {
        // The versions and their zero, the connection id, the start of the salt, and a filler.
        fields.take(memchr::memchr(0, fields.0).unwrap_or(0) + 1 + 4 + 8 + 1);
        let low = fields.integer(2);
        // The character set and the status.
        fields.take(1 + 2);
        Capabilities(low | (fields.integer(2) << 16))
    }

    /// Keeps those that the handshake response has too.
    pub(super) fn negotiate(&mut self, mut fields: Fields<'_>) {
        self.0 &= fields.integer(Self::RESPONSE_BYTES);
    }

    pub(super) fn has(self, flag: u64) -> bool {
        self.0 & flag != 0
    }

    /// Whether the packets after the login can be decoded.
    pub(super) fn is_supported(self) -> bool {
        self.has(Self::PROTOCOL_41) && !self.has(Self::COMPRESS) && !self.has(Self::ZSTD)
    }
}

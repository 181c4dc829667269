//! [`Tls`]: bursts of encrypted application data.
//!
//! It uses no crate, because it reads only the five bytes at the start of each record.

use crate::bursts::Turns;
use crate::event::Side;
use crate::protocol::{Ids, Match, Progress, Protocol, Stop, match_prefix};

const CHANGE_CIPHER_SPEC: u8 = 20;
const HANDSHAKE: u8 = 22;
const APPLICATION_DATA: u8 = 23;
const HEARTBEAT: u8 = 24;

/// Recognizes a handshake record.
pub(crate) fn detect(bytes: &[u8]) -> Match {
    match bytes {
        // A MongoDB message of 790 bytes starts alike.
        [HANDSHAKE, 3, 0, 0, ..] => Match::No,
        [HANDSHAKE, 3] | [HANDSHAKE, 3, 0] => Match::Undecided,
        _ => match_prefix(bytes, &[HANDSHAKE, 3]),
    }
}

/// The decoder of a TLS connection.
#[derive(Debug, Default)]
pub(crate) struct Tls {
    client: Records,
    server: Records,
    turns: Turns,
}

#[derive(Debug, Default)]
struct Records {
    header: [u8; 5],
    filled: usize,
    /// The number of bytes until the next header.
    left: usize,
    previous_kind: u8,
}

impl Protocol for Tls {
    fn step(&mut self, side: Side, bytes: &[u8], ids: &mut Ids) -> Result<Progress, Stop> {
        let records = if side == Side::Client { &mut self.client } else { &mut self.server };
        if records.left > 0 {
            let used = records.left.min(bytes.len());
            records.left -= used;
            return Ok((used, None));
        }
        let used = (records.header.len() - records.filled).min(bytes.len());
        records.header[records.filled..][..used].copy_from_slice(&bytes[..used]);
        records.filled = (records.filled + used) % records.header.len();
        if records.filled > 0 {
            return Ok((used, None));
        }
        let [kind @ CHANGE_CIPHER_SPEC..=HEARTBEAT, 3, _, high, low] = records.header else {
            return Err(Stop::Lost);
        };
        let length = usize::from(u16::from_be_bytes([high, low]));
        records.left = length;
        // TLS 1.3 labels the end of its handshake as application data.
        let previous = std::mem::replace(&mut records.previous_kind, kind);
        if kind != APPLICATION_DATA || previous == CHANGE_CIPHER_SPEC {
            return Ok((used, None));
        }
        let name = || format!("TLS, up to {} bytes", length.next_power_of_two());
        Ok((used, self.turns.event(side, &[], ids, name)))
    }

    fn is_in_reply(&self, _: u64) -> bool {
        self.server.left > 0 || self.server.filled > 0
    }

    fn is_opaque(&self) -> bool {
        true
    }
}

//! [`Protocol`]: what the decoder of each protocol implements.

use std::fmt::Debug;

use crate::event::{Event, Side};

/// The maximum number of requests that wait for their replies.
pub(crate) const MAX_PENDING: usize = 1024;

/// The number of consumed bytes, and the event that ends with them.
pub(crate) type Progress = (usize, Option<Event>);

/// Why a decoder cannot continue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stop {
    /// The bytes are malformed or unsupported, or exceed a limit.
    Lost,
    /// Both sides continue with TLS after this number of bytes.
    Tls(usize),
}

/// Whether the first bytes of a connection belong to a protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Match {
    Yes,
    No,
    /// They are too few to decide, and too few to complete an event.
    Undecided,
}

/// Numbers the requests of a connection, also across a change of its decoder.
#[derive(Debug, Default)]
pub(crate) struct Ids(u64);

impl Ids {
    pub(crate) fn next(&mut self) -> u64 {
        self.0 += 1;
        self.0 - 1
    }
}

/// The decoder of one protocol, for both directions of a connection.
pub(crate) trait Protocol: Debug + Send + Sync {
    /// Returns an event or consumes at least one of `bytes`, which is not empty. Consumes none after
    /// the end of an event.
    fn step(&mut self, side: Side, bytes: &[u8], ids: &mut Ids) -> Result<Progress, Stop>;

    /// Whether more bytes belong to the reply with this id, which has been reported.
    fn is_in_reply(&self, _id: u64) -> bool {
        false
    }

    /// Whether its calls are bursts.
    fn is_opaque(&self) -> bool {
        false
    }

    /// Whether the nodes of one cluster may use it for their replication.
    fn may_replicate(&self) -> bool {
        self.is_opaque()
    }
}

/// Compares the start of `bytes` with `expected`.
pub(crate) fn match_prefix(bytes: &[u8], expected: &[u8]) -> Match {
    if bytes.starts_with(expected) {
        Match::Yes
    } else if expected.starts_with(bytes) {
        Match::Undecided
    } else {
        Match::No
    }
}

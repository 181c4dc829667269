//! [`ConnectionFilter`]: selects one TCP connection to hold while the others of its links continue.

use std::fmt;

use super::{Link, Party};

/// Which connection to hold. Only connections that carry data over the links count, in the order in
/// which they first do so.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConnectionFilter {
    /// The directed links on which its packets wait.
    pub links: Vec<Link>,
    /// The port of one of its ends.
    pub port: Option<u16>,
    /// Its number, from 1.
    pub nth: usize,
    /// If there are fewer connections than `nth`: the one that carries this segment, counted from 1.
    pub or_segment: Option<u64>,
}

/// One end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Endpoint {
    /// Its owner.
    pub party: Party,
    /// Its TCP port.
    pub port: u16,
}

impl fmt::Display for Endpoint {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}:{}", self.party, self.port)
    }
}

/// What was observed while a connection was held.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HeldConnection {
    /// The sender and the receiver of the first segment that was held; `None` if no connection was
    /// selected.
    pub ends: Option<(Endpoint, Endpoint)>,
    /// How many connections were counted.
    pub candidates: usize,
    /// The packets that were held, with retransmissions.
    pub held: u64,
    /// The packets of other connections that passed between the same parties meanwhile.
    pub passed: u64,
}

/// Releases a connection, also if it is dropped without being called.
pub type ReleaseConnection = Box<dyn FnOnce() -> HeldConnection + Send>;

//! What a decoder reports.

use crate::name::bounded;

/// An end of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// The one that opened it.
    Client,
    /// The one that accepted it.
    Server,
}

/// A request, or the reply to one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// The side that sent it is the caller.
    Request(Request),
    /// The other side has answered.
    Reply(Reply),
}

/// A complete request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Request {
    /// Its number on the connection.
    pub id: u64,
    /// The same for all requests that differ only in their values: one line, never empty.
    pub name: String,
    /// Whether it is a handshake or a pushed message. Only a point with its first word matches it.
    pub is_incidental: bool,
    /// Whether it may change anything durably on its own, unlike a read or a statement in a
    /// transaction.
    pub has_effect: bool,
    /// The number of its transaction on the connection.
    pub transaction: Option<u64>,
    /// The first of its values, as text with separators, by which its operation is found. They must
    /// not be stored.
    pub values: Vec<u8>,
}

impl Request {
    /// One that prepares a connection or a transaction. It has no values, since they may be secret.
    pub(crate) fn handshake(name: String) -> Request {
        Request { name, is_incidental: true, ..Request::default() }
    }

    /// A notification from a server, which has no reply.
    pub(crate) fn push(id: u64, name: String, values: Vec<u8>) -> Request {
        let name = bounded(name);
        Request { id, name, is_incidental: true, has_effect: true, transaction: None, values }
    }
}

/// The part of a reply that tells the caller the result.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Reply {
    /// That of its request.
    pub id: u64,
    /// The result without any values, as in `200` or `UPDATE 1`.
    pub status: String,
    /// Whether a request that can have an effect had none, such as a pop from an empty list.
    pub is_idle: bool,
    /// As [`Request::values`].
    pub values: Vec<u8>,
}

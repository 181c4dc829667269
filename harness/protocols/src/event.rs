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
    /// Only the points of earlier versions match it.
    Former(FormerEvent),
}

/// A complete request.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Request {
    /// Its number on the connection.
    pub id: u64,
    /// The same for all requests that differ only in their values: one line, never empty.
    pub name: String,
    /// Its name in the points of earlier versions.
    pub former: FormerName,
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
        Request { name, former: FormerName::NoCall, ..Request::default() }
    }

    /// A notification from a server, which has no reply.
    pub(crate) fn push(id: u64, name: String, values: Vec<u8>) -> Request {
        let (name, former) = (bounded(name), FormerName::NoCall);
        Request { id, name, former, has_effect: true, transaction: None, values }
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
    /// Its name if earlier versions took it for a request, as they did with all that a client of
    /// NATS sends. It must not be stored or shown.
    pub former_request: Option<String>,
    /// As [`Request::values`].
    pub values: Vec<u8>,
}

/// How earlier versions named a request. It may contain secrets, and must not be stored or shown.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum FormerName {
    /// As it is named now.
    #[default]
    Same,
    /// By this name.
    Other(String),
    /// It was not a call.
    NoCall,
    /// Its connection was not decoded. It has a name if it is the first request of a burst that was
    /// a call.
    Burst(Option<String>),
}

/// A burst that earlier versions took for a message of a call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FormerEvent {
    /// One of the client that has no call now, such as a ping. This former name must not be stored
    /// or shown.
    Request(String),
    /// The server's next one after a former request. It precedes the events of its data.
    Reply {
        /// That of the request that has the former name; `None` if the burst has no request now.
        id: Option<u64>,
        /// As [`Request::values`].
        values: Vec<u8>,
    },
}

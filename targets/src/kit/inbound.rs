//! [`Inbound`]: what the server and the tasks for peers pass to the driver.

use danso_vocab::{NodeId, Value};
use hyper::body::Bytes;
use tokio::sync::oneshot;

use super::http::{Request, Response};

/// The response to a peer: a JSON array of messages to it, or nothing; or why its own messages
/// cannot be read.
pub(super) type Reply = oneshot::Sender<Result<Vec<u8>, String>>;

/// Inputs from the shell's other tasks.
pub(super) enum Inbound {
    /// A client's request.
    Request { request: Request, reply: oneshot::Sender<Response> },
    /// A JSON array of messages from a peer, which may wait for a response.
    Messages { from: NodeId, messages: Bytes, reply: Option<Reply> },
    /// A health check: can the node serve requests?
    Health(oneshot::Sender<Result<(), String>>),
    /// A request for the node's status.
    Status(oneshot::Sender<Value>),
}

//! The calls of simulated clients of a target on Raft.

use danso_vocab::{Call, Outcome};

use super::client::RequestCodec;
use crate::kit::Request;
use crate::kit::client::Reply;
use crate::kit::http::part;

/// The request for a call. No value is written twice, so every attempt of a write belongs to the same
/// session, as those of real clients.
pub(crate) fn request<C: RequestCodec + Default>(call: &Call) -> Request {
    let asked = C::default().encode(call).expect("a call for this target");
    let session =
        if asked.writes { format!("?client=w{}&seq=1", part(&call.arg)) } else { String::new() };
    Request::new(asked.method, &(asked.path + &session), asked.body.unwrap_or_default())
}

/// The outcome of a call with this reply; `None` if the client should try another node.
pub(crate) fn outcome<C: RequestCodec + Default>(call: &Call, reply: &Reply) -> Option<Outcome> {
    let said = match reply {
        Reply::Response { status, body } => C::default().result(call, *status, body),
        _ => None,
    };
    let uncertain = call.f == "write" && !reply.is_definite();
    said.or_else(|| uncertain.then(|| Outcome::Info(reply.error())))
}

//! Targets that store registers: `read`, `write` and `cas` over `/kv/{key}`, on both sides of HTTP.
//! The client can also send [transactions](super::txn).
//!
//! The client:
//!
//! | how an attempt ends | what the client does |
//! | --- | --- |
//! | 200 | `ok` |
//! | 409 `mismatch`, 400 | `fail` |
//! | an error the node calls definite; no connection | tries another node |
//! | any other error, or no answer | a read is sent to another node; a change is `info` |
//!
//! A request that may have had an effect is never repeated: nodes would treat it as another change.
//! After a while without a result a call is `fail`, since only calls without effect are still being
//! retried then.

use std::time::Duration;

use danso_engine::target::refusal::refused;
use danso_engine::target::{Client, Fut};
use danso_vocab::{Call, Name, NodeId, Outcome, Value};
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::client::{Nodes, Reply};
use super::http::{self, Method, Request, Response};
use super::{json, txn};

/// An operation on a register. An absent register and one that contains nil are the same.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Action {
    Read,
    Write(#[serde(with = "json")] Value),
    Cas {
        #[serde(with = "json")]
        old: Value,
        #[serde(with = "json")]
        new: Value,
    },
}

/// Parses `GET /kv/{key}`, `PUT /kv/{key}` with `{"value":v}`, `POST /kv/{key}/cas` with
/// `{"old":x,"new":y}`, `DELETE /kv/{key}`.
///
/// # Errors
/// The response that describes the invalid part.
pub(crate) fn parse_request(request: &Request) -> Result<(&str, Action), Response> {
    let field = |name: &str| request.field(name).cloned();
    let (method, path) = request.route();
    Ok(match (method, path.as_slice()) {
        (Method::Get, ["kv", key]) => (key, Action::Read),
        (Method::Put, ["kv", key]) => (key, Action::Write(field("value")?)),
        (Method::Delete, ["kv", key]) => (key, Action::Write(Value::Nil)),
        (Method::Post, ["kv", key, "cas"]) => {
            (key, Action::Cas { old: field("old")?, new: field("new")? })
        }
        _ => return Err(Response::no_route()),
    })
}

/// The timeout of a read before the client tries another node.
const READ_TIMEOUT: Duration = Duration::from_millis(800);

/// The timeout of a change: longer than the nodes' own timeouts.
const WRITE_TIMEOUT: Duration = Duration::from_millis(2_500);

/// A call without a result after this time is failed.
const RETRY_TIMEOUT: Duration = Duration::from_millis(2_000);

/// Pause before the next attempt.
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// How long the client avoids its home node after that node did not serve a request.
const AVOID_HOME_FOR: Duration = Duration::from_millis(500);

/// The client of one process.
pub(crate) struct RegisterClient {
    nodes: Nodes,
    /// The node that accepts changes, if a node has named it.
    leader: Option<usize>,
    /// The node to use instead of the home node, and until when.
    fallback: Option<(usize, Instant)>,
    /// Whether reads only go to the home node.
    reads_at_home: bool,
}

impl RegisterClient {
    /// A client for these nodes.
    pub(crate) fn new(nodes: Nodes) -> RegisterClient {
        RegisterClient { nodes, leader: None, fallback: None, reads_at_home: false }
    }

    /// A client that observes the state of its home node: it sends no read to another one.
    pub(crate) fn reading_at_home(nodes: Nodes) -> RegisterClient {
        RegisterClient { reads_at_home: true, ..RegisterClient::new(nodes) }
    }

    async fn call(&mut self, call: &Call) -> Outcome {
        let (method, path, body) = match request(call) {
            Ok(asked) => asked,
            Err(why) => return Outcome::Fail(why),
        };
        let start = Instant::now();
        let home = self.nodes.home;
        let near = self.fallback.filter(|(_, until)| start < *until).map_or(home, |(good, _)| good);
        let stays = self.reads_at_home && reads(call);
        let mut at = match self.leader {
            _ if stays => home,
            Some(leader) if !reads(call) => leader,
            _ => near,
        };
        let timeout = if reads(call) { READ_TIMEOUT } else { WRITE_TIMEOUT };
        loop {
            let reply = self.nodes.ask(at, method, &path, body.as_ref(), timeout).await;
            if let Some(outcome) = outcome(call, &reply) {
                if reply.done().is_some() && self.fallback.is_some() {
                    self.fallback = self.fallback.map(|(_, until)| (at, until));
                }
                return outcome;
            }
            if start.elapsed() >= RETRY_TIMEOUT {
                return Outcome::Fail(reply.error());
            }
            if stays {
                tokio::time::sleep(RETRY_DELAY).await;
                continue;
            }
            let leader = reply.leader().map(NodeId::index).filter(|l| *l < self.nodes.len());
            let next = leader.filter(|l| *l != at).unwrap_or((at + 1) % self.nodes.len());
            self.leader = leader;
            if at == home {
                self.fallback = Some((next, Instant::now() + AVOID_HOME_FOR));
            }
            at = next;
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }
}

impl Client for RegisterClient {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(self.call(call))
    }
}

/// Whether a call changes nothing.
fn reads(call: &Call) -> bool {
    call.f == "read" || (call.f == "txn" && txn::only_reads(call))
}

/// The request for a call: method, path and body.
pub(crate) fn request(call: &Call) -> Result<(Method, String, Option<Value>), Name> {
    let key = call.key.clone().unwrap_or_else(|| "register".into());
    let path = format!("/kv/{}", http::part(&key));
    Ok(match call.f.as_ref() {
        "read" => (Method::Get, path, None),
        "write" => (Method::Put, path, Some(Value::from_entries([("value", call.arg.clone())]))),
        "cas" => {
            let (old, new) = call.arg.pair().ok_or("bad-value")?;
            let body = Value::from_entries([("old", old.clone()), ("new", new.clone())]);
            (Method::Post, path + "/cas", Some(body))
        }
        "txn" => (Method::Post, "/txn".to_owned(), Some(txn::body(call))),
        _ => return Err("unsupported".into()),
    })
}

/// The outcome of a call with this reply; `None` if the client should try another node.
pub(crate) fn outcome(call: &Call, reply: &Reply) -> Option<Outcome> {
    match reply {
        Reply::Response { status: 200, body } if call.f == "read" || call.f == "txn" => {
            let result = body.get(if call.f == "read" { "value" } else { "ops" });
            Some(match result {
                Some(value) => Outcome::Ok(value.clone()),
                None if reads(call) => Outcome::Fail("bad-response".into()),
                None => Outcome::Info("bad-response".into()),
            })
        }
        Reply::Response { status: 200, .. } => Some(Outcome::Ok(Value::Nil)),
        Reply::Response { status: 409, .. } if reply.is_definite() => Some(refused(reply.error())),
        Reply::Response { status: 400, .. } if reply.is_definite() => {
            Some(Outcome::Fail(reply.error()))
        }
        _ if reads(call) || reply.is_definite() => None,
        _ => Some(Outcome::Info(reply.error())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn said(status: u16, error: &str, definite: bool) -> Reply {
        let body = Value::from_entries([("error", error.into()), ("definite", definite.into())]);
        Reply::Response { status, body }
    }

    #[test]
    fn what_may_have_happened_is_not_repeated() {
        let (read, write) = (Call::new("read", ()).on("k"), Call::new("write", 3).on("k"));
        let info = |why: &'static str| Some(Outcome::Info(why.into()));
        assert_eq!(outcome(&write, &Reply::NoResponse), info("no-response"));
        assert_eq!(outcome(&write, &said(503, "unknown", false)), info("unknown"));
        assert_eq!(outcome(&write, &said(503, "no-quorum", true)), None);
        assert_eq!(outcome(&write, &Reply::ConnectFailed), None);
        assert_eq!(outcome(&read, &Reply::NoResponse), None);
        let refused = outcome(&write, &said(409, "mismatch", true));
        assert_eq!(refused, Some(Outcome::Fail("mismatch".into())));
        let found =
            Reply::Response { status: 200, body: Value::from_entries([("value", 3.into())]) };
        assert_eq!(outcome(&read, &found), Some(Outcome::Ok(3.into())));
        let nonsense = Reply::Response { status: 200, body: Value::Nil };
        assert_eq!(outcome(&read, &nonsense), Some(Outcome::Fail("bad-response".into())));
    }
}

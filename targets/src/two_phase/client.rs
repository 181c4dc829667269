//! The client of `two-phase`: it sends requests to the coordinator.
//!
//! | how an attempt ends | what the client does |
//! | --- | --- |
//! | 200 | `ok` |
//! | 409 `insufficient`, 400 | `fail` |
//! | an error the coordinator calls definite; no connection | `fail`, no connection after some retries |
//! | any other error, or no answer | a read is retried, and finally `fail`; a transfer is `info` |

use std::time::Duration;

use danso_engine::target::refusal::refused;
use danso_engine::target::{Client, Fut};
use danso_vocab::{Call, Name, Outcome, Value};
use tokio::time::Instant;

use super::accounts::COORDINATOR;
use crate::kit::client::{Nodes, Reply};
use crate::kit::http::Method;

/// The timeout of a request: longer than the coordinator's own timeouts.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(3_000);

/// A call without effect that has no result after this time is failed.
const RETRY_TIMEOUT: Duration = Duration::from_millis(2_000);

/// Pause before the next attempt.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// The client of one process.
pub(super) struct BankClient {
    nodes: Nodes,
}

impl BankClient {
    pub(super) fn new(nodes: Nodes) -> BankClient {
        BankClient { nodes }
    }

    async fn call(&self, call: &Call) -> Outcome {
        let (method, path, body) = match request(call) {
            Ok(asked) => asked,
            Err(why) => return Outcome::Fail(why),
        };
        let start = Instant::now();
        loop {
            let at = COORDINATOR.index();
            let reply = self.nodes.ask(at, method, path, body.as_ref(), REQUEST_TIMEOUT).await;
            if let Some(outcome) = outcome(call, &reply) {
                return outcome;
            }
            if start.elapsed() >= RETRY_TIMEOUT {
                return Outcome::Fail(reply.error());
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }
}

impl Client for BankClient {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(self.call(call))
    }
}

/// The request for a call: method, path and body.
pub(super) fn request(call: &Call) -> Result<(Method, &'static str, Option<Value>), Name> {
    match call.f.as_ref() {
        "read" => Ok((Method::Get, "/accounts", None)),
        "transfer" => Ok((Method::Post, "/transfer", Some(call.arg.clone()))),
        _ => Err("unsupported".into()),
    }
}

/// The outcome of a call with this reply; `None`: it had no effect and should be retried.
pub(super) fn outcome(call: &Call, reply: &Reply) -> Option<Outcome> {
    let reads = call.f == "read";
    match reply {
        Reply::Response { status: 200, body } if reads => Some(Outcome::Ok(body.clone())),
        Reply::Response { status: 200, .. } => Some(Outcome::Ok(Value::Nil)),
        // Another transfer holds the lock of an account.
        Reply::Response { .. } if reply.is_definite() && reply.error() == "busy" => {
            Some(refused(reply.error()))
        }
        Reply::Response { .. } if reply.is_definite() && reply.leader().is_none() => {
            Some(Outcome::Fail(reply.error()))
        }
        _ if reads || reply.is_definite() => None,
        _ => Some(Outcome::Info(reply.error())),
    }
}

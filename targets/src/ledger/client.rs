//! The client of `ledger`: it sends a request to all nodes, and accepts an answer that more of them
//! give than may be malicious.
//!
//! | answers to a spend | outcome |
//! | --- | --- |
//! | the coin belongs to the new owner | `ok`, with the height of the block |
//! | the coin belongs to another one | `fail` |
//! | too few equal answers | the client asks again: a coin cannot be spent twice. Finally `fail` if no node has the request, else it continues until the engine's timeout, and that is `info` |
//!
//! The chain is read from one node, which shows its own.

use std::sync::Arc;
use std::time::Duration;

use danso_engine::target::refusal::refused;
use danso_engine::target::{Client, Fut};
use danso_vocab::{Call, Outcome, Value};
use tokio::task::JoinSet;
use tokio::time::Instant;

use crate::kit::client::{Nodes, Reply};
use crate::kit::http::Method;

/// The timeout of a request: longer than the nodes'.
const REQUEST_TIMEOUT: Duration = Duration::from_millis(2_000);
/// A call that certainly has no effect is failed after this time.
const RETRY_TIMEOUT: Duration = Duration::from_millis(2_000);
/// Pause before the next attempt.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// The client of one process.
pub(super) struct LedgerClient {
    nodes: Arc<Nodes>,
}

impl LedgerClient {
    pub(super) fn new(nodes: Nodes) -> LedgerClient {
        LedgerClient { nodes: Arc::new(nodes) }
    }

    async fn spend(&self, call: &Call) -> Outcome {
        let Some((coin, to)) = call.arg.pair() else { return Outcome::Fail("bad-request".into()) };
        let body = Value::from_entries([("coin", coin.clone()), ("to", to.clone())]);
        let (start, mut certain) = (Instant::now(), true);
        loop {
            let mut replies = self.ask_all(&body);
            let mut answers = Vec::new();
            while let Some(reply) = replies.join_next().await {
                let reply = reply.unwrap_or(Reply::NoResponse);
                certain &= reply.is_definite();
                answers.extend(reply.done().cloned());
                if let Some(answer) = self.accepted(&answers) {
                    // The connections to the other nodes remain in use.
                    replies.detach_all();
                    return outcome(to, answer);
                }
            }
            if certain && start.elapsed() >= RETRY_TIMEOUT {
                return Outcome::Fail("no-connection".into());
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    /// Sends a request to spend a coin to all nodes.
    fn ask_all(&self, body: &Value) -> JoinSet<Reply> {
        let mut replies = JoinSet::new();
        for node in 0..self.nodes.len() {
            let (nodes, body) = (self.nodes.clone(), body.clone());
            replies.spawn(async move {
                nodes.ask(node, Method::Post, "/spends", Some(&body), REQUEST_TIMEOUT).await
            });
        }
        replies
    }

    /// An answer of which one is from an honest node.
    fn accepted<'a>(&self, answers: &'a [Value]) -> Option<&'a Value> {
        let malicious = self.nodes.len().saturating_sub(1) / 3;
        let count = |answer: &&Value| answers.iter().filter(|other| other == answer).count();
        answers.iter().find(|answer| count(answer) > malicious)
    }

    async fn read(&self) -> Outcome {
        let start = Instant::now();
        loop {
            let reply =
                self.nodes.ask(self.nodes.home, Method::Get, "/chain", None, REQUEST_TIMEOUT).await;
            if let Some(blocks) = reply.done().and_then(|body| body.get("blocks")) {
                return Outcome::Ok(blocks.clone());
            }
            if start.elapsed() >= RETRY_TIMEOUT {
                return Outcome::Fail(reply.error());
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }
}

/// The outcome of spending a coin to `to`, if it was spent as in this answer.
pub(super) fn outcome(to: &Value, answer: &Value) -> Outcome {
    match (answer.get("to") == Some(to), answer.get("height")) {
        (true, Some(height)) => Outcome::Ok(height.clone()),
        (true, None) => Outcome::Info("bad-response".into()),
        (false, _) => refused("spent"),
    }
}

impl Client for LedgerClient {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async move {
            match call.f.as_ref() {
                "spend" => self.spend(call).await,
                "read" => self.read().await,
                _ => Outcome::Fail("unsupported".into()),
            }
        })
    }
}

//! The client of `saga`: it sends orders to n1, and reads journals and states from the nodes that
//! have them.
//!
//! | how the request of an order ends | what the client does |
//! | --- | --- |
//! | 200 `{outcome}` | `ok` |
//! | an error the node calls definite; no connection | `fail` |
//! | any other result | polls the state of the saga (`GET /orders/SAGA`) until it has ended |
//!
//! An order whose outcome is still unknown at the engine's timeout is `info`. Reads have no effect:
//! `fail`.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_engine::target::{Client, Fut};
use danso_vocab::{Call, Outcome, Process, Value};

use super::message::{DECIDER, SagaStep};
use super::settings::Settings;
use crate::kit::client::{Nodes, Reply};
use crate::kit::http::{Method, part};
use crate::kit::options::Options;
use crate::kit::target;

/// The timeout of an order, after which the client asks for its state.
const ORDER_TIMEOUT: Duration = Duration::from_secs(2);
/// The timeout of a read, and of a request for the state of an order.
const READ_TIMEOUT: Duration = Duration::from_secs(2);
/// The pause between two requests for the state of an order.
const POLL_INTERVAL: Duration = Duration::from_millis(150);

/// The engine's side of the target.
pub(super) struct Recipe {
    options: Options,
}

impl Recipe {
    /// The recipe with these options; the error is one line.
    pub(super) fn new(given: &BTreeMap<String, Value>) -> Result<Recipe, String> {
        Settings::new(given).map(|(options, _)| Recipe { options })
    }
}

impl target::Recipe for Recipe {
    fn name(&self) -> &'static str {
        super::SPEC.name
    }

    fn options(&self) -> &BTreeMap<String, Value> {
        self.options.all()
    }

    fn leads(&self, status: &Value) -> bool {
        matches!(status.get("role").and_then(Value::str), Some("coordinator" | "bus"))
    }

    fn client(&self, nodes: Nodes, _: Process) -> Box<dyn Client> {
        Box::new(SagaClient { nodes })
    }
}

/// The client of one process.
struct SagaClient {
    nodes: Nodes,
}

impl Client for SagaClient {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async move {
            match &*call.f {
                "order" => self.order(&call.arg).await,
                "journal" => self.journal(&call.arg).await,
                "state" => self.state(&call.arg).await,
                other => Outcome::Fail(format!("saga knows no `{other}`").into()),
            }
        })
    }
}

/// The index, from 0, of the node with the journal and state of this service.
fn place(service: &str) -> Option<usize> {
    if service == DECIDER {
        return Some(0);
    }
    SagaStep::ALL.iter().find(|step| step.service() == service).map(|step| step.node().index())
}

/// The outcome in the form that the workload expects, once the saga has ended.
fn outcome(body: &Value) -> Option<Outcome> {
    let word = body.get("outcome").and_then(Value::str);
    let word = word.filter(|word| matches!(*word, "committed" | "aborted"))?;
    Some(Outcome::Ok(Value::from_entries([("outcome", word.into())])))
}

impl SagaClient {
    async fn order(&self, order: &Value) -> Outcome {
        let asked = self.nodes.ask(0, Method::Post, "/orders", Some(order), ORDER_TIMEOUT).await;
        match asked.done().and_then(outcome) {
            Some(ended) => return ended,
            None if asked.is_definite() => return asked.failed(),
            None => {}
        }
        let saga = order.get("saga").cloned().unwrap_or_default();
        let path = format!("/orders/{}", part(&saga));
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            // An unknown order (404) proves nothing: the order may still be in transit.
            let asked = self.nodes.ask(0, Method::Get, &path, None, READ_TIMEOUT).await;
            if let Some(ended) = asked.done().and_then(outcome) {
                return ended;
            }
        }
    }

    async fn journal(&self, what: &Value) -> Outcome {
        let page = what.get("from").and_then(Value::int);
        let service = what.get("service").unwrap_or(what).str().unwrap_or_default();
        let Some(node) = place(service) else {
            return Outcome::Fail(format!("there is no journal of `{service}`").into());
        };
        let mut entries = Vec::new();
        loop {
            let from = page.unwrap_or(entries.len() as i64);
            let path = format!("/journal?from={from}");
            let asked = self.nodes.ask(node, Method::Get, &path, None, READ_TIMEOUT).await;
            let Some(Value::List(read)) = asked.done().and_then(|b| b.get("entries")) else {
                return failed(&asked);
            };
            let end = read.is_empty();
            entries.extend(read.iter().cloned());
            if end || page.is_some() {
                return Outcome::Ok(Value::List(entries));
            }
        }
    }

    async fn state(&self, service: &Value) -> Outcome {
        let service = service.str().unwrap_or_default();
        let Some(node) = place(service) else {
            return Outcome::Fail(format!("there is no state of `{service}`").into());
        };
        let asked = self.nodes.ask(node, Method::Get, "/state", None, READ_TIMEOUT).await;
        match asked.done() {
            Some(state) => Outcome::Ok(state.clone()),
            None => failed(&asked),
        }
    }
}

/// The outcome of a read without a result.
fn failed(asked: &Reply) -> Outcome {
    Outcome::Fail(asked.error())
}

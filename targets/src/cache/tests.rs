//! Tests of the cache with a single node, and of whole clusters in the simulator.

use std::collections::BTreeMap;

use danso_vocab::{
    Call, Finding, Generator, Limits, NodeId, Outcome, Params, Rng, Step, Value, WorkerInfo,
};
use danso_workloads::cache::WORKLOAD;

use super::codec::CacheCodec;
use super::proxy::Proxy;
use crate::kit::client::Reply;
use crate::kit::http::Method;
use crate::kit::sim::{SimConfig, SimWorkload, all_valid, is_found, run};
use crate::kit::{Boot, Input, Node, Now, Request, Response, Ticket};
use crate::raft::simulated;

const MS: u64 = 1_000_000;

/// A node that is a cluster of its own.
struct Alone {
    node: Proxy,
    now: u64,
    tickets: u64,
}

impl Alone {
    fn new(bug: Option<&str>) -> Alone {
        let bug = bug.map(|bug| ("bug".to_owned(), bug.into()));
        let options: BTreeMap<String, Value> = bug.into_iter().collect();
        let (id, rng) = (NodeId(1), Rng::new(1));
        let settings = Proxy::settings(&options).unwrap();
        let boot = Boot { id, all: vec![id], settings, rng, start: 1 };
        let mut alone =
            Alone { node: Proxy::new(boot, Vec::new(), Now::default()), now: 0, tickets: 0 };
        while alone.node.health().is_err() {
            alone.wait(10);
            assert!(alone.now < 10_000 * MS, "no leader");
        }
        alone
    }

    fn wait(&mut self, ms: u64) {
        self.now += ms * MS;
        let ready = self.node.ready(Now { mono: self.now, wall: self.now });
        assert!(ready.answers.is_empty());
    }

    fn ask(&mut self, method: Method, path: &str, body: Value) -> Response {
        self.tickets += 1;
        let ticket = Ticket(self.tickets);
        let now = Now { mono: self.now, wall: self.now };
        self.node.step(now, Input::Request(ticket, Request::new(method, path, body)));
        // A response may need several steps, each with its own records.
        let mut answers = (0..10).flat_map(|_| self.node.ready(now).answers);
        let (answered, response) = answers.next().expect("an answer");
        assert_eq!(answered, ticket);
        response
    }

    fn write(&mut self, value: i64) {
        let body = Value::from_entries([("value", value.into())]);
        assert_eq!(self.ask(Method::Put, "/kv/k", body).status, 200);
    }

    fn read(&mut self) -> Option<i64> {
        self.ask(Method::Get, "/cache/k", Value::Nil).body.get("value").and_then(Value::int)
    }
}

#[test]
fn no_value_is_older_than_the_bound() {
    let mut alone = Alone::new(None);
    assert_eq!(alone.read(), None);
    alone.write(1);
    alone.wait(299);
    assert_eq!(alone.read(), None);
    alone.wait(1);
    assert_eq!(alone.read(), Some(1));
    alone.write(2);
    alone.wait(200);
    assert_eq!(alone.read(), Some(1));
    alone.wait(100);
    assert_eq!(alone.read(), Some(2));
}

#[test]
fn bugs_keep_values_for_longer() {
    let mut alone = Alone::new(Some("sliding-ttl"));
    alone.write(1);
    assert_eq!(alone.read(), Some(1));
    alone.write(2);
    for _ in 0..10 {
        alone.wait(200);
        assert_eq!(alone.read(), Some(1));
    }
    alone.wait(300);
    assert_eq!(alone.read(), Some(2));

    let mut alone = Alone::new(Some("absent-forever"));
    assert_eq!(alone.read(), None);
    alone.write(1);
    alone.wait(60_000);
    assert_eq!(alone.read(), None);
}

#[test]
fn lists_have_the_keys_that_exist() {
    let mut alone = Alone::new(None);
    for key in ["k", "k1", "k2", "l"] {
        let body = Value::from_entries([("value", key.into())]);
        assert_eq!(alone.ask(Method::Put, &format!("/kv/{key}"), body).status, 200);
    }
    let mut list = |body: &str| {
        let body = danso_vocab::codec::json::from_str(body).unwrap();
        let Response { status, body } = alone.ask(Method::Post, "/cache", body);
        (status, body.get("value").map(Value::to_string))
    };
    for (body, listed) in [
        (r#"{"prefix":"k"}"#, "{k: k, k1: k1, k2: k2}"),
        (r#"{"prefix":""}"#, "{k: k, k1: k1, k2: k2, l: l}"),
        (r#"{"prefix":"m"}"#, "{}"),
        (r#"{"keys":["l","k1","m"]}"#, "{k1: k1, l: l}"),
        (r#"{"keys":[]}"#, "{}"),
    ] {
        assert_eq!(list(body), (200, Some(listed.to_owned())), "{body}");
    }
    for body in ["{}", r#"{"keys":"k"}"#, r#"{"keys":[1]}"#, r#"{"keys":[],"prefix":"k"}"#] {
        assert_eq!(list(body), (400, None), "{body}");
    }
}

/// The clients of the workload `cache`.
struct Clients(Vec<Box<dyn Generator>>);

impl SimWorkload for Clients {
    fn call(&mut self, client: usize, rng: &mut Rng) -> Call {
        match self.0[client].next(rng) {
            Step::Invoke(call) => call,
            step => panic!("the load never ends: {step:?}"),
        }
    }

    fn closing(&self) -> Vec<Call> {
        vec![Call::new("list", "k")]
    }

    fn request(&self, _: usize, call: &Call) -> Request {
        simulated::request::<CacheCodec>(call)
    }

    fn outcome(&mut self, _: usize, call: &Call, reply: &Reply) -> Option<Outcome> {
        simulated::outcome::<CacheCodec>(call, reply)
    }
}

fn world(seed: u64, bug: Option<&str>) -> Result<(Finding, u64), String> {
    let bug = bug.map(|bug| ("bug".to_owned(), bug.into()));
    let settings = Proxy::settings(&bug.into_iter().collect()).unwrap();
    let sim_config = SimConfig { seed, nodes: 3, settings, clients: 5, fault_time: 5_000_000_000 };
    let params = Params::complete(WORKLOAD.params, &BTreeMap::new()).unwrap();
    let client = |worker| {
        (WORKLOAD.generator)(&params, WorkerInfo { worker, workers: 5, nodes: 3 }).unwrap()
    };
    let (history, succeeded) = run::<Proxy, _>(sim_config, Clients((0..5).map(client).collect()))?;
    Ok(((WORKLOAD.checkers)(&params)[0].check(&history, &Limits::default()), succeeded))
}

#[test]
fn all_nodes_together_keep_the_bound() {
    all_valid(|seed| world(seed, None), 200);
}

#[test]
fn partial_lists_lack_keys() {
    is_found(|seed| world(seed, Some("partial-list")), &["lost-write", "stale-read"]);
}

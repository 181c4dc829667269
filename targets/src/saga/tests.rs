//! The whole business in a simulated world: messages are lost, duplicated and delayed, nodes are
//! killed and paused; in the end the real checker judges the journals, the states and the outcomes
//! that clients received. Every bug is found within a few seeds, and without a bug there is no
//! anomaly.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_checkers::saga::{Definition, sagas};
use danso_vocab::{
    Call, Event, Finding, History, Limits, NodeId, Outcome, Process, Rng, Time, Value, Verdict,
};

use super::message::{JournalRecord, Message};
use super::node::SagaNode;
use super::settings::BUGS;
use crate::kit::http::{Method, part};
use crate::kit::{Boot, Input, Node, Now, Request, Response, Ticket};

const MS: u64 = 1_000_000;
const TICK: u64 = 5 * MS;
/// How long faults are injected, and how long the business then has to settle.
const STORM: u64 = 6_000 * MS;
const REST: u64 = 30_000 * MS;

struct World {
    options: BTreeMap<String, Value>,
    /// `None`: the node is down until the time beside it.
    nodes: Vec<(Option<SagaNode>, u64)>,
    disks: Vec<Vec<JournalRecord>>,
    starts: u32,
    /// Each node is paused until this time.
    still: Vec<u64>,
    now: u64,
    flying: Vec<(u64, NodeId, NodeId, Message)>,
    rng: Rng,
    orders: Vec<Value>,
    heard: BTreeMap<Ticket, Response>,
}

impl World {
    fn new(options: &[(&str, Value)], seed: u64) -> World {
        let options = options.iter().map(|(k, v)| ((*k).to_owned(), v.clone())).collect();
        let mut world = World {
            options,
            nodes: Vec::new(),
            disks: vec![Vec::new(); 4],
            starts: 0,
            still: vec![0; 4],
            now: 0,
            flying: Vec::new(),
            rng: Rng::new(seed),
            orders: Vec::new(),
            heard: BTreeMap::new(),
        };
        for i in 0..4 {
            let node = world.boot(i);
            world.nodes.push((Some(node), 0));
        }
        world
    }

    fn boot(&mut self, i: usize) -> SagaNode {
        self.starts += 1;
        let all = NodeId::all(4);
        let settings = SagaNode::settings(&self.options).unwrap();
        let rng = Rng::new(self.rng.bits());
        let boot = Boot { id: all[i], all, settings, rng, start: self.starts };
        SagaNode::new(boot, self.disks[i].clone(), self.clock())
    }

    fn clock(&self) -> Now {
        Now { mono: self.now, wall: self.now }
    }

    /// Carries out the output of a node.
    fn carry_out(&mut self, i: usize, faults: bool) {
        let now = self.clock();
        let Some(node) = self.nodes[i].0.as_mut() else { return };
        let ready = node.ready(now);
        self.disks[i].extend(ready.records);
        for (to, message) in ready.messages {
            if faults && self.rng.chance(1, 20) {
                continue;
            }
            for _ in 0..=u64::from(faults && self.rng.chance(1, 20)) {
                let late = if faults && self.rng.chance(1, 30) { 2_500 } else { 20 };
                let at = self.now + self.rng.between(1, late) * MS;
                self.flying.push((at, to, NodeId(i as u16 + 1), message.clone()));
            }
        }
        self.heard.extend(ready.answers);
    }

    fn tick(&mut self, faults: bool) {
        self.now += TICK;
        let now = self.clock();
        for i in 0..4 {
            if self.nodes[i].0.is_none() && self.nodes[i].1 <= self.now {
                self.nodes[i].0 = Some(self.boot(i));
            }
        }
        let (due, later): (Vec<_>, Vec<_>) = std::mem::take(&mut self.flying)
            .into_iter()
            .partition(|(at, to, ..)| *at <= self.now && self.still[to.index()] <= self.now);
        self.flying = later;
        for (_, to, from, message) in due {
            if let Some(node) = self.nodes[to.index()].0.as_mut() {
                node.step(now, Input::Message(from, message));
            }
        }
        for i in 0..4 {
            if self.still[i] <= self.now {
                self.carry_out(i, faults);
            }
        }
    }

    fn order(&mut self) {
        let Some(n1) = self.nodes[0].0.as_mut().filter(|_| self.still[0] <= self.now) else {
            return;
        };
        let n = self.orders.len();
        let bad = self.rng.below(6);
        let order = Value::from_entries([
            ("saga", format!("s{n}").into()),
            ("item", if bad == 0 { "unicorn" } else { "widget-1" }.into()),
            ("quantity", 2.into()),
            ("customer", "c1".into()),
            ("amount", if bad == 1 { 1 << 40 } else { 40 }.into()),
            ("address", if bad == 2 { "nowhere" } else { "home" }.into()),
        ]);
        self.orders.push(order.clone());
        let request = Request::new(Method::Post, "/orders", order);
        let now = Now { mono: self.now, wall: self.now };
        n1.step(now, Input::Request(Ticket(n as u64), request));
    }

    /// Kills or pauses a node for a while.
    fn harm(&mut self) {
        let i = self.rng.below(4) as usize;
        if self.rng.chance(1, 2) {
            self.nodes[i] = (None, self.now + self.rng.between(50, 400) * MS);
        } else {
            self.still[i] = self.now + self.rng.between(200, 2_500) * MS;
        }
    }

    /// Sends a request to a healthy node.
    fn get(&mut self, i: usize, path: &str) -> Value {
        let (ticket, now) = (Ticket(u64::MAX), self.clock());
        let node = self.nodes[i].0.as_mut().unwrap();
        node.step(now, Input::Request(ticket, Request::new(Method::Get, path, ())));
        self.carry_out(i, false);
        let response = self.heard.remove(&ticket).unwrap();
        assert_eq!(response.status, 200, "{path}: {response:?}");
        response.body
    }

    /// Runs with faults, then without.
    fn run(&mut self) {
        while self.now < STORM {
            self.tick(true);
            if self.rng.chance(1, 4) {
                self.order();
            }
            if self.rng.chance(1, 60) {
                self.harm();
            }
        }
        for _ in 0..(REST / TICK) {
            self.tick(false);
            let calm = self.nodes.iter().all(|n| n.0.is_some()) && self.flying.is_empty();
            if calm && self.get(0, "/state").get("open") == Some(&0.into()) {
                break;
            }
        }
        for _ in 0..700 {
            self.tick(false); // delayed messages arrive
        }
    }

    /// The history of customers and readers: orders one second apart, then all journals and states.
    fn history(&mut self) -> History {
        let mut events = Vec::new();
        let mut push = |at: u64, process: u32, call: Call, outcome: Outcome| {
            let process = Process(process);
            events.push((Time(at), Event::Invoke { process, node: None, call }));
            events.push((Time(at + 1), Event::Complete { process, outcome }));
        };
        for (n, order) in self.orders.iter().enumerate() {
            let outcome = match self.heard.get(&Ticket(n as u64)) {
                Some(response) if response.status == 200 => Outcome::Ok(response.body.clone()),
                Some(_) => Outcome::Fail("refused".into()),
                None => Outcome::Info("timeout".into()),
            };
            push(n as u64 * 10, n as u32, Call::new("order", order.clone()), outcome);
        }
        let mut at = 1_000_000;
        let services = ["coordinator", "inventory", "payment", "shipping"];
        for i in [0, 1, 2, 3, 0] {
            at += 10_000 * MS;
            let mut entries = Vec::new();
            loop {
                let body = self.get(i, &format!("/journal?from={}&limit=100", entries.len()));
                let page = body.get("entries").and_then(Value::list).unwrap();
                if page.is_empty() {
                    break;
                }
                entries.extend(page.to_vec());
            }
            push(at, 1 << 30, Call::new("journal", services[i]), Outcome::Ok(entries.into()));
            if i > 0 {
                let state = self.get(i, "/state");
                push(at + 10, 1 << 30, Call::new("state", services[i]), Outcome::Ok(state));
            }
        }
        History::from_events(events).unwrap()
    }
}

fn finding(options: &[(&str, Value)], seed: u64) -> Finding {
    let mut world = World::new(options, seed);
    world.run();
    let history = world.history();
    sagas(Definition::orders(Duration::from_secs(1))).check(&history, &Limits::default())
}

#[test]
fn without_bugs_every_saga_is_whole() {
    for flavour in ["orchestrated", "choreographed"] {
        let (mut committed, mut undone, mut null) = (0, 0, 0);
        for seed in 0..20 {
            let finding = finding(&[("flavour", flavour.into())], seed);
            assert_eq!(finding.verdict, Verdict::Valid, "{flavour} {seed}: {finding:#?}");
            committed += finding.stats["committed"];
            undone += finding.stats["compensations"];
            null += finding.stats["null-compensations"];
            assert_eq!(finding.stats["unsettled"], 0, "{flavour} {seed}: {finding:#?}");
        }
        assert!(committed > 500 && undone > 200, "{flavour}: {committed} {undone}");
        // Only an orchestrator stops waiting for an answer, so only then can it be unknown whether
        // a step was done.
        assert_eq!(null > 20, flavour == "orchestrated", "{flavour}: {null}");
    }
}

#[test]
fn every_bug_is_named() {
    let anomalies = [
        ("skip-compensation", "missing-compensation"),
        ("compensate-twice", "double-effect"),
        ("forward-order", "wrong-compensation-order"),
        ("forget-in-flight", "incomplete-saga"),
        ("charge-on-retry", "double-effect"),
        ("compensate-after-commit", "compensated-after-commit"),
        ("lost-event", "incomplete-saga"),
    ];
    let named: BTreeSet<&str> = anomalies.iter().map(|(bug, _)| *bug).collect();
    assert_eq!(named, BUGS.iter().map(|b| b.name).collect());
    for (bug, anomaly) in anomalies {
        let flavour = if bug == "lost-event" { "choreographed" } else { "orchestrated" };
        let options = [("bug", Value::from(bug)), ("flavour", flavour.into())];
        let mut shown = 0;
        for seed in 0..10 {
            let finding = finding(&options, seed);
            shown += i32::from(finding.anomalies.iter().any(|a| a.name == anomaly));
        }
        // The faults are random here, not chosen for the bug as in the canaries.
        println!("{bug}: {anomaly} in {shown} of 10 runs");
        assert!(shown >= 3, "{bug} was named {anomaly} in {shown} of 10 runs only");
    }
}

fn alone(id: u16, lines: Vec<JournalRecord>) -> SagaNode {
    let settings = SagaNode::settings(&BTreeMap::new()).unwrap();
    let all = NodeId::all(4);
    let boot = Boot { id: NodeId(id), all, settings, rng: Rng::new(1), start: 1 };
    SagaNode::new(boot, lines, Now::default())
}

#[test]
fn what_a_node_cannot_do_it_says() {
    let order = Value::from_entries([("saga", "s1".into()), ("item", "widget-1".into())]);
    let cases = [
        (1, Request::new(Method::Post, "/orders", order.clone()), 400, "quantity"),
        (2, Request::new(Method::Post, "/orders", whole("s1")), 421, "not-here"),
        (
            1,
            Request::new(Method::Get, &format!("/orders/{}", part(&"s 1".into())), ()),
            404,
            "no-such",
        ),
        (3, Request::new(Method::Get, "/journal?from=x", ()), 400, "from"),
        (3, Request::new(Method::Delete, "/journal", ()), 404, "no-such-route"),
    ];
    for (id, request, status, says) in cases {
        let mut node = alone(id, Vec::new());
        node.step(Now::default(), Input::Request(Ticket(1), request));
        let ready = node.ready(Now::default());
        let (_, response) = &ready.answers[0];
        assert_eq!(response.status, status, "{response:?}");
        assert!(response.body.to_string().contains(says), "{response:?}");
        assert!(ready.records.is_empty());
    }
}

fn whole(saga: &str) -> Value {
    Value::from_entries([
        ("saga", saga.into()),
        ("item", "widget-1".into()),
        ("quantity", 2.into()),
        ("customer", "c1".into()),
        ("amount", 40.into()),
    ])
}

#[test]
fn an_order_is_written_down_before_anything_is_asked_for() {
    let mut node = alone(1, Vec::new());
    let request = Request::new(Method::Post, "/orders", whole("s1"));
    node.step(Now::default(), Input::Request(Ticket(1), request));
    let ready = node.ready(Now::default());
    assert_eq!((ready.records.len(), ready.messages.len(), ready.answers.len()), (1, 1, 0));
    // A repeated order is the same saga.
    let again = Request::new(Method::Post, "/orders", whole("s1"));
    node.step(Now::default(), Input::Request(Ticket(2), again));
    let more = node.ready(Now::default());
    assert!(more.records.is_empty() && more.messages.is_empty());
    // After a restart the saga continues.
    let mut node = alone(1, ready.records);
    assert_eq!(node.due(), 0);
    assert_eq!(node.ready(Now::default()).messages.len(), 1);
}

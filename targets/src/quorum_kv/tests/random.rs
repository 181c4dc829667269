//! Clusters under random faults: messages are lost, delayed, duplicated and reordered, nodes crash
//! and pause, clocks differ; see [`sim`](crate::kit::sim).

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use danso_vocab::{Call, Finding, Outcome, Rng, Value};

use crate::kit::Request;
use crate::kit::client::Reply;
use crate::kit::http::Method;
use crate::kit::sim::{
    SimConfig, SimWorkload, all_valid, healthy, is_found, registers, run, seeds,
};
use crate::quorum_kv::node::QuorumKv;
use crate::quorum_kv::settings::Settings;

const FAULT_TIME: u64 = 10_000_000_000;

/// The anomalies of a write that is visible to one read but not to a later one: which one is found
/// depends on the next read.
const TAKEN_BACK: [&str; 4] =
    ["stale-read", "lost-write", "non-monotonic-read", "resurrected-value"];

pub(super) fn sim_config(seed: u64, options: &[(&str, Value)]) -> SimConfig<Settings> {
    let options = options.iter().map(|(name, value)| ((*name).to_owned(), value.clone()));
    let settings = Settings::new(&options.collect()).unwrap();
    let nodes = [3, 3, 5][seed as usize % 3];
    SimConfig { seed, nodes, settings, clients: 5, fault_time: FAULT_TIME }
}

fn registers(seed: u64, options: &[(&str, Value)]) -> Result<(Finding, u64), String> {
    let judged = registers::judge::<QuorumKv>(sim_config(seed, options));
    judged.map(|(_, finding, succeeded)| (finding, succeeded))
}

#[test]
fn abd_is_linearizable() {
    all_valid(|seed| registers(seed, &[]), 150);
    let large = [("replicas", 5.into()), ("read-quorum", 2.into()), ("write-quorum", 4.into())];
    let large = |seed| registers(3 * seed + 2, &large);
    all_valid(large, 100);
}

#[test]
fn abd_needs_neither_hints_nor_hash_trees() {
    let bare = [("hinted-handoff", false.into()), ("anti-entropy-ms", 0.into())];
    all_valid(|seed| registers(seed, &bare), 150);
}

/// The other modes are not linearizable.
#[test]
fn quorums_alone_are_not_linearizable() {
    is_found(|seed| registers(seed, &[("mode", "lww".into())]), &TAKEN_BACK);
    is_found(|seed| registers(seed, &[("read-quorum", 1.into())]), &TAKEN_BACK);
    // Five nodes, three of which own a key: quorums with stand-ins need not overlap.
    is_found(|seed| registers(3 * seed + 2, &[("sloppy", true.into())]), &TAKEN_BACK);
}

#[test]
fn no_read_repair_is_found() {
    is_found(|seed| registers(seed, &[("bug", "no-read-repair".into())]), &TAKEN_BACK);
}

#[test]
fn clock_wins_is_found() {
    is_found(|seed| registers(seed, &[("bug", "clock-wins".into())]), &TAKEN_BACK);
}

#[test]
fn ack_before_write_is_found() {
    is_found(|seed| registers(seed, &[("bug", "ack-before-write".into())]), &TAKEN_BACK);
}

/// The number of elements that are added to a cart. Messages and records contain whole carts, so
/// larger ones would only take longer.
const SIZE: i64 = 40;

/// Shopping carts to which clients add elements, one after the other: each write replaces the
/// siblings that were last seen.
struct Carts {
    added: i64,
    /// For each cart, the last seen union and context, of any client.
    seen: Mutex<BTreeMap<i64, (BTreeSet<Value>, Value)>>,
}

/// The cart of a call.
fn cart(call: &Call) -> i64 {
    let number = call.arg.int().unwrap();
    if call.f == "read" { number } else { number / SIZE }
}

impl SimWorkload for Carts {
    fn call(&mut self, _: usize, rng: &mut Rng) -> Call {
        if rng.chance(1, 2) {
            return Call::new("read", self.added / SIZE);
        }
        self.added += 1;
        Call::new("add", self.added)
    }

    fn closing(&self) -> Vec<Call> {
        (0..=self.added / SIZE).map(|cart| Call::new("read", cart)).collect()
    }

    fn request(&self, _: usize, call: &Call) -> Request {
        let path = format!("/kv/cart{}", cart(call));
        if call.f == "read" {
            return Request::new(Method::Get, &path, ());
        }
        let seen = self.seen.lock().unwrap().get(&cart(call)).cloned();
        let (mut elements, context) = seen.unwrap_or_default();
        elements.insert(call.arg.clone());
        let elements: Vec<Value> = elements.into_iter().collect();
        let body = Value::from_entries([("value", elements.into()), ("context", context)]);
        Request::new(Method::Put, &path, body)
    }

    fn outcome(&mut self, _: usize, call: &Call, reply: &Reply) -> Option<Outcome> {
        match reply.done() {
            Some(body) if call.f == "read" => Some(Outcome::Ok(body.clone())),
            Some(_) => Some(Outcome::Ok(Value::Nil)),
            None if call.f == "read" => None,
            None => Some(reply.failed()),
        }
    }

    fn observe(&mut self, _: usize, call: &Call, outcome: &Outcome) {
        if let (Outcome::Ok(body), "read") = (outcome, call.f.as_ref()) {
            let context = body.get("context").cloned().unwrap_or_default();
            self.seen.lock().unwrap().insert(cart(call), (union(body), context));
        }
    }
}

fn union(body: &Value) -> BTreeSet<Value> {
    let siblings = body.get("values").and_then(Value::list).unwrap_or_default();
    siblings.iter().filter_map(Value::list).flatten().cloned().collect()
}

/// The number of acknowledged elements, and those among them that are missing from the last read of
/// their cart although it began later.
fn carts(seed: u64, options: &[(&str, Value)]) -> (usize, Vec<Value>) {
    let mut all = vec![("mode", Value::from("siblings"))];
    all.extend(options.iter().cloned());
    let load = Carts { added: 0, seen: Mutex::default() };
    let (history, _) =
        run::<QuorumKv, _>(sim_config(seed, &all), load).expect("it serves in the end");
    let mut last = BTreeMap::new();
    for read in history.ops().filter(|op| op.f() == "read" && op.is_ok()) {
        last.insert(read.arg().int(), (read.inv_rank(), union(&read.ret().unwrap())));
    }
    let added = history.ops().filter(|op| op.f() == "add" && op.is_ok());
    let added: Vec<(u32, i64)> =
        added.filter_map(|op| Some((op.res_rank(), op.arg().int()?))).collect();
    let is_lost = |(ended, element): &(u32, i64)| {
        let (began, cart) = &last[&Some(element / SIZE)];
        ended < began && !cart.contains(&(*element).into())
    };
    (added.len(), added.iter().filter(|added| is_lost(added)).map(|(_, e)| (*e).into()).collect())
}

#[test]
fn no_acknowledged_element_is_lost() {
    let mut sum = 0;
    for seed in healthy(seeds()) {
        let sloppy = seed % 2 == 1;
        let (added, lost) = carts(seed, &[("sloppy", sloppy.into())]);
        assert!(lost.is_empty(), "seed {seed}, sloppy {sloppy}: {lost:?} are lost");
        sum += added;
    }
    assert!(sum as u64 > 50 * seeds(), "too little happened: {sum} elements");
}

#[test]
fn sibling_drop_is_found() {
    let lost = |seed| !carts(seed, &[("bug", "sibling-drop".into())]).1.is_empty();
    assert!((0..400).any(lost), "it is never found");
}

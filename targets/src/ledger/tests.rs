//! Tests of the rules, and of whole clusters in the simulator, one of whose nodes is malicious.

use std::collections::BTreeMap;

use danso_vocab::{Call, Finding, Limits, NodeId, Outcome, Rng, Value};

use super::chain::Chain;
use super::client::outcome;
use super::keys::Keys;
use super::message::{Block, Certified, Message, Phase, Record, Spend, Vote};
use super::node::LedgerNode;
use super::settings::Settings;
use crate::kit::client::Reply;
use crate::kit::http::Method;
use crate::kit::sim::{SimConfig, SimWorkload, is_found, run, seeds_or, some_valid};
use crate::kit::{Boot, Input, Node, Now, Ready, Request, Ticket};

#[test]
fn only_its_own_node_can_sign_a_vote() {
    let keys = Keys::new(4);
    let vote = Vote::new(&keys, 2, Phase::Prevote, (7, 1), Some("b".to_owned()));
    assert!(vote.is_signed(&keys));
    for forged in [
        Vote { node: 3, ..vote.clone() },
        Vote { round: 2, ..vote.clone() },
        Vote { block: None, ..vote.clone() },
        Vote { phase: Phase::Precommit, ..vote.clone() },
        Vote { node: 5, ..vote.clone() },
        Vote { node: 0, ..vote },
    ] {
        assert!(!forged.is_signed(&keys), "{forged:?}");
    }
}

#[test]
fn a_coin_is_spent_once() {
    let spend = |coin, to| Spend { coin, to };
    let wanted = [spend(1, 7), spend(1, 8), spend(2, 7)];
    let mut chain = Chain::default();
    let first = chain.propose(wanted.iter());
    assert_eq!(first.spends, [spend(1, 7), spend(2, 7)]);
    let twice = Block { spends: vec![spend(1, 7), spend(1, 8)], ..first.clone() };
    assert!(chain.is_valid_next(&first) && !chain.is_valid_next(&twice));
    chain.append(Certified { block: first.clone(), votes: Vec::new() });
    assert_eq!(chain.owner(1), Some((1, 7)));
    let next = chain.propose(wanted.iter());
    assert_eq!((next.height, next.parent.clone(), next.spends.len()), (2, first.hash(), 0));
    let again = Block { spends: vec![spend(1, 8)], ..next.clone() };
    let elsewhere = Block { parent: String::new(), ..next.clone() };
    assert!(
        chain.is_valid_next(&next)
            && !chain.is_valid_next(&again)
            && !chain.is_valid_next(&elsewhere)
    );
}

/// A cluster whose last node does this, unless it is empty.
struct Member(LedgerNode);

/// The ticket of the request that makes the node malicious.
const MALICE: Ticket = Ticket(u64::MAX);

impl Node for Member {
    type Settings = (Settings, &'static str);
    type Message = Message;
    type Record = Record;
    const NAME: &'static str = LedgerNode::NAME;

    fn settings(options: &BTreeMap<String, Value>) -> Result<Self::Settings, String> {
        Ok((LedgerNode::settings(options)?, ""))
    }

    fn new(boot: Boot<Self::Settings>, records: Vec<Record>, now: Now) -> Member {
        let Boot { id, all, settings: (settings, act), rng, start } = boot;
        let is_malicious = all.last() == Some(&id) && !act.is_empty();
        let mut node = LedgerNode::new(Boot { id, all, settings, rng, start }, records, now);
        if is_malicious {
            let request = Request::new(Method::Post, &format!("/{act}"), ());
            node.step(now, Input::Request(MALICE, request));
        }
        Member(node)
    }

    fn step(&mut self, now: Now, input: Input<Message>) {
        self.0.step(now, input);
    }

    fn ready(&mut self, now: Now) -> Ready<Message, Record> {
        let mut ready = self.0.ready(now);
        ready.answers.retain(|(ticket, _)| *ticket != MALICE);
        ready
    }

    fn due(&self) -> u64 {
        self.0.due()
    }

    fn status(&self) -> Value {
        self.0.status()
    }

    fn compact(&self) -> Vec<Record> {
        self.0.compact()
    }
}

/// Several clients try to spend each coin. They ask the first three nodes, which are honest.
#[derive(Default)]
struct Coins {
    spent: i64,
    ended: usize,
}

impl SimWorkload for Coins {
    fn call(&mut self, client: usize, rng: &mut Rng) -> Call {
        if rng.chance(1, 20) {
            return Call::new("read", ());
        }
        self.spent += 1;
        Call::new("spend", [self.spent / 2, self.spent % 2 * 100 + client as i64])
    }

    fn home(&self, client: usize, call: &Call) -> Option<usize> {
        Some(if call.f == "read" { self.ended % 3 } else { client % 3 })
    }

    fn closing(&self) -> Vec<Call> {
        // One for each of the three nodes.
        vec![Call::new("read", ()); 3]
    }

    fn request(&self, _: usize, call: &Call) -> Request {
        match call.arg.pair() {
            Some((coin, to)) => {
                let body = Value::from_entries([("coin", coin.clone()), ("to", to.clone())]);
                Request::new(Method::Post, "/spends", body)
            }
            None => Request::new(Method::Get, "/chain", ()),
        }
    }

    fn outcome(&mut self, _: usize, call: &Call, reply: &Reply) -> Option<Outcome> {
        match (reply.done(), call.arg.pair()) {
            (Some(body), Some((_, to))) => Some(outcome(to, body)),
            (Some(body), None) => Some(Outcome::Ok(body.get("blocks")?.clone())),
            (None, Some(_)) if !reply.is_definite() => Some(Outcome::Info(reply.error())),
            (None, _) => None,
        }
    }

    fn observe(&mut self, _: usize, _: &Call, _: &Outcome) {
        self.ended += 1;
    }
}

/// A world with this bug whose last node does this.
fn world(seed: u64, bug: Option<&str>, act: &'static str) -> Result<(Finding, u64), String> {
    let bug = bug.map(|bug| ("bug".to_owned(), bug.into()));
    let settings = LedgerNode::settings(&bug.into_iter().collect()).unwrap();
    let sim_config = SimConfig {
        seed,
        nodes: 4,
        settings: (settings, act),
        clients: 4,
        fault_time: 4_000_000_000,
    };
    let (history, succeeded) = run::<Member, _>(sim_config, Coins::default())?;
    let checker = danso_checkers::find("hash-chain").unwrap().checker(&BTreeMap::new()).unwrap();
    Ok((checker.check(&history, &Limits::default()), succeeded))
}

#[test]
fn honest_nodes_agree_whatever_one_of_four_does() {
    let acts = ["", "equivocate", "equivocate", "replay", "withhold"];
    // Reading whole chains again and again makes these worlds slower than others.
    some_valid(seeds_or(5, 100), |seed| world(seed, None, acts[seed as usize % acts.len()]), 30);
}

#[test]
fn too_small_a_quorum_causes_forks() {
    let anomalies = ["fork", "double-spend", "lost-spend", "unexpected-spend"];
    is_found(|seed| world(seed, Some("small-quorum"), "equivocate"), &anomalies);
}

#[test]
fn a_malicious_node_counts_what_it_does() {
    let settings = (LedgerNode::settings(&BTreeMap::new()).unwrap(), "withhold");
    let all = NodeId::all(4);
    let boot = Boot { id: NodeId(4), all, settings, rng: Rng::new(1), start: 1 };
    let mut node = Member::new(boot, Vec::new(), Now::default()).0;
    let body = Value::from_entries([("coin", 1.into()), ("to", 2.into())]);
    let mut sent = 0;
    for time in 0..40 {
        let now = Now { mono: time * 50_000_000, wall: 0 };
        let spend = Request::new(Method::Post, "/spends", body.clone());
        node.step(now, Input::Request(Ticket(time), spend));
        sent += node.ready(now).messages.len();
    }
    let now = Now { mono: 2_000_000_000, wall: 0 };
    for ticket in [100, 101] {
        let behave = Request::new(Method::Post, "/behave", ());
        node.step(now, Input::Request(Ticket(ticket), behave));
    }
    let answers = node.ready(now).answers;
    let count = |ticket| {
        let (_, response) = answers.iter().find(|(other, _)| *other == Ticket(ticket)).unwrap();
        response.body.get("withheld").unwrap().int().unwrap()
    };
    assert!(sent > 0 && count(100) > 0 && count(101) == 0, "{sent}: {answers:?}");
}

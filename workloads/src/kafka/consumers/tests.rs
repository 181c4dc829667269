use std::collections::BTreeMap;

use danso_vocab::event::note;
use danso_vocab::{Event, History, Limits, NodeId, Note, Process, Time, Verdict};

use super::*;
use crate::kafka::{PARAMS, WORKLOAD};
use crate::simulation::Simulation;

/// The load lasts this many seconds.
const SECONDS: u64 = 2;

#[derive(Clone, Copy, PartialEq)]
enum Bug {
    None,
    /// A transaction of unknown outcome commits only its first message.
    Tears,
    /// Messages of aborted transactions are visible.
    ShowsAborted,
    /// The logs are empty after the load.
    Forgets,
    /// A new consumer starts at the end of the logs.
    StartsAtEnd,
}

/// Logs, and the positions of the only consumer. Each seventh transaction is aborted, and each
/// eleventh one has an unknown outcome.
struct Broker {
    bug: Bug,
    is_group: bool,
    logs: BTreeMap<String, Vec<Value>>,
    positions: BTreeMap<String, usize>,
    transactions: u32,
}

impl Broker {
    fn poll(&mut self, now: Time) -> Value {
        let is_forgotten = self.bug == Bug::Forgets && now.secs() > SECONDS as f64;
        let read = |(key, log): (&String, &Vec<Value>)| {
            let from = self.positions.insert(key.clone(), log.len()).unwrap_or(0);
            let entries = (0..).zip(log).skip(from).filter(|_| !is_forgotten);
            let pairs = entries.map(|(at, message)| Value::from([Value::Int(at), message.clone()]));
            (key.clone(), Value::List(pairs.collect()))
        };
        Value::Map(self.logs.iter().map(read).collect())
    }

    fn answer(&mut self, call: &Call, now: Time) -> Outcome {
        if matches!(&*call.f, "assign" | "subscribe") {
            if self.bug == Bug::StartsAtEnd {
                self.poll(now);
            } else if !self.is_group {
                self.positions.clear();
            }
            return Outcome::Ok(Value::Nil);
        }
        self.transactions += u32::from(call.f == "txn");
        let is_every = |nth: u32| call.f == "txn" && self.transactions.is_multiple_of(nth);
        let (is_aborted, is_unknown) = (is_every(7), is_every(11));
        let (before, mut sent) = (self.positions.clone(), Vec::<(String, Value)>::new());
        let mut result = Vec::new();
        for micro in call.arg.list().unwrap() {
            let [f, key, message] = micro.list().unwrap() else {
                result.push(Value::from(["poll".into(), self.poll(now)]));
                continue;
            };
            let name = key.str().unwrap();
            let earlier = sent.iter().filter(|(other, _)| other == name).count();
            let offset = Value::Int((self.logs.get(name).map_or(0, Vec::len) + earlier) as i64);
            result.push(Value::from([f.clone(), key.clone(), [offset, message.clone()].into()]));
            sent.push((name.to_owned(), message.clone()));
        }
        let (kept, outcome) = if is_aborted {
            self.positions = before;
            let kept = if self.bug == Bug::ShowsAborted { sent.len() } else { 0 };
            (kept, Outcome::Fail("aborted".into()))
        } else if is_unknown {
            (if self.bug == Bug::Tears { 1 } else { sent.len() }, Outcome::Info("timeout".into()))
        } else {
            (sent.len(), Outcome::Ok(result.into()))
        };
        for (key, message) in sent.into_iter().take(kept) {
            self.logs.entry(key).or_default().push(message);
        }
        outcome
    }
}

fn given(polls: &str, ops: &[&str]) -> [(&'static str, Value); 2] {
    let mix = ops.iter().map(|f| ((*f).to_owned(), Value::Int(1))).collect();
    [("polls", polls.into()), ("mix", Value::Map(mix))]
}

/// The first anomaly of a run, which must otherwise be valid.
fn anomaly(polls: &str, ops: &[&str], bug: Bug) -> Option<String> {
    let (logs, positions) = (BTreeMap::new(), BTreeMap::new());
    let is_group = polls == "subscribe";
    let mut broker = Broker { bug, is_group, logs, positions, transactions: 0 };
    let closing = Event::Note(Note::new(note::PHASE, "closing"));
    let (mut events, mut process) = (vec![(Time(SECONDS * 1_000_000_000), closing)], Process(0));
    // The simulation's own history does not mark the closing phase.
    let mut record = |call: &Call, _: NodeId, now: Time| {
        let outcome = broker.answer(call, now);
        events.push((now, Event::Invoke { process, node: None, call: call.clone() }));
        events.push((Time(now.0 + 1), Event::Complete { process, outcome: outcome.clone() }));
        process.0 += u32::from(matches!(outcome, Outcome::Info(_)));
        outcome
    };
    Simulation::new(&WORKLOAD, &given(polls, ops), 1).run(SECONDS, &mut record);
    events.sort_by_key(|(time, _)| *time);
    let history = History::from_events(events).unwrap();
    let finding = (WORKLOAD.checkers)(&params(polls, ops))[0].check(&history, &Limits::default());
    assert!(ops.iter().all(|f| history.counts()[*f].ok > 0));
    assert_ne!(finding.verdict, Verdict::Unknown, "{}", finding.reason);
    finding.anomalies.first().map(|anomaly| anomaly.name.to_string())
}

#[test]
fn transactions_must_be_atomic_and_durable() {
    let found = |ops: &[&str], bug| anomaly("assign", ops, bug);
    assert_eq!(found(&["send", "poll", "txn", "assign"], Bug::None), None);
    assert_eq!(found(&["txn"], Bug::Tears).as_deref(), Some("lost-write"));
    assert_eq!(found(&["txn"], Bug::ShowsAborted).as_deref(), Some("aborted-read"));
    assert_eq!(found(&["send"], Bug::Forgets).as_deref(), Some("lost-write"));
}

#[test]
fn a_group_must_receive_every_message() {
    let found = |bug| anomaly("subscribe", &["send", "poll", "txn", "subscribe"], bug);
    assert_eq!(found(Bug::None), None);
    assert_eq!(found(Bug::StartsAtEnd).as_deref(), Some("lost-write"));
}

fn params(polls: &str, ops: &[&str]) -> Params {
    let given = given(polls, ops).map(|(name, value)| (name.to_owned(), value));
    Params::complete(PARAMS, &given.into()).unwrap()
}

const WORKER: WorkerInfo = WorkerInfo { worker: 0, workers: 1, nodes: 1 };

#[test]
fn a_consumer_is_replaced_if_its_position_is_in_doubt() {
    let (ok, fail) = (|| Outcome::Ok(Value::Nil), || Outcome::Fail("refused".into()));
    let calls = |f: &str| {
        let mut load = ConsumerGenerator::new(&params("assign", &[f]), WORKER).unwrap();
        [fail(), ok(), fail(), ok(), Outcome::Info("timeout".into()), ok()].map(|outcome| {
            let Step::Invoke(call) = load.next(&mut Rng::new(1)) else { panic!("it ended") };
            load.observe(&call, &outcome);
            call.f
        })
    };
    assert_eq!(calls("poll"), ["assign", "assign", "poll", "assign", "poll", "assign"]);
    assert_eq!(calls("txn"), ["assign", "assign", "txn", "txn", "txn", "assign"]);
}

#[test]
fn the_mix_must_fit_the_kind_of_polls() {
    let wrong = [("from-offsets", "txn"), ("assign", "subscribe"), ("subscribe", "commit-offsets")];
    for (polls, f) in wrong {
        assert!((WORKLOAD.generator)(&params(polls, &["send"]), WORKER).is_ok());
        assert!((WORKLOAD.generator)(&params(polls, &["send", f]), WORKER).is_err());
    }
}

#[test]
fn plans_need_not_store_the_default_kind_of_polls() {
    let stored = crate::stored_params(&WORKLOAD, &params("from-offsets", &["send"]));
    assert!(!stored.contains_key("polls"));
    for make in [WORKLOAD.generator, WORKLOAD.closing] {
        assert!(make(&Params::stored(stored.clone()), WORKER).is_ok());
    }
}

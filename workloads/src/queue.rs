//! Workload `queue`: producers and consumers of a queue with partitions, judged by the guarantees
//! of the queue.
//!
//! **Roles.** Of every four workers one only produces, one only consumes, and two do both as `mix`
//! says. By default as many messages are consumed as produced, given that an acknowledgement is a
//! call too. Every value is sent once: worker *w* of *n* sends *w*, *w* + *n*, *w* + 2*n*…
//!
//! **Consumers.** A consumer acknowledges `ack` percent of its messages, rejects `nack` percent for
//! redelivery, and ignores the rest, like a consumer that crashes. Without `ack`, a delivery consumes
//! its message.
//!
//! **Closing.** Every partition is drained until it is empty, and its dead letters are listed. Only
//! that distinguishes a lost message from one that is still in flight. A drain that leaves messages
//! behind is repeated for `drain-timeout` seconds; messages that remain after that are stuck. So
//! `drain-timeout` must be longer than a message stays invisible. Without it, the drains are repeated
//! in rounds (`end_of_run.rs`).
//!
//! **Guarantees.** `guarantee` says how often a message is delivered. With `at-most-once` a message
//! is acknowledged on delivery, and losses are not checked; otherwise it is redelivered until
//! acknowledged. `idempotent` says whether a retried `enqueue` may have added its message twice;
//! with `exactly-once` it never may.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use danso_checkers::delivery::{Delivery, Guarantee, Order, delivery};
use danso_vocab::{
    Call, Generator, OpSpec, Outcome, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo,
    Workload,
};

use crate::end_of_run::{Bound, EndOfRun, Repetition};
use crate::generators::weighted;
use crate::mix;

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "queue",
    about: "lost, duplicated, invented and reordered messages of a queue",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| Ok(Box::new(QueueGenerator::new(params, info)?)),
    closing: |params, info| Ok(Box::new(QueueClosing::new(params, info)?)),
    checkers: |params| vec![Box::new(checker(params).unwrap_or(delivery(Guarantee::AtLeastOnce)))],
};

pub(crate) fn end_of_run(params: &Params) -> EndOfRun {
    let guarantee = params.get("guarantee").str();
    EndOfRun {
        bound: Some(Bound {
            name: "drain-timeout",
            unit: Duration::from_secs(1),
            in_rounds: 2.into(),
        }),
        repetition: Some(Repetition { consumes: true, ..Repetition::OF_JOBS }),
        forbids_duplicates: matches!(guarantee, Some("at-most-once" | "exactly-once")),
        ..EndOfRun::default()
    }
}

const OPS: &[OpSpec] = &[
    OpSpec { f: "enqueue", about: "put a message into the partition", reads: false },
    OpSpec {
        f: "dequeue",
        about: "get the next message; nil if there is none; `auto` acknowledges it at once",
        reads: false,
    },
    OpSpec { f: "ack", about: "acknowledge a delivery", reads: false },
    OpSpec {
        f: "nack",
        about: "reject a delivery, so that the message is delivered again",
        reads: false,
    },
    OpSpec { f: "drain", about: "take all messages, and report what is left", reads: false },
    OpSpec { f: "dead-letters", about: "list the dead letters", reads: true },
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec { name: "partitions", about: "partitions in use", default: || 4.into() },
    ParamSpec {
        name: "mix",
        about: "how often workers that do both enqueue and dequeue, relative to each other",
        default: || Value::from_entries([("enqueue", 2.into()), ("dequeue", 5.into())]),
    },
    ParamSpec {
        name: "ack",
        about: "percentage of deliveries that are acknowledged; false if a delivery consumes its message",
        default: || 90.into(),
    },
    ParamSpec {
        name: "nack",
        about: "percentage of deliveries that are rejected; the rest gets no response",
        default: || 5.into(),
    },
    ParamSpec {
        name: "guarantee",
        about: "`at-most-once`, `at-least-once` or `exactly-once`",
        default: || "at-least-once".into(),
    },
    ParamSpec {
        name: "order",
        about: "messages that must be delivered in order: those of a `partition`, of a `producer`, or `none`",
        default: || "partition".into(),
    },
    ParamSpec {
        name: "idempotent",
        about: "whether retries of a send add a message only once",
        default: || true.into(),
    },
    ParamSpec {
        name: "drain-timeout",
        about: "seconds after which an undelivered message counts as stuck. Without it, the \
                drains are repeated until `expect.deadline`",
        default: || 8.into(),
    },
    DEAD_LETTERS,
];

pub(crate) const DEAD_LETTERS: ParamSpec = ParamSpec {
    name: "dead-letters",
    about: "whether the queue has dead letters",
    default: || true.into(),
};

/// Turns off an operation that the client lacks. Returns whether a queue can do without it.
pub fn leave_out(f: &str, params: &mut BTreeMap<String, Value>) -> bool {
    let off = match f {
        "ack" | "dead-letters" => Value::Bool(false),
        "nack" => Value::Int(0),
        _ => return false,
    };
    params.insert(f.to_owned(), off);
    true
}

fn is_off(params: &Params, name: &str) -> bool {
    params.get(name).bool() == Some(false)
}

/// Pause between two drains of a partition.
const DRAIN_INTERVAL: Duration = Duration::from_millis(250);

/// Failed drains or listings of one partition before the worker moves on to the next one.
const MAX_FAILURES: u32 = 40;

fn guarantee(params: &Params) -> Result<Guarantee, ParamError> {
    match params.get("guarantee").str() {
        Some("at-most-once") => Ok(Guarantee::AtMostOnce),
        Some("at-least-once") => Ok(Guarantee::AtLeastOnce),
        Some("exactly-once") => Ok(Guarantee::ExactlyOnce),
        _ => {
            let want = "`at-most-once`, `at-least-once` or `exactly-once`";
            Err(mix::bad(params, "guarantee", want))
        }
    }
}

/// The guarantees of the queue.
fn checker(params: &Params) -> Result<Delivery, ParamError> {
    let order = match params.get("order").str() {
        Some("partition") => Order::PerPartition,
        Some("producer") => Order::PerProducer,
        Some("none") => Order::Any,
        _ => return Err(mix::bad(params, "order", "`partition`, `producer` or `none`")),
    };
    let guarantee = guarantee(params)?;
    let checker = delivery(guarantee).order(order);
    let checker = match params.get("idempotent").bool() {
        Some(true) => checker.idempotent(),
        Some(false) => checker,
        None => return Err(mix::bad(params, "idempotent", "true or false")),
    };
    let checker = match params.get(DEAD_LETTERS.name) {
        Value::Bool(false) => checker.without_dead_letters(),
        Value::Bool(true) | Value::Nil => checker,
        _ => return Err(mix::bad(params, DEAD_LETTERS.name, "true or false")),
    };
    Ok(if guarantee == Guarantee::AtMostOnce || is_off(params, "ack") {
        checker
    } else {
        checker.acknowledged_if_possible()
    })
}

fn partitions(params: &Params) -> Result<u64, ParamError> {
    params.int("partitions", 1..=10_000).map(|partitions| partitions as u64)
}

fn partition(number: u64) -> Value {
    Value::Int(number as i64)
}

/// The calls of a worker during the load.
struct QueueGenerator {
    partitions: u64,
    /// Weights of `enqueue` and `dequeue`.
    weights: [u64; 2],
    /// Of 100 deliveries: how many are acknowledged, and how many are rejected with `nack`.
    shares: [u64; 2],
    auto: bool,
    /// The next value, and the difference to the one after it.
    next: i64,
    step: i64,
    /// The partition and the delivery that the worker has not settled yet.
    held: Option<(Value, Value)>,
}

impl QueueGenerator {
    fn new(params: &Params, info: WorkerInfo) -> Result<QueueGenerator, ParamError> {
        checker(params)?;
        let both = mix::weights(params, &OPS[..2])?;
        let weights = match info.worker % 4 {
            _ if info.workers < 4 => [both[0], both[1]],
            0 => [1, 0],
            1 => [0, 1],
            _ => [both[0], both[1]],
        };
        let consumes = is_off(params, "ack");
        let ack = if consumes { 0 } else { params.int("ack", 0..=100)? };
        let nack = if consumes { 0 } else { params.int("nack", 0..=100 - ack)? };
        Ok(QueueGenerator {
            partitions: partitions(params)?,
            weights,
            shares: [ack as u64, nack as u64],
            auto: consumes || guarantee(params)? == Guarantee::AtMostOnce,
            next: info.worker.into(),
            step: info.workers.max(1).into(),
            held: None,
        })
    }

    /// The call that settles this delivery; `None` if the worker ignores the delivery.
    fn settle(&mut self, rng: &mut Rng) -> Option<Call> {
        let (partition, delivery) = self.held.take()?;
        let [ack, nack] = self.shares;
        let f = match rng.below(100) {
            drawn if drawn < ack => "ack",
            drawn if drawn < ack + nack => "nack",
            _ => return None,
        };
        Some(Call::new(f, delivery).on(partition))
    }
}

impl Generator for QueueGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        if let Some(call) = self.settle(rng) {
            return Step::Invoke(call);
        }
        let partition = partition(rng.shared_in_burst(|rng| rng.below(self.partitions)));
        let call = if weighted(&self.weights, rng) == Some(0) {
            let value = self.next;
            self.next += self.step;
            Call::new("enqueue", value)
        } else if self.auto {
            Call::new("dequeue", "auto")
        } else {
            Call::new("dequeue", ())
        };
        Step::Invoke(call.on(partition))
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        if let (Outcome::Ok(ret), "dequeue", Some(partition)) = (outcome, &*call.f, &call.key) {
            self.held = ret.get("delivery").map(|delivery| (partition.clone(), delivery.clone()));
        }
    }
}

/// The closing phase of a worker: drains its share of the partitions, one after the other.
struct QueueClosing {
    partitions: VecDeque<u64>,
    /// Drains of one partition that may leave messages behind.
    max_drains: u32,
    drained: u32,
    failures: u32,
    /// The partition is empty; its dead letters are listed next.
    empty: bool,
    has_dead_letters: bool,
    pause: bool,
}

impl QueueClosing {
    fn new(params: &Params, info: WorkerInfo) -> Result<QueueClosing, ParamError> {
        let workers = u64::from(info.workers.max(1));
        let mine = |p: &u64| p % workers == u64::from(info.worker);
        let timeout = params.duration_in("drain-timeout", Duration::from_secs(1), 0..=3_600)?;
        let max_drains = timeout.as_millis() / DRAIN_INTERVAL.as_millis();
        Ok(QueueClosing {
            partitions: (0..partitions(params)?).filter(mine).collect(),
            max_drains: max_drains as u32,
            drained: 0,
            failures: 0,
            empty: false,
            has_dead_letters: !is_off(params, DEAD_LETTERS.name),
            pause: false,
        })
    }

    fn next_partition(&mut self) {
        self.partitions.pop_front();
        (self.drained, self.failures, self.empty) = (0, 0, false);
    }
}

impl Generator for QueueClosing {
    fn next(&mut self, _: &mut Rng) -> Step {
        if std::mem::take(&mut self.pause) {
            return Step::Wait(DRAIN_INTERVAL);
        }
        let Some(number) = self.partitions.front() else { return Step::Done };
        let f = if self.empty { "dead-letters" } else { "drain" };
        Step::Invoke(Call::new(f, ()).on(partition(*number)))
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        let Outcome::Ok(ret) = outcome else {
            self.failures += 1;
            self.pause = true;
            if self.failures >= MAX_FAILURES {
                self.next_partition();
            }
            return;
        };
        if call.f == "dead-letters" {
            return self.next_partition();
        }
        let left = ret.get("left").and_then(Value::list).is_some_and(|left| !left.is_empty());
        self.drained += 1;
        self.empty = !left || self.drained > self.max_drains;
        self.pause = !self.empty;
        if self.empty && !self.has_dead_letters {
            self.next_partition();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;

    fn params(given: &[(&str, Value)]) -> Params {
        let given = given.iter().map(|(k, v)| ((*k).to_owned(), v.clone())).collect();
        Params::complete(PARAMS, &given).unwrap()
    }

    fn info(worker: u32) -> WorkerInfo {
        WorkerInfo { worker, workers: 6, nodes: 3 }
    }

    /// The calls of a worker if every dequeue returns a new delivery.
    fn run(params: &Params, worker: u32) -> BTreeMap<String, Vec<Call>> {
        let mut load = QueueGenerator::new(params, info(worker)).unwrap();
        let mut rng = Rng::new(worker.into());
        let mut calls = BTreeMap::<String, Vec<Call>>::new();
        for n in 0..3_000 {
            let Step::Invoke(call) = load.next(&mut rng) else { panic!("the load never ends") };
            let delivery = Value::from_entries([("value", 1.into()), ("delivery", n.into())]);
            load.observe(&call, &Outcome::Ok(delivery));
            calls.entry(call.f.to_string()).or_default().push(call);
        }
        calls
    }

    #[test]
    fn workers_have_roles_and_values_are_unique() {
        let params = params(&[]);
        let mut sent = BTreeSet::new();
        for worker in 0..6 {
            let calls = run(&params, worker);
            assert_eq!(calls.contains_key("enqueue"), worker % 4 != 1);
            assert_eq!(calls.contains_key("dequeue"), worker % 4 != 0);
            for call in calls.get("enqueue").into_iter().flatten() {
                assert!(sent.insert(call.arg.clone()), "{call:?}");
            }
        }
        let alone =
            QueueGenerator::new(&params, WorkerInfo { worker: 0, workers: 1, nodes: 1 }).unwrap();
        assert_eq!(alone.weights, [2, 5]);
    }

    #[test]
    fn deliveries_are_settled_in_their_shares() {
        let calls = run(&params(&[("ack", 60.into()), ("nack", 30.into())]), 1);
        let count = |f: &str| calls.get(f).map_or(0, Vec::len);
        let (dequeues, acks, nacks) = (count("dequeue"), count("ack"), count("nack"));
        assert!((50..70).contains(&(acks * 100 / dequeues)), "{acks} of {dequeues}");
        assert!((25..35).contains(&(nacks * 100 / dequeues)), "{nacks} of {dequeues}");
        let deliveries: BTreeSet<&Value> = calls["ack"].iter().map(|call| &call.arg).collect();
        assert_eq!(deliveries.len(), acks);
        let auto = run(&params(&[("guarantee", "at-most-once".into())]), 1);
        assert!(auto["dequeue"].iter().all(|call| call.arg.str() == Some("auto")));
    }

    /// The calls of a closing phase if the first `leaves` drains leave something behind.
    fn closing(params: &Params, mut leaves: u32) -> Vec<String> {
        let mut closing = QueueClosing::new(params, info(1)).unwrap();
        let mut rng = Rng::new(0);
        let mut asked = Vec::new();
        loop {
            match closing.next(&mut rng) {
                Step::Done => return asked,
                Step::Wait(_) => asked.push("wait".to_owned()),
                Step::Invoke(call) => {
                    asked.push(format!("{} {}", call.f, call.key.clone().unwrap_or_default()));
                    let left: Vec<Value> = if leaves > 0 { vec![1.into()] } else { Vec::new() };
                    leaves = leaves.saturating_sub(1);
                    let none = Value::List(Vec::new());
                    let ret = Value::from_entries([("values", none), ("left", left.into())]);
                    closing.observe(&call, &Outcome::Ok(ret));
                }
            }
        }
    }

    #[test]
    fn the_closing_drains_its_partitions_to_the_end() {
        let eight = [("partitions", Value::from(8))];
        let asked = closing(&params(&eight), 1);
        let want = ["drain 1", "wait", "drain 1", "dead-letters 1", "drain 7", "dead-letters 7"];
        assert_eq!(asked, want);
        let impatient = [eight[0].clone(), ("drain-timeout", 1.into())];
        let asked = closing(&params(&impatient), u32::MAX);
        assert_eq!(asked.iter().filter(|a| *a == "drain 1").count(), 5);
        assert_eq!(asked.last().map(String::as_str), Some("dead-letters 7"));
        // A partition that does not answer is given up eventually.
        let mut deaf = QueueClosing::new(&params(&[]), info(1)).unwrap();
        let mut rng = Rng::new(0);
        for _ in 0..200 {
            if let Step::Invoke(call) = deaf.next(&mut rng) {
                deaf.observe(&call, &Outcome::Fail("no-leader".into()));
            }
        }
        assert_eq!(deaf.next(&mut rng), Step::Done);
    }

    #[test]
    fn nonsense_is_refused() {
        for (name, value) in [
            ("partitions", Value::Int(0)),
            ("ack", 101.into()),
            ("nack", 20.into()),
            ("guarantee", "twice".into()),
            ("order", "random".into()),
            ("idempotent", "yes".into()),
            ("mix", Value::from_entries([("ack", 1.into())])),
        ] {
            let refused = QueueGenerator::new(&params(&[(name, value.clone())]), info(0));
            assert!(refused.is_err(), "{name} = {value}");
        }
        assert!(QueueClosing::new(&params(&[("drain-timeout", (-1).into())]), info(0)).is_err());
    }
}

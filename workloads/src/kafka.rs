//! Workload `kafka`: send messages to logs, poll them from an offset on, and commit the offsets
//! reached.
//!
//! No message is sent twice. A worker polls all logs, each from the offset after the last one it
//! saw; it commits what it saw, and from time to time it reads the committed offsets and continues
//! from there, like a consumer that replaces another one.
//!
//! **Closing.** After everything has healed, each node is polled from the beginning until it
//! returns no more messages, and once again after `settle` ms.
//!
//! With another value of `polls`, consumers keep their own positions: see `kafka/consumers.rs`.

mod consumers;

use std::collections::BTreeMap;
use std::time::Duration;

use danso_checkers::kafka::Kafka;
use danso_vocab::{
    Call, Generator, OpSpec, Outcome, ParamError, ParamSpec, Params, Rng, Step, Value, WorkerInfo,
    Workload,
};

use crate::end_of_run::EndOfRun;
use crate::generators::weighted;
use crate::{mix, optional};
use consumers::{ConsumerClosing, ConsumerGenerator};

/// The workload.
pub const WORKLOAD: Workload = Workload {
    name: "kafka",
    about: "lost, duplicated and skipped messages: logs with offsets",
    ops: OPS,
    params: PARAMS,
    generator: |params, info| match Polls::new(params)? {
        Polls::FromOffsets => Ok(Box::new(KafkaGenerator::new(params, info)?)),
        Polls::Assign | Polls::Subscribe => Ok(Box::new(ConsumerGenerator::new(params, info)?)),
    },
    closing: |params, info| match Polls::new(params)? {
        Polls::FromOffsets => Ok(Box::new(KafkaClosing::new(params, info)?)),
        Polls::Assign | Polls::Subscribe => Ok(Box::new(ConsumerClosing::new(params, info)?)),
    },
    checkers: |params| {
        let judge = settle(params).map(|settle| Box::new(Kafka::settle(settle)));
        judge.into_iter().map(|judge| judge as Box<dyn danso_vocab::Checker>).collect()
    },
};

pub(crate) fn end_of_run(_: &Params) -> EndOfRun {
    EndOfRun { forbids_duplicates: true, mixed_kind: Some("txn"), ..EndOfRun::of_consumers() }
}

const OPS: &[OpSpec] = &[
    OpSpec { f: "send", about: "append the message; its offset", reads: false },
    OpSpec {
        f: "poll",
        about: "{log: offset …}: messages from these offsets on; {log: [[offset message] …] …}",
        reads: true,
    },
    OpSpec {
        f: "commit-offsets",
        about: "{log: offset …}: messages up to these offsets are processed",
        reads: false,
    },
    OpSpec {
        f: "list-committed-offsets",
        about: "[log …]: their committed offsets, {log: offset …}",
        reads: true,
    },
    optional::TXN,
    optional::ASSIGN,
    optional::SUBSCRIBE,
];

const PARAMS: &[ParamSpec] = &[
    ParamSpec { name: "keys", about: "logs in use", default: || 4.into() },
    ParamSpec {
        name: "mix",
        about: "how often to send, poll, commit and list, relative to each other",
        default: || {
            Value::from_entries([
                ("send", 8.into()),
                ("poll", 8.into()),
                ("commit-offsets", 3.into()),
                ("list-committed-offsets", 1.into()),
            ])
        },
    },
    ParamSpec {
        name: "settle",
        about: "ms after all faults have healed until a missing message counts as lost. Without it, \
                the final polls are repeated until `expect.deadline`",
        default: || 2_000.into(),
    },
    optional::POLLS,
];

/// Where a poll begins: the parameter `polls`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Polls {
    FromOffsets,
    Assign,
    Subscribe,
}

impl Polls {
    fn new(params: &Params) -> Result<Polls, ParamError> {
        // Plans store it only if it has another value.
        if params.get(optional::POLLS.name).is_nil() {
            return Ok(Polls::FromOffsets);
        }
        let words = [
            ("from-offsets", Polls::FromOffsets),
            ("assign", Polls::Assign),
            ("subscribe", Polls::Subscribe),
        ];
        params.word(optional::POLLS.name, &words)
    }

    /// The operations that `mix` may have.
    fn ops(self) -> [&'static str; 4] {
        match self {
            Polls::FromOffsets => ["send", "poll", "commit-offsets", "list-committed-offsets"],
            Polls::Assign => ["send", "poll", "txn", "assign"],
            Polls::Subscribe => ["send", "poll", "txn", "subscribe"],
        }
    }
}

/// The weights of [`OPS`].
fn weights(params: &Params) -> Result<Vec<u64>, ParamError> {
    let (weights, allowed) = (mix::weights(params, OPS)?, Polls::new(params)?.ops());
    if OPS.iter().any(|op| mix::has(params, op.f) && !allowed.contains(&op.f)) {
        let (polls, allowed) = (params.get(optional::POLLS.name), allowed.join(", "));
        return Err(
            params.bad("mix", &format!("weights only for {allowed}, as `polls` is {polls}"))
        );
    }
    Ok(weights)
}

fn settle(params: &Params) -> Result<Duration, ParamError> {
    params.millis("settle", 0..=10_000)
}

fn keys(params: &Params) -> Result<Vec<String>, ParamError> {
    let count = params.int("keys", 1..=1_000)?;
    Ok((0..count).map(|number| format!("log-{number}")).collect())
}

/// The next offset to poll in each log.
#[derive(Clone, Default)]
struct Positions(BTreeMap<String, i64>);

impl Positions {
    fn start(keys: &[String]) -> Positions {
        Positions(keys.iter().map(|key| (key.clone(), 0)).collect())
    }

    fn poll(&self) -> Call {
        Call::new("poll", map(self.0.iter().map(|(key, offset)| (key, *offset))))
    }

    /// Moves past the messages of an answer; returns whether it has any.
    fn advance(&mut self, shown: &Value) -> bool {
        let mut any = false;
        for (key, position) in &mut self.0 {
            let offsets = shown.get(key).and_then(Value::list).unwrap_or_default().iter();
            let last = offsets.filter_map(|pair| pair.pair()?.0.int()).max();
            if let Some(next) = last.and_then(|last| last.checked_add(1)) {
                any = true;
                *position = next.max(*position);
            }
        }
        any
    }
}

fn map<'a>(offsets: impl Iterator<Item = (&'a String, i64)>) -> Value {
    Value::Map(offsets.map(|(key, offset)| (key.clone(), offset.into())).collect())
}

/// The calls of a worker during the load.
struct KafkaGenerator {
    keys: Vec<String>,
    weights: Vec<u64>,
    next: i64,
    step: i64,
    positions: Positions,
}

impl KafkaGenerator {
    fn new(params: &Params, info: WorkerInfo) -> Result<KafkaGenerator, ParamError> {
        settle(params)?;
        let keys = keys(params)?;
        Ok(KafkaGenerator {
            weights: weights(params)?,
            next: info.worker.into(),
            step: info.workers.max(1).into(),
            positions: Positions::start(&keys),
            keys,
        })
    }
}

impl Generator for KafkaGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        let op = weighted(&self.weights, rng).map_or("poll", |op| OPS[op].f);
        let read: Vec<_> = self.positions.0.iter().filter(|(_, next)| **next > 0).collect();
        Step::Invoke(match op {
            "send" => {
                let message = self.next;
                self.next += self.step;
                let key =
                    rng.shared_in_burst(|rng| rng.pick(&self.keys)).cloned().unwrap_or_default();
                Call::new("send", message).on(key)
            }
            "commit-offsets" if !read.is_empty() => Call::new(
                "commit-offsets",
                map(read.into_iter().map(|(key, next)| (key, next - 1))),
            ),
            "list-committed-offsets" => Call::new("list-committed-offsets", self.keys.clone()),
            _ => self.positions.poll(),
        })
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        let Outcome::Ok(ret) = outcome else { return };
        match &*call.f {
            "poll" => drop(self.positions.advance(ret)),
            "list-committed-offsets" => {
                // Many systems list 0 if no offset was committed, so the worker then reads from the
                // beginning.
                let next =
                    |committed: i64| if committed > 0 { committed.checked_add(1) } else { None };
                for (key, position) in &mut self.positions.0 {
                    let committed = ret.get(key).and_then(Value::int);
                    *position = committed.and_then(next).unwrap_or(0);
                }
            }
            _ => {}
        }
    }
}

/// The closing phase of one worker per node: reads everything, and polls once more.
struct KafkaClosing {
    positions: Positions,
    settle: Duration,
    /// Empty answers that are still required.
    left: u32,
    pause: Option<Duration>,
}

/// The pause before a failed poll is repeated.
const RETRY_DELAY: Duration = Duration::from_millis(100);

impl KafkaClosing {
    fn new(params: &Params, info: WorkerInfo) -> Result<KafkaClosing, ParamError> {
        Ok(KafkaClosing {
            positions: Positions::start(&keys(params)?),
            settle: settle(params)?,
            left: 2 * u32::from(info.is_first_at_home()),
            pause: None,
        })
    }
}

impl Generator for KafkaClosing {
    fn next(&mut self, _: &mut Rng) -> Step {
        match self.pause.take() {
            _ if self.left == 0 => Step::Done,
            Some(pause) => Step::Wait(pause),
            None => Step::Invoke(self.positions.poll()),
        }
    }

    fn observe(&mut self, _: &Call, outcome: &Outcome) {
        match outcome {
            Outcome::Ok(shown) => {
                if !self.positions.advance(shown) {
                    self.left -= 1;
                    // A poll is final only if it begins strictly after that time.
                    self.pause = Some(self.settle + RETRY_DELAY);
                }
            }
            _ => self.pause = Some(RETRY_DELAY),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WORKER: WorkerInfo = WorkerInfo { worker: 0, workers: 2, nodes: 2 };

    fn params() -> Params {
        Params::complete(PARAMS, &[("keys".to_owned(), 1.into())].into()).unwrap()
    }

    fn shows(pairs: &[[i64; 2]]) -> Value {
        Value::from_entries([(
            "log-0",
            Value::List(pairs.iter().map(|pair| Value::from(*pair)).collect()),
        )])
    }

    #[test]
    fn a_worker_reads_on_and_goes_back_to_what_was_committed() {
        let mut load = KafkaGenerator::new(&params(), WORKER).unwrap();
        let at = |load: &KafkaGenerator| load.positions.0["log-0"];
        let poll = load.positions.poll();
        load.observe(&poll, &Outcome::Ok(shows(&[[0, 5], [3, 7]])));
        assert_eq!(at(&load), 4);
        load.observe(&poll, &Outcome::Ok(shows(&[])));
        assert_eq!(at(&load), 4);
        let list = Call::new("list-committed-offsets", ["log-0"]);
        load.observe(&list, &Outcome::Ok(Value::from_entries([("log-0", 1.into())])));
        assert_eq!(at(&load), 2);
        load.observe(&list, &Outcome::Ok(Value::from_entries([("log-0", 0.into())])));
        assert_eq!(at(&load), 0);
        load.observe(&list, &Outcome::Ok(Value::from_entries([])));
        assert_eq!(at(&load), 0);
        load.observe(&poll, &Outcome::Ok(shows(&[[i64::MAX, 5]])));
        assert_eq!(at(&load), 0);
    }

    #[test]
    fn in_the_end_everything_is_read_and_looked_for_once_more() {
        let mut closing = KafkaClosing::new(&params(), WORKER).unwrap();
        let mut rng = Rng::new(1);
        let answers = [shows(&[[0, 1]]), shows(&[[1, 2]]), shows(&[]), shows(&[])];
        let mut asked = Vec::new();
        let mut waited = Duration::ZERO;
        let mut answers = answers.into_iter();
        loop {
            match closing.next(&mut rng) {
                Step::Invoke(call) => {
                    asked.push(call.arg.get("log-0").and_then(Value::int).unwrap());
                    closing.observe(&call, &Outcome::Ok(answers.next().unwrap()));
                }
                Step::Wait(pause) => waited += pause,
                Step::Done => break,
            }
        }
        assert_eq!(asked, [0, 1, 2, 2]);
        assert!(waited > Duration::from_secs(2), "{waited:?}");
        let mut silent =
            KafkaClosing::new(&params(), WorkerInfo { worker: 1, nodes: 1, ..WORKER }).unwrap();
        assert_eq!(silent.next(&mut rng), Step::Done);
    }
}

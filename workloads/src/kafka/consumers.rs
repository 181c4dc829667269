//! Consumers that keep their own positions, and transactions. Operations have Jepsen's form: lists
//! of `[send log message]` and `[poll]`.
//!
//! | `polls` | a consumer begins with | it reads |
//! | --- | --- | --- |
//! | `assign` | `assign` | all logs, from their beginning |
//! | `subscribe` | `subscribe` | the logs that its group gives it, from the offsets that the group has committed |
//!
//! A consumer is replaced if its position is in doubt: after a poll that did not succeed, and after
//! any operation of unknown outcome. After a transaction that failed, the client must go back to
//! the position before it. A member of a group may commit only what its successful polls returned.
//!
//! **Closing.** One worker calls `assign`, and polls until nothing is left. With `subscribe` it
//! continues from the group's offsets, so that a message which the group has skipped is lost.

use std::time::Duration;

use danso_vocab::{Call, Generator, Outcome, ParamError, Params, Rng, Step, Value, WorkerInfo};

use super::{OPS, Polls, RETRY_DELAY, keys, settle, weights};
use crate::closing_round::Round;
use crate::generators::weighted;

/// The most micro-operations in a transaction.
const MAX_LENGTH: u64 = 4;

fn poll() -> Value {
    ["poll"].into()
}

/// The calls of a worker during the load.
pub(super) struct ConsumerGenerator {
    keys: Vec<String>,
    weights: Vec<u64>,
    is_group: bool,
    next: i64,
    step: i64,
    has_consumer: bool,
}

impl ConsumerGenerator {
    pub(super) fn new(params: &Params, info: WorkerInfo) -> Result<Self, ParamError> {
        settle(params)?;
        Ok(ConsumerGenerator {
            keys: keys(params)?,
            weights: weights(params)?,
            is_group: Polls::new(params)? == Polls::Subscribe,
            next: info.worker.into(),
            step: info.workers.max(1).into(),
            has_consumer: false,
        })
    }

    fn send(&mut self, rng: &mut Rng) -> Value {
        let message = self.next;
        self.next += self.step;
        let key = rng.shared_in_burst(|rng| rng.pick(&self.keys)).cloned().unwrap_or_default();
        Value::List(vec!["send".into(), key.into(), message.into()])
    }

    /// Members of a group do not poll in transactions: the history would not show a rebalance
    /// between two such polls.
    fn transaction(&mut self, rng: &mut Rng) -> Vec<Value> {
        let length = rng.between(1, MAX_LENGTH);
        let micro = |_| if !self.is_group && rng.chance(1, 3) { poll() } else { self.send(rng) };
        (0..length).map(micro).collect()
    }
}

impl Generator for ConsumerGenerator {
    fn next(&mut self, rng: &mut Rng) -> Step {
        let op = weighted(&self.weights, rng).filter(|_| self.has_consumer).map(|op| OPS[op].f);
        Step::Invoke(match op {
            Some("send") => Call::new("send", [self.send(rng)]),
            Some("poll") => Call::new("poll", [poll()]),
            Some("txn") => Call::new("txn", self.transaction(rng)),
            _ => Call::new(if self.is_group { "subscribe" } else { "assign" }, self.keys.clone()),
        })
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        self.has_consumer = match outcome {
            Outcome::Ok(_) => true,
            Outcome::Fail(_) => matches!(&*call.f, "send" | "txn"),
            Outcome::Info(_) => false,
        };
    }
}

/// The closing phase: the first worker reads everything, and polls once more.
pub(super) struct ConsumerClosing {
    keys: Vec<String>,
    /// The pause after the first empty poll.
    settle: Option<Duration>,
    pause: Option<Duration>,
    has_consumer: bool,
    is_done: bool,
}

impl ConsumerClosing {
    pub(super) fn new(params: &Params, info: WorkerInfo) -> Result<Self, ParamError> {
        Ok(ConsumerClosing {
            keys: keys(params)?,
            settle: Some(settle(params)? + RETRY_DELAY),
            pause: None,
            // A later round continues where the one before it ended.
            has_consumer: Round::from_params(params) == Some(Round::Later),
            is_done: info.worker > 0,
        })
    }
}

/// Whether the result of a poll has a message.
fn has_messages(result: &Value) -> bool {
    let micros = result.list().unwrap_or_default().iter();
    let mut lists = micros.filter_map(|micro| micro.pair()?.1.map()).flat_map(|logs| logs.values());
    lists.any(|list| list.list().is_some_and(|list| !list.is_empty()))
}

impl Generator for ConsumerClosing {
    fn next(&mut self, _: &mut Rng) -> Step {
        match self.pause.take() {
            _ if self.is_done => Step::Done,
            Some(pause) => Step::Wait(pause),
            None if self.has_consumer => Step::Invoke(Call::new("poll", [poll()])),
            None => Step::Invoke(Call::new("assign", self.keys.clone())),
        }
    }

    fn observe(&mut self, call: &Call, outcome: &Outcome) {
        self.has_consumer = matches!(outcome, Outcome::Ok(_));
        match outcome {
            Outcome::Ok(result) if call.f == "poll" && !has_messages(result) => {
                self.pause = self.settle.take();
                self.is_done = self.pause.is_none();
            }
            Outcome::Ok(_) => {}
            _ => self.pause = Some(RETRY_DELAY),
        }
    }
}

#[cfg(test)]
mod tests;

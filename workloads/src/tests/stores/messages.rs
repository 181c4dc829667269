//! Stores that hand out what they were given: queues, jobs and logs.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::{Call, NodeId, Outcome, Time, Value};

use super::{Store, expiry, field, key, refused};

/// How long a delivered message stays invisible.
const VISIBILITY_TIMEOUT: Duration = Duration::from_millis(500);

#[derive(Clone, Default)]
struct Message {
    value: Value,
    /// The name of its last delivery.
    delivery: Value,
    visible_from: Time,
}

#[derive(Clone, Default)]
pub(crate) struct Queue(BTreeMap<Value, Vec<Message>>);

impl Store for Queue {
    fn apply(&mut self, call: &Call, node: NodeId, now: Time) -> Outcome {
        let messages = self.0.entry(key(call)).or_default();
        let delivered = messages.iter().position(|it| it.delivery == call.arg);
        match (&*call.f, delivered) {
            ("enqueue", _) => {
                messages.push(Message { value: call.arg.clone(), ..Message::default() });
            }
            ("dequeue", _) => {
                if let Some(next) = messages.iter_mut().find(|it| it.visible_from <= now) {
                    next.delivery = format!("{}/{node}/{}", next.value, now.0).into();
                    next.visible_from = now + VISIBILITY_TIMEOUT;
                    return Outcome::Ok(Value::from_entries([
                        ("value", next.value.clone()),
                        ("delivery", next.delivery.clone()),
                    ]));
                }
            }
            ("ack", Some(place)) => drop(messages.remove(place)),
            ("nack", Some(place)) => messages[place].visible_from = now,
            ("drain", _) => {
                return Outcome::Ok(Value::List(messages.drain(..).map(|it| it.value).collect()));
            }
            ("dead-letters", _) => return Outcome::Ok(Value::List(Vec::new())),
            _ => return refused(),
        }
        Outcome::Ok(Value::Nil)
    }
}

/// The greatest number of records in a task.
const TASK_SIZE: usize = 20;

#[derive(Clone, Default)]
pub(crate) struct Job {
    /// The records that are not processed, each with the end of its last claim.
    unfinished: BTreeMap<Value, Time>,
    processed: Vec<Value>,
}

impl Job {
    fn claim(&mut self, now: Time, until: Time) -> Value {
        let mut records = Vec::new();
        let free = self.unfinished.iter_mut().filter(|(_, end)| **end <= now);
        for (record, end) in free.take(TASK_SIZE) {
            *end = until;
            records.push(record.clone());
        }
        match records.first().cloned() {
            Some(task) => Value::from_entries([("task", task), ("records", records.into())]),
            None => Value::from_entries([("unfinished", (self.unfinished.len() as i64).into())]),
        }
    }
}

impl Store for Job {
    fn apply(&mut self, call: &Call, _: NodeId, now: Time) -> Outcome {
        Outcome::Ok(match &*call.f {
            "add" => {
                self.unfinished.insert(call.arg.clone(), now);
                Value::Nil
            }
            "claim" => self.claim(now, expiry(call, now)),
            "finish" => {
                for record in field(&call.arg, "records").list().unwrap() {
                    self.processed.extend(self.unfinished.remove(record).map(|_| record.clone()));
                }
                Value::Nil
            }
            _ => self.processed.clone().into(),
        })
    }
}

#[derive(Clone, Default)]
pub(crate) struct Logs {
    messages: BTreeMap<String, Vec<Value>>,
    committed: BTreeMap<String, Value>,
}

impl Logs {
    fn poll(&self, log: &str, from: &Value) -> Value {
        let all = (0_i64..).zip(self.messages.get(log).into_iter().flatten());
        let due = all.skip(from.int().unwrap() as usize);
        Value::List(due.map(|(offset, it)| [offset.into(), it.clone()].into()).collect())
    }
}

impl Store for Logs {
    fn apply(&mut self, call: &Call, _: NodeId, _: Time) -> Outcome {
        let offsets = call.arg.map().into_iter().flatten();
        Outcome::Ok(match &*call.f {
            "send" => {
                let log = self.messages.entry(key(call).to_string()).or_default();
                log.push(call.arg.clone());
                (log.len() as i64 - 1).into()
            }
            "poll" => {
                Value::Map(offsets.map(|(log, from)| (log.clone(), self.poll(log, from))).collect())
            }
            "commit-offsets" => {
                self.committed.extend(offsets.map(|(log, offset)| (log.clone(), offset.clone())));
                Value::Nil
            }
            _ => Value::Map(self.committed.clone()),
        })
    }
}

//! [`DrainedMessages`]: messages that drains have taken from queues, until a drain succeeds.
//!
//! A drain acknowledges the messages it takes, so the queue no longer has them. If the drain is
//! then interrupted, the next one of the same queue reports these messages with its own. Therefore
//! an interrupted drain has failed: no message is missing afterwards.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use danso_vocab::{Outcome, Value};

/// The messages that drains have taken and no successful one has reported, by queue.
#[derive(Debug, Default)]
pub(super) struct DrainedMessages(Mutex<BTreeMap<String, Queue>>);

#[derive(Debug, Default)]
struct Queue {
    messages: Vec<Value>,
    identities: BTreeSet<String>,
}

impl DrainedMessages {
    fn queues(&self) -> MutexGuard<'_, BTreeMap<String, Queue>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Stores a message. Must be called before the acknowledgement is sent, since that may take
    /// effect without a response. `redelivered` means that this delivery may not be the first: a message
    /// of the same identity is then the same message.
    pub(super) fn add(&self, queue: &str, identity: String, redelivered: bool, message: Value) {
        let mut queues = self.queues();
        let queue = queues.entry(queue.to_owned()).or_default();
        let known = !queue.identities.insert(identity);
        if !(known && redelivered) {
            queue.messages.push(message);
        }
    }

    /// Removes and returns the messages of a queue whose drain succeeds.
    pub(super) fn report(&self, queue: &str) -> Vec<Value> {
        self.queues().remove(queue).unwrap_or_default().messages
    }
}

/// The outcome of a drain: one that does not succeed has failed.
pub(super) fn drain_outcome(outcome: Outcome) -> Outcome {
    match outcome {
        Outcome::Info(why) => Outcome::Fail(why),
        outcome => outcome,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_reported_once() {
        let taken = DrainedMessages::default();
        let add = |queue: &str, value: i64, redelivered: bool| {
            taken.add(queue, value.to_string(), redelivered, value.into());
        };
        add("a", 1, false);
        add("b", 1, false);
        // One is delivered again, another was sent twice.
        add("a", 1, true);
        add("a", 2, true);
        add("a", 2, false);
        assert_eq!(taken.report("a"), [1, 2, 2].map(Value::from));
        assert!(taken.report("a").is_empty());
        assert_eq!(taken.report("b"), [Value::from(1)]);
    }
}

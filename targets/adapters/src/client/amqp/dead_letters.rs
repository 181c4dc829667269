//! [`Queues`]: declares the queues of a run so that their dead letters can be read.
//!
//! A queue with a limit on deliveries, age or length removes messages that exceed it. RabbitMQ
//! drops them unless the queue has a dead-letter exchange: danso sets the default exchange and a
//! second queue, whose name ends in `-dead`. Quorum queues have a limit of deliveries since
//! RabbitMQ 4.0 even if none is set.
//!
//! Quorum queues keep a message until the second queue has confirmed it (`x-dead-letter-strategy =
//! "at-least-once"`). Before RabbitMQ 3.10 there is no such argument, and a queue that exists with
//! other arguments rejects all new ones: the response is 406 in both cases. The next declaration of
//! the queue then has fewer arguments, and the last one has none.
//!
//! The dead letters of a queue that was declared without these arguments cannot be read. If the
//! test file also sets a limit, missing messages then make the verdict `unknown`.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};

use danso_vocab::Value;

use super::session::QueueDeclaration;
use crate::ConfigError;

/// Arguments that limit a queue, so that it dead-letters messages.
const LIMITS: &[&str] =
    &["x-delivery-limit", "x-max-length", "x-max-length-bytes", "x-message-ttl"];
/// The reply code if a queue cannot have these arguments.
pub(super) const PRECONDITION_FAILED: u16 = 406;

/// How the queues of a run are declared.
#[derive(Debug)]
pub(super) struct Queues {
    arguments: BTreeMap<String, Value>,
    quorum: bool,
    /// Whether the test file sets a limit.
    limited: bool,
    /// How often the declaration of each was rejected.
    refused: Mutex<BTreeMap<String, u8>>,
}

impl Queues {
    /// `arguments` are those of the test file.
    ///
    /// # Errors
    /// If they set the destination of dead letters, since danso would not find them there.
    pub(super) fn new(arguments: BTreeMap<String, Value>) -> Result<Queues, ConfigError> {
        if let Some(name) = arguments.keys().find(|name| name.starts_with("x-dead-letter-")) {
            let why = "danso reads dead letters from a queue that it declares itself: remove this";
            return Err(ConfigError::new(why).at(name).at("arguments"));
        }
        let quorum = arguments.get("x-queue-type").and_then(Value::str) == Some("quorum");
        let limited = LIMITS.iter().any(|limit| arguments.contains_key(*limit));
        Ok(Queues { arguments, quorum, limited, refused: Mutex::default() })
    }

    /// The queue of this name, and the one for its dead letters if it has any.
    pub(super) fn declared(&self, name: &str) -> (QueueDeclaration, Option<QueueDeclaration>) {
        let refused = self.refused.lock().unwrap_or_else(PoisonError::into_inner);
        let refused = refused.get(name).copied().unwrap_or_default();
        let mut queue =
            QueueDeclaration { name: name.to_owned(), arguments: self.arguments.clone() };
        if !(self.quorum || self.limited) || refused > 1 {
            return (queue, None);
        }
        let dead = format!("{name}-dead");
        let mut add = |name: &str, value: &str| {
            queue.arguments.entry(name.to_owned()).or_insert_with(|| value.into());
        };
        add("x-dead-letter-exchange", "");
        add("x-dead-letter-routing-key", &dead);
        if self.quorum && refused == 0 {
            add("x-dead-letter-strategy", "at-least-once");
            // The strategy is ignored otherwise.
            add("x-overflow", "reject-publish");
        }
        let kind = self.arguments.get_key_value("x-queue-type");
        let arguments: BTreeMap<_, _> =
            kind.map(|(name, kind)| (name.clone(), kind.clone())).into_iter().collect();
        (queue, Some(QueueDeclaration { name: dead, arguments }))
    }

    /// Records that the queue cannot have the arguments of its last declaration.
    pub(super) fn refuse(&self, name: &str) {
        let mut refused = self.refused.lock().unwrap_or_else(PoisonError::into_inner);
        let refused = refused.entry(name.to_owned()).or_default();
        *refused = refused.saturating_add(1);
    }

    /// Whether queues dead-letter messages at a limit that is low enough to matter. That of quorum
    /// queues is 20 deliveries unless the test file sets another.
    pub(super) fn limited(&self) -> bool {
        self.limited
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn queues(arguments: &[(&str, Value)]) -> Result<Queues, ConfigError> {
        let arguments = arguments.iter().map(|(name, value)| ((*name).to_owned(), value.clone()));
        Queues::new(arguments.collect())
    }

    fn names(queue: &QueueDeclaration) -> Vec<&str> {
        queue.arguments.keys().map(String::as_str).collect()
    }

    #[test]
    fn queues_that_give_messages_up_have_a_second_one() {
        for arguments in [
            vec![("x-queue-type", Value::from("quorum"))],
            vec![("x-delivery-limit", 2.into())],
            vec![("x-message-ttl", 1_000.into())],
        ] {
            let (queue, dead) = queues(&arguments).unwrap().declared("q0");
            let key = queue.arguments["x-dead-letter-routing-key"].clone();
            assert_eq!(key, Value::from(dead.unwrap().name.as_str()), "{arguments:?}");
        }
        let plain = queues(&[("x-max-priority", 3.into())]).unwrap();
        assert!(plain.declared("q0").1.is_none() && !plain.limited());
        let own = queues(&[("x-dead-letter-exchange", "mine".into())]).unwrap_err();
        assert_eq!(own.at, ["arguments", "x-dead-letter-exchange"]);
    }

    #[test]
    fn a_queue_that_is_refused_asks_for_less() {
        let queues = queues(&[("x-queue-type", "quorum".into())]).unwrap();
        let (all, dead) = queues.declared("q0");
        assert_eq!(names(&all).len(), 5);
        assert_eq!(names(&dead.unwrap()), ["x-queue-type"]);
        queues.refuse("q0");
        let (fewer, dead) = queues.declared("q0");
        let want = ["x-dead-letter-exchange", "x-dead-letter-routing-key", "x-queue-type"];
        assert_eq!(names(&fewer), want);
        assert!(dead.is_some());
        queues.refuse("q0");
        let (plain, dead) = queues.declared("q0");
        assert_eq!(names(&plain), ["x-queue-type"]);
        assert!(dead.is_none() && queues.declared("q1").1.is_some());
    }
}

//! A store with revisions and watches, which can have a bug.

use std::collections::BTreeMap;

use danso_vocab::{Call, NodeId, Outcome, Time, Value};

use super::{Store, field, refused};

#[derive(Clone, Copy, Default, PartialEq)]
pub(crate) enum Bug {
    #[default]
    None,
    /// A compaction discards the deletions at its own revision.
    Tombstone,
    /// Watches on the last node deliver nothing.
    Silent,
}

#[derive(Clone, Default)]
pub(crate) struct Watches {
    bug: Bug,
    /// Whether a watch returns its responses, without a poll.
    is_stateless: bool,
    revision: i64,
    oldest: i64,
    values: BTreeMap<String, Value>,
    log: Vec<(i64, Value, Value)>,
    /// The key and the next revision of each watch, by its node and id.
    watches: BTreeMap<(NodeId, Value), (Option<Value>, i64)>,
}

impl Watches {
    pub(crate) fn new(bug: Bug, is_stateless: bool) -> Watches {
        Watches { bug, is_stateless, ..Watches::default() }
    }

    fn write(&mut self, entries: &[Value]) -> Value {
        let (revision, mut deleted) = (self.revision + 1, Vec::new());
        for (key, value) in entries.iter().filter_map(Value::pair) {
            if !value.is_nil() {
                self.values.insert(key.to_string(), [value.clone(), revision.into()].into());
            } else if self.values.remove(&key.to_string()).is_some() {
                deleted.push(key.clone());
            } else {
                continue;
            }
            self.log.push((revision, key.clone(), value.clone()));
            self.revision = revision;
        }
        Value::from_entries([("revision", self.revision.into()), ("deleted", deleted.into())])
    }

    fn poll(&mut self, node: NodeId, call: &Call) -> Value {
        let id = call.arg.get("id").unwrap().clone();
        let (key, next) = self.watches.get_mut(&(node, id)).unwrap();
        if *next < self.oldest {
            return [Value::from_entries([("compacted", self.oldest.into())])].into();
        }
        let is_silent = self.bug == Bug::Silent && node == NodeId(3);
        let due = self.log.iter().filter(|it| it.0 >= *next && !is_silent);
        let due = due.filter(|it| key.as_ref().is_none_or(|key| *key == it.1));
        let events: Vec<_> = due.cloned().map(|it| [it.0.into(), it.1, it.2]).collect();
        *next = (*next).max(self.revision + 1);
        [Value::from_entries([("events", events.into())])].into()
    }

    fn answer(&mut self, call: &Call, node: NodeId) -> Value {
        let before = self.revision;
        let current = Value::Int(before);
        match &*call.f {
            "put" | "delete" => {
                self.write(&[[call.key.clone().unwrap(), call.arg.clone()].into()]);
                if self.revision == before { Value::Nil } else { self.revision.into() }
            }
            "batch" => self.write(call.arg.list().unwrap()),
            "read" => Value::from_entries([
                ("revision", current),
                ("values", Value::Map(self.values.clone())),
            ]),
            "compact" => {
                self.oldest = self.oldest.max(call.arg.int().unwrap());
                let is_kept = |value: &Value| self.bug != Bug::Tombstone || !value.is_nil();
                self.log.retain(|it| it.0 > self.oldest || it.0 == self.oldest && is_kept(&it.2));
                Value::Nil
            }
            "watch" => {
                let from = call.arg.get("from").and_then(Value::int).unwrap_or(before + 1);
                let id = (node, call.arg.get("id").unwrap().clone());
                assert!(self.watches.insert(id, (call.key.clone(), from)).is_none(), "{call}");
                match self.is_stateless {
                    true => Value::from_entries([
                        ("revision", current),
                        ("responses", self.poll(node, call)),
                    ]),
                    false => current,
                }
            }
            _ => self.poll(node, call),
        }
    }
}

impl Store for Watches {
    fn apply(&mut self, call: &Call, node: NodeId, _: Time) -> Outcome {
        if call.f == "poll" && !self.watches.contains_key(&(node, field(&call.arg, "id"))) {
            return refused();
        }
        Outcome::Ok(self.answer(call, node))
    }
}

//! The workload `watch` against a store in memory.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::{Call, Finding, History, NodeId, Outcome, Value, Verdict};

use super::WORKLOAD;
use crate::simulation::Simulation;

#[derive(Clone, Copy, Default, PartialEq)]
enum Bug {
    #[default]
    None,
    /// A compaction discards the deletions at its own revision.
    Tombstone,
    /// Watches on the last node deliver nothing.
    Silent,
}

#[derive(Default)]
struct Store {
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

impl Store {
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
        let (key, next) = self.watches.get_mut(&(node, id)).expect("a poll on the watch's node");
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

    fn apply(&mut self, call: &Call, node: NodeId) -> Value {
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

    fn run(mut self, given: &[(&str, Value)], workers: u32) -> (History, Finding) {
        let simulation = Simulation::new(&WORKLOAD, given, workers);
        simulation.run(5, &mut |call, node, _| Outcome::Ok(self.apply(call, node)))
    }
}

#[test]
fn a_correct_store_is_valid_and_is_watched_in_every_way() {
    for workers in [1, 2, 8] {
        let (history, finding) = Store::default().run(&[], workers);
        assert_eq!(finding.verdict, Verdict::Valid, "{workers}: {}", finding.reason);
        assert!(finding.stats["compacted"] > 0, "{workers}");
        assert_eq!(history.fs().count(), WORKLOAD.ops.len(), "{workers}");
        let watches = || history.ops().filter(|op| op.f() == "watch" && op.process().0 <= 1);
        assert_eq!(watches().filter_map(|op| op.node()).collect::<BTreeSet<_>>().len(), 3);
        assert!(watches().any(|op| op.key().is_some()) && watches().any(|op| op.key().is_none()));
        let starts = watches().map(|op| {
            let (from, current) = (op.arg().get("from")?.int()?, op.ret()?.int()?);
            Some(from > current + 1)
        });
        assert!(workers == 1 || starts.collect::<BTreeSet<_>>().len() == 3, "now, past and future");
    }
}

#[test]
fn the_oldest_revision_is_watched_with_and_without_polls() {
    let mix = ["put", "delete", "compact", "watch"].map(|f| (f, Value::Int(1)));
    for (is_stateless, given) in [(false, vec![]), (true, vec![("mix", Value::from_entries(mix))])]
    {
        let (_, finding) = Store { is_stateless, ..Store::default() }.run(&given, 4);
        assert_eq!(finding.verdict, Verdict::Valid, "{}", finding.reason);
        let (_, finding) =
            Store { is_stateless, bug: Bug::Tombstone, ..Store::default() }.run(&given, 4);
        assert!(finding.stats["missing-event"] > 3, "{}", finding.reason);
    }
}

#[test]
fn a_node_whose_watches_are_silent_is_not_valid() {
    let (_, finding) = Store { bug: Bug::Silent, ..Store::default() }.run(&[], 4);
    assert_eq!(finding.verdict, Verdict::Unknown, "{}", finding.reason);
    assert!(finding.reason.contains("on n3 never reached revision"), "{}", finding.reason);
}

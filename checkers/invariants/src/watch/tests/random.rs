//! Histories of a correct store, with and without one wrong result.

use std::collections::BTreeMap;

use danso_checkers_common::testing::{self, Shape, violations_remain};
use danso_vocab::{Call, Event, Process, Rng, Time, Value};

use super::oracle::is_violated;
use crate::testing::{
    agrees_with_oracle, all_shrink_faithfully, decides_long_histories, never_refutes, without,
};
use crate::watch::Watch;
use crate::watch::parse::Parsed;

const KEYS: [&str; 2] = ["a", "b"];

/// The oracle takes exponential time in the number of writes of unknown outcome.
const MAX_ATTEMPTS: usize = 4;

/// A store whose revisions have gaps, and whose watches lag.
#[derive(Default)]
struct Store {
    revision: i64,
    oldest: i64,
    /// Whether one of four entries of a write is ignored, makes no event, or deletes an absent key.
    is_faulty: bool,
    /// Each key with its value and the revision of that.
    values: BTreeMap<String, Value>,
    /// Events as `[revision key value previous]`.
    log: Vec<Vec<Value>>,
    /// The key and the next revision of each process's watch.
    watches: BTreeMap<Process, (Option<Value>, i64)>,
}

impl Store {
    /// Applies `[key value]` pairs in one revision, and returns the deleted keys.
    fn write(&mut self, rng: &mut Rng, entries: &[Value]) -> Vec<Value> {
        let (revision, mut deleted) = (self.revision + rng.between(1, 2) as i64, Vec::new());
        for (key, value) in entries.iter().filter_map(Value::pair) {
            let name = key.str().unwrap().to_owned();
            let fault = self.is_faulty.then(|| rng.below(12));
            if fault == Some(0) {
                continue;
            }
            let old = match value {
                Value::Nil => self.values.remove(&name),
                value => self.values.insert(name, [value.clone(), revision.into()].into()),
            };
            if value.is_nil() && old.is_none() && fault != Some(1) {
                continue;
            }
            deleted.extend(value.is_nil().then(|| key.clone()));
            self.revision = revision;
            if fault == Some(2) {
                continue;
            }
            let previous =
                old.filter(|_| rng.chance(1, 2)).map(|old| old.list().unwrap()[0].clone());
            self.log.push(vec![
                revision.into(),
                key.clone(),
                value.clone(),
                previous.unwrap_or_default(),
            ]);
        }
        deleted
    }

    fn poll(&mut self, rng: &mut Rng, process: Process) -> Option<Value> {
        let (key, next) = self.watches.get_mut(&process)?;
        let mut responses = Vec::new();
        while *next >= self.oldest && *next <= self.revision && rng.chance(5, 6) {
            let upto = rng.between(*next as u64, self.revision.min(*next + 30) as u64) as i64;
            let due = &self.log[self.log.partition_point(|it| it[0].int() < Some(*next))..];
            let due = due.iter().take_while(|it| it[0].int() <= Some(upto));
            let events = due.filter(|it| key.as_ref().is_none_or(|key| *key == it[1]));
            responses.push(Value::from_entries([(
                "events",
                events.cloned().collect::<Vec<_>>().into(),
            )]));
            if rng.chance(1, 3) {
                responses.push(Value::from_entries([("progress", upto.into())]));
            }
            *next = upto + 1;
        }
        if *next < self.oldest {
            responses.push(Value::from_entries([("compacted", self.oldest.into())]));
        }
        Some(responses.into())
    }

    fn apply(&mut self, rng: &mut Rng, call: &Call, process: Process) -> Option<Value> {
        Some(match &*call.f {
            "put" | "delete" => {
                let deleted = self.write(rng, &[[call.key.clone()?, call.arg.clone()].into()]);
                if call.arg.is_nil() && deleted.is_empty() {
                    Value::Nil
                } else {
                    self.revision.into()
                }
            }
            "batch" => {
                let deleted = self.write(rng, call.arg.list()?);
                Value::from_entries([
                    ("revision", self.revision.into()),
                    ("deleted", deleted.into()),
                ])
            }
            "read" => {
                let values = Value::Map(self.values.clone());
                Value::from_entries([("revision", self.revision.into()), ("values", values)])
            }
            "compact" => {
                self.oldest =
                    call.arg.int().filter(|it| (self.oldest..=self.revision).contains(it))?;
                Value::Nil
            }
            "watch" => {
                let current = rng.between(0, self.revision as u64) as i64;
                let from = call.arg.get("from")?.int().unwrap_or(current + 1);
                self.watches.insert(process, (call.key.clone(), from));
                current.into()
            }
            _ => self.poll(rng, process)?,
        })
    }
}

fn call(rng: &mut Rng) -> Call {
    let key = KEYS[rng.below(2) as usize];
    let number = |rng: &mut Rng| Value::Int(rng.between(1, 6) as i64);
    let or_nil = |rng: &mut Rng| if rng.chance(1, 3) { Value::Nil } else { number(rng) };
    match rng.below(18) {
        0..3 => Call::new("put", number(rng)).on(key),
        3 | 16 | 17 => Call::new("delete", ()).on(key),
        4..6 => Call::new("batch", KEYS.map(|key| [key.into(), or_nil(rng)])),
        6 => Call::new("read", ()),
        7 => Call::new("compact", number(rng)),
        8..11 => {
            let call =
                Call::new("watch", Value::from_entries([("id", 0.into()), ("from", or_nil(rng))]));
            if rng.chance(1, 3) { call.on(key) } else { call }
        }
        _ => Call::new("poll", Value::from_entries([("id", 0.into())])),
    }
}

/// Changes a number in a result, or drops, repeats or swaps responses, events or values. The result
/// keeps its form.
fn damage(rng: &mut Rng, value: &mut Value) -> bool {
    match value {
        Value::Int(number) => *number = (*number + rng.between(0, 4) as i64 - 2).max(0),
        Value::List(items) if !items.is_empty() => {
            let [i, j] = [(); 2].map(|()| rng.below(items.len() as u64) as usize);
            let is_tuple = items[0].int().is_some();
            let events = items[i].get("events").and_then(Value::list).unwrap_or_default().to_vec();
            match rng.below(8) {
                0 if !is_tuple => drop(items.remove(i)),
                1 if !is_tuple => items.insert(j, items[i].clone()),
                2 if !is_tuple => items.swap(i, j),
                3 | 4 if events.len() > 1 => {
                    let parts = [events[..1].to_vec(), events[1..].to_vec()];
                    items.splice(
                        i..=i,
                        parts.map(|it| Value::from_entries([("events", it.into())])),
                    );
                }
                _ => return damage(rng, &mut items[i]),
            }
        }
        Value::Map(map) if KEYS.iter().any(|key| map.contains_key(*key)) && rng.chance(1, 2) => {
            map.pop_first();
        }
        Value::Map(map) => {
            let at = rng.below(map.len() as u64) as usize;
            return map.values_mut().nth(at).is_some_and(|entry| damage(rng, entry));
        }
        _ => return false,
    }
    true
}

/// The events of a store, without the polls of watches that a failed one has replaced.
fn run(rng: &mut Rng, shape: Shape, mut store: Store) -> Vec<(Time, Event)> {
    let events =
        testing::events(rng, shape, call, |rng, call, at| store.apply(rng, call, at.process));
    let mut is_open = BTreeMap::new();
    without(events, |op| {
        is_open.extend((op.f() == "watch").then(|| (op.process(), op.is_ok())));
        op.f() == "poll" && is_open.get(&op.process()) != Some(&true)
    })
}

fn events(rng: &mut Rng, is_damaged: bool) -> Vec<(Time, Event)> {
    let (processes, ops) = (rng.between(1, 3) as u32, rng.between(5, 25) as u32);
    let shape = Shape { processes, ops, ..Shape::small(rng) };
    let is_faulty = is_damaged && rng.chance(1, 3);
    let mut events = run(rng, shape, Store { is_faulty, ..Store::default() });
    if is_damaged {
        let history = testing::history(events.clone());
        let mut attempts =
            history.ops().filter(|op| matches!(Parsed::new(*op), Parsed::Attempt(_)));
        events.truncate(attempts.nth(MAX_ATTEMPTS).map_or(usize::MAX, |op| op.id().0 as usize));
    }
    if is_damaged && !is_faulty && !events.is_empty() {
        // Most results are revisions, but responses have more ways to be wrong.
        let only_lists = rng.chance(2, 3);
        testing::mutate(rng, &mut events, |rng, it| {
            (!only_lists || it.list().is_some()) && damage(rng, it)
        });
    }
    events
}

#[test]
fn a_correct_store_is_never_refuted() {
    never_refutes(&Watch, 500, events);
}

#[test]
fn the_checker_agrees_with_the_oracle() {
    agrees_with_oracle(&Watch, 4_000, events, is_violated);
}

#[test]
fn violations_are_final() {
    violations_remain("watch", &Watch, |rng| {
        events(rng, true).into_iter().map(|it| it.1).collect()
    });
}

#[test]
fn long_histories_are_decided() {
    decides_long_histories(&Watch, |rng, shape| run(rng, shape, Store::default()));
}

#[test]
fn shrinking_adds_no_anomaly() {
    all_shrink_faithfully(&Watch, |rng| testing::history(events(rng, true)));
}

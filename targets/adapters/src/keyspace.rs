//! [`Keyspace`]: data of earlier runs in a system that danso has not started.
//!
//! **Keys.** Each run has an id of nine digits. Clients add it as a prefix to every key they send,
//! and remove it from received ones: `k1` is `r395120744-k1` in the system, and the integer 7 is
//! 395120744000007. So no run uses the keys of another, and queues named by keys have messages of
//! one run only.
//!
//! **Objects without a key** are read once before the load. For a set, its elements at that time
//! are removed from every later response, and this run's elements begin above the greatest of them.
//! A counter counts from its value at that time. The total of a bank's accounts is recorded, and
//! its checker expects that total.
//!
//! Plans and histories contain only the plain names.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use danso_engine::target::{Client, Destination, ExpectedCall, Fut, Startup};
use danso_vocab::event::note;
use danso_vocab::{Call, Outcome, Value};

/// The range of integer keys in each run.
const KEYS_PER_RUN: i64 = 1_000_000;
/// The range of run ids.
const RUN_IDS: std::ops::Range<i64> = 100_000_000..1_000_000_000;

/// The data about earlier runs that clients of one target need.
#[derive(Clone, Default)]
pub(crate) struct Keyspace(Arc<Mutex<Mapping>>);

/// How names and values of this run differ from those in the system.
#[derive(Clone, Default)]
struct Mapping {
    /// The run's id, if keys contain it.
    run: Option<i64>,
    object: Object,
}

/// The state of the object without a key before the load.
#[derive(Clone, Default)]
enum Object {
    /// None, or there is no such object.
    #[default]
    Empty,
    /// A set with these elements; those of this run begin with the number.
    Set(Arc<BTreeSet<Value>>, i64),
    /// A counter at this number.
    Counter(i64),
}

impl Keyspace {
    fn mapping(&self) -> MutexGuard<'_, Mapping> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts a run: draws its id if keys have a prefix.
    ///
    /// # Errors
    /// If the machine has no randomness.
    pub(crate) fn begin(&self, prefixed: bool) -> Result<(), String> {
        let random =
            getrandom::u64().map_err(|e| format!("no id can be drawn for the run: {e}"))?;
        let span = RUN_IDS.end - RUN_IDS.start;
        let run = prefixed.then(|| RUN_IDS.start + (random % span as u64) as i64);
        *self.mapping() = Mapping { run, object: Object::Empty };
        Ok(())
    }

    /// The prefix of this run's text keys; empty if they have none.
    pub(crate) fn prefix(&self) -> String {
        self.mapping().run.map(prefix).unwrap_or_default()
    }

    /// Processes the results of reading the object without a key on each node, and returns the
    /// values to record.
    ///
    /// # Errors
    /// If no elements are left for this run.
    pub(crate) fn found(&self, responses: &[Value]) -> Result<BTreeMap<String, Value>, String> {
        let mut object = Object::Empty;
        let mut facts = BTreeMap::new();
        let mut fact = |name: &str, value: i64| drop(facts.insert(name.to_owned(), value.into()));
        match responses.iter().find(|response| !response.is_nil()) {
            Some(Value::Int(number)) if *number != 0 => {
                fact("value before the load", *number);
                object = Object::Counter(*number);
            }
            Some(Value::List(_)) => {
                let elements = responses.iter().filter_map(Value::list).flatten().cloned();
                let elements: BTreeSet<_> = elements.collect();
                if !elements.is_empty() {
                    let greatest = elements.iter().filter_map(Value::int).max().unwrap_or(-1);
                    // A round number is easier to recognize.
                    let first = (greatest.max(-1) / 1_000 + 1).checked_mul(1_000);
                    let first = first.ok_or_else(|| {
                        format!("the set has {greatest}, which leaves no greater elements to add")
                    })?;
                    fact("elements before the load", elements.len() as i64);
                    fact("this run's elements begin at", first);
                    object = Object::Set(Arc::new(elements), first);
                }
            }
            Some(Value::Map(accounts)) => {
                let total = accounts.values().map(Value::int).sum::<Option<i64>>();
                if let Some(total) = total {
                    fact(note::TOTAL, total);
                    facts.insert(note::BALANCES.to_owned(), Value::Map(accounts.clone()));
                }
            }
            _ => {}
        }
        self.mapping().object = object;
        Ok(facts)
    }

    /// A client that accesses only this run's data.
    pub(crate) fn client(&self, inner: Box<dyn Client>) -> Box<dyn Client> {
        Box::new(Renaming { keyspace: self.clone(), inner })
    }
}

/// The prefix of a run's text keys.
fn prefix(run: i64) -> String {
    format!("r{run}-")
}

struct Renaming {
    keyspace: Keyspace,
    inner: Box<dyn Client>,
}

impl Client for Renaming {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async {
            let mapping = self.keyspace.mapping().clone();
            match self.inner.invoke(&mapping.sent(call)).await {
                Outcome::Ok(response) => Outcome::Ok(mapping.received(call, response)),
                other => other,
            }
        })
    }

    fn prepare<'a>(
        &'a mut self,
        calls: &'a [ExpectedCall],
        limit: Duration,
    ) -> Fut<'a, Result<(), String>> {
        self.inner.prepare(calls, limit)
    }

    fn choose<'a>(
        &'a mut self,
        request: &'a Call,
        limit: Duration,
    ) -> Fut<'a, Result<Value, String>> {
        Box::pin(async move {
            let mapping = self.keyspace.mapping().clone();
            self.inner.choose(&mapping.sent(request), limit).await
        })
    }

    fn continue_as(&mut self, process: danso_vocab::Process) -> bool {
        self.inner.continue_as(process)
    }

    fn end_shared_program(&mut self) {
        self.inner.end_shared_program();
    }

    fn startup(&mut self) -> Option<Startup> {
        self.inner.startup()
    }

    fn startup_for(&mut self, call: &Call) -> Option<Startup> {
        self.inner.startup_for(call)
    }

    fn destination(&self, call: &Call) -> Destination {
        self.inner.destination(call)
    }

    fn answered_by(&mut self, call: &Call) -> Option<danso_vocab::NodeId> {
        self.inner.answered_by(call)
    }
}

impl Mapping {
    /// The call in the form that the system receives.
    fn sent(&self, call: &Call) -> Call {
        let mut sent = call.clone();
        if let Some(run) = self.run {
            let key = |key: Value| match key {
                Value::Str(text) => Value::Str(prefix(run) + &text),
                Value::Int(number) => {
                    number.checked_add(run * KEYS_PER_RUN).map_or(key, Value::Int)
                }
                key => key,
            };
            sent.key = sent.key.map(key);
            sent.arg = keys_of(&call.f, sent.arg, &key);
        }
        if let (None, Object::Set(_, first), Value::Int(element)) =
            (&call.key, &self.object, &call.arg)
        {
            sent.arg = element.checked_add(*first).unwrap_or(*element).into();
        }
        sent
    }

    /// The system's response in the form of histories.
    fn received(&self, call: &Call, response: Value) -> Value {
        let response = match self.run {
            None => response,
            Some(run) => {
                let number = |key: Value| match key {
                    Value::Int(number) if number >= run * KEYS_PER_RUN => {
                        Value::Int(number - run * KEYS_PER_RUN)
                    }
                    key => key,
                };
                plain(keys_of(&call.f, response, &number), &prefix(run))
            }
        };
        match (&call.key, &self.object, response) {
            (None, Object::Set(old, first), Value::List(elements)) => {
                let ours = elements.into_iter().filter(|element| !old.contains(element));
                // An integer below the first one belongs to no run, and must not be mistaken for an
                // element of this one.
                let element = |element: Value| match element {
                    Value::Int(number) => number.saturating_sub(*first).into(),
                    other => other,
                };
                Value::List(ours.map(element).collect())
            }
            (None, Object::Counter(from), Value::Int(number)) => {
                number.saturating_sub(*from).into()
            }
            (_, _, response) => response,
        }
    }
}

/// The value with `change` applied to its keys: arguments and results of operations on several
/// objects contain them.
fn keys_of(f: &str, value: Value, change: &dyn Fn(Value) -> Value) -> Value {
    match (f, value) {
        // {key: …}
        ("poll" | "commit-offsets" | "list-committed-offsets", Value::Map(all)) => {
            let name = |key: String| match change(Value::Str(key)) {
                Value::Str(key) => key,
                other => other.to_string(),
            };
            Value::Map(all.into_iter().map(|(key, value)| (name(key), value)).collect())
        }
        // [key …]
        ("list-committed-offsets", Value::List(keys)) => {
            Value::List(keys.into_iter().map(change).collect())
        }
        // [[f key value] …]
        ("txn", Value::List(parts)) => {
            Value::List(parts.into_iter().map(|part| keys_of_part(part, change)).collect())
        }
        (_, value) => value,
    }
}

/// The micro-operation of a transaction with `change` applied to its key. Rows that are inserted
/// have a value by which transactions find them: it belongs to one run, too.
fn keys_of_part(part: Value, change: &dyn Fn(Value) -> Value) -> Value {
    let Value::List(mut part) = part else { return part };
    let mut apply = |value: &mut Value| *value = change(std::mem::take(value));
    match part.as_mut_slice() {
        [Value::Str(f), key, value] if f == "insert" => {
            apply(key);
            apply(value);
        }
        [Value::Str(f), Value::List(predicate), rows] if f == "rp" => {
            predicate.iter_mut().skip(1).for_each(&mut apply);
            if let Value::Map(rows) = rows {
                rows.values_mut().for_each(apply);
            }
        }
        [_, key, ..] => apply(key),
        _ => {}
    }
    Value::List(part)
}

/// The value without the run's prefix, wherever it occurs: a response may contain keys anywhere.
fn plain(value: Value, prefix: &str) -> Value {
    match value {
        Value::Str(text) if text.contains(prefix) => Value::Str(text.replace(prefix, "")),
        Value::List(all) => Value::List(all.into_iter().map(|v| plain(v, prefix)).collect()),
        Value::Map(all) => Value::Map(
            all.into_iter()
                .map(|(key, value)| (key.replace(prefix, ""), plain(value, prefix)))
                .collect(),
        ),
        value => value,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A system with a state of its own, and the names for a run with these results before the
    /// load.
    fn mapping(run: Option<i64>, responses: &[Value]) -> (Mapping, BTreeMap<String, Value>) {
        let keyspace = Keyspace::default();
        keyspace.mapping().run = run;
        let facts = keyspace.found(responses).unwrap();
        let mapping = keyspace.mapping().clone();
        (mapping, facts)
    }

    #[test]
    fn keys_are_the_run_s_own_and_histories_keep_their_plain_names() {
        let (mapping, _) = mapping(Some(395_120_744), &[]);
        let read = |key: Value| mapping.sent(&Call::new("read", ()).on(key)).key;
        assert_eq!(read("k1".into()), Some("r395120744-k1".into()));
        assert_eq!(read(7.into()), Some(395_120_744_000_007.into()));
        let txn = Value::List(vec![
            Value::List(vec!["append".into(), 3.into(), 9.into()]),
            Value::List(vec!["r".into(), "x".into(), Value::Nil]),
            Value::List(vec!["insert".into(), "k7".into(), 5.into()]),
            Value::List(vec!["rp".into(), vec![Value::from("="), 5.into()].into(), Value::Nil]),
        ]);
        let calls = [
            Call::new("txn", txn),
            Call::new("poll", Value::from_entries([("log-0", 4.into()), ("log-1", 0.into())])),
            Call::new("list-committed-offsets", ["log-0", "log-1"]),
        ];
        for call in calls {
            let sent = mapping.sent(&call);
            assert!(sent.arg.to_string().contains("395120744"), "{}", sent.arg);
            assert_ne!(sent.arg, call.arg);
            assert_eq!(mapping.received(&call, sent.arg), call.arg);
        }
        let listed = Value::from_entries([("r395120744-a", ["keys: r395120744-b"].into())]);
        let plain = Value::from_entries([("a", ["keys: b"].into())]);
        assert_eq!(mapping.received(&Call::new("list", ()), listed), plain);
    }

    #[test]
    fn without_a_prefix_and_without_earlier_data_nothing_changes() {
        let (mapping, facts) = mapping(None, &[Value::Nil, Value::List(Vec::new())]);
        let call = Call::new("add", 3);
        assert_eq!((mapping.sent(&call), facts.len()), (call, 0));
        assert_eq!(mapping.received(&Call::new("read", ()), [1, 2].into()), [1, 2].into());
    }

    #[test]
    fn a_set_shows_the_elements_of_this_run() {
        let (mapping, facts) = mapping(None, &[[0, 17].into(), [0, 1_204].into()]);
        assert_eq!(facts["this run's elements begin at"], 2_000.into());
        assert_eq!(mapping.sent(&Call::new("add", 3)).arg, 2_003.into());
        let response = Value::from([0, 17, 1_204, 2_003, 2_004]);
        assert_eq!(mapping.received(&Call::new("read", ()), response), [3, 4].into());
        // Invented elements are unchanged: no client has added them.
        let invented = mapping.received(&Call::new("read", ()), [5].into());
        assert_eq!(invented, [-1_995].into());
        // A set with a key is another object.
        let keyed = Call::new("add", 3).on("k");
        assert_eq!(mapping.sent(&keyed), keyed);
    }

    #[test]
    fn a_counter_counts_from_where_it_was_and_a_bank_keeps_its_total() {
        let (counter, _) = mapping(None, &[57.into()]);
        assert_eq!(counter.sent(&Call::new("add", 3)).arg, 3.into());
        assert_eq!(counter.received(&Call::new("read", ()), 60.into()), 3.into());
        let accounts = Value::from_entries([("0", 30.into()), ("1", 45.into())]);
        let (bank, facts) = mapping(None, std::slice::from_ref(&accounts));
        assert_eq!((&facts[note::TOTAL], &facts[note::BALANCES]), (&75.into(), &accounts));
        assert_eq!(bank.received(&Call::new("read", ()), accounts.clone()), accounts);
    }

    #[test]
    fn the_destination_is_that_of_the_inner_client() {
        struct Roaming;
        impl Client for Roaming {
            fn invoke<'a>(&'a mut self, _: &'a Call) -> Fut<'a, Outcome> {
                Box::pin(async { Outcome::Ok(Value::Nil) })
            }

            fn destination(&self, _: &Call) -> Destination {
                Destination::Unknown
            }
        }
        let client = Keyspace::default().client(Box::new(Roaming));
        assert_eq!(client.destination(&Call::new("read", ())), Destination::Unknown);
    }

    #[test]
    fn every_run_has_an_id_of_its_own() {
        let keyspace = Keyspace::default();
        let id = |_| {
            keyspace.begin(true).unwrap();
            keyspace.prefix()
        };
        let ids: BTreeSet<_> = (0..50).map(id).collect();
        assert_eq!(ids.len(), 50);
        assert!(ids.iter().all(|id| id.len() == 11), "{ids:?}");
        keyspace.begin(false).unwrap();
        assert_eq!(keyspace.prefix(), "");
    }
}

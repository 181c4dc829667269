//! Registers, key-value stores and transactions.

use std::collections::BTreeMap;

use danso_vocab::{Call, Outcome, Value};

use super::simulation::{Object, Record, Source, last_before, ok, only};

/// The keys that are in use at a time.
const KEYS: i64 = 10;

/// A list is replaced by a new one after this many appends.
const APPENDS_PER_KEY: i64 = 32;

/// The latest value that was certainly overwritten before `read` began. `writes` returns what an
/// operation writes to the register, and whether a read could return just that.
fn overwritten(
    ops: &[Record],
    read: &Record,
    writes: impl Fn(&Record) -> Vec<(Value, bool)>,
) -> Option<Value> {
    let whole = |op: &Record| writes(op).pop().filter(|(_, is_whole)| *is_whole);
    let newer = last_before(ops, read, |op| !writes(op).is_empty())?;
    let (value, _) = whole(last_before(ops, newer, |op| whole(op).is_some())?)?;
    only(ops, |op| writes(op).iter().any(|(other, _)| *other == value))?;
    Some(value)
}

pub(crate) struct Register {
    pub(crate) has_cas: bool,
    pub(crate) value: Value,
}

impl Object for Register {
    fn draw(&mut self, source: &mut Source, _: usize) -> Option<Call> {
        Some(match source.below(4) {
            0 | 1 => Call::new("read", ()),
            2 if self.has_cas => {
                Call::new("cas", Value::List(vec![self.value.clone(), source.value().into()]))
            }
            _ => Call::new("write", source.value()),
        })
    }

    fn apply(&mut self, call: &Call, _: usize) -> Outcome {
        self.value = match call.arg.pair() {
            None if call.f == "read" => return ok(self.value.clone()),
            None => call.arg.clone(),
            Some((old, new)) if *old == self.value => new.clone(),
            Some(_) => return Outcome::Fail("mismatch".into()),
        };
        ok(())
    }

    /// A stale read.
    fn falsify(&self, ops: &mut [Record], at: usize) -> Option<()> {
        let writes = |op: &Record| {
            let value = op.call.arg.pair().map_or(&op.call.arg, |(_, new)| new);
            Vec::from_iter((!value.is_nil()).then(|| (value.clone(), true)))
        };
        let read = Some(&ops[at]).filter(|op| op.is("read"))?;
        ops[at].outcome = ok(overwritten(ops, read, writes)?);
        Some(())
    }
}

/// Texts with get, put and append.
pub(crate) struct Kv {
    /// Whether keys are part of the arguments.
    pub(crate) is_map: bool,
    pub(crate) texts: BTreeMap<Value, String>,
}

fn key_and_text(call: &Call) -> (&Value, &Value) {
    let keyed = call.key.as_ref().map(|key| (key, &call.arg));
    keyed.or(call.arg.pair()).unwrap_or((&call.arg, &Value::Nil))
}

impl Object for Kv {
    fn draw(&mut self, source: &mut Source, _: usize) -> Option<Call> {
        let (key, f) = (source.below(KEYS), *source.rng.pick(&["get", "get", "put", "append"])?);
        if f == "get" {
            return Some(if self.is_map { Call::new(f, key) } else { Call::new(f, ()).on(key) });
        }
        let (key, value) = source.entry(key);
        let text = Value::from(format!("x{value}y"));
        Some(match self.is_map {
            true => Call::new(f, Value::List(vec![key.into(), text])),
            false => Call::new(f, text).on(key),
        })
    }

    fn apply(&mut self, call: &Call, _: usize) -> Outcome {
        let (key, text) = key_and_text(call);
        let Some(text) = text.str() else {
            return ok(self.texts.get(key).cloned().map_or(Value::Nil, Value::from));
        };
        let stored = self.texts.entry(key.clone()).or_default();
        if call.f == "put" {
            stored.clear();
        }
        stored.push_str(text);
        ok(())
    }

    /// A stale read.
    fn falsify(&self, ops: &mut [Record], at: usize) -> Option<()> {
        let read = Some(&ops[at]).filter(|op| op.is("get"))?;
        let writes = |op: &Record| {
            let (key, text) = key_and_text(&op.call);
            let writes = key == key_and_text(&read.call).0 && !text.is_nil();
            Vec::from_iter(writes.then(|| (text.clone(), op.call.f == "put")))
        };
        ops[at].outcome = ok(overwritten(ops, read, writes)?);
        Some(())
    }
}

/// Transactions of one to four steps, on registers or lists.
pub(crate) struct Transactions {
    /// `w` or `append`.
    update: &'static str,
    appended: [i64; KEYS as usize],
    values: BTreeMap<Value, Value>,
}

impl Transactions {
    pub(crate) fn new(update: &'static str) -> Transactions {
        Transactions { update, appended: Default::default(), values: BTreeMap::new() }
    }
}

fn steps(txn: &Value) -> impl Iterator<Item = &[Value]> {
    txn.list().into_iter().flatten().filter_map(Value::list)
}

impl Object for Transactions {
    fn draw(&mut self, source: &mut Source, _: usize) -> Option<Call> {
        let steps = (0..=source.below(4)).map(|_| {
            let slot = source.below(KEYS);
            let key = slot + self.appended[slot as usize] / APPENDS_PER_KEY * KEYS;
            if source.below(2) == 0 {
                return Value::List(vec!["r".into(), key.into(), Value::Nil]);
            }
            self.appended[slot as usize] += i64::from(self.update == "append");
            let (key, value) = source.entry(key);
            Value::List(vec![self.update.into(), key.into(), value.into()])
        });
        Some(Call::new("txn", Value::List(steps.collect())))
    }

    fn apply(&mut self, call: &Call, _: usize) -> Outcome {
        let results = steps(&call.arg).map(|step| {
            let mut result = step.to_vec();
            match (step[0].str(), self.values.entry(step[1].clone()).or_default()) {
                (Some("r"), stored) => result[2] = stored.clone(),
                (Some("w"), stored) => *stored = step[2].clone(),
                (_, Value::List(list)) => list.push(step[2].clone()),
                (_, stored) => *stored = Value::List(vec![step[2].clone()]),
            }
            Value::List(result)
        });
        ok(Value::List(results.collect()))
    }

    /// A stale read.
    fn falsify(&self, ops: &mut [Record], at: usize) -> Option<()> {
        let [step] = ops[at].ret()?.list()? else { return None };
        let mut read = step.list().filter(|step| step[0].str() == Some("r"))?.to_vec();
        let writes = |op: &Record| {
            let own = steps(&op.call.arg).filter(|step| step[1] == read[1] && !step[2].is_nil());
            own.map(|step| (step[2].clone(), true)).collect()
        };
        let old = overwritten(ops, &ops[at], writes)?;
        match &mut read[2] {
            Value::List(list) => list.truncate(list.iter().position(|value| *value == old)? + 1),
            value => *value = old,
        }
        ops[at].outcome = ok(Value::List(vec![Value::List(read)]));
        Some(())
    }
}

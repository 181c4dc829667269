//! Stores of plain values: registers, lists, sets and numbers.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::{Call, NodeId, Outcome, Time, Value};

use super::{Store, field, int, key, refused};

#[derive(Clone, Default)]
pub(crate) struct Registers(BTreeMap<Value, Value>);

impl Registers {
    fn list(&self, wanted: &Value) -> Value {
        let is_wanted = |key: &Value| match wanted.str() {
            Some(prefix) => key.to_string().starts_with(prefix),
            None => wanted.list().unwrap().contains(key),
        };
        let listed = self.0.iter().filter(|(key, _)| is_wanted(key));
        Value::Map(listed.map(|(key, value)| (key.to_string(), value.clone())).collect())
    }
}

impl Store for Registers {
    fn apply(&mut self, call: &Call, _: NodeId, _: Time) -> Outcome {
        let current = self.0.get(&key(call)).cloned().unwrap_or_default();
        let new = match (&*call.f, call.arg.pair()) {
            ("read", _) => return Outcome::Ok(current),
            ("list", _) => return Outcome::Ok(self.list(&call.arg)),
            ("cas", Some((old, new))) if *old == current => new,
            ("cas", _) => return refused(),
            _ => &call.arg,
        };
        self.0.insert(key(call), new.clone());
        Outcome::Ok(Value::Nil)
    }
}

/// Lists, which also serve as sets of unique elements.
#[derive(Clone, Default)]
pub(crate) struct Lists(BTreeMap<Value, Vec<Value>>);

impl Store for Lists {
    fn apply(&mut self, call: &Call, _: NodeId, _: Time) -> Outcome {
        let list = self.0.entry(key(call)).or_default();
        if call.f == "read" {
            return Outcome::Ok(list.clone().into());
        }
        list.push(call.arg.clone());
        Outcome::Ok(Value::Nil)
    }
}

#[derive(Clone, Default)]
pub(crate) struct Sets(BTreeMap<Value, BTreeSet<Value>>);

impl Store for Sets {
    fn apply(&mut self, call: &Call, _: NodeId, _: Time) -> Outcome {
        let set = self.0.entry(key(call)).or_default();
        match &*call.f {
            "add" => set.insert(call.arg.clone()),
            "remove" => set.remove(&call.arg),
            _ => return Outcome::Ok(Value::List(set.iter().cloned().collect())),
        };
        Outcome::Ok(Value::Nil)
    }
}

#[derive(Clone, Default)]
pub(crate) struct Counters(BTreeMap<Value, i64>);

impl Store for Counters {
    fn apply(&mut self, call: &Call, _: NodeId, _: Time) -> Outcome {
        let counter = self.0.entry(key(call)).or_default();
        *counter += call.arg.int().unwrap_or(0);
        Outcome::Ok(if call.f == "read" { (*counter).into() } else { Value::Nil })
    }
}

#[derive(Clone, Default)]
pub(crate) struct Ids(i64);

impl Store for Ids {
    fn apply(&mut self, _: &Call, _: NodeId, _: Time) -> Outcome {
        self.0 += 1;
        Outcome::Ok(self.0.into())
    }
}

#[derive(Clone)]
pub(crate) struct Echo;

impl Store for Echo {
    fn apply(&mut self, call: &Call, _: NodeId, _: Time) -> Outcome {
        Outcome::Ok(call.arg.clone())
    }
}

#[derive(Clone)]
pub(crate) struct Bank(BTreeMap<String, Value>);

impl Bank {
    pub(crate) fn new(opening: &Value) -> Bank {
        Bank(opening.map().unwrap().clone())
    }
}

impl Store for Bank {
    fn apply(&mut self, call: &Call, _: NodeId, _: Time) -> Outcome {
        if call.f == "read" {
            return Outcome::Ok(Value::Map(self.0.clone()));
        }
        let amount = int(&call.arg, "amount");
        for (side, change) in [("from", -amount), ("to", amount)] {
            let balance = self.0.get_mut(&field(&call.arg, side).to_string()).unwrap();
            match balance.int().unwrap() + change {
                ..0 => return refused(),
                new => *balance = new.into(),
            }
        }
        Outcome::Ok(Value::Nil)
    }
}

/// A chain with one block for each spend.
#[derive(Clone, Default)]
pub(crate) struct Ledger(Vec<(Value, Value)>);

impl Store for Ledger {
    fn apply(&mut self, call: &Call, _: NodeId, _: Time) -> Outcome {
        let Some((coin, owner)) = call.arg.pair() else {
            let blocks = (0_i64..).zip(self.0.clone()).map(|(parent, (coin, owner))| {
                Value::from_entries([
                    ("hash", (parent + 1).into()),
                    ("parent", parent.into()),
                    ("spends", [[coin, owner]].into()),
                ])
            });
            return Outcome::Ok(Value::List(blocks.collect()));
        };
        if self.0.iter().any(|(spent, _)| spent == coin) {
            return refused();
        }
        self.0.push((coin.clone(), owner.clone()));
        Outcome::Ok((self.0.len() as i64).into())
    }
}

//! A store that runs one transaction at a time.

use std::collections::BTreeMap;

use danso_vocab::{Call, NodeId, Outcome, Time, Value};

use super::Store;

#[derive(Clone, Default)]
pub(crate) struct Database(BTreeMap<Value, Value>);

impl Database {
    /// The micro-operation with its result.
    fn perform(&mut self, micro_operation: &Value) -> Value {
        let [f, key, value] = micro_operation.list().unwrap() else { panic!("{micro_operation}") };
        let result = match f.str().unwrap() {
            "r" => self.0.get(key).cloned().unwrap_or_default(),
            "rp" => {
                let wanted = key.pair().unwrap().1;
                let rows = self.0.iter().filter(|(_, value)| *value == wanted);
                Value::Map(rows.map(|(key, value)| (key.to_string(), value.clone())).collect())
            }
            "append" => {
                let old = self.0.get(key).and_then(Value::list).unwrap_or_default();
                self.0.insert(key.clone(), [old, std::slice::from_ref(value)].concat().into());
                value.clone()
            }
            _ => {
                self.0.insert(key.clone(), value.clone());
                value.clone()
            }
        };
        [f.clone(), key.clone(), result].into()
    }
}

impl Store for Database {
    fn apply(&mut self, call: &Call, _: NodeId, _: Time) -> Outcome {
        let results = call.arg.list().unwrap().iter().map(|it| self.perform(it));
        Outcome::Ok(Value::List(results.collect()))
    }
}

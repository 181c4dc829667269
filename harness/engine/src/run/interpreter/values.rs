//! The values of an operation as text, by which the calls that it causes are recognized.

use danso_sandbox::points::Operation;
use danso_vocab::{Call, NodeId, Time, Value};

/// The most values of one operation.
const MAX_VALUES: usize = 32;

pub(super) fn operation(
    call: &Call,
    is_read: bool,
    node: Option<NodeId>,
    invoked: Time,
    key_seed: Option<u64>,
) -> Operation {
    let mut values = Vec::new();
    collect(&call.arg, &mut values);
    let key = call.key.as_ref().map(text);
    Operation { invoked, node, kind: call.f.to_string(), is_read, key, values, key_seed }
}

pub(super) fn text(key: &Value) -> String {
    key.str().map_or_else(|| key.to_string(), str::to_owned)
}

fn collect(value: &Value, values: &mut Vec<String>) {
    match value {
        _ if values.len() >= MAX_VALUES => {}
        Value::Str(text) => values.push(text.clone()),
        Value::Int(number) => values.push(number.to_string()),
        Value::List(list) => list.iter().for_each(|value| collect(value, values)),
        Value::Map(map) => map.values().for_each(|value| collect(value, values)),
        _ => {}
    }
}

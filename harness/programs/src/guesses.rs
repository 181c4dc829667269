//! The results that the server may have chosen for operations with an unknown outcome.
//!
//! A model that only stores a result, returns it and tests it for equality behaves in the same way
//! for all values that it is never compared with. One placeholder stands for these. The others occur
//! in the history, or the program reports them; each is tried in place of the placeholder.

use std::collections::BTreeSet;
use std::mem::discriminant;

use danso_vocab::{History, Op, Value};

/// The values that most likely belong to an unknown outcome of one of the `chosen` operations: they
/// occur in the history and look like results of these operations, but none returned them.
pub(super) fn likely(history: &History, chosen: &BTreeSet<String>) -> BTreeSet<Value> {
    let (mut seen, mut own, mut returned) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for op in history.ops() {
        let is_chosen = chosen.contains(op.f());
        add_parts(&op.arg(), if is_chosen { &mut own } else { &mut seen });
        if let Some(ret) = op.ret() {
            add_parts(&ret, if is_chosen { &mut returned } else { &mut seen });
        }
    }
    let is_similar = |value: &Value| {
        returned.is_empty() || returned.iter().any(|it| discriminant(it) == discriminant(value))
    };
    seen.retain(|value| {
        is_atom(value) && !own.contains(value) && !returned.contains(value) && is_similar(value)
    });
    with_shapes(seen, history, chosen)
}

/// All values that a result may have to equal.
pub(super) fn all(history: &History, chosen: &BTreeSet<String>) -> BTreeSet<Value> {
    // `is None` and the like compare without a call that the program could report.
    let mut values = BTreeSet::from([Value::Nil, true.into(), false.into()]);
    for op in history.ops() {
        add_parts(&op.arg(), &mut values);
        op.ret().iter().for_each(|ret| add_parts(ret, &mut values));
    }
    // New values, for models that cannot use a placeholder: the next of a sequence, or any text.
    let mut results = BTreeSet::new();
    results_of(history, chosen).for_each(|result| add_parts(&result, &mut results));
    for result in results.iter().chain(results.is_empty().then_some(&Value::Int(0))) {
        values.extend(result.int().and_then(|n| n.checked_add(1)).map(Value::Int));
    }
    if let Some(last) = results.iter().rev().find_map(Value::str) {
        values.insert(format!("{last}0").into());
    }
    with_shapes(values, history, chosen)
}

fn results_of<'h>(
    history: &'h History,
    chosen: &'h BTreeSet<String>,
) -> impl Iterator<Item = Value> + 'h {
    let ops = history.ops().filter(|op| chosen.contains(op.f()));
    ops.filter_map(Op::ret).map(|ret| ret.into_owned())
}

fn is_atom(value: &Value) -> bool {
    matches!(value, Value::Int(_) | Value::Str(_))
}

/// Adds a value and everything in it. Text that is a number also counts as that number, since the
/// keys of a table are text.
pub(super) fn add_parts(value: &Value, values: &mut BTreeSet<Value>) {
    if values.contains(value) {
        return;
    }
    values.insert(value.clone());
    match value {
        Value::Str(text) => values.extend(text.parse().ok().map(Value::Int)),
        Value::List(items) => items.iter().for_each(|item| add_parts(item, values)),
        Value::Map(entries) => entries.iter().for_each(|(key, entry)| {
            add_parts(&key.as_str().into(), values);
            add_parts(entry, values);
        }),
        Value::Nil | Value::Bool(_) | Value::Int(_) => {}
    }
}

/// Adds results that are tables, as in `{"id": 7}`: the first such result of the history, with one
/// of the values in place of an entry of the same type.
fn with_shapes(
    mut values: BTreeSet<Value>,
    history: &History,
    chosen: &BTreeSet<String>,
) -> BTreeSet<Value> {
    let Some(Value::Map(shape)) = results_of(history, chosen).find(|result| result.map().is_some())
    else {
        return values;
    };
    let atoms: Vec<Value> = values.iter().filter(|value| is_atom(value)).cloned().collect();
    for (key, entry) in &shape {
        for atom in atoms.iter().filter(|atom| discriminant(*atom) == discriminant(entry)) {
            let mut table = shape.clone();
            table.insert(key.clone(), atom.clone());
            values.insert(Value::Map(table));
        }
    }
    values
}

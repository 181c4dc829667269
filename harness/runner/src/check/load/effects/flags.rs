//! `--field` and `--time-unit` as keys of `[saga]`.

use std::collections::BTreeMap;

use danso_import::history::ReadOptions;
use danso_vocab::Value;

use crate::common::error::usage;

type Table = BTreeMap<String, Value>;

/// The keys with these options. A role replaces its field; a value is added to those of the table.
pub(super) fn apply(keys: &Table, options: &ReadOptions) -> anyhow::Result<Table> {
    let mut keys = keys.clone();
    let mut effect = keys.get("effect").and_then(Value::map).cloned().unwrap_or_default();
    effect.extend(options.time_unit.map(|unit| ("unit".to_owned(), unit.symbol().into())));
    let mut given = BTreeMap::new();
    for option in &options.fields {
        let wrong = |why: &str| Err(usage(format!("--field {option}: {why}")));
        let (name, role) = option.sides();
        let role = match role.to_lowercase().as_str() {
            "time" => "at".to_owned(),
            "ok" | "success" => "done".to_owned(),
            "fail" => "refused".to_owned(),
            role => role.to_owned(),
        };
        match role.as_str() {
            "ignore" => push(effect.entry(role).or_default(), name),
            "done" | "refused" | "undo" | "compensated" => {
                let (name, value) = name.split_once(':').unwrap_or((name, "true"));
                let mut values =
                    effect.get(&role).and_then(Value::map).cloned().unwrap_or_default();
                let is_same = |key: &&String| {
                    key.trim_start_matches('/').eq_ignore_ascii_case(name.trim_start_matches('/'))
                };
                let key = values.keys().find(is_same).map_or(name, String::as_str).to_owned();
                push(values.entry(key).or_default(), value);
                effect.insert(role, Value::Map(values));
            }
            _ if *given.entry(role.clone()).or_insert(name) != name => {
                return wrong("another --field has this role; remove one");
            }
            "saga" | "step" | "at" | "outcome" | "id" => _ = effect.insert(role, name.into()),
            "amount" | "object" => match keys.get("conserved").and_then(Value::list) {
                Some([Value::Map(quantity)]) => {
                    let mut quantity = quantity.clone();
                    quantity.insert(role, name.into());
                    keys.insert("conserved".to_owned(), [Value::Map(quantity)].into());
                }
                _ => return wrong("this needs exactly one [[saga.conserved]]"),
            },
            _ => {
                return wrong(
                    "with --saga, expected saga, step, at, outcome, id, amount, object or ignore, or \
                     a value that means done, refused, undo or compensated, as in status:OK=done",
                );
            }
        }
    }
    keys.extend((!effect.is_empty()).then(|| ("effect".to_owned(), Value::Map(effect))));
    Ok(keys)
}

/// Adds an item to a list. A single value stands for a list of it.
fn push(list: &mut Value, item: &str) {
    match list {
        Value::List(items) => items.push(item.into()),
        Value::Nil => *list = [item].into(),
        single => *single = [single.clone(), item.into()].into(),
    }
}

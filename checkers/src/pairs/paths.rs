//! The paths of the parts of a result, such as `look.body.items[].id`.

use std::collections::BTreeSet;

use danso_vocab::Value;

/// Calls `visit` with each number and text of a value, and its path with `[]` for an element.
pub(super) fn leaves<'v>(value: &'v Value, path: &str, visit: &mut impl FnMut(&str, &'v Value)) {
    match value {
        Value::Map(map) => {
            map.iter().for_each(|(name, it)| leaves(it, &format!("{path}.{name}"), visit))
        }
        Value::List(list) => list.iter().for_each(|it| leaves(it, &format!("{path}[]"), visit)),
        Value::Int(_) | Value::Str(_) => visit(path, value),
        Value::Nil | Value::Bool(_) => {}
    }
}

/// A path without the positions or names of elements, and without a remark.
pub fn general(path: &str) -> String {
    let parts = path.split(" (").next().unwrap_or_default().split('[');
    Vec::from_iter(parts.map(|part| &part[part.find(']').unwrap_or(0)..])).join("[")
}

/// Removes the fields with these paths from the value at `path`, and adds those that it had to `removed`.
pub(super) fn remove(
    value: &mut Value,
    path: &str,
    fields: &BTreeSet<String>,
    removed: &mut BTreeSet<String>,
) {
    match value {
        _ if fields.contains(path) => {
            removed.insert(path.to_owned());
            *value = Value::Nil;
        }
        _ if !fields.iter().any(|field| field.starts_with(path)) => {}
        Value::Map(map) => map.retain(|name, it| {
            let path = format!("{path}.{name}");
            remove(it, &path, fields, removed);
            !fields.contains(&path)
        }),
        Value::List(list) => {
            list.iter_mut().for_each(|it| remove(it, &format!("{path}[]"), fields, removed))
        }
        _ => {}
    }
}

//! The paths of the parts of a result, such as `look.body.items[].id`.

use std::collections::BTreeSet;

use danso_vocab::Value;

/// Calls `visit` with each number and text of a value, and its path with `[]` for an element.
pub fn leaves<'v>(value: &'v Value, path: &str, visit: &mut impl FnMut(&str, &'v Value)) {
    match value {
        Value::Map(map) => {
            map.iter().for_each(|(name, it)| leaves(it, &format!("{path}.{name}"), visit))
        }
        Value::List(list) => list.iter().for_each(|it| leaves(it, &format!("{path}[]"), visit)),
        Value::Int(_) | Value::Str(_) => visit(path, value),
        Value::Nil | Value::Bool(_) => {}
    }
}

/// A field by which a path can name each of several elements, since their positions are lost in sorting.
/// One with texts is preferred.
pub fn identifying_field(list: &[Value]) -> Option<&str> {
    let is_word = |value: &&Value| match value.str() {
        Some(text) => text.len() <= 16 && text.chars().all(|c| c.is_alphanumeric() || c == '-'),
        None => value.int().is_some(),
    };
    let is_unique = |(name, _): &(&String, &Value)| {
        let values = list.iter().filter_map(|element| element.get(name)).filter(is_word);
        values.collect::<BTreeSet<_>>().len() == list.len()
    };
    let fields = list.first().filter(|_| list.len() > 1)?.map()?;
    let (name, _) = fields.iter().filter(is_unique).min_by_key(|(_, it)| it.str().is_none())?;
    Some(name)
}

/// A path without the positions or names of elements, and without a remark.
pub fn general(path: &str) -> String {
    let parts = path.split(" (").next().unwrap_or_default().split('[');
    Vec::from_iter(parts.map(|part| &part[part.find(']').unwrap_or(0)..])).join("[")
}

/// Removes the fields with these paths from the value at `path`, and adds those that it had to `removed`.
pub fn remove(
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn elements_are_named_by_a_field_that_distinguishes_them() {
        let card =
            |id: i64, name: &str| Value::from_entries([("id", id.into()), ("name", name.into())]);
        assert_eq!(identifying_field(&[card(1, "a"), card(2, "b")]), Some("name"));
        assert_eq!(identifying_field(&[card(1, "a"), card(2, "a")]), Some("id"));
        assert_eq!(identifying_field(&[card(1, "a] ("), card(1, "b")]), None);
        assert_eq!(general("look.cards[name=a].order"), "look.cards[].order");
    }
}

//! Conditions on the fields of a row, as in `done = { status = ["ok", 200] }`.
//!
//! They ignore the letter case, and `true` also matches `t`, `yes` and `1`.

use danso_import::history::words;
use danso_vocab::Value;
use danso_vocab::codec::json;

use super::field::{Field, scalar};

pub(crate) use danso_import::history::field_kind::ANY;

/// For each field, the values of which a row must have one.
pub(crate) type Condition = Vec<(Field, Vec<String>)>;

/// Whether there is a condition, and the row meets it.
pub(crate) fn meets(row: &Value, condition: &Condition) -> bool {
    !condition.is_empty() && mismatch(row, condition).is_none()
}

/// The first field in which the row has none of the values.
pub(crate) fn mismatch<'c>(row: &Value, condition: &'c Condition) -> Option<&'c Field> {
    let differs = |(field, values): &&(Field, Vec<String>)| {
        !values.iter().any(|wanted| is_same(wanted, field.get(row)))
    };
    condition.iter().find(differs).map(|(field, _)| field)
}

/// Whether a value stands for nothing, as `NULL`, `None` and `[]` do.
pub(crate) fn is_blank(value: &Value) -> bool {
    match value {
        Value::Nil => true,
        Value::Str(text) => matches!(text.trim(), "" | "null") || words::no_value(text).is_some(),
        Value::List(items) => items.is_empty(),
        Value::Map(entries) => entries.is_empty(),
        Value::Bool(_) | Value::Int(_) => false,
    }
}

fn is_same(wanted: &str, found: Option<&Value>) -> bool {
    match wanted {
        "" => found.is_none_or(is_blank),
        ANY => !found.is_none_or(is_blank),
        // Data frames write 200.0 if the column has an empty cell.
        _ => found.and_then(scalar).is_some_and(|text| {
            words::same(wanted, &text) || text.strip_suffix(".0") == Some(wanted)
        }),
    }
}

/// Text as a string of TOML.
pub(crate) fn quoted(text: &str) -> String {
    json::to_string(&text.into())
}

/// Text as a key of TOML.
pub(crate) fn key(text: &str) -> String {
    let is_bare = text.bytes().all(|it| it.is_ascii_alphanumeric() || b"_-".contains(&it));
    if is_bare && !text.is_empty() { text.to_owned() } else { quoted(text) }
}

/// `name = { … }` with the values of `more`, and those that `given` has for the same fields.
pub(crate) fn setting(name: &str, given: &Condition, more: &Condition) -> String {
    let entries = more.iter().map(|(field, values)| {
        let before = given.iter().filter(|(it, _)| it.is(field)).flat_map(|(_, values)| values);
        let mut values: Vec<String> = before.chain(values).map(|it| quoted(it)).collect();
        values.sort();
        values.dedup();
        match values.as_slice() {
            [only] => format!("{} = {only}", key(&field.to_string())),
            _ => format!("{} = [{}]", key(&field.to_string()), values.join(", ")),
        }
    });
    format!("{name} = {{ {} }}", entries.collect::<Vec<_>>().join(", "))
}

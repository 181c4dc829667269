//! The fields of spans and events, as converters from Protobuf write them.

use danso_vocab::{Timestamp, Value};

/// The field with this name in camel case or with underscores; nil if it is missing.
pub(super) fn field<'v>(object: &'v Value, name: &str) -> &'v Value {
    let with_underscores = || {
        let is_same =
            |key: &str| key.contains('_') && key.replace('_', "").eq_ignore_ascii_case(name);
        object.map()?.iter().find_map(|(key, value)| is_same(key).then_some(value))
    };
    object.get(name).or_else(with_underscores).unwrap_or(&Value::Nil)
}

/// A field as text; empty if it is missing.
pub(super) fn text(object: &Value, name: &str) -> String {
    match field(object, name) {
        Value::Nil => String::new(),
        Value::Str(text) => text.clone(),
        other => other.to_string(),
    }
}

/// The items of a repeated field.
pub(super) fn items<'v>(object: &'v Value, name: &str) -> Result<&'v [Value], String> {
    match field(object, name) {
        Value::Nil => Ok(&[]),
        value => value.list().ok_or_else(|| format!("invalid `{name}`: expected an array")),
    }
}

/// A number, which may be written as text; 0 if it is missing.
pub(super) fn number(value: &Value) -> Option<u64> {
    match value {
        Value::Nil => Some(0),
        Value::Str(text) => text.parse().ok(),
        _ => value.int()?.try_into().ok(),
    }
}

/// How a format writes times.
#[derive(Clone, Copy)]
pub(super) enum Unit {
    Nanos,
    Micros,
    Date,
}

/// A time or a duration in ns; 0 if it is missing.
pub(super) fn time(object: &Value, name: &str, unit: Unit) -> Result<u64, String> {
    let value = field(object, name);
    let (ns, expected) = match unit {
        Unit::Nanos => (number(value), "ns since 1970"),
        Unit::Micros => {
            (number(value).and_then(|it| it.checked_mul(1_000)), "a whole number of µs")
        }
        Unit::Date => (date(value), "a date as in RFC 3339"),
    };
    ns.ok_or_else(|| {
        format!("`{name}` has the time {:.60}: expected {expected}", value.to_string())
    })
}

fn date(value: &Value) -> Option<u64> {
    match value {
        Value::Nil => Some(0),
        Value::Str(text) => text.parse::<Timestamp>().ok()?.since_1970().as_nanos().try_into().ok(),
        _ => {
            let whole = number(value.get("seconds")?)?.checked_mul(1_000_000_000)?;
            whole.checked_add(number(field(value, "nanos"))?)
        }
    }
}

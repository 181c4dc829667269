//! Converts tables of the tree to [`Value`]s, which plans store and which have no fractions.

use std::collections::BTreeMap;

use danso_config::ConfigError;
use danso_vocab::Value;
use serde_json::Value as Json;

use super::tables::AnyTable;

/// All entries of a table.
///
/// # Errors
/// If one has a fraction, except as an environment variable or a probability.
pub(super) fn values(table: &AnyTable) -> Result<BTreeMap<String, Value>, ConfigError> {
    let entry = |(name, written): (&String, &Json)| {
        let value = match (name.as_str(), written.as_f64().filter(|_| written.is_f64())) {
            ("env", None) => with_fractions(written),
            ("again", Some(share)) => share.to_string().into(),
            _ => value(written).map_err(|mistake| mistake.at(name))?,
        };
        Ok((name.clone(), value))
    };
    table.iter().map(entry).collect()
}

fn value(written: &Json) -> Result<Value, ConfigError> {
    match written {
        Json::Array(list) => {
            let item = |(i, item): (usize, _)| value(item).map_err(|m| m.at(&i.to_string()));
            list.iter().enumerate().map(item).collect::<Result<_, _>>().map(Value::List)
        }
        Json::Object(table) => values(table).map(Value::Map),
        _ if written.is_f64() => {
            Err(format!("{written} is not an integer; fractions have no place here").into())
        }
        _ => Ok(with_fractions(written)),
    }
}

/// A value in which fractions become text.
pub(super) fn with_fractions(written: &Json) -> Value {
    match written {
        Json::Null => Value::Nil,
        Json::Bool(flag) => Value::Bool(*flag),
        Json::String(text) => text.as_str().into(),
        Json::Number(number) => match (number.as_i64(), number.as_f64()) {
            (Some(integer), _) => Value::Int(integer),
            (_, Some(fraction)) if number.is_f64() => format!("{fraction:?}").into(),
            _ => number.to_string().into(),
        },
        Json::Array(list) => Value::List(list.iter().map(with_fractions).collect()),
        Json::Object(table) => {
            Value::Map(table.iter().map(|(key, it)| (key.clone(), with_fractions(it))).collect())
        }
    }
}

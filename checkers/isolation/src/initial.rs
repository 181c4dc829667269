//! [`InitialValues`]: the values of keys before the first transaction.

use danso_vocab::{ParamSpec, Params, Value, codec};

use crate::ids::KeyId;

/// The parameter that [`InitialValues::from_params`] reads.
pub(crate) const PARAM: ParamSpec = ParamSpec {
    name: "initial",
    about: "the value of every key before the first transaction, or a map with that of each key",
    default: || Value::Nil,
};

/// A map with the value of each key, where other keys have nil; or the value of all keys.
#[derive(Clone, Debug, Default)]
pub(crate) struct InitialValues(pub(crate) Value);

impl InitialValues {
    pub(crate) fn from_params(params: &Params) -> InitialValues {
        let value = params.get(PARAM.name);
        InitialValues(if is_empty(value) { Value::Nil } else { value.clone() })
    }

    /// Whether all keys begin with nil.
    pub(crate) fn is_nil(&self) -> bool {
        self.0.is_nil()
    }

    /// The value of a key. The keys of a map are text, so 1 and "1" are the same.
    pub(crate) fn get(&self, key: &Value) -> &Value {
        let Value::Map(values) = &self.0 else { return &self.0 };
        let found = match key {
            Value::Str(text) => values.get(text),
            other => values.get(&other.to_string()),
        };
        found.unwrap_or(&Value::Nil)
    }
}

/// An empty list or map means that there are no initial values.
fn is_empty(value: &Value) -> bool {
    value.list().is_some_and(<[_]>::is_empty) || value.map().is_some_and(|map| map.is_empty())
}

/// A hint at `--initial`, given all reads of values that no transaction wrote, by key. There is none
/// if a key has two such values.
pub(crate) fn hint(reads: impl Iterator<Item = (KeyId, Value)>) -> Option<String> {
    let mut values = std::collections::BTreeMap::new();
    for (key, value) in reads {
        if *values.entry(key).or_insert_with(|| value.clone()) != value {
            return None;
        }
    }
    let first = values.values().next()?;
    if values.values().any(|value| value != first) || first.map().is_some() || is_empty(first) {
        let advice = "if the keys had these values before the first transaction, pass them as a \
                      map: --initial '{\"key\": value, …}'";
        return Some(advice.to_owned());
    }
    let json = codec::json::to_string(first);
    let word = match first.int() {
        Some(0..) => format!(" {json}"),
        _ => format!("='{}'", json.replace('\'', r"'\''")),
    };
    Some(format!(
        "if every key had the value {first} before the first transaction, pass --initial{word}"
    ))
}

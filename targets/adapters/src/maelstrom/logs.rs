//! Names of logs in the workload `kafka`. In danso they are `log-0`, `log-1` …; in messages they
//! are `"0"`, `"1"` …, as in Maelstrom, since programs expect numbers written as text.

use std::collections::BTreeMap;

use danso_vocab::Value;

/// The prefix of a log's name in histories.
const PREFIX: &str = "log-";

/// Converts a log's name, a list of them or a map from them to the form in messages.
pub(super) fn to_message(names: Value) -> Value {
    let name = |name: String| match name.strip_prefix(PREFIX) {
        Some(number) if is_number(number) => number.to_owned(),
        _ => name,
    };
    match names {
        Value::Str(one) => Value::Str(name(one)),
        Value::List(all) => Value::List(all.into_iter().map(to_message).collect()),
        Value::Map(all) => Value::Map(all.into_iter().map(|(key, v)| (name(key), v)).collect()),
        other => other,
    }
}

/// Converts a map from logs' names in a message to the form in histories.
///
/// # Errors
/// If a log has a name that is not valid in messages.
pub(super) fn from_message(answer: Value) -> Result<Value, String> {
    let Value::Map(all) = answer else { return Ok(answer) };
    let name = |name: String| match is_number(&name) {
        true => Ok(format!("{PREFIX}{name}")),
        // If it were accepted as the log with that number, it would hide that log's own entry.
        false if name.starts_with(PREFIX) => Err(format!("there is no log `{name}`")),
        false => Ok(name),
    };
    let named = all.into_iter().map(|(key, value)| Ok((name(key)?, value)));
    named.collect::<Result<BTreeMap<_, _>, _>>().map(Value::Map)
}

/// Whether this is the canonical notation of a number.
fn is_number(text: &str) -> bool {
    text.parse::<u32>().is_ok_and(|number| number.to_string() == text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_have_numbers_in_messages_and_names_in_histories() {
        assert_eq!(to_message("log-7".into()), "7".into());
        assert_eq!(to_message(["log-0", "log-10", "other"].into()), ["0", "10", "other"].into());
        let offsets = Value::from_entries([("log-0", 3.into()), ("log-2", 5.into())]);
        let in_messages = Value::from_entries([("0", 3.into()), ("2", 5.into())]);
        assert_eq!(to_message(offsets.clone()), in_messages);
        assert_eq!(from_message(in_messages), Ok(offsets));
        let odd = Value::from_entries([("07", 1.into()), ("x", 2.into())]);
        assert_eq!(from_message(odd.clone()), Ok(odd));
        assert!(from_message(Value::from_entries([("log-1", 1.into())])).is_err());
    }
}

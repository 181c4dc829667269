//! Reads typed settings from the tables of a test file. A [`ConfigError`] names the invalid setting.

mod renamed;

use std::fmt;

use danso_vocab::Value;
use danso_vocab::codec::json;
pub(crate) use danso_vocab::suggest::{no_such, similar};
use serde::de::DeserializeOwned;

pub use self::renamed::remove_other_spelling;
pub(crate) use self::renamed::{
    DEFINITE_ERRORS, DRAIN_IDLE_TIMEOUT, FIRST_ID, LINE_ENDING, LIST_NODES, READY_TIMEOUT,
    RESPONSE_TIMEOUT,
};

/// An error in a test file's description of a system: one line, with the fix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigError {
    /// The setting: `["client", "ops", "read", "send"]`.
    pub at: Vec<String>,
    /// What is wrong.
    pub why: String,
}

impl ConfigError {
    /// An error that is not assigned to a setting yet.
    pub fn new(why: impl Into<String>) -> ConfigError {
        ConfigError { at: Vec::new(), why: why.into() }
    }

    /// … in the setting of this name.
    #[must_use]
    pub fn at(mut self, name: &str) -> ConfigError {
        self.at.insert(0, name.to_owned());
        self
    }

    /// … in `[target]`, unless it belongs to the client or to an action.
    pub(crate) fn in_target(self) -> ConfigError {
        if self.at.first().is_some_and(|name| name == "client" || name == "actions") {
            self
        } else {
            self.at("target")
        }
    }
}

impl From<String> for ConfigError {
    fn from(why: String) -> ConfigError {
        ConfigError::new(why)
    }
}

impl fmt::Display for ConfigError {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.at.as_slice() {
            [] => out.write_str(&self.why),
            at => write!(out, "{}: {}", at.join("."), self.why),
        }
    }
}

impl std::error::Error for ConfigError {}

/// Reads typed settings.
///
/// # Errors
/// If one is missing, unknown or of another type: which, and the most similar known one.
pub(crate) fn parse<T: DeserializeOwned>(settings: &Value) -> Result<T, ConfigError> {
    let text = json::to_string(settings);
    let mut reader = serde_json::Deserializer::from_str(&text);
    serde_path_to_error::deserialize(&mut reader).map_err(|error| {
        let at: Vec<String> = error
            .path()
            .iter()
            .filter_map(|segment| match segment {
                serde_path_to_error::Segment::Map { key } => Some(key.clone()),
                serde_path_to_error::Segment::Seq { index } => Some(index.to_string()),
                _ => None,
            })
            .collect();
        let why = error.inner().to_string();
        // A position in a text that the user has never seen is useless.
        let why = why.rsplit_once(" at line ").map_or(why.as_str(), |(why, _)| why);
        ConfigError { at, why: reword_serde_error(why) }
    })
}

/// serde's words for types, and plain ones.
const TYPE_NAMES: &[(&str, &str)] = &[
    ("a sequence", "a list"),
    ("a map", "a table"),
    ("sequence", "a list"),
    ("map", "a table"),
    ("u16", "a number from 0 to 65535"),
    ("u32", "a number from 0 to 4294967295"),
    ("u64", "a number from 0"),
];

/// What was expected, in plain words.
fn with_plain_types(why: &str) -> String {
    let Some((got, expected)) = why.rsplit_once(", expected ") else { return why.to_owned() };
    let plain = TYPE_NAMES.iter().find(|(word, _)| *word == expected);
    format!("{got}, expected {}", plain.map_or(expected, |(_, plain)| plain))
}

/// serde's message in plain words, with the most similar known name for an unknown one.
pub fn reword_serde_error(why: &str) -> String {
    let why = &*with_plain_types(why);
    let names: Vec<&str> = why.split('`').skip(1).step_by(2).collect();
    let unknown = why.starts_with("unknown field") || why.starts_with("unknown variant");
    let Some((name, known)) = names.split_first().filter(|_| unknown) else {
        return why.to_owned();
    };
    match similar(name, known) {
        Some(near) => format!("{why}; did you mean `{near}`?"),
        None => why.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use super::*;

    #[derive(Debug, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Outer {
        #[allow(dead_code, reason = "only read")]
        ops: std::collections::BTreeMap<String, Inner>,
    }

    #[derive(Debug, Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Inner {
        #[allow(dead_code, reason = "only read")]
        send: String,
    }

    #[test]
    fn the_setting_and_the_nearest_name_are_reported() {
        let of = |f: &str, v: Value| {
            Value::from_entries([(
                "ops",
                Value::from_entries([("read", Value::from_entries([(f, v)]))]),
            )])
        };
        let wrong = parse::<Outer>(&of("sned", "x".into())).unwrap_err();
        assert_eq!(wrong.at[..2], ["ops", "read"]);
        assert!(wrong.why.contains("did you mean `send`?"), "{wrong}");
        let wrong = parse::<Outer>(&of("send", 3.into())).unwrap_err();
        assert_eq!(
            wrong.to_string(),
            "ops.read.send: invalid type: integer `3`, expected a string"
        );
        assert!(parse::<Outer>(&of("send", "x".into())).is_ok());
    }
}

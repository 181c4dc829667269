//! [`ConfigError`]: a mistake in a table, and the path of its key.

use std::fmt;

use danso_vocab::ParamError;
use danso_vocab::suggest::similar;
use serde::de::{self, Expected, Unexpected};

/// A mistake in a table: one line, with the fix.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ConfigError {
    /// The setting: `["client", "ops", "read", "send"]`. Entries of lists are numbered from 0.
    pub at: Vec<String>,
    /// What is wrong.
    pub why: String,
    /// Whether the key or its value is wrong.
    pub kind: ConfigErrorKind,
}

/// The part of a setting that is wrong.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ConfigErrorKind {
    /// The table has no such key.
    UnknownKey,
    /// The value is invalid or missing.
    InvalidValue,
}

impl ConfigError {
    /// An error that is not assigned to a setting yet.
    pub fn new(why: impl Into<String>) -> ConfigError {
        ConfigError { at: Vec::new(), why: why.into(), kind: ConfigErrorKind::InvalidValue }
    }

    /// The error for a key that is not among the `known` ones.
    pub fn unknown_key(key: &str, known: &[&str]) -> ConfigError {
        ConfigError::new(unknown("field", key, known)).about_key().at(key)
    }

    /// The same error, seen from the table that has the value under `name`.
    #[must_use]
    pub fn at(self, name: &str) -> ConfigError {
        self.within(&[name])
    }

    /// The same error, seen from the table that has the value at `path`.
    #[must_use]
    pub fn within(mut self, path: &[impl AsRef<str>]) -> ConfigError {
        self.at.splice(..0, path.iter().map(|name| name.as_ref().to_owned()));
        self
    }

    /// The same error in `[target]`, unless it belongs to the client or to an action: a plan has
    /// all three among the options of its target.
    #[must_use]
    pub fn in_target(self) -> ConfigError {
        match self.at.first().map(String::as_str) {
            Some("client" | "actions") => self,
            _ => self.at("target"),
        }
    }

    /// The same error, of the kind [`ConfigErrorKind::UnknownKey`].
    #[must_use]
    pub fn about_key(self) -> ConfigError {
        ConfigError { kind: ConfigErrorKind::UnknownKey, ..self }
    }
}

impl From<String> for ConfigError {
    fn from(why: String) -> ConfigError {
        ConfigError::new(why)
    }
}

impl From<ParamError> for ConfigError {
    fn from(error: ParamError) -> ConfigError {
        let (ParamError::NoSuch { name, .. } | ParamError::Bad { name, .. }) = &error;
        ConfigError::new(error.to_string()).at(name)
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

impl de::Error for ConfigError {
    fn custom<T: fmt::Display>(why: T) -> ConfigError {
        ConfigError::new(why.to_string())
    }

    fn invalid_type(got: Unexpected<'_>, expected: &dyn Expected) -> ConfigError {
        let got = match got {
            Unexpected::Seq => Unexpected::Other("list"),
            Unexpected::Map => Unexpected::Other("table"),
            Unexpected::Unit => Unexpected::Other("nil"),
            got => got,
        };
        ConfigError::new(format!("invalid type: {got}, expected {expected}"))
    }

    fn unknown_field(key: &str, known: &'static [&'static str]) -> ConfigError {
        ConfigError::new(unknown("field", key, known)).about_key()
    }

    fn unknown_variant(word: &str, known: &'static [&'static str]) -> ConfigError {
        ConfigError::new(unknown("variant", word, known))
    }
}

/// The number of known names up to which a message lists them although it suggests one.
const MAX_LISTED: usize = 24;

fn unknown(what: &str, name: &str, known: &[&str]) -> String {
    let fix = similar(name, known).map(|near| format!("; did you mean `{near}`?"));
    match fix {
        Some(fix) if known.len() > MAX_LISTED => format!("unknown {what} `{name}`{fix}"),
        fix => format!(
            "unknown {what} `{name}`, expected {}{}",
            choice(known),
            fix.unwrap_or_default()
        ),
    }
}

/// The known names, as they follow the word "expected".
pub(crate) fn choice(known: &[&str]) -> String {
    match known {
        [] => "none".to_owned(),
        [only] => format!("`{only}`"),
        [first, second] => format!("`{first}` or `{second}`"),
        _ => format!("one of `{}`", known.join("`, `")),
    }
}

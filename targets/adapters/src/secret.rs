//! [`Secret`]: a setting that may name environment variables, as in `password = "{env:DB_PASSWORD}"`.
//!
//! The plan, the history, logs and reports keep the text of the test file. The value of a variable
//! is read when a client is created and stays in memory. It is inserted unchanged: braces in it
//! have no meaning.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError};

use danso_vocab::Value;
use danso_vocab::lean::SortOn;
use serde::{Deserialize, Deserializer, de};

/// The prefix of a reference to an environment variable, as a template's name.
const ENV: &str = "env:";

/// Shorter secrets occur in ordinary words by chance, so text is not searched for them.
const SHORTEST: usize = 4;

/// The values that were read, and the names of their variables.
static READ: Mutex<BTreeMap<String, String>> = Mutex::new(BTreeMap::new());

fn known() -> MutexGuard<'static, BTreeMap<String, String>> {
    READ.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Whether any variable was read.
pub(crate) fn any() -> bool {
    !known().is_empty()
}

/// The text with the names of variables in place of their values.
pub(crate) fn hide(text: &str) -> String {
    // A value may be part of a longer one.
    let mut known: Vec<_> = known().iter().map(|(v, n)| (v.clone(), n.clone())).collect();
    known.sort_dyn_by_key(|(value, _)| std::cmp::Reverse(value.len()));
    known.iter().fold(text.to_owned(), |text, (value, name)| {
        text.replace(value, &format!("{{env:{name}}}"))
    })
}

/// Text with the values of environment variables filled in. Its `Debug` output shows their names.
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Secret {
    /// As in the test file.
    written: String,
    value: String,
}

impl Secret {
    /// Fills in the environment variables that `written` names.
    ///
    /// # Errors
    /// If a variable is not set, or its name is missing.
    pub(crate) fn new(written: &str) -> Result<Secret, String> {
        let (mut value, mut rest) = (String::new(), written);
        while let Some((before, from)) = rest.split_once("{env:") {
            let (name, after) = from
                .split_once('}')
                .ok_or_else(|| "`{env:` has no closing brace: write {env:NAME}".to_owned())?;
            value += before;
            value += &read(name)?;
            rest = after;
        }
        value += rest;
        Ok(Secret { written: written.to_owned(), value })
    }

    /// The value, only for the connection that needs it: it must not be stored or shown.
    pub(crate) fn reveal(&self) -> &str {
        &self.value
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.written, out)
    }
}

impl<'de> Deserialize<'de> for Secret {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Secret, D::Error> {
        Secret::new(&String::deserialize(from)?).map_err(de::Error::custom)
    }
}

/// The value of a template's name, if that is `env:NAME`.
///
/// # Errors
/// If the variable is not set.
pub(crate) fn variable(name: &str) -> Option<Result<Value, String>> {
    Some(read(name.strip_prefix(ENV)?).map(Value::Str))
}

fn read(name: &str) -> Result<String, String> {
    let fits = |c: char| c.is_ascii_alphanumeric() || c == '_';
    if name.is_empty() || !name.chars().all(fits) {
        return Err(format!("`{{env:{name}}}`: expected the name of an environment variable"));
    }
    let value = std::env::var(name).map_err(|error| match error {
        std::env::VarError::NotPresent => {
            format!("the environment variable {name} is not set: export it before running danso")
        }
        std::env::VarError::NotUnicode(_) => {
            format!("the environment variable {name} is not valid UTF-8")
        }
    })?;
    if value.len() >= SHORTEST {
        known().entry(value.clone()).or_insert_with(|| name.to_owned());
    }
    Ok(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn variables_are_filled_in_and_not_shown() {
        // Cargo sets this one for tests.
        let version = env!("CARGO_PKG_VERSION");
        let written = "a{env:CARGO_PKG_VERSION}b{key}";
        let secret = Secret::new(written).unwrap();
        assert_eq!(secret.reveal(), format!("a{version}b{{key}}"));
        assert_eq!(format!("{secret:?}"), format!("{written:?}"));
        assert_eq!(Secret::new("plain {env}").unwrap().reveal(), "plain {env}");
        assert_eq!(variable("env:CARGO_PKG_VERSION"), Some(Ok(version.into())));
        assert_eq!(variable("key"), None);
    }

    #[test]
    fn a_variable_that_is_not_set_is_named() {
        let error = Secret::new("{env:DANSO_NO_SUCH_VARIABLE}").unwrap_err();
        assert!(error.contains("DANSO_NO_SUCH_VARIABLE is not set"), "{error}");
        assert!(Secret::new("{env:}").is_err());
        assert!(Secret::new("{env:A B}").is_err());
        assert!(Secret::new("{env:HOME").is_err());
    }
}

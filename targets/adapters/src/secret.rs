//! [`Secret`]: a setting that may name environment variables, as in `password = "{env:DB_PASSWORD}"`.
//!
//! The plan, the history, logs and reports keep the text of the test file. The value of a variable
//! is read when a client is created and stays in memory. It is inserted unchanged: braces in it
//! have no meaning.

use std::fmt;

use danso_engine::target::secret;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, de};

/// Text with the values of environment variables filled in. Its `Debug` output shows their names.
#[derive(Clone, PartialEq, Eq, JsonSchema)]
#[schemars(inline, with = "String")]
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
            value += &secret::registered(name)?;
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
        assert_eq!(secret::variable("env:CARGO_PKG_VERSION"), Some(Ok(version.into())));
        assert_eq!(secret::variable("key"), None);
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

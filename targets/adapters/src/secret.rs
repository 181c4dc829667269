//! [`Secret`]: a setting that may name environment variables, as in `password = "{env:DB_PASSWORD}"`.
//!
//! The plan, the history, logs and reports keep the text of the test file. The value of a variable
//! is read when a client is created and stays in memory. It is inserted unchanged: braces in it
//! have no meaning. A server may repeat it, so it is registered with [`redact`], in every form in
//! which danso sends it.

use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use danso_engine::redact;
use danso_vocab::Value;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, de};

use crate::template::{self, Filter, Part, Template};

/// The prefix of a reference to an environment variable, as a template's name.
const ENV: &str = "env:";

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
            let secret = read(name)?;
            register(name, &secret, &[]);
            value += &secret;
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
    std::env::var(name).map_err(|error| match error {
        std::env::VarError::NotPresent => {
            format!("the environment variable {name} is not set: export it before running danso")
        }
        std::env::VarError::NotUnicode(_) => {
            format!("the environment variable {name} is not valid UTF-8")
        }
    })
}

/// Registers the secrets that a template inserts.
///
/// # Errors
/// If a variable is not set.
pub(crate) fn register_all(template: &Template) -> Result<(), String> {
    for part in &template.parts {
        if let Part::Name(name, filters) = part
            && let Some(name) = name.strip_prefix(ENV)
        {
            register(name, &read(name)?, filters);
        }
    }
    Ok(())
}

fn register(name: &str, secret: &str, filters: &[Filter]) {
    forms(secret, filters).iter().for_each(|form| redact::register(name, form));
}

/// The secret after each of its filters, and each of these in the encodings that a path, a JSON
/// document or a login gives it.
fn forms(secret: &str, filters: &[Filter]) -> Vec<String> {
    let mut forms = Vec::new();
    for applied in 0..=filters.len() {
        let text = template::apply(secret.into(), &filters[..applied]);
        forms.push(template::apply(text.as_str().into(), &[Filter::Url]));
        forms.push(template::apply(text.as_str().into(), &[Filter::Json]));
        // Within a longer text, its base64 depends on its offset modulo 3.
        let offsets = (0..3).filter_map(|offset| text.as_bytes().get(offset..));
        forms.extend(offsets.map(|bytes| STANDARD.encode(bytes)).filter(|form| form.len() >= 8));
        forms.push(text);
    }
    forms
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
    fn a_secret_is_known_in_every_form_that_is_sent() {
        let secret = "me:hunter2 \"hunter2\"/ä";
        let filters = [Filter::Json, Filter::Base64, Filter::Url];
        let forms = forms(secret, &filters);
        for applied in 0..=filters.len() {
            assert!(forms.contains(&template::apply(secret.into(), &filters[..applied])));
        }
        for user in ["a:", "ab:", "abc:"] {
            let login = STANDARD.encode(format!("{user}{secret}"));
            assert!(forms.iter().any(|form| login.ends_with(form)), "{login}");
        }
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

//! `{env:NAME}`: a secret from the environment. A server may repeat it, so it is registered with
//! [`redact`], in every form in which danso sends it.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use danso_sandbox::redact;
use danso_vocab::Value;

use crate::target::template::{self, Filter, Part, Template};

/// The prefix of a reference to an environment variable, as a template's name.
const ENV: &str = "env:";

/// The `NAME` of `env:NAME`.
pub(crate) fn variable_name(name: &str) -> Option<&str> {
    name.strip_prefix(ENV).filter(|name| is_valid(name))
}

fn is_valid(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
}

/// The value of a template's name, if that is `env:NAME`.
///
/// # Errors
/// If the variable is not set.
pub fn variable(name: &str) -> Option<Result<Value, String>> {
    Some(read(name.strip_prefix(ENV)?).map(Value::Str))
}

fn read(name: &str) -> Result<String, String> {
    if !is_valid(name) {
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
pub fn register_all(template: &Template) -> Result<(), String> {
    template.parts.iter().try_for_each(register)
}

/// Registers the secret of a placeholder, if it has one.
pub(crate) fn register(part: &Part) -> Result<(), String> {
    let Part::Name(name, filters) = part else { return Ok(()) };
    name.strip_prefix(ENV).map_or(Ok(()), |name| read_and_register(name, filters).map(drop))
}

/// The value of an environment variable, which is a secret from now on.
///
/// # Errors
/// If it is not set.
pub fn registered(name: &str) -> Result<String, String> {
    read_and_register(name, &[])
}

fn read_and_register(name: &str, filters: &[Filter]) -> Result<String, String> {
    let secret = read(name)?;
    forms(&secret, filters).iter().for_each(|form| redact::register(name, form));
    Ok(secret)
}

/// The secret, the same after each of its filters, and each of these in the encodings that a path, a JSON
/// document or a login gives it.
pub fn forms(secret: &str, filters: &[Filter]) -> Vec<String> {
    let mut forms = vec![secret.to_owned()];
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
}

//! [`Credentials`]: the secrets in requests and responses, and text without them.
//!
//! They are not registered for the whole run like those of the environment: a cookie or a user name
//! may equal a part of a result, and results must reach the checkers unchanged.

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use danso_engine::target::secret;
use danso_sandbox::redact::{self, Secrets};
use percent_encoding::percent_decode_str;
use reqwest::Request;
use reqwest::header::{AUTHORIZATION, COOKIE, HeaderMap, SET_COOKIE};
use serde_json::Value as Json;

use super::cookies;

/// Parts of the names of headers and fields that hold secrets.
const SECRET_NAMES: &[&str] = &[
    "-key",
    "_key",
    "apikey",
    "auth",
    "cookie",
    "credential",
    "csrf",
    "jwt",
    "pass",
    "pwd",
    "secret",
    "session",
    "token",
    "xsrf",
];

fn is_secret(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    name != "www-authenticate" && SECRET_NAMES.iter().any(|part| name.contains(part))
}

/// See the [module](self).
#[derive(Clone, Default)]
pub(super) struct Credentials(BTreeSet<String>);

impl Credentials {
    pub(super) fn extend(&mut self, secrets: impl IntoIterator<Item = String>) {
        self.0.extend(secrets);
    }

    /// Adds the secrets of a request. In a login, every value of the query and the body is one.
    pub(super) fn add_request(&mut self, request: &Request, is_login: bool) {
        self.add_headers(request.headers());
        self.add_form(request.url().query().unwrap_or_default(), is_login);
        let body = request.body().and_then(|body| body.as_bytes()).unwrap_or_default();
        match serde_json::from_slice(body) {
            Ok(json) => self.add_json(&json, is_login),
            Err(_) => self.add_form(&String::from_utf8_lossy(body), is_login),
        }
    }

    pub(super) fn add_headers(&mut self, headers: &HeaderMap) {
        self.extend(cookies::set_by(headers).map(|it| it.value_trimmed().to_owned()));
        for (name, value) in headers {
            let value = String::from_utf8_lossy(value.as_bytes());
            if name == COOKIE {
                value.split(';').for_each(|pair| self.add_form(pair, true));
            } else if name == AUTHORIZATION {
                let token = value.split_once(' ').map_or(&*value, |(_scheme, token)| token);
                let basic = STANDARD.decode(token).ok().and_then(|it| String::from_utf8(it).ok());
                self.extend(basic.and_then(|it| Some(it.split_once(':')?.1.to_owned())));
                self.0.insert(token.to_owned());
            } else if name != SET_COOKIE && is_secret(name.as_str()) {
                self.0.insert(value.into_owned());
            }
        }
    }

    /// Adds `all` values, or the strings of fields with the name of a secret.
    pub(super) fn add_json(&mut self, json: &Json, all: bool) {
        match json {
            Json::String(text) if all => self.extend([text.clone()]),
            Json::Number(number) if all => self.extend([number.to_string()]),
            Json::Array(items) => items.iter().for_each(|item| self.add_json(item, all)),
            Json::Object(fields) => {
                for (name, value) in fields {
                    self.add_json(value, all || (value.is_string() && is_secret(name)));
                }
            }
            _ => {}
        }
    }

    fn add_form(&mut self, form: &str, all: bool) {
        for field in form.split('&') {
            match field.split_once('=') {
                Some((name, value)) if all || is_secret(name) => {
                    self.extend([value.to_owned(), value.replace('+', " ")]);
                }
                None if all => {
                    self.extend(field.split([' ', ':', '\n']).chain([field]).map(str::to_owned));
                }
                _ => {}
            }
        }
    }

    /// The text with `{secret}` in place of these secrets, and without those of the environment.
    pub(super) fn redact(&self, text: &str) -> String {
        let mut secrets = Secrets::default();
        for sent in &self.0 {
            let decoded = percent_decode_str(sent).decode_utf8_lossy();
            let html = decoded.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
            let html = html.replace('"', "&quot;");
            let mut forms = secret::forms(sent, &[]);
            forms.extend(secret::forms(&decoded, &[]));
            forms.extend(["&#x27;", "&#39;"].map(|quote| html.replace('\'', quote)));
            for form in forms {
                secrets.add("", form.trim_matches('"').as_bytes());
            }
        }
        // These secrets have no variable to be named after.
        secrets.text(&redact::text(text)).replace("{env:}", "{secret}")
    }
}

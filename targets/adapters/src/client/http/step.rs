//! [`HttpStep`]: one request, and the meaning of its responses.

use std::collections::{BTreeMap, BTreeSet};

use danso_vocab::{Outcome, Value};
use reqwest::header::{CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue};
use reqwest::{Method, Request};
use schemars::JsonSchema;
use serde::Deserialize;

use super::cookies::COOKIE;
use crate::ConfigError;
use crate::client::op;
use crate::client::steps::{self, Save, Saved};
use crate::pipeline::{HEADER, Pipeline, ReadError};
use crate::template::{Filter, Part, Template};
use crate::transport::{self, Transport};

/// An HTTP request, and the meaning of its responses.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
#[schemars(rename = "HttpStep")]
pub(super) struct HttpStepConfig {
    /// The request, as `METHOD /path`, optionally followed by a space and the body. Placeholders in
    /// the path are percent-encoded unless they have a filter.
    #[schemars(extend("examples" = ["PUT /kv/{key} {value}"]))]
    send: String,
    /// The body of the request, if `send` has none. A JSON object or list, or one placeholder with the
    /// filter `json`, has the content type `application/json`, unless a header sets another.
    #[schemars(extend("examples" = ["{value|json}"]))]
    body: Option<String>,
    /// Headers of this request. They replace headers of `[client]` with the same name.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "Content-Type": "application/json" }]))]
    headers: BTreeMap<String, String>,
    /// The statuses that mean success, such as `200` or `2xx`, each with the conversions that read
    /// the body or, after `header NAME`, a header. It is required unless the request has `save`,
    /// which by default accepts the status 200.
    #[schemars(extend("examples" = [{ "200": "json | at /value | int", "404": "nil" }]))]
    ok: Option<BTreeMap<String, String>>,
    /// The statuses that guarantee that nothing happened. Statuses that are not listed here or
    /// under `ok` are `info`.
    #[serde(default)]
    #[schemars(extend("examples" = [[409, 412]]))]
    fail: Vec<u16>,
    /// Values to keep from the response: for each name, the conversions that read it. Later steps
    /// and operations use it as `{name}`.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "lease": "json | at /id", "etag": "header ETag" }]))]
    save: BTreeMap<String, String>,
    /// `false` asserts that this step cannot make the operation happen, so the operation is `fail`
    /// however this step goes wrong.
    #[serde(default = "yes")]
    #[schemars(extend("examples" = [false]))]
    effect: bool,
}

fn yes() -> bool {
    true
}

impl steps::StepConfig for HttpStepConfig {
    fn example() -> serde_json::Value {
        serde_json::json!([
            { "send": "POST /lease", "save": { "lease": "text" }, "effect": false },
            { "send": "POST /lock/{key} {lease}", "ok": { "200": "int" }, "fail": [409] }
        ])
    }

    fn saves(&self) -> &BTreeMap<String, String> {
        &self.save
    }
}

/// The request, and the meaning of its responses.
pub(super) struct HttpStep {
    /// The method and the path as written, without the query.
    pub(super) label: String,
    method: Method,
    path: Template,
    body: Option<Template>,
    headers: Headers,
    /// The headers of `[client]` that it sends.
    common: Headers,
    pub(super) ok: BTreeMap<u16, Pipeline>,
    pub(super) fail: Vec<u16>,
    save: Save,
    pub(super) effect: bool,
}

/// Headers, whose values may contain names.
pub(super) type Headers = Vec<(HeaderName, Template)>;

/// A template of a request, which may use these names besides the usual ones.
fn template(text: &str, saved: &BTreeSet<String>) -> Result<Template, String> {
    let template = op::template(text, &|name| saved.contains(name) || name.starts_with(COOKIE))?;
    for name in template.names().filter(|name| name.starts_with(COOKIE)) {
        if name == COOKIE {
            return Err("`{cookie:}` names no cookie: write {cookie:NAME}".to_owned());
        }
        if !saved.contains(COOKIE) {
            return Err(format!("`{{{name}}}` needs cookies: set cookies = true in the client"));
        }
    }
    Ok(template)
}

/// Reads the setting `headers`.
///
/// # Errors
/// If a name or a value is invalid.
pub(super) fn headers(
    table: &BTreeMap<String, String>,
    saved: &BTreeSet<String>,
) -> Result<Headers, ConfigError> {
    let mut headers = Headers::new();
    for (name, value) in table {
        let wrong = |why: String| ConfigError::new(why).at(name).at("headers");
        let known: HeaderName =
            name.parse().map_err(|_| wrong(format!("`{name}` is not the name of a header")))?;
        let template = template(value, saved).map_err(wrong)?;
        let invalid =
            |part: &Part| matches!(part, Part::Text(text) if HeaderValue::from_str(text).is_err());
        if template.parts.iter().any(invalid) {
            return Err(wrong(format!("`{value}` is not valid in a header")));
        }
        headers.push((known, template));
    }
    Ok(headers)
}

/// The headers of `common` that a step does not replace with its own.
///
/// A step that saves a name does not send a common header with this name: the step obtains the
/// value of the name, as a login does.
fn inherited(own: &Headers, common: Headers, save: &BTreeMap<String, String>) -> Headers {
    let saves = |part: &Part| matches!(part, Part::Name(name, _) if save.contains_key(name));
    let mut headers = common;
    headers.retain(|(name, value)| {
        !value.parts.iter().any(saves) && own.iter().all(|(other, _)| other != name)
    });
    headers
}

impl HttpStep {
    /// Parses a step. `common` are headers of every request, `saved` the names that any step saves.
    pub(super) fn new(
        table: &HttpStepConfig,
        common: Headers,
        saved: &BTreeSet<String>,
    ) -> Result<HttpStep, ConfigError> {
        let sent = |why: String| ConfigError::new(why).at("send");
        let mut words = table.send.splitn(3, ' ');
        let method = words.next().unwrap_or_default();
        let method: Method = match method.parse() {
            Ok(known) if method.chars().all(|c| c.is_ascii_uppercase()) => known,
            _ => return Err(sent(format!("`{}`: write METHOD /path [body]", table.send))),
        };
        let path = words.next().filter(|path| path.starts_with('/'));
        let path =
            path.ok_or_else(|| sent(format!("`{}`: a path begins with a slash", table.send)))?;
        let body = match (words.next(), &table.body) {
            (Some(_), Some(_)) => {
                return Err(sent(
                    "the request has a body in both `send` and `body`: remove one".into(),
                ));
            }
            (Some(body), None) => Some((body, "send")),
            (None, Some(body)) => Some((body.as_str(), "body")),
            (None, None) => None,
        };
        let template =
            |text: &str, at: &str| template(text, saved).map_err(|e| ConfigError::new(e).at(at));
        let ok = match &table.ok {
            Some(ok) => statuses(ok, saved).map_err(|m| m.at("ok"))?,
            // Only the saved values of the response are used.
            None if !table.save.is_empty() => {
                statuses(&BTreeMap::from([("200".into(), "nil".into())]), saved)?
            }
            None => return Err(ConfigError::new("missing field `ok`: add ok = { 200 = \"nil\" }")),
        };
        if let Some(both) = table.fail.iter().find(|status| ok.contains_key(status)) {
            return Err(ConfigError::new(format!(
                "{both} is listed under both `ok` and `fail`: remove one"
            ))
            .at("fail"));
        }
        let label = format!("{method} {}", path.split('?').next().unwrap_or(path));
        let path = template(path, "send")?;
        transport::check_path(&transport::sample(&path)).map_err(sent)?;
        let headers = headers(&table.headers, saved)?;
        Ok(HttpStep {
            label,
            method,
            path,
            body: body.map(|(text, at)| template(text, at)).transpose()?,
            common: inherited(&headers, common, &table.save),
            headers,
            ok,
            fail: table.fail.clone(),
            save: Save::with_names(&table.save, &|name| in_response(name, saved))?,
            effect: table.effect,
        })
    }

    /// The names in its path, its body and its own headers.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        let headers = self.headers.iter().map(|(_, value)| value);
        headers.chain([&self.path]).chain(&self.body).flat_map(Template::names)
    }

    /// Whether it saves values.
    pub(super) fn saves(&self) -> bool {
        !self.save.is_empty()
    }

    /// The request, if every name has a value.
    pub(super) fn request(
        &self,
        http: &Transport,
        value: &dyn Fn(&str) -> Result<Value, String>,
        omits: impl Fn(&str) -> bool,
    ) -> Result<Request, String> {
        let path = self.path.fill(Some(Filter::Url), value)?;
        let mut headers = HeaderMap::new();
        if self.body.as_ref().is_some_and(is_json) {
            headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
        }
        let common = self.common.iter().filter(|(_, it)| !it.names().any(&omits));
        for (name, template) in common.chain(&self.headers) {
            let text = template.fill(None, value)?;
            // The value may be a secret: it is not shown.
            let text = HeaderValue::from_str(&text)
                .map_err(|_| format!("unsent: the value of {name} is not valid in a header"))?;
            headers.insert(name, text);
        }
        let body = self.body.as_ref().map(|body| body.fill(None, value)).transpose()?;
        let request = http.request(self.method.clone(), &path);
        let request = request.map_err(|why| format!("unsent: {why}"))?;
        let request = request.headers(headers).body(body.unwrap_or_default());
        request.build().map_err(|error| format!("unsent: {}", error.without_url()))
    }

    /// Reads the result of a response with the pipeline of its status, and saves its values.
    pub(super) fn read(
        &self,
        pipeline: &Pipeline,
        headers: &HeaderMap,
        body: &[u8],
        value: &dyn Fn(&str) -> Result<Value, String>,
        saved: &Saved,
    ) -> Result<Value, Outcome> {
        let body = str::from_utf8(body);
        let body = Value::from(body.map_err(|_| Outcome::Info("bad-response: no UTF-8".into()))?);
        let values = |name: &str| match name.strip_prefix(HEADER) {
            Some(name) => Ok(header(headers, name)),
            None => value(name),
        };
        let result = pipeline.read(body.clone(), &values).map_err(ReadError::outcome)?;
        self.save.store_with(&body, saved, &values)?;
        Ok(result)
    }
}

/// Whether a body is one placeholder whose last filter is `json`.
fn is_json(body: &Template) -> bool {
    matches!(&body.parts[..], [Part::Name(_, filters)] if filters.last() == Some(&Filter::Json))
}

/// Whether a status declines this request, as opposed to showing that the server or the session does
/// not work: Unauthorized, Proxy Authentication Required, Request Timeout, Misdirected Request, Locked,
/// Too Many Requests, redirections and server errors.
pub(super) fn is_refusal(status: u16) -> bool {
    matches!(status, 200..300 | 400..500) && ![401, 407, 408, 421, 423, 429].contains(&status)
}

/// Whether the conversions that read a response can use this name, besides the usual ones.
fn in_response(name: &str, saved: &BTreeSet<String>) -> bool {
    saved.contains(name) || name.starts_with(HEADER)
}

/// The value of a header, or nil. Several values are joined as in RFC 9110, section 5.3.
fn header(headers: &HeaderMap, name: &str) -> Value {
    let values = headers.get_all(name).iter();
    let values: Vec<_> = values.map(|value| String::from_utf8_lossy(value.as_bytes())).collect();
    if values.is_empty() { Value::Nil } else { Value::Str(values.join(", ")) }
}

/// The meaning of each status that counts as ok.
fn statuses(
    table: &BTreeMap<String, String>,
    saved: &BTreeSet<String>,
) -> Result<BTreeMap<u16, Pipeline>, ConfigError> {
    let mut ok = BTreeMap::new();
    for (status, steps) in table {
        let wrong = |why: String| ConfigError::new(why).at(status);
        let pipeline = op::pipeline(steps, &|name| in_response(name, saved)).map_err(wrong)?;
        let known: Vec<u16> = match status.strip_suffix("xx") {
            Some(hundred) => {
                let hundred: u16 = hundred.parse::<u8>().unwrap_or_default().into();
                (hundred * 100..hundred * 100 + 100).collect()
            }
            None => vec![status.parse().unwrap_or_default()],
        };
        if known.iter().any(|code| !(100..600).contains(code)) {
            return Err(wrong(format!("`{status}` is not an HTTP status: write 200, 404 or 2xx")));
        }
        for code in known {
            ok.entry(code).or_insert_with(|| pipeline.clone());
        }
    }
    if ok.is_empty() {
        return Err(ConfigError::new(
            "`ok` lists no status, so the operation can never succeed: add one",
        ));
    }
    Ok(ok)
}

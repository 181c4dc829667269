//! Requests and responses as data, so that a node can answer HTTP without doing I/O.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use danso_vocab::Value;
use percent_encoding::percent_decode_str;

/// An HTTP method.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Method {
    Get,
    Put,
    Post,
    Delete,
}

/// A client's request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Request {
    pub(crate) method: Method,
    /// The decoded segments of the path: `/kv/k1` is `["kv", "k1"]`.
    pub(crate) path: Vec<String>,
    /// The query parameters; and headers `x-name`, as `name`.
    pub(crate) query: BTreeMap<String, String>,
    /// The body as JSON; nil if the request has none.
    pub(crate) body: Value,
}

impl Request {
    /// A request; for tests.
    #[cfg(test)]
    pub(crate) fn new(method: Method, path: &str, body: impl Into<Value>) -> Request {
        let (path, query) = path.split_once('?').unwrap_or((path, ""));
        let path = parts(path).unwrap_or_default();
        Request { method, path, query: pairs(query), body: body.into() }
    }

    /// Method and path, for pattern matching: `(Method::Get, ["kv", key])`.
    pub(crate) fn route(&self) -> (Method, Vec<&str>) {
        (self.method, self.path.iter().map(String::as_str).collect())
    }

    /// A field of the body.
    ///
    /// # Errors
    /// The response that names the missing field.
    pub(crate) fn field(&self, name: &str) -> Result<&Value, Response> {
        self.body.get(name).ok_or_else(|| {
            Response::bad(format!("the body needs `{name}`, as in {{\"{name}\":1}}"))
        })
    }

    /// A numeric query parameter, if present.
    ///
    /// # Errors
    /// The response that reports that it is not a number.
    pub(crate) fn number(&self, name: &str) -> Result<Option<i64>, Response> {
        let given = self.query.get(name);
        let parsed = given.map(|text| {
            text.parse().map_err(|_| Response::bad(format!("{name} `{text}` is not a number")))
        });
        parsed.transpose()
    }
}

/// The decoded segments of a path; `None` if one is not UTF-8.
pub(crate) fn parts(path: &str) -> Option<Vec<String>> {
    let parts = path.split('/').filter(|part| !part.is_empty());
    parts.map(|p| percent_decode_str(p).decode_utf8().ok().map(String::from)).collect()
}

/// The decoded parameters of a query.
pub(super) fn pairs(query: &str) -> BTreeMap<String, String> {
    form_urlencoded::parse(query.as_bytes()).into_owned().collect()
}

/// A value encoded as one segment of a path.
pub(crate) fn part(value: &Value) -> String {
    let text = value.to_string();
    let mut path = String::with_capacity(text.len());
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_' | b'.') {
            path.push(char::from(byte));
        } else {
            let _ = write!(path, "%{byte:02X}");
        }
    }
    path
}

/// A node's answer. Every error is `{"error":name,"definite":bool}`, possibly with more fields;
/// *definite* means that this request had no effect and never will.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Response {
    pub(crate) status: u16,
    pub(crate) body: Value,
}

impl Response {
    /// 200 with this body.
    pub(crate) fn ok(body: Value) -> Response {
        Response { status: 200, body }
    }

    /// 200 `{}`.
    pub(crate) fn done() -> Response {
        Response::ok(Value::from_entries([]))
    }

    /// An error.
    pub(crate) fn error(status: u16, name: &str, definite: bool) -> Response {
        let body = Value::from_entries([("error", name.into()), ("definite", definite.into())]);
        Response { status, body }
    }

    /// 400: invalid request.
    pub(crate) fn bad(what: impl Into<String>) -> Response {
        Response::error(400, "bad-request", true).with("what", what.into())
    }

    /// 404: the route does not exist.
    pub(crate) fn no_route() -> Response {
        Response::error(404, "no-such-route", true)
    }

    /// Adds a field to the body.
    #[must_use]
    pub(crate) fn with(mut self, name: &str, value: impl Into<Value>) -> Response {
        if let Value::Map(map) = &mut self.body {
            map.insert(name.to_owned(), value.into());
        }
        self
    }
}

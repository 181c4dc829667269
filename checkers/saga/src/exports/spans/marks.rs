//! [`Marks`]: what one span says about its own success, in OpenTelemetry's old and new conventions.

use std::hash::BuildHasher;

use danso_import::history::{status, words};
use danso_vocab::Value;
use rustc_hash::FxBuildHasher;

use super::span::{SpanKind, TraceSpan};
use crate::effects::attempt::Attempt;
use crate::exports::attributes::Attributes;
use crate::table::scalar;

const HTTP_STATUS: [&str; 2] = ["http.response.status_code", "http.status_code"];
const RPC_STATUS: [&str; 6] = [
    "rpc.grpc.status_code",
    "rpc.response.status_code",
    "rpc.connect_rpc.error_code",
    "grpc.status_code",
    "grpc.status",
    "grpc.code",
];
const HTTP_METHOD: [&str; 2] = ["http.request.method", "http.method"];
const RPC_SYSTEM: [&str; 2] = ["rpc.system.name", "rpc.system"];
const URL: [&str; 5] = ["url.full", "http.url", "url.path", "http.target", "http.path"];
const ERRORS: [&str; 5] =
    ["error", "error.type", "error.message", "exception.type", "exception.message"];

#[derive(Clone, Copy, Default)]
pub(super) struct Marks {
    /// What the status of its response proves.
    pub(super) response: Option<Attempt>,
    /// What `effect.done` and `effect.refused` say, if it has their attributes.
    pub(super) declared: Option<Attempt>,
    pub(super) has_error: bool,
    /// Whether its code or its error says that it stopped waiting.
    pub(super) has_timed_out: bool,
    pub(super) is_ok: bool,
    /// Whether it is one side of an HTTP request or a remote procedure call.
    pub(super) is_request: bool,
    /// Whether its method should change nothing, and whether it then found nothing.
    pub(super) is_read: bool,
    pub(super) is_miss: bool,
    /// A hash of its name and path, which the retries of a request share.
    pub(super) target: u64,
}

impl Marks {
    pub(super) fn new(new: &TraceSpan, fields: &Attributes) -> Marks {
        let attributes = &new.span.attributes;
        let first = |names: &[&str]| names.iter().find_map(|name| scalar(attributes.get(name)?));
        let (method, system) = (first(&HTTP_METHOD), first(&RPC_SYSTEM));
        // As in `409 Conflict`.
        let http = first(&HTTP_STATUS).map(|it| it.split(' ').next()?.parse::<i64>().ok());
        let has_grpc_codes =
            system.as_deref().is_none_or(|it| it == "grpc" || it.starts_with("connect"));
        let rpc = first(&RPC_STATUS).map(|it| {
            it.parse()
                .ok()
                .or_else(|| status::grpc_code(&it))
                .filter(|code| has_grpc_codes || *code == 0)
        });
        // gRPC sends its errors with the HTTP status 200.
        let response = rpc.map(|it| it.map(status::grpc)).or(http.map(|it| it.map(status::http)));
        let response = response.map(|it| it.map_or(Attempt::Failed, Attempt::from));
        // The error status of a client only repeats the code that `effect.done` accepts.
        let is_accepted = response.is_some_and(|it| it != Attempt::Done)
            && HTTP_STATUS.iter().chain(&RPC_STATUS).any(|name| fields.decides_by(name));
        let declared = fields.declared(attributes);
        let has_exception =
            new.has_exception || ERRORS.iter().filter_map(|it| attributes.get(it)).any(is_set);
        let is_read = matches!(method.as_deref(), Some("GET" | "HEAD" | "OPTIONS"));
        let url = first(&URL).unwrap_or_default();
        Marks {
            response,
            declared: declared.filter(|it| *it != Attempt::Done || !new.span.failed || is_accepted),
            has_error: new.span.failed || has_exception && !new.is_ok,
            has_timed_out: rpc.flatten().is_some_and(status::is_grpc_timeout)
                || http.flatten().is_some_and(status::is_http_timeout)
                || (new.span.failed || has_exception) && error_is_timeout(new),
            is_ok: new.is_ok,
            is_request: response.is_some()
                || new.kind != SpanKind::Internal && (method.is_some() || system.is_some()),
            is_read,
            is_miss: is_read && matches!(http, Some(Some(304 | 404))),
            target: FxBuildHasher.hash_one((&new.span.name, path(&url))),
        }
    }

    /// What the span proves without those inside it.
    pub(super) fn attempt(self) -> Attempt {
        match (self.declared, self.response) {
            (Some(Attempt::Failed) | None, Some(Attempt::Refused)) => Attempt::Refused,
            (Some(declared), _) => declared,
            _ if self.has_error => Attempt::Failed,
            (None, response) => response.unwrap_or(Attempt::Done),
        }
    }

    /// Whether it reports neither a success nor a failure.
    pub(super) fn is_unset(self) -> bool {
        self.response.is_none() && self.declared.is_none() && !self.has_error && !self.is_ok
    }
}

/// Whether the description of its status, an error or an exception names a timeout.
fn error_is_timeout(new: &TraceSpan) -> bool {
    let attributes = ERRORS.iter().chain(&["otel.status_description"]);
    let parts =
        ["status", "events", "logs", "annotations"].iter().filter_map(|it| new.record.get(it));
    let mut values: Vec<&Value> =
        attributes.filter_map(|it| new.span.attributes.get(it)).chain(parts).collect();
    while let Some(value) = values.pop() {
        // The further lines of a stack trace quote code, such as `timeout=5`.
        if value.str().and_then(|text| text.lines().next()).is_some_and(words::is_timeout) {
            return true;
        }
        values.extend(value.list().into_iter().flatten());
        values.extend(value.map().into_iter().flat_map(|map| map.values()));
    }
    false
}

fn is_set(value: &Value) -> bool {
    let is_nothing = |text: &str| {
        ["", "false", "0", "none", "null"].iter().any(|it| it.eq_ignore_ascii_case(text))
    };
    scalar(value).is_some_and(|text| !is_nothing(&text))
}

/// A URL without its host, since a retry may go to another replica, and without its query.
fn path(url: &str) -> &str {
    let path = url.split_once("://").map_or(url, |(_, rest)| rest.trim_start_matches(|c| c != '/'));
    path.split('?').next().unwrap_or(path)
}

//! The spans in a document of OTLP JSON (OpenTelemetry Protocol, "JSON Protobuf Encoding").
//!
//! Also reads what general converters from Protobuf write: names with underscores, enumerations as
//! text, and ids in base64.

use danso_checkers::saga::Span;
use danso_vocab::Value;
use danso_vocab::codec::json::FromJson;
use serde::Deserialize;

/// The first keys of documents. Those of metrics and logs have no spans.
const ROOTS: [&str; 5] =
    ["resourceSpans\"", "resource_spans\"", "batches\"", "resourceMetrics\"", "resourceLogs\""];

/// A repeated field, which may be null.
type List<T> = Option<Vec<T>>;

#[derive(Deserialize)]
struct Document {
    #[serde(rename = "resourceSpans", alias = "resource_spans", alias = "batches")]
    resources: List<Resource>,
}

#[derive(Deserialize)]
struct Resource {
    #[serde(rename = "scopeSpans", alias = "scope_spans", alias = "instrumentationLibrarySpans")]
    scopes: List<Scope>,
}

#[derive(Deserialize)]
struct Scope {
    spans: List<OtlpSpan>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct OtlpSpan {
    #[serde(alias = "trace_id")]
    trace_id: String,
    #[serde(alias = "span_id")]
    span_id: String,
    #[serde(alias = "parent_span_id")]
    parent_span_id: Option<String>,
    name: String,
    #[serde(alias = "start_time_unix_nano")]
    start_time_unix_nano: FromJson,
    #[serde(alias = "end_time_unix_nano")]
    end_time_unix_nano: FromJson,
    attributes: List<Attribute>,
    status: FromJson,
}

#[derive(Deserialize)]
struct Attribute {
    key: String,
    /// As in `{"intValue": "7"}`.
    #[serde(default)]
    value: FromJson,
}

/// Whether a JSON value is a document of OTLP.
pub(super) fn is_document(text: &[u8]) -> bool {
    let key = text.strip_prefix(b"{").and_then(|rest| rest.trim_ascii_start().strip_prefix(b"\""));
    key.is_some_and(|key| ROOTS.iter().any(|root| key.starts_with(root.as_bytes())))
}

/// Calls `each` with the spans of a document. The inner error is about a span.
pub(super) fn spans(
    text: &[u8],
    mut each: impl FnMut(Span),
) -> serde_json::Result<Result<(), String>> {
    let resources = serde_json::from_slice::<Document>(text)?.resources.into_iter().flatten();
    let scopes = resources.flat_map(|resource| resource.scopes).flatten();
    let mut spans = scopes.flat_map(|scope| scope.spans).flatten();
    Ok(spans.try_for_each(|span| span.convert().map(&mut each)))
}

impl OtlpSpan {
    fn convert(self) -> Result<Span, String> {
        let time = |FromJson(value): &FromJson| {
            let ns = match value {
                Value::Nil => Some(0),
                Value::Str(text) => text.parse().ok(),
                _ => value.int().and_then(|ns| ns.try_into().ok()),
            };
            ns.ok_or_else(|| {
                format!("span {:?} has the time {value}: expected ns since 1970", self.name)
            })
        };
        let (start, end) = (time(&self.start_time_unix_nano)?, time(&self.end_time_unix_nano)?);
        if self.trace_id.is_empty() {
            return Err(format!("span {:?} has no traceId", self.name));
        }
        let code = self.status.0.get("code");
        let is_error = |code: &Value| {
            code.int() == Some(2) || matches!(code.str(), Some("STATUS_CODE_ERROR" | "2"))
        };
        let attributes = self.attributes.into_iter().flatten().filter_map(|it| match it.value.0 {
            Value::Map(typed) => Some((it.key, typed.into_values().next()?)),
            plain => Some((it.key, plain)),
        });
        Ok(Span {
            trace: id(self.trace_id),
            id: id(self.span_id),
            parent: id(self.parent_span_id.unwrap_or_default()),
            name: self.name,
            start,
            end,
            failed: code.is_some_and(is_error),
            attributes: Value::Map(attributes.collect()),
        })
    }
}

/// Hexadecimal ids are equal in either letter case.
fn id(mut text: String) -> String {
    if text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        text.make_ascii_lowercase();
    }
    text
}

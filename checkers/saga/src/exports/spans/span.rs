//! [`TraceSpan`]: a span, whatever format it was read from.

use danso_vocab::Value;

/// A span of a trace.
#[derive(Clone, Debug, Default)]
pub struct Span {
    /// The id of its trace.
    pub trace: String,
    /// Its id.
    pub id: String,
    /// The id of its parent; empty if it has none.
    pub parent: String,
    /// Its name.
    pub name: String,
    /// When it began, in ns since 1970; 0 if that is unknown.
    pub start: u64,
    /// When it ended.
    pub end: u64,
    /// Whether its status is an error. It then proves no effect.
    pub failed: bool,
    /// Its attributes, as a map.
    pub attributes: Value,
}

/// The role of a span in a request or a message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum SpanKind {
    /// It has none, or it is unknown.
    #[default]
    Internal,
    /// It handles a request.
    Server,
    /// It sends a request, and waits for the response.
    Client,
    /// It sends a message.
    Producer,
    /// It handles a message.
    Consumer,
}

/// A [`Span`] with its kind, its events and its links.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct TraceSpan {
    /// Its ids, name, times and attributes.
    pub span: Span,
    /// Its role. A server may have the id of its client.
    pub kind: SpanKind,
    /// Whether the application has set its status to OK.
    pub is_ok: bool,
    /// Whether it has recorded an exception.
    pub has_exception: bool,
    /// The trace id and the span id of each span that it links to.
    pub links: Vec<(String, String)>,
    /// Whether its name may have been converted to lower case, as Zipkin does.
    pub ignores_case: bool,
    /// The span as it was exported, for fields of the table that are not attributes.
    pub record: Value,
}

impl From<Span> for TraceSpan {
    fn from(span: Span) -> TraceSpan {
        TraceSpan { span, ..TraceSpan::default() }
    }
}

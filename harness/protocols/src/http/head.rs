//! [`Head`]: the parts of an HTTP/1 head that determine where the message ends.

use std::mem::MaybeUninit;

use httparse::{EMPTY_HEADER, Header, ParserConfig, Request, Response, Status};

/// The maximum number of header lines. Connections with more pass unchanged.
const MAX_HEADERS: usize = 256;

/// The relevant information in the head of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Head {
    /// The body that follows the head.
    pub body: Body,
    /// The minor version: 1 for HTTP/1.1, 0 for HTTP/1.0.
    pub minor: u8,
    /// Whether this is not the final response: status 1xx, or a switch to another protocol.
    pub interim: bool,
    /// Whether the connection ends with this message.
    pub closes: bool,
}

/// How the end of a message is determined.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Body {
    /// The message ends with its head.
    None,
    /// This many bytes, at least one.
    Counted(u64),
    /// Chunks, the last of which is empty.
    Chunked,
    /// Everything until the connection closes.
    UntilClose,
    /// The connection does not continue as HTTP after this head.
    Foreign,
}

/// The effect of a request's method on the parsing of its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Method {
    /// The response has no body, regardless of its head.
    Head,
    /// A successful response turns the connection into a tunnel.
    Connect,
    /// No effect.
    Other,
}

/// Parses a complete request head; `None` if it is invalid.
pub fn request(bytes: &[u8]) -> Option<(Head, Method)> {
    let mut headers = [const { MaybeUninit::uninit() }; MAX_HEADERS];
    let mut request = Request::new(&mut []);
    let Ok(Status::Complete(_)) = request.parse_with_uninit_headers(bytes, &mut headers) else {
        return None;
    };
    let method = match request.method? {
        "HEAD" => Method::Head,
        "CONNECT" => Method::Connect,
        _ => Method::Other,
    };
    let minor = request.version?;
    let body = length(request.headers)?.unwrap_or(Body::None);
    let closes = closes(request.headers, minor);
    Some((Head { body, minor, interim: false, closes }, method))
}

/// Parses a complete response head, given the method of the request; `None` if it is invalid.
pub fn response(bytes: &[u8], pending: Method) -> Option<Head> {
    let mut headers = [const { MaybeUninit::uninit() }; MAX_HEADERS];
    let mut response = Response::new(&mut []);
    let parsed = ParserConfig::default().parse_response_with_uninit_headers(
        &mut response,
        bytes,
        &mut headers,
    );
    let Ok(Status::Complete(_)) = parsed else { return None };
    let (minor, code) = (response.version?, response.code?);
    let length = length(response.headers)?;
    let (body, interim) = match (code, pending) {
        (101, _) | (200..=299, Method::Connect) => (Body::Foreign, true),
        (100..=199, _) => (Body::None, true),
        (204 | 304, _) | (_, Method::Head) => (Body::None, false),
        _ => (length.unwrap_or(Body::UntilClose), false),
    };
    let closes = closes(response.headers, minor) || body == Body::UntilClose;
    Some(Head { body, minor, interim, closes })
}

/// Whether these bytes can be the start of a request's head.
pub fn may_be_request(bytes: &[u8]) -> bool {
    Request::new(&mut [EMPTY_HEADER; MAX_HEADERS]).parse(bytes).is_ok()
}

/// Whether these bytes can be the start of a response's head.
pub fn may_be_response(bytes: &[u8]) -> bool {
    Response::new(&mut [EMPTY_HEADER; MAX_HEADERS]).parse(bytes).is_ok()
}

fn values<'a>(headers: &'a [Header<'a>], name: &str) -> impl Iterator<Item = &'a [u8]> {
    let named = move |header: &&Header<'_>| header.name.eq_ignore_ascii_case(name);
    let named = headers.iter().filter(named).map(|header| header.value);
    named.flat_map(|value| value.split(|byte| *byte == b',')).map(<[u8]>::trim_ascii)
}

/// The body according to the headers: `None` if they are invalid or contradict each other,
/// `Some(None)` if they do not specify it.
fn length(headers: &[Header<'_>]) -> Option<Option<Body>> {
    if let Some(last) = values(headers, "transfer-encoding").last() {
        let chunked = last.eq_ignore_ascii_case(b"chunked");
        return Some(Some(if chunked { Body::Chunked } else { Body::UntilClose }));
    }
    let mut found = None;
    for value in values(headers, "content-length") {
        if value.is_empty() || !value.iter().all(u8::is_ascii_digit) {
            return None;
        }
        let length: u64 = std::str::from_utf8(value).ok()?.parse().ok()?;
        if found.is_some_and(|found| found != length) {
            return None;
        }
        found = Some(length);
    }
    Some(found.map(|length| if length == 0 { Body::None } else { Body::Counted(length) }))
}

fn closes(headers: &[Header<'_>], minor: u8) -> bool {
    let says = |word: &[u8]| values(headers, "connection").any(|v| v.eq_ignore_ascii_case(word));
    says(b"close") || (minor == 0 && !says(b"keep-alive"))
}

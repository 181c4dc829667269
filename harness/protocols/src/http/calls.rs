//! [`Http`]: the calls of an HTTP/1 connection.

use std::collections::VecDeque;

use super::event_stream::EventStream;
use super::framing::{self, Framing, PendingRequests, Span, SpanKind};
use super::head::{Body, Head};
use crate::event::{Event, Reply, Request, Side};
use crate::name;
use crate::protocol::{Ids, Match, Progress, Protocol, Stop, match_prefix};
use crate::values::{self, MAX_VALUES, first};

/// The maximum size of a head, or of other bytes between parts of a body. It is lower than the limit
/// of [`Framing`], because every connection of a test has a decoder.
const MAX_HEAD: usize = 16 << 10;
const MAX_METHOD: usize = 16;

/// Recognizes a method, followed by the start of a target.
pub(crate) fn detect(bytes: &[u8]) -> Match {
    let length = bytes.iter().take_while(|byte| byte.is_ascii_uppercase()).count();
    match bytes.split_at(length) {
        _ if length > MAX_METHOD => Match::No,
        (_, []) => Match::Undecided,
        _ if length < 3 => Match::No,
        (_, [b' ', b'/', ..]) | (b"OPTIONS", [b' ', b'*', ..]) => Match::Yes,
        (_, rest) => match_prefix(rest, b" http://"),
    }
}

/// The decoder of an HTTP/1 connection.
#[derive(Debug)]
pub(crate) struct Http {
    requests: Direction,
    responses: Direction,
    methods: PendingRequests,
    /// The ids and names of the requests with a complete head and no response. `methods` limits them.
    waiting: VecDeque<(u64, String)>,
    /// The request whose body is incomplete.
    current: Option<Request>,
    /// The body of the latest response, if it has events.
    events: Option<EventStream>,
    /// The id of the reply whose body has not ended. Events are calls of their own.
    in_body: Option<u64>,
}

#[derive(Debug)]
struct Direction {
    framing: Framing,
    /// The start of the current head.
    head: Vec<u8>,
    /// The number of bytes since the latest head or part of a body.
    overhead: usize,
}

impl Default for Http {
    fn default() -> Http {
        let direction =
            |side| Direction { framing: Framing::new(side), head: Vec::new(), overhead: 0 };
        Http {
            requests: direction(framing::Side::Requests),
            responses: direction(framing::Side::Responses),
            methods: PendingRequests::default(),
            waiting: VecDeque::new(),
            current: None,
            events: None,
            in_body: None,
        }
    }
}

impl Protocol for Http {
    fn step(&mut self, side: Side, bytes: &[u8], ids: &mut Ids) -> Result<Progress, Stop> {
        match side {
            _ if self.responses.framing.is_foreign() => Err(Stop::Lost),
            Side::Client => self.request(bytes, ids),
            Side::Server => self.response(bytes, ids),
        }
    }

    fn is_in_reply(&self, id: u64) -> bool {
        self.in_body == Some(id)
    }
}

impl Http {
    fn request(&mut self, bytes: &[u8], ids: &mut Ids) -> Result<Progress, Stop> {
        let span = self.requests.next(bytes, &mut self.methods)?;
        if span.head.is_some() {
            let head = std::mem::take(&mut self.requests.head);
            let request = request(&head, ids.next()).ok_or(Stop::Lost)?;
            self.waiting.push_back((request.id, request.name.clone()));
            self.current = Some(request);
        }
        if let (SpanKind::Payload, Some(request)) = (span.kind, &mut self.current) {
            values::extend(&mut request.values, &bytes[..span.length], MAX_VALUES);
        }
        Ok((span.length, self.current.take_if(|_| span.end).map(Event::Request)))
    }

    fn response(&mut self, bytes: &[u8], ids: &mut Ids) -> Result<Progress, Stop> {
        if let Some(events) = &mut self.events
            && self.responses.framing.is_in_payload()
        {
            let span = self.responses.next(EventStream::first_line(bytes), &mut self.methods)?;
            events.extend(&bytes[..span.length]);
            return Ok((span.length, events.take().map(|event| self.push(event, ids))));
        }
        let span = self.responses.next(bytes, &mut self.methods)?;
        self.in_body.take_if(|_| span.end);
        let Some(head) = span.head else { return Ok((span.length, None)) };
        self.events = None;
        let text = std::mem::take(&mut self.responses.head);
        if head.interim && head.body != Body::Foreign {
            return Ok((span.length, None));
        }
        let Some((id, name)) = self.waiting.pop_front() else {
            // The framing would match an incomplete head with the response after this one.
            let is_between = self.requests.framing.at_start();
            return if is_between { Ok((span.length, None)) } else { Err(Stop::Lost) };
        };
        if self.current.as_ref().is_some_and(|request| request.id == id) {
            // An event must not refer to a request that has not been reported.
            return Ok((span.length, None));
        }
        let status = status(&text).ok_or(Stop::Lost)?;
        let (content_type, encoding) =
            (header(&text, "content-type:"), header(&text, "content-encoding:"));
        self.events = EventStream::open(&name, content_type, encoding);
        self.in_body =
            (!span.end && head.body != Body::Foreign && self.events.is_none()).then_some(id);
        let values = body_at_hand(head, &bytes[span.length..]).to_vec();
        Ok((span.length, Some(Event::Reply(Reply { id, status, values, ..Reply::default() }))))
    }

    fn push(&mut self, event: Request, ids: &mut Ids) -> Event {
        let id = ids.next();
        // Ids must ascend, and an incomplete request is reported after this event.
        if let (Some(request), Some((waiting, _))) = (&mut self.current, self.waiting.back_mut()) {
            request.id = ids.next();
            *waiting = request.id;
        }
        Event::Request(Request { id, ..event })
    }
}

impl Direction {
    /// Consumes the next span, and keeps each head.
    fn next(&mut self, bytes: &[u8], methods: &mut PendingRequests) -> Result<Span, Stop> {
        // The framing copies what it is given of a head before it checks its own limit.
        let bytes = if self.framing.is_in_payload() { bytes } else { first(bytes, MAX_HEAD + 1) };
        let span = self.framing.next(bytes, methods);
        self.overhead =
            if span.kind == SpanKind::Payload { 0 } else { self.overhead + span.length };
        if span.kind == SpanKind::Foreign || self.overhead > MAX_HEAD {
            return Err(Stop::Lost);
        }
        if span.kind == SpanKind::Head {
            values::extend(&mut self.head, &bytes[..span.length], MAX_HEAD);
        }
        if span.end || span.head.is_some() {
            self.overhead = 0;
        }
        Ok(span)
    }
}

/// The request with this head, which the framing has validated.
fn request(head: &[u8], id: u64) -> Option<Request> {
    let mut lines = head.trim_ascii_start().split(|byte| *byte == b'\n');
    let mut words = lines.next()?.split(|byte| *byte == b' ');
    let (method, target) = (std::str::from_utf8(words.next()?).ok()?, words.next()?);
    Some(Request { id, ..named_request(method, target, header(head, "traceparent:")) })
}

/// The value of the first header that starts with `prefix`; empty if there is none.
fn header<'a>(head: &'a [u8], prefix: &str) -> &'a [u8] {
    let value = head.split(|byte| *byte == b'\n').find_map(|line| {
        let (name, value) = line.split_at_checked(prefix.len())?;
        name.eq_ignore_ascii_case(prefix.as_bytes()).then(|| value.trim_ascii())
    });
    value.unwrap_or_default()
}

/// A request of any version of HTTP, without its id and its body.
pub(crate) fn named_request(method: &str, target: &[u8], traceparent: &[u8]) -> Request {
    let target = path_and_query(target);
    let mut values = first(target, MAX_VALUES / 2).to_vec();
    values::push(&mut values, traceparent);
    values::extend(&mut values, b" ", MAX_VALUES);
    let path = target.split(|byte| matches!(byte, b'?' | b'#')).next().unwrap_or_default();
    let segments: Vec<&str> = path.split(|byte| *byte == b'/').map(segment).collect();
    let name = name::bounded(format!("{method} {}", segments.join("/")));
    let has_effect = !matches!(method, "GET" | "HEAD" | "OPTIONS");
    Request { name, has_effect, values, ..Request::default() }
}

/// The target without the scheme and the authority, which may include a password.
fn path_and_query(target: &[u8]) -> &[u8] {
    if matches!(target, [b'/', ..] | b"*") {
        return target;
    }
    let rest = memchr::memmem::find(target, b"://").map_or(&[][..], |at| &target[at + 3..]);
    memchr::memchr(b'/', rest).map_or(b"/", |at| &rest[at..])
}

fn segment(bytes: &[u8]) -> &str {
    let version = std::str::from_utf8(bytes).ok().filter(|text| is_version(text));
    version.unwrap_or_else(|| name::part(bytes))
}

/// Whether it looks like `v1`, `v2.1` or `v1beta1`.
fn is_version(text: &str) -> bool {
    let is_small = |text: &str| text.len() <= 2 && text.bytes().all(|byte| byte.is_ascii_digit());
    let Some(rest) = text.strip_prefix('v') else { return false };
    let parts = [".", "alpha", "beta"].iter().find_map(|separator| rest.split_once(separator));
    let (major, minor) = parts.unwrap_or((rest, ""));
    !major.is_empty() && is_small(major) && is_small(minor)
}

fn status(head: &[u8]) -> Option<String> {
    let code = head.trim_ascii_start().get("HTTP/1.1 ".len()..)?.get(..3)?;
    code.iter().all(u8::is_ascii_digit).then(|| String::from_utf8_lossy(code).into_owned())
}

/// The start of the body, from the bytes that have arrived with the end of the head.
fn body_at_hand(head: Head, rest: &[u8]) -> &[u8] {
    let rest = first(rest, MAX_VALUES);
    let counted = |bytes, length| first(bytes, usize::try_from(length).unwrap_or(usize::MAX));
    match head.body {
        Body::None | Body::Foreign => &[],
        Body::Counted(length) => counted(rest, length),
        Body::UntilClose => rest,
        Body::Chunked => match httparse::parse_chunk_size(rest) {
            Ok(httparse::Status::Complete((start, length))) => counted(&rest[start..], length),
            _ => &[],
        },
    }
}

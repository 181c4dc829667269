//! [`Framing`]: finds heads, bodies and ends of HTTP/1 messages in a stream, however the stream is
//! divided into pieces. Data that the parser does not support is classified as foreign, with
//! everything after it.
//!
//! `httparse` parses heads and chunk sizes; hyper is not used for the rest, because the proxy must
//! forward the original bytes, and continue with data that is not HTTP.

use std::collections::VecDeque;

use httparse::Status;

use super::head::{self, Body, Head, Method};

/// The maximum size of a head, and of the trailers, in bytes.
const MAX_HEAD_BYTES: usize = 64 << 10;
/// The maximum length of the line with the size of a chunk.
const MAX_SIZE_LINE: usize = 4096;
/// The number of bytes after which data that is not HTTP has been recognised.
const DETECTION_BYTES: usize = 64;
/// The maximum number of requests that wait for their responses.
const MAX_PENDING: usize = 1024;

/// The kind of the next bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SpanKind {
    /// Part of the head of a message.
    Head,
    /// Part of its body.
    Payload,
    /// The chunk framing around parts of its body.
    Wrapping,
    /// Not HTTP.
    Foreign,
}

/// The next bytes of the same kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Span {
    /// The number of bytes.
    pub length: usize,
    /// Their kind.
    pub kind: SpanKind,
    /// The head that ends with these bytes.
    pub head: Option<Head>,
    /// Whether the message ends with these bytes.
    pub end: bool,
}

/// The requests that have no response yet.
#[derive(Debug, Default)]
pub struct PendingRequests {
    waiting: VecDeque<Method>,
    /// Whether there were other requests that could not be parsed.
    lost: bool,
}

/// The kind of messages in a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Side {
    /// Requests.
    Requests,
    /// Responses.
    Responses,
}

/// One direction of an HTTP connection.
#[derive(Debug)]
pub struct Framing {
    side: Side,
    state: State,
    /// The received part of an incomplete head or line.
    partial: Vec<u8>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Head,
    Counted(u64),
    ChunkSize,
    ChunkData(u64),
    ChunkEnd,
    Trailers,
    UntilClose,
    Foreign,
}

impl Framing {
    /// The state at the start of a connection.
    pub fn new(side: Side) -> Framing {
        Framing { side, state: State::Head, partial: Vec::new() }
    }

    /// Whether the next byte starts a message.
    pub fn at_start(&self) -> bool {
        self.state == State::Head && self.partial.is_empty()
    }

    /// Whether all further data is not HTTP.
    pub fn is_foreign(&self) -> bool {
        self.state == State::Foreign
    }

    /// Whether the next byte is part of a body.
    pub(crate) fn is_in_payload(&self) -> bool {
        matches!(self.state, State::Counted(_) | State::ChunkData(_) | State::UntilClose)
    }

    /// Consumes bytes of one kind from the start of `bytes`, which must not be empty.
    pub fn next(&mut self, bytes: &[u8], pending: &mut PendingRequests) -> Span {
        let all = bytes.len();
        match self.state {
            State::Head => self.head(bytes, pending),
            State::Counted(left) => self.counted(left, bytes),
            State::ChunkData(left) => self.chunk_data(left, bytes),
            State::ChunkSize => self.line(bytes, MAX_SIZE_LINE, Framing::chunk_size),
            State::ChunkEnd => self.line(bytes, MAX_SIZE_LINE, Framing::chunk_end),
            State::Trailers => self.line(bytes, MAX_HEAD_BYTES, Framing::trailer),
            State::UntilClose => Span::new(all, SpanKind::Payload),
            State::Foreign => Span::new(all, SpanKind::Foreign),
        }
    }

    fn head(&mut self, bytes: &[u8], pending: &mut PendingRequests) -> Span {
        let (mut taken, early) = (0, self.partial.len() < DETECTION_BYTES);
        while taken < bytes.len() {
            let (line, ended) = first_line(&bytes[taken..]);
            self.partial.extend_from_slice(line);
            taken += line.len();
            if self.partial.len() > MAX_HEAD_BYTES {
                return self.foreign(taken, pending);
            }
            let text = self.partial.trim_ascii_start();
            if ended && !text.is_empty() && ends_with_blank_line(text) {
                return self.head_complete(taken, pending);
            }
        }
        if early && !self.may_be_head() {
            return self.foreign(taken, pending);
        }
        Span::new(taken, SpanKind::Head)
    }

    fn may_be_head(&self) -> bool {
        let beginning = &self.partial[..self.partial.len().min(DETECTION_BYTES)];
        match self.side {
            Side::Requests => head::may_be_request(beginning),
            Side::Responses => head::may_be_response(beginning),
        }
    }

    fn head_complete(&mut self, taken: usize, pending: &mut PendingRequests) -> Span {
        let read = match self.side {
            Side::Requests => {
                head::request(&self.partial).filter(|(_, method)| pending.ask(*method))
            }
            Side::Responses => pending.next().and_then(|method| {
                let head = head::response(&self.partial, method)?;
                Some((head, method))
            }),
        };
        let Some((head, _)) = read else { return self.foreign(taken, pending) };
        if self.side == Side::Responses && (!head.interim || head.body == Body::Foreign) {
            pending.waiting.pop_front();
        }
        self.partial.clear();
        self.state = match head.body {
            Body::None => State::Head,
            Body::Counted(length) => State::Counted(length),
            Body::Chunked => State::ChunkSize,
            Body::UntilClose => State::UntilClose,
            Body::Foreign => State::Foreign,
        };
        let end = head.body == Body::None;
        Span { length: taken, kind: SpanKind::Head, head: Some(head), end }
    }

    /// Classifies the rest of the stream as foreign.
    fn foreign(&mut self, taken: usize, pending: &mut PendingRequests) -> Span {
        if self.side == Side::Requests {
            pending.lost = true;
        }
        self.give_up();
        Span::new(taken, SpanKind::Foreign)
    }

    fn give_up(&mut self) {
        self.state = State::Foreign;
        self.partial = Vec::new();
    }

    fn counted(&mut self, left: u64, bytes: &[u8]) -> Span {
        let length = at_most(left, bytes);
        let left = left - length as u64;
        self.state = if left == 0 { State::Head } else { State::Counted(left) };
        Span { end: left == 0, ..Span::new(length, SpanKind::Payload) }
    }

    fn chunk_data(&mut self, left: u64, bytes: &[u8]) -> Span {
        let length = at_most(left, bytes);
        let left = left - length as u64;
        self.state = if left == 0 { State::ChunkEnd } else { State::ChunkData(left) };
        Span::new(length, SpanKind::Payload)
    }

    /// Collects a line and passes it to `then`, which returns whether the line ends the message, or
    /// `None` if it is malformed.
    fn line(
        &mut self,
        bytes: &[u8],
        most: usize,
        then: impl FnOnce(&mut Framing) -> Option<bool>,
    ) -> Span {
        let (line, ended) = first_line(bytes);
        self.partial.extend_from_slice(line);
        let step = Span::new(line.len(), SpanKind::Wrapping);
        if self.partial.len() > most {
            self.give_up();
            return Span { kind: SpanKind::Foreign, ..step };
        }
        if !ended {
            return step;
        }
        match then(self) {
            Some(end) => Span { end, ..step },
            None => {
                self.give_up();
                Span { kind: SpanKind::Foreign, ..step }
            }
        }
    }

    fn chunk_size(&mut self) -> Option<bool> {
        // The parser needs CRLF, but some programs send only LF.
        let mut line = std::mem::take(&mut self.partial);
        let text = line.trim_ascii_end().len();
        line.truncate(text);
        line.extend_from_slice(b"\r\n");
        let Ok(Status::Complete((_, size))) = httparse::parse_chunk_size(&line) else {
            return None;
        };
        self.state = if size == 0 { State::Trailers } else { State::ChunkData(size) };
        Some(false)
    }

    fn chunk_end(&mut self) -> Option<bool> {
        let blank = self.partial.trim_ascii().is_empty();
        self.partial.clear();
        self.state = State::ChunkSize;
        blank.then_some(false)
    }

    fn trailer(&mut self) -> Option<bool> {
        // All trailers are kept until the last, so that the limit applies to their total size.
        let end = self.partial == b"\r\n" || self.partial == b"\n";
        let end = end || ends_with_blank_line(&self.partial);
        if end {
            self.partial.clear();
            self.state = State::Head;
        }
        Some(end)
    }
}

impl Span {
    fn new(length: usize, kind: SpanKind) -> Span {
        Span { length, kind, head: None, end: false }
    }
}

impl PendingRequests {
    /// Records a request; returns false if too many are waiting.
    fn ask(&mut self, method: Method) -> bool {
        let room = self.waiting.len() < MAX_PENDING;
        if room {
            self.waiting.push_back(method);
        }
        room
    }

    /// The method of the request that the next response answers; `None` if it is unknown.
    fn next(&self) -> Option<Method> {
        match self.waiting.front() {
            Some(method) => Some(*method),
            // A response without a request: the server is overloaded or has timed out.
            None => (!self.lost).then_some(Method::Other),
        }
    }
}

/// The start of `bytes` up to and including the first line feed, and whether there is one.
fn first_line(bytes: &[u8]) -> (&[u8], bool) {
    match memchr::memchr(b'\n', bytes) {
        Some(at) => (&bytes[..=at], true),
        None => (bytes, false),
    }
}

fn ends_with_blank_line(text: &[u8]) -> bool {
    text.ends_with(b"\n\r\n") || text.ends_with(b"\n\n")
}

fn at_most(left: u64, bytes: &[u8]) -> usize {
    usize::try_from(left).unwrap_or(usize::MAX).min(bytes.len())
}

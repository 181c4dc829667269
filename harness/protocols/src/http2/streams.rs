//! [`Streams`]: the calls of an HTTP/2 connection.

use std::collections::BTreeMap;

use super::grpc::{self, Rpc};
use super::headers::Headers;
use crate::event::{Reply, Request, Side};
use crate::http::calls::named_request;
use crate::http::event_stream::EventStream;
use crate::multiplexed::Events;
use crate::protocol::{MAX_PENDING, Stop};
use crate::values::{self, MAX_VALUES};

/// The error code by which a server says that it has not processed a request.
const REFUSED_STREAM: u64 = 7;

/// The streams that can still have events, by their numbers.
#[derive(Debug, Default)]
pub(super) struct Streams {
    calls: BTreeMap<u64, Stream>,
    /// These outlast their calls, and do not count for the limit of those. Further ones are ignored.
    event_streams: BTreeMap<u64, EventStream>,
    /// The ids of the latest replies whose bodies have not ended.
    bodies: BTreeMap<u64, u64>,
}

#[derive(Debug)]
enum Stream {
    Plain(Exchange),
    Grpc(Box<Rpc>),
}

/// As in HTTP/1, a request ends with its body, and a reply with its final head.
#[derive(Debug)]
struct Exchange {
    name: String,
    /// The request until it is reported, and then its id.
    request: Option<Request>,
    id: Option<u64>,
    status: Option<u16>,
}

impl Streams {
    pub(super) fn headers(
        &mut self,
        side: Side,
        number: u64,
        headers: &Headers,
    ) -> Result<(), Stop> {
        match (side, self.calls.get_mut(&number)) {
            (Side::Client, None) => self.calls.extend(Stream::open(headers).map(|it| (number, it))),
            (Side::Server, Some(Stream::Plain(it))) => {
                it.status = it.status.or(headers.status.filter(|status| *status >= 200));
                if self.event_streams.len() < MAX_PENDING {
                    let stream = EventStream::open(
                        &it.name,
                        &headers.content_type,
                        &headers.content_encoding,
                    );
                    self.event_streams.extend(stream.map(|stream| (number, stream)));
                }
            }
            (Side::Server, Some(Stream::Grpc(it))) => it.response_headers(headers),
            _ => {}
        }
        if self.calls.len() > MAX_PENDING { Err(Stop::Lost) } else { Ok(()) }
    }

    pub(super) fn data(&mut self, side: Side, number: u64, bytes: &[u8]) {
        if let (Side::Server, Some(stream)) = (side, self.event_streams.get_mut(&number)) {
            stream.extend(bytes);
        }
        match (side, self.calls.get_mut(&number)) {
            (Side::Client, Some(Stream::Plain(Exchange { request: Some(request), .. }))) => {
                values::extend(&mut request.values, bytes, MAX_VALUES);
            }
            (_, Some(Stream::Grpc(it))) => it.data(side, bytes),
            _ => {}
        }
    }

    /// Reports what the latest headers or data complete. `is_last` is the flag `END_STREAM`.
    pub(super) fn end_frame(
        &mut self,
        side: Side,
        number: u64,
        is_last: bool,
        events: &mut Events,
    ) {
        if let (Side::Server, Some(stream)) = (side, self.event_streams.get_mut(&number)) {
            if let Some(event) = stream.take() {
                events.request(event);
            }
            if is_last {
                self.event_streams.remove(&number);
            }
        }
        let is_over = match self.calls.get_mut(&number) {
            Some(Stream::Plain(it)) => it.end_frame(side, is_last, events),
            Some(Stream::Grpc(it)) => it.end_frame(side, is_last, events),
            None => false,
        };
        if is_over
            && let Some(Stream::Plain(Exchange { id: Some(id), .. })) = self.calls.remove(&number)
            && !self.event_streams.contains_key(&number)
        {
            self.bodies.insert(number, id);
        }
        if side == Side::Server && is_last {
            self.bodies.remove(&number);
        }
        if self.bodies.len() > MAX_PENDING {
            self.bodies.pop_first();
        }
    }

    /// Whether the body of this reply has not ended. The events of a stream are calls of their own.
    pub(super) fn is_in_body(&self, id: u64) -> bool {
        self.bodies.values().any(|open| *open == id)
    }

    /// Ends a stream. A call that the client has canceled has no reply.
    pub(super) fn reset(&mut self, side: Side, number: u64, code: u64, events: &mut Events) {
        self.event_streams.remove(&number);
        self.bodies.remove(&number);
        let waiting = match self.calls.remove(&number).filter(|_| side == Side::Server) {
            Some(Stream::Plain(it)) => [it.id, None],
            Some(Stream::Grpc(it)) => it.waiting(),
            None => return,
        };
        for id in waiting.into_iter().flatten() {
            let (status, is_idle) = (format!("RST_STREAM {code}"), code == REFUSED_STREAM);
            events.reply(Reply { id, status, is_idle, ..Reply::default() });
        }
    }
}

impl Stream {
    /// `None` if these headers start no call, like trailers and those of a tunnel.
    fn open(headers: &Headers) -> Option<Stream> {
        let method = std::str::from_utf8(&headers.method).ok()?;
        let is_valid = method.bytes().all(|byte| byte.is_ascii_graphic());
        if !is_valid || matches!(method, "" | "CONNECT") || grpc::is_built_in(&headers.path) {
            return None;
        }
        Some(Rpc::open(headers).map(|it| Stream::Grpc(Box::new(it))).unwrap_or_else(|| {
            let request = named_request(method, &headers.path, &headers.traceparent);
            let name = request.name.clone();
            Stream::Plain(Exchange { name, request: Some(request), id: None, status: None })
        }))
    }
}

impl Exchange {
    /// Returns whether it is over. A reply that precedes the end of its request is not reported.
    fn end_frame(&mut self, side: Side, is_last: bool, events: &mut Events) -> bool {
        if let Some(request) = self.request.take_if(|_| side == Side::Client && is_last) {
            self.id = Some(events.request(request));
        } else if let (Some(id), Some(status)) = (self.id, self.status) {
            events.reply(Reply { id, status: status.to_string(), ..Reply::default() });
        }
        self.id.is_some() && self.status.is_some()
    }
}

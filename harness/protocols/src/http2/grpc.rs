//! [`Rpc`]: the calls of one gRPC stream.
//!
//! The first message of the client is the request, because a server need not wait for more. The
//! trailers are the reply. A further message of the client is a call that the next message of the
//! server answers, unless such a call is waiting already. Any other message of the server is a call
//! of the server, except its first, which looks like the result of a unary method.

use super::headers::Headers;
use super::protobuf;
use crate::event::{Reply, Request, Side};
use crate::multiplexed::{Events, big_endian};
use crate::name;
use crate::values::{self, MAX_VALUES, first};

/// A message starts with a flag for compression, and four bytes of length.
const PREFIX_BYTES: usize = 5;

/// The names of the values of `grpc-status`.
const STATUSES: [&str; 17] = [
    "OK",
    "CANCELLED",
    "UNKNOWN",
    "INVALID_ARGUMENT",
    "DEADLINE_EXCEEDED",
    "NOT_FOUND",
    "ALREADY_EXISTS",
    "PERMISSION_DENIED",
    "RESOURCE_EXHAUSTED",
    "FAILED_PRECONDITION",
    "ABORTED",
    "OUT_OF_RANGE",
    "UNIMPLEMENTED",
    "INTERNAL",
    "UNAVAILABLE",
    "DATA_LOSS",
    "UNAUTHENTICATED",
];

/// Whether it is the path of a health check or of reflection, which are no calls.
pub(super) fn is_built_in(path: &[u8]) -> bool {
    path.starts_with(b"/grpc.health.") || path.starts_with(b"/grpc.reflection.")
}

/// See the [module](self).
#[derive(Debug, Default)]
pub(super) struct Rpc {
    path: String,
    traceparent: Vec<u8>,
    messages: [Messages; 2],
    /// The ids of the first request, and of a further one that has no reply.
    first: Option<u64>,
    further: Option<u64>,
    http_status: Option<u16>,
    status: Option<u16>,
    /// Those of the reply to the first request.
    values: Vec<u8>,
}

impl Rpc {
    /// `None` unless the headers are those of gRPC, with a path of the form `/SERVICE/METHOD`.
    pub(super) fn open(headers: &Headers) -> Option<Rpc> {
        let subtype = headers.content_type.strip_prefix(b"application/grpc")?;
        let path = std::str::from_utf8(&headers.path).ok()?;
        let (service, method) = path.strip_prefix('/')?.split_once('/')?;
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._".contains(&byte);
        let is_grpc = matches!(subtype, [] | [b'+' | b';', ..])
            && service.bytes().chain(method.bytes()).all(is_plain);
        is_grpc.then(|| Rpc {
            path: path.to_owned(),
            traceparent: headers.traceparent.clone(),
            ..Rpc::default()
        })
    }

    pub(super) fn waiting(&self) -> [Option<u64>; 2] {
        [self.first, self.further]
    }

    pub(super) fn response_headers(&mut self, headers: &Headers) {
        self.http_status = headers.status.or(self.http_status);
        self.status = headers.grpc_status;
    }

    pub(super) fn data(&mut self, side: Side, bytes: &[u8]) {
        self.messages[side as usize].extend(bytes);
    }

    /// Returns whether it is over.
    pub(super) fn end_frame(&mut self, side: Side, is_last: bool, events: &mut Events) -> bool {
        let complete = self.messages[side as usize].complete.take();
        match side {
            Side::Client => self.request(complete, is_last, events),
            Side::Server => self.reply(complete, is_last, events),
        }
        side == Side::Server && is_last
    }

    fn request(&mut self, complete: Option<Vec<u8>>, is_last: bool, events: &mut Events) {
        let (id, suffix) = match (self.first, self.further) {
            (None, _) if complete.is_some() || is_last => (&mut self.first, ""),
            (_, None) if complete.is_some() => (&mut self.further, " (stream)"),
            _ => return,
        };
        let mut values = std::mem::take(&mut self.traceparent);
        values::push(&mut values, &complete.unwrap_or_default());
        let name = name::bounded(format!("gRPC {}{suffix}", self.path));
        // Only the schema can tell whether a method is a read.
        *id =
            Some(events.request(Request { name, has_effect: true, values, ..Request::default() }));
    }

    fn reply(&mut self, complete: Option<Vec<u8>>, is_last: bool, events: &mut Events) {
        if let Some(values) = complete {
            values::push(&mut self.values, &values);
            if let Some(id) = self.further.take() {
                events.reply(Reply {
                    id,
                    status: "message".to_owned(),
                    values,
                    ..Reply::default()
                });
            } else if self.messages[Side::Server as usize].count > 1 {
                // With `gRPC` as its first word, it would count for existing points such as `* -> * gRPC*`.
                events.request(Request::push(0, format!("stream {}", self.path), values));
            }
        }
        for id in self.waiting().into_iter().flatten().filter(|_| is_last) {
            let values = std::mem::take(&mut self.values);
            events.reply(Reply { id, status: self.status(), values, ..Reply::default() });
        }
    }

    fn status(&self) -> String {
        match (self.status.and_then(|code| STATUSES.get(usize::from(code))), self.http_status) {
            (Some(name), _) => (*name).to_owned(),
            // A proxy has answered.
            (None, Some(status)) if status != 200 => status.to_string(),
            _ => "UNKNOWN".to_owned(),
        }
    }
}

/// Finds the messages of one direction, whose ends need not be those of frames.
#[derive(Debug, Default)]
struct Messages {
    /// The start of the current message, with its prefix.
    start: Vec<u8>,
    /// The number of bytes that it lacks after the prefix.
    left: usize,
    /// The number of complete messages so far.
    count: u64,
    /// The values of the messages that have ended in the current frame.
    complete: Option<Vec<u8>>,
}

impl Messages {
    fn extend(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() {
            let missing = PREFIX_BYTES.saturating_sub(self.start.len());
            let piece = first(bytes, if missing > 0 { missing } else { self.left });
            bytes = &bytes[piece.len()..];
            values::extend(&mut self.start, piece, MAX_VALUES);
            let Some((prefix, body)) = self.start.split_at_checked(PREFIX_BYTES) else { return };
            self.left = if missing > 0 {
                big_endian(&prefix[1..]) as usize
            } else {
                self.left - piece.len()
            };
            if self.left == 0 {
                let (values, is_compressed) =
                    (self.complete.get_or_insert_default(), prefix[0] != 0);
                if !is_compressed {
                    protobuf::push_values(values, body);
                }
                self.start = Vec::new();
                self.count += 1;
            }
        }
    }
}

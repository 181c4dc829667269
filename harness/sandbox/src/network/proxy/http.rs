//! [`HttpConnection`]: the HTTP/1 messages of one connection, and the faults in its responses. Data
//! that is not HTTP, or that the parser does not support, passes unchanged.

pub(super) mod fuzz;
#[cfg(test)]
mod tests;

use std::time::Duration;

use danso_protocols::http::framing::{Framing, PendingRequests, Side, SpanKind};
use danso_protocols::http::head::{Body, Head};

use crate::network::{Http, HttpFault};

/// Both directions of a connection.
#[derive(Debug)]
pub(super) struct HttpConnection {
    pending: PendingRequests,
    requests: Framing,
    responses: Framing,
    /// The treatment of the response whose head has passed.
    treatment: Treatment,
    /// The head of a response that may have to be replaced.
    withheld: Vec<u8>,
    withholding: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Treatment {
    Passes,
    /// Another response was sent in its place, so it is dropped.
    Replaced,
    /// This many bytes of its body may still pass.
    Ends(u64),
}

/// Bytes to forward.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Piece {
    /// The bytes.
    pub(super) bytes: Vec<u8>,
    /// Their additional delay.
    pub(super) late: Duration,
    /// Whether the connection ends after them.
    pub(super) last: bool,
    /// The number of faults in responses that take effect in these bytes or at their end.
    pub(super) wrong: u64,
}

impl HttpConnection {
    /// The state at the start of a connection.
    pub(super) fn new() -> HttpConnection {
        HttpConnection {
            pending: PendingRequests::default(),
            requests: Framing::new(Side::Requests),
            responses: Framing::new(Side::Responses),
            treatment: Treatment::Passes,
            withheld: Vec::new(),
            withholding: false,
        }
    }

    /// Parses data from the client before it is forwarded.
    pub(super) fn requests(&mut self, mut bytes: &[u8]) {
        while !bytes.is_empty() && !self.requests.is_foreign() {
            let step = self.requests.next(bytes, &mut self.pending);
            bytes = &bytes[step.length..];
        }
    }

    /// Converts data from the node to the data to forward. While `http` is set, calls `sample`
    /// once for each response that starts.
    pub(super) fn responses(
        &mut self,
        mut bytes: &[u8],
        http: Option<Http>,
        mut sample: impl FnMut(f64) -> bool,
    ) -> Vec<Piece> {
        let mut done = Vec::new();
        let mut piece = Piece::default();
        while !bytes.is_empty() {
            if self.responses.at_start() {
                self.withholding = http.is_some();
                self.treatment = Treatment::Passes;
            }
            let step = self.responses.next(bytes, &mut self.pending);
            let (part, rest) = bytes.split_at(step.length);
            bytes = rest;
            match step.kind {
                SpanKind::Head if self.withholding => self.withheld.extend_from_slice(part),
                SpanKind::Head => piece.bytes.extend_from_slice(part),
                SpanKind::Payload => {
                    if !self.payload(part, &mut piece) {
                        done.push(piece);
                        return done;
                    }
                }
                SpanKind::Wrapping if self.treatment == Treatment::Replaced => {}
                SpanKind::Wrapping => piece.bytes.extend_from_slice(part),
                SpanKind::Foreign if self.treatment == Treatment::Replaced => {
                    // The start of the next response can no longer be determined.
                    piece.last = true;
                    break;
                }
                SpanKind::Foreign => {
                    piece.bytes.append(&mut self.withheld);
                    piece.bytes.extend_from_slice(part);
                }
            }
            if let Some(head) = step.head
                && self.withholding
            {
                let fault = http.filter(|h| !head.interim && sample(h.share)).map(|h| h.fault);
                self.answer(head, fault, &mut piece, &mut done);
                self.withholding = false;
            }
        }
        done.push(piece);
        done
    }

    /// Returns the withheld bytes when the node closes the connection.
    pub(super) fn rest(&mut self) -> Vec<u8> {
        std::mem::take(&mut self.withheld)
    }

    /// Decides how to treat the response whose head is withheld.
    fn answer(
        &mut self,
        head: Head,
        fault: Option<HttpFault>,
        piece: &mut Piece,
        done: &mut Vec<Piece>,
    ) {
        match fault {
            Some(HttpFault::Status(status)) => {
                self.withheld.clear();
                self.treatment = Treatment::Replaced;
                piece.bytes.extend_from_slice(&replacement(head, status));
                piece.wrong += 1;
                return;
            }
            Some(HttpFault::Delay(late)) => {
                done.push(std::mem::take(piece));
                piece.late = late;
                piece.wrong = 1;
            }
            Some(HttpFault::Truncate(most)) if head.body != Body::None => {
                self.treatment = Treatment::Ends(most.into());
            }
            Some(HttpFault::Truncate(_)) | None => {}
        }
        piece.bytes.append(&mut self.withheld);
    }

    /// Forwards the permitted part of a body; returns false if the connection ends here.
    fn payload(&mut self, part: &[u8], piece: &mut Piece) -> bool {
        match &mut self.treatment {
            Treatment::Passes => piece.bytes.extend_from_slice(part),
            Treatment::Replaced => {}
            Treatment::Ends(left) => {
                let length = usize::try_from(*left).unwrap_or(usize::MAX).min(part.len());
                piece.bytes.extend_from_slice(&part[..length]);
                *left -= length as u64;
                // A body that does not exceed the limit is complete.
                if length < part.len() {
                    piece.last = true;
                    piece.wrong += 1;
                    return false;
                }
            }
        }
        true
    }
}

/// A response without a body that replaces another.
fn replacement(head: Head, status: u16) -> Vec<u8> {
    let reason = match status {
        404 => "Not Found",
        429 => "Too Many Requests",
        500 => "Internal Server Error",
        502 => "Bad Gateway",
        503 => "Service Unavailable",
        504 => "Gateway Timeout",
        _ => "",
    };
    let length = if matches!(status, 204 | 304) { "" } else { "content-length: 0\r\n" };
    let connection = match (head.closes, head.minor) {
        (true, _) => "connection: close\r\n",
        (false, 0) => "connection: keep-alive\r\n",
        (false, _) => "",
    };
    format!("HTTP/1.{} {status} {reason}\r\n{length}{connection}\r\n", head.minor).into_bytes()
}

//! [`Nats`]: the calls between a NATS client and its server.
//!
//! The reply to a message is the first message to its reply subject. A pull from `JetStream` has no
//! reply if only deliveries answer it. A connection gives bursts after a message whose control line
//! exceeds 4 KiB.

mod reader;

use std::collections::VecDeque;

use self::reader::{Operation, Reader};
use crate::event::{Event, Reply, Request, Side};
use crate::name::{bounded, dotted, hash};
use crate::protocol::{Ids, MAX_PENDING, Match, Progress, Protocol, Stop, match_prefix};
use crate::values;

/// The status of heartbeats and flow control.
const CONTROL: usize = 100;
/// The prefixes of the subjects that clients and servers generate for replies.
const INBOXES: [&[u8]; 3] = [b"_INBOX", b"_R_.", b"_GR_."];

/// Recognizes the greeting of a server.
pub(crate) fn detect(bytes: &[u8]) -> Match {
    match_prefix(bytes, b"INFO {")
}

/// The decoder of a NATS connection.
#[derive(Debug, Default)]
pub(crate) struct Nats {
    readers: [Reader; 2],
    /// The id of the `CONNECT`, until it has a reply.
    login: Option<u64>,
    /// For each caller, the hashes of the reply subjects of its latest open calls, with their ids.
    awaited: [VecDeque<(u64, u64)>; 2],
}

impl Protocol for Nats {
    fn step(&mut self, side: Side, bytes: &[u8], ids: &mut Ids) -> Result<Progress, Stop> {
        let (used, operation) = self.readers[side as usize].next(bytes)?;
        let Some(operation) = operation else { return Ok((used, None)) };
        let handshake = |id, name| Some(Event::Request(Request { id, ..Request::handshake(name) }));
        let event = match (side, operation.verb.as_str()) {
            (Side::Client, "CONNECT") => handshake(*self.login.insert(ids.next()), operation.verb),
            (Side::Client, "SUB") => handshake(ids.next(), name(&operation)),
            (Side::Client, "PUB") | (Side::Server, "MSG") => self.message(side, &operation, ids),
            // A client learns the result of its login by a ping.
            (Side::Server, verb @ ("PONG" | "+OK" | "-ERR")) => self.login.take().map(|id| {
                let status = if verb == "-ERR" { "error" } else { "ok" }.to_owned();
                Event::Reply(Reply { id, status, ..Reply::default() })
            }),
            (_, "PING" | "PONG" | "INFO" | "UNSUB") => None,
            _ => return Err(Stop::Lost),
        };
        Ok((used, event))
    }

    fn may_replicate(&self) -> bool {
        true
    }
}

impl Nats {
    fn message(&mut self, side: Side, operation: &Operation, ids: &mut Ids) -> Option<Event> {
        let code = operation.code().filter(|_| side == Side::Server);
        if code == Some(CONTROL) {
            return None;
        }
        // With `+WPI`, a consumer of JetStream asks for more time before its acknowledgement.
        if operation.payload != b"+WPI"
            && let Some(id) = take(&mut self.awaited[1 - side as usize], &operation.subject)
        {
            let status = code.map_or_else(|| "reply".to_owned(), |code| code.to_string());
            let values = operation.payload.clone();
            return Some(Event::Reply(Reply { id, status, is_idle: code.is_some(), values }));
        }
        let id = ids.next();
        if let Some(subject) = &operation.reply_to {
            // Many calls never get a reply, such as a pull that is followed by deliveries.
            let awaited = &mut self.awaited[side as usize];
            awaited.truncate(MAX_PENDING - 1);
            awaited.push_front((hash(subject), id));
        }
        let (name, mut values) = (name(operation), Vec::new());
        values::push(&mut values, &operation.subject);
        values::push(&mut values, &operation.payload);
        let is_incidental = side == Side::Server;
        Some(Event::Request(Request {
            id,
            name,
            is_incidental,
            has_effect: true,
            transaction: None,
            values,
        }))
    }
}

/// Removes the latest call that awaits a message to `subject`, and returns its id.
fn take(awaited: &mut VecDeque<(u64, u64)>, subject: &[u8]) -> Option<u64> {
    let key = hash(subject);
    let at = awaited.iter().position(|(known, _)| *known == key)?;
    awaited.remove(at).map(|(_, id)| id)
}

fn name(Operation { verb, subject, .. }: &Operation) -> String {
    let is_inbox = INBOXES.iter().any(|prefix| subject.starts_with(prefix));
    bounded(format!("{verb} {}", if is_inbox { "#".to_owned() } else { dotted(subject) }))
}

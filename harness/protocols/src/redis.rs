//! [`Redis`]: the calls of a Redis connection.
//!
//! A call is named by its command and key. The arguments of a script are left out, since they may
//! be secret.

mod commands;
mod resp;

use std::collections::VecDeque;

use self::commands::{Command, command, key_pattern};
use self::resp::{Message, Reader};
use crate::event::{Event, Reply, Request, Side};
use crate::name::Members;
use crate::protocol::{Ids, MAX_PENDING, Match, Progress, Protocol, Stop, match_prefix};
use crate::values;

/// Recognizes the start of an array of strings.
pub(crate) fn detect(bytes: &[u8]) -> Match {
    let Some(rest) = bytes.strip_prefix(b"*") else { return Match::No };
    match rest.iter().take_while(|byte| byte.is_ascii_digit()).count() {
        0 if rest.is_empty() => Match::Undecided,
        digits @ 1..=9 => match_prefix(&rest[digits..], b"\r\n$"),
        _ => Match::No,
    }
}

/// The decoder of a Redis connection.
#[derive(Debug, Default)]
pub(crate) struct Redis {
    client: Reader,
    server: Reader,
    session: Session,
}

#[derive(Debug, Default)]
struct Session {
    awaited: VecDeque<Awaited>,
    /// The commands since `MULTI`.
    batch: Option<Batch>,
    /// Whether arrays may be published messages, as in RESP2.
    is_subscribed: bool,
}

#[derive(Clone, Copy, Debug)]
enum Awaited {
    Call {
        id: u64,
        may_be_idle: bool,
    },
    /// Its reply has no values, since an error may quote a password.
    Handshake(u64),
    /// This many replies that are not reported. They are counted, since a `MULTI` has no limit.
    Quiet(u64),
    Subscription,
}

#[derive(Debug, Default)]
struct Batch {
    members: Members,
    has_effect: bool,
    values: Vec<u8>,
}

impl Protocol for Redis {
    fn step(&mut self, side: Side, bytes: &[u8], ids: &mut Ids) -> Result<Progress, Stop> {
        let reader = if side == Side::Client { &mut self.client } else { &mut self.server };
        let (used, message) = reader.next(bytes)?;
        let event = match (message, side) {
            (None, _) => None,
            (Some(message), Side::Client) => {
                self.session.request(message, ids)?.map(Event::Request)
            }
            (Some(message), Side::Server) if self.session.take_push(message) => {
                notification(message, ids).map(Event::Request)
            }
            (Some(message), Side::Server) => self.session.reply(message).map(Event::Reply),
        };
        Ok((used, event))
    }
}

impl Session {
    fn request(&mut self, message: &Message, ids: &mut Ids) -> Result<Option<Request>, Stop> {
        if message.kind != b'*' || message.parts().next().is_none() {
            return Err(Stop::Lost);
        }
        let (name, has_effect, values, may_be_idle) = match (command(message), &mut self.batch) {
            (Command::Unsupported, _) | (Command::Subscription, Some(_)) => return Err(Stop::Lost),
            (Command::Subscription, None) => return self.expect(Awaited::Subscription, None),
            (Command::Handshake(name), None) => {
                let request = Request { id: ids.next(), ..Request::handshake(name) };
                return self.expect(Awaited::Handshake(request.id), Some(request));
            }
            (Command::Call(call), None) => {
                let mut values = Vec::new();
                push_parts(&mut values, message, call.first_value);
                (call.name, call.has_effect, values, call.may_be_idle)
            }
            (Command::Exec, Some(batch)) => {
                let Batch { members, has_effect, values } = std::mem::take(batch);
                self.batch = None;
                (members.name("MULTI"), has_effect, values, true)
            }
            (other, batch) => {
                match (other, batch) {
                    (Command::Call(call), Some(batch)) => {
                        batch.members.add(&call.name);
                        batch.has_effect |= call.has_effect;
                        push_parts(&mut batch.values, message, call.first_value);
                    }
                    (Command::Multi, batch @ None) => *batch = Some(Batch::default()),
                    (Command::Discard, batch) => *batch = None,
                    _ => {}
                }
                return self.expect(Awaited::Quiet(1), None);
            }
        };
        let (id, may_be_idle) = (ids.next(), may_be_idle && has_effect);
        let request = Request { id, name, has_effect, values, ..Request::default() };
        self.expect(Awaited::Call { id, may_be_idle }, Some(request))
    }

    /// Returns `request`, if there is room to await its reply.
    fn expect(
        &mut self,
        awaited: Awaited,
        request: Option<Request>,
    ) -> Result<Option<Request>, Stop> {
        let is_full = self.awaited.len() >= MAX_PENDING;
        match (awaited, self.awaited.back_mut()) {
            (Awaited::Quiet(more), Some(Awaited::Quiet(count))) => *count += more,
            _ if is_full => return Err(Stop::Lost),
            _ => self.awaited.push_back(awaited),
        }
        Ok(request)
    }

    fn reply(&mut self, message: &Message) -> Option<Reply> {
        match self.awaited.pop_front()? {
            Awaited::Call { id, may_be_idle } => {
                let is_idle = may_be_idle && message.is_empty;
                let mut values = Vec::new();
                push_parts(&mut values, message, 0);
                Some(Reply { id, status: status(message), is_idle, values })
            }
            Awaited::Handshake(id) => {
                Some(Reply { id, status: status(message), ..Reply::default() })
            }
            Awaited::Quiet(count @ 2..) => {
                self.awaited.push_front(Awaited::Quiet(count - 1));
                None
            }
            Awaited::Quiet(_) | Awaited::Subscription => None,
        }
    }

    /// Handles a push, a published message or the confirmation of a subscription; returns false for
    /// anything else.
    fn take_push(&mut self, message: &Message) -> bool {
        let is_expected = matches!(self.awaited.front(), Some(Awaited::Subscription));
        let is_array = message.kind == b'*';
        if message.kind != b'>' && !(is_array && (is_expected || self.is_subscribed)) {
            return false;
        }
        let is_confirmation = message.part(0).ends_with(b"subscribe");
        if is_confirmation {
            self.is_subscribed = is_array && message.parts().last() != Some(b"0");
            if is_expected {
                self.awaited.pop_front();
            }
        }
        is_confirmation || !is_array || message.part(0).ends_with(b"message")
    }
}

/// The call of the server that a push is, if it has a published message or invalidates a cache.
fn notification(message: &Message, ids: &mut Ids) -> Option<Request> {
    let published = |channel| (format!("message {}", key_pattern(message.part(channel))), channel);
    let (name, first_value) = match message.part(0) {
        b"message" | b"smessage" => published(1),
        b"pmessage" => published(2),
        b"invalidate" => ("invalidate".to_owned(), 1),
        _ => return None,
    };
    let mut values = Vec::new();
    push_parts(&mut values, message, first_value);
    Some(Request::push(ids.next(), name, values))
}

fn push_parts(out: &mut Vec<u8>, message: &Message, first: usize) {
    message.parts().skip(first).for_each(|part| values::push(out, part));
}

fn status(message: &Message) -> String {
    let text = message.part(0);
    let status = match message.kind {
        b'+' if text == b"OK" => "OK",
        b'-' | b'!' => {
            let code = text.split(|byte| *byte == b' ').next().unwrap_or_default();
            if (1..=16).contains(&code.len()) && code.iter().all(u8::is_ascii_uppercase) {
                return format!("error {}", String::from_utf8_lossy(code));
            }
            "error"
        }
        b'_' => "nil",
        b':' | b'(' | b'#' => "integer",
        b'*' | b'~' | b'%' => "array",
        _ => "string",
    };
    status.to_owned()
}

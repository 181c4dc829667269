//! [`Mongodb`]: the messages of a MongoDB connection.
//!
//! A connection gives bursts if it uses compression, or if its first message exceeds 2,559 bytes.

mod bson;
mod commands;

use std::collections::BTreeMap;

use self::bson::{Document, Value, length, take, take_sized, take_string};
use self::commands::{Command, Kind};
use crate::event::{Request, Side};
use crate::multiplexed::{Events, FrameDecoder};
use crate::name::hash;
use crate::protocol::{MAX_PENDING, Match, Stop, match_prefix};
use crate::values;

/// Drivers still use these two for the handshake.
const OP_REPLY: usize = 1;
const OP_QUERY: usize = 2004;
const OP_MSG: usize = 2013;
/// The flag of a request that gets no reply.
const MORE_TO_COME: u8 = 2;
/// The number of bytes of a message that determine its name and its values.
const MAX_BODY: usize = 16 << 10;

/// Recognizes the header of a handshake. Only lengths up to 2,559 match, so that a short line of
/// text is not left undecided.
pub(crate) fn detect(bytes: &[u8]) -> Match {
    match bytes {
        [0..=20, 0, ..] => Match::No,
        // The length and the id precede the id that it answers, and the operation.
        [_, 0..=9, 0, 0, _, _, _, _, rest @ ..] => {
            match match_prefix(rest, b"\0\0\0\0\xdd\x07\0\0") {
                Match::No => match_prefix(rest, b"\0\0\0\0\xd4\x07\0\0"),
                found => found,
            }
        }
        [_] | [_, 0..=9] | [_, 0..=9, 0] | [_, 0..=9, 0, 0, ..] => Match::Undecided,
        _ => Match::No,
    }
}

/// The decoder of a MongoDB connection.
#[derive(Debug, Default)]
pub(crate) struct Mongodb {
    messages: [Message; 2],
    has_started: bool,
    /// The id and the kind of each open call, and whether it has an effect.
    awaited: BTreeMap<[u8; 4], (u64, Kind, bool)>,
    /// The hash of the session of the latest transaction, and its number in that session.
    transaction: Option<(u64, i64)>,
    /// The number of transactions so far.
    transactions: u64,
}

#[derive(Debug, Default)]
struct Message {
    /// The client's id of the request that it is or answers.
    request: [u8; 4],
    operation: usize,
    start: Vec<u8>,
}

impl Message {
    /// Returns its main document if that is within its start, and appends the values of the others.
    fn body(&self, values: &mut Vec<u8>) -> Option<Document<'_>> {
        // All start with flags. The older two continue with fields for a cursor.
        let rest = &mut self.start.get(4..)?;
        match self.operation {
            OP_REPLY => return Document::read(&mut rest.get(16..)?),
            OP_QUERY => {
                take_string(rest).filter(|collection| collection.ends_with(b".$cmd"))?;
                return Document::read(&mut rest.get(8..)?);
            }
            _ => {}
        }
        let mut body = None;
        // The last four bytes may be a checksum.
        while rest.len() > 4 {
            if take(rest, 1) == [0] {
                body = Document::read(rest);
            } else {
                let sequence = &mut take_sized(rest)?;
                take_string(sequence);
                while let Some(document) = Document::read(sequence) {
                    Value::Document(document).push_to(values, 0);
                }
            }
        }
        body
    }
}

impl FrameDecoder for Mongodb {
    const PREFACE: &'static [u8] = b"";
    const HEADER_BYTES: usize = 16;
    const MAY_REPLICATE: bool = true;

    fn begin(&mut self, side: Side, header: &[u8]) -> Result<usize, Stop> {
        let &[size, id, answered, operation] = header.as_chunks().0 else { return Err(Stop::Lost) };
        let Some(operation @ (OP_REPLY | OP_QUERY | OP_MSG)) = length(&operation) else {
            return Err(Stop::Lost);
        };
        let request = if side == Side::Client { id } else { answered };
        self.messages[side as usize] = Message { request, operation, start: Vec::new() };
        length(&size).and_then(|size| size.checked_sub(Self::HEADER_BYTES)).ok_or(Stop::Lost)
    }

    fn payload(&mut self, side: Side, bytes: &[u8]) -> Result<(), Stop> {
        values::extend(&mut self.messages[side as usize].start, bytes, MAX_BODY);
        Ok(())
    }

    fn end(&mut self, side: Side, events: &mut Events) -> Result<(), Stop> {
        let message = std::mem::take(&mut self.messages[side as usize]);
        if side == Side::Client {
            return self.request(&message, events);
        }
        if let Some((id, kind, has_effect)) = self.awaited.remove(&message.request) {
            let body = message.body(&mut Vec::new()).unwrap_or_default();
            events.reply(commands::reply(id, kind, has_effect, body));
        }
        Ok(())
    }
}

impl Mongodb {
    fn request(&mut self, message: &Message, events: &mut Events) -> Result<(), Stop> {
        if self.awaited.len() >= MAX_PENDING {
            return Err(Stop::Lost);
        }
        let mut values = Vec::new();
        let body = message.body(&mut values).unwrap_or_default();
        let Command { name, kind, has_effect } = Command::new(&body);
        if std::mem::replace(&mut self.has_started, true) && kind == Kind::Heartbeat {
            return Ok(());
        }
        let transaction = commands::transaction(&body).map(|(session, number)| {
            let key = (hash(session), number);
            self.transactions += u64::from(self.transaction.replace(key) != Some(key));
            self.transactions
        });
        match kind {
            Kind::Data => commands::push_values(&mut values, body),
            Kind::Heartbeat | Kind::Login | Kind::Other => values.clear(),
        }
        let is_incidental = matches!(kind, Kind::Heartbeat | Kind::Login);
        let id =
            events.request(Request { id: 0, name, is_incidental, has_effect, transaction, values });
        let flags = message.start.first().filter(|_| message.operation == OP_MSG);
        if flags.is_none_or(|flags| flags & MORE_TO_COME == 0) {
            self.awaited.insert(message.request, (id, kind, has_effect));
        }
        Ok(())
    }
}

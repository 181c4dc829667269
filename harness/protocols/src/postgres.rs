//! [`Postgres`]: the calls of a PostgreSQL connection.

mod fields;
mod frames;
mod prepared;
mod replies;

use self::fields::Fields;
use self::frames::{Frames, Message, UNTAGGED};
use self::prepared::Prepared;
use self::replies::{Awaited, Replies};
use crate::event::{Event, Request, Side};
use crate::name::dotted;
use crate::protocol::{Ids, Match, Progress, Protocol, Stop};
use crate::sql::{Dialect, Statement, Transactions};
use crate::values::{self, MAX_VALUES, first};

/// The number of bytes of a statement that determine its name.
const MAX_TEXT: usize = 16 << 10;
/// The number of bytes that are read of a message with names or codes.
const MAX_FIELDS: usize = 256;

/// Recognizes the length and the code of a startup message, or of a request to encrypt or cancel.
pub(crate) fn detect(bytes: &[u8]) -> Match {
    match bytes {
        // Kafka's Metadata request starts alike, but continues with a zero instead of a parameter.
        [0, 0, _, _, 0, 3, 0, _] => Match::Undecided,
        [0, 0, _, _, 0, 3, 0, _, 1..=255, ..]
        | [0, 0, 0, 9, 0, 3, 0, _, 0, ..]
        | [0, 0, _, _, 0x04, 0xd2, 0x16, 0x2e..=0x30, ..] => Match::Yes,
        [0] | [0, 0, ..] if bytes.len() < 8 => Match::Undecided,
        _ => Match::No,
    }
}

/// The decoder of a PostgreSQL connection.
#[derive(Debug)]
pub(crate) struct Postgres {
    client: Frames,
    server: Frames,
    /// Whether the next byte of the server accepts or declines encryption.
    is_negotiating: bool,
    dialect: Dialect,
    prepared: Prepared,
    transactions: Transactions,
    replies: Replies,
}

impl Default for Postgres {
    fn default() -> Postgres {
        let mut client = Frames::default();
        client.expect_untagged();
        Postgres {
            client,
            server: Frames::default(),
            is_negotiating: false,
            dialect: Dialect::default(),
            prepared: Prepared::default(),
            transactions: Transactions::default(),
            replies: Replies::default(),
        }
    }
}

impl Protocol for Postgres {
    fn step(&mut self, side: Side, bytes: &[u8], ids: &mut Ids) -> Result<Progress, Stop> {
        match side {
            Side::Client => {
                let (used, message) = self.client.next(bytes, kept_of_request)?;
                let Some(message) = message else { return Ok((used, None)) };
                Ok((used, self.request(&message, ids)?.map(Event::Request)))
            }
            Side::Server if std::mem::take(&mut self.is_negotiating) => match bytes.first() {
                Some(b'N') => Ok((1, None)),
                Some(b'S') => Err(Stop::Tls(1)),
                _ => Err(Stop::Lost),
            },
            Side::Server => {
                let needs_rows = self.replies.needs_rows();
                let (used, message) =
                    self.server.next(bytes, |tag| kept_of_reply(tag, needs_rows))?;
                Ok((used, message.and_then(|message| self.reply(&message, ids))))
            }
        }
    }

    fn is_in_reply(&self, _: u64) -> bool {
        self.replies.lacks_ready()
    }
}

impl Postgres {
    fn request(&mut self, message: &Message, ids: &mut Ids) -> Result<Option<Request>, Stop> {
        let mut fields = Fields(&message.body);
        match message.tag {
            UNTAGGED => return self.startup(message, ids),
            b'P' => self.prepared.parse(fields, self.dialect),
            b'B' => self.prepared.bind(fields),
            b'C' => self.prepared.close(fields),
            b'S' => self.replies.expect(Awaited::Sync)?,
            b'F' => self.replies.expect(Awaited::Query(None))?,
            b'Q' => {
                let (text, is_complete) = fields.text();
                let statement = Statement::new(text, is_complete, self.dialect);
                return self.run(&statement, first(text, MAX_VALUES).to_vec(), Awaited::Query, ids);
            }
            b'E' => {
                let (statement, values) = self.prepared.execute(fields);
                return self.run(&statement, values, Awaited::Execute, ids);
            }
            _ => {}
        }
        Ok(None)
    }

    fn startup(&mut self, message: &Message, ids: &mut Ids) -> Result<Option<Request>, Stop> {
        match message.body.as_slice() {
            [0x04, 0xd2, 0x16, 0x2f | 0x30] => {
                self.is_negotiating = true;
                self.client.expect_untagged();
                Ok(None)
            }
            [0, 3, ..] => {
                let id = ids.next();
                self.replies.expect(Awaited::Login(id))?;
                Ok(Some(Request { id, ..Request::handshake("StartupMessage".to_owned()) }))
            }
            [0x04, 0xd2, 0x16, 0x2e] => Ok(None),
            _ => Err(Stop::Lost),
        }
    }

    fn run(
        &mut self,
        statement: &Statement,
        values: Vec<u8>,
        awaited: fn(Option<u64>) -> Awaited,
        ids: &mut Ids,
    ) -> Result<Option<Request>, Stop> {
        let request = self.transactions.run(statement, values);
        let request = request.map(|request| Request { id: ids.next(), ..request });
        self.replies.expect(awaited(request.as_ref().map(|request| request.id)))?;
        Ok(request)
    }

    fn reply(&mut self, message: &Message, ids: &mut Ids) -> Option<Event> {
        let reply = self.replies.receive(message.tag, Fields(&message.body));
        let mut fields = Fields(&message.body);
        match message.tag {
            // The state is out of date if the client has already sent further statements.
            b'Z' if self.replies.is_settled() => self.transactions.set_open(message.body != b"I"),
            b'A' => {
                let (_process, channel) = (fields.take(4), fields.string());
                let (name, mut values) = (format!("NOTIFY {}", dotted(channel)), channel.to_vec());
                values::push(&mut values, fields.string());
                return Some(Event::Request(Request::push(ids.next(), name, values)));
            }
            b'S' if fields.string() == b"standard_conforming_strings" => {
                self.dialect.backslash_escapes = fields.string() == b"off";
            }
            _ => {}
        }
        reply.map(Event::Reply)
    }
}

/// Passwords, and the parameters of a login, are not even copied.
fn kept_of_request(tag: u8) -> Option<usize> {
    match tag {
        UNTAGGED => Some(4),
        b'Q' | b'P' => Some(MAX_TEXT),
        b'B' => Some(2 * MAX_VALUES),
        b'E' | b'C' => Some(MAX_FIELDS),
        _ => b"DFHSXcdfp".contains(&tag).then_some(0),
    }
}

/// `W` is left out: it starts replication, which has no calls.
fn kept_of_reply(tag: u8, needs_rows: bool) -> Option<usize> {
    match tag {
        b'A' => Some(MAX_VALUES),
        b'D' if needs_rows => Some(MAX_VALUES),
        b'C' | b'E' | b'S' | b'Z' => Some(MAX_FIELDS),
        _ => b"123DGHIKNRTVcdnstv".contains(&tag).then_some(0),
    }
}

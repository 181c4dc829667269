//! [`Kafka`]: the calls of a connection to a Kafka broker.
//!
//! A topic is `#` until its id has been seen in metadata. Versions after those of Kafka 4.4 are
//! named by the API alone. A login after version 0 of `SaslHandshake` is not a call.

mod apis;
mod body;
mod frames;
mod records;
mod summary;
mod topics;

use std::collections::VecDeque;

use self::apis::{Api, Class};
use self::body::Body;
use self::frames::{Frames, Part};
use self::summary::Summary;
pub use self::topics::TopicNames;
use self::topics::Topics;
use crate::event::{Event, Reply, Request, Side};
use crate::protocol::{Ids, MAX_PENDING, Match, Progress, Protocol, Stop};

/// The API key, the version, the correlation id and the length of the client id.
const REQUEST_HEADER: usize = 10;
/// The correlation id.
const REPLY_HEADER: usize = 4;
/// These leave room for future versions of Kafka.
const MAX_KEY: u8 = 127;
const MAX_VERSION: u8 = 31;
/// The number of bytes of a client id that the detection tests.
const DETECTED_ID: usize = 16;

/// Recognizes the header of a request.
pub(crate) fn detect(bytes: &[u8]) -> Match {
    let limits = [0, 255, 255, 255, 0, MAX_KEY, 0, MAX_VERSION];
    let is_postgres = matches!(bytes, [_, _, _, _, 0, 3, _, _, 1..=255, ..]);
    if is_postgres || bytes.iter().zip(limits).any(|(byte, limit)| *byte > limit) {
        return Match::No;
    }
    let Some((size, rest)) = bytes.split_first_chunk() else { return Match::Undecided };
    let Some(room) = (u32::from_be_bytes(*size) as usize).checked_sub(REQUEST_HEADER) else {
        return Match::No;
    };
    let Some((&[_, key, .., high, low], rest)) = rest.split_first_chunk::<REQUEST_HEADER>() else {
        return Match::Undecided;
    };
    let length = match i16::from_be_bytes([high, low]) {
        // Without a client id, the zeros of many protocols would match.
        -1 | 0 if [apis::API_VERSIONS, apis::METADATA, apis::SASL_HANDSHAKE].contains(&key) => 0,
        length @ 1.. if length as usize <= room => length as usize,
        _ => return Match::No,
    };
    match rest.get(..length.min(DETECTED_ID)) {
        None => Match::Undecided,
        Some(id) if id.iter().any(u8::is_ascii_control) => Match::No,
        Some(_) => Match::Yes,
    }
}

pub(crate) fn start(names: &TopicNames) -> Box<dyn Protocol> {
    Box::new(Kafka { names: names.clone(), ..Kafka::default() })
}

/// The decoder of a Kafka connection.
#[derive(Debug, Default)]
struct Kafka {
    client: Frames<REQUEST_HEADER>,
    server: Frames<REPLY_HEADER>,
    /// The current message of each side, unless it is skipped.
    request: Option<(Exchange, Body)>,
    reply: Option<(Exchange, Body)>,
    awaited: VecDeque<Exchange>,
    names: TopicNames,
    /// The topics of the fetch session, whose requests list only what has changed.
    session: Topics,
    /// Whether SASL tokens without headers may follow, as after version 0 of the handshake.
    expects_tokens: bool,
}

/// A request whose reply is read.
#[derive(Clone, Copy, Debug)]
struct Exchange {
    api: &'static Api,
    version: u8,
    correlation: [u8; 4],
    /// That of the request, if it was reported.
    id: Option<u64>,
}

impl Protocol for Kafka {
    fn step(&mut self, side: Side, bytes: &[u8], ids: &mut Ids) -> Result<Progress, Stop> {
        let Part { used, header, body, is_last } = match side {
            Side::Client => self.client.next(bytes)?,
            Side::Server => self.server.next(bytes)?,
        };
        match (header, side) {
            (Some(header), Side::Client) => self.start_request(&header)?,
            (Some(header), Side::Server) => self.start_reply(&header),
            (None, _) => {}
        }
        let message = if side == Side::Client { &mut self.request } else { &mut self.reply };
        if let Some((_, reader)) = message {
            reader.feed(body, &self.names)?;
        }
        let Some((exchange, reader)) = message.take_if(|_| is_last) else {
            return Ok((used, None));
        };
        let event = match side {
            Side::Client => self.request(exchange, reader.finish()?, ids)?.map(Event::Request),
            Side::Server => reply(exchange, reader.finish()?).map(Event::Reply),
        };
        Ok((used, event))
    }
}

impl Kafka {
    fn start_request(&mut self, header: &[u8]) -> Result<(), Stop> {
        let &[0, key @ 0..=MAX_KEY, 0, version @ 0..=MAX_VERSION, a, b, c, d, high, low] = header
        else {
            return if self.expects_tokens { Ok(()) } else { Err(Stop::Lost) };
        };
        self.expects_tokens = (key, version) == (apis::SASL_HANDSHAKE, 0);
        let client_id = usize::try_from(i16::from_be_bytes([high, low])).unwrap_or(0);
        self.request = apis::find(key, version).map(|api| {
            let exchange = Exchange { api, version, correlation: [a, b, c, d], id: None };
            (exchange, Body::new(api, version, api.request, client_id))
        });
        Ok(())
    }

    fn start_reply(&mut self, header: &[u8]) {
        let at = self.awaited.iter().position(|exchange| exchange.correlation == header);
        let exchange = at.and_then(|at| self.awaited.remove(at));
        self.reply = exchange.map(|it| (it, Body::new(it.api, it.version, it.api.reply, 0)));
    }

    fn request(
        &mut self,
        mut exchange: Exchange,
        summary: Summary,
        ids: &mut Ids,
    ) -> Result<Option<Request>, Stop> {
        let only_ends_session = summary.session_epoch == -1 && summary.topics.is_empty();
        if summary.is_from_broker || only_ends_session {
            return Ok(None);
        }
        let (api, mut topics) = (exchange.api, summary.topics);
        if api.class == Class::Poll {
            if summary.session_epoch > 0 {
                topics.add_all(&self.session);
            }
            self.session.clone_from(&topics);
        }
        exchange.id = (api.class != Class::Metadata).then(|| ids.next());
        if !summary.is_one_way {
            if self.awaited.len() >= MAX_PENDING {
                return Err(Stop::Lost);
            }
            self.awaited.push_back(exchange);
        }
        let name = match summary.commits {
            Some(commits) => format!("{} {}", api.name, if commits { "commit" } else { "abort" }),
            None => topics.name(api.name),
        };
        if api.class == Class::Login {
            return Ok(exchange.id.map(|id| Request { id, ..Request::handshake(name) }));
        }
        let has_effect = api.class == Class::Write || api.key == apis::SHARE_FETCH;
        let values = summary.values;
        Ok(exchange.id.map(|id| Request { id, name, has_effect, values, ..Request::default() }))
    }
}

fn reply(Exchange { api, version, id, .. }: Exchange, summary: Summary) -> Option<Reply> {
    let (status, is_idle) = match summary.error {
        _ if version > api.latest || api.reply.is_empty() => ("reply".to_owned(), false),
        0 if api.class != Class::Poll => ("OK".to_owned(), false),
        0 if summary.has_records => ("records".to_owned(), false),
        0 => ("empty".to_owned(), true),
        code => (format!("error {code}"), api.class == Class::Poll && !summary.has_records),
    };
    Some(Reply { id: id?, status, is_idle, values: summary.values })
}

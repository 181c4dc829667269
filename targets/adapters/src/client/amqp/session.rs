//! [`Session`]: a connection with one channel in confirm mode.

use std::collections::{BTreeMap, BTreeSet};
use std::io;

use danso_vocab::{Name, Value};

use super::super::socket::{Socket, protocol_error};
use super::frame::{BODY, Frame, HEADER, METHOD, Method, Writer};
use crate::secret::Secret;

const START: Method = (10, 10);
const START_OK: Method = (10, 11);
const TUNE: Method = (10, 30);
const TUNE_OK: Method = (10, 31);
const OPEN: Method = (10, 40);
const OPEN_OK: Method = (10, 41);
const CLOSE: Method = (10, 50);
const CHANNEL_OPEN: Method = (20, 10);
const CHANNEL_OPEN_OK: Method = (20, 11);
const CHANNEL_CLOSE: Method = (20, 40);
const DECLARE: Method = (50, 10);
const DECLARE_OK: Method = (50, 11);
const PUBLISH: Method = (60, 40);
const RETURN: Method = (60, 50);
const GET: Method = (60, 70);
const GET_OK: Method = (60, 71);
const GET_EMPTY: Method = (60, 72);
const ACK: Method = (60, 80);
const NACK: Method = (60, 120);
const CONFIRM: Method = (85, 10);
const CONFIRM_OK: Method = (85, 11);

/// The maximum number of bytes of a frame, and the smallest limit that a server may offer.
const MAX_FRAME_SIZE: u32 = 131_072;
const MIN_FRAME_SIZE: u32 = 4_096;
/// The number of bytes of a frame besides its payload.
const FRAME_OVERHEAD: u32 = 8;
/// Seconds: a server that receives nothing for about twice as long closes the connection, and
/// delivers the client's messages to others.
const HEARTBEAT: u16 = 2;
/// The only channel.
const CHANNEL: u16 = 1;
/// The header flag for the delivery mode, and the mode `persistent`: the message survives a restart
/// of its broker.
const PERSISTENT: (u16, u8) = (0x1000, 2);
/// The maximum number of bytes of a message.
const MAX_MESSAGE_SIZE: u64 = 1 << 20;

/// The credentials, and the virtual host.
#[derive(Clone, Debug)]
pub(super) struct Login {
    pub(super) user: Secret,
    pub(super) password: Secret,
    pub(super) vhost: String,
}

/// Why there is no response.
pub(super) enum AmqpError {
    /// The server closed the channel or the connection with this code.
    Closed(u16),
    /// The connection broke.
    Broken(io::Error),
}

impl From<io::Error> for AmqpError {
    fn from(error: io::Error) -> AmqpError {
        AmqpError::Broken(error)
    }
}

/// The result of publishing a message.
pub(super) enum Confirmation {
    /// The server takes responsibility for it.
    DrainedMessages,
    /// The server does not.
    Nacked,
    /// There is no such queue: the message was discarded.
    Returned,
}

/// A delivered message.
pub(super) struct Message {
    pub(super) tag: u64,
    /// Whether it was delivered before.
    pub(super) redelivered: bool,
    pub(super) body: Vec<u8>,
}

/// A queue to be declared.
#[derive(Clone, Debug)]
pub(super) struct QueueDeclaration {
    pub(super) name: String,
    pub(super) arguments: BTreeMap<String, Value>,
}

/// A connection with a channel.
pub(super) struct Session {
    /// The number of the session within the run.
    pub(super) number: u64,
    /// The delivery that it has received and not settled.
    pub(super) held: Option<u64>,
    socket: Socket,
    /// The frame size, in bytes, that both sides accept.
    frame: u32,
    published: u64,
    declared: BTreeSet<String>,
}

impl Session {
    /// Logs in and opens the channel.
    pub(super) async fn open(socket: Socket, login: Login, number: u64) -> io::Result<Session> {
        let declared = BTreeSet::new();
        let mut session =
            Session { number, held: None, socket, frame: MAX_FRAME_SIZE, published: 0, declared };
        session.handshake(&login).await.map_err(|error| match error {
            AmqpError::Closed(code) => io::Error::other(format!("refused with {code}")),
            AmqpError::Broken(error) => error,
        })?;
        Ok(session)
    }

    async fn handshake(&mut self, login: &Login) -> Result<(), AmqpError> {
        self.socket.send(b"AMQP\x00\x00\x09\x01").await?;
        self.wait_for(&[START]).await?;
        let secret = format!("\0{}\0{}", login.user.reveal(), login.password.reveal());
        let me = BTreeMap::from([("product".to_owned(), Value::from("danso"))]);
        let start = Writer::default().method(0, START_OK).table(&me);
        let start = start.name("PLAIN").text(&secret).name("en_US").end();
        start.send(&mut self.socket).await?;
        let (_, mut tune) = self.wait_for(&[TUNE]).await?;
        let (channels, offered) = (tune.short()?, tune.long()?);
        // 0 means no limit. A server rejects a client that requests more than it offers.
        self.frame = if offered == 0 {
            MAX_FRAME_SIZE
        } else {
            offered.clamp(MIN_FRAME_SIZE, MAX_FRAME_SIZE)
        };
        let tuned = Writer::default().method(0, TUNE_OK);
        let tuned = tuned.short(channels).long(self.frame).short(HEARTBEAT).end();
        let open = tuned.method(0, OPEN).name(&login.vhost).name("").byte(0).end();
        open.send(&mut self.socket).await?;
        self.wait_for(&[OPEN_OK]).await?;
        let channel = Writer::default().method(CHANNEL, CHANNEL_OPEN).name("").end();
        channel.send(&mut self.socket).await?;
        self.wait_for(&[CHANNEL_OPEN_OK]).await?;
        let confirm = Writer::default().method(CHANNEL, CONFIRM).byte(0).end();
        confirm.send(&mut self.socket).await?;
        self.wait_for(&[CONFIRM_OK]).await?;
        Ok(())
    }

    /// The session, unless the server closed the connection.
    pub(super) fn usable(mut self) -> Option<Session> {
        self.socket.is_open().then_some(self)
    }

    /// Waits for one of these methods.
    async fn wait_for(&mut self, wanted: &[Method]) -> Result<(Method, Frame), AmqpError> {
        loop {
            let mut frame = Frame::receive(&mut self.socket).await?;
            // Heartbeats, or the message of a method that no call waits for.
            if frame.kind != METHOD {
                continue;
            }
            let method = frame.method()?;
            if method == CLOSE || method == CHANNEL_CLOSE {
                let (code, why) = (frame.short()?, frame.name()?);
                tracing::debug!(code, why, "closed");
                return Err(AmqpError::Closed(code));
            }
            if wanted.contains(&method) {
                return Ok((method, frame));
            }
        }
    }

    /// The message that follows.
    async fn body(&mut self) -> io::Result<Vec<u8>> {
        let mut header = Frame::receive(&mut self.socket).await?;
        if header.kind != HEADER {
            return Err(protocol_error("no message where one was announced"));
        }
        let _class_and_weight = header.long()?;
        let length = header.longlong()?;
        if length > MAX_MESSAGE_SIZE {
            return Err(protocol_error("a message longer than danso reads"));
        }
        let mut body = Vec::new();
        while (body.len() as u64) < length {
            let frame = Frame::receive(&mut self.socket).await?;
            if frame.kind == BODY {
                body.extend(frame.payload());
            }
        }
        Ok(body)
    }

    /// Declares the queue once per session.
    pub(super) async fn declare(&mut self, queue: &QueueDeclaration) -> Result<(), AmqpError> {
        let QueueDeclaration { name, arguments } = queue;
        if self.declared.contains(name) {
            return Ok(());
        }
        const DURABLE: u8 = 2;
        let declare = Writer::default().method(CHANNEL, DECLARE).short(0).name(name);
        declare.byte(DURABLE).table(arguments).end().send(&mut self.socket).await?;
        self.wait_for(&[DECLARE_OK]).await?;
        self.declared.insert(name.clone());
        Ok(())
    }

    /// Publishes and waits for the confirm.
    pub(super) async fn publish(
        &mut self,
        queue: &str,
        body: &[u8],
    ) -> Result<Confirmation, AmqpError> {
        const MANDATORY: u8 = 1;
        self.published += 1;
        let publish = Writer::default().method(CHANNEL, PUBLISH).short(0).name("").name(queue);
        let header = publish.byte(MANDATORY).end().frame(HEADER, CHANNEL).short(PUBLISH.0);
        let header = header.short(0).longlong(body.len() as u64);
        let header = header.short(PERSISTENT.0).byte(PERSISTENT.1).end();
        let pieces = body.chunks((self.frame - FRAME_OVERHEAD) as usize);
        let frames = pieces.fold(header, |all, piece| all.frame(BODY, CHANNEL).raw(piece).end());
        frames.send(&mut self.socket).await?;
        let mut returned = false;
        loop {
            let (method, mut frame) = self.wait_for(&[ACK, NACK, RETURN]).await?;
            if method == RETURN {
                returned = true;
                continue;
            }
            // A confirm can cover earlier messages, which all have theirs: this message is the
            // last.
            if frame.longlong()? < self.published {
                continue;
            }
            return Ok(match method {
                NACK => Confirmation::Nacked,
                _ if returned => Confirmation::Returned,
                _ => Confirmation::DrainedMessages,
            });
        }
    }

    /// The next message, if there is one.
    pub(super) async fn get(&mut self, queue: &str) -> Result<Option<Message>, AmqpError> {
        let get = Writer::default().method(CHANNEL, GET).short(0).name(queue).byte(0).end();
        get.send(&mut self.socket).await?;
        let (method, mut frame) = self.wait_for(&[GET_OK, GET_EMPTY]).await?;
        if method == GET_EMPTY {
            return Ok(None);
        }
        let (tag, redelivered) = (frame.longlong()?, frame.byte()? != 0);
        let body = self.body().await?;
        self.held = Some(tag);
        Ok(Some(Message { tag, redelivered, body }))
    }

    /// Acknowledges a delivery. There is no response.
    pub(super) async fn ack(&mut self, tag: u64) -> io::Result<()> {
        self.held = None;
        let ack = Writer::default().method(CHANNEL, ACK).longlong(tag).byte(0).end();
        ack.send(&mut self.socket).await
    }

    /// Returns a delivery to the queue. There is no response.
    pub(super) async fn nack(&mut self, tag: u64) -> io::Result<()> {
        const REQUEUE: u8 = 2;
        self.held = None;
        let nack = Writer::default().method(CHANNEL, NACK).longlong(tag).byte(REQUEUE).end();
        nack.send(&mut self.socket).await
    }
}

/// The reason recorded for a close with this code.
pub(super) fn closed(code: u16) -> Name {
    format!("amqp-{code}").into()
}

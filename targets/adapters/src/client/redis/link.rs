//! [`Link`]: a connection with at most one outstanding command.

use std::io::ErrorKind;

use danso_vocab::error_code::ErrorCode;
use tokio::io::{AsyncReadExt, AsyncWriteExt, BufReader};

use super::resp::{self, Reply, code, encode};
use crate::connect;
use crate::tls::{Connector, Stream};

/// The start of every connection.
#[derive(Debug, Default)]
pub(super) struct Handshake {
    pub(super) tls: Option<Connector>,
    /// Commands whose reply must be OK.
    pub(super) commands: Vec<Vec<u8>>,
}

/// A connection. A call that is dropped before its reply arrives drops the connection, too.
pub(super) struct Link {
    server: String,
    stream: BufReader<Stream>,
    /// Whether `ASKING` precedes each command, for a slot that the server is importing.
    asking: bool,
    /// Whether the server queues commands, after `MULTI`.
    queuing: bool,
    last: LastReply,
}

/// What became of the last command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum LastReply {
    Missing,
    Error(String),
    Other,
}

impl Link {
    /// Connects to `server` and sends the greeting.
    ///
    /// # Errors
    /// If that fails: the reason, in a word.
    pub(super) async fn new(
        server: &str,
        handshake: &Handshake,
        max_response: u64,
    ) -> Result<Link, String> {
        let opened = connect::limited(Link::open(server, handshake, max_response)).await;
        opened.map_err(|late| ErrorCode::NoConnection.with(late))?
    }

    async fn open(server: &str, handshake: &Handshake, max_response: u64) -> Result<Link, String> {
        let stream = match Stream::connect(server, handshake.tls.as_ref()).await {
            Ok(stream) => stream,
            // Such as a certificate that is not trusted.
            Err(error) if error.kind() == ErrorKind::Other => {
                return Err(ErrorCode::NoConnection.with(error));
            }
            Err(_) => return Err(ErrorCode::NoConnection.word().to_owned()),
        };
        let mut link = Link {
            server: server.to_owned(),
            stream: BufReader::new(stream),
            asking: false,
            queuing: false,
            last: LastReply::Missing,
        };
        for command in &handshake.commands {
            match link.request(command, max_response).await? {
                reply if reply.is("OK") => {}
                Reply::Error(error) => return Err(format!("no-greeting: {}", code(&error))),
                _ => return Err("no-greeting".to_owned()),
            }
        }
        Ok(link)
    }

    /// The address of the server.
    pub(super) fn server(&self) -> &str {
        &self.server
    }

    /// Whether it is open as far as is known, and no unsolicited data has arrived.
    pub(super) fn is_usable(&mut self) -> bool {
        let read = self.stream.get_mut().try_read(&mut [0]);
        self.stream.buffer().is_empty()
            && read.is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
    }

    /// Begins an operation in a cluster. `asking` if an `ASK` led to this server.
    pub(super) fn begin(&mut self, asking: bool) {
        (self.asking, self.last) = (asking, LastReply::Missing);
    }

    /// What became of the last command since [`Link::begin`].
    pub(super) fn last_reply(&self) -> &LastReply {
        &self.last
    }

    /// Sends a command and waits for its reply. An error is not a reply; the connection is unusable
    /// after it.
    pub(super) async fn request(
        &mut self,
        command: &[u8],
        max_response: u64,
    ) -> Result<Reply, String> {
        self.last = LastReply::Missing;
        // It applies to the next command, or to the whole transaction if that is MULTI.
        if self.asking && !self.queuing {
            let reply = self.exchange(&encode(&["ASKING"]), max_response).await?;
            if !reply.is("OK") {
                return Err("bad-response: the server rejected ASKING".to_owned());
            }
        }
        let reply = self.exchange(command, max_response).await?;
        let is_multi = command.eq_ignore_ascii_case(b"*1\r\n$5\r\nMULTI\r\n");
        self.queuing = reply.is("QUEUED") || (is_multi && reply.is("OK"));
        self.last = match &reply {
            Reply::Error(error) => LastReply::Error(error.clone()),
            _ => LastReply::Other,
        };
        Ok(reply)
    }

    async fn exchange(&mut self, command: &[u8], max_response: u64) -> Result<Reply, String> {
        let broken = |_| "broken-connection".to_owned();
        self.stream.write_all(command).await.map_err(broken)?;
        self.stream.flush().await.map_err(broken)?;
        let mut stream = (&mut self.stream).take(max_response);
        match resp::read(&mut stream).await {
            Ok(reply) => Ok(reply),
            Err(_) if stream.limit() == 0 => Err("response-too-long".to_owned()),
            Err(error) if error.kind() == ErrorKind::InvalidData => {
                Err(format!("bad-response: {error}"))
            }
            Err(_) => Err("broken-connection".to_owned()),
        }
    }
}

//! [`Session`]: the part of NATS' protocol that requests and responses need.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use danso_vocab::Value;
use danso_vocab::codec::json;
use tokio::time::timeout;

use super::super::socket::{Socket, protocol_error};
use super::nkey::Nkey;
use crate::secret::Secret;
use crate::tls::Connector;

/// The credentials of a client.
#[derive(Debug)]
pub(super) enum Login {
    Anonymous,
    User(Secret, Secret),
    Token(Secret),
    Nkey(Nkey),
}

/// The client's `CONNECT` options. `info` is what the server has sent about itself.
fn connect_command(login: &Login, secure: bool, info: &Value) -> String {
    let text = |text: &str| Value::from(text);
    let mut connect_command = vec![
        ("verbose", Value::Bool(false)),
        ("pedantic", Value::Bool(false)),
        ("headers", Value::Bool(true)),
        ("no_responders", Value::Bool(true)),
        ("tls_required", Value::Bool(secure)),
        ("lang", text("danso")),
        ("version", text("1")),
        ("protocol", Value::Int(1)),
    ];
    match login {
        Login::Anonymous => {}
        Login::User(user, password) => {
            connect_command
                .extend([("user", text(user.reveal())), ("pass", text(password.reveal()))]);
        }
        Login::Token(token) => connect_command.push(("auth_token", text(token.reveal()))),
        Login::Nkey(key) => {
            let nonce = info.get("nonce").and_then(Value::str).unwrap_or_default();
            connect_command
                .extend([("nkey", text(key.public())), ("sig", Value::Str(key.sign(nonce)))]);
        }
    }
    let connect_command: BTreeMap<_, _> =
        connect_command.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
    format!("CONNECT {}\r\nPING\r\n", json::to_string(&Value::Map(connect_command)))
}

/// A connection with an inbox, in which each request has a subscription of its own: messages from
/// JetStream carry the subject they were published to, not that of the inbox.
pub(super) struct Session {
    socket: Socket,
    inbox: String,
    response_timeout: Duration,
    requests: u64,
}

/// A response.
pub(super) struct Response {
    /// The subject for a reply to the response.
    pub(super) reply: String,
    /// The status that it has instead of a body, such as 503: no responders.
    pub(super) status: Option<u16>,
    /// The lines before its body.
    head: String,
    pub(super) body: Vec<u8>,
}

impl Response {
    /// The value of a header.
    pub(super) fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().find_map(|line| Some(line.strip_prefix(name)?.strip_prefix(':')?.trim()))
    }

    /// The body.
    pub(super) fn value(&self) -> io::Result<Value> {
        let text = std::str::from_utf8(&self.body).map_err(|_| protocol_error("no UTF-8"))?;
        json::from_str(text).map_err(|_| protocol_error("invalid JSON"))
    }
}

impl Session {
    /// Performs the handshake, secures the connection to the named host if `tls` is given, and logs
    /// in. `inbox` is a unique name.
    pub(super) async fn open(
        mut socket: Socket,
        tls: Option<(&Connector, &str)>,
        login: &Login,
        inbox: String,
        response_timeout: Duration,
    ) -> io::Result<Session> {
        let line = socket.line().await?;
        let info = line.strip_prefix("INFO ").and_then(|info| json::from_str(info).ok());
        let info: Value =
            info.ok_or_else(|| io::Error::other("the server is not a NATS server"))?;
        match tls {
            Some((tls, host)) => socket = socket.secure(tls, host).await?,
            None if info.get("tls_required") == Some(&Value::Bool(true)) => {
                return Err(io::Error::other("the server requires TLS: set tls = true"));
            }
            None => {}
        }
        socket.send(connect_command(login, tls.is_some(), &info).as_bytes()).await?;
        let mut session = Session { socket, inbox, response_timeout, requests: 0 };
        loop {
            let line = session.socket.line().await?;
            if line == "PONG" {
                return Ok(session);
            }
            session.handle_control_line(&line).await?;
        }
    }

    /// The session, unless the server closed the connection.
    pub(super) fn usable(mut self) -> Option<Session> {
        self.socket.is_open().then_some(self)
    }

    /// Handles protocol messages of the server.
    async fn handle_control_line(&mut self, line: &str) -> io::Result<()> {
        match line.split(' ').next().unwrap_or_default() {
            "PING" => self.socket.send(b"PONG\r\n").await,
            "-ERR" => Err(io::Error::other(line.to_owned())),
            "PONG" | "+OK" | "INFO" => Ok(()),
            _ => Err(protocol_error("an unknown protocol line")),
        }
    }

    /// Sends this to a subject and waits for a response, up to the clients' `response-timeout`.
    pub(super) async fn request(&mut self, subject: &str, body: &str) -> io::Result<Response> {
        self.request_with(subject, None, body).await
    }

    /// The same with a header, such as `KV-Operation: DEL`.
    pub(super) async fn request_with(
        &mut self,
        subject: &str,
        header: Option<&str>,
        body: &str,
    ) -> io::Result<Response> {
        self.requests += 1;
        let number = self.requests.to_string();
        let inbox = format!("{}.{number}", self.inbox);
        let message = match header {
            None => format!("PUB {subject} {inbox} {}\r\n{body}", body.len()),
            Some(header) => {
                let head = format!("NATS/1.0\r\n{header}\r\n\r\n");
                let length = head.len() + body.len();
                format!("HPUB {subject} {inbox} {} {length}\r\n{head}{body}", head.len())
            }
        };
        let request = format!("SUB {inbox} {number}\r\nUNSUB {number} 1\r\n{message}\r\n");
        self.socket.send(request.as_bytes()).await?;
        let response_timeout = self.response_timeout;
        let response = async {
            loop {
                let (to, response) = self.receive().await?;
                if to == number {
                    return Ok(response);
                }
            }
        };
        timeout(response_timeout, response).await.unwrap_or(Err(io::ErrorKind::TimedOut.into()))
    }

    /// Sends this to a subject.
    pub(super) async fn publish(&mut self, subject: &str, body: &str) -> io::Result<()> {
        let output = format!("PUB {subject} {}\r\n{body}\r\n", body.len());
        self.socket.send(output.as_bytes()).await
    }

    /// The next message, and the subscription it is for.
    async fn receive(&mut self) -> io::Result<(String, Response)> {
        loop {
            let line = self.socket.line().await?;
            let words: Vec<&str> = line.split_ascii_whitespace().collect();
            let length = |text: &str| text.parse().map_err(|_| protocol_error("an invalid length"));
            let (to, reply, head, all): (_, _, usize, usize) = match words.as_slice() {
                ["MSG", _, to, all] => (*to, "", 0, length(all)?),
                ["MSG", _, to, reply, all] => (*to, *reply, 0, length(all)?),
                ["HMSG", _, to, head, all] => (*to, "", length(head)?, length(all)?),
                ["HMSG", _, to, reply, head, all] => (*to, *reply, length(head)?, length(all)?),
                _ => {
                    self.handle_control_line(&line).await?;
                    continue;
                }
            };
            let mut bytes = self.socket.take(all).await?;
            self.socket.take(2).await?;
            if head > all {
                return Err(protocol_error("headers longer than their message"));
            }
            let body = bytes.split_off(head);
            // `NATS/1.0 404 No Messages`, or only headers.
            let head = String::from_utf8_lossy(&bytes).into_owned();
            let first = head.lines().next().unwrap_or_default();
            let status = first.split(' ').nth(1).and_then(|word| word.parse().ok());
            return Ok((to.to_owned(), Response { reply: reply.to_owned(), status, head, body }));
        }
    }
}

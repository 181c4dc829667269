//! [`Session`]: the part of NATS' protocol that requests and responses need.

use std::io;
use std::time::Duration;

use danso_vocab::Value;
use danso_vocab::codec::json;
use tokio::time::timeout;

use super::super::wire::{Wire, nonsense};
use super::nkey::Nkey;
use crate::secret::Secret;
use crate::tls::Connector;

/// The credentials of a client.
#[derive(Debug)]
pub(super) enum Login {
    Anyone,
    User(Secret, Secret),
    Token(Secret),
    Nkey(Nkey),
}

/// The client's `CONNECT` options. `info` is what the server has sent about itself.
fn hello(login: &Login, secure: bool, info: &Value) -> String {
    let text = |text: &str| Value::from(text);
    let mut hello = vec![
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
        Login::Anyone => {}
        Login::User(user, password) => {
            hello.extend([("user", text(user.reveal())), ("pass", text(password.reveal()))]);
        }
        Login::Token(token) => hello.push(("auth_token", text(token.reveal()))),
        Login::Nkey(key) => {
            let nonce = info.get("nonce").and_then(Value::str).unwrap_or_default();
            hello.extend([("nkey", text(key.public())), ("sig", Value::Str(key.sign(nonce)))]);
        }
    }
    let hello = hello.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
    format!("CONNECT {}\r\nPING\r\n", json::to_string(&Value::Map(hello)))
}

/// A connection with an inbox, in which each request has a subscription of its own: messages from
/// JetStream carry the subject they were published to, not that of the inbox.
pub(super) struct Session {
    wire: Wire,
    inbox: String,
    patience: Duration,
    requests: u64,
}

/// A response.
pub(super) struct Answer {
    /// The subject for a reply to the response.
    pub(super) reply: String,
    /// The status that it has instead of a body, such as 503: no responders.
    pub(super) status: Option<u16>,
    body: Vec<u8>,
}

impl Answer {
    /// The body.
    pub(super) fn value(&self) -> io::Result<Value> {
        let text = std::str::from_utf8(&self.body).map_err(|_| nonsense("no UTF-8"))?;
        json::from_str(text).map_err(|_| nonsense("no JSON danso reads"))
    }
}

impl Session {
    /// Performs the handshake, secures the connection to the named host if `tls` is given, and logs
    /// in. `inbox` is a unique name.
    pub(super) async fn open(
        mut wire: Wire,
        tls: Option<(&Connector, &str)>,
        login: &Login,
        inbox: String,
        patience: Duration,
    ) -> io::Result<Session> {
        let line = wire.line().await?;
        let info = line.strip_prefix("INFO ").and_then(|info| json::from_str(info).ok());
        let info: Value = info.ok_or_else(|| io::Error::other("it does not speak NATS"))?;
        match tls {
            Some((tls, host)) => wire = wire.secure(tls, host).await?,
            None if info.get("tls_required") == Some(&Value::Bool(true)) => {
                return Err(io::Error::other("the server requires TLS: set tls = true"));
            }
            None => {}
        }
        wire.send(hello(login, tls.is_some(), &info).as_bytes()).await?;
        let mut session = Session { wire, inbox, patience, requests: 0 };
        loop {
            let line = session.wire.line().await?;
            if line == "PONG" {
                return Ok(session);
            }
            session.heed(&line).await?;
        }
    }

    /// The session, unless the server closed the connection.
    pub(super) fn usable(mut self) -> Option<Session> {
        self.wire.open().then_some(self)
    }

    /// Handles protocol messages of the server.
    async fn heed(&mut self, line: &str) -> io::Result<()> {
        match line.split(' ').next().unwrap_or_default() {
            "PING" => self.wire.send(b"PONG\r\n").await,
            "-ERR" => Err(io::Error::other(line.to_owned())),
            "PONG" | "+OK" | "INFO" => Ok(()),
            _ => Err(nonsense("a line NATS does not have")),
        }
    }

    /// Sends this to a subject and waits for a response, up to the clients' `patience`.
    pub(super) async fn ask(&mut self, subject: &str, body: &str) -> io::Result<Answer> {
        self.requests += 1;
        let number = self.requests.to_string();
        let inbox = format!("{}.{number}", self.inbox);
        let request = format!(
            "SUB {inbox} {number}\r\nUNSUB {number} 1\r\nPUB {subject} {inbox} {}\r\n{body}\r\n",
            body.len()
        );
        self.wire.send(request.as_bytes()).await?;
        let patience = self.patience;
        let answer = async {
            loop {
                let (to, answer) = self.receive().await?;
                if to == number {
                    return Ok(answer);
                }
            }
        };
        timeout(patience, answer).await.unwrap_or(Err(io::ErrorKind::TimedOut.into()))
    }

    /// Sends this to a subject.
    pub(super) async fn tell(&mut self, subject: &str, body: &str) -> io::Result<()> {
        let said = format!("PUB {subject} {}\r\n{body}\r\n", body.len());
        self.wire.send(said.as_bytes()).await
    }

    /// The next message, and the subscription it is for.
    async fn receive(&mut self) -> io::Result<(String, Answer)> {
        loop {
            let line = self.wire.line().await?;
            let words: Vec<&str> = line.split_ascii_whitespace().collect();
            let length = |text: &str| text.parse().map_err(|_| nonsense("a length that is none"));
            let (to, reply, head, all): (_, _, usize, usize) = match words.as_slice() {
                ["MSG", _, to, all] => (*to, "", 0, length(all)?),
                ["MSG", _, to, reply, all] => (*to, *reply, 0, length(all)?),
                ["HMSG", _, to, head, all] => (*to, "", length(head)?, length(all)?),
                ["HMSG", _, to, reply, head, all] => (*to, *reply, length(head)?, length(all)?),
                _ => {
                    self.heed(&line).await?;
                    continue;
                }
            };
            let mut bytes = self.wire.take(all).await?;
            self.wire.take(2).await?;
            if head > all {
                return Err(nonsense("a head longer than all"));
            }
            let body = bytes.split_off(head);
            // `NATS/1.0 404 No Messages`, or only headers.
            let first = String::from_utf8_lossy(&bytes);
            let first = first.lines().next().unwrap_or_default();
            let status = first.split(' ').nth(1).and_then(|word| word.parse().ok());
            return Ok((to.to_owned(), Answer { reply: reply.to_owned(), status, body }));
        }
    }
}

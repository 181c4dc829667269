//! The client: a call is a message to the node, its response a message that refers to it.
//!
//! | response | outcome |
//! | --- | --- |
//! | a result | `ok` with its content |
//! | an error | see [`super::errors`] |
//! | an invalid response | `info` |
//! | no connection was established, or the call cannot be expressed in messages | `fail`: nothing was sent |
//! | a connection that breaks, no response in time | `info` |
//!
//! Each client has a name of its own, so a late response for one never reaches another.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use danso_engine::target::{Client, Fut};
use danso_vocab::codec::json;
use danso_vocab::{Call, Outcome, Value};
use tokio::io::{AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::format::MessageFormat;
use super::lines::next_line;
use super::naming::Naming;
use super::{errors, json as answers};
use crate::client::ClientProtocol;
use crate::cluster_view::ClusterView;

/// The connection timeout. If it expires, nothing was sent.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);

/// Checks once whether a stand-in's program serves.
///
/// # Errors
/// If it does not, or there is no response.
pub(super) async fn ready(at: SocketAddr) -> Result<(), String> {
    let asked = async {
        let mut stream = BufReader::new(TcpStream::connect(at).await?);
        stream.write_all(b"ready\n").await?;
        let mut line = Vec::new();
        next_line(&mut stream, &mut line).await?;
        Ok::<_, std::io::Error>(line)
    };
    match asked.await.map_err(|e| format!("{at}: {e}"))?.as_slice() {
        b"yes" => Ok(()),
        _ => Err("it has not answered init yet".to_owned()),
    }
}

/// The protocol for clients of these nodes.
#[derive(Clone)]
pub(super) struct RequestCodec {
    pub(super) format: MessageFormat,
    pub(super) naming: Naming,
    pub(super) definite: Arc<BTreeSet<i64>>,
}

impl ClientProtocol for RequestCodec {
    fn supported_ops(&self) -> Option<Vec<String>> {
        None
    }

    fn client(&self, cluster: ClusterView) -> Box<dyn Client> {
        let host = cluster.hosts.get(cluster.home);
        Box::new(Connection {
            codec: self.clone(),
            // c0 is the client that initializes the nodes.
            me: format!("c{}", u64::from(cluster.process.0) + 1),
            node: host.map(|host| self.naming.name_of(host.id)).unwrap_or_default(),
            at: host.map(|host| host.address(None)).unwrap_or_default(),
            asked: 0,
            stream: None,
        })
    }
}

struct Connection {
    codec: RequestCodec,
    me: String,
    node: String,
    at: String,
    asked: i64,
    /// Absent while a call is in progress: an interrupted call closes its connection.
    stream: Option<BufReader<TcpStream>>,
}

impl Client for Connection {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async {
            match self.request(call).await {
                Ok(outcome) | Err(outcome) => outcome,
            }
        })
    }
}

impl Connection {
    async fn request(&mut self, call: &Call) -> Result<Outcome, Outcome> {
        let mut body = self.codec.format.request(call).map_err(|why| Outcome::Fail(why.into()))?;
        self.asked += 1;
        let id = self.asked;
        body.insert("msg_id".to_owned(), id.into());
        let mut stream = match self.stream.take() {
            Some(stream) => stream,
            None => self.connect().await?,
        };
        let message = Value::from_entries([
            ("src", self.me.as_str().into()),
            ("dest", self.node.as_str().into()),
            ("body", Value::Map(body)),
        ]);
        let line = json::to_string(&message) + "\n";
        let broken = |_| Outcome::Info("connection-broken".into());
        stream.write_all(line.as_bytes()).await.map_err(broken)?;
        let answer = loop {
            let mut line = Vec::new();
            if !next_line(&mut stream, &mut line).await.map_err(broken)? {
                return Err(Outcome::Info("connection-broken".into()));
            }
            let protocol_error = |why: String| Outcome::Info(format!("bad-response: {why}").into());
            let text =
                std::str::from_utf8(&line).map_err(|_| protocol_error("no UTF-8".to_owned()))?;
            let message = answers::read(text).map_err(protocol_error)?;
            let Some(body) = message.get("body") else { continue };
            // A response to another request, one that no call waits for any more.
            if body.get("in_reply_to").and_then(Value::int) == Some(id) {
                break body.clone();
            }
        };
        self.stream = Some(stream);
        Ok(self.read(call, &answer))
    }

    async fn connect(&self) -> Result<BufReader<TcpStream>, Outcome> {
        let nothing_sent = || Outcome::Fail("no-connection".into());
        let connecting = timeout(CONNECT_TIMEOUT, TcpStream::connect(self.at.as_str())).await;
        let stream = connecting.ok().and_then(Result::ok).ok_or_else(nothing_sent)?;
        let mut stream = BufReader::new(stream);
        // A word that requires no response.
        let output = stream.get_ref().set_nodelay(true).is_ok();
        if !output || stream.write_all(b"client\n").await.is_err() {
            return Err(nothing_sent());
        }
        Ok(stream)
    }

    fn read(&self, call: &Call, body: &Value) -> Outcome {
        let format = self.codec.format;
        let kind = body.get("type").and_then(Value::str).unwrap_or_default();
        if kind == "error" {
            let reported = format.value_from(call, body).map(Outcome::Ok);
            return reported.unwrap_or_else(|| errors::outcome(body, &self.codec.definite));
        }
        let want = call.f.replace('-', "_") + "_ok";
        if kind != want {
            let kind: String = kind.chars().take(60).collect();
            return Outcome::Info(format!("bad-response: `{kind}`, not `{want}`").into());
        }
        match format.answer(call, body) {
            Ok(value) => Outcome::Ok(value),
            Err(why) => Outcome::Info(format!("bad-response: {why}").into()),
        }
    }
}

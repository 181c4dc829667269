//! Client `zookeeper`: registers in znodes, one for each key.
//!
//! `read` is a `getData`: directly with `reads = "local"`, after a `sync` with `"sync"`, after a
//! write to a node of its own with `"write"`, which a leader that has been replaced cannot
//! complete, although it can complete a `sync`. `write` is a `setData` of any version, or a
//! `create` if there is no such node; `cas` reads value and version, and sets the data if it still
//! has this version. A client connects only to its own node and keeps its session as long as the
//! connection lasts.
//!
//! | response | outcome |
//! | --- | --- |
//! | a response without error | `ok` |
//! | `cas`: another value, a changed version, or a node created in the meantime | `fail`: it was rejected |
//! | `read` of a node that does not exist | `ok` with nil |
//! | no session was established: no connection, no quorum, timeout | `fail`: nothing was sent |
//! | any other error, a connection that breaks | `info` |
//!
//! `zookeeper-client` is not used, because it reconnects in the background, so danso could not know
//! when nothing was sent; only connect, sync, getData, setData and create are needed.

mod jute;
#[cfg(test)]
mod tests;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use danso_engine::target::{Client, Fut};
use danso_vocab::codec::json;
use danso_vocab::{Call, Outcome, Value};
use schemars::JsonSchema;
use serde::Deserialize;
use tokio::time::Instant;

use self::jute::{Reader, Writer};
use super::socket::{self, Socket, broken, protocol_error};
use super::{ClientKind, ClientProtocol, op};
use crate::cluster_view::ClusterView;
use crate::config;
use crate::template::Template;
use crate::tls::{Connector, Tls};
use crate::{ConfigError, Settings, split_settings};

/// The registry's row.
pub(super) const KIND: ClientKind = ClientKind {
    name: "zookeeper",
    about: "ZooKeeper: registers in znodes; reads with or without sync",
    build: |table, settings| Ok(Arc::new(ZooKeeper::new(table, settings)?)),
    schema: ZooKeeperConfig::json_schema,
};

/// The requested session timeout.
const SESSION_TIMEOUT: Duration = Duration::from_secs(10);
/// A session idle for this long is replaced by another before anything is sent.
const MAX_IDLE_TIME: Duration = Duration::from_secs(3);
/// The node that is written before a read.
const BARRIER: &str = "/danso-barrier";
/// How often a write alternates between `setData` and `create`.
const MAX_WRITE_ATTEMPTS: u32 = 4;

/// Request types.
const CREATE: i32 = 1;
const GET_DATA: i32 = 4;
const SET_DATA: i32 = 5;
const SYNC: i32 = 9;

/// Error codes that are regular results.
const NO_NODE: i32 = -101;
const BAD_VERSION: i32 = -103;
const NODE_EXISTS: i32 = -110;

/// `[client]` of kind `zookeeper`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct ZooKeeperConfig {
    /// What precedes a read: nothing (`local`), a `sync`, or a `write` to another znode.
    #[serde(default)]
    #[schemars(extend("default" = "local", "examples" = ["sync"]))]
    reads: ReadMode,
    /// The znode of a key.
    #[schemars(extend("default" = "/{key}", "examples" = ["/test-{key}"]))]
    path: Option<String>,
    /// The port to connect to. The default is the first port of each node.
    #[schemars(extend("examples" = [2181]))]
    port: Option<u16>,
    /// `true` uses TLS and verifies the server with the root certificates of this machine. A table
    /// sets the details.
    #[serde(default)]
    #[schemars(extend("default" = false, "examples" = [true, { "ca": "ca.pem" }]))]
    tls: Tls,
}

/// The request before a read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
enum ReadMode {
    #[default]
    Local,
    Sync,
    Write,
}

struct ZooKeeper {
    reads: ReadMode,
    path: Template,
    port: Option<u16>,
    tls: Option<Connector>,
}

impl ZooKeeper {
    fn new(table: &Value, settings: &Settings) -> Result<ZooKeeper, ConfigError> {
        let table: ZooKeeperConfig = config::parse(table)?;
        let path = table.path.unwrap_or_else(|| "/{key}".to_owned());
        let wrong = |why: String| ConfigError::new(why).at("path");
        if !path.starts_with('/') {
            return Err(wrong(format!("`{path}`: a path begins with a slash, as in /{{key}}")));
        }
        let path = op::template(&path, &|_| false).map_err(wrong)?;
        let tls = table.tls.connector(&split_settings(settings).0)?;
        Ok(ZooKeeper { reads: table.reads, path, port: table.port, tls })
    }
}

impl ClientProtocol for ZooKeeper {
    fn supported_ops(&self) -> Option<Vec<String>> {
        Some(["read", "write", "cas"].map(str::to_owned).to_vec())
    }

    fn client(&self, cluster: ClusterView) -> Box<dyn Client> {
        let address = cluster.hosts.get(cluster.home).map(|host| host.address(self.port));
        Box::new(Connection {
            address: address.unwrap_or_default(),
            path: self.path.clone(),
            reads: self.reads,
            tls: self.tls.clone(),
            cluster,
            session: None,
        })
    }
}

struct Connection {
    address: String,
    path: Template,
    reads: ReadMode,
    tls: Option<Connector>,
    cluster: ClusterView,
    session: Option<Session>,
}

impl Client for Connection {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async move {
            // Taken out: a call that is dropped drops its session, too.
            let mut session = match self.session.take().and_then(Session::usable) {
                Some(session) => session,
                None => {
                    let tls = self.tls.as_ref();
                    match socket::connect(&self.address, tls, Session::open).await {
                        Ok(session) => session,
                        Err(outcome) => return outcome,
                    }
                }
            };
            let value = |name: &str| op::value(name, call, self.cluster.process);
            let path = match self.path.fill(None, &value) {
                Ok(path) => path,
                Err(why) => return Outcome::Fail(why.into()),
            };
            let done = match &*call.f {
                "read" => session.read(&path, self.reads).await,
                "write" => session.write(&path, &call.arg).await,
                "cas" => session.cas(&path, &call.arg).await,
                _ => return Outcome::Fail("unsupported".into()),
            };
            match done {
                Ok(outcome) => {
                    session.used = Instant::now();
                    self.session = Some(session);
                    outcome
                }
                Err(error) => broken(&error),
            }
        })
    }
}

/// A session, while its connection lasts.
struct Session {
    socket: Socket,
    used: Instant,
    request: i32,
}

impl Session {
    async fn open(mut socket: Socket) -> io::Result<Session> {
        let millis = i32::try_from(SESSION_TIMEOUT.as_millis()).unwrap_or(i32::MAX);
        // Protocol 0, no transaction seen, a new session without a password, no read-only server.
        let hello = Writer::new().int(0).long(0).int(millis).long(0).buffer([0; 16]).bool(false);
        hello.send(&mut socket).await?;
        let mut welcome = Reader::receive(&mut socket).await?;
        let (_protocol, timeout_ms) = (welcome.int()?, welcome.int()?);
        if timeout_ms <= 0 {
            return Err(io::Error::other("the session was refused"));
        }
        Ok(Session { socket, used: Instant::now(), request: 0 })
    }

    /// The session, unless the server may have expired it.
    fn usable(mut self) -> Option<Session> {
        (self.used.elapsed() < MAX_IDLE_TIME && self.socket.is_open()).then_some(self)
    }

    /// Sends a request and waits: returns 0 or an error code, and the rest of the response.
    async fn call(
        &mut self,
        kind: i32,
        body: impl FnOnce(Writer) -> Writer,
    ) -> io::Result<(i32, Reader)> {
        self.request += 1;
        body(Writer::new().int(self.request).int(kind)).send(&mut self.socket).await?;
        let mut response = Reader::receive(&mut self.socket).await?;
        let (request, _zxid, error) = (response.int()?, response.long()?, response.int()?);
        if request != self.request {
            return Err(protocol_error("a response to another request"));
        }
        Ok((error, response))
    }

    /// The data of a node and its version, if it exists.
    async fn get(&mut self, path: &str) -> io::Result<Result<Option<(Value, i32)>, Outcome>> {
        let (error, mut response) =
            self.call(GET_DATA, |request| request.buffer(path).bool(false)).await?;
        match error {
            0 => {}
            NO_NODE => return Ok(Ok(None)),
            error => return Ok(Err(refused(error))),
        }
        let text =
            std::str::from_utf8(response.buffer()?).map_err(|_| protocol_error("no UTF-8"))?;
        let value =
            json::from_str(text).map_err(|_| protocol_error("data danso has not written"))?;
        for _ in 0..4 {
            let _created_and_changed = response.long()?;
        }
        Ok(Ok(Some((value, response.int()?))))
    }

    /// Sets the data if it has this version: 0 or an error code.
    async fn set(&mut self, path: &str, value: &Value, version: i32) -> io::Result<i32> {
        let data = json::to_string(value);
        let set = |request: Writer| request.buffer(path).buffer(data).int(version);
        Ok(self.call(SET_DATA, set).await?.0)
    }

    /// Creates a node that every client can access: 0 or an error code.
    async fn create(&mut self, path: &str, value: &Value) -> io::Result<i32> {
        let data = json::to_string(value);
        let create = |request: Writer| {
            let anyone = request.buffer(path).buffer(data).int(1).int(31);
            anyone.buffer("world").buffer("anyone").int(0)
        };
        Ok(self.call(CREATE, create).await?.0)
    }

    async fn read(&mut self, path: &str, reads: ReadMode) -> io::Result<Outcome> {
        let barrier = match reads {
            ReadMode::Local => Outcome::Ok(Value::Nil),
            ReadMode::Write => self.write(BARRIER, &Value::Nil).await?,
            ReadMode::Sync => match self.call(SYNC, |request| request.buffer(path)).await?.0 {
                // A `sync` works for a node that does not exist yet, too.
                0 | NO_NODE => Outcome::Ok(Value::Nil),
                error => refused(error),
            },
        };
        if !matches!(barrier, Outcome::Ok(_)) {
            return Ok(barrier);
        }
        Ok(match self.get(path).await? {
            Ok(found) => Outcome::Ok(found.map(|(value, _)| value).unwrap_or_default()),
            Err(outcome) => outcome,
        })
    }

    async fn write(&mut self, path: &str, value: &Value) -> io::Result<Outcome> {
        for _ in 0..MAX_WRITE_ATTEMPTS {
            match self.set(path, value, -1).await? {
                0 => return Ok(Outcome::Ok(Value::Nil)),
                NO_NODE => {}
                error => return Ok(refused(error)),
            }
            match self.create(path, value).await? {
                0 => return Ok(Outcome::Ok(Value::Nil)),
                NODE_EXISTS => {}
                error => return Ok(refused(error)),
            }
        }
        // Every attempt was rejected.
        Ok(Outcome::Fail("contended".into()))
    }

    async fn cas(&mut self, path: &str, arg: &Value) -> io::Result<Outcome> {
        let mismatch = || Ok(Outcome::Fail("mismatch".into()));
        let Some((old, new)) = arg.pair() else {
            return Ok(Outcome::Fail(format!("cas needs [old, new], not {arg}").into()));
        };
        let found = match self.get(path).await? {
            Ok(found) => found,
            // No request that changes data was sent yet.
            Err(_) => return Ok(Outcome::Fail("unread".into())),
        };
        let error = match found {
            None if old.is_nil() => self.create(path, new).await?,
            Some((value, version)) if value == *old => self.set(path, new, version).await?,
            _ => return mismatch(),
        };
        match error {
            0 => Ok(Outcome::Ok(Value::Nil)),
            BAD_VERSION | NODE_EXISTS | NO_NODE => mismatch(),
            error => Ok(refused(error)),
        }
    }
}

/// An error that is not a regular result: the request may have had an effect.
fn refused(error: i32) -> Outcome {
    Outcome::Info(format!("zookeeper{error}").into())
}

/// For fuzzing: the outcomes of some operations if the server sends this.
pub(crate) async fn replay(received: &[u8]) -> Vec<Outcome> {
    let Ok(mut session) = Session::open(Socket::replay(received)).await else { return Vec::new() };
    let outcomes = [
        session.write("/k", &1.into()).await,
        session.read("/k", ReadMode::Sync).await,
        session.cas("/k", &[1, 2].into()).await,
    ];
    outcomes.map(|outcome| outcome.unwrap_or_else(|error| broken(&error))).into()
}

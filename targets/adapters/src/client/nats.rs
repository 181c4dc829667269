//! Client `nats`: queues in JetStream, a stream with one durable consumer for each partition; or, with
//! the setting `reads`, [`registers`] in a key-value bucket.
//!
//! Streams keep a message until it is acknowledged. Streams and consumers are created when first
//! used, and again after an operation that did not succeed, since they may be gone; applications do
//! the same when they start. `enqueue` publishes and waits for the stream's acknowledgement;
//! `dequeue` requests one message and does not wait for one to arrive. `ack` and `nack` wait until
//! the server confirms them; with `acks = "sent"` they do not wait, their result is `"sent"`, and
//! the message may be delivered again. `drain` takes and acknowledges messages until none is
//! delivered, then lists those still in the stream. The consumer has no limit of deliveries, so
//! there are no dead letters.
//!
//! | response | outcome |
//! | --- | --- |
//! | the acknowledgement of a publish with its number in the stream | `ok` with that as `offset` |
//! | a message; 404 or 408, there is none | `ok`; `ok` with nil |
//! | the value of a register; 404, it was never written | `ok`; `ok` with nil |
//! | 10071 or 10164 to a `cas`: the key has another revision than the one that was read | `fail` |
//! | 503, no responders: the server has not forwarded the request | `fail` |
//! | no connection; no stream or consumer could be created yet | `fail`: nothing was sent |
//! | 409 to a `dequeue`: no message is delivered | `fail` |
//! | a `drain` that is interrupted | `fail`: the next one reports what it took, see `drain` |
//! | any other error, no response within `response-timeout`, a connection that breaks | `info` |
//!
//! `async-nats` is not used, because its reconnecting cannot be turned off (`max_reconnects(0)`
//! means no limit), so danso could not know what was sent.

mod nkey;
mod queue;
mod registers;
mod session;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use danso_config::TimeSpan;
use danso_engine::target::{Client, Fut};
use danso_vocab::codec::json;
use danso_vocab::{Call, Outcome, Value};
use schemars::JsonSchema;
use serde::Deserialize;

use self::nkey::Nkey;
use self::queue::{CONSUMER, Queue, jetstream_error, settle};
use self::registers::ReadMode;
use self::session::{Login, Session};
use super::drain::{DrainedMessages, drain_outcome};
use super::socket::{self, Socket, broken};
use super::{ClientKind, ClientProtocol};
use crate::cluster_view::ClusterView;
use crate::config;
use crate::secret::Secret;
use crate::tls::{Connector, Tls};
use crate::{ConfigError, Settings, split_settings};

/// The registry's row.
pub(super) const KIND: ClientKind = ClientKind {
    name: "nats",
    about: "NATS JetStream: a stream and a durable consumer for each partition of a queue; registers in a key-value bucket",
    build: |table, settings| Ok(Arc::new(Nats::new(table, settings)?)),
    schema: NatsConfig::json_schema,
};

/// The default of `response-timeout`.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);
/// The default of `ack-wait`.
const ACK_WAIT: Duration = Duration::from_secs(2);

/// The settings of streams that danso chooses.
const OWN_STREAM_KEYS: [&str; 6] =
    ["name", "subjects", "retention", "storage", "num_replicas", "allow_direct"];

/// `[client]` of kind `nats`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct NatsConfig {
    /// The port to connect to. The default is the first port of each node.
    #[schemars(extend("examples" = [4222]))]
    port: Option<u16>,
    /// The number of replicas of streams and consumers. The default is the number of nodes, at most
    /// 5.
    #[schemars(extend("examples" = [3]))]
    replicas: Option<u16>,
    /// Where streams keep their messages.
    #[schemars(extend("default" = "file", "examples" = ["memory"]))]
    storage: Option<Storage>,
    /// More settings of each stream, as in JetStream's API. With limits that remove messages, those
    /// count as lost.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "max_bytes": 100_000, "discard": "new" }]))]
    stream: serde_json::Map<String, serde_json::Value>,
    /// The time after which a message that is not acknowledged is delivered again.
    #[schemars(extend("default" = "2s", "examples" = ["5s"]))]
    ack_wait: Option<TimeSpan>,
    /// How long a client waits for a response. An operation without one is `info`.
    #[schemars(extend("default" = "2s", "examples" = ["5s"]))]
    response_timeout: Option<TimeSpan>,
    /// `confirmed` waits until the server confirms each acknowledgement; `sent` does not.
    #[serde(default)]
    #[schemars(extend("default" = "confirmed", "examples" = ["sent"]))]
    acks: AckMode,
    /// Selects registers in a key-value bucket instead of queues. With `direct` any replica answers
    /// a read, with `leader` only the leader.
    #[schemars(extend("examples" = ["leader"]))]
    reads: Option<ReadMode>,
    /// `true` uses TLS and verifies the server with the root certificates of this machine. A table
    /// sets the details.
    #[serde(default)]
    #[schemars(extend("default" = false, "examples" = [true, { "ca": "ca.pem" }]))]
    tls: Tls,
    /// The user that logs in with `password`.
    #[schemars(extend("examples" = ["danso"]))]
    user: Option<Secret>,
    /// The password of the user. `{env:NAME}` reads it from the environment.
    #[schemars(extend("examples" = ["{env:NATS_PASSWORD}"]))]
    password: Option<Secret>,
    /// A token to log in with, instead of a user.
    #[schemars(extend("examples" = ["{env:NATS_TOKEN}"]))]
    token: Option<Secret>,
    /// The seed of a user's NKey to log in with; it begins with `SU`.
    #[schemars(extend("examples" = ["{env:NATS_SEED}"]))]
    nkey: Option<Secret>,
}

impl NatsConfig {
    /// The credentials for the server.
    fn login(&self) -> Result<Login, ConfigError> {
        let ways = [self.user.is_some(), self.token.is_some(), self.nkey.is_some()];
        if ways.into_iter().filter(|given| *given).count() > 1 {
            let why = "give one of `user` with `password`, `token` and `nkey`";
            return Err(ConfigError::new(why));
        }
        Ok(match (&self.user, &self.password, &self.token, &self.nkey) {
            (Some(user), Some(password), ..) => Login::User(user.clone(), password.clone()),
            (Some(_), None, ..) => {
                return Err(ConfigError::new("a user needs a password: add one").at("user"));
            }
            (None, Some(_), ..) => {
                return Err(ConfigError::new("a password needs a user: add `user`").at("password"));
            }
            (.., Some(token), _) => Login::Token(token.clone()),
            (.., Some(seed)) => Login::Nkey(
                Nkey::new(seed.reveal()).map_err(|why| ConfigError::new(why).at("nkey"))?,
            ),
            _ => Login::Anonymous,
        })
    }
}

/// Whether an acknowledgement waits for a response.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
enum AckMode {
    #[default]
    Confirmed,
    Sent,
}

#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[schemars(inline)]
enum Storage {
    File,
    Memory,
}

struct Nats {
    port: Option<u16>,
    shared: Arc<Shared>,
}

/// The data that all clients of a run share.
struct Shared {
    replicas: Option<u16>,
    storage: &'static str,
    stream: BTreeMap<String, Value>,
    ack_wait: u64,
    acks: AckMode,
    reads: Option<ReadMode>,
    response_timeout: Duration,
    login: Login,
    tls: Option<Connector>,
    taken: DrainedMessages,
    /// Numbers for inboxes.
    inboxes: AtomicU64,
    /// The streams that are known to exist.
    created: Mutex<BTreeSet<String>>,
}

impl Shared {
    /// These settings of a stream, with those of the test file.
    fn stream_config(&self, mut config: Value) -> Value {
        if let Value::Map(config) = &mut config {
            config.extend(self.stream.clone());
        }
        config
    }

    fn created(&self) -> MutexGuard<'_, BTreeSet<String>> {
        self.created.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Nats {
    fn new(table: &Value, settings: &Settings) -> Result<Nats, ConfigError> {
        let stream = table.get("stream").and_then(Value::map).cloned().unwrap_or_default();
        let table: NatsConfig = config::parse(table)?;
        if let Some(key) = OWN_STREAM_KEYS.into_iter().find(|key| table.stream.contains_key(*key)) {
            let why = format!("danso chooses `{key}`: remove it, or set `replicas` or `storage`");
            return Err(ConfigError::new(why).at(key).at("stream"));
        }
        let wait = table.ack_wait.map_or(ACK_WAIT, |timeout| timeout.0);
        let shared = Shared {
            response_timeout: table.response_timeout.map_or(RESPONSE_TIMEOUT, |timeout| timeout.0),
            login: table.login()?,
            tls: table.tls.connector(&split_settings(settings).0)?,
            taken: DrainedMessages::default(),
            replicas: table.replicas,
            storage: match table.storage {
                Some(Storage::Memory) => "memory",
                Some(Storage::File) | None => "file",
            },
            stream,
            acks: table.acks,
            reads: table.reads,
            ack_wait: u64::try_from(wait.as_nanos()).unwrap_or(u64::MAX),
            inboxes: AtomicU64::new(0),
            created: Mutex::default(),
        };
        Ok(Nats { port: table.port, shared: Arc::new(shared) })
    }
}

impl ClientProtocol for Nats {
    fn supported_ops(&self) -> Option<Vec<String>> {
        let queue = ["enqueue", "dequeue", "ack", "nack", "drain", "dead-letters"];
        let register = ["read", "write", "cas", "delete"];
        let ops: &[&str] = if self.shared.reads.is_some() { &register } else { &queue };
        Some(ops.iter().map(|op| (*op).to_owned()).collect())
    }

    fn client(&self, cluster: ClusterView) -> Box<dyn Client> {
        let address = cluster.hosts.get(cluster.home).map(|host| host.address(self.port));
        let nodes = u16::try_from(cluster.hosts.len()).unwrap_or(u16::MAX);
        Box::new(Connection {
            address: address.unwrap_or_default(),
            // More than five replicas are not possible.
            replicas: self.shared.replicas.unwrap_or(nodes.min(5)),
            shared: self.shared.clone(),
            session: None,
        })
    }
}

struct Connection {
    address: String,
    replicas: u16,
    shared: Arc<Shared>,
    session: Option<Session>,
}

impl Client for Connection {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async move {
            // Taken out: a call that is dropped drops its session, too.
            let mut session = match self.session.take().and_then(Session::usable) {
                Some(session) => session,
                None => {
                    let number = self.shared.inboxes.fetch_add(1, Ordering::Relaxed);
                    let inbox = format!("_INBOX.danso-{}-{number}", std::process::id());
                    let shared = self.shared.clone();
                    let host = self.address.rsplit_once(':').map_or("", |(host, _)| host);
                    let handshake = |socket| async move {
                        let tls = shared.tls.as_ref().map(|tls| (tls, host));
                        Session::open(socket, tls, &shared.login, inbox, shared.response_timeout)
                            .await
                    };
                    // The server begins in plain text, with or without TLS.
                    match socket::connect(&self.address, None, handshake).await {
                        Ok(session) => session,
                        Err(outcome) => return outcome,
                    }
                }
            };
            if let Some(reads) = self.shared.reads {
                let shared = &self.shared;
                let done =
                    registers::perform(shared, reads, self.replicas, &mut session, call).await;
                if done.is_ok() {
                    self.session = Some(session);
                }
                return done.unwrap_or_else(|error| broken(&error));
            }
            let queue = match Queue::new(call.key.as_ref()) {
                Ok(queue) => queue,
                Err(why) => return Outcome::Fail(why.into()),
            };
            let done = self.perform(&mut session, &queue, call).await;
            if !matches!(done, Ok(Outcome::Ok(_))) {
                self.shared.created().remove(&queue.stream);
            }
            let outcome = match done {
                Ok(outcome) => {
                    self.session = Some(session);
                    outcome
                }
                Err(error) => broken(&error),
            };
            if call.f == "drain" { drain_outcome(outcome) } else { outcome }
        })
    }
}

impl Connection {
    async fn perform(
        &self,
        session: &mut Session,
        queue: &Queue,
        call: &Call,
    ) -> io::Result<Outcome> {
        if let Err(outcome) = self.ensure_created(session, queue).await? {
            return Ok(outcome);
        }
        match &*call.f {
            "enqueue" => queue.enqueue(session, &call.arg).await,
            "dequeue" => queue.dequeue(session).await,
            "ack" => settle(session, "+ACK", &call.arg, self.shared.acks).await,
            "nack" => settle(session, "-NAK", &call.arg, self.shared.acks).await,
            "drain" => queue.drain(session, &self.shared.taken).await,
            "dead-letters" => Ok(Outcome::Ok(Value::List(Vec::new()))),
            _ => Ok(Outcome::Fail("unsupported".into())),
        }
    }

    /// Creates the stream and its consumer if they do not exist yet. `fail` if that is not
    /// possible.
    async fn ensure_created(
        &self,
        session: &mut Session,
        queue: &Queue,
    ) -> io::Result<Result<(), Outcome>> {
        if self.shared.created().contains(&queue.stream) {
            return Ok(Ok(()));
        }
        let stream = Value::from_entries([
            ("name", Value::from(queue.stream.as_str())),
            ("subjects", vec![Value::from(queue.stream.as_str())].into()),
            ("retention", "workqueue".into()),
            ("storage", self.shared.storage.into()),
            ("num_replicas", Value::Int(self.replicas.into())),
        ]);
        let consumer = Value::from_entries([
            ("durable_name", CONSUMER.into()),
            ("ack_policy", "explicit".into()),
            ("ack_wait", Value::Int(self.shared.ack_wait.cast_signed())),
        ]);
        let consumer = Value::from_entries([
            ("stream_name", Value::from(queue.stream.as_str())),
            ("config", consumer),
        ]);
        let steps = [
            (format!("STREAM.CREATE.{}", queue.stream), self.shared.stream_config(stream)),
            (format!("CONSUMER.DURABLE.CREATE.{}.{CONSUMER}", queue.stream), consumer),
        ];
        for (what, config) in steps {
            let subject = format!("$JS.API.{what}");
            let response = session.request(&subject, &json::to_string(&config)).await;
            // Nothing of the operation was sent.
            let not_created =
                |why: String| Ok(Err(Outcome::Fail(format!("no-queue: {why}").into())));
            let response = match response {
                Ok(response) => response,
                Err(_) => return not_created("no answer".to_owned()),
            };
            if let Some(error) = jetstream_error(&response)? {
                return not_created(error.to_string());
            }
        }
        self.shared.created().insert(queue.stream.clone());
        Ok(Ok(()))
    }
}

/// For fuzzing: the outcomes of some operations if the server sends this.
pub(crate) async fn replay(received: &[u8]) -> Vec<Outcome> {
    let nats =
        Nats::new(&Value::from_entries([]), &Settings::new()).expect("all keys are optional");
    let (shared, socket) = (nats.shared, Socket::replay(received));
    let opened = Session::open(socket, None, &shared.login, "inbox".to_owned(), RESPONSE_TIMEOUT);
    let Ok(mut session) = opened.await else { return Vec::new() };
    let client = Connection { address: String::new(), replicas: 1, shared, session: None };
    let (queue, mut outcomes) = (Queue { stream: "queue".to_owned() }, Vec::new());
    for f in ["enqueue", "dequeue", "drain"] {
        outcomes.push(client.perform(&mut session, &queue, &Call::new(f, 3)).await);
    }
    for (f, mode) in
        [("write", ReadMode::Direct), ("read", ReadMode::Direct), ("read", ReadMode::Leader)]
    {
        let call = Call::new(f, 3).on("k");
        outcomes.push(registers::perform(&client.shared, mode, 1, &mut session, &call).await);
    }
    outcomes.into_iter().map(|outcome| outcome.unwrap_or_else(|error| broken(&error))).collect()
}

/// For fuzzing: whether this is the seed of a user.
pub(crate) fn is_nkey(seed: &str) -> bool {
    Nkey::new(seed).is_ok()
}

//! Client `amqp`: queues of RabbitMQ, and of other servers for AMQP 0-9-1, one for each partition.
//!
//! `enqueue` publishes a persistent message to the queue and waits for the publisher confirm.
//! `dequeue` is a `basic.get`. `ack` and `nack` have no response: their result is `"sent"`, and a
//! message whose acknowledgement was lost may be delivered again. A client that continues without
//! settling its delivery first returns it to the queue, as if the client had died.
//!
//! `drain` returns the unsettled deliveries of other clients of the run to the queue, then takes
//! and acknowledges messages until none has arrived for `drain-idle-timeout`. AMQP does not report which
//! messages are held for broken connections, so `drain-idle-timeout` must be longer than the server takes to
//! detect one: about five seconds after the last data. `dead-letters` reads the messages that the
//! queue dead-lettered, see `dead_letters`.
//!
//! | response | outcome |
//! | --- | --- |
//! | a confirm (`basic.ack`) | `ok` |
//! | `basic.return`, then a confirm: there is no such queue | `fail` |
//! | `basic.nack` to a publish: the server takes no responsibility for it | `info` |
//! | a message, or `get-empty` | `ok`; `ok` with nil |
//! | no connection, or the queue cannot be declared | `fail`: nothing was sent |
//! | channel or connection closed with 404 or 405 in response to `dequeue` | `fail`: no such queue now |
//! | a `drain` or `dead-letters` that is interrupted | `fail`: the next one reports what it took, see `drain` |
//! | closed for another reason, a connection that breaks, no response within `response-timeout` | `info` |
//!
//! `lapin` is not used, because it sends and receives on a thread of its own, so danso could not
//! know what was sent when an operation ends.

mod dead_letters;
mod frame;
mod session;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use danso_config::TimeSpan;
use danso_engine::target::{Client, Fut};
use danso_vocab::codec::json;
use danso_vocab::{Call, Outcome, Value};
use schemars::JsonSchema;
use serde::Deserialize;
use tokio::time::{Instant, sleep, timeout};

use self::dead_letters::{PRECONDITION_FAILED, Queues};
use self::session::{AmqpError, Confirmation, Login, Message, Session, closed};
use super::drain::{DrainedMessages, drain_outcome};
use super::socket::{self, Socket, broken, protocol_error};
use super::{ClientKind, ClientProtocol};
use crate::cluster_view::ClusterView;
use crate::config;
use crate::secret::Secret;
use crate::tls::{Connector, Tls};
use crate::{ConfigError, Settings, split_settings};

/// The registry's row.
pub(super) const KIND: ClientKind = ClientKind {
    name: "amqp",
    about: "RabbitMQ, AMQP 0-9-1: a queue for each partition, with publisher confirms",
    build: |table, settings| Ok(Arc::new(Amqp::new(table, settings)?)),
    schema: AmqpConfig::json_schema,
};

/// The default of `response-timeout`.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);
/// The default of `drain-idle-timeout`.
const DRAIN_IDLE_TIMEOUT: Duration = Duration::from_secs(8);
/// The interval at which a drain polls a queue that seems empty.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// How long no dead letter may arrive before all count as read. The original queue has been quiet
/// for longer by then.
const DEAD_LETTER_IDLE_TIMEOUT: Duration = Duration::from_secs(1);

/// `[client]` of kind `amqp`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct AmqpConfig {
    /// The port to connect to, usually 5671 with TLS. The default is the first port of each node.
    #[schemars(extend("examples" = [5672]))]
    port: Option<u16>,
    /// The user that logs in.
    #[schemars(extend("default" = "guest", "examples" = ["danso"]))]
    user: Option<Secret>,
    /// The password of the user. `{env:NAME}` reads it from the environment.
    #[schemars(extend("default" = "guest", "examples" = ["{env:AMQP_PASSWORD}"]))]
    password: Option<Secret>,
    /// `true` uses TLS and verifies the server with the root certificates of this machine. A table
    /// sets the details.
    #[serde(default)]
    #[schemars(extend("default" = false, "examples" = [true, { "ca": "ca.pem" }]))]
    tls: Tls,
    /// The virtual host.
    #[schemars(extend("default" = "/", "examples" = ["test"]))]
    vhost: Option<String>,
    /// How long a client waits for a response. An operation without one is `info`.
    #[schemars(extend("default" = "2s", "examples" = ["5s"]))]
    response_timeout: Option<TimeSpan>,
    /// How long a queue must stay empty before it counts as drained. It must be longer than the
    /// server takes to detect a broken connection, about five seconds.
    #[schemars(extend("default" = "8s", "examples" = ["15s"]))]
    drain_idle_timeout: Option<TimeSpan>,
    /// The arguments of the queues that danso declares.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "x-queue-type": "quorum" }]))]
    arguments: BTreeMap<String, QueueArgument>,
}

/// The settings of a queue.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "a queue's argument is a text, an integer, true or false")]
#[schemars(inline)]
enum QueueArgument {
    Bool(bool),
    Int(i64),
    Text(String),
}

struct Amqp {
    port: Option<u16>,
    shared: Arc<Shared>,
}

/// The data that all clients of a run share.
struct Shared {
    login: Login,
    tls: Option<Connector>,
    queues: Queues,
    taken: DrainedMessages,
    response_timeout: Duration,
    idle_timeout: Duration,
    /// The next number for a client or a session.
    next: AtomicU64,
    /// Sessions that no call uses, by client.
    idle: Mutex<BTreeMap<u64, Session>>,
}

impl Amqp {
    fn new(table: &Value, settings: &Settings) -> Result<Amqp, ConfigError> {
        let table: AmqpConfig = config::parse(table)?;
        let guest = Secret::new("guest")?;
        let arguments = table.arguments.into_iter().map(|(name, argument)| {
            let value = match argument {
                QueueArgument::Bool(truth) => Value::Bool(truth),
                QueueArgument::Int(number) => Value::Int(number),
                QueueArgument::Text(text) => Value::Str(text),
            };
            (name, value)
        });
        let shared = Shared {
            login: Login {
                user: table.user.unwrap_or_else(|| guest.clone()),
                password: table.password.unwrap_or(guest),
                vhost: table.vhost.unwrap_or_else(|| "/".to_owned()),
            },
            tls: table.tls.connector(&split_settings(settings).0)?,
            queues: Queues::new(arguments.collect())?,
            taken: DrainedMessages::default(),
            response_timeout: table.response_timeout.map_or(RESPONSE_TIMEOUT, |timeout| timeout.0),
            idle_timeout: table.drain_idle_timeout.map_or(DRAIN_IDLE_TIMEOUT, |timeout| timeout.0),
            next: AtomicU64::new(0),
            idle: Mutex::default(),
        };
        Ok(Amqp { port: table.port, shared: Arc::new(shared) })
    }
}

impl ClientProtocol for Amqp {
    fn supported_ops(&self) -> Option<Vec<String>> {
        let queue = ["enqueue", "dequeue", "ack", "nack", "drain", "dead-letters"];
        Some(queue.map(str::to_owned).to_vec())
    }

    fn client(&self, cluster: ClusterView) -> Box<dyn Client> {
        let address = cluster.hosts.get(cluster.home).map(|host| host.address(self.port));
        let address = address.unwrap_or_default();
        let number = self.shared.number();
        Box::new(Connection { address, number, shared: self.shared.clone() })
    }
}

struct Connection {
    address: String,
    number: u64,
    shared: Arc<Shared>,
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.shared.idle().remove(&self.number);
    }
}

impl Client for Connection {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async move {
            // Taken out: a call that is dropped drops its session, too, and so does a call after
            // which the server closes the channel.
            let session = self.shared.idle().remove(&self.number).and_then(Session::usable);
            if matches!(&*call.f, "ack" | "nack") {
                let Some(session) = session else {
                    return Outcome::Fail("the session is gone".into());
                };
                return self.settle(session, call).await;
            }
            let mut session = match session {
                Some(session) => session,
                None => {
                    let number = self.shared.number();
                    let login = self.shared.login.clone();
                    let handshake = |socket| Session::open(socket, login, number);
                    match socket::connect(&self.address, self.shared.tls.as_ref(), handshake).await
                    {
                        Ok(session) => session,
                        Err(outcome) => return outcome,
                    }
                }
            };
            let outcome = match self.shared.perform(&mut session, call).await {
                Ok(outcome) => {
                    self.keep(session);
                    outcome
                }
                Err(outcome) => outcome,
            };
            match &*call.f {
                "drain" | "dead-letters" => drain_outcome(outcome),
                _ => outcome,
            }
        })
    }
}

impl Connection {
    /// Keeps the session for the next call.
    fn keep(&self, session: Session) {
        self.shared.idle().insert(self.number, session);
    }

    /// Settles a delivery. Only the session that received it can do so.
    async fn settle(&self, mut session: Session, call: &Call) -> Outcome {
        let tag = call.arg.str().and_then(|name| {
            let (number, tag) = name.split_once('/')?;
            (number.parse() == Ok(session.number)).then_some(())?;
            tag.parse().ok().filter(|tag| session.held == Some(*tag))
        });
        let Some(tag) = tag else {
            self.keep(session);
            return Outcome::Fail("no delivery of this session".into());
        };
        let sent = match &*call.f {
            "ack" => session.ack(tag).await,
            _ => session.nack(tag).await,
        };
        match sent {
            Ok(()) => {
                self.keep(session);
                Outcome::Ok("sent".into())
            }
            Err(error) => broken(&error),
        }
    }
}

impl Shared {
    fn number(&self) -> u64 {
        self.next.fetch_add(1, Ordering::Relaxed)
    }

    fn idle(&self) -> MutexGuard<'_, BTreeMap<u64, Session>> {
        self.idle.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Performs the call. After an error the session is unusable.
    async fn perform(&self, session: &mut Session, call: &Call) -> Result<Outcome, Outcome> {
        let queue = call.key.as_ref().map(crate::template::plain).unwrap_or_default();
        let queue = format!("q{queue}");
        let unsent = |why: String| Outcome::Fail(format!("no-queue: {why}").into());
        if let Some(tag) = session.held {
            session.nack(tag).await.map_err(|error| unsent(error.to_string()))?;
        }
        let (declared, dead) = self.queues.declared(&queue);
        let declaring = async {
            if let Some(dead) = &dead {
                session.declare(dead).await?;
            }
            session.declare(&declared).await
        };
        match timeout(self.response_timeout, declaring).await {
            Ok(Ok(())) => {}
            Ok(Err(AmqpError::Closed(code))) => {
                if code == PRECONDITION_FAILED {
                    self.queues.refuse(&queue);
                }
                return Err(unsent(closed(code).to_string()));
            }
            Ok(Err(AmqpError::Broken(error))) => return Err(unsent(error.to_string())),
            Err(_) => return Err(unsent("no answer".to_owned())),
        }
        match &*call.f {
            "enqueue" => self.enqueue(session, &queue, &call.arg).await,
            "dequeue" => self.dequeue(session, &queue).await,
            "drain" => {
                // Dropping a session closes its connection.
                self.idle().retain(|_, other| other.held.is_none());
                self.drain(session, &queue, self.idle_timeout).await
            }
            "dead-letters" => match dead {
                Some(dead) => {
                    self.drain(session, &dead.name, DEAD_LETTER_IDLE_TIMEOUT.min(self.idle_timeout))
                        .await
                }
                None if self.queues.limited() => {
                    let why =
                        "the queue exists with other arguments: its dead letters are not read";
                    Ok(Outcome::Fail(why.into()))
                }
                None => Ok(Outcome::Ok(Value::List(Vec::new()))),
            },
            _ => Ok(Outcome::Fail("unsupported".into())),
        }
    }

    /// Waits no longer than the clients' `response-timeout`.
    async fn wait<T>(
        &self,
        work: impl Future<Output = Result<T, AmqpError>>,
    ) -> Result<Result<T, u16>, Outcome> {
        match timeout(self.response_timeout, work).await {
            Ok(Ok(answer)) => Ok(Ok(answer)),
            Ok(Err(AmqpError::Closed(code))) => Ok(Err(code)),
            Ok(Err(AmqpError::Broken(error))) => Err(broken(&error)),
            Err(_) => Err(Outcome::Info("no-answer".into())),
        }
    }

    async fn enqueue(
        &self,
        session: &mut Session,
        queue: &str,
        value: &Value,
    ) -> Result<Outcome, Outcome> {
        let body = json::to_string(value);
        match self.wait(session.publish(queue, body.as_bytes())).await? {
            Ok(Confirmation::DrainedMessages) => Ok(Outcome::Ok(Value::Nil)),
            Ok(Confirmation::Nacked) => Ok(Outcome::Info("nacked".into())),
            Ok(Confirmation::Returned) => Err(Outcome::Fail("unroutable".into())),
            Err(code) => Err(Outcome::Info(closed(code))),
        }
    }

    async fn get(&self, session: &mut Session, queue: &str) -> Result<Option<Message>, Outcome> {
        self.wait(session.get(queue)).await?.map_err(|code| match code {
            404 | 405 => Outcome::Fail(closed(code)),
            code => Outcome::Info(closed(code)),
        })
    }

    async fn dequeue(&self, session: &mut Session, queue: &str) -> Result<Outcome, Outcome> {
        let Some(message) = self.get(session, queue).await? else {
            return Ok(Outcome::Ok(Value::Nil));
        };
        let delivery = format!("{}/{}", session.number, message.tag);
        let value = value(&message)?;
        Ok(Outcome::Ok(Value::from_entries([("value", value), ("delivery", delivery.into())])))
    }

    /// Takes all messages until none has arrived for this long.
    async fn drain(
        &self,
        session: &mut Session,
        queue: &str,
        idle_timeout: Duration,
    ) -> Result<Outcome, Outcome> {
        let mut last = Instant::now();
        loop {
            // Only a response shows that the queue is empty: time also passes while danso stalls.
            let idle = last.elapsed();
            let Some(message) = self.get(session, queue).await? else {
                if idle >= idle_timeout {
                    return Ok(Outcome::Ok(self.taken.report(queue).into()));
                }
                sleep(POLL_INTERVAL).await;
                continue;
            };
            let value = value(&message)?;
            self.taken.add(queue, value.to_string(), message.redelivered, value);
            session.ack(message.tag).await.map_err(|error| broken(&error))?;
            last = Instant::now();
        }
    }
}

fn value(message: &Message) -> Result<Value, Outcome> {
    let text =
        std::str::from_utf8(&message.body).map_err(|_| broken(&protocol_error("no UTF-8")))?;
    json::from_str(text).map_err(|_| broken(&protocol_error("not a value that danso wrote")))
}

/// For fuzzing: the outcomes of some operations if the server sends this.
pub(crate) async fn replay(received: &[u8]) -> Vec<Outcome> {
    let amqp =
        Amqp::new(&Value::from_entries([]), &Settings::new()).expect("all keys are optional");
    let opened = Session::open(Socket::replay(received), amqp.shared.login.clone(), 0).await;
    let Ok(mut session) = opened else { return Vec::new() };
    let mut outcomes = Vec::new();
    for f in ["enqueue", "dequeue", "dequeue"] {
        let outcome = amqp.shared.perform(&mut session, &Call::new(f, 3).on(0)).await;
        outcomes.push(outcome.unwrap_or_else(|outcome| outcome));
    }
    outcomes
}

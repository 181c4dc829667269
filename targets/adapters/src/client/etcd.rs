//! Client `etcd`: the workload `watch`, over the JSON gateway of etcd 3.4 and later.
//!
//! The client `http` describes etcd's other workloads in the test file. It cannot describe this
//! one, whose streams stay open between operations. A client connects only to its own node, and
//! never resumes a watch on its own.
//!
//! | response | outcome |
//! | --- | --- |
//! | status 200 with a valid body | `ok` |
//! | `compact`: the revision is compacted, or in the future (`OUT_OF_RANGE`) | `fail`: it was rejected |
//! | `watch`: anything but the confirmation | `fail`: no stream is open |
//! | `poll`: the stream has ended, and all its responses have been returned | `fail` |
//! | no connection was established, or the argument is invalid | `fail`: nothing was sent |
//! | any other status, an invalid or too long body, a connection that breaks | `info` |

mod message;
mod stream;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use danso_engine::target::refusal;
use danso_engine::target::{Client, Fut};
use danso_vocab::codec::json;
use danso_vocab::error_code::ErrorCode;
use danso_vocab::{Call, Outcome, Value};
use reqwest::{Method, Response};
use schemars::JsonSchema;
use serde::Deserialize;

use self::message::{Keys, MAX_RESPONSE, bad_response};
use self::stream::Stream;
use super::{ClientKind, ClientProtocol};
use crate::cluster_view::ClusterView;
use crate::config;
use crate::tls::{Connector, Tls};
use crate::transport::{self, Transport};
use crate::{ConfigError, Settings, split_settings};

/// The registry's row.
pub(super) const KIND: ClientKind = ClientKind {
    name: "etcd",
    about: "etcd: watches and the changes that they report, over the JSON gateway",
    build: |table, settings| Ok(Arc::new(Etcd::new(table, settings)?)),
    schema: EtcdConfig::json_schema,
};

const OPS: [&str; 7] = ["put", "delete", "batch", "read", "compact", "watch", "poll"];

/// The gRPC status of a request for a revision that the node does not have.
const OUT_OF_RANGE: i64 = 11;

/// `[client]` of kind `etcd`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct EtcdConfig {
    /// The text before each key. No other key may begin with it.
    #[schemars(extend("default" = "watch/", "examples" = ["/test/"]))]
    prefix: Option<String>,
    /// Whether each new watch requests a progress notification. The gateway accepts no request on a
    /// stream after its first response.
    #[serde(default)]
    #[schemars(extend("default" = false, "examples" = [true]))]
    request_progress: bool,
    /// The port to connect to. The default is the first port of each node.
    #[schemars(extend("examples" = [2379]))]
    port: Option<u16>,
    /// `true` uses TLS and verifies the server with the root certificates of this machine. A table
    /// sets the details.
    #[serde(default)]
    #[schemars(extend("default" = false, "examples" = [true, { "ca": "ca.pem" }]))]
    tls: Tls,
}

struct Etcd {
    keys: Keys,
    request_progress: bool,
    port: Option<u16>,
    tls: Option<Connector>,
}

impl Etcd {
    fn new(table: &Value, settings: &Settings) -> Result<Etcd, ConfigError> {
        let table: EtcdConfig = config::parse(table)?;
        let keys = Keys::new(table.prefix.unwrap_or_else(|| "watch/".to_owned()));
        let empty = || ConfigError::new("the prefix is empty: write one, such as \"watch/\"");
        let keys = keys.ok_or_else(|| empty().at("prefix"))?;
        let tls = table.tls.connector(&split_settings(settings).0)?;
        Ok(Etcd { keys, request_progress: table.request_progress, port: table.port, tls })
    }
}

impl ClientProtocol for Etcd {
    fn supported_ops(&self) -> Option<Vec<String>> {
        Some(OPS.map(str::to_owned).to_vec())
    }

    fn client(&self, cluster: ClusterView) -> Box<dyn Client> {
        let address = cluster.hosts.get(cluster.home).map(|host| host.address(self.port));
        Box::new(Connection {
            http: Transport::new(&address.unwrap_or_default(), self.tls.as_ref()),
            keys: self.keys.clone(),
            request_progress: self.request_progress,
            watch: None,
        })
    }
}

struct Connection {
    http: Result<Transport, String>,
    keys: Keys,
    request_progress: bool,
    /// The open watch, and the number that the workload gave it.
    watch: Option<(Value, Stream)>,
}

impl Client for Connection {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async { self.perform(call).await.map_or_else(|outcome| outcome, Outcome::Ok) })
    }
}

impl Connection {
    async fn perform(&mut self, call: &Call) -> Result<Value, Outcome> {
        let invalid = || Outcome::Fail(format!("unsent: invalid argument {}", call.arg).into());
        let key = || call.key.as_ref().ok_or_else(|| Outcome::Fail("unsent: no key".into()));
        match &*call.f {
            "put" => {
                let response = self.call("kv/put", self.keys.put(key()?, &call.arg)).await?;
                message::revision(&response).map(Value::Int)
            }
            "delete" => {
                let request = format!("{{{}}}", self.keys.range(Some(key()?)));
                message::deletion(&self.call("kv/deleterange", request).await?)
            }
            "batch" => {
                let changes = call.arg.list().ok_or_else(invalid)?.iter().map(Value::pair);
                let changes = changes.collect::<Option<Vec<_>>>().ok_or_else(invalid)?;
                message::batch(&self.call("kv/txn", self.keys.batch(&changes)).await?, &changes)
            }
            "read" => {
                let request = format!("{{{}}}", self.keys.range(None));
                self.keys.values(&self.call("kv/range", request).await?)
            }
            "compact" => {
                let request = format!(r#"{{"revision":{}}}"#, call.arg.int().ok_or_else(invalid)?);
                self.call("kv/compaction", request).await.map(|_| Value::Nil)
            }
            "watch" => {
                self.watch = None;
                let id = call.arg.get("id").ok_or_else(invalid)?;
                let from = call.arg.get("from").and_then(Value::int);
                let (revision, stream) = match self.open(call.key.as_ref(), from).await {
                    Err(Outcome::Info(why)) => return Err(Outcome::Fail(why)),
                    opened => opened?,
                };
                self.watch = Some((id.clone(), stream));
                Ok(Value::Int(revision))
            }
            "poll" => {
                let wait = call.arg.get("wait-ms").and_then(Value::int).ok_or_else(invalid)?;
                let wait = Duration::from_millis(wait.try_into().map_err(|_| invalid())?);
                // If this operation is abandoned, so is the stream: it may have lost responses.
                let watch = self.watch.take().filter(|(id, _)| call.arg.get("id") == Some(id));
                let (id, mut stream) = watch.ok_or_else(|| Outcome::Fail("no-watch".into()))?;
                let responses = stream.poll(wait, &self.keys).await?;
                self.watch = Some((id, stream));
                Ok(Value::List(responses))
            }
            _ => Err(Outcome::Fail("unsupported".into())),
        }
    }

    /// Opens a watch of one key or of all; returns the revision of its confirmation.
    async fn open(&self, key: Option<&Value>, from: Option<i64>) -> Result<(i64, Stream), Outcome> {
        let mut requests = self.keys.watch(key, from);
        if self.request_progress {
            requests += "\n{\"progress_request\":{}}";
        }
        let response = self.post("watch", requests).await?;
        if response.status() != 200 {
            return Err(Outcome::Fail(format!("http-{}", response.status().as_u16()).into()));
        }
        Stream::open(response).await
    }

    async fn post(&self, path: &str, body: String) -> Result<Response, Outcome> {
        let unsent = |why: &str| Outcome::Fail(ErrorCode::NoConnection.with(why).into());
        let http = self.http.as_ref().map_err(|why| unsent(why))?;
        let request = http.request(Method::POST, &format!("/v3/{path}"));
        let request = request.map_err(|why| unsent(&why))?.body(body);
        request.send().await.map_err(|error| transport::outcome(&error))
    }

    /// Performs a request that has one response.
    async fn call(&self, path: &str, body: String) -> Result<Value, Outcome> {
        let response = self.post(path, body).await?;
        let status = response.status().as_u16();
        let body = transport::body(response, MAX_RESPONSE as u64).await;
        let body = body.map_err(|error| bad_response(&error.to_string()))?;
        match (status, json::from_str(&String::from_utf8_lossy(&body))) {
            (200, body) => body.map_err(|error| bad_response(&error.to_string())),
            (400, Ok(body)) if body.get("code") == Some(&Value::Int(OUT_OF_RANGE)) => {
                Err(refusal::refused("out-of-range"))
            }
            _ => Err(Outcome::Info(format!("http-{status}").into())),
        }
    }
}

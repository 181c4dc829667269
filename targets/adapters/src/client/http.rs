//! Client `http`: one request for each operation, or several steps, and the meaning of each status.
//!
//! | response | outcome of the step |
//! | --- | --- |
//! | a status listed under `ok` | `ok` with the result of its conversions for the body; `fail` if `expect` fails; `info` if the body is invalid |
//! | a status listed under `fail` | `fail`: the user asserts that nothing happened |
//! | any other status | `info` |
//! | no connection was established, or a value makes a path that cannot be sent unchanged | `fail`: nothing was sent |
//! | the login did not succeed | `fail`: nothing was sent |
//! | a connection that breaks, a response too long or too late | `info` |
//!
//! Each step of an operation with several steps ends like this; for the outcome of the whole see
//! `steps`. Transactions of micro-operations are described in `txn`.

mod cookies;
mod credentials;
mod endpoint;
#[cfg(test)]
mod header_tests;
mod login;
#[cfg(test)]
mod request_tests;
mod session;
#[cfg(test)]
mod session_tests;
mod step;
#[cfg(test)]
mod tests;
mod txn;
mod unexpected;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use danso_engine::target::{Client, Fut, Startup};
use danso_vocab::error_code::ErrorCode;
use danso_vocab::{Call, Outcome, Process, Value};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::Deserialize;

use self::cookies::COOKIE;
use self::endpoint::{Endpoint, Exchange};
use self::login::{LOGIN, Login};
use self::session::Session;
use self::step::{HttpStep, HttpStepConfig, headers};
use self::txn::HttpTxn;
use self::unexpected::Noted;
use super::steps::{self, Saved, StepTables};
use super::txn::{TXN, split, supported_ops};
use super::{ClientKind, ClientProtocol};
use crate::cluster_view::ClusterView;
use crate::config;
use crate::tls::{Connector, Tls};
use crate::transport::Transport;
use crate::{ConfigError, Settings, split_settings};

/// The registry's row.
pub(super) const KIND: ClientKind = ClientKind {
    name: "http",
    about: "HTTP/1.1: a request for each operation, a table of statuses",
    build: |table, settings| Ok(Arc::new(Http::new(table, settings)?)),
    schema: HttpConfig::json_schema,
};

/// The default maximum number of bytes of a response.
const DEFAULT_MAX_RESPONSE: u64 = 1 << 20;

/// `[client]` of kind `http`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct HttpConfig {
    /// Headers of all requests. Their values can contain placeholders.
    #[serde(default)]
    #[schemars(extend("examples" = [{ "Authorization": "Bearer {env:TOKEN}" }]))]
    headers: BTreeMap<String, String>,
    /// `true` keeps the cookies that each client receives, and sends them to all nodes. Requests can
    /// use the value of one as `{cookie:NAME}`.
    #[serde(default)]
    #[schemars(extend("examples" = [true]))]
    cookies: bool,
    /// The request or the steps with which each client logs in: before its first operation, and
    /// again when its session has ended.
    #[allow(dead_code, reason = "`StepTables` reads it")]
    #[serde(default)]
    #[schemars(schema_with = "login_schema", skip_serializing_if = "Option::is_none")]
    #[schemars(extend(
        "examples" = [{ "send": "POST /login {env:PASSWORD}", "save": { "token": "text" } }]
    ))]
    login: Option<serde::de::IgnoredAny>,
    /// The port to connect to. The default is the first port of each node.
    #[schemars(extend("examples" = [8080]))]
    port: Option<u16>,
    /// The maximum size of a response in bytes. An operation with a longer one is `info`.
    #[schemars(extend("default" = DEFAULT_MAX_RESPONSE, "examples" = [65536]))]
    max_response: Option<u64>,
    /// `true` uses TLS and verifies the server with the root certificates of this machine. A table
    /// sets the details.
    #[serde(default)]
    #[schemars(extend("default" = false, "examples" = [true, { "ca": "ca.pem" }]))]
    tls: Tls,
    /// The request for each operation of the workload, by its name.
    #[allow(dead_code, reason = "`steps::ops` reads it")]
    #[schemars(schema_with = "operations_schema")]
    #[schemars(extend(
        "examples" = [{ "read": { "send": "GET /kv/{key}", "ok": { "200": "int" } } }]
    ))]
    ops: BTreeMap<String, serde::de::IgnoredAny>,
}

fn operations_schema(generator: &mut SchemaGenerator) -> Schema {
    let forms = steps::schemas::<HttpStepConfig>(generator);
    let example = serde_json::json!({ "send": "POST /txn {value|json}", "ok": { "200": "json" } });
    super::txn::operations_schema::<txn::HttpTxnConfig>(forms, example, generator)
}

fn login_schema(generator: &mut SchemaGenerator) -> Schema {
    json_schema!({ "anyOf": steps::schemas::<HttpStepConfig>(generator) })
}

struct Http {
    shared: Arc<Shared>,
    port: Option<u16>,
    tls: Option<Connector>,
}

/// What all clients of a run share.
struct Shared {
    ops: BTreeMap<String, Vec<HttpStep>>,
    txn: Option<HttpTxn>,
    login: Option<Arc<Login>>,
    cookies: bool,
    max_response: u64,
    sessions: Mutex<BTreeMap<u32, Arc<Session>>>,
    noted: Noted,
}

impl Shared {
    /// The session of each worker.
    fn sessions(&self) -> MutexGuard<'_, BTreeMap<u32, Arc<Session>>> {
        self.sessions.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Http {
    fn new(client: &Value, settings: &Settings) -> Result<Http, ConfigError> {
        let (client, txn) = split(client);
        let table: HttpConfig = config::parse(&client)?;
        let login = client.get(LOGIN).map(StepTables::parse).transpose();
        let login = login.map_err(|error| error.at(LOGIN))?;
        let mut of_session: BTreeSet<_> = login.iter().flat_map(Login::names).collect();
        of_session.extend(table.cookies.then(|| COOKIE.to_owned()));
        let mut names = of_session.clone();
        // An error in the headers of all steps does not belong to a step.
        let mut wrong = None;
        let ops = steps::ops(&client, |step: &HttpStepConfig, saved| {
            names.extend(saved.iter().cloned());
            let common = headers(&table.headers, &names);
            let common = common.inspect_err(|error| wrong = Some(error.clone()))?;
            HttpStep::new(step, common, &names)
        });
        let ops = ops.map_err(|error| wrong.unwrap_or(error))?;
        let txn = txn.map(|txn| {
            let common = headers(&table.headers, &of_session)?;
            HttpTxn::new(&txn, &common, &of_session).map_err(|error| error.at(TXN).at("ops"))
        });
        let login = login.map(|login| Login::new(&login, &table.headers, &of_session, &names));
        let shared = Shared {
            ops,
            txn: txn.transpose()?,
            login: login.transpose()?.map(Arc::new),
            cookies: table.cookies,
            max_response: table.max_response.unwrap_or(DEFAULT_MAX_RESPONSE),
            sessions: Mutex::default(),
            noted: Noted::default(),
        };
        let tls = table.tls.connector(&split_settings(settings).0)?;
        Ok(Http { shared: Arc::new(shared), port: table.port, tls })
    }

    fn connect(&self, cluster: &ClusterView, saved: &Saved) -> Result<Connection, String> {
        let session = match &saved.worker {
            Some(worker) => self.shared.sessions().entry(worker.index).or_default().clone(),
            None => Arc::default(),
        };
        let home = |cluster: &ClusterView| -> Result<_, String> {
            let host = cluster.hosts.get(cluster.home).ok_or("the client has no node")?;
            Ok(Arc::new(Endpoint {
                http: Transport::new(&host.address(self.port), self.tls.as_ref())?,
                node: host.id,
                shared: self.shared.clone(),
                session: session.clone(),
                worker: saved.worker.clone(),
            }))
        };
        let endpoint = home(cluster)?;
        let login_at = match &saved.login_at {
            Some(cluster) if self.shared.login.is_some() => home(cluster)?,
            _ => endpoint.clone(),
        };
        Ok(Connection { endpoint, login_at, process: cluster.process, saved: saved.clone() })
    }
}

impl ClientProtocol for Http {
    fn supported_ops(&self) -> Option<Vec<String>> {
        let txn = self.shared.txn.iter().flat_map(|_| supported_ops(txn::ENTRIES.iter()));
        Some(self.shared.ops.keys().cloned().chain(txn).collect())
    }

    fn client(&self, cluster: ClusterView) -> Box<dyn Client> {
        self.client_sharing(cluster, &Saved::for_process())
    }

    fn client_sharing(&self, cluster: ClusterView, saved: &Saved) -> Box<dyn Client> {
        Box::new(HttpClient(self.connect(&cluster, saved)))
    }
}

struct Connection {
    endpoint: Arc<Endpoint>,
    /// Where it logs in.
    login_at: Arc<Endpoint>,
    process: Process,
    saved: Saved,
}

impl Connection {
    async fn perform(&self, call: &Call) -> Outcome {
        let (endpoint, process, saved) = (&*self.endpoint, self.process, &self.saved);
        let exchange = Exchange { endpoint, call, process, saved, lists: &[], is_login: false };
        if let Some(txn) = endpoint.shared.txn.as_ref().filter(|_| call.f == TXN) {
            return txn.run(exchange).await.map_or_else(|outcome| outcome, Outcome::Ok);
        }
        let Some(steps) = endpoint.shared.ops.get(&*call.f) else {
            return Outcome::Fail("unsupported".into());
        };
        let (mut begun, mut result) = (false, Value::Nil);
        for step in steps {
            match exchange.perform(step).await {
                Ok(value) => result = value,
                Err(outcome) => return steps::operation_outcome(outcome, begun, step.effect),
            }
            begun |= step.effect;
        }
        Outcome::Ok(result)
    }
}

/// A connection, or why there can be none.
struct HttpClient(Result<Connection, String>);

impl Client for HttpClient {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async {
            match &self.0 {
                Ok(it) => login::before(&it.login_at, it.perform(call)).await,
                Err(why) => Outcome::Fail(ErrorCode::NoConnection.with(why).into()),
            }
        })
    }

    fn startup(&mut self) -> Option<Startup> {
        login::start(&self.0.as_ref().ok()?.login_at)
    }
}

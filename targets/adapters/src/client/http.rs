//! Client `http`: one request for each operation, or several steps, and the meaning of each status.
//!
//! | response | outcome of the step |
//! | --- | --- |
//! | a status listed under `ok` | `ok` with the result of its steps for the body; `fail` if `expect` fails; `info` if the body is invalid |
//! | a status listed under `fail` | `fail`: the user asserts that nothing happened |
//! | any other status | `info` |
//! | no connection was established, or a value makes a path that cannot be sent unchanged | `fail`: nothing was sent |
//! | a connection that breaks, a response too long or too late | `info` |
//!
//! Each step of an operation with several steps ends like this; for the outcome of the whole see
//! `steps`. Transactions of micro-operations are described in `txn`.

#[cfg(test)]
mod header_tests;
#[cfg(test)]
mod request_tests;
mod step;
#[cfg(test)]
mod tests;
mod txn;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use danso_engine::target::{Client, Fut};
use danso_vocab::stored::ErrorCode;
use danso_vocab::{Call, Outcome, Value};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;

use self::step::{HttpStep, HttpStepConfig, headers};
use self::txn::HttpTxn;
use super::steps::{self, Saved};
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

struct Http {
    ops: Arc<BTreeMap<String, Vec<HttpStep>>>,
    txn: Option<Arc<HttpTxn>>,
    port: Option<u16>,
    max_response: u64,
    tls: Option<Connector>,
}

impl Http {
    fn new(client: &Value, settings: &Settings) -> Result<Http, ConfigError> {
        let (client, txn) = split(client);
        let table: HttpConfig = config::parse(&client)?;
        // An error in the headers of all steps does not belong to a step.
        let mut wrong = None;
        let ops = steps::ops(&client, |step: &HttpStepConfig, saved| {
            let common = headers(&table.headers, saved);
            let common = common.inspect_err(|error| wrong = Some(error.clone()))?;
            HttpStep::new(step, common, saved)
        });
        let ops = ops.map_err(|error| wrong.unwrap_or(error))?;
        let txn = txn.map(|txn| {
            let common = headers(&table.headers, &BTreeSet::new())?;
            HttpTxn::new(&txn, &common).map_err(|error| error.at(TXN).at("ops"))
        });
        let txn = txn.transpose()?.map(Arc::new);
        let max_response = table.max_response.unwrap_or(DEFAULT_MAX_RESPONSE);
        let tls = table.tls.connector(&split_settings(settings).0)?;
        Ok(Http { ops: Arc::new(ops), txn, port: table.port, max_response, tls })
    }
}

impl ClientProtocol for Http {
    fn supported_ops(&self) -> Option<Vec<String>> {
        let txn = self.txn.iter().flat_map(|_| supported_ops(txn::ENTRIES.iter()));
        Some(self.ops.keys().cloned().chain(txn).collect())
    }

    fn client(&self, cluster: ClusterView) -> Box<dyn Client> {
        self.client_sharing(cluster, &Saved::default())
    }

    fn client_sharing(&self, cluster: ClusterView, saved: &Saved) -> Box<dyn Client> {
        let address = cluster.hosts.get(cluster.home).map(|host| host.address(self.port));
        let http = Transport::new(&address.unwrap_or_default(), self.tls.as_ref());
        let (ops, txn, max_response) = (self.ops.clone(), self.txn.clone(), self.max_response);
        Box::new(Connection { http, cluster, ops, txn, max_response, saved: saved.clone() })
    }
}

struct Connection {
    http: Result<Transport, String>,
    cluster: ClusterView,
    ops: Arc<BTreeMap<String, Vec<HttpStep>>>,
    txn: Option<Arc<HttpTxn>>,
    max_response: u64,
    saved: Saved,
}

impl Client for Connection {
    fn invoke<'a>(&'a mut self, call: &'a Call) -> Fut<'a, Outcome> {
        Box::pin(async {
            let http = match &self.http {
                Ok(http) => http,
                Err(why) => return Outcome::Fail(ErrorCode::NoConnection.with(why).into()),
            };
            let (process, limit) = (self.cluster.process, self.max_response);
            if let Some(txn) = self.txn.as_ref().filter(|_| call.f == TXN) {
                let run = txn.run(call, process, http, limit).await;
                return run.map_or_else(|outcome| outcome, Outcome::Ok);
            }
            let Some(steps) = self.ops.get(&*call.f) else {
                return Outcome::Fail("unsupported".into());
            };
            let (mut begun, mut result) = (false, Value::Nil);
            for step in steps {
                let sent = match step.request(http, &|name| self.saved.value(name, call, process)) {
                    Ok(request) => step.send(request, limit, &mut self.saved, call, process).await,
                    Err(why) => Err(Outcome::Fail(why.into())),
                };
                match sent {
                    Ok(value) => result = value,
                    Err(outcome) => return steps::operation_outcome(outcome, begun, step.effect),
                }
                begun |= step.effect;
            }
            Outcome::Ok(result)
        })
    }
}

//! The shared parts of clients for SQL databases: `[client]` of kind `postgres` and `mysql`.
//!
//! ```toml
//! [client]
//! kind = "postgres"
//! user = "postgres"
//! isolation = "serializable"
//! init = ["CREATE TABLE IF NOT EXISTS kv (k text PRIMARY KEY, v bigint)"]
//! [client.ops]
//! read = { send = "SELECT v FROM kv WHERE k = {key}", ok = "int" }
//! cas  = { send = "UPDATE kv SET v = {new} WHERE k = {key} AND v = {old}", ok = "affected | expect 1 | nil" }
//! ```
//!
//! `send` is one statement, which commits on its own, or a list: one transaction, which danso
//! begins and commits. `steps` is a transaction, too; each step may `save` values it read under a
//! name, and end the transaction by an `expect` in its `ok`. `[client.ops.txn]` has a statement for
//! each kind of micro-operation of a transaction. Names are bound as parameters, never
//! inserted into the text. The first client that connects runs `init`, once.
//!
//! | module | content |
//! | --- | --- |
//! | `session` | the interface of a database: statements and their errors |
//! | `statement` | SQL with parameters, and the meaning of its results |
//! | `transaction` | the statements of a transaction, also of one that consists of micro-operations |
//! | `login` | the choice of the node, and the settings and tables that a session starts with |
//! | `rows` | single queries, for checks |
//! | `worker` | a client, and the outcomes of its operations |
//!
//! The definite errors of each database are in a table in its own module.

#[cfg(test)]
mod fake;
mod login;
#[cfg(test)]
#[cfg(all(feature = "mysql", feature = "postgres"))]
mod outcomes;
mod rows;
mod session;
#[cfg(test)]
#[cfg(all(feature = "mysql", feature = "postgres"))]
mod stand_in;
mod statement;
mod transaction;
mod worker;

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use danso_engine::target::Client;
use danso_vocab::Value;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;

use self::login::Shared;
pub(super) use self::rows::row_source;
pub(super) use self::session::{Database, Login, Session, SqlError, SqlResponse};
use self::statement::{Routing, SqlOp, SqlOpConfig};
use self::transaction::SqlTxn;
use self::worker::Worker;
use super::{ClientProtocol, txn};
use crate::cluster_view::ClusterView;
use crate::config;
use crate::secret::Secret;
use crate::tls::Tls;
use crate::{ConfigError, Settings, split_settings};

/// The default maximum number of bytes of a response.
const DEFAULT_MAX_RESPONSE: u64 = 1 << 24;

/// `[client]` of kinds `postgres` and `mysql`.
#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct SqlConfig {
    /// The user that logs in.
    #[schemars(extend("examples" = ["danso"]))]
    user: Secret,
    /// The password of the user. `{env:NAME}` reads it from the environment.
    #[schemars(extend("examples" = ["{env:DB_PASSWORD}"]))]
    password: Option<Secret>,
    /// The database to use. With PostgreSQL the default is the name of the user.
    #[schemars(extend("examples" = ["test"]))]
    database: Option<Secret>,
    /// `true` uses TLS and verifies the server with the root certificates of this machine. A table
    /// sets the details.
    #[serde(default)]
    #[schemars(extend("default" = false, "examples" = [true, { "ca": "ca.pem" }]))]
    tls: Tls,
    /// The port to connect to. The default is the first port of each node.
    #[schemars(extend("examples" = [5432]))]
    port: Option<u16>,
    /// The node that receives operations: the client's own (`home`), or the first one that accepts
    /// writes (`primary`).
    #[serde(default)]
    #[schemars(extend("default" = "home", "examples" = ["primary"]))]
    to: Routing,
    /// The isolation level of all transactions. The default is the server's.
    #[schemars(extend("examples" = ["serializable"]))]
    isolation: Option<Isolation>,
    /// Statements that the first client runs once, before any operation.
    #[serde(default)]
    #[schemars(extend(
        "examples" = [["CREATE TABLE IF NOT EXISTS kv (k bigint PRIMARY KEY, v bigint)"]]
    ))]
    init: Vec<String>,
    /// The maximum size of a response in bytes. An operation with a longer one is `info`.
    #[schemars(extend("default" = DEFAULT_MAX_RESPONSE, "examples" = [65536]))]
    max_response: Option<u64>,
    /// More error codes that guarantee that nothing happened. The word `mismatch` asserts the same
    /// of a single statement whose `expect` fails.
    #[serde(default)]
    #[schemars(extend("examples" = [["1062"]]))]
    fail: Vec<String>,
    /// The SQL for each operation of the workload, by its name.
    #[schemars(schema_with = "operations_schema")]
    #[schemars(extend(
        "examples" = [{ "read": { "send": "SELECT v FROM kv WHERE k = {key}", "ok": "int" } }]
    ))]
    ops: BTreeMap<String, SqlOpConfig>,
}

fn operations_schema(generator: &mut SchemaGenerator) -> Schema {
    let forms = vec![generator.subschema_for::<SqlOpConfig>()];
    let example = serde_json::json!({ "read": { "send": "SELECT v FROM kv WHERE k = {key}" } });
    super::txn::operations_schema::<transaction::SqlTxnConfig>(forms, example, generator)
}

/// The isolation level of all transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, JsonSchema)]
#[schemars(inline)]
enum Isolation {
    #[serde(rename = "read uncommitted")]
    ReadUncommitted,
    #[serde(rename = "read committed")]
    ReadCommitted,
    #[serde(rename = "repeatable read")]
    RepeatableRead,
    #[serde(rename = "serializable")]
    Serializable,
}

impl Isolation {
    /// The isolation level in the notation of a server, as in `read committed` or
    /// `REPEATABLE-READ`.
    fn parse(name: &str) -> Option<Isolation> {
        let levels = [
            Isolation::ReadUncommitted,
            Isolation::ReadCommitted,
            Isolation::RepeatableRead,
            Isolation::Serializable,
        ];
        let name = name.to_ascii_uppercase().replace('-', " ");
        levels.into_iter().find(|level| level.sql() == name)
    }

    fn sql(self) -> &'static str {
        match self {
            Isolation::ReadUncommitted => "READ UNCOMMITTED",
            Isolation::ReadCommitted => "READ COMMITTED",
            Isolation::RepeatableRead => "REPEATABLE READ",
            Isolation::Serializable => "SERIALIZABLE",
        }
    }
}

/// The protocol of `[client]`.
pub(super) fn protocol<D: Database>(
    table: &Value,
    settings: &Settings,
) -> Result<Arc<dyn ClientProtocol>, ConfigError> {
    let (table, micro) = txn::split(table);
    let table: SqlConfig = config::parse(&table)?;
    let mut ops = BTreeMap::new();
    for (f, op) in &table.ops {
        ops.insert(f.clone(), SqlOp::new::<D>(op).map_err(|m| m.at(f).at("ops"))?);
    }
    let micro = micro.as_ref().map(SqlTxn::new::<D>).transpose();
    let micro = micro.map_err(|error| error.at(txn::TXN).at("ops"))?;
    let database = D::new(Login {
        user: table.user,
        password: table.password,
        database: table.database,
        tls: table.tls.connector(&split_settings(settings).0)?,
        max_response: table.max_response.unwrap_or(DEFAULT_MAX_RESPONSE),
    });
    Ok(Arc::new(Sql(Arc::new(Shared {
        database,
        ops,
        txn: micro,
        port: table.port,
        to: table.to,
        isolation: table.isolation.map_or_else(OnceLock::new, OnceLock::from),
        fail: table.fail,
        init: table.init,
        begun: tokio::sync::Mutex::default(),
        logged: std::sync::Mutex::default(),
    }))))
}

struct Sql<D>(Arc<Shared<D>>);

impl<D: Database> ClientProtocol for Sql<D> {
    fn supported_ops(&self) -> Option<Vec<String>> {
        let txn = self.0.txn.iter().flat_map(SqlTxn::supported_ops);
        Some(self.0.ops.keys().cloned().chain(txn).collect())
    }

    fn client(&self, cluster: ClusterView) -> Box<dyn Client> {
        Box::new(Worker::new(self.0.clone(), cluster))
    }
}

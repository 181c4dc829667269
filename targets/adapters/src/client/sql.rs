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
//! | `keyword` | the kind of a statement |
//! | `writes` | whether a single statement may have changed something |
//! | `entry` | the choice of the node, and the settings and tables that a session starts with |
//! | `worker` | a client, and the outcomes of its operations |
//!
//! The definite errors of each database are in a table in its own module.

mod entry;
#[cfg(test)]
mod fake;
pub(super) mod keyword;
#[cfg(test)]
#[cfg(all(feature = "mysql", feature = "postgres"))]
mod outcomes;
mod session;
#[cfg(test)]
#[cfg(all(feature = "mysql", feature = "postgres"))]
mod stand_in;
mod statement;
mod transaction;
mod worker;
mod writes;

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use danso_engine::target::Client;
use danso_vocab::Value;
use serde::Deserialize;

use self::entry::{Shared, To};
pub(super) use self::session::{Database, Login, Session, Trouble};
pub(super) use self::statement::Answer;
use self::statement::{Op, OpTable};
use self::transaction::Txn;
use self::worker::Worker;
use super::{ClientProtocol, txn};
use crate::mistake::read;
use crate::place::Place;
use crate::secret::Secret;
use crate::tls::Tls;
use crate::{Mistake, Settings, own};

/// The default maximum number of bytes of a response.
const ANSWER: u64 = 1 << 24;

/// `[client]`.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Table {
    user: Secret,
    password: Option<Secret>,
    database: Option<Secret>,
    #[serde(default)]
    tls: Tls,
    port: Option<u16>,
    #[serde(default)]
    to: To,
    isolation: Option<Isolation>,
    #[serde(default)]
    init: Vec<String>,
    max_response: Option<u64>,
    #[serde(default)]
    fail: Vec<String>,
    ops: BTreeMap<String, OpTable>,
}

/// The isolation level of all transactions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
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

/// The dialect of `[client]`.
pub(super) fn dialect<D: Database>(
    table: &Value,
    settings: &Settings,
) -> Result<Arc<dyn ClientProtocol>, Mistake> {
    let (table, micro) = txn::split(table);
    let table: Table = read(&table)?;
    let mut ops = BTreeMap::new();
    for (f, op) in &table.ops {
        ops.insert(f.clone(), Op::new::<D>(op).map_err(|m| m.at(f).at("ops"))?);
    }
    let micro = micro.as_ref().map(Txn::new::<D>).transpose();
    let micro = micro.map_err(|mistake| mistake.at(txn::TXN).at("ops"))?;
    let database = D::new(Login {
        user: table.user,
        password: table.password,
        database: table.database,
        tls: table.tls.connector(&own(settings).0)?,
        most: table.max_response.unwrap_or(ANSWER),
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
    fn speaks(&self) -> Option<Vec<String>> {
        let txn = self.0.txn.iter().flat_map(Txn::speaks);
        Some(self.0.ops.keys().cloned().chain(txn).collect())
    }

    fn client(&self, place: Place) -> Box<dyn Client> {
        Box::new(Worker::new(self.0.clone(), place))
    }
}

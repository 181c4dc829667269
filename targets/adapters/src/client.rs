//! The client protocols: `[client]`.
//!
//! To add one: a file here with its [`ClientKind`], a line in [`CLIENTS`], a table of its outcomes in its
//! own documentation.
//!
//! | feature of an application's client | where |
//! | --- | --- |
//! | a Python class | `python.rs` embeds `_client.py` of the Python module. Before the load, `Client::prepare` compares the class with the calls of the workload; `Client::continue_as` keeps it after an `info` |
//! | choosing the next operation | `command/choice.rs` waits for the answer to `Client::choose` |
//! | cookies and logins | `http/session.rs`, for each worker |
//! | the `[client]` of a bundled target | `bundled.rs` of this crate |
//!
//! A wrapper of a `Client` must forward `prepare`, `continue_as`, `end_shared_program` and `choose`.

mod addresses;
pub(crate) mod amqp;
pub(crate) mod command;
mod drain;
mod etcd;
mod http;
#[cfg(feature = "mysql")]
pub(crate) mod mysql;
pub(crate) mod nats;
pub(crate) mod op;
#[cfg(feature = "postgres")]
mod postgres;
mod python;
pub(crate) mod query;
#[cfg(feature = "redis")]
pub(crate) mod redis;
mod router;
pub(crate) mod routes;
mod rust;
mod shell;
mod socket;
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub(crate) mod sql;
mod steps;
pub(crate) mod tcp_line;
mod txn;
pub(crate) mod zookeeper;

use std::sync::Arc;

use danso_engine::target::Client;
use danso_engine::target::script::CommandTemplate;
use danso_vocab::{Call, Value};
use schemars::{Schema, SchemaGenerator};

pub use self::routes::check_role;
use self::steps::Saved;
use crate::cluster_view::ClusterView;
use crate::config::no_such;
use crate::template::plain;
use crate::{ConfigError, Settings};

/// A protocol.
#[derive(Clone, Copy, Debug)]
pub struct ClientKind {
    /// Its name, as in `kind = "http"`.
    pub name: &'static str,
    /// A description in one line.
    pub about: &'static str,
    /// Makes it from `[client]` without `kind` and `role`. The other settings are the target's.
    build: Build,
    /// The JSON Schema of these keys.
    pub(crate) schema: fn(&mut SchemaGenerator) -> Schema,
}

type Build = fn(&Value, &Settings) -> Result<Arc<dyn ClientProtocol>, ConfigError>;

/// All protocols.
pub const CLIENTS: &[ClientKind] = &[
    // Generic protocols.
    http::KIND,
    command::KIND,
    tcp_line::KIND,
    shell::KIND,
    python::KIND,
    rust::KIND,
    // Protocols of one system each.
    amqp::KIND,
    etcd::KIND,
    nats::KIND,
    #[cfg(feature = "redis")]
    redis::KIND,
    #[cfg(feature = "postgres")]
    postgres::KIND,
    #[cfg(feature = "mysql")]
    mysql::KIND,
    zookeeper::KIND,
];

/// The kind of database of this name.
pub(crate) fn find_database(name: &str) -> Option<&'static query::DatabaseKind> {
    const KINDS: &[query::DatabaseKind] = &[
        #[cfg(feature = "postgres")]
        postgres::DATABASE,
        #[cfg(feature = "mysql")]
        mysql::DATABASE,
    ];
    KINDS.iter().find(|kind| kind.name == name)
}

/// The client that is not defined here, but supplied in Rust.
pub const RUST: &str = "rust";

/// The client that is a Python class.
pub const PYTHON: &str = "python";

/// The entries of `[client.ops.txn]` that a transaction needs.
pub fn entries(txn: &Call) -> Vec<String> {
    txn::calls(txn).unwrap_or_default().into_iter().map(|mop| mop.f.into_owned()).collect()
}

/// The requests to a system, as `[client]` describes them.
pub(crate) trait ClientProtocol: Send + Sync {
    /// The operations it supports; `None` if only the program that answers knows.
    fn supported_ops(&self) -> Option<Vec<String>>;

    /// Fails if this machine lacks something it needs: one line, with the fix.
    fn fits(&self) -> Result<(), String> {
        Ok(())
    }

    /// Whether its clients are the user's own code.
    fn is_program(&self) -> bool {
        false
    }

    /// The commands that it runs.
    fn command_templates(&self) -> Vec<CommandTemplate> {
        Vec::new()
    }

    /// A client. Cheap and without I/O: a connection is opened at the first call.
    fn client(&self, cluster: ClusterView) -> Box<dyn Client>;

    /// A client that shares what its steps save with the other clients of its process.
    fn client_sharing(&self, cluster: ClusterView, saved: &Saved) -> Box<dyn Client> {
        let _ = saved;
        self.client(cluster)
    }
}

/// The protocol of `[client]`, and the role whose nodes receive its requests, if it is limited to
/// one.
pub(crate) fn build(
    settings: &Settings,
) -> Result<(Arc<dyn ClientProtocol>, Option<String>), ConfigError> {
    let Some(table) = settings.get("client").and_then(Value::map) else {
        let why =
            format!("[client] is missing: it describes the protocol; kind is one of {}", kinds());
        return Err(ConfigError::new(why));
    };
    let mut table = table.clone();
    let role = routes::take_role(&mut table).map_err(|error| error.at("client"))?;
    let protocol = routes::build(table, settings).map_err(|error| error.at("client"))?;
    Ok((protocol, role))
}

/// The names of all protocols, for messages.
fn kinds() -> String {
    CLIENTS.iter().map(|kind| kind.name).collect::<Vec<_>>().join(", ")
}

/// Removes `kind` from the table of a client, and returns the protocol that it names.
fn take_kind(table: &mut Settings) -> Result<&'static ClientKind, ConfigError> {
    let wrong = |why: String| ConfigError::new(why).at("kind");
    let kind = table.remove("kind");
    let kind = kind.ok_or_else(|| wrong(format!("kind is missing: one of {}", kinds())))?;
    CLIENTS.iter().find(|known| kind.str() == Some(known.name)).ok_or_else(|| {
        let known: Vec<_> = CLIENTS.iter().map(|known| known.name).collect();
        wrong(no_such("client", &plain(&kind), &known))
    })
}

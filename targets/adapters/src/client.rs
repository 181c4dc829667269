//! The client protocols: `[client]`.
//!
//! To add one: a file here with its [`ClientKind`], a line in [`CLIENTS`], a table of its outcomes in its
//! own documentation.

pub(crate) mod amqp;
pub(crate) mod command;
mod drain;
mod http;
#[cfg(feature = "mysql")]
pub(crate) mod mysql;
pub(crate) mod nats;
mod op;
#[cfg(feature = "postgres")]
mod postgres;
#[cfg(feature = "redis")]
pub(crate) mod redis;
mod rust;
mod socket;
#[cfg(any(feature = "mysql", feature = "postgres"))]
pub(crate) mod sql;
mod steps;
pub(crate) mod tcp_line;
mod txn;
pub(crate) mod zookeeper;

use std::sync::Arc;

use danso_engine::target::Client;
use danso_vocab::{Call, Value};
use schemars::{Schema, SchemaGenerator};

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
    rust::KIND,
    // Protocols of one system each.
    amqp::KIND,
    nats::KIND,
    #[cfg(feature = "redis")]
    redis::KIND,
    #[cfg(feature = "postgres")]
    postgres::KIND,
    #[cfg(feature = "mysql")]
    mysql::KIND,
    zookeeper::KIND,
];

/// The client that is not defined here, but supplied in Rust.
pub const RUST: &str = "rust";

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

    /// A client. Cheap and without I/O: a connection is opened at the first call.
    fn client(&self, cluster: ClusterView) -> Box<dyn Client>;
}

/// The protocol of `[client]`, and the role whose nodes receive its requests, if it is limited to
/// one.
pub(crate) fn build(
    settings: &Settings,
) -> Result<(Arc<dyn ClientProtocol>, Option<String>), ConfigError> {
    let known =
        || CLIENTS.iter().map(|client_kind| client_kind.name).collect::<Vec<_>>().join(", ");
    let Some(table) = settings.get("client").and_then(Value::map) else {
        let why =
            format!("[client] is missing: it describes the protocol; kind is one of {}", known());
        return Err(ConfigError::new(why));
    };
    let mut table = table.clone();
    let (kind, role) = (table.remove("kind"), table.remove("role"));
    let unknown = |kind: &Value| {
        let known: Vec<_> = CLIENTS.iter().map(|client_kind| client_kind.name).collect();
        no_such("client", &plain(kind), &known)
    };
    let of = |why: String, at: &str| ConfigError::new(why).at(at).at("client");
    let kind = kind.ok_or_else(|| of(format!("kind is missing: one of {}", known()), "kind"))?;
    let client_kind = CLIENTS
        .iter()
        .find(|client_kind| kind.str() == Some(client_kind.name))
        .ok_or_else(|| of(unknown(&kind), "kind"))?;
    let role = match role {
        None => None,
        Some(Value::Str(role)) => Some(role),
        Some(other) => return Err(of(format!("{other} is not a role's name"), "role")),
    };
    let protocol = (client_kind.build)(&Value::Map(table), settings).map_err(|m| m.at("client"))?;
    Ok((protocol, role))
}

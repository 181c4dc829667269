//! External systems: described in a test file, and started and accessed through their own
//! protocols. They are not modified.
//!
//! | module | content |
//! | --- | --- |
//! | [`KINDS`] | kinds of targets a test file can describe: `[target]` |
//! | [`compose`] | Compose files, translated into the kind `process` |
//! | [`client`] | client protocols: `[client]` |
//! | [`check`] | commands and queries that run after healing: `[[check]]` |
//! | [`actions`] | administrative actions: `[actions]` |
//! | `config`, [`schema`] | how keys are read, and their JSON Schema |
//! | `ignored` | warnings about keys that cannot apply |
//! | `names`, [`placeholder`] | the values of placeholders, such as `{ip}` and those of `[settings]` |
//! | `pipeline` | `json \| at /value \| int`: the meaning of a response |
//! | `tls`, `secret` | how connections are secured, `{env:PASSWORD}`: what plans do not contain |
//! | `transport` | HTTP over either |
//! | `probe` | `GET …`, `tcp …`, `log …`, `run …`: checks of a node |
//!
//! The whole description of a system in a test file is in the plan, as options of the target:
//! `client` is its `[client]`, `dir` the folder of the file. A [`ConfigError`] names the setting it
//! belongs to.

pub mod actions;
pub mod bundled;
pub mod check;
pub mod client;
mod cluster_view;
pub mod compose;
mod config;
mod connect;
mod external;
#[doc(hidden)]
pub mod fuzz;
mod ignored;
mod keyspace;
mod kubernetes;
mod maelstrom;
mod names;
mod pipeline;
pub mod placeholder;
mod probe;
mod process;
mod program;
pub mod python;
pub mod schema;
mod secret;
mod setting;
mod ssh;
#[cfg(test)]
mod test_helpers;
#[cfg(test)]
mod tests;
mod tls;
mod transport;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use danso_engine::target::RunNode;
use danso_engine::target::parts::TargetParts;
use danso_engine::target::template;
use danso_vocab::Value;
use schemars::{Schema, SchemaGenerator};

pub use self::config::ConfigError;
pub use self::kubernetes::clean as clean_cluster;
pub use self::maelstrom::availability;
pub use self::ssh::{clean as clean_hosts, disconnect as disconnect_hosts};

/// A kind of target that a test file can describe.
#[derive(Clone, Copy, Debug)]
pub struct TargetKind {
    /// Its name, as in `kind = "process"`.
    pub name: &'static str,
    /// A description in one line.
    pub about: &'static str,
    /// Its default network.
    pub network: &'static str,
    /// Creates the target from its settings and the requested number of nodes.
    pub build: fn(&Settings, Option<u16>) -> Result<DeclaredTarget, ConfigError>,
    /// The JSON Schema of its keys, without `kind` and `nodes`.
    schema: fn(&mut SchemaGenerator) -> Schema,
}

/// The description of a system in a test file: `[target]` without `kind` and `nodes`, and beside it
/// `client` and `dir`.
pub type Settings = BTreeMap<String, Value>;

/// The setting with the seeds of all nodes, which are added when a plan is run.
pub const SEEDS: &str = "node seeds";

/// The setting with the tables `[actions.NAME]`.
pub const ACTIONS: &str = "actions";

/// A target as described.
#[derive(Clone)]
pub struct DeclaredTarget {
    /// The recipe.
    pub target: Arc<TargetParts>,
    /// How many nodes it has.
    pub nodes: u16,
    /// The operations its client supports; `None` if only the client program knows them.
    pub supported_ops: Option<Vec<String>>,
}

/// The folder of the test file, and the settings of `[target]` itself.
fn split_settings(settings: &Settings) -> (PathBuf, Value) {
    let mut own = settings.clone();
    own.remove("client");
    own.remove(ACTIONS);
    own.remove(SEEDS);
    let dir = own.remove("dir");
    let dir = dir.as_ref().and_then(Value::str).unwrap_or(".").into();
    (dir, Value::Map(own))
}

/// All kinds.
pub const KINDS: &[TargetKind] =
    &[process::KIND, compose::KIND, external::KIND, ssh::KIND, kubernetes::KIND, maelstrom::KIND];

/// The kind of this name.
pub fn find(name: &str) -> Option<&'static TargetKind> {
    KINDS.iter().find(|kind| kind.name == name)
}

/// Why the remains of a dead run cannot be removed.
#[derive(Debug, thiserror::Error)]
pub enum CleanupError {
    /// The entry of its undo log is incomplete: the reason.
    #[error("invalid undo log: {0}")]
    InvalidLog(String),
    /// A host or cluster cannot be reached, or rejects the removal: the reason.
    #[error("{0}")]
    Failed(String),
}

/// A parameter and its value.
pub type Param = (&'static str, fn() -> Value);

/// An alias that a kind of target has for a workload.
#[derive(Clone, Copy, Debug)]
pub struct WorkloadAlias {
    /// The alias.
    pub name: &'static str,
    /// The name of the workload.
    pub workload: &'static str,
    /// Fixed parameters.
    pub params: &'static [Param],
}

/// The workloads for which targets of this kind have names of their own; none if the test file
/// describes clients. The target receives the name in the setting `workload`.
pub fn workload_aliases(kind: &str) -> &'static [WorkloadAlias] {
    if kind == maelstrom::KIND.name { maelstrom::WORKLOADS } else { &[] }
}

/// Stand-ins for nodes of external systems: `danso node NAME`.
pub const NODES: &[(&str, RunNode)] = &[(maelstrom::KIND.name, maelstrom::node::run)];

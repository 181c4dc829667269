//! `raft-kv`: registers by key, replicated by [Raft](crate::raft), over HTTP and JSON.
//!
//! | file | what it is |
//! | --- | --- |
//! | `kv` | the state machine and its HTTP interface |
//! | `settings` | its options and bugs |
//! | `speech` | the engine's side: calls as requests |
//! | `tests/` | Raft's safety properties, checked in the simulator of the kit |

mod kv;
mod settings;
mod speech;

#[cfg(test)]
mod client_tests;
#[cfg(test)]
mod cluster_tests;
#[cfg(test)]
mod tests;

pub(crate) use self::kv::Kv;
pub(crate) use self::settings::Rules;
pub(crate) use self::speech::KvSpeech;
use crate::raft::client::Recipe;
use crate::raft::{Host, Service};
use crate::{TargetSpec, kit};

/// The entry in the registry.
pub(crate) const SPEC: TargetSpec = TargetSpec {
    name: Kv::NAME,
    about: "linearizable key-value store on Raft",
    nodes: &[3, 5, 7],
    workloads: &["register", "txn-list-append", "txn-rw-register", "write-skew", "long-fork"],
    params: &[],
    options: settings::OPTIONS,
    bugs: settings::BUGS,
    modes: settings::MODES,
    build: |options| kit::target::build(Recipe::new::<Kv, KvSpeech>(options)?),
    node: Some(kit::shell::run::<Host<Kv>>),
};

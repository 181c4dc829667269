//! `raft-kv`: registers by key, replicated by [Raft](crate::raft), over HTTP and JSON.
//!
//! **Invariant:** every command takes effect once, in the order of the log, so registers are
//! linearizable and transactions strictly serializable.
//!
//! | file | what it is |
//! | --- | --- |
//! | `kv` | the state machine and its HTTP interface |
//! | `settings` | its options and bugs |
//! | `codec` | the engine's side: calls as requests |
//! | `tests/` | Raft's safety properties, checked in the simulator of the kit |

mod codec;
mod kv;
mod settings;

#[cfg(test)]
mod client_tests;
#[cfg(test)]
mod cluster_tests;
#[cfg(test)]
mod tests;

pub(crate) use self::codec::KvCodec;
pub(crate) use self::kv::Kv;
pub(crate) use self::settings::Rules;
use crate::raft::client::Recipe;
use crate::raft::{Host, Service};
use crate::{TargetSpec, kit};

/// The entry in the registry.
pub(crate) const SPEC: TargetSpec = TargetSpec {
    name: Kv::NAME,
    about: "linearizable key-value store on Raft",
    nodes: &[3, 5, 7],
    roles: &[],
    workloads: &["register", "txn-list-append", "txn-rw-register", "write-skew", "long-fork"],
    params: &[],
    options: settings::OPTIONS,
    bugs: settings::BUGS,
    modes: settings::MODES,
    build: |options| kit::target::build(Recipe::new::<Kv, KvCodec>(options)?),
    node: Some(kit::shell::run::<Host<Kv>>),
};

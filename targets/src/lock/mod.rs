//! `lock`: locks with leases and fencing tokens, and leader election, on [Raft](crate::raft).
//!
//! Leases are those of Gray and Cheriton (1989); fencing tokens are the sequencers of Chubby
//! (Burrows 2006). **Invariant:** a lock has at most one holder by the log's time, tokens increase,
//! and a resource rejects a token older than one it has seen.
//!
//! | file | what it is |
//! | --- | --- |
//! | `locks` | the state machine |
//! | `service` | its HTTP interface |
//! | `settings` | its options and bugs |
//! | `codec` | the engine's side: calls as requests |

mod codec;
mod locks;
mod service;
mod settings;

#[cfg(test)]
mod tests;

use self::codec::LockCodec;
use self::locks::Locks;
use crate::raft::client::Recipe;
use crate::raft::{Host, Service};
use crate::{TargetSpec, kit};

/// The entry in the registry.
pub(crate) const SPEC: TargetSpec = TargetSpec {
    name: Locks::NAME,
    about: "lock service on Raft, with leases and fencing tokens",
    nodes: &[3, 5, 7],
    roles: &[],
    workloads: &["lock", "leader"],
    params: &[],
    options: settings::OPTIONS,
    bugs: settings::BUGS,
    modes: settings::MODES,
    build: |options| kit::target::build(Recipe::new::<Locks, LockCodec>(options)?),
    node: Some(kit::shell::run::<Host<Locks>>),
};

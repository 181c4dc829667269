//! `lock`: locks with leases and fencing tokens, and leader election, on [Raft](crate::raft).
//!
//! | file | what it is |
//! | --- | --- |
//! | `locks` | the state machine |
//! | `service` | its HTTP interface |
//! | `settings` | its options and bugs |
//! | `speech` | the engine's side: calls as requests |

mod locks;
mod service;
mod settings;
mod speech;

#[cfg(test)]
mod tests;

use self::locks::Locks;
use self::speech::LockSpeech;
use crate::raft::client::Recipe;
use crate::raft::{Host, Service};
use crate::{TargetSpec, kit};

/// The entry in the registry.
pub(crate) const SPEC: TargetSpec = TargetSpec {
    name: Locks::NAME,
    about: "lock service on Raft, with leases and fencing tokens",
    nodes: &[3, 5, 7],
    workloads: &["lock", "leader"],
    params: &[],
    options: settings::OPTIONS,
    bugs: settings::BUGS,
    modes: settings::MODES,
    build: |options| kit::target::build(Recipe::new::<Locks, LockSpeech>(options)?),
    node: Some(kit::shell::run::<Host<Locks>>),
};

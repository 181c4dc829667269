//! `crdt`: counters and sets that every replica changes independently; gossip makes them converge.
//!
//! | file | what it is |
//! | --- | --- |
//! | `counter`, `set`, `object` | the replicated types and how two states join |
//! | `node` | a replica: requests, gossip, durable state |
//! | `settings` | its options and bugs |
//! | `client` | the engine's side |
//!
//! A change is durable and acknowledged at one replica before any other replica receives it (strong
//! eventual consistency: Shapiro, Preguiça, Baquero, Zawirski, *Conflict-free replicated data
//! types*, 2011).
//!
//! **Invariant:** states form a join-semilattice, so replicas that have received the same changes, in
//! any order and any number of times, have the same state.

mod client;
mod counter;
mod node;
mod object;
mod pairs;
mod set;
mod settings;
#[cfg(test)]
mod tests;

use self::client::Recipe;
use self::node::Replica;
use crate::{TargetSpec, kit};

/// The entry in the registry.
pub(crate) const SPEC: TargetSpec = TargetSpec {
    name: "crdt",
    about: "CRDT counters and sets, replicated by gossip",
    nodes: &[3, 5, 7],
    roles: &[],
    workloads: &["crdt-set", "crdt-counter"],
    params: &[],
    options: settings::OPTIONS,
    bugs: settings::BUGS,
    modes: settings::MODES,
    build: |options| kit::target::build(Recipe::new(options)?),
    node: Some(kit::shell::run::<Replica>),
};

//! Client operations and the checkers that judge them: every bundled workload is one entry of
//! [`WORKLOADS`].
//!
//! A workload is data: its operations, parameters, a generator, a closing generator and checkers.
//! To add one, write a module with a constant of type [`Workload`] and list it here; the tests
//! below check that it follows the rules.

pub mod append;
pub mod bank;
pub mod batch;
pub mod broadcast;
pub mod cache;
pub mod closing;
mod closing_round;
pub mod counter;
pub mod crdt_counter;
pub mod crdt_set;
pub mod custom;
pub mod echo;
mod every_node;
pub mod files;
pub mod g_set;
pub mod generators;
pub mod kafka;
pub mod late;
pub mod leader;
pub mod lease;
pub mod ledger;
mod levels;
mod lists;
pub mod lock;
pub mod long_fork;
mod mix;
mod nodes;
mod optional;
pub mod phantom;
pub mod queue;
pub mod register;
mod replicas;
mod rounds;
pub mod saga;
pub mod saga_orders;
pub mod set;
pub mod shop;
#[cfg(test)]
mod simulation;
pub mod txn_list_append;
pub mod txn_rw_register;
mod txns;
pub mod unique_ids;
mod used_keys;
pub mod watch;
mod write_once;
pub mod write_skew;

use danso_vocab::Workload;
pub use mix::mix_without;
pub use optional::{is_optional, promises_final_reads, stored_params};
pub use used_keys::UsedKeys;

/// All bundled workloads.
pub const WORKLOADS: &[&Workload] = &[
    &register::WORKLOAD,
    &append::WORKLOAD,
    &set::WORKLOAD,
    &counter::WORKLOAD,
    &bank::WORKLOAD,
    &queue::WORKLOAD,
    &unique_ids::WORKLOAD,
    &saga_orders::WORKLOAD,
    &batch::WORKLOAD,
    &shop::WORKLOAD,
    &cache::WORKLOAD,
    &files::WORKLOAD,
    &ledger::WORKLOAD,
    &lock::WORKLOAD,
    &leader::WORKLOAD,
    &crdt_counter::WORKLOAD,
    &crdt_set::WORKLOAD,
    &echo::WORKLOAD,
    &broadcast::WORKLOAD,
    &g_set::WORKLOAD,
    &kafka::WORKLOAD,
    &txn_list_append::WORKLOAD,
    &txn_rw_register::WORKLOAD,
    &write_skew::WORKLOAD,
    &long_fork::WORKLOAD,
    &phantom::WORKLOAD,
    &watch::WORKLOAD,
    &lease::WORKLOAD,
];

/// The workload of this name.
pub fn find(name: &str) -> Option<&'static Workload> {
    WORKLOADS.iter().find(|workload| workload.name == name).copied()
}

#[cfg(test)]
mod tests;

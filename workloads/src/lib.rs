//! Client operations and the checkers that judge them: every bundled workload is one entry of
//! [`WORKLOADS`].
//!
//! A workload is data: its operations, parameters, a generator, a closing generator and checkers.
//! To add one, write a module with a constant of type [`Workload`] and a function `end_of_run`, and list it
//! here; the tests below check that it follows the rules.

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
pub mod end_of_run;
mod every_node;
pub mod files;
pub mod g_set;
pub mod generators;
pub mod kafka;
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
mod read_back;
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

pub use closing_round::{Round, after_closings};
use danso_vocab::{Params, Workload};
use end_of_run::EndOfRun;
pub use levels::measuring;
pub use mix::mix_without;
pub use optional::{is_optional, promises_final_reads, stored_params};
pub use used_keys::{KeyPlace, UsedKeys};

type Declare = fn(&Params) -> EndOfRun;

/// Lists the modules of the bundled workloads.
macro_rules! bundled {
    ($($module:ident,)*) => {
        /// All bundled workloads.
        pub const WORKLOADS: &[&Workload] = &[$(&$module::WORKLOAD),*];

        /// The name and the declaration of each, and of the workloads that a test file describes.
        const ENDS: &[(&str, Declare)] = &[
            $(($module::WORKLOAD.name, $module::end_of_run),)*
            (custom::NAME, custom::end_of_run),
            (saga::NAME, saga::end_of_run),
        ];
    };
}

bundled! {
    register,
    append,
    set,
    counter,
    bank,
    queue,
    unique_ids,
    saga_orders,
    batch,
    shop,
    cache,
    files,
    ledger,
    lock,
    leader,
    crdt_counter,
    crdt_set,
    echo,
    broadcast,
    g_set,
    kafka,
    txn_list_append,
    txn_rw_register,
    write_skew,
    long_fork,
    phantom,
    watch,
    lease,
}

/// What the workload of this name declares. That of a program declares nothing.
pub fn end_of_run(name: &str, params: &Params) -> EndOfRun {
    let declaration = ENDS.iter().find(|(own, _)| *own == name);
    declaration.map(|(_, declare)| declare(params)).unwrap_or_default()
}

/// The workload of this name.
pub fn find(name: &str) -> Option<&'static Workload> {
    WORKLOADS.iter().find(|workload| workload.name == name).copied()
}

#[cfg(test)]
mod tests;

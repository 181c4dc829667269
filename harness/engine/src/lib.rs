//! Executes a plan on a running cluster and records the history.
//!
//! This crate knows nodes, networks, clients and faults; it knows neither the meaning of a workload
//! nor the checkers of the history. The mechanisms of Linux that it uses are in `danso-sandbox`.
//!
//! Each module imports only those above it:
//!
//! | module | what it does |
//! | --- | --- |
//! | [`record`] | the run folder, the history file, the undo log, the progress to display |
//! | [`target`] | the definition of one kind of system, its commands and its clients |
//! | [`cluster`] | a running target: its members, leaders, logs and the user's checks |
//! | [`nemesis`] | kinds of faults: drawing, injecting, healing, evidence |
//! | `recovery` | connects the schedule with the monitor of recovery, and probes nodes for it |
//! | [`schedule`] | prepares and carries out a plan's injections, and heals them |
//! | [`mod@run`] | all phases of a run, in order, and the workers that drive clients |

pub mod cluster;
pub mod nemesis;
mod poll;
pub mod record;
mod recovery;
pub mod run;
pub mod schedule;
pub mod target;

pub use run::{RunError, RunStats, Setup, run};

//! Executes a plan on a running cluster and records the history.
//!
//! This crate knows nodes, networks, clients and faults; it knows neither the meaning of a workload
//! nor the checkers of the history.
//!
//! | module | what it does |
//! | --- | --- |
//! | [`target`] | the definition of one kind of system, and its clients |
//! | [`action`] | the administrative actions that a test declares |
//! | [`network`] | addresses, and links that can be cut |
//! | [`process`] | starts, watches, pauses and kills node processes |
//! | [`clock`], [`disk`] | separate clocks and disks for nodes |
//! | [`points`] | records the system calls at which faults can begin, and holds them |
//! | `seccomp` | stops system calls of nodes, for clocks and points |
//! | `tmp` | a private `/tmp`, `/dev/shm` and `/run` for each node |
//! | [`container`] | the root directory and user of a node that runs from an image |
//! | [`names`] | the values of `{addr}` and other names in commands |
//! | [`template`], [`secret`] | the syntax of placeholders, and `{env:NAME}` |
//! | [`script`], [`shell`] | fill in and run the user's commands |
//! | [`roles`] | which service each node is: its labels and host names |
//! | `leaders` | asks the nodes which of them lead |
//! | [`cluster`] | a running target: its members, processes and network |
//! | `shaping` | combines the policies that faults apply to links |
//! | [`remote`] | nodes on other machines |
//! | [`platform`] | nodes that another system runs and injects faults into |
//! | [`capabilities`] | what machine, network and target allow |
//! | [`internal`] | helper processes danso starts from its own binary |
//! | [`nemesis`] | kinds of faults: drawing, injecting, healing, evidence |
//! | [`schedule`] | carries out a plan's injections and heals them |
//! | [`recorder`] | the history file, written during the run |
//! | [`redact`] | keeps secrets out of everything that danso writes |
//! | `interpreter` | workers that drive clients from generators |
//! | [`recovery`], [`refusal`] | whether operations work again after the last fault |
//! | [`deadline`] | the timeout of the current operation, for clients |
//! | `observe` | what a run records on its own: starts and ends of nodes, leaders, clocks |
//! | [`inspect`] | the user's checks, and the logs and assertions of nodes |
//! | [`rules`] | the version of the rules by which a plan is carried out |
//! | [`mod@run`] | all phases of a run, in order |
//! | [`task`] | starts tasks and threads |
//! | [`run_dir`], [`undo`], [`progress`] | the run folder, the undo log, the progress to display |

mod access;
pub mod action;
pub mod capabilities;
pub mod clock;
pub mod cluster;
mod collect;
mod command;
pub mod container;
pub mod deadline;
pub mod disk;
#[doc(hidden)]
pub mod fuzz;
mod helper;
pub mod inspect;
pub mod internal;
mod interpreter;
pub mod late;
mod leaders;
mod machines;
mod member;
mod mount_namespace;
pub mod names;
mod need;
pub mod nemesis;
pub mod network;
mod observe;
pub mod platform;
pub mod points;
mod prepare;
pub mod process;
pub mod progress;
pub mod recorder;
pub mod recovery;
pub mod redact;
pub mod refusal;
pub mod remote;
mod resilience;
pub mod roles;
pub mod run;
pub mod run_dir;
pub mod schedule;
pub mod script;
mod seccomp;
pub mod secret;
mod shaping;
pub mod shell;
mod startup;
pub mod target;
pub mod task;
pub mod template;
mod tmp;
mod trial;
pub mod undo;
mod written;

pub use resilience::is_transient;
pub use run::{RunError, RunStats, Setup, run};

//! The mechanisms of Linux with which danso isolates nodes and disturbs them.
//!
//! This crate knows no plan, target or history. A node is only a number here, and the caller decides
//! what happens to it and when.
//!
//! | module | what it does |
//! | --- | --- |
//! | [`process`], [`command`] | starts, watches, pauses, limits and kills the processes of nodes |
//! | [`network`] | addresses, and links that can be cut |
//! | [`clock`], [`disk`] | separate clocks and disks for nodes |
//! | [`points`] | counts the system calls and the calls between nodes at which faults can begin, and holds them |
//! | `seccomp` | stops system calls of nodes, for clocks and points |
//! | [`tmp`], [`mount_namespace`] | a private `/tmp`, `/dev/shm` and `/run` for each node |
//! | [`written`] | finds the files that a node has written |
//! | [`container`] | the root directory and user of a node that runs from an image |
//! | [`remote`] | the interface to nodes on other machines |
//! | [`shell`], [`redact`] | runs the user's commands, and removes secrets from output |
//! | [`internal`], `helper` | helper processes that danso starts from its own binary |
//! | `procfs`, `sockets`, `caps`, `owner`, `ptrace` | inspects processes, also those of another user |
//! | [`task`] | starts tasks and threads |
//!
//! Faults behave as they do on real hosts. The nightly tests compare them with real faults in QEMU,
//! and run them on aarch64.
//!
//! | behaviour | where |
//! | --- | --- |
//! | timed waits follow a changed clock | `clock/waits.rs` |
//! | they react to signals as the kernel's do | `clock/waits/traced.rs` |
//! | no wait ends early or much later if time is skipped | `clock/skipping.rs` |
//! | a power failure sends no FIN | `lose_connections` of each network backend |
//! | no traffic bypasses the proxies unnoticed | `network/bypass.rs` |

mod caps;
pub mod clock;
pub mod command;
pub mod container;
pub mod disk;
#[doc(hidden)]
pub mod fuzz;
mod helper;
pub mod internal;
pub mod mount_namespace;
pub mod network;
mod owner;
pub mod points;
pub mod process;
mod procfs;
mod ptrace;
pub mod redact;
pub mod remote;
mod seccomp;
pub mod shell;
mod sockets;
pub mod task;
pub mod tmp;
mod unavailable;
pub mod written;

pub use owner::probe_change_of_user;
pub use unavailable::Unavailable;

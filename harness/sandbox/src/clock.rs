//! Separate clocks for each node, without changing the host's clocks.
//!
//! Every node has a [`Clock`]: a page of shared memory with the parameters of its clocks. Each
//! process of the node contains code between itself and the kernel's clocks that reads the page:
//! injected at `execve` by ptrace ([`mod@patch`], [`launch`], [`exec`]), or preloaded where ptrace
//! is not permitted ([`preload`]). A change takes effect in all processes at once, threads and
//! children included, and stays in force while the node is down.
//!
//! | module | what it does |
//! | --- | --- |
//! | `line` | the arithmetic of one clock |
//! | [`page`] | the parameters of all clocks, in shared memory |
//! | [`skew`] | the clock faults of a node, combined |
//! | `arch` | the injected code, for each processor architecture |
//! | `elf`, `tracee`, [`mod@patch`] | injecting it |
//! | [`launch`], [`exec`] | at the first `execve`, and at every later one |
//! | `waits` | timed waits that follow these clocks |
//! | [`skipping`] | advances all clocks of a run while it is idle |
//! | [`nodes`] | the clocks of all nodes of a run |
//! | `remote` | the clock of a node on another machine |
//! | [`inside`] | the clock readings of a running process |
//! | `probe` | whether this machine supports it |

mod arch;
mod due;
pub(crate) mod elf;
mod error;
pub mod exec;
mod follow;
pub(crate) mod helper;
pub mod inside;
pub mod launch;
mod line;
pub mod nodes;
pub mod page;
pub mod patch;
pub mod preload;
mod probe;
pub mod remote;
pub mod skew;
pub mod skipping;
mod tracee;
mod wait_kinds;
mod waits;

#[doc(hidden)]
pub use elf::fuzz as fuzz_elf;
pub use error::PatchError;
pub use line::Line;
pub use nodes::Clocks;
pub use probe::{ClockMethod, probe, probe_exec, way, witness};
pub use skew::{Clock, Layer, Skew};
pub(crate) use tracee::process_of;
pub use wait_kinds::{Untranslated, Waits};

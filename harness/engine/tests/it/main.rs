//! Faults in whole runs and clusters, observed inside the nodes.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod clocks;
mod common;
mod denied;
mod disks;
mod faults;
#[path = "../../../sandbox/tests/disk/host.rs"]
mod host;
mod process_faults;

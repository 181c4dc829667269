//! Nodes' own clocks, as programs of many kinds see them: in threads that existed before the
//! change, in children and in the programs they exec.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod kinds;
mod node;
mod servers;
mod skews;
mod waits;

//! Disks of nodes, observed from inside a process that has one.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod cache;
mod calls;
mod classic;
mod host;
mod inside;
mod model;
mod power;
mod random;
mod remains;
mod rules;
mod servers;
mod spec;
mod states;
mod user;

//! Tests of the binary as users run it. Tests that start clusters take turns, to suit two cores.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

mod canaries;
mod certificates;
mod ci;
mod clients;
mod compare;
mod consistency;
mod custom;
mod declared;
mod docs;
mod earlier;
mod faults;
mod field;
mod harness;
mod help;
mod hostile;
mod hunt;
mod json;
mod killed;
mod kubernetes;
mod lab;
mod library;
mod live;
mod maelstrom;
mod mistakes;
mod new;
mod observed;
mod package;
mod peers;
mod privileges;
mod records;
mod released;
mod replay;
mod reports;
mod runs;
mod schema;
mod serve;
mod shrink;
mod sql;
mod ssh;
mod suite;
mod systems;
mod transactions;
mod usage;

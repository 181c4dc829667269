//! Tests a system from Rust. In your own project, all functions except `main` are `#[test]`s.

mod checker;
mod client;
mod model;
mod target;
mod workload;

use std::sync::Arc;
use std::time::Duration;

use danso::prelude::*;

use client::Lines;
use workload::SUMS;

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/examples/sums/sums.toml");

pub(crate) fn survives_pauses() -> Result<(), danso::Error> {
    // The file says how to start the system; the client is defined here.
    let test =
        Test::new(FILE, &SUMS).client(|all, node, _| Lines(target::reached(all, node), None));
    test.processes(3).rate(200).time(Duration::from_secs(5)).faults("pause").run()?.assert_valid();
    Ok(())
}

/// The sum is kept in memory only.
pub(crate) fn forgets_when_killed() -> Result<(), danso::Error> {
    // Through a proxy, every request to the dead node would have an unknown outcome.
    let test = Test::new(Arc::new(target::Sumd), &SUMS).nodes(1).network("none").faults("kill");
    // Each kill leaves up to one unknown outcome for each client, and each doubles the search.
    let test = test.processes(2).rate(200).time(Duration::from_secs(5));
    test.run()?.assert_finds("non-linearizable").assert_finds("shrinking-sum");
    Ok(())
}

fn main() -> Result<(), danso::Error> {
    survives_pauses()?;
    forgets_when_killed()
}

//! A whole cluster in one thread under virtual time: real [`Node`](super::Node)s, a network that
//! drops, delays, duplicates and reorders, disks that keep only persisted data, clients, and
//! faults. Everything is drawn from one seed. The operations of the clients form a history, which
//! is judged by the same checkers as those of real clusters.
//!
//! Messages and records are encoded as JSON, so that their encoding is tested, too. A [`Scenario`]
//! replaces the random faults, and checks the invariants of a protocol inside the nodes.

mod clients;
mod disk;
pub(crate) mod faults;
mod network;
pub(crate) mod registers;
mod scenario;
mod world;

use std::ops::Range;

use danso_vocab::{Finding, Verdict};

pub(crate) use self::clients::SimWorkload;
pub(crate) use self::network::Network;
pub(crate) use self::scenario::{Conditions, Output, Scenario};
pub(crate) use self::world::{SimConfig, run, run_scenario};

/// A millisecond of virtual time, in ns.
pub(crate) const MS: u64 = 1_000_000;

fn to_json(value: &impl serde::Serialize) -> String {
    serde_json::to_string(value).expect("messages and records are JSON")
}

fn given(name: &str) -> Option<u64> {
    std::env::var(name).ok()?.parse().ok()
}

/// The number of worlds to run: more nightly, and `DANSO_SIM_SEEDS=100000` runs as many.
pub(crate) fn seeds() -> u64 {
    seeds_or(6, 300)
}

/// As [`seeds`], for worlds that are faster or slower than most.
pub(crate) fn seeds_or(usual: u64, nightly: u64) -> u64 {
    let usual = if danso_testing::is_nightly() { nightly } else { usual };
    given("DANSO_SIM_SEEDS").unwrap_or(danso_testing::random::reduced(usual))
}

/// The seeds of this number of healthy worlds, the first one `DANSO_SIM_FIRST`: others each night.
pub(crate) fn healthy(count: u64) -> Range<u64> {
    let first = given("DANSO_SIM_FIRST").unwrap_or(0);
    first..first + count
}

/// Asserts that every world of a healthy cluster is valid, and that enough calls succeed.
pub(crate) fn all_valid(run: impl Fn(u64) -> Result<(Finding, u64), String>, least: u64) {
    some_valid(seeds(), run, least);
}

/// As [`all_valid`], with this number of worlds.
pub(crate) fn some_valid(
    seeds: u64,
    run: impl Fn(u64) -> Result<(Finding, u64), String>,
    least: u64,
) {
    let mut sum = 0;
    for seed in healthy(seeds) {
        let (finding, succeeded) = run(seed).unwrap_or_else(|e| panic!("seed {seed}: {e}"));
        assert_eq!(finding.verdict, Verdict::Valid, "seed {seed}: {finding:#?}");
        sum += succeeded;
    }
    println!("{seeds} worlds, {sum} calls succeeded");
    assert!(sum > least * seeds, "too little happened: {sum} calls succeeded in {seeds} worlds");
}

/// Asserts that the checkers find one of these anomalies in some world, so the configured bug or
/// option takes effect.
pub(crate) fn is_found(run: impl Fn(u64) -> Result<(Finding, u64), String>, anomalies: &[&str]) {
    let invalid = (0..400).find_map(|seed| {
        // With a bug a cluster may never make progress again; the test does not look for that.
        let (finding, _) = run(seed).ok()?;
        (finding.verdict == Verdict::Invalid).then_some((seed, finding))
    });
    let (seed, finding) = invalid.expect("it is never found");
    let name = finding.anomalies[0].name.as_ref();
    println!("seed {seed}: {name}: {}", finding.reason);
    assert!(anomalies.contains(&name), "{finding:#?}");
}

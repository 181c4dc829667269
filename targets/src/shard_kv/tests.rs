//! Tests with whole clusters under virtual time; see [`sim`](crate::kit::sim).

use std::collections::BTreeSet;

use danso_checkers::isolation::ListAppend;
use danso_vocab::{Call, Checker, History, Limits, Outcome, Rng, Value};

use super::judge::judge;
use super::node::ShardKv;
use super::settings::{Bug, Level, Settings};
use crate::kit::client::Reply;
use crate::kit::http::Request;
use crate::kit::register;
use crate::kit::sim::{SimConfig, SimWorkload, run, seeds, seeds_or};
use crate::raft;

const KEYS: u64 = 8;

/// Transactions that append to lists and read them.
struct Lists {
    appended: i64,
}

impl SimWorkload for Lists {
    fn call(&mut self, _: usize, rng: &mut Rng) -> Call {
        let (reads, length) = (rng.chance(1, 4), rng.between(1, 4));
        let op = |_| {
            let key = Value::Int(rng.below(KEYS) as i64);
            if reads || rng.chance(1, 2) {
                return Value::List(vec!["r".into(), key, Value::Nil]);
            }
            self.appended += 1;
            Value::List(vec!["append".into(), key, self.appended.into()])
        };
        let ops: Vec<Value> = (0..length).map(op).collect();
        Call::new("txn", ops)
    }

    fn closing(&self) -> Vec<Call> {
        let read = |key| Value::List(vec!["r".into(), Value::Int(key as i64), Value::Nil]);
        vec![Call::new("txn", (0..KEYS).map(read).collect::<Vec<Value>>())]
    }

    fn request(&self, _: usize, call: &Call) -> Request {
        let (method, path, body) = register::request(call).expect("a transaction");
        Request::new(method, &path, body.unwrap_or_default())
    }

    fn outcome(&mut self, _: usize, call: &Call, reply: &Reply) -> Option<Outcome> {
        register::outcome(call, reply)
    }
}

/// Runs a world; returns whether it had its isolation level, and how many calls succeeded.
fn world(seed: u64, level: Level, bug: Option<Bug>) -> Result<(Result<(), String>, u64), String> {
    let (history, succeeded) = record(seed, level, bug)?;
    Ok((judge(&history, level), succeeded))
}

/// Runs a world; returns its history, and how many calls succeeded.
fn record(seed: u64, level: Level, bug: Option<Bug>) -> Result<(History, u64), String> {
    let given = match bug {
        Some(Bug::ClockSkew) => [("bug".to_owned(), "clock-skew".into())].into(),
        _ => std::collections::BTreeMap::new(),
    };
    let (settings, _) = Settings::new(&given)?;
    let shards = 1 + seed as usize % 3;
    let snapshot_every = if seed.is_multiple_of(2) { 60 } else { 10_000 };
    let raft = raft::Settings { snapshot_every, ..settings.raft };
    let settings = Settings { raft, level, bug, shards, split_after: 30, ..settings };
    let nodes = [3, 3, 5][seed as usize % 3];
    let sim_config = SimConfig { seed, nodes, settings, clients: 5, fault_time: 6_000_000_000 };
    run::<ShardKv, _>(sim_config, Lists { appended: 0 })
}

#[test]
fn healthy_clusters_have_their_level() {
    // Each world has up to seven groups. Seven worlds are the fewest that include every level.
    let (mut sum, seeds) = (0, seeds_or(7, 200));
    for seed in 0..seeds {
        let levels = [Level::Serializable, Level::Snapshot, Level::ReadCommitted];
        let level = levels[(seed / 3) as usize % 3];
        let (judged, succeeded) =
            world(seed, level, None).unwrap_or_else(|e| panic!("seed {seed}: {e}"));
        judged.unwrap_or_else(|e| panic!("seed {seed}, {level:?}: {e}"));
        sum += succeeded;
    }
    println!("{seeds} worlds, {sum} transactions succeeded");
    assert!(sum > 40 * seeds, "too little happened: {sum} succeeded in {seeds} worlds");
}

/// The strongest levels that all histories of healthy clusters have.
fn strongest(level: Level, seeds: u64) -> Vec<String> {
    let (mut ruled_out, mut all) = (BTreeSet::new(), Vec::new());
    for seed in 0..seeds {
        let (history, _) = record(seed, level, None).unwrap_or_else(|e| panic!("seed {seed}: {e}"));
        let (_, levels) = ListAppend::default().check_levels(&history, &Limits::default());
        let Some(levels) = levels else { continue };
        let names = levels.levels.iter().filter(|level| level.is_ruled_out());
        ruled_out.extend(names.map(|level| level.name.clone()));
        all = levels.levels;
    }
    all.retain(|level| !ruled_out.contains(&level.name));
    let is_implied = |name| all.iter().any(|level| level.implies.contains(name));
    let strongest = all.iter().filter(|level| !is_implied(&level.name));
    strongest.map(|level| level.name.to_string()).collect()
}

#[test]
fn levels_are_exactly_those_promised() {
    // The weaker the level, the more histories it takes to see everything that it allows.
    for (level, promised, share) in [
        (Level::Serializable, ["strict-serializable"].as_slice(), 12),
        (Level::Snapshot, &["strong-snapshot-isolation"], 6),
        (Level::ReadCommitted, &["strong-read-committed", "cursor-stability"], 3),
    ] {
        let seeds = (2 * seeds().max(30)).div_ceil(share);
        assert_eq!(strongest(level, seeds), promised, "{level:?}");
    }
}

/// A weaker level than the one that is judged.
#[test]
fn weaker_levels_are_weaker() {
    for (level, judged_as) in
        [(Level::Snapshot, Level::Serializable), (Level::ReadCommitted, Level::Snapshot)]
    {
        let found = (0..100).any(|seed| {
            let (settings, _) = Settings::new(&Default::default()).unwrap();
            let settings = Settings { level, ..settings };
            let sim_config =
                SimConfig { seed, nodes: 3, settings, clients: 5, fault_time: 2_000_000_000 };
            let history = run::<ShardKv, _>(sim_config, Lists { appended: 0 });
            history.is_ok_and(|(history, _)| judge(&history, judged_as).is_err())
        });
        assert!(found, "{level:?} is never weaker than {judged_as:?}");
    }
}

/// Asserts that the bug takes effect: some world does not have its level.
fn is_found(bug: Bug) {
    let found = (0..400).find_map(|seed| {
        let (judged, _) = world(seed, Level::Serializable, Some(bug)).ok()?;
        judged.err().map(|why| (seed, why))
    });
    let (seed, why) = found.unwrap_or_else(|| panic!("{bug:?} is never found"));
    println!("{bug:?}: seed {seed}: {why}");
}

#[test]
fn write_skew_is_found() {
    is_found(Bug::WriteSkew);
}

#[test]
fn stale_snapshot_is_found() {
    is_found(Bug::StaleSnapshot);
}

#[test]
fn lost_update_is_found() {
    is_found(Bug::LostUpdate);
}

#[test]
fn partial_read_is_found() {
    is_found(Bug::PartialRead);
}

#[test]
fn lost_commit_is_found() {
    is_found(Bug::LostCommit);
}

#[test]
fn lagging_replica_is_found() {
    is_found(Bug::LaggingReplica);
}

#[test]
fn stale_split_is_found() {
    is_found(Bug::StaleSplit);
}

#[test]
fn clock_skew_is_found() {
    is_found(Bug::ClockSkew);
}

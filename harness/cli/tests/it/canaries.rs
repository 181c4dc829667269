//! Every planted bug is found with its named anomaly, and the same system without the bug is valid.

use std::path::PathBuf;
use std::process::Command;

use crate::harness::{DANSO, Ran, counted, danso, install, project, shell, turn};

/// A file in `targets/bundled`: a planted bug, `TARGET/BUG.toml`, or an unmodified system,
/// `TARGET/modes/NAME.toml`, which is named `modes/NAME`.
pub(crate) struct Canary {
    pub(crate) name: String,
    pub(crate) path: PathBuf,
}

/// All of them, by name.
pub(crate) fn files() -> Vec<Canary> {
    let matching = |pattern: &str| {
        let pattern = project().join("targets/bundled").join(pattern);
        let paths: Vec<_> =
            glob::glob(pattern.to_str().unwrap()).unwrap().map(Result::unwrap).collect();
        assert!(!paths.is_empty(), "no file matches {}", pattern.display());
        paths
    };
    let named = |path: PathBuf| {
        let folder = path.parent().unwrap().file_name().unwrap();
        let name = format!("{}/{}", folder.display(), path.file_stem().unwrap().display());
        Canary { name, path }
    };
    ["*/*.toml", "*/modes/*.toml"].into_iter().flat_map(matching).map(named).collect()
}

#[test]
fn every_bug_has_a_canary() {
    let dir = tempfile::tempdir().unwrap();
    let listed = danso(dir.path(), &["list", "targets", "--details"]).out;
    let canaries: Vec<String> = files().into_iter().map(|canary| canary.name).collect();
    let mut target = "";
    let mut bugs = 0;
    for line in listed.lines() {
        let first = line.split_whitespace().next().unwrap_or_default();
        if !line.starts_with(' ') {
            target = first;
        }
        if let Some(bug) = line.trim().strip_prefix("--bug ") {
            let name = format!("{target}/{}", bug.split_whitespace().next().unwrap());
            assert!(canaries.contains(&name), "{name} has no targets/bundled/{name}.toml");
            bugs += 1;
        }
    }
    assert!(bugs >= 6, "{bugs}");
}

#[test]
fn every_expected_anomaly_is_one_that_a_checker_can_find() {
    for canary in files() {
        // It rejects anomalies that no checker of the workload reports.
        danso(&project(), &["plan", &canary.path.to_string_lossy()]).exits(0);
    }
}

fn is_found(canary: &str) {
    let _turn = turn();
    let mut command = Command::new(project().join("ci/runner/canaries"));
    command.args(["--quick", "--no-twins", canary]);
    Ran::new(&command.env("DANSO", DANSO).output().unwrap()).exits(0);
}

macro_rules! canaries {
    ($($name:ident: $canary:literal,)+) => {
        $(#[test]
        fn $name() {
            is_found($canary);
        })+
    };
}

// Short canaries, at least one for each family of checkers. `ci/nightly` runs all of them.
canaries! {
    raft_kv_stale_read: "raft-kv/stale-read",
    raft_kv_no_fsync_log: "raft-kv/no-fsync-log",
    quorum_kv_clock_wins: "quorum-kv/clock-wins",
    quorum_kv_sibling_drop: "quorum-kv/sibling-drop",
    crdt_merge_drops: "crdt/merge-drops",
    crdt_no_gossip_after_heal: "crdt/no-gossip-after-heal",
    lock_no_fencing: "lock/no-fencing",
    queue_redeliver_never: "queue/redeliver-never",
    saga_forward_order: "saga/forward-order",
    two_phase_forget_prepared: "two-phase/forget-prepared",
    shard_kv_write_skew: "shard-kv/write-skew",
    quorum_kv_ignore_own_writes: "quorum-kv/ignore-own-writes",
}

#[test]
fn a_twin_keeps_the_expectations_of_its_file() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let canary = project().join("targets/bundled/raft-kv/stale-read.toml");
    let args = ["run", canary.to_str().unwrap(), "--bug=none", "--faults=none", "--time=200ms"];
    counted(dir.path(), 200, &args).exits(0).says("expected    not met: ");
}

#[test]
fn a_missed_bug_is_retried_and_listed_but_an_error_fails() {
    let dir = tempfile::tempdir().unwrap();
    // The arguments are `run FILE --seed N --out FOLDER`. The second seed gives a stored run.
    let stand_in = r#"#!/bin/sh
        [ "$4" = 2 ] || exit "$FIRST"
        mkdir "$6/test"; cp -R harness/cli/tests/it/stored/stale-read "$6/test"; exit 1"#;
    std::fs::write(dir.path().join("script"), stand_in).unwrap();
    install(&dir.path().join("script"), &dir.path().join("danso"));
    let run = |first: u8| {
        let variables = format!("FIRST={first} TMPDIR={0} DANSO={0}/danso", dir.path().display());
        let canary = "ci/runner/canaries --quick --no-twins raft-kv/stale-read";
        shell(&project(), &format!(". ci/runner/count-skips; {variables} {canary}"))
    };
    run(0).exits(0).says("retried: 1\n  canary raft-kv/stale-read: attempt 1 of 6: seed 1: exit 0");
    run(255).exits(1).says("FAILED");
}

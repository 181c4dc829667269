//! The workloads `watch` and `lease`, against the example store and on recorded histories.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use crate::harness::{Ran, counted, danso, latest, project, results, turn};

/// Runs a test of the example store with this planted bug.
fn run(dir: &Path, workload: &str, bug: &str, more: &[&str]) -> Ran {
    let file = project().join(format!("docs/examples/watch/{workload}.toml"));
    let bug = format!("target.env.BUG={bug}");
    let args = ["run", file.to_str().unwrap(), "--set", &bug, "--set", "load.timeout=60s"];
    counted(dir, 100, &[&args, more].concat())
}

/// Each node of the store knows only its own watches, so a poll succeeds only if it goes to the node
/// that the generator chose.
#[test]
fn the_calls_of_a_watcher_go_to_the_nodes_that_it_chooses() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    run(dir.path(), "watch", "none", &["--time", "2s", "--seed", "1"]).exits(0);
    let results = results(&latest(dir.path()));
    assert!(results["checkers"][0]["stats"]["events"].as_u64() > Some(0), "{results}");
    let history = std::fs::read_to_string(latest(dir.path()).join("history.jsonl")).unwrap();
    let mut failed = history.lines().filter(|line| line.contains(r#""type":"fail""#));
    assert!(failed.all(|line| line.contains("load-ended")), "{history}");
}

#[test]
fn recorded_histories_are_checked_and_shrunk() {
    let dir = tempfile::tempdir().unwrap();
    for (model, anomaly, left) in [("watch", "missing-event", 4), ("lease", "early-expiry", 4)] {
        let file = project().join(format!("docs/examples/histories/{model}.jsonl"));
        let args = [file.to_str().unwrap(), "--model", model];
        danso(dir.path(), &[&["check"], &args[..]].concat()).exits(1).says(anomaly);
        let shrink = [&["shrink"], &args[..], &["--out", "small.jsonl"]].concat();
        danso(dir.path(), &shrink).exits(1).says(&format!("{left} of "));
        danso(dir.path(), &["check", "small.jsonl", "--model", model]).exits(1).says(anomaly);
    }
}

#[test]
#[ignore = "nightly"]
fn planted_bugs_are_found_and_their_twins_are_valid() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    for workload in ["watch", "lease"] {
        run(dir.path(), workload, "none", &["--time", "10s"]).exits(0);
    }
    for (workload, bug, anomaly) in [
        ("watch", "tombstone", "missing-event"),
        ("watch", "repeat", "unrequested-event"),
        ("watch", "progress", "early-progress"),
        ("lease", "renew", "early-expiry"),
        ("lease", "revoke", "key-outlived-lease"),
    ] {
        run(dir.path(), workload, bug, &["--time", "2m", "--check-live"]).exits(1);
        let results = results(&latest(dir.path()));
        let found = results["checkers"][0]["anomalies"].as_array().unwrap().iter();
        let names: BTreeSet<_> = found.map(|it| &it["name"]).filter_map(Value::as_str).collect();
        assert!(names.contains(anomaly), "{bug}: {names:?}");
    }
}

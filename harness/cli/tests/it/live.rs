//! `--check-live` ends the load of a faulty target and does not affect a healthy one.

use crate::harness::{counted, danso, finds_bug, latest, project, results, turn};

#[test]
fn a_violation_ends_the_load_and_the_report_is_complete() {
    let _turn = turn();
    let canary = project().join("targets/bundled/raft-kv/stale-read.toml");
    let canary = canary.to_str().unwrap();
    let dir = tempfile::tempdir().unwrap();
    let args = ["run", canary, "--time", "60s", "--check-live", "--seed"];
    let said = finds_bug(3, |seed| danso(dir.path(), &[&args[..], &[seed]].concat()));
    let results = results(&latest(dir.path()));
    let why = results["interrupted"].as_str().unwrap_or_default();
    said.says("stopped after a violation at").says("expected    ");
    assert!(why.starts_with("stopped after"), "{why}");
    assert_eq!(results["environment"]["live check"], why);
    // Everything after the load happened as usual.
    let run = latest(dir.path());
    let history = std::fs::read_to_string(run.join("history.jsonl")).unwrap();
    for phase in ["heal", "closing", "end"] {
        assert!(history.contains(&format!("\"value\":\"{phase}\"")), "{phase}");
    }
    assert!(run.join("report.html").exists());
    danso(dir.path(), &["check", "danso-runs/latest"]).exits(1);
}

#[test]
fn a_healthy_run_goes_on_to_its_end() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let args =
        ["run", "raft-kv", "--time", "5s", "--rate", "300", "--faults", "kill", "--seed", "5"];
    counted(dir.path(), 100, &[&args[..], &["--check-live"]].concat())
        .exits(0)
        .says("no violation in");
    let results = results(&latest(dir.path()));
    assert_eq!(results["interrupted"], serde_json::Value::Null);
    let said = results["environment"]["live check"].as_str().unwrap();
    assert!(said.starts_with("no violation in"), "{said}");
}

//! A valid run has tested the system: operations overlap, nodes get time to serve, and each kind of
//! operation works after the last fault.

use std::path::Path;

use serde_json::Value;

use crate::harness::{Ran, danso, latest, nightly, project, results, turn};

const KILL: &str = r#"fault=[{kind="kill", args={at="1800ms", for="200ms"}}]"#;

fn run(dir: &Path, sets: &[&str]) -> Ran {
    let _turn = turn();
    let file = project().join("harness/cli/tests/it/tested/tickets.toml");
    let mut args = vec!["run", file.to_str().unwrap(), "--set", "seed=1"];
    args.extend(sets.iter().flat_map(|set| ["--set", set]));
    danso(dir, &args)
}

fn events(dir: &Path) -> Vec<Value> {
    let text = std::fs::read_to_string(latest(dir).join("history.jsonl")).unwrap();
    text.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn stat(dir: &Path, name: &str) -> u64 {
    let results = results(&latest(dir));
    let mut checkers = results["checkers"].as_array().unwrap().iter();
    checkers.find_map(|checker| checker["stats"][name].as_u64()).unwrap()
}

#[test]
fn bursts_find_a_race_at_a_low_rate() {
    let dir = tempfile::tempdir().unwrap();
    for seed in 1..=if nightly() { 10 } else { 1 } {
        let seed = format!("seed={seed}");
        run(dir.path(), &["target.env.MODE=race", "load.time=4s", &seed]).exits(1);
    }
    let healthy = run(dir.path(), &[]);
    healthy.exits(0).says("overlapped a write of their key; nodes served 100 % of the time");
    assert!(!healthy.out.contains("hardly tested"), "{}", healthy.out);
    let page = std::fs::read_to_string(latest(dir.path()).join("report.html")).unwrap();
    let [part, all] = ["overlapped-a-write", "succeeded"].map(|name| stat(dir.path(), name));
    assert!(page.contains(&format!("{part} of {all} successful operations overlapped")));
    let alone = run(dir.path(), &["load.processes=1", "load.time=500ms"]);
    alone.exits(0).says("races were hardly tested: 0 of").says("raise load.processes");
}

#[test]
fn a_service_that_does_not_write_after_a_crash_has_not_recovered() {
    let dir = tempfile::tempdir().unwrap();
    let kills = r#"fault=[{kind="kill", args={at=["1s", "1800ms"], for="200ms"}}]"#;
    for (mode, error) in [("read-only", "http-500"), ("unavailable", "http-503")] {
        let ran =
            run(dir.path(), &[kills, "expect.deadline=1s", &format!("target.env.MODE={mode}")]);
        ran.exits(1).says("no take has succeeded since F0").says(error);
        ran.says("expect.deadline = 1s").says("not reached: take (no success after healing)");
    }
    let checked = danso(dir.path(), &["check", "danso-runs/latest", "--trust"]);
    checked.exits(1).says("no take has succeeded since F0");
}

#[test]
fn operations_are_tried_again_after_the_checks_and_recorded() {
    let dir = tempfile::tempdir().unwrap();
    let repair = r#"check=[{run="touch {data}/repaired"}]"#;
    run(dir.path(), &[KILL, "target.env.MODE=read-only", repair]).exits(0);
    let events = events(dir.path());
    let resumed =
        events.iter().position(|it| it["f"] == "phase" && it["value"] == "recovery").unwrap();
    assert!(events[resumed..].iter().any(|event| event["f"] == "take" && event["type"] == "ok"));
    // As if danso had been killed during that phase.
    let lines: Vec<_> = events[..=resumed].iter().map(|event| format!("{event}\n")).collect();
    std::fs::write(latest(dir.path()).join("history.jsonl"), lines.concat()).unwrap();
    let checked = danso(dir.path(), &["check", "danso-runs/latest", "--trust"]);
    checked.exits(2).says("the controller died");
}

#[test]
fn generated_kills_wait_until_the_node_has_served() {
    let dir = tempfile::tempdir().unwrap();
    let ran = run(dir.path(), &["faults=kill", "load.time=4s", "target.env.START=2.5"]);
    ran.exits(0).says("skipped because nodes were restarting").says("(never injected)");
    let events = events(dir.path());
    let turns: Vec<_> =
        events.iter().filter(|it| it["f"] == "kill" || it["f"] == "node-ready").collect();
    assert!(turns.len() >= 3, "{turns:?}");
    for pair in turns[1..].as_chunks::<2>().0 {
        assert!(pair[0]["f"] == "node-ready" && pair[1]["f"] == "kill", "{turns:?}");
        let served = pair[1]["time"].as_u64().unwrap() - pair[0]["time"].as_u64().unwrap();
        assert!(served > 400_000_000, "{turns:?}");
    }
    assert!(stat(dir.path(), "served-ms") * 2 < stat(dir.path(), "load-ms"));
}

#[test]
fn kills_at_explicit_times_do_not_wait() {
    let dir = tempfile::tempdir().unwrap();
    let kills = r#"fault=[{kind="kill", args={at=["800ms", "1600ms"], for="50ms"}}]"#;
    run(dir.path(), &[kills, "target.env.START=2"]).exits(0).says("2 of 2 faults took effect");
    let events = events(dir.path());
    let between = events.split(|event| event["f"] == "heal").nth(1).unwrap();
    assert!(between.iter().all(|event| event["type"] != "ok"));
}

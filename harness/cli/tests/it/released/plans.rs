//! Stored plans: their operations and schedules run by today's rules.

use std::path::Path;

use serde_json::{Value, json};

use super::pins::assert_has_injections;
use super::{BASELINE, RELEASES, copy, exit_code, is_before, items, planned, read_json, since};
use crate::harness::{counted, danso, results, shell, turn};

const NOTE: &str = "today's rules";

#[test]
fn every_stored_plan_is_migrated() {
    for release in RELEASES {
        let dir = copy(release);
        // The programs of `apps` have not been built.
        let files = shell(dir.path(), "find . -name plan.json ! -path './apps/*'");
        for file in files.exits(0).out.lines() {
            println!("{file}");
            let stored = read_json(&dir.path().join(file));
            let Some(plan) = planned(dir.path(), &[file]) else { continue };
            assert_eq!(plan["format"], 2);
            for field in ["name", "seed", "node_seeds", "network"] {
                assert_eq!(plan[field], stored[field], "{field}");
            }
            for field in ["rate", "time_ns", "timeout_ns", "streams"] {
                assert_eq!(plan["load"][field], stored["load"][field], "load.{field}");
            }
            assert!(plan["target"]["params"].get("run rules").is_none());
            assert_has_injections(&plan, &stored);
        }
    }
}

/// The phases of a run, each with its calls: during the load, only those of the first process.
fn phases(run: &Path) -> Vec<(Value, Vec<Value>)> {
    let mut phases = vec![(Value::Null, Vec::new())];
    for line in std::fs::read_to_string(run.join("history.jsonl")).unwrap().lines() {
        let event: Value = serde_json::from_str(line).unwrap();
        if event["f"] == "phase" {
            phases.push((event["value"].clone(), Vec::new()));
        } else if event["type"] == "invoke" {
            let (phase, calls) = phases.last_mut().unwrap();
            if *phase != "load" || event["process"] == 0 {
                // A cas expects what its worker has read, which may have raced with a write.
                let drawn = if event["f"] == "cas" { &event["value"][1] } else { &event["value"] };
                calls.push(json!([event["f"], event["key"], drawn]));
            }
        }
    }
    phases
}

fn load(phases: &[(Value, Vec<Value>)]) -> &[Value] {
    &phases.iter().find(|(phase, _)| *phase == "load").unwrap().1
}

/// Replays a run, and compares its plan, operations and faults with the stored ones.
fn replay(release: &str, name: &str) {
    let (_turn, dir) = (turn(), copy(release));
    let dir = dir.path();
    println!("{name}");
    let Some(migrated) = planned(dir, &[&format!("{name}/plan.json")]) else { return };
    let code = match exit_code(&results(&dir.join(name))) {
        // The first releases did not notice that this system never recovers.
        0 if name == "read-only" => 2,
        code => code,
    };
    let printed = counted(dir, 10, &["replay", name, "-n", "1"]).exits(code).describe();
    let has_note = printed.lines().any(|line| line.starts_with("note: ") && line.contains(NOTE));
    assert!(has_note, "{printed}");

    let replayed = shell(dir, "find danso-runs -name history.jsonl -printf %h").out;
    let runs = [name, replayed.as_str()].map(|run| dir.join(run));
    let mut plan = read_json(&runs[1].join("plan.json"));
    // The new run observes all that today's rules need.
    assert_ne!(plan["observations"], migrated["observations"]);
    plan["observations"] = migrated["observations"].clone();
    assert_eq!(plan, migrated);

    let [stored, new] = runs.each_ref().map(|run| phases(run));
    if !is_before(release, BASELINE) {
        // What follows the first checks depends on the rules.
        let [stored, new] = [&stored, &new].map(|phases| {
            Vec::from_iter(phases.iter().map(|it| &it.0).take_while(|phase| **phase != "end"))
        });
        assert_eq!(new, stored);
    }
    // The number of operations depends on the machine.
    let common = load(&stored).len().min(load(&new).len()).max(1);
    assert_eq!(load(&new)[..common], load(&stored)[..common]);

    let [stored, new] = runs.each_ref().map(|run| {
        let results = results(run);
        let faults = items(&results["faults"]);
        faults.map(|it| json!([it["id"], it["kind"], it["nodes"]])).collect::<Vec<_>>()
    });
    assert!(stored.starts_with(&new) && new.is_empty() == stored.is_empty(), "{new:?}");
}

#[test]
fn stored_plans_keep_their_operations_and_schedules() {
    replay("61b86b71", "append");
    replay("61b86b71", "stop");
    replay("82139489", "rate");
    replay("d3d07adc", "read-only");
    replay(BASELINE, "read-only");
}

#[test]
#[ignore = "nightly"]
fn more_stored_plans_keep_their_operations_and_schedules() {
    for release in since("61b86b71") {
        for name in ["append", "custom", "kills", "read-only", "stop"] {
            replay(release, name);
        }
    }
    // Earlier releases had no bursts, in which the clients choose one key.
    for release in since("82139489") {
        replay(release, "rate");
    }
    for name in ["chained", "limit", "settings"] {
        replay(BASELINE, name);
    }
}

#[test]
fn a_run_of_the_first_release_is_replayed() {
    let (_turn, dir) = (turn(), copy(RELEASES[0]));
    danso(dir.path(), &["replay", "append", "-n", "1"]).exits(0).says(NOTE);
}

/// The calls of a test file's workload depend on timing, so `replay` cannot compare them.
#[test]
fn stored_plans_keep_their_own_clients() {
    let (_turn, dir) = (turn(), copy("1d9f9a9b"));
    for (name, operation) in [("bundled-client", "write"), ("choices", "chunk")] {
        let out = format!("runs-of-{name}");
        counted(dir.path(), 30, &["replay", name, "-n", "1", "--out", &out]).exits(0);
        let search = format!(r#"grep -rq --include history.jsonl '"f":"{operation}"' {out}"#);
        shell(dir.path(), &search).exits(0);
    }
}

/// Runs the plan of a service with a bug that the rules of the plan's release did not find.
fn assert_shows_bug(bug: &str, code: i32, finding: &str) {
    let (_turn, dir) = (turn(), copy(BASELINE));
    let plan = format!("hidden_bugs/{bug}/plan.json");
    let ran = danso(dir.path(), &["run", &plan]);
    if !ran.lacks_fault() {
        ran.exits(code).says(finding).says(NOTE);
    }
}

#[test]
fn an_old_plan_shows_a_race_for_the_first_use() {
    assert_shows_bug("race", 1, "non-linearizable");
}

#[test]
fn an_old_plan_shows_a_key_that_stays_locked() {
    assert_shows_bug("stale-lock", 1, "no put on key k");
}

#[test]
fn an_old_plan_shows_a_partial_recovery() {
    assert_shows_bug("pool", 2, "pay has recovered only in part");
}

#[test]
fn an_old_plan_shows_a_service_that_hangs() {
    assert_shows_bug("hangs", 1, "no-recovery");
}

#[test]
fn a_plan_of_a_later_release_is_rejected() {
    let dir = copy("82139489");
    let path = dir.path().join("rate/plan.json");
    let stored = read_json(&path);
    for (field, value, advice) in [
        ("/format", json!(3), "upgrade danso"),
        ("/target/params/run rules/version", json!(99), "upgrade danso"),
        ("/target/params/run rules/version", json!("x"), "restore the file"),
    ] {
        let mut plan = stored.clone();
        *plan.pointer_mut(field).unwrap() = value;
        std::fs::write(&path, plan.to_string()).unwrap();
        for args in
            [["check", "rate"], ["report", "rate"], ["replay", "rate"], ["run", "rate/plan.json"]]
        {
            danso(dir.path(), &args).exits(254).says("plan.json").says(advice);
        }
    }
}

#[test]
fn a_seed_gives_the_plan_of_the_first_release() {
    let dir = copy(RELEASES[0]);
    // Not `queue`: faults without times of their own are drawn differently now.
    for (name, test) in [
        ("append", "noop --workload append --time 300ms --rate 60 --seed 2 --faults none"),
        ("bank", "two-phase --time 1s --rate 40 --seed 2 --faults none"),
        ("crdt-set", "crdt --time 1s --rate 40 --seed 2 --faults none"),
        ("lock", "lock --time 1s --rate 40 --seed 2 --faults none"),
        ("saga", "saga --time 1s --rate 20 --seed 2 --faults none"),
        ("split-brain", "test.toml --seed 1"),
    ] {
        let run = dir.path().join(name);
        let Some(plan) = planned(&run, &test.split(' ').collect::<Vec<_>>()) else { continue };
        let stored = planned(&run, &["plan.json"]).unwrap();
        for field in ["name", "target", "node_seeds", "load", "schedule", "expect"] {
            assert_eq!(plan[field], stored[field], "{name}: {field}");
        }
        // Workloads have more parameters now.
        for (key, value) in stored["workload"]["params"].as_object().unwrap() {
            assert_eq!(plan["workload"]["params"][key], *value, "{name}: {key}");
        }
    }
}

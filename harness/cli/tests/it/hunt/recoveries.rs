//! Hunts find damage that a later restart would repair: that of a long outage, and of a disturbed recovery.

use serde_json::json;
use tempfile::TempDir;

use super::stored;
use crate::harness::{Ran, danso, project, turn};

/// A copy of the services; `None` if this machine lacks a fault of this test.
fn services(test: &str) -> Option<TempDir> {
    let dir = tempfile::tempdir().unwrap();
    let source = project().join("harness/cli/tests/it/hunt/recoveries");
    for name in ["services.py", test] {
        std::fs::copy(source.join(name), dir.path().join(name)).unwrap();
    }
    (!danso(dir.path(), &["plan", test]).lacks_fault()).then_some(dir)
}

fn hunt(dir: &TempDir, options: &str) -> Ran {
    let words = format!("hunt {options} --seed 1 --shrink 0s --until-found");
    danso(dir.path(), &Vec::from_iter(words.split(' ')))
}

/// The plan of the run of the first finding.
fn plan_of_finding(dir: &TempDir) -> danso_vocab::Plan {
    let folder = stored(dir.path())["found"][0]["folder"].as_str().unwrap().to_owned();
    let file = dir.path().join("danso-hunts/latest").join(folder).join("plan.json");
    danso_vocab::codec::plan::read(&std::fs::read(file).unwrap()).unwrap()
}

fn kinds_of_finding(dir: &TempDir) -> Vec<String> {
    plan_of_finding(dir).schedule.injections.iter().map(|it| it.fault.kind.to_string()).collect()
}

#[test]
fn a_node_that_serves_before_it_has_recovered_is_found_with_a_slow_disk() {
    let _turn = turn();
    let Some(dir) = services("store.toml") else { return };
    hunt(&dir, "store.toml --budget 3m --jobs 1 --set target.env.BUG=yes").exits(1);
    assert!(kinds_of_finding(&dir).contains(&"kill".to_owned()));
}

#[test]
#[ignore = "nightly"]
fn a_session_that_expires_is_found_with_a_single_outage() {
    let _turn = turn();
    let Some(dir) = services("session.toml") else { return };
    hunt(&dir, "session.toml --budget 70s --jobs 5 --set target.env.BUG=yes").exits(1);
    assert_eq!(kinds_of_finding(&dir), ["kill"]);
    let ran = hunt(&dir, "session.toml --budget 70s --jobs 5");
    ran.exits(0).says("s: kill of db").says("single outages not tried yet");
    let outages = stored(dir.path())["outages"].take();
    let longest = json!({"kind": "kill", "role": "db", "all_nodes": false, "length_ms": 60_000, "tried": false});
    assert_eq!(outages[5], longest);
    assert!(outages.as_array().unwrap().iter().any(|outage| outage["tried"] == true), "{outages}");
}

#[test]
#[ignore = "nightly"]
fn a_recovery_that_drops_work_is_found_with_a_fault_of_its_database() {
    let _turn = turn();
    let Some(dir) = services("jobs.toml") else { return };
    hunt(&dir, "jobs.toml --budget 3m --jobs 1 --set target.env.BUG=yes")
        .exits(1)
        .says("no job stays open");
    hunt(&dir, "jobs.toml --budget 1m").exits(0);
    assert!(stored(dir.path())["strategies_ms"]["faults of dependencies in a recovery"].is_u64());
}

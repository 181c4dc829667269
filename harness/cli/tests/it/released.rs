//! The first release: programs written for it compile and work, and its files are read. `later` has
//! the same for the other releases.

use crate::harness::{danso, project, results};
use std::path::{Path, PathBuf};

mod apps;
mod hunts;
mod later;

/// Run folders that the first release recorded, with their verdicts, and what `danso check` counts.
const RUNS: &[(&str, i32)] = &[
    ("append", 0),
    ("bank", 0),
    ("crdt-set", 0),
    ("lock", 0),
    ("queue", 0),
    ("saga", 0),
    ("split-brain", 1),
];

fn folder() -> PathBuf {
    project().join("harness/cli/tests/it/released/runs")
}

/// A copy that may be written to.
fn copy(run: &str, to: &Path) -> PathBuf {
    let to = to.join(run);
    std::fs::create_dir(&to).unwrap();
    for file in std::fs::read_dir(folder().join(run)).unwrap() {
        let file = file.unwrap();
        std::fs::copy(file.path(), to.join(file.file_name())).unwrap();
    }
    to
}

#[test]
fn run_folders_of_the_first_release_are_read() {
    let dir = tempfile::tempdir().unwrap();
    for (name, code) in RUNS {
        let run = copy(name, dir.path());
        let stored = results(&run);
        let checked = danso(dir.path(), &["check", name]);
        checked.exits(*code);
        for anomaly in stored["checkers"][0]["anomalies"].as_array().unwrap() {
            checked.says(anomaly["name"].as_str().unwrap());
        }
        danso(dir.path(), &["report", name]).exits(0);
        let page = std::fs::read_to_string(run.join("report.html")).unwrap();
        let reason = stored["reason"].as_str().unwrap().split('#').next().unwrap();
        assert!(reason.split("; ").all(|property| page.contains(property)), "{name}");
    }
    let shrunk = danso(dir.path(), &["shrink", "split-brain", "--out", "few.jsonl"]);
    shrunk.exits(1).says("stale-read");
    danso(dir.path(), &["replay", "append", "-n", "1"]).exits(0);
    for (name, verdict) in [("append", "valid"), ("split-brain", "invalid")] {
        let proof = format!("{name}/certificate.json");
        danso(dir.path(), &["verify", &proof, name]).exits(0).says(verdict);
    }
}

#[test]
fn test_files_of_the_first_release_are_read() {
    let dir = tempfile::tempdir().unwrap();
    let run = copy("split-brain", dir.path());
    danso(&run, &["plan", "test.toml"]).exits(0).says("partition");
}

#[test]
fn a_seed_gives_the_plan_of_the_first_release() {
    // Not `queue`: faults without times of their own are drawn differently now.
    for (name, test) in [
        ("append", "noop --workload append --time 300ms --rate 60 --seed 2 --faults none"),
        ("bank", "two-phase --time 1s --rate 40 --seed 2 --faults none"),
        // Its `settle` was the default then.
        ("crdt-set", "crdt --time 1s --rate 40 --seed 2 --faults none --param settle=3000"),
        ("lock", "lock --time 1s --rate 40 --seed 2 --faults none"),
        ("saga", "saga --time 1s --rate 20 --seed 2 --faults none"),
        ("split-brain", "test.toml --seed 1"),
    ] {
        let run = folder().join(name);
        let stored = std::fs::read(run.join("plan.json")).unwrap();
        let stored: serde_json::Value = serde_json::from_slice(&stored).unwrap();
        let args: Vec<&str> = ["plan", "--json"].into_iter().chain(test.split(' ')).collect();
        let mut plan: serde_json::Value =
            serde_json::from_str(&danso(&run, &args).exits(0).out).unwrap();
        // Workloads have more parameters now.
        let params = plan["workload"]["params"].as_object_mut().unwrap();
        params.retain(|name, _| stored["workload"]["params"].get(name).is_some());
        plan["target"]["params"].as_object_mut().unwrap().remove("run rules").unwrap();
        assert_eq!(plan, stored, "{name}");
    }
}

#[test]
fn a_certificate_of_a_run_begins_as_its_workload_does() {
    let dir = tempfile::tempdir().unwrap();
    copy("split-brain", dir.path());
    let args = ["check", "split-brain", "--initial", "12", "--certificate", "proof.json"];
    danso(dir.path(), &args).exits(254).says("--initial needs --model");
    assert!(!dir.path().join("proof.json").exists());
}

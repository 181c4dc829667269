//! The first release: programs written for it compile and work, and its files are read. `later` has
//! the same for the other releases.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use danso::Test;
use danso::prelude::*;
use danso::vocab::{Event, Time};

use crate::harness::{danso, project, results};

mod apps;
mod hunts;
mod later;
#[allow(deprecated, unused_imports, reason = "these names were released")]
mod later_names;
#[allow(deprecated, unused_imports, reason = "these names were those of the first release")]
mod names;
#[allow(deprecated, reason = "these names were those of the first release")]
mod program;

#[test]
fn a_program_for_the_first_release_works() {
    for (seen, verdict) in [(1, Verdict::Valid), (0, Verdict::Invalid)] {
        let history = program::by_hand(seen);
        assert_eq!(program::judge(&history), verdict);
        let (read, kind) = program::load(&program::store(&history)).unwrap();
        assert_eq!((read.len(), kind), (history.len(), "JSON"));
        let events = [
            Event::Invoke { process: Process(0), node: None, call: Call::new("read", ()) },
            Event::Complete { process: Process(0), outcome: Outcome::Ok((1 - seen).into()) },
        ];
        let events: Vec<_> = (1..).map(Time).zip(events).collect();
        assert_eq!(program::watch(&events).is_none(), verdict == Verdict::Valid);
    }
    assert_eq!(program::values(), "{\"a\":[1,null]}");
    assert!(program::others().iter().all(|checker| !checker.decides().is_empty()));
    let wrong = danso::vocab::certificate::Rejected::Wrong("no".to_owned());
    assert_eq!(program::complaint(&wrong), "no");
}

#[test]
fn a_workload_for_the_first_release_runs() {
    let dir = tempfile::tempdir().unwrap();
    let memory = program::Memory(Arc::new(Mutex::new(Value::Int(0))));
    let test = Test::new(Arc::new(memory), &program::NUMBERS).nodes(1).set("params.first", 7);
    let test = test.rate(200).time(Duration::from_millis(500)).faults("none").network("none");
    // Concurrent writes end in any order, so the last one to be answered can have been replaced.
    let report = test.processes(1).out(dir.path()).run().unwrap();
    report.assert_valid();
}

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
        let (clients, counts) = program::folder(&run);
        assert!(clients == 10 && counts.values().all(|counts| counts.total() > 0), "{name}");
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

//! Whole runs.

use std::sync::atomic::{AtomicUsize, Ordering};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::harness::{Ran, conclusive, counted, danso, latest, recorded, results, start, turn};

#[test]
fn a_run_leaves_a_complete_folder_that_can_be_checked_and_reported_again() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let faults = "partition,kill,pause";
    let args =
        ["run", "raft-kv", "--time", "12s", "--rate", "300", "--seed", "5", "--faults", faults];
    let said = danso(dir.path(), &args);
    said.exits(0).says("seed 5:").says("report.html").says("reproduce   danso run raft-kv");
    let run = latest(dir.path());
    for file in
        ["plan.json", "history.jsonl", "results.json", "report.html", "undo.log", "danso.log"]
    {
        assert!(run.join(file).exists(), "{file}");
    }
    assert!(run.join("nodes/n1/stderr.log").exists());
    let results = results(&run);
    assert_eq!(results["verdict"], "valid");
    let faults = results["faults"].as_array().unwrap();
    assert!(faults.iter().all(|f| f["bit"] == true), "{faults:?}");
    for kind in ["partition", "kill", "pause"] {
        assert!(faults.iter().any(|f| f["kind"] == kind), "{kind}");
    }
    let planned = danso(dir.path(), &[&["plan"], &args[1..], &["--json"]].concat());
    assert_eq!(planned.out, std::fs::read_to_string(run.join("plan.json")).unwrap());

    danso(dir.path(), &["check", "danso-runs/latest"]).exits(0).says("linearizable");
    std::fs::remove_file(run.join("report.html")).unwrap();
    std::fs::remove_file(run.join("results.json")).unwrap();
    danso(dir.path(), &["report", "danso-runs/latest"]).exits(0);
    assert!(run.join("report.html").exists());
}

#[test]
fn a_stored_plan_runs_again() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let args = ["plan", "raft-kv", "--time", "2s", "--faults", "none", "--rate", "200", "--json"];
    let planned = danso(dir.path(), &args);
    std::fs::write(dir.path().join("p.json"), &planned.out).unwrap();
    counted(dir.path(), 100, &["run", "p.json"]).exits(0);
    let stored = std::fs::read_to_string(latest(dir.path()).join("plan.json")).unwrap();
    assert_eq!(stored, planned.out);
    danso(dir.path(), &["run", "p.json", "--nodes", "5"]).exits(254).says("complete");
}

#[test]
fn the_controller_alone_runs_without_nodes() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    counted(dir.path(), 100, &["run", "noop", "--time", "500ms"]).exits(0).says("left out: kill");
}

#[test]
fn an_interrupted_run_heals_checks_and_reports() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let child = start(dir.path(), &["run", "raft-kv", "--time", "300s", "--rate", "200"]);
    recorded(dir.path(), |history| history.matches("\"ok\"").count() > 200);
    kill(Pid::from_raw(child.id() as i32), Signal::SIGINT).unwrap();
    let said = Ran::new(&child.wait_with_output().unwrap());
    said.exits(2).says("SIGINT").says("report.html");
    let run = latest(dir.path());
    assert_eq!(results(&run)["interrupted"], "SIGINT");
    let faults = results(&run)["faults"].as_array().unwrap().clone();
    assert!(faults.last().unwrap()["start_ns"].is_null(), "the load went on to its end");
    assert!(std::fs::read_to_string(run.join("report.html")).unwrap().contains("SIGINT"));
}

#[test]
fn a_drawn_fault_without_effect_is_listed_and_a_scheduled_one_makes_the_run_unknown() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let plan = |faults: &str| {
        let args =
            ["plan", "crdt", "--time", "15s", "--seed", "9091", "--faults", faults, "--json"];
        let plan: serde_json::Value =
            serde_json::from_str(&danso(dir.path(), &args).exits(0).out).unwrap();
        let schedule = plan["schedule"].as_array().unwrap().iter();
        let effects = schedule.map(|fault| fault["args"]["effect"].as_str().unwrap().to_owned());
        effects.collect::<std::collections::BTreeSet<_>>()
    };
    assert_eq!(plan("auto"), ["optional".to_owned()].into());
    assert_eq!(plan("kill"), ["some".to_owned()].into());
    let run = |effect: &str| {
        let fault = |at: &str, check: &str| {
            format!(
                "[[fault]]\nkind = 'custom'\nargs = {{ inject = 'true', heal = 'true', nodes = 'none', \
                 check = '{check}', at = ['{at}'], for = '100ms', effect = '{effect}' }}\n"
            )
        };
        let test =
            "workload = 'register'\nload = { time = '3s', rate = 100 }\n[target]\nkind = 'noop'\n";
        let test = format!("{test}{}{}", fault("100ms", "true"), fault("1s", "false"));
        std::fs::write(dir.path().join("t.toml"), test).unwrap();
        danso(dir.path(), &["run", "t.toml"])
    };
    run("optional").exits(0).says("1 of 2 faults took effect (no observed effect: F1 custom)");
    danso(dir.path(), &["check", "danso-runs/latest"]).exits(0);
    run("each").exits(2).says("fault F1 (custom) had no observed effect");
    run("never").exits(254).says("expected each, some or optional");
}

#[test]
fn two_runs_at_once_do_not_disturb_each_other() {
    let _turn = turn();
    for network in ["auto", "proxy", "none"] {
        let dir = tempfile::tempdir().unwrap();
        let args = ["run", "raft-kv", "--time", "4s", "--rate", "100", "--faults"];
        let faults = if network == "none" { "kill" } else { "partition" };
        let args = [&args[..], &[faults, "--network", network]].concat();
        // With these seeds every partition cuts the leader off from another node, so that packets
        // are dropped.
        let started = AtomicUsize::new(0);
        let run = |seed| {
            started.fetch_add(1, Ordering::Relaxed);
            counted(dir.path(), 100, &[&args[..], &["--seed", seed]].concat())
        };
        std::thread::scope(|scope| {
            let other = scope.spawn(|| conclusive(|| run("6")));
            conclusive(|| run("11")).exits(0);
            other.join().unwrap().exits(0);
        });
        let runs = std::fs::read_dir(dir.path().join("danso-runs/raft-kv")).unwrap().count();
        assert_eq!(runs, started.into_inner(), "a folder each");
    }
}

#[test]
fn a_load_can_end_by_a_count_and_its_cluster_stops_in_good_order() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let args = ["run", "raft-kv", "--time", "100ms", "--faults", "none", "--rate", "200"];
    counted(dir.path(), 100, &args).exits(0);
    let run = latest(dir.path());
    let history = std::fs::read_to_string(run.join("history.jsonl")).unwrap();
    let (load, _) = history.split_once(r#""value":"heal""#).unwrap();
    assert!(load.matches(r#""type":"ok""#).count() >= 100, "{load}");
    assert_eq!(history.matches("node-up").count(), 3, "each node starts once");
    assert!(crate::killed::processes(run.to_str().unwrap()).is_empty());
    let environment = &results(&run)["environment"];
    for what in ["cluster ready after", "teardown"] {
        let text = environment[what].as_str().unwrap();
        assert!(text.trim_end_matches(" s").parse::<f64>().is_ok(), "{what}: {text}");
    }
}

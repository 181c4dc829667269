//! What faults and exits mean in a cluster whose kubelet and Chaos Mesh behave as the real ones.

use std::process::Stdio;

use serde_json::{Value, json};

use super::{Cluster, effects};
use crate::harness::{DANSO, Ran, latest, results, turn};

/// Runs the example for a few seconds with these faults: kind, node, start and duration in seconds.
fn run(cluster: &Cluster, faults: &[(&str, &str, f64, f64)]) -> Ran {
    let one = |(kind, node, at, lasts): &(&str, &str, f64, f64)| {
        format!(
            "{{kind=\"{kind}\", args={{nodes=[\"{node}\"], at=[\"{at}s\"], for=\"{lasts}s\"}}}}"
        )
    };
    let faults = faults.iter().map(one).collect::<Vec<_>>().join(",");
    cluster.here(&format!("danso run cluster.toml --time 12s --set 'fault=[{faults}]'"))
}

/// The notes of the latest run after its load began, each with its first node.
fn notes(cluster: &Cluster) -> Vec<String> {
    let history = latest(cluster.dir.path()).join("history.jsonl");
    let history = std::fs::read_to_string(history).unwrap();
    let events = history.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let events = events.skip_while(|event| event["value"] != "load");
    let note =
        |event: Value| Some(format!("{} {}", event["f"].as_str()?, event["nodes"][0].as_str()?));
    events.filter_map(note).filter(|note| !note.starts_with("leader")).collect()
}

#[test]
#[ignore = "nightly"]
fn a_killed_node_cannot_shut_down() {
    let _turn = turn();
    let node =
        "node raft-kv --id {id} --listen 0.0.0.0:7000 --seed 7 --peers {peers} --data {data}";
    let script = format!(
        "trap 'touch {{data}}/terminated; exit' TERM; printf 'a \\377 z\\n'; {DANSO} {node} & wait"
    );
    let Some(cluster) = Cluster::new(&json!({"command": ["sh", "-c", script]})) else { return };
    run(&cluster, &[("kill", "n1", 1.0, 1.0)]).exits(0).says("killed with SIGKILL");
    assert!(!cluster.file("volumes/0/terminated").exists());
    let output = latest(cluster.dir.path()).join("nodes/n1/stdout.log");
    let output = std::fs::read_to_string(output).unwrap();
    assert!(output.contains("a \u{fffd} z\n") && output.contains("listening on"), "{output}");
    cluster.kubectl("delete --raw /api/v1/namespaces/shop/pods/db-1").exits(0);
    super::until("a deletion sends SIGTERM", || cluster.file("volumes/1/terminated").exists());
}

#[test]
#[ignore = "nightly"]
fn a_program_with_pid_1_is_killed_by_chaos_mesh_or_not_at_all() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({"share": false})) else { return };
    run(&cluster, &[("kill", "n1", 1.0, 1.0)]).exits(0).says("killed by PodChaos");
    assert_eq!(cluster.resources(), "");
    let Some(cluster) = Cluster::new(&json!({"share": false, "chaos": []})) else { return };
    run(&cluster, &[("kill", "n1", 1.0, 1.0)]).exits(254).says("would not be a crash");
}

#[test]
#[ignore = "nightly"]
fn an_exit_is_judged_without_relying_on_events() {
    let _turn = turn();
    for (config, happenings, code, text) in [
        (json!({}), &["sidecar", "kill"][..], 1, "node-crashed"),
        (json!({"probe": true, "events": 0}), &["probe"], 0, "probably a failed liveness"),
    ] {
        let Some(cluster) = Cluster::new(&config) else { return };
        let mut danso = cluster.command(DANSO);
        danso.args(["run", "cluster.toml", "--time", "8s", "--set", "fault=[]"]);
        let mut danso = danso.stdout(Stdio::null()).spawn().unwrap();
        cluster.recorded("\"load\"");
        happenings.iter().for_each(|what| cluster.happens(what, "db-0"));
        assert_eq!(danso.wait().unwrap().code(), Some(code));
        cluster.recorded(text);
    }
}

#[test]
#[ignore = "nightly"]
fn a_node_is_down_while_it_is_stopped_and_no_other_fault_uses_it() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({"react": 3})) else { return };
    let faults = [("stop", "n1", 1.0, 2.0), ("stop", "n1", 2.0, 0.1), ("pause", "n1", 2.5, 0.1)];
    // Faults that were asked for had no effect.
    run(&cluster, &faults).exits(2).says("0 of 1 nodes were running");
    let notes = notes(&cluster);
    let last = ["node-down n1", "stop n1", "node-up n1", "heal n1"].map(str::to_owned);
    assert!(notes.ends_with(&last), "{notes:?}");
    assert_eq!(cluster.kubectl("get pod db-0 -o jsonpath={.spec..image}").out, "db:1");
}

#[test]
#[ignore = "nightly"]
fn a_fault_that_a_new_pod_escapes_has_no_effect() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({})) else { return };
    let said = run(&cluster, &[("partition", "n1", 0.5, 9.0), ("kill", "n2", 3.0, 0.5)]);
    said.exits(2).says("NetworkChaos no longer applied to n2");
    run(&cluster, &[("clock", "n1", 0.5, 9.0), ("kill", "n2", 3.0, 0.5)]).exits(0);
    assert!(effects(&cluster, 2)[0].starts_with("applied, not observed"));
}

#[test]
#[ignore = "nightly"]
fn a_resource_that_cannot_be_applied_is_removed() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({"broken": ["timechaos"]})) else { return };
    run(&cluster, &[("clock", "n1", 0.5, 1.0)]).exits(2);
    let faults = results(&latest(cluster.dir.path()))["faults"].to_string();
    assert!(
        faults.contains("the daemon cannot apply it") && !faults.contains("remains"),
        "{faults}"
    );
    assert_eq!(cluster.resources(), "");
}

#[test]
#[ignore = "nightly"]
fn a_run_needs_the_right_to_watch() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({"forbidden": ["watch pods"]})) else { return };
    let said = run(&cluster, &[]);
    assert_ne!(said.code, Some(0));
    said.says("you may not watch pods in shop");
}

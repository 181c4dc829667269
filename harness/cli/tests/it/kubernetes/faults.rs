//! What faults and exits mean in a cluster whose kubelet and Chaos Mesh behave as the real ones.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use serde_json::json;

use super::{Cluster, effects, notes};
use crate::harness::{DANSO, Ran, install, latest, results, turn};

/// Runs the example until a fault of `n1` and its follow-ups are over. It has the label `first`.
fn run(cluster: &Cluster, (kind, args): (&str, &str), follow_ups: &[(&str, &str)]) -> Ran {
    let args = format!("nodes=['n1'], at=['2s'], label='first', ends-load=true, {args}");
    cluster.run(60, &[&[(kind, &*args)], follow_ups].concat())
}

/// Whether each fault of the latest run took effect.
fn took_effect(cluster: &Cluster) -> Vec<bool> {
    let results = results(&latest(cluster.dir.path()));
    results["faults"].as_array().unwrap().iter().map(|fault| fault["bit"] == true).collect()
}

#[test]
#[ignore = "nightly"]
fn a_program_with_pid_1_is_killed_by_chaos_mesh_or_its_pod_is_deleted() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({"share": false})) else { return };
    let said = run(&cluster, ("kill", "for='1s'"), &[]);
    assert!(!said.exits(0).says("killed by PodChaos").out.contains("not a crash"));
    assert_eq!(cluster.resources(), "");
    let Some(cluster) = Cluster::new(&json!({"share": false, "chaos": []})) else { return };
    let no_crash = "deletes the pod, which is SIGTERM, not a crash";
    cluster.here("danso plan cluster.toml --faults kill").exits(0).says(no_crash);
    run(&cluster, ("kill", "for='1s'"), &[]).exits(0).says("deleted (SIGTERM, not a crash)");
    let warnings = results(&latest(cluster.dir.path()))["environment"]["warnings"].to_string();
    assert!(warnings.contains(no_crash), "{warnings}");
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
        let act = || happenings.iter().for_each(|what| cluster.happens(what, "db-0"));
        cluster.run_while(15, act).exits(code);
        cluster.recorded(text);
    }
}

#[test]
#[ignore = "nightly"]
fn a_node_is_down_while_it_is_stopped_and_no_other_fault_uses_it() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({"react": 3})) else { return };
    let meanwhile = "nodes=['n1'], after='first', when='injected', for='100ms'";
    let said = run(&cluster, ("stop", "for='3s'"), &[("stop", meanwhile), ("pause", meanwhile)]);
    // No pause took effect, although one was asked for.
    said.exits(2).says("(pause) had no observed effect: 0 of 1 nodes were running");
    assert_eq!(took_effect(&cluster), [true, false, false]);
    let notes = notes(&cluster);
    let expected = ["node-down n1", "stop n1", "node-up n1", "heal n1"].map(str::to_owned);
    assert!(notes.starts_with(&expected[..2]) && notes.ends_with(&expected[2..]), "{notes:?}");
    assert_eq!(notes.iter().filter(|note| note.starts_with("node-")).count(), 2, "{notes:?}");
    assert_eq!(cluster.kubectl("get pod db-0 -o jsonpath={.spec..image}").out, "db:1");
}

#[test]
#[ignore = "nightly"]
fn a_second_pause_does_not_end_the_first() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({})) else { return };
    let second = ("pause", "nodes=['n1'], after='first', when='injected', for='100ms'");
    run(&cluster, ("pause", "for='3s'"), &[second]).exits(0).says("0 of 1 nodes were running");
    assert_eq!(took_effect(&cluster), [true, false]);
}

#[test]
#[ignore = "nightly"]
fn a_fault_that_a_new_pod_escapes_has_no_effect() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({})) else { return };
    let kill =
        [("kill", "nodes=['n2'], after='first', when='injected', for='100ms', label='kill'")];
    let until = "for='100ms', until='kill', until-when='healed'";
    let said = run(&cluster, ("partition", &format!("shape='one', {until}")), &kill);
    said.exits(2).says("NetworkChaos no longer applied to n2");
    run(&cluster, ("clock", until), &kill).exits(0);
    assert!(effects(&cluster, 2)[0].starts_with("applied, not observed"));
}

#[test]
#[ignore = "nightly"]
fn a_fault_that_skips_a_pod_has_no_effect() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({"skipped": ["db-2"]})) else { return };
    let said = run(&cluster, ("partition", "shape='one', for='1s'"), &[]);
    said.exits(2).says("Chaos Mesh did not apply NetworkChaos to db-2");
}

#[test]
#[ignore = "nightly"]
fn the_evidence_of_a_disk_fault_says_what_it_missed() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({})) else { return };
    let inner =
        "nodes=['n1'], after='first', when='injected', op='fsync', for='100ms', label='inner'";
    let outer = ("disk-slow", "op='write', for='100ms', until='inner', until-when='healed'");
    run(&cluster, outer, &[("disk-error", inner)]).exits(0).says("all faults were applied, not");
    let effects = effects(&cluster, 2);
    assert!(effects[0].ends_with("when another disk fault began or ended"), "{effects:?}");
    assert!(effects[1].ends_with("syncs of directories are not affected"), "{effects:?}");
}

#[test]
#[ignore = "nightly"]
fn a_resource_that_cannot_be_applied_is_removed() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({"broken": ["timechaos"]})) else { return };
    cluster.run(10, &[("clock", "nodes=['n1'], at=['1s'], for='1s'")]).exits(2);
    let faults = results(&latest(cluster.dir.path()))["faults"].to_string();
    assert!(
        faults.contains("the daemon cannot apply it") && !faults.contains("remains"),
        "{faults}"
    );
    assert_eq!(cluster.resources(), "");
}

#[test]
#[ignore = "nightly"]
fn faults_that_the_daemon_could_not_apply_are_rejected_in_the_plan() {
    let _turn = turn();
    for (config, fault, why) in [
        (json!({"host-network": true}), "delay", "does not work in pods with hostNetwork"),
        (json!({"processor": "aarch64"}), "disk-slow", "db-0 runs on arm64"),
        (json!({"runtime": "docker"}), "clock", "expects docker, but containerd runs there"),
    ] {
        let Some(cluster) = Cluster::new(&config) else { return };
        cluster.here(&format!("danso plan cluster.toml --faults {fault}")).exits(254).says(why);
    }
}

#[test]
#[ignore = "nightly"]
fn faults_of_resources_need_no_rights_on_this_machine() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({})) else { return };
    install(Path::new(DANSO), &cluster.file("danso"));
    std::fs::set_permissions(cluster.dir.path(), Permissions::from_mode(0o777)).unwrap();
    let user = "setpriv --reuid 65534 --regid 65534 --clear-groups";
    let fault = |kind| format!("{{kind=\"{kind}\", args={{at=[\"1s\"], for=\"1s\"}}}}");
    let faults = ["cpu", "memory", "disk-slow"].map(fault).join(",");
    let run = format!("{user} ./danso run cluster.toml --time 10s --set 'fault=[{faults}]'");
    cluster.here(&run).exits(0).says("all faults were applied, not observed");
}

#[test]
#[ignore = "nightly"]
fn a_run_needs_the_right_to_watch() {
    let _turn = turn();
    let Some(cluster) = Cluster::new(&json!({"forbidden": ["watch pods"]})) else { return };
    cluster.run(5, &[]).exits(255).says("you may not watch pods in shop");
}

//! Systems of several services: faults and clients address roles, nodes resolve them, and services
//! that exit are restarted.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use super::{notes, read, scripted};
use crate::harness::{danso, latest, project, turn};

/// n1 to n3 are `db`, of which n2 leads; n4 and n5 are `shard` and both lead; n6 is `hotel`, n7
/// `watcher`, and n8 `web`, whose first two starts fail. Each start adds a line to a file.
const SERVICES: &str = r#"
    [target]
    kind = "process"
    command = ["sh", "-c", "echo >> starts; echo {role}-{index} started; exec sleep 600"]
    ready = "log started"
    ready-timeout = "60s"
    [[target.role]]
    name = "db"
    nodes = 3
    primary = "log db-2"
    [[target.role]]
    name = "shard"
    nodes = 2
    primary = "log shard"
    [[target.role]]
    name = "hotel"
    nodes = 1
    ports = [8100]
    [[target.role]]
    name = "watcher"
    nodes = 1
    command = ["python3", "{dir}/watch.py", "hotel", "db-1"]
    [[target.role]]
    name = "web"
    nodes = 1
    restart = "always"
    command = ["sh", "-c", """
        echo >> starts; [ $(wc -l < starts) -gt 2 ] || exit 3
        cp /etc/hosts hosts; echo started; exec sleep 600"""]

    [[fault]]
    kind = "partition"
    args = { nodes = "watcher", with = "hotel", at = ["0s"], for = "4s" }
    [[fault]]
    kind = "kill"
    args = { nodes = "db:primaries", at = ["0s"], for = "2s" }
    [[fault]]
    kind = "kill"
    args = { nodes = "shard:one-primary", at = ["0s"], for = "2s" }
    [[fault]]
    kind = "kill"
    args = { nodes = "db", spare = "db:2", at = ["0s"], for = "2s" }
    [[fault]]
    kind = "kill"
    args = { nodes = ["hotel", "web"], at = ["0s"], for = "2s" }

    [schedule]
    spare = "db:1"
"#;

fn services() -> tempfile::TempDir {
    let dir = scripted(SERVICES);
    let watch = project().join("harness/cli/tests/it/declared/watch.py");
    std::fs::copy(watch, dir.path().join("watch.py")).unwrap();
    dir
}

fn events(run: &Path) -> Vec<Value> {
    read(run.join("history.jsonl")).lines().map(|line| line.parse().unwrap()).collect()
}

#[test]
fn faults_clients_and_host_names_address_roles() {
    let dir = services();
    let switch = danso(dir.path(), &["plan", "t.toml", "--time", "4s", "--network", "switch"]);
    danso_testing::require!(switch.code == Some(0), "the network switch: {}", switch.err);
    let _turn = turn();
    let sets =
        ["client.role=web", "client.ops.generate.role=hotel", "client.env.REQUESTS=requests"];
    let sets: Vec<_> = sets.iter().flat_map(|set| ["--set", set]).collect();
    let args = ["run", "t.toml", "--time", "4s", "--network", "switch"];
    let said = danso(dir.path(), &[&args[..], &sets].concat());
    said.exits(0).says("kill hotel/n6 web/n8").says("db/n2 (pid ");
    said.says("web/n8 exited 2 times, last with exit status 3, and was restarted");
    let run = latest(dir.path());

    let starts = |node: u16| read(run.join(format!("nodes/n{node}/data/starts"))).lines().count();
    assert_eq!([1, 2, 3, 6, 8].map(starts), [1, 2, 2, 2, 4]);
    assert_eq!(starts(4) + starts(5), 3, "one of two primaries");
    let watched = read(run.join("nodes/n7/stdout.log"));
    let cut = "hotel silent db-1 reached\nhotel silent";
    assert!(watched.contains(cut), "{watched}");
    let hosts = read(run.join("nodes/n8/data/hosts"));
    assert!(hosts.contains(" n2 db-2 db\n") && hosts.contains(" n6 hotel-1 hotel\n"), "{hosts}");

    let history = events(&run);
    let of_web = history.iter().filter(|event| event["nodes"][0] == "n8" || event["fault"] == 4);
    let story: Vec<_> = of_web.map(|event| event["f"].as_str().unwrap()).collect();
    let (up, exited) = ("node-up", "node-exited");
    assert_eq!(story, [up, exited, up, exited, up, "node-down", "kill", up, "heal"]);
    let time = |f: &str, node: &str| {
        let is = |event: &&Value| event["f"] == f && event["nodes"][0] == node;
        history.iter().rfind(is).unwrap()["time"].as_u64().unwrap()
    };
    let load = notes(&run, "phase")[0]["time"].as_u64().unwrap();
    assert!(time(up, "n8") >= load + 2_000_000_000, "it stays down until the fault heals");

    let invoked = history.iter().filter(|event| event["type"] == "invoke");
    let invoked: BTreeSet<_> = invoked.map(|event| event["node"].as_str().unwrap()).collect();
    assert_eq!(invoked, ["n6"].into());
    let request: Value = read(dir.path().join("requests")).lines().next().unwrap().parse().unwrap();
    assert!(request["node"] == "n6" && request["address"].as_str().unwrap().ends_with(":8100"));
    let report = read(run.join("report.html"));
    assert!(report.contains("While hotel/n6 and web/n8 were down") && report.contains("exited: "));
}

#[test]
fn a_service_that_never_stays_up_is_not_valid() {
    let _turn = turn();
    let dir = scripted(
        r#"
        [target]
        kind = "process"
        restart = "always"
        ready-timeout = "1s"
        role = [{ name = "web", nodes = 1, command = ["sh", "-c", "echo no db >&2; sleep 0.2; exit 1"] }]
        "#,
    );
    let said = danso(dir.path(), &["run", "t.toml"]);
    said.exits(2).says("web/n1 does not stay up").says("exit status 1: no db");
}

#[test]
fn plans_name_roles_and_mistakes_their_line() {
    let dir = services();
    let plan = |sets: &[&str]| {
        let sets: Vec<_> = sets.iter().flat_map(|set| ["--set", set]).collect();
        danso(dir.path(), &[&["plan", "t.toml", "--time", "20s"][..], &sets].concat())
    };
    let said = plan(&[]);
    said.exits(0).says("kill db/n3 at").says("kill one of the current leaders among shard");
    said.says("partition one watcher/n7 with hotel/n6 at");
    let drawn = ["plan", "t.toml", "--time", "20s", "--faults", "kill,pause", "--seed", "1"];
    let drawn = danso(dir.path(), &[&drawn[..], &["--set", "schedule.nodes=hotel"]].concat());
    let faults: Vec<_> = drawn.exits(0).out.lines().filter(|l| l.starts_with("  F")).collect();
    let of_hotel = |line: &&str| line.contains(" hotel/n6 at") || line.contains("among hotel at");
    assert!(faults.len() > 3 && faults.iter().all(of_hotel), "{faults:?}");

    plan(&["client.ops.generat.role=hotel"]).exits(254).says("did you mean `generate`?");
    plan(&["client.ops.generate.role={f}"]).exits(254).says("there is no role `generate`");
    let test = read(dir.path().join("t.toml"));
    for (right, wrong, says) in [
        (r#"nodes = "watcher""#, r#"nodes = "wacher""#, "did you mean `watcher`?"),
        (r#"spare = "db:1""#, r#"spare = "db:4""#, "expected a number from 1 to 3"),
        (r#"restart = "always""#, r#"restart = "alwais""#, "did you mean `always`?"),
    ] {
        std::fs::write(dir.path().join("t.toml"), test.replace(right, wrong)).unwrap();
        plan(&[]).exits(254).says("t.toml:").says(says);
    }
    let dir = scripted("target = { kind = 'external', addresses = ['a:1'], restart = 'always' }");
    danso(dir.path(), &["plan", "t.toml"]).exits(254).says("t.toml:").says("cannot restart them");
}

#[test]
fn compare_and_set_on_an_etag_finds_a_stale_cache() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let test = project().join("docs/examples/services/etag.toml");
    // With one client and a seed, the operations and their results are fixed.
    let run = |more: &[&str]| {
        let args = ["run", test.to_str().unwrap(), "--seed", "1", "--time", "2s"];
        danso(dir.path(), &[&args[..], &["--set", "load.timeout=20s"], more].concat())
    };
    run(&["--processes", "1", "--set", "target.env.BUG=cache"]).exits(1).says("lost-write");
    run(&[]).exits(0);
    let history = events(&latest(dir.path()));
    assert!(history.iter().any(|event| event["type"] == "ok" && event["f"] == "cas"));
}

#[test]
fn the_examples_are_shown_as_they_are() {
    let docs = project().join("docs");
    let example = read(docs.join("examples/services/etag.toml"));
    let steps = &example[example.find("[[client.ops.cas").unwrap()..];
    assert!(read(docs.join("reference/clients.md")).contains(steps));
}

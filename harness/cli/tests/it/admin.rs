//! Administrative actions and upgrades, on the store of `docs/examples/admin`.

use std::fs::{read_to_string, write};
use std::path::Path;

use danso_testing::wait::until;
use serde_json::Value;

use crate::harness::{danso, latest, project, results, start, turn};

/// A store for the clients, and two more that only administrators use.
const CLUSTER: &str = r#"workload = "register"
params = { keys = 2, mix = { read = 1, write = 1 } }
load = { processes = 2, rate = 20, time = "3s", timeout = "30s" }
[target]
kind = "process"
command = ["python3", "{dir}/store.py", "{addr}", "{data}"]
ready = "GET http://{addr}/status"
ready-timeout = "2m"
primary = "GET http://{addr}/status"
role = [{ name = "front", nodes = 1 }, { name = "back", nodes = 2 }]
upgrade = [{ version = "two", role = "back", env = { FORMAT = 2 } }]
[client]
kind = "http"
role = "front"
ops.read = { send = "GET /{key}", ok = { 200 = "json" } }
ops.write = { send = "PUT /{key} {value}", ok = { 200 = "nil" } }
"#;

fn prepare(more: &str) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let store = project().join("docs/examples/admin/store.py");
    std::fs::copy(store, dir.path().join("store.py")).unwrap();
    write(dir.path().join("t.toml"), format!("{CLUSTER}{more}")).unwrap();
    dir
}

/// What a node of the last run printed.
fn printed(dir: &Path, node: &str) -> Vec<String> {
    let text = read_to_string(latest(dir).join(format!("nodes/{node}/stdout.log"))).unwrap();
    text.lines().map(|line| line.trim().to_owned()).collect()
}

/// The values of the notes `version` of a node.
fn versions(dir: &Path, node: &str) -> Vec<Value> {
    let history = read_to_string(latest(dir).join("history.jsonl")).unwrap();
    let events = history.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let notes = events.filter(|event| event["f"] == "version" && event["nodes"][0] == node);
    notes.map(|note| note["value"].clone()).collect()
}

#[test]
fn actions_reach_their_nodes_and_failures_are_reported() {
    let _turn = turn();
    let dir = prepare(
        r#"[actions.move]
nodes = "n2"
timeout = "2m"
run = ["run echo from-{name}", "POST http://{addr}/compact {result} to {other.name} {random:1}"]
undo = "POST http://{other.addr}/compact back {result:1}"
[actions.typo]
timeout = "2m"
run = "POST http://{addr}/compcat"
[actions.quote]
timeout = "2m"
run = ["run echo '; touch injected'", "run echo {result}"]
[actions.slow]
run = "run sleep 600"
timeout = "200ms"
[[fault]]
kind = "action"
args = { name = "move", at = "0s", for = "100ms" }
[[fault]]
kind = "action"
args = { name = "typo", nodes = "n1", at = "0s", for = "100ms", effect = "optional" }
[[fault]]
kind = "action"
args = { name = "quote", at = "0s", for = "100ms", effect = "optional" }
[[fault]]
kind = "action"
args = { name = "slow", at = "0s", for = "100ms", effect = "optional" }
"#,
    );
    let dir = dir.path();
    let said = danso(dir, &["run", "t.toml", "--time", "1s", "--seed", "1"]);
    said.exits(2).says("typo: this action never succeeded").says("404 Not Found");
    danso(dir, &["check", "danso-runs/latest", "--waive", "actions"])
        .exits(0)
        .says("waived: actions");
    said.says("which a shell would interpret").says("did not end within");
    assert_eq!(printed(dir, "n2"), ["format 1", "POST /compact from-n2 to n3 0"]);
    assert_eq!(printed(dir, "n3"), ["format 1", "POST /compact back from-n2"]);
    assert!(!dir.join("injected").exists());
    let first = &results(&latest(dir))["faults"][0];
    assert_eq!(first["kind"], "action move");
    assert_eq!(first["effect"], "succeeded on back/n2: \"compacted\"; reverted");
}

#[test]
fn an_action_ends_with_a_killed_controller() {
    let _turn = turn();
    let dir = prepare(
        "[actions.wait]\nrun = 'run flock lock sh -c \"touch began; sleep 600\" & wait'\n\
         timeout = '1h'\n[[fault]]\nkind = 'action'\nargs = { at = '0s', for = '1s' }\n",
    );
    let mut child = start(dir.path(), &["run", "t.toml", "--set", "target.role.1.nodes=0"]);
    until("the action begins", || dir.path().join("began").exists());
    let lock = std::fs::File::open(dir.path().join("lock")).unwrap();
    assert!(lock.try_lock().is_err());
    child.kill().unwrap();
    child.wait().unwrap();
    until("the action ends", || lock.try_lock().is_ok());
}

#[test]
fn nodes_keep_their_version_until_a_rollback() {
    let _turn = turn();
    // Each fault waits for the previous one, so the order does not depend on the machine's speed.
    let dir = prepare(
        r#"[[fault]]
kind = "upgrade"
args = { label = "try", nodes = "n2", rollback = true, at = "0s", for = "10ms" }
[[fault]]
kind = "upgrade"
args = { label = "all", nodes = "all", after = "try", when = "ready", for = "10ms" }
[[fault]]
kind = "kill"
args = { nodes = "n2", after = "all", when = "ready", for = "10ms", ends-load = true }
"#,
    );
    let dir = dir.path();
    let said = danso(dir, &["run", "t.toml", "--time", "5m", "--seed", "1"]);
    said.exits(0);
    assert_eq!(versions(dir, "n1"), ["first"]);
    assert_eq!(versions(dir, "n2"), ["first", "two", "first", "two"]);
    assert_eq!(versions(dir, "n3"), ["first", "two"]);
    assert_eq!(printed(dir, "n1"), ["format 1"]);
    assert_eq!(printed(dir, "n3"), ["format 1", "format 2"]);
    assert_eq!(printed(dir, "n2"), [1, 2, 1, 2, 2].map(|format| format!("format {format}")));
}

#[test]
fn mistakes_are_named_with_line_and_fix() {
    let fault = |kind: &str, args: &str| {
        format!("[[fault]]\nkind = '{kind}'\nargs = {{ at = '0s', {args} }}\n")
    };
    let action = |keys: &str| format!("[actions.compact]\n{keys}\n");
    let known = action("run = 'run true'");
    for (more, line, fix) in [
        (known.clone() + &fault("action", "name = 'compcat'"), ":19:", "did you mean `compact`"),
        (fault("action", "name = 'compact'"), ":17:", "add a table [actions.NAME]"),
        (action("rnu = 'run true'"), ":18:", "`run`"),
        (action("run = 'compact now'"), ":18:", "run COMMAND"),
        (action("run = []"), ":18:", "from 1 to 100 steps"),
        (action("run = 'run echo {result}'"), ":18:", "no earlier step"),
        (action("run = 'run echo {other.adr}'"), ":18:", "did you mean `{addr}`"),
        (known.clone() + "nodes = 'bakc'", ":19:", "did you mean `back`"),
        (known.clone() + "every = '1ms'", ":19:", "from 100ms to 1h"),
        (known.clone() + "when = 'maybe'", ":19:", "true or false"),
        (fault("upgrade", "to = 'tow'"), ":17:", "`two`"),
    ] {
        let dir = prepare(&more);
        danso(dir.path(), &["plan", "t.toml"]).exits(254).says(&format!("t.toml{line}")).says(fix);
    }
    let dir = prepare("");
    for (set, fix) in [
        ("role=bakc", "did you mean `back`"),
        ("version=next", "is taken"),
        ("env={}", "changes nothing"),
        ("program=./none", "version two"),
    ] {
        let set = format!("target.upgrade.0.{set}");
        let said = danso(dir.path(), &["plan", "t.toml", "--faults", "upgrade", "--set", &set]);
        said.exits(254).says(fix);
    }
    danso(dir.path(), &["plan", "raft-kv", "--faults", "upgrade"]).exits(254).says("one version");
}

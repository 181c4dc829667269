//! A limit excuses only the nodes that reach it, and their callers.

use crate::harness::{Ran, shell, turn};

/// Limits db. The role `greedy` then exceeds its limit, and `quits` exits.
fn run(kind: &str, greedy: &str, quits: &str) -> Ran {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let max = if kind == "limit-files" { 100 } else { 1 << 20 };
    let test = format!(
        r#"
        load = {{ processes = 1, rate = 40, time = "2500ms", timeout = "3s" }}
        workload.ops.ping = {{}}
        check = [{{ run = "true" }}]
        [client]
        kind = "http"
        role = "web"
        ops.ping = {{ send = "GET /", ok = {{ 200 = "nil" }} }}
        [target]
        kind = "process"
        command = ["python3", "{{dir}}/node.py", "{{role}}", "{{ip}}", "{{port}}", "{{db:1.addr}}"]
        ready = "tcp {{addr}}"
        env = {{ GREEDY = "{greedy}", QUITS = "{quits}" }}
        role = [{{ name = "db", nodes = 1 }}, {{ name = "web", nodes = 1 }}, {{ name = "idle", nodes = 1 }}]
        [[fault]]
        kind = "{kind}"
        args = {{ nodes = "db", max = {max}, at = "500ms", after-ops = 10, for = "1s" }}
        "#
    );
    std::fs::write(dir.path().join("test.toml"), test).unwrap();
    std::fs::write(dir.path().join("node.py"), include_str!("limits/node.py")).unwrap();
    shell(dir.path(), "$DANSO run test.toml --seed 1")
}

#[test]
fn a_limit_that_was_not_reached_excuses_no_exit() {
    run("limit-files", "none", "db").exits(1).says("terminated unexpectedly");
}

#[test]
fn a_node_that_was_refused_for_a_moment_may_exit() {
    run("limit-files", "db", "db").exits(0);
}

#[test]
fn its_callers_may_exit_too() {
    run("limit-file-size", "db", "web").exits(0);
}

#[test]
#[ignore = "nightly"]
fn other_nodes_must_keep_running() {
    run("limit-file-size", "db", "idle").exits(1).says("terminated unexpectedly");
    run("limit-file-size", "none", "web").exits(1).says("terminated unexpectedly");
}

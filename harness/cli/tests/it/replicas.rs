//! Replicas without a model, and replicas behind a load balancer.

use std::path::Path;

use tempfile::TempDir;

use crate::harness::{Ran, latest, results, turn};

fn danso(dir: &Path, line: &str) -> Ran {
    crate::harness::danso(dir, &Vec::from_iter(line.split_whitespace()))
}

fn new_replicas() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    danso(dir.path(), "new replicas todos").exits(0).says("next: danso run todos.toml");
    dir
}

#[test]
fn the_template_finds_a_lost_edit_and_the_path_that_differs() {
    let (_turn, dir) = (turn(), new_replicas());
    let run = |options: &str| {
        let line = format!("run todos.toml --seed 1 --faults none --time 2s --rate 100 {options}");
        danso(dir.path(), &line)
    };
    run("").exits(0).says("all 3 replicas ended with the same state");
    run("--set expect.deadline=3s --set target.env.BUG=replace").exits(1).says("Lost edit");
    danso(dir.path(), "check danso-runs/latest").exits(1).says("no final read has todo-");
    danso(dir.path(), "shrink danso-runs/latest").exits(254).says("use --schedule");
    let ordered = "--set expect.deadline=3s --set target.env.BUG=arrival-order";
    run(ordered).exits(1).says("the final reads differ: read.t").says("edits this path");
}

#[test]
fn an_edit_that_repeats_or_was_refused_is_found() {
    let (_turn, dir) = (turn(), new_replicas());
    let app = dir.path().join("todos_app.py");
    let text = std::fs::read_to_string(&app).unwrap();
    for (old, new, option, anomaly) in [
        ("todos.append({\"id\": value})", "todos += [value, value]", "", "duplicate-edit"),
        (
            "self.send_response(200)",
            "self.send_response(409 if self.path == '/add' and len(edits) % 3 == 0 else 200)",
            "--set client.ops.add.fail=[409]",
            "failed-edit",
        ),
    ] {
        std::fs::write(&app, text.replace(old, new)).unwrap();
        let line =
            format!("run todos.toml --faults none --time 2s --set expect.deadline=3s {option}");
        danso(dir.path(), &line).exits(1).says(anomaly);
    }
}

#[test]
fn mistakes_name_their_line_and_the_fix() {
    for (old, new, place, fix) in [
        ("unique = \"todo-\"", "unique = true", "15:", "unique = \"todo-\""),
        ("\"once\"", "\"twice\"", "15:", "at-least-once"),
        ("# unordered = [\"read.", "unordered = [\"", "12:", "\"read.todos\""),
        ("{ reads = true }", "{}", "14:", "reads = true"),
        ("{ reads = true }", "{ reads = true, occurs = 'once' }", "17:", "only an edit"),
        ("\"eventual\"", "\"causal\"", "11:", "`eventual` without a model"),
    ] {
        let dir = new_replicas();
        let file = dir.path().join("todos.toml");
        std::fs::write(&file, std::fs::read_to_string(&file).unwrap().replacen(old, new, 1))
            .unwrap();
        danso(dir.path(), "plan todos.toml")
            .exits(254)
            .says(&format!("todos.toml:{place}"))
            .says(fix);
    }
}

#[test]
fn the_manual_has_these_topics() {
    let dir = tempfile::tempdir().unwrap();
    for topic in ["eventual", "crdt", "converge"] {
        danso(dir.path(), &format!("help {topic}")).exits(0).says("occurs");
    }
}

const BALANCED: &str = r#"
workload = "register"
params = { keys = 4, mix = { read = 1, write = 1 }, consistency = "eventual" }
load = { processes = 2, rate = 100, time = "1s", timeout = "20s" }
faults = "none"
expect = { deadline = "3s" }
target = { kind = "process", nodes = 1, command = ["python3", "{dir}/b.py", "{ip}", "{port}"], ready = "tcp {addr}" }
[client]
kind = "http"
ops.read = { send = "POST /{key}", ok = { 200 = "json" } }
ops.write = { send = "POST /{key}/{value}", ok = { 200 = "nil" } }
"#;

#[test]
fn luck_is_not_convergence() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let dir = dir.path();
    std::fs::write(dir.join("b.py"), include_str!("programs/balanced.py")).unwrap();
    std::fs::write(dir.join("t.toml"), BALANCED).unwrap();
    for bound in ["", "--set params.settle=100"] {
        danso(dir, &format!("run t.toml --seed 1 {bound}")).exits(0);
        let history = std::fs::read_to_string(latest(dir).join("history.jsonl")).unwrap();
        assert_eq!(history.matches("closing-round").count(), 31);
        danso(dir, &format!("run t.toml --seed 1 {bound} --set target.env.BUG=1")).exits(1);
        if bound.is_empty() {
            let results = results(&latest(dir));
            let headline = results["explanations"][0]["headline"].as_str().unwrap();
            assert!(!headline.contains("n1"), "{headline}");
        }
    }
}

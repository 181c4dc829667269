//! `danso shrink`: small histories that are still invalid, small tests that still reproduce the
//! anomaly.

use std::fmt::Write;

use crate::harness::{conclusive, danso, finds_bug, latest, project, results, turn};

fn example(name: &str) -> String {
    project().join("docs/examples/histories").join(name).to_string_lossy().into_owned()
}

#[test]
fn what_is_left_of_a_history_proves_the_same() {
    let dir = tempfile::tempdir().unwrap();
    for (history, model, anomaly) in
        [("stale-read.edn", "cas-register", "stale-read"), ("queue.jsonl", "queue", "reordered")]
    {
        let history = example(history);
        let report = ["--report", "small.html"];
        let args = [&["shrink", &history, "--model", model], &report[..]].concat();
        let said = danso(dir.path(), &args);
        said.exits(1).says(anomaly).says("minimal");
        let check = said.out.lines().find_map(|line| line.strip_prefix("check       danso "));
        let check: Vec<&str> = check.unwrap().split(' ').collect();
        danso(dir.path(), &check).exits(1).says(anomaly);
        let html = std::fs::read_to_string(dir.path().join("small.html")).unwrap();
        assert!(html.contains(anomaly));
    }
}

#[test]
fn a_small_history_keeps_the_node_that_answered() {
    let dir = tempfile::tempdir().unwrap();
    let history = r#"{"format":1,"index":0,"time":0,"process":"nemesis","type":"info","f":"begin"}
{"index":1,"time":1,"process":0,"type":"invoke","f":"write","value":1,"node":"n1"}
{"index":2,"time":2,"process":0,"type":"ok","f":"write","value":1}
{"index":3,"time":3,"process":0,"type":"invoke","f":"read","node":"n1"}
{"index":4,"time":4,"process":0,"type":"ok","f":"read","value":null,"node":"n3"}
"#;
    std::fs::write(dir.path().join("h.jsonl"), history).unwrap();
    danso(dir.path(), &["shrink", "h.jsonl", "--model", "register"]).exits(1).says("read at n3");
    danso(dir.path(), &["check", "shrunk.jsonl", "--model", "register"])
        .exits(1)
        .says("read at n3");
}

/// A register with ten clients, one of which finally reads a value that was overwritten long ago.
fn long(ops: u32) -> String {
    let mut lines = String::new();
    let mut line = |time: u32, process: u32, kind: &str, f: &str, value: String| {
        let at = format!("\"time\":{time},\"process\":{process},\"type\":\"{kind}\"");
        writeln!(lines, "{{{at},\"f\":\"{f}\",\"value\":{value}}}").unwrap();
    };
    for i in 0..ops / 10 {
        // One writes; then nine read that value, all at once.
        let (time, last) = (100 * i, i + 1 == ops / 10);
        line(time, 0, "invoke", "write", i.to_string());
        line(time + 10, 0, "ok", "write", i.to_string());
        (1..10).for_each(|p| line(time + 20 + p, p, "invoke", "read", "null".to_owned()));
        for p in 1..10 {
            let seen = if last && p == 7 { i / 2 } else { i };
            line(time + 40 + p, p, "ok", "read", seen.to_string());
        }
    }
    lines
}

#[test]
fn of_ten_thousand_operations_six_are_left_at_most() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("long.jsonl"), long(10_000)).unwrap();
    let said = danso(dir.path(), &["shrink", "long.jsonl", "--model", "register", "--json"]);
    let reported: serde_json::Value = serde_json::from_str(&said.exits(1).out).unwrap();
    assert_eq!(reported["of"], 10_000);
    assert!(reported["operations"].as_u64().is_some_and(|left| left <= 6), "{reported:#}");
    assert_eq!(reported["minimal"], true);
    danso(dir.path(), &["check", "shrunk.jsonl", "--model", "register"]).exits(1);
}

#[test]
fn histories_of_all_checkers_can_be_shrunk() {
    let dir = tempfile::tempdir().unwrap();
    for (history, model) in
        [("bank.edn", "bank"), ("write-skew.edn", "list-append"), ("lock.jsonl", "lock")]
    {
        let history = example(history);
        danso(dir.path(), &["shrink", &history, "--model", model, "--out", "shrunk.jsonl"])
            .exits(1)
            .says("minimal");
        danso(dir.path(), &["check", "shrunk.jsonl", "--model", model]).exits(1);
    }
}

#[test]
fn only_a_file_that_the_command_names_is_replaced() {
    let dir = tempfile::tempdir().unwrap();
    let own = ["shrunk.jsonl", "shrunk.new", "shrunk-2.new"].map(|name| dir.path().join(name));
    for file in &own {
        std::fs::write(file, "mine").unwrap();
    }
    let shrink = ["shrink", &example("stale-read.edn"), "--model", "cas-register"];
    danso(dir.path(), &shrink).exits(1).says("danso check shrunk-2.jsonl");
    assert!(own.iter().all(|file| std::fs::read_to_string(file).unwrap() == "mine"));
    assert_eq!(dir.path().read_dir().unwrap().count(), 4);
}

#[test]
fn what_cannot_be_shrunk_is_refused_with_the_reason() {
    let dir = tempfile::tempdir().unwrap();
    let shrink = |args: &[&str]| danso(dir.path(), &[&["shrink"], args].concat());
    let register = example("stale-read.edn");
    shrink(&[&register]).exits(254).says("--model");
    shrink(&[&register, "--model", "registr"]).exits(254).says("did you mean `register`");
    shrink(&["nowhere.jsonl", "--model", "register"]).exits(254).says("nowhere.jsonl");
    shrink(&[&register, "--schedule", "--model", "register"]).exits(254).says("--schedule");
    shrink(&[&register, "--confirm", "3"]).exits(254).says("--schedule");
    shrink(&[&register, "--schedule", "--test", "t.json"]).exits(254).says("end in .toml");
    let valid = "{\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"value\":1}\n\
                 {\"process\":0,\"type\":\"ok\",\"f\":\"write\",\"value\":1}\n";
    std::fs::write(dir.path().join("valid.jsonl"), valid).unwrap();
    shrink(&["valid.jsonl", "--model", "register"]).exits(0).says("nothing to shrink");
    assert!(!dir.path().join("shrunk.jsonl").exists());
}

#[test]
#[ignore = "nightly"]
fn a_planted_bug_becomes_a_small_test() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    let canary = project().join("targets/bundled/raft-kv/stale-read.toml");
    finds_bug(3, |seed| danso(dir.path(), &["run", canary.to_str().unwrap(), "--seed", seed]));
    let run = latest(dir.path()).display().to_string();
    // The history of a run folder, which determines the model automatically.
    danso(dir.path(), &["shrink", &run]).exits(1).says("minimal");
    danso(dir.path(), &["check", "shrunk.jsonl", "--model", "cas-register"]).exits(1);
    let budget = ["--tries", "1", "--confirm", "1", "--budget", "40s", "--test", "small.toml"];
    let args = [&["shrink", &run, "--schedule"], &budget[..]].concat();
    let said = conclusive(|| danso(dir.path(), &args));
    said.exits(1);
    let before = results(&latest(dir.path()))["faults"].as_array().unwrap().len();
    let small = danso(dir.path(), &["plan", "small.toml", "--json"]);
    let plan: serde_json::Value = serde_json::from_str(&small.exits(0).out).unwrap();
    let left = plan["schedule"].as_array().unwrap().len();
    // How far it gets in that time depends on the machine.
    assert!(left <= before && said.out.contains("smallest"), "{}\n{}", said.out, small.out);
    assert_eq!(plan["expect"]["verdict"], "invalid");
    let text = std::fs::read_to_string(dir.path().join("small.toml")).unwrap();
    assert!(text.starts_with("# ") && text.contains("danso shrink"), "{text}");
}

//! Client programs that need longer to start than an operation may take.

use std::path::Path;

use crate::harness::{Ran, danso, latest, turn};

/// Answers each echo with its value.
const ANSWER: &str =
    r#"sed -u 's/^.*"op":\([0-9]*\).*"value":\(.*\)}$/{"op":\1,"type":"ok","value":\2}/'"#;

/// Runs a test whose client is this script.
fn run(dir: &Path, script: &str, more: &[&str]) -> Ran {
    let test = r#"
        workload = "echo"
        load = { processes = 2, rate = 20, time = "1s", timeout = "1s" }
        [target]
        kind = "process"
        nodes = 1
        command = ["sh", "-c", "touch {data}/file; echo up; exec sleep 1000"]
        ready = "log up"
        [client]
        kind = "command"
        command = ["sh", "{dir}/client.sh"]
    "#;
    std::fs::write(dir.join("t.toml"), test).unwrap();
    std::fs::write(dir.join("client.sh"), script).unwrap();
    danso(dir, &[&["run", "t.toml"], more].concat())
}

fn history(dir: &Path) -> String {
    std::fs::read_to_string(latest(dir).join("history.jsonl")).unwrap()
}

#[test]
fn a_slow_start_counts_against_neither_the_timeout_nor_the_load() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    for ready in ["", r#"echo '{"type":"ready"}'"#] {
        run(dir.path(), &format!("sleep 2\n{ready}\n{ANSWER}"), &[]).exits(0);
        let history = history(dir.path());
        let (_, load) = history.split_once(r#""value":"load""#).unwrap();
        let (load, _) = load.split_once(r#""value":"heal""#).unwrap();
        assert!(load.contains(r#""type":"ok""#), "{history}");
    }
}

#[test]
fn after_its_ready_line_a_program_has_the_usual_timeout() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let ran =
        run(dir.path(), "echo ready; exec sleep 1000", &["--set", "target.ready-timeout=10m"]);
    ran.exits(2).says("× timeout)");
}

#[test]
fn a_program_that_never_prints_a_line_is_named_as_the_cause() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let ran = run(dir.path(), "exec sleep 1000", &["--set", "target.ready-timeout=3s"]);
    ran.exits(2).says("the client's program printed nothing within 3s");
}

#[test]
fn data_is_discarded_only_after_a_valid_run() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let kept = |file: &str| latest(dir.path()).join("nodes/n1").join(file).exists();
    run(dir.path(), ANSWER, &["--discard-data"]).exits(0);
    assert!(!kept("data") && kept("stdout.log"));
    danso(dir.path(), &["report", "danso-runs/latest"]).exits(0);
    run(dir.path(), &ANSWER.replace(r"\2", "null"), &["--discard-data"]).exits(1);
    assert!(kept("data/file"));
}

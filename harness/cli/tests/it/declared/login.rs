//! The login of the `http` client, and its unexpected responses, in complete runs.

use std::fs;

use crate::harness::{counted, danso, latest, turn};

const TEST: &str = r#"
workload = "set"
faults = "none"
load = { processes = 1, rate = 50, time = "500ms", timeout = "2s" }
[target]
kind = "process"
ports = [8000]
command = ["python3", "{dir}/login.py", "{role}", "{ip}", "{port}"]
ready = "tcp {addr}"
role = [{ name = "auth", nodes = 1 }, { name = "api", nodes = 1 }]
[client]
kind = "http"
role = "auth"
cookies = true
login = { send = "POST /login", body = "right", ok = { 200 = "nil" } }
[client.ops]
add = { role = "api", send = "POST /set {value}", ok = { 200 = "nil" } }
read = { role = "api", send = "GET /set", ok = { 200 = "json" } }
"#;

fn folder() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    fs::write(dir.path().join("test.toml"), TEST).unwrap();
    fs::write(dir.path().join("login.py"), include_str!("login.py")).unwrap();
    dir
}

#[test]
fn one_slow_login_serves_all_processes_and_roles() {
    let (_turn, dir) = (turn(), folder());
    let ran = counted(dir.path(), 30, &["run", "test.toml", "--seed", "1"]);
    ran.exits(0).says("n2 answered POST /set with 500").says("<b>␛[2J sid={secret}");
    let read = |name| fs::read_to_string(latest(dir.path()).join(name)).unwrap();
    let (history, report) = (read("history.jsonl"), read("report.html"));
    assert!(!history.contains("login-failed") && !history.contains("0a1b2c3d"));
    assert!(report.contains("<pre>&lt;b&gt;␛[2J sid={secret}</pre>"));
    assert_eq!(read("nodes/n1/stderr.log").matches("POST /login").count(), 1);
}

#[test]
#[ignore = "nightly"]
fn a_login_that_never_works_is_the_reason() {
    let (_turn, dir) = (turn(), folder());
    let ran = danso(dir.path(), &["run", "test.toml", "--set", "client.login.body=wrong"]);
    ran.exits(2).says("× login-failed: POST /login: http-401").says("{secret} is rejected");
}

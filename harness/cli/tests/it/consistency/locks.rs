//! A lock that has neither fencing tokens nor a guarded resource.

use crate::harness::{Ran, danso, turn};

fn run(flag: &str) -> Ran {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let test = format!(
        r#"
workload = "lock"
params = {{ locks = 1, linger = 0, held-until = "release", mix = {{ acquire = 1, release = 1 }} }}
load = {{ processes = 3, rate = 100, time = "3s", timeout = "10s" }}

[target]
nodes = 1
kind = "process"
command = ["python3", "{{dir}}/locks.py", "{{ip}}", "{{port}}", "{flag}"]
ready = "tcp {{addr}}"
ready-timeout = "60s"

[client]
kind = "http"
[client.ops]
acquire = {{ send = "POST /acquire/{{key}}/{{value.owner}}", ok = {{ 200 = "nil" }}, fail = [409] }}
release = {{ send = "POST /release/{{key}}/{{value.owner}}", ok = {{ 200 = "nil" }}, fail = [409] }}
"#
    );
    std::fs::write(dir.path().join("locks.py"), include_str!("locks.py")).unwrap();
    std::fs::write(dir.path().join("locks.toml"), test).unwrap();
    danso(dir.path(), &["run", "locks.toml", "--seed", "1"])
}

#[test]
fn a_lock_without_tokens_can_be_tested() {
    run("--correct").exits(0).says("fencing tokens were not checked");
    run("--careless").exits(1).says("two-holders");
}

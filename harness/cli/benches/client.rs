//! The time that a Python client adds to an operation, which should be at most 200 µs: `cargo bench -p
//! danso --bench client`. Its methods only use a dict, so that is the whole recorded latency.

#![allow(clippy::unwrap_used, reason = "a benchmark may panic")]

use std::process::Command;

use serde_json::Value;

const TEST: &str = r#"
workload = "register"
params   = { mix = { read = 1, write = 1 } }
load     = { processes = 1, rate = 100000, time = "3s" }
faults   = "none"
target   = { kind = "process", nodes = 1, command = ["sleep", "600"], ready = "run true" }
client   = { kind = "python", file = "client.py" }
"#;
const CLIENT: &str = "
class Client:
    def __init__(self): self.values = {}
    def read(self, key): return self.values.get(key)
    def write(self, key, value): self.values[key] = value
";

fn main() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("test.toml"), TEST).unwrap();
    std::fs::write(dir.path().join("client.py"), CLIENT).unwrap();
    let mut danso = Command::new(env!("CARGO_BIN_EXE_danso"));
    let output = danso.args(["run", "test.toml"]).current_dir(dir.path()).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let history =
        std::fs::read_to_string(dir.path().join("danso-runs/latest/history.jsonl")).unwrap();
    let events = history.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let events = events.filter(|event| event["process"].is_u64());
    let times: Vec<u64> = events.map(|event| event["time"].as_u64().unwrap()).collect();
    let mut micros: Vec<u64> = times.chunks(2).map(|op| (op[1] - op[0]) / 1000).collect();
    micros.sort_unstable();
    let count = micros.len();
    let (median, high) = (micros[count / 2], micros[count * 9 / 10]);
    println!("{count} operations: median {median} µs, 90th percentile {high} µs");
}

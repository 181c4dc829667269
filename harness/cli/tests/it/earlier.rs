//! Systems that continue to run between tests and keep the data of each.

use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use danso_testing::wait::until;

use crate::harness::{Ran, danso, free_port, latest, project, turn};

/// `programs/store.py`, until it is dropped.
struct Store(Child, u16);

impl Store {
    fn start(more: &[&str]) -> Store {
        let port = free_port();
        let program = project().join("harness/cli/tests/it/programs/store.py");
        let mut command = Command::new(program);
        command.arg(port.to_string()).args(more).stdout(Stdio::null()).stderr(Stdio::null());
        let mut store = Store(command.spawn().unwrap(), port);
        until("the store listens", || {
            assert!(store.0.try_wait().unwrap().is_none(), "the store has ended");
            TcpStream::connect(("127.0.0.1", port)).is_ok()
        });
        store
    }

    /// Runs a test of it: its workload and parameters, and the clients' requests.
    fn test(&self, dir: &Path, workload: &str, ops: &str) -> Ran {
        let text = format!(
            "workload = {workload}\n\
             load = {{ processes = 3, rate = 150, time = \"1s\" }}\n\
             [target]\nkind = \"external\"\naddresses = [\"127.0.0.1:{}\"]\n\
             setup = [\"echo {{prefix}} > prefix\"]\n\
             [client]\nkind = \"http\"\n{ops}",
            self.1
        );
        std::fs::write(dir.join("t.toml"), text).unwrap();
        let said = danso(dir, &["run", "t.toml"]);
        println!("{}{}", said.out, said.err);
        said
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

const REGISTER: &str = r#"
[client.ops]
read  = { send = "GET /{key}", ok = { 200 = "int", 404 = "nil" } }
write = { send = "PUT /{key} {value}", ok = { 200 = "nil" } }
"#;

#[test]
fn keys_of_an_earlier_run_are_not_found() {
    let _turn = turn();
    let (dir, store) = (tempfile::tempdir().unwrap(), Store::start(&[]));
    let registers = "\"register\"\nparams = { keys = 4, mix = { read = 2, write = 1 } }";
    for _ in 0..2 {
        let said = store.test(dir.path(), registers, REGISTER);
        let prefix = std::fs::read_to_string(dir.path().join("prefix")).unwrap();
        said.exits(0).says(&format!("keys begin with {}", prefix.trim()));
        danso(dir.path(), &["check", "danso-runs/latest"]).exits(0);
    }
    let history = std::fs::read_to_string(latest(dir.path()).join("history.jsonl")).unwrap();
    assert!(history.contains("\"k1\"") && !history.contains("-k1"), "histories have plain names");
    let plain = format!("prefix = false\n{REGISTER}");
    store.test(dir.path(), registers, &plain).exits(0);
    // With some seeds every key would be written before it is read.
    let reads = "\"register\"\nparams = { keys = 4, mix = { read = 1 } }";
    store.test(dir.path(), reads, &plain).exits(1).says("thin-air");
}

#[test]
fn objects_without_a_key_go_on_from_what_they_hold() {
    let _turn = turn();
    let (dir, store) = (tempfile::tempdir().unwrap(), Store::start(&[]));
    let read = |path: &str, reading: &str| {
        format!(
            "[client.ops]\nread = {{ send = \"GET /{path}\", ok = {{ 200 = \"{reading}\" }} }}\n"
        )
    };
    let add = |path: &str| {
        format!("add = {{ send = \"POST /{path} {{value}}\", ok = {{ 200 = \"nil\" }} }}")
    };
    let set = "\"set\"\nparams = { settle = 0 }";
    let set_ops = read("set", "json") + &add("set");
    let counter_ops = read("counter", "int") + &add("counter");
    let transfer = r#"transfer = { send = "POST /transfer {value|json}", ok = { 200 = "nil" }, fail = [409] }"#;
    let bank_ops = read("accounts", "json") + transfer;
    for round in 0..2 {
        let said = store.test(dir.path(), set, &set_ops);
        said.exits(0);
        assert_eq!(said.out.contains("elements before the load"), round == 1);
        store.test(dir.path(), "\"counter\"", &counter_ops).exits(0).says("value before the load");
        // The accounts add up to 700, and not to the 800 of the workload's defaults.
        store.test(dir.path(), "\"bank\"", &bank_ops).exits(0).says("total before the load 700");
        danso(dir.path(), &["check", "danso-runs/latest"]).exits(0);
    }
    let lossy = Store::start(&["--lossy"]);
    for _ in 0..2 {
        lossy.test(dir.path(), set, &set_ops).exits(1).says("lost-element");
    }
}

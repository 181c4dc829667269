//! Systems described in a test file: every key of the kinds `process` and `external` works as
//! documented.

mod checks;
mod commands;
mod login;
mod open_files;
mod roles;
mod services;
mod tmp;
mod warnings;

use std::path::Path;
use std::process::{Child, Command, Stdio};

use danso_testing::wait::until;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;

use crate::harness::{danso, free_port, latest, project, start, turn};

/// The common part of all tests here.
const COMMON: &str = r#"
    workload = "register"
    params = { keys = 2, mix = { read = 1, write = 1 } }
    [client]
    kind = "http"
    [client.ops]
    read = { send = "GET /{key}", ok = { 200 = "int", 404 = "nil" } }
    write = { send = "PUT /{key} {value}", ok = { 200 = "nil" } }
"#;

/// A folder with this test, and the store it starts.
fn folder(test: &str) -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let store = project().join("harness/cli/tests/it/declared/received.py");
    std::fs::copy(store, dir.path().join("received.py")).unwrap();
    std::fs::write(dir.path().join("t.toml"), COMMON.to_owned() + test).unwrap();
    dir
}

/// A folder in `/tmp` with this test, whose client needs no server, and the scripts of tests.
fn scripted(test: &str) -> tempfile::TempDir {
    const START: &str = r#"
        workload = "unique-ids"
        load = { processes = 4, rate = 40, time = "500ms", timeout = "20s" }
        client = { kind = "command", command = ["sh", "{dir}/ids.sh"] }
    "#;
    let dir = tempfile::tempdir_in("/tmp").unwrap();
    for name in ["ids.sh", "sockets.py"] {
        let script = project().join("harness/cli/tests/it/declared").join(name);
        std::fs::copy(script, dir.path().join(name)).unwrap();
    }
    std::fs::write(dir.path().join("t.toml"), START.to_owned() + test).unwrap();
    dir
}

/// The warnings in the history of a run.
fn warnings(run: &Path) -> Vec<String> {
    notes(run, "warning").iter().map(|note| note["value"].to_string()).collect()
}

fn read(path: impl AsRef<Path>) -> String {
    std::fs::read_to_string(path).unwrap_or_default()
}

/// The arguments and environment of a node at its first start.
fn reported(run: &Path, node: u16) -> Value {
    let reported = read(run.join(format!("nodes/n{node}/data/received.json")));
    serde_json::from_str(reported.lines().next().unwrap()).unwrap()
}

/// The nemesis' lines of a history that are of this kind.
fn notes(run: &Path, f: &str) -> Vec<Value> {
    let lines = read(run.join("history.jsonl"));
    let lines = lines.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    lines.filter(|l| l["process"] == "nemesis" && l["f"] == f).collect()
}

#[test]
fn every_key_of_a_process_is_passed_on() {
    let _turn = turn();
    let root = nix::unistd::geteuid().is_root();
    let user = if root { "user = \"nobody\"" } else { "" };
    let dir = folder(&format!(
        r#"
        [load]
        time = "1s"
        rate = 40
        processes = 4
        [target]
        kind = "process"
        ports = [7100, 7200]
        start = "by-role"
        ready-timeout = "20s"
        command = ["python3", "{{dir}}/received.py", "{{addr}}", "{{data}}", "{{id}}", "{{name}}", "{{role}}",
                   "{{index}}", "{{addr:7200}}", "{{peers}}", "{{all}}", "{{nodes}}", "{{seed}}",
                   "{{node:3.addr}}", "{{back:2.ip}}", "{{others}}", "{{backs}}", "{{port}}", "${{HOME}}"]
        env = {{ COLOUR = "red", WHO = "{{name}}", CONF = "{{conf}}" }}
        files = {{ "a.conf" = "me={{addr}}", "b.conf" = "@template.conf" }}
        ready = "GET http://{{addr}}/health-of-nobody => or yes"
        stop = {{ signal = "INT", grace = "20s" }}
        setup = ["echo setup {{node:1.addr}} >> log", "echo $PWD >> log"]
        teardown = ["echo teardown >> log"]
        logs = ["{{data}}/*.log"]
        [target.lists]
        others = {{ each = "{{name}}@{{addr:7200}}", nodes = "others", join = ";" }}
        backs = {{ each = "{{role}}{{index}}", role = "back", join = "+" }}
        [[target.role]]
        name = "front"
        nodes = 1
        ready = "tcp {{addr}}"
        [[target.role]]
        name = "back"
        nodes = 2
        env = {{ COLOUR = "blue" }}
        workdir = "{{dir}}/work"
        ready = "run true => or yes"
        {user}
        "#
    ));
    let at = dir.path();
    std::fs::create_dir(at.join("work")).unwrap();
    std::fs::write(at.join("template.conf"), "peers={peers}\n").unwrap();
    if root {
        // The users that the nodes run as need access.
        use std::os::unix::fs::PermissionsExt;
        std::fs::set_permissions(at, std::fs::Permissions::from_mode(0o755)).unwrap();
    }
    // Three independent stores: only one of them receives requests.
    let only = ["--set", "client.role=front", "--faults", "none", "--seed", "7"];
    danso(at, &[&["run", "t.toml"][..], &only].concat()).exits(0);
    let run = latest(at);
    let (front, back) = (reported(&run, 1), reported(&run, 3));
    let words = |reported: &Value| -> Vec<String> {
        reported["words"]
            .as_array()
            .unwrap()
            .iter()
            .map(|w| w.as_str().unwrap().to_owned())
            .collect()
    };
    let (one, three) = (words(&front), words(&back));
    assert_eq!(one[..4], ["1", "n1", "front", "1"]);
    assert_eq!(three[..4], ["3", "n3", "back", "2"]);
    assert!(three[4].ends_with(":7200"), "{three:?}");
    let (peers, all): (Vec<_>, Vec<_>) =
        (three[5].split(',').collect(), three[6].split(',').collect());
    assert_eq!((peers.len(), all.len(), three[7].as_str()), (2, 3, "3"));
    assert!(three[8].parse::<u32>().is_ok());
    assert_eq!(one[9], all[2], "{{node:3.addr}}");
    assert_eq!(format!("{}:7100", one[10]), all[2], "{{back:2.ip}}");
    let ip = |address: &str| address.rsplit_once(':').unwrap().0.to_owned();
    assert_eq!(three[11], format!("n1@{}:7200;n2@{}:7200", ip(all[0]), ip(all[1])));
    assert_eq!((three[12].as_str(), three[13].as_str()), ("back1+back2", "7100"));
    assert_eq!(three[14], "${HOME}", "no name of ours");
    assert_eq!((&front["env"]["COLOUR"], &back["env"]["COLOUR"]), (&"red".into(), &"blue".into()));
    assert_eq!(back["env"]["WHO"], "n3");
    assert_eq!(back["files"]["a.conf"], format!("me={}", all[2]));
    assert_eq!(back["files"]["b.conf"], format!("peers={}\n", three[5]));
    let cwd =
        |reported: &Value| Path::new(reported["cwd"].as_str().unwrap()).canonicalize().unwrap();
    assert_eq!(cwd(&front), run.join("nodes/n1/data"), "its data, unless configured otherwise");
    assert_eq!(cwd(&back), at.join("work").canonicalize().unwrap());
    if root {
        assert_eq!(front["uid"], 0);
        assert_ne!(back["uid"], 0, "nobody");
    }
    assert!(front["at"].as_f64() < reported(&run, 2)["at"].as_f64(), "role after role");
    let log = read(at.join("log"));
    let log: Vec<&str> = log.lines().collect();
    assert!(log[0].starts_with("setup ") && log[0].ends_with(":7100"), "{log:?}");
    assert_eq!(Path::new(log[1]).canonicalize().unwrap(), at.canonicalize().unwrap());
    assert_eq!(log[2..], ["teardown"]);
    for node in 1..=3 {
        let node = run.join(format!("nodes/n{node}"));
        assert_eq!(read(node.join("data/signals")), "SIGINT\ndone\n", "asked, and waited for");
        assert_eq!(read(node.join("own.log")), "its own words\n");
    }
}

#[test]
fn ctrl_c_still_tears_down() {
    let _turn = turn();
    let dir = folder(
        r#"
        [target]
        kind = "process"
        nodes = 1
        command = ["python3", "{dir}/received.py", "{addr}", "{data}"]
        ready = "log serving"
        setup = ["touch set-up"]
        teardown = ["echo teardown >> log"]
        "#,
    );
    let mut child = start(dir.path(), &["run", "t.toml", "--faults", "none", "--time", "60s"]);
    until("the setup runs", || dir.path().join("set-up").exists());
    kill(Pid::from_raw(child.id().cast_signed()), Signal::SIGINT).unwrap();
    assert_eq!(child.wait().unwrap().code(), Some(2));
    assert_eq!(read(dir.path().join("log")), "teardown\n");
}

#[test]
fn only_what_was_printed_since_the_last_start_counts() {
    let _turn = turn();
    let dir = folder(
        r#"
        [target]
        kind = "process"
        nodes = 1
        ready-timeout = "5s"
        command = ["python3", "{dir}/received.py", "{addr}", "{data}"]
        ready = "log serving"
        [[fault]]
        kind = "kill"
        args = { at = ["200ms"], for = "100ms" }
        "#,
    );
    danso(dir.path(), &["run", "t.toml", "--time", "1s"]);
    let run = latest(dir.path());
    assert_eq!(read(run.join("nodes/n1/data/received.json")).lines().count(), 2, "started twice");
    let lame = notes(&run, "not-recovered");
    assert_eq!(lame.len(), 1, "it said so before it was killed, not after");
    assert!(lame[0]["value"].as_str().unwrap().contains("has not printed `serving`"));
}

#[test]
fn faults_find_the_primary() {
    let _turn = turn();
    let dir = folder(
        r#"
        [target]
        kind = "process"
        nodes = 3
        start = "one-by-one"
        command = ["sh", "-c", "[ {id} = 2 ] && export LEADS=yes; exec python3 {dir}/received.py {addr} {data}"]
        ready = "GET http://{addr}/role"
        primary = "GET http://{addr}/role => expect yes"
        [[fault]]
        kind = "pause"
        args = { nodes = "primaries", at = ["500ms"], for = "1200ms" }
        [[fault]]
        kind = "partition"
        args = { shape = "primaries", at = ["2s"], for = "1200ms" }
        "#,
    );
    // Three independent stores are not a register.
    danso(dir.path(), &["run", "t.toml", "--time", "3500ms"]).exits(1);
    let run = latest(dir.path());
    for f in ["pause", "partition"] {
        let injected = notes(&run, f);
        assert!(!injected.is_empty(), "no {f}");
        assert_eq!(injected[0]["nodes"], serde_json::json!(["n2"]), "{f}: {injected:?}");
    }
    let up = notes(&run, "node-up");
    let order: Vec<_> = up.iter().map(|n| n["nodes"][0].as_str().unwrap()).collect();
    assert_eq!(order, ["n1", "n2", "n3"]);
    let at = |node| reported(&run, node)["at"].as_f64().unwrap();
    assert!(at(1) < at(2) && at(2) < at(3), "one by one");
}

/// A store that is already running, on a free port of this machine.
struct Store(Child, u16);

impl Store {
    fn start(dir: &Path) -> Store {
        let port = free_port();
        let mut command = Command::new("python3");
        command.arg(dir.join("received.py")).arg(format!("127.0.0.1:{port}")).arg(dir);
        let child = command.stdout(Stdio::null()).spawn().unwrap();
        Store(child, port)
    }
}

impl Drop for Store {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn a_system_that_runs_already_has_only_custom_faults() {
    let _turn = turn();
    let dir = folder("");
    let store = Store::start(dir.path());
    let test = format!(
        r#"
        [load]
        time = "3s"
        rate = 40
        processes = 3
        [target]
        kind = "external"
        addresses = ["127.0.0.1:{}"]
        ready = "GET http://{{addr}}/role"
        setup = ["echo {{addr}} >> log"]
        teardown = ["echo teardown >> log"]
        [faults.stop]
        inject = "kill -STOP {pid}"
        heal = "kill -CONT {pid}"
        check = "grep -q 'T (stopped)' /proc/{pid}/status && echo it stands"
        at = ["500ms"]
        for = "1s"
        "#,
        store.1,
        pid = store.0.id()
    );
    std::fs::write(dir.path().join("t.toml"), COMMON.to_owned() + &test).unwrap();
    let said = danso(dir.path(), &["run", "t.toml"]);
    said.exits(0).says("1 of 1 faults took effect").says("it stands");
    let log = read(dir.path().join("log"));
    assert_eq!(log, format!("127.0.0.1:{}\nteardown\n", store.1));
    assert_eq!(read(dir.path().join("signals")), "", "nobody asked it to stop");
    // Faults that require danso to start or modify the system are rejected, with the reason.
    for (fault, why) in [
        ("kill", "node processes of danso's own"),
        ("pause", "node processes of danso's own"),
        ("delay", "describe the fault by commands"),
    ] {
        // Two nodes that danso did not start.
        let two = "target.addresses=['127.0.0.1:1', '127.0.0.1:2']";
        let said = danso(dir.path(), &["plan", "t.toml", "--faults", fault, "--set", two]);
        said.exits(254).says(&format!("{fault}: ")).says(why);
    }
    let said = danso(dir.path(), &["plan", "t.toml", "--network", "switch"]);
    said.exits(254).says("no part in the network");
    let said = danso(dir.path(), &["plan", "t.toml", "--set", "target.nodes=2"]);
    said.exits(254).says("2 nodes, but 1 addresses");
}

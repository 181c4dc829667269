//! Clients that are Python classes, and the examples in other languages.

use std::path::Path;

use serde_json::Value;

use crate::harness::{Ran, counted, finds_bug, has_programs, latest, project, shell, turn};

/// The node only waits.
const TEST: &str = r#"
load   = { processes = 1, rate = 200, time = "200ms", timeout = "60s" }
faults = "none"
target = { kind = "process", role = [{ name = "my-db", nodes = 1 }], command = ["sleep", "600"], ready = "run true" }
client = { kind = "python", file = "client.py:Client" }
[workload]
model = "client.py:Model"
keys  = 1
ops.create = { value = { title = { unique = "t" } }, closing = true }
"#;
const MODEL: &str = "
class Model:
    def create(self, title): return ...
    def rename(self, id, title): return ...
";

fn run(dir: &Path, client: &str, ops: u32, args: &[&str]) -> Ran {
    std::fs::write(dir.join("t.toml"), TEST).unwrap();
    std::fs::write(dir.join("client.py"), format!("{client}\n{MODEL}")).unwrap();
    counted(dir, ops, &[&["run", "t.toml"], args].concat())
}

/// The first completions begin with these outcomes, and their results or errors.
#[track_caller]
fn assert_outcomes(dir: &Path, want: &[&str]) {
    let history = std::fs::read_to_string(latest(dir).join("history.jsonl")).unwrap();
    let events = history.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let found: Vec<_> = events
        .filter(|event| event["f"] == "create" && event["type"] != "invoke")
        .map(|it| {
            format!("{} {}", it["type"], it.get("error").unwrap_or(&it["value"])).replace('"', "")
        })
        .collect();
    for (at, want) in want.iter().enumerate() {
        assert!(found[at].starts_with(want), "{want}: {found:#?}");
    }
}

/// A client whose constructors and operations evaluate these expressions in turn, across restarts.
/// Later operations return the number of their instance.
fn scripted(steps: &str) -> String {
    format!(
        "import dataclasses, decimal, os, sys, time
Row = dataclasses.make_dataclass('Row', ['price', 'tags'])
def throw(kind): raise kind('no')
async def later(): return 'awaited'
def count(name):
    with open(name, 'a') as file:
        file.write('.')
        return file.tell()
def step(self):
    steps, at = {steps:?}.split(';'), count('steps') - 1
    return eval(steps[at].strip()) if at < len(steps) else self.number
class Client:
    fails = (KeyError, OSError)
    def __init__(self, address, host, port, addresses, roles, my_db, other=1):
        assert address == my_db == roles['my-db'][0] == addresses['n1'] == host + ':' + str(port)
        self.number = count('logins')
        step(self)
    def create(self, key, title):
        print('printed by the client')
        assert key[0] + title[0] == 'kt'
        return step(self)"
    )
}

#[test]
fn outcomes_follow_the_method_and_an_exception_keeps_the_instance() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let steps = "'login'; Row(decimal.Decimal(10), {2, 1}); later(); iter('ab');
        [b'x', {1: 2}.keys(), decimal.Decimal(1) / 3, __import__('datetime').timedelta(0, 1.5)];
        throw(KeyError); throw(ValueError); self.number;
        sys.exit(3); throw(ValueError); 'login'; self.number;
        throw(TimeoutError); setattr(self, 'reuse', False); self.number; throw(ValueError)";
    run(dir.path(), &scripted(steps), 30, &[]).exits(0);
    assert_outcomes(
        dir.path(),
        &[
            "ok {price:10,tags:[1,2]}",
            "ok awaited",
            "ok [a,b]",
            "ok [x,[1],0.3333333333333333333333333333,1.5]",
            "fail KeyError",
            "info ValueError: no",
            "ok 1",
            "info client-died: exit status: 3",
            "fail client-not-started: ValueError: no",
            "ok 3",
            "info TimeoutError",
            "ok 4",
            "info ValueError",
            "ok 5",
        ],
    );
    let log = std::fs::read_to_string(latest(dir.path()).join("danso.log")).unwrap();
    assert!(log.contains("printed by the client") && log.contains("in throw"), "{log}");
}

#[test]
fn an_instance_that_only_raises_is_replaced() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let client = "made = []\nclass Client:
    def __init__(self): made.append(self)
    def create(self, key, title): assert self is not made[0]";
    let ran = run(dir.path(), client, 30, &[]);
    ran.exits(2).says("failed an assertion of the client, which no fault explains");
    ran.says("an assertion of the client failed in create, at ").says(".py:4: ");
    let failed = "info assertion-failed: ";
    assert_outcomes(dir.path(), &[failed, failed, failed, "ok"]);
}

#[test]
fn keys_that_nothing_reads_back_need_a_check() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let client = "class Client:\n    def create(self, key, title): return title";
    let unread = ["--set", "workload.ops.create.closing=false"];
    run(dir.path(), client, 5, &unread).exits(2).says("nothing reads back the keys");
    run(dir.path(), client, 5, &[&unread[..], &["--set", "check=[{ run = 'true' }]"]].concat())
        .exits(0);
}

#[test]
fn a_result_that_cannot_be_recorded_is_never_valid() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    run(dir.path(), &scripted("'login'; object()"), 30, &[]).exits(2).says("unrecordable: <object");
}

#[test]
fn a_constructor_can_use_the_event_loop_of_its_methods() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let client = "import asyncio\nclass Client:
    def __init__(self): self.loop = asyncio.get_running_loop()
    async def create(self, key, title): assert self.loop is asyncio.get_running_loop()";
    run(dir.path(), client, 5, &[]).exits(0);
}

#[test]
#[ignore = "nightly"]
fn a_login_has_its_own_time_limit() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let steps = "time.sleep(3); self.number; time.sleep(600); time.sleep(600); time.sleep(3)";
    let limits = ["--set", "load.timeout=2s", "--set", "target.ready-timeout=25s"];
    run(dir.path(), &scripted(steps), 30, &limits).exits(0);
    assert_outcomes(dir.path(), &["ok 1", "info timeout", "fail client-not-started", "ok 3"]);
    let hangs = "import time\nclass Client:\n def __init__(self): time.sleep(600)";
    run(dir.path(), hangs, 0, &limits).exits(254).says("line 3, in __init__").says("ready-timeout");
}

#[test]
fn a_client_that_cannot_work_is_one_error_before_the_load() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let rename = r#"workload.ops.rename={value={id={from="create.id"},title={unique="t"}}}"#;
    let create = "def create(self, key, title): pass";
    for (body, want) in [
        ("def __init__(self): 1 / 0", "client.py\", line 2, in __init__"),
        ("def __init__(self, url): pass", "unknown parameter `url`"),
        ("fails = 'KeyError'", "write classes of exceptions"),
        ("def create(self, title): pass", "write create(self, key, title) at "),
        (create, "Client has no method `rename`"),
        (
            &format!("{create}\n def rename(self, key, id, name): pass"),
            "write rename(self, key, id, title)",
        ),
    ] {
        let ran = run(
            dir.path(),
            &format!("class Client:\n {body}"),
            0,
            &["--processes", "2", "--set", rename],
        );
        assert_eq!(ran.exits(254).err.matches(want).count(), 1, "{}", ran.describe());
    }
}

#[test]
#[ignore = "nightly"]
fn each_example_finds_the_race() {
    if !has_programs(&["go", "node"]) {
        return;
    }
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    for language in ["python", "go", "javascript"] {
        let test = project().join(format!("docs/examples/clients/{language}.toml"));
        let args = ["run", test.to_str().unwrap(), "--faults", "none", "--time", "2s"];
        counted(dir.path(), 200, &args).exits(0);
        finds_bug(3, |seed| {
            counted(
                dir.path(),
                200,
                &[&args[..], &["--seed", seed, "--set", "target.env.BUG=race"]].concat(),
            )
        })
        .exits(1);
    }
}

#[test]
fn a_secret_in_env_reaches_the_class_and_no_file() {
    let (dir, _turn) = (tempfile::tempdir().unwrap(), turn());
    let client = "import os
class Client:
    def create(self, key, title): return 'sent ' + os.environ['PW']";
    let test = TEST.replace(":Client\"", ":Client\", env.PW = '{env:WORD}'");
    std::fs::write(dir.path().join("t.toml"), test).unwrap();
    std::fs::write(dir.path().join("client.py"), format!("{client}\n{MODEL}")).unwrap();
    shell(dir.path(), "$DANSO run t.toml").exits(254).says("WORD is not set");
    shell(dir.path(), "WORD=zebrastripes $DANSO run t.toml --time 1s; ! grep -r zebrastripes .")
        .exits(0);
    assert_outcomes(dir.path(), &["ok sent {env:WORD}"]);
}

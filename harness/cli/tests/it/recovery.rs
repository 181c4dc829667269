//! A system that never works again has an anomaly, and nothing that a client saw is dropped.

use std::path::Path;

use tempfile::TempDir;

use crate::harness::{Ran, Turn, conclusive, danso, project, shell, turn};

const PROMISE: &str = "expect.deadline=2s";

/// The nodes share a file there, and `/tmp` is private to each.
fn service() -> (Turn, TempDir) {
    let (turn, dir) = (turn(), tempfile::tempdir_in(env!("CARGO_TARGET_TMPDIR")).unwrap());
    let files = project().join("harness/cli/tests/it/recovery");
    shell(dir.path(), &format!("cp '{}'/* .", files.display())).exits(0);
    (turn, dir)
}

fn run(dir: &Path, mode: &str, sets: &[&str]) -> Ran {
    let mode = format!("target.env.MODE={mode}");
    let mut args = vec!["run", "set.toml", "--seed", "1", "--set", &mode];
    args.extend(sets.iter().flat_map(|set| ["--set", set]));
    danso(dir, &args)
}

#[test]
fn the_deadline_of_the_test_makes_it_an_anomaly() {
    let (_turn, dir) = service();
    run(dir.path(), "dead", &[PROMISE]).exits(1).says("no-recovery").says("since F0 (kill)");
    let unpromised = r#"sed -i 's/"promise": "test"/"promise": "none"/' danso-runs/latest/plan.json
        $DANSO check danso-runs/latest"#;
    shell(dir.path(), unpromised).exits(2).says("since F0 (kill)").says("set expect.deadline = ");
}

/// Two kills, of which the first is at 1 s.
fn two_kills(second: &str, more: &str) -> String {
    let kill = |at| {
        format!("{{ kind = 'kill', args = {{ nodes = 'n1', at = '{at}', for = '100ms'{more} }} }}")
    };
    format!("fault=[{}, {}]", kill("1s"), kill(second))
}

/// The arguments that generated faults have.
const GENERATED: &str = ", after-ready = '200ms', effect = 'optional'";

#[test]
fn a_written_restart_is_not_delayed() {
    let (_turn, dir) = service();
    let kills = two_kills("2s", ", after-ready = '200ms'");
    let ran = run(dir.path(), "dead-until-restart", &["load.time=4s", &kills]);
    ran.exits(0).says("2 of 2 faults took effect");
}

#[test]
fn a_generated_restart_waits_until_operations_work() {
    let (_turn, dir) = service();
    let kills = two_kills("2s", GENERATED);
    let ran = run(dir.path(), "dead-until-restart", &[PROMISE, "load.time=4s", &kills]);
    ran.exits(1).says("no-recovery").says("since F0 (kill)");
    let results = shell(dir.path(), "cat danso-runs/latest/results.json");
    results.says("faults waited for operations to work again");

    // The breaker stays open for longer than the whole load was planned to last.
    let ran = run(dir.path(), "breaker", &["load.time=3s", &kills]);
    ran.exits(0).says("2 of 2 faults took effect");
    let results = shell(dir.path(), "cat danso-runs/latest/results.json").out;
    let results: serde_json::Value = serde_json::from_str(&results).unwrap();
    let time = |fault: usize, field: &str| results["faults"][fault][field].as_u64().unwrap();
    assert!(time(1, "start_ns") > time(0, "start_ns") + 4_000_000_000, "{}", results["faults"]);
}

#[test]
fn a_valid_run_names_the_roles_without_a_named_fault() {
    let (_turn, dir) = service();
    let roles = "target.role=[{ name = 'web', nodes = 1 }, { name = 'idle', nodes = 1, command = ['sleep', '600'], ready = 'run true' }]";
    let sets = [
        roles,
        "target.nodes=2",
        "client.role=web",
        "faults=kill",
        "schedule.nodes=web",
        "load.time=4s",
    ];
    run(dir.path(), "healthy", &sets).exits(0).says("idle had no kill");
}

#[test]
fn writes_after_the_final_reads_are_read_back() {
    let (_turn, dir) = service();
    // The node needs longer to start than the load lasts after the fault.
    let ends_load = ["fault.0.args.at=1899ms", "params.settle=0"];
    run(dir.path(), "drops", &ends_load).exits(1).says("lost");
    // The first final reads count too, although the next write repairs the loss.
    run(dir.path(), "hides-until-write", &ends_load).exits(1).says("lost");
    run(dir.path(), "healthy", &ends_load).exits(0);
    let history = shell(dir.path(), "cat danso-runs/latest/history.jsonl").out;
    let (_, resumed) = history.split_once(r#""f":"phase","value":"recovery""#).unwrap();
    assert!(resumed.contains(r#""type":"ok","f":"add""#), "{resumed}");
    assert!(history.contains(r#""error-class":"outage""#), "{history}");
}

#[test]
fn the_last_reads_and_checks_wait_for_the_failover() {
    let (_turn, dir) = service();
    let failover = "schedule.failover=7s";
    run(dir.path(), "redeliver", &["params.judge=all", failover])
        .exits(1)
        .says("duplicate-element");
    for repeat in [false, true] {
        let check = format!(
            "check=[{{ repeat = {repeat}, run = 'test -z \"$(sort {{dir}}/elements | uniq -d)\"' }}]"
        );
        let sets = ["params.settle=0", "expect.deadline=1s", failover, &check];
        run(dir.path(), "redeliver", &sets).exits(1).says("check-violated");
    }
}

#[test]
fn a_repeated_check_runs_again_at_a_stated_deadline() {
    let (_turn, dir) = service();
    let check = r#"check=[{ repeat = true, run = 'test -z "$(sort {dir}/elements | uniq -d)"' }]"#;
    let sets = ["params.settle=0", "expect.deadline=7s", check];
    run(dir.path(), "redeliver", &sets).exits(1).says("check-violated");
}

#[test]
fn an_error_that_may_be_a_refusal_needs_a_declaration() {
    let (_turn, dir) = service();
    run(dir.path(), "payment", &[PROMISE]).exits(2).says("may be a refusal");
    run(dir.path(), "payment", &[PROMISE, "expect.refusals=[]"]).exits(1).says("no-recovery");
    run(dir.path(), "payment", &["expect.refusals=['402']"]).exits(0);
    run(dir.path(), "payment", &["expect.refusals=['']"]).exits(254).says("write []");
}

#[test]
fn closing_operations_wait_for_a_circuit_breaker() {
    let (_turn, dir) = service();
    // Neither workload repeats its closing calls: one makes them once, the other has new values.
    let register = r#"workload = "register"
        params = { keys = 2, mix = { read = 1 } }
        client.ops = { read = { send = "GET /", ok = { 200 = "nil" } } }"#;
    let own = r#"workload.ops.add.value = { unique = "1" }
        check = [{ run = "true" }]
        client.ops = { add = { send = "POST /{value}", ok = { 200 = "nil" } } }"#;
    for test in [register, own] {
        let head = "extends = 'set.toml'\nwithout = ['workload', 'params', 'client']\nclient.kind = 'http'";
        std::fs::write(dir.path().join("t.toml"), format!("{head}\n{test}")).unwrap();
        danso(dir.path(), &["run", "t.toml", "--set", "target.env.MODE=breaker"]).exits(0);
    }
}

#[test]
fn pending_work_must_move() {
    let (_turn, dir) = service();
    let run = |command: &str, more: &[&str]| {
        let check = format!("check=[{{ repeat = true, run = '{command}' }}]");
        run(dir.path(), "healthy", &[&["expect.deadline=6s", &check], more].concat())
    };
    run("echo 7; exit 75", &[]).exits(1).says("no-recovery").says("no longer moves: 7 left");
    run("echo 7; exit 75", &["faults=none"]).exits(2).says("no fault was injected");
    run("echo job-$$; exit 75", &[]).exits(2).says("still catching up");
    run("echo 7; exit 2", &[]).exits(2).says("could not run");
}

#[test]
fn a_pending_request_finishes_or_the_run_is_unknown() {
    let (_turn, dir) = service();
    let ran = run(dir.path(), "slow", &["faults=none", "load.time=1s"]);
    assert!(!shell(dir.path(), "cat danso-runs/latest/history.jsonl").out.contains("load-ended"));
    ran.exits(0);
    let ran = run(dir.path(), "slow", &["faults=none", "load.time=1s", PROMISE]);
    ran.exits(2).says("had not ended within expect.deadline");
}

#[test]
fn duplicates_are_awaited_until_the_deadline_of_the_test() {
    let (_turn, dir) = service();
    run(dir.path(), "healthy", &["params.judge=all"]).exits(0).says("watched for duplicates for");
    let ran = run(dir.path(), "redeliver", &["params.judge=all", "expect.deadline=9s"]);
    ran.exits(1).says("duplicate-element");
}

#[test]
fn one_response_that_cannot_be_converted_is_never_valid() {
    let (_turn, dir) = service();
    run(dir.path(), "mixed-up", &["faults=none"]).exits(2).says("could not be recorded");
}

#[test]
fn a_history_in_which_nothing_was_compared_is_unknown() {
    let dir = tempfile::tempdir().unwrap();
    let model =
        "class Cell:\n    def write(self, value): self.value = value\n    def read(self): pass";
    std::fs::write(dir.path().join("cell.py"), model).unwrap();
    for (model, ops, code) in [
        ("register", "write 1 ok, read null fail", 2),
        ("register", "read null ok, write 1 ok", 0),
        ("fifo-queue", "enqueue 1 ok, enqueue 2 ok", 2),
        ("fifo-queue", "dequeue null ok", 0),
        ("counter", "add 1 ok", 2),
        ("mutex", "acquire null ok, release null ok", 0),
        ("cell.py", "write 1 ok, read null ok", 2),
    ] {
        let lines = ops.split(", ").flat_map(|op| {
            let [f, value, outcome] = op.split(' ').collect::<Vec<_>>()[..] else { panic!("{op}") };
            ["invoke", outcome].map(|kind| {
                format!(r#"{{"process":0,"type":"{kind}","f":"{f}","value":{value}}}"#) + "\n"
            })
        });
        std::fs::write(dir.path().join("h.jsonl"), lines.collect::<String>()).unwrap();
        let ran = danso(dir.path(), &["check", "h.jsonl", "--model", model]);
        assert_eq!(ran.exits(code).out.contains("no result was compared"), code == 2, "{ops}");
    }
}

#[test]
fn a_read_that_cannot_count_has_a_warning() {
    let (_turn, dir) = service();
    let model = "class Set:\n    def add(self, value): pass\n    def read(self): pass";
    std::fs::write(dir.path().join("model.py"), model).unwrap();
    let (_, ops) = include_str!("recovery/set.toml").split_once("[client.ops]").unwrap();
    for (read, warning) in
        [("weight = 0", "nothing calls read"), ("reads = true", "add a `return`")]
    {
        let test = format!(
            "extends = 'set.toml'\nwithout = ['workload', 'params']\n[workload]\nmodel = 'model.py'\n\
             ops = {{ add.value = {{ unique = '1' }}, read = {{ {read} }} }}\n[client.ops]{ops}"
        );
        std::fs::write(dir.path().join("t.toml"), test).unwrap();
        danso(dir.path(), &["run", "t.toml", "--faults=none", "--time=500ms"])
            .exits(2)
            .says(warning);
    }
}

#[test]
fn a_hunt_writes_a_test_that_promises_the_deadline() {
    let (_turn, dir) = service();
    let hunt = "$DANSO hunt set.toml --faults kill --jobs 1 --seed 1 --budget 1s --set target.env.MODE=read-only";
    let ran = shell(dir.path(), hunt);
    ran.exits(2).says("no-recovery").says("set expect.deadline = ");
    // The repetition has confirmed the test, although the budget was spent.
    ran.says("even beyond the budget").says("set-no-recovery.toml: 1 of 1 run ");
    let test = std::fs::read_to_string(dir.path().join("set-no-recovery.toml")).unwrap();
    assert!(test.contains(r#"deadline = "30s""#), "{test}");
    danso(dir.path(), &["run", "set-no-recovery.toml", "--set", PROMISE])
        .exits(1)
        .says("no-recovery");
}

#[test]
fn a_hunt_of_a_running_system_varies_its_custom_faults() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let test = r#"
        load = { processes = 1, rate = 20, time = "2s", timeout = "20s" }
        workload.ops.ping = {}
        target = { kind = "external", addresses = ["127.0.0.1:1"], ready = "run true" }
        client = { kind = "shell", ops.ping = { run = "true" } }
        check = [{ run = "true" }]
        fault = [{ kind = "custom", args = { inject = "echo >>marks", heal = "true", at = "1s", for = "200ms" } }]
    "#;
    std::fs::write(dir.path().join("t.toml"), test).unwrap();
    let hunt =
        |options: &str| shell(dir.path(), &format!("$DANSO hunt t.toml --budget 1s {options}"));
    conclusive(|| hunt("")).exits(0);
    assert!(std::fs::read_to_string(dir.path().join("marks")).unwrap().len() > 1);
    hunt("--faults none").exits(2).says("no fault took effect");
}

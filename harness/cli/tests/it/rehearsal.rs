//! A mistake in the test of the tutorial ends its run before any fault, with the fact that reveals it.

use tempfile::TempDir;

use crate::harness::{Ran, briefly, latest, project, results, shell, turn};
use crate::tutorial::blocks;

/// Runs the test with these replacements and arguments.
fn run(edits: &[(&str, &str)], args: &str) -> (Ran, TempDir) {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let mut page = std::fs::read_to_string(project().join("docs/start/tutorial.md")).unwrap();
    for (right, wrong) in edits {
        assert!(page.contains(right), "{right}");
        page = page.replacen(right, wrong, 1);
    }
    for (_, script) in blocks(&page).iter().filter(|(_, it)| it.starts_with("cat >")).take(3) {
        shell(dir.path(), script).exits(0);
    }
    (briefly(dir.path(), &format!("$DANSO run bank.toml --seed 1 {args}")), dir)
}

const WRONG_FIELD: (&str, &str) = ("at /balance", "at /total");
const CRASH: (&str, &str) = (
    "def deposit(account, id, amount):\n",
    "def deposit(account, id, amount):\n    sys.exit('fatal: no ledger')\n",
);
/// On a busy machine, there may be time for only one operation.
const ONLY_READS: &str = "--set workload.ops.deposit.weight=0";

#[test]
fn a_wrong_result_is_shown_with_its_response_and_its_line() {
    let (ran, dir) = run(&[WRONG_FIELD], ONLY_READS);
    ran.exits(1).says("request: GET /accounts/k").says(r#"response: 200 {"balance":0}"#);
    ran.says("bank.toml:22:1").says("the test itself may be wrong").says("without any fault");
    assert!(!ran.out.contains("HTTP/1.1"), "the access log is quoted: {}", ran.out);
    let run = latest(dir.path());
    assert!(results(&run)["faults"].as_array().unwrap().iter().all(|it| it["start_ns"].is_null()));
    assert!(std::fs::read_to_string(run.join("junit.xml")).unwrap().contains("response: 200"));
    briefly(dir.path(), "$DANSO check danso-runs/latest --trust").exits(1).says("response: 200");
}

#[test]
fn an_operation_that_only_fails_is_shown_with_the_output_of_its_node() {
    let (ran, _dir) =
        run(&[(r#" body = "{value|json}","#, "")], "--set workload.ops.balance.weight=0");
    ran.exits(2).says("deposit never succeeded at n").says("(no body)").says(" printed: TypeError");
}

#[test]
fn an_exception_at_every_write_ends_a_long_load_and_is_shown_with_its_line() {
    let (ran, _dir) = run(&[(r#" body = "{value|json}","#, "")], "--time 10m");
    ran.exits(2).says("deposit got only errors for 10 s").says(" printed: TypeError");
    ran.says("bank.py:");
}

#[test]
fn a_node_that_crashes_at_the_first_write_ends_a_long_load() {
    let (ran, dir) = run(&[CRASH], "--time 10m");
    ran.exits(1).says("crashed").says("fatal: no ledger");
    assert_eq!(
        results(&latest(dir.path()))["interrupted"],
        "a node crashed during the first operations"
    );
}

#[test]
fn the_progress_names_a_node_that_has_crashed() {
    let (ran, _dir) = run(&[CRASH], "--time 16s --faults none --set expect.verdict=invalid");
    ran.exits(1).says("has exited: fatal: no ledger");
}

#[test]
fn a_test_that_checks_nothing_gets_a_warning_before_it_runs() {
    let (ran, _dir) = run(&[("model = \"account.py\"\n", "")], "--time 1s --faults none");
    ran.exits(2).says("warning: nothing checks the results");
}

#[test]
fn a_node_that_exits_after_its_probe_is_named_before_the_client() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let server = "import socket, sys\n\
                  server = socket.create_server((sys.argv[1], int(sys.argv[2])))\n\
                  server.accept()[0].recv(1)\nimport missing_app\n";
    let client = "import time\nclass Client:\n    def __init__(self, node):\n        \
                  time.sleep(1); raise ConnectionError('no server')\n";
    let test = r#"
        workload = "register"
        faults = "none"
        client = { kind = "python", file = "client.py" }
        [target]
        kind = "process"
        nodes = 1
        command = ["python3", "{dir}/server.py", "{ip}", "{port}"]
        ready = "tcp {addr}"
    "#;
    for (name, text) in [("server.py", server), ("client.py", client), ("app.toml", test)] {
        std::fs::write(dir.path().join(name), text).unwrap();
    }
    let ran = briefly(dir.path(), "$DANSO run app.toml");
    ran.exits(255)
        .says("n1 passed its `ready` probe, but ended before the load: ModuleNotFoundError");
}

#[test]
fn secrets_in_a_response_are_not_shown() {
    let header = (
        "kind = \"http\"\n",
        "kind = \"http\"\nheaders = { Authorization = \"Bearer open-sesame\" }\n",
    );
    let echo = (r#"{"balance": "#, r#"{"echo": self.headers["Authorization"], "balance": "#);
    let (ran, dir) = run(&[WRONG_FIELD, header, echo], ONLY_READS);
    let history = std::fs::read_to_string(latest(dir.path()).join("history.jsonl")).unwrap();
    assert!(!(history + &ran.exits(1).says("\"echo\"").out).contains("open-sesame"), "{}", ran.out);
}

#[test]
fn tests_that_expect_an_anomaly_or_time_their_faults_do_not_end_early() {
    let timed = (
        r#"faults = "kill""#,
        r#"fault = [{ kind = "pause", args = { at = ["500ms"], for = "100ms" } }]"#,
    );
    for (edits, args) in [
        (&[WRONG_FIELD][..], "--faults none --set expect.verdict=invalid"),
        (&[WRONG_FIELD, timed], ""),
    ] {
        let (ran, dir) = run(edits, &format!("{ONLY_READS} --time 1s {args}"));
        ran.exits(1);
        assert!(results(&latest(dir.path()))["interrupted"].is_null(), "{}", ran.out);
    }
}

#[test]
fn a_node_that_is_not_ready_is_shown_with_its_addresses() {
    let (ran, _dir) =
        run(&[(r#""{ip}", "{port}""#, r#""127.0.0.1", "0""#)], "--set target.ready-timeout=8s");
    ran.exits(255).says("listens on 127.0.0.1:").says("pass it {ip} and {port}");
    run(&[("{dir}/bank.py", "bank.py")], "").0.exits(255).says("write {dir}/bank.py");
}

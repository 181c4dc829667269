//! Effects that come late: a run waits for them, and tells a backlog from a loss.

use crate::harness::{Ran, danso, latest, turn};

const TARGET: &str = r#"
[load]
processes = 1
rate = 200
time = "1s"
timeout = "20s"
[target]
kind = "process"
nodes = 1
command = ["python3", "{dir}/jobs.py", "{addr}"]
ready = "tcp {addr}"
[client]
kind = "http"
"#;
const SET: &str = "workload = 'set'\nparams.mix = { add = 1, read = 0 }";
const OPS: &str = r#"
ops.add = { send = "POST / {value}", ok = { 200 = "nil" } }
ops.read = { send = "GET /", ok = { 200 = "json" } }
"#;
/// A deadline that has passed when the second round begins.
const SHORT: &str = "expect.deadline=1ms";

/// The complete rounds of final reads that a single node needs.
const CONFIRMING_ROUNDS: usize = 31;

struct Run {
    said: Ran,
    rounds: usize,
    report: String,
}

/// Runs a test of the service in this mode. The check of its folder must give the same verdict.
fn run(head: &str, tail: &str, mode: &str, sets: &[&str], code: i32) -> Run {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let dir = dir.path();
    std::fs::write(dir.join("jobs.py"), include_str!("programs/jobs.py")).unwrap();
    std::fs::write(dir.join("t.toml"), format!("{head}{TARGET}{tail}")).unwrap();
    let mode = format!("target.env.MODE={mode}");
    let mut args = vec!["run", "t.toml", "--seed", "1", "--faults", "none", "--set", &mode];
    args.extend(sets.iter().flat_map(|set| ["--set", set]));
    let said = danso(dir, &args);
    said.exits(code);
    danso(dir, &["check", "danso-runs/latest"]).exits(code);
    let read = |name: &str| std::fs::read_to_string(latest(dir).join(name)).unwrap();
    let rounds = read("history.jsonl").matches("closing-round").count();
    Run { said, rounds, report: read("report.html") }
}

#[test]
fn a_backlog_is_valid_unless_the_test_bounds_it() {
    let late = run(SET, OPS, "backlog", &[], 0);
    assert_eq!(late.rounds, 2 + CONFIRMING_ROUNDS);
    assert!(late.report.contains("came late"));
    let bounded = run(SET, OPS, "backlog", &["params.settle=0"], 1);
    bounded.said.says("lost-element").says("to 0 ms with params.settle = 0");
    assert_eq!(bounded.rounds, 1);
}

#[test]
fn a_loss_is_invalid_and_a_shrinking_backlog_unknown() {
    run(SET, OPS, "lossy", &[SHORT], 1).said.says("lost-element").says("expect.deadline");
    run(SET, OPS, "slow", &[SHORT], 2).said.says("raise expect.deadline");
}

#[test]
#[ignore = "nightly"]
fn only_the_lost_job_of_a_backlog_is_reported() {
    run(SET, OPS, "lossy", &[], 1).said.says("still did not reflect 1 update");
}

#[test]
fn waiting_excuses_no_stale_read() {
    let levels = |levels: &str| format!("params.consistency={levels}");
    run(SET, OPS, "slow", &[SHORT, &levels("eventual")], 2).said.says("catching up");
    run(SET, OPS, "slow", &[SHORT, &levels("eventual,read-your-writes")], 1);
}

#[test]
fn a_complete_set_is_only_confirmed_and_repeated_elements_are_named() {
    let twice = run(SET, OPS, "twice", &[], 0);
    twice.said.says("more than once: 0").says("params.judge");
    assert_eq!(twice.rounds, CONFIRMING_ROUNDS);
}

#[test]
fn an_own_workload_waits_if_its_model_allows_that() {
    let own = "[workload]\nmodel = 'g-set'\nops.add = { value = { int = [0, 1000000] } }\n\
               ops.read = { reads = true, weight = 0 }";
    run(own, OPS, "slow", &[SHORT], 2).said.says("catching up");
    assert_eq!(run(own, OPS, "slow", &["workload.model=lin-set"], 1).rounds, 0);
}

#[test]
fn sagas_that_still_advance_are_unknown_unless_recovery_is_declared() {
    let saga =
        "[saga]\nsteps = [{ do = 'accept', undo = 'cancel' }, { do = 'work', undo = 'undo' }]";
    let ops = r#"
        ops.start = { send = "POST / {key|json}", ok = { 200 = "nil" } }
        ops.effects = { send = "GET /effects", ok = { 200 = "json" } }
    "#;
    run(saga, ops, "slow", &[SHORT], 2).said.says("catching up").says("expect.deadline");
    run(saga, ops, "slow", &["saga.recovery=3ms"], 1);
}

#[test]
fn only_a_check_that_asks_for_it_is_repeated() {
    let check = |name: &str, repeat: bool, rest: &str| {
        format!(
            "[[check]]\nname = '{name}'\nrepeat = {repeat}\n\
             run = 'echo >> {name}; n=$(wc -l < {name}); {rest}'\nwant = '0'\n"
        )
    };
    let (second, once) = ("echo $((n < 2))", "params.settle=0");
    let late = run(SET, &[OPS, &check("late", true, second)].concat(), "prompt", &[once], 0);
    late.said.says("the check `late` waited").says("for 1 update that came late");
    assert_eq!(late.rounds, CONFIRMING_ROUNDS + 3);
    let checks = [
        check("repairs", false, second),
        check("lucky", true, "echo $((n > 1))"),
        check("grows", true, "echo $n"),
        check("shrinks", true, "echo $((100 - n))"),
    ];
    let said = run(SET, &[OPS, &checks.concat()].concat(), "prompt", &[once, SHORT], 1).said;
    said.says("`repairs` is violated").says("`lucky` is violated").says("catching up");
    said.says("it still held").says("it only became worse");
    assert!(!said.out.contains("`shrinks` is violated"), "{}", said.out);
}

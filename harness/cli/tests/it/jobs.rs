//! Background jobs: the test that `danso new jobs` writes, and that of Celery.

use std::path::Path;

use danso_testing::require;
use serde_json::json;
use tempfile::TempDir;

use crate::harness::{Ran, counted, danso, project, shell, turn};

fn new_jobs() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    danso(dir.path(), &["new", "jobs", "my-mail"]).exits(0).says("next: danso run my-mail.toml");
    dir
}

/// Writes `t.toml`: a test with one fault, at a call.
fn write_test(dir: &Path, base: &str, kind: &str, args: &str) {
    let text = format!(
        "extends = '{base}'\nload = {{ time = '120s', timeout = '20s' }}\n\
         [[fault]]\nkind = '{kind}'\nargs = {{ {args}, nth = 5, ends-load = true }}\n"
    );
    std::fs::write(dir.join("t.toml"), text).unwrap();
}

fn only_the_bug_fails(fault: &str, bug: &str, violation: &str) {
    let (_turn, dir) = (turn(), new_jobs());
    write_test(dir.path(), "my-mail.toml", fault, "point = 'worker -> mail POST /send'");
    let run = |bug: &str, deadline: &str| -> Ran {
        let sets = [format!("target.env.BUG={bug}"), format!("expect.deadline={deadline}")];
        counted(dir.path(), 5, &["run", "t.toml", "--set", &sets[0], "--set", &sets[1]])
    };
    let healthy = run("none", "2m");
    if !healthy.lacks_fault() {
        healthy.exits(0);
        run(bug, "12s").exits(1).says(violation);
    }
}

#[test]
#[ignore = "nightly"]
fn an_early_acknowledgement_loses_a_job() {
    only_the_bug_fails("lose-request", "early-ack", "is lost");
}

#[test]
#[ignore = "nightly"]
fn a_redelivery_repeats_an_effect_that_is_not_idempotent() {
    only_the_bug_fails("lose-reply", "not-idempotent", "took effect more than once");
}

#[test]
fn the_template_is_valid() {
    let (_turn, dir) = (turn(), new_jobs());
    let words = "run my-mail.toml --faults none --time 500ms --set load.timeout=20s";
    counted(dir.path(), 5, &words.split(' ').collect::<Vec<_>>()).exits(0);
}

#[test]
fn a_pending_job_is_neither_lost_nor_done() {
    let dir = new_jobs();
    let mut history = String::new();
    for (job, outcome) in [("a", "ok"), ("b", "ok"), ("c", "fail"), ("d", "info")] {
        for (kind, value) in [("invoke", Some(job)), (outcome, None)] {
            let event = json!({ "process": 0, "f": "submit", "type": kind, "value": value });
            history += &format!("{event}\n");
        }
    }
    std::fs::write(dir.path().join("history"), history).unwrap();
    let check = |options: &str, pending: &str, effects: &str| {
        let script = format!(
            r#"DANSO_HISTORY=history python3 my_mail_check.py {options} \
                --pending 'printf "%s\n" {pending}' --effects 'printf "%s\n" {effects}'"#
        );
        shell(dir.path(), &script)
    };
    check("exactly-once", "", "a b").exits(0);
    check("at-least-once", "a", "a a b d").exits(0);
    assert_eq!(check("at-least-once", "b", "a").exits(75).out, "b\n");
    assert_eq!(check("exactly-once", "a", "a b").exits(75).out, "a\n");
    check("exactly-once", "a b", "").exits(2).says("no job has taken effect");
    let all = "a is lost\nc was rejected, but took effect\nd took effect more than once\n";
    assert_eq!(check("exactly-once", "b", "c d d").exits(1).out, all);
    check("exactly-once", "; false | cat", "a b").exits(2).says("exited with 1");
    check("exactly-once", "", "x").exits(2).says("should print ids");
    check("exactly-once --op other", "", "").exits(2).says("no `other` succeeded");
}

#[test]
#[ignore = "nightly"]
fn celery_loses_a_running_job_only_if_it_acknowledges_early() {
    let (dir, project) = (tempfile::tempdir().unwrap(), project().display().to_string());
    let env = format!("'{project}/targets/external/common/env' celery");
    let found = shell(dir.path(), &format!("hash redis-server; {env} python3 -c 'import celery'"));
    require!(found.code == Some(0), "Celery: ci/external/install redis celery");
    let _turn = turn();
    // Celery loses a job that a worker is just taking. This worker takes none while it runs one.
    let worker = "target.role.2.command=['python3', '-Bm', 'celery', '-A', 'tasks', 'worker', \
                  '-c1', '-linfo', '--prefetch-multiplier=1']";
    let base = format!("{project}/docs/examples/jobs/short-timers.toml");
    write_test(dir.path(), &base, "kill", "point = 'worker -> store EVAL*', for = '100ms'");
    let run = |set: &str| {
        let options =
            format!("--rate 4 --set target.ready-timeout=2m --set \"{worker}\" --set {set}");
        shell(dir.path(), &format!("{env} \"$DANSO\" run t.toml {options}"))
    };
    let healthy = run("expect.deadline=6m");
    if !healthy.lacks_fault() {
        healthy.exits(0);
        run("target.env.BUG=early-ack --set expect.deadline=20s").exits(1).says("is lost");
    }
}

//! Clients that choose their next operation.

use std::path::Path;

use super::{edit, run};
use crate::harness::{conclusive, danso, finds_bug, project, shell, turn};

const TEST: &str = "uploads.toml --faults none --time 2s";

fn with_uploads(test: impl Fn(&Path)) {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    shell(dir.path(), &format!("cp '{}'/docs/examples/uploads/*.* .", project().display()))
        .exits(0);
    test(dir.path());
}

#[test]
fn chosen_operations_are_up_to_date_and_can_be_hunted_replayed_and_shrunk() {
    with_uploads(|dir| {
        conclusive(|| run(dir, "uploads.toml")).exits(0);
        let history = std::fs::read_to_string(dir.join("danso-runs/latest/history.jsonl")).unwrap();
        assert!(
            history.matches("out of date").count() * 10 < history.matches("\"chunk\"").count() / 2
        );
        edit(dir, "uploads.toml", "BUG = \"none\"", "BUG = \"append\"");
        finds_bug(3, |seed| run(dir, &format!("uploads.toml --seed {seed}")));
        danso(dir, &["shrink", "danso-runs/latest"]).exits(1);
        finds_bug(3, |_| danso(dir, &["replay", "danso-runs/latest"]));
        shell(dir, "$DANSO hunt uploads.toml --budget 2m --jobs 1 --until-found --shrink 0s")
            .exits(1);
    });
}

#[test]
fn a_client_that_fails_to_choose_ends_the_run_with_its_output() {
    for (statement, message) in [
        ("raise KeyError('lost')", "in next_operation"),
        ("import os; os._exit(3)", "exit status: 3"),
        ("import time; time.sleep(600)", "did not answer within 10s"),
        ("return 'chunk'", "return the name of an operation and its value"),
        ("return 'chunck', 1", "did you mean `chunk`?"),
    ] {
        with_uploads(|dir| {
            let failing =
                format!("        print('last words', flush=True); {statement}\n        if random.");
            edit(dir, "client.py", "        if random.", &failing);
            let ran = run(dir, TEST);
            ran.exits(2).says("the client failed to choose an operation").says(message);
            if !statement.contains("chunck") {
                ran.says("last words");
            }
            danso(dir, &["check", "danso-runs/latest", "--trust"]).exits(2);
        });
    }
}

#[test]
fn a_hunt_says_that_pairs_leave_out_chosen_operations() {
    with_uploads(|dir| {
        shell(dir, "$DANSO hunt uploads.toml --budget 10s --jobs 1 --faults none")
            .says("in no pair, since their weight is 0: chunk, commit");
    });
}

#[test]
fn a_run_whose_client_chooses_no_write_is_unknown() {
    with_uploads(|dir| {
        edit(dir, "client.py", "def next_operation", "def next_op");
        edit(dir, "uploads.toml", "begin  = {", "begin = { weight = 0,");
        run(dir, TEST).exits(2).says("the run only read");
    });
}

#[test]
fn a_chosen_operation_must_succeed() {
    with_uploads(|dir| {
        edit(dir, "client.py", "self.send(key, \"commit\"", "self.missing(key, \"commit\"");
        run(dir, TEST).exits(2).says("no commit ever succeeded");
    });
}

#[test]
fn an_operation_that_is_never_called_and_a_constant_may_be_mistakes() {
    with_uploads(|dir| {
        edit(dir, "uploads.toml", "[workload.ops]", "[workload.ops]\nunused = { weight = 0 }");
        run(dir, TEST).says("nothing calls unused");
        edit(dir, "uploads.toml", "unique = \"u\"", "uuid = true");
        run(dir, TEST).says("has { uuid = true }, which is sent as it is");
    });
}

//! The tests that hunts and `danso shrink --schedule` write, and what else their runs show.

use std::path::Path;

use serde_json::Value;
use tempfile::TempDir;

use super::stored;
use crate::harness::{Ran, danso, project, turn};

/// A node that is ready at once. `$RESTART` is a command for its later starts.
const NODE: &str = r#"
    workload = "unique-ids"
    load = { processes = 2, rate = 20, time = "2s", timeout = "20s" }
    client = { kind = "command", command = ["sh", "{dir}/ids.sh"] }
    [target]
    kind = "process"
    nodes = 1
    ready = "log up"
    command = ["sh", "-c", """
        if [ -e started ]; then eval "$RESTART"; fi
        touch started; echo up; exec sleep 600"""]
"#;

fn folder(restart: &str, rest: &str) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let client = project().join("harness/cli/tests/it/declared/ids.sh");
    std::fs::copy(client, dir.path().join("ids.sh")).unwrap();
    let test = format!("{NODE}env = {{ RESTART = '{restart}' }}\n{rest}");
    std::fs::write(dir.path().join("t.toml"), test).unwrap();
    dir
}

fn run(dir: &Path, words: &str) -> Ran {
    danso(dir, &Vec::from_iter(words.split(' ')))
}

fn kinds_of_faults(dir: &Path, test: &str) -> Vec<String> {
    let plan = run(dir, &format!("plan {test} --json"));
    let plan: Value = serde_json::from_str(&plan.exits(0).out).unwrap();
    let faults = plan["schedule"].as_array().unwrap().iter();
    faults.map(|fault| fault["kind"].as_str().unwrap().to_owned()).collect()
}

/// The restarts of the first data directory fail with another reason than all others.
const TWO_CRASHES: &str = "[ -e {dir}/first ] || pwd >{dir}/first; \
    if [ $PWD = $(cat {dir}/first) ]; then echo fatal: no lock; else echo fatal: no index; fi; exit 1";

const KILL: &str = "[[fault]]\nkind = 'kill'\nargs = { at = '500ms', for = '100ms' }\n";

#[test]
fn another_crash_is_reported_and_is_not_a_recurrence() {
    let (_turn, dir) = (turn(), folder(TWO_CRASHES, KILL));
    run(dir.path(), "run t.toml").exits(1).says("fatal: no lock");
    run(dir.path(), "shrink --schedule --tries 1")
        .exits(2)
        .says("also found  node-crashed: stdout: fatal: no index");
}

#[test]
#[ignore = "nightly"]
fn another_crash_in_a_confirming_run_gets_its_own_test() {
    let (_turn, dir) = (turn(), folder(TWO_CRASHES, ""));
    run(dir.path(), "hunt t.toml --faults kill --until-found --jobs 1 --seed 1").exits(1);
    let hunt = stored(dir.path());
    let found = hunt["found"].as_array().unwrap();
    assert_eq!(found.len(), 2, "{hunt:#}");
    for (found, [own, other]) in
        found.iter().zip([["no lock", "no index"], ["no index", "no lock"]])
    {
        let test =
            std::fs::read_to_string(dir.path().join(found["test"].as_str().unwrap())).unwrap();
        for text in [test, found.to_string()] {
            assert!(text.contains(own) && !text.contains(other), "{text}");
            assert!(!text.contains("no time"), "{text}");
        }
    }
}

#[test]
#[ignore = "nightly"]
fn a_fault_that_fails_only_a_shortened_deadline_is_not_the_result() {
    // The check holds 5 s after its first round, unless the node has restarted.
    let rest = r#"
        [expect]
        deadline = "15s"
        [[check]]
        name = "settled"
        repeat = true
        run = """
            cd $(dirname $DANSO_HISTORY)/nodes/n1/data; [ -e since ] || date +%s >since
            [ ! -e restarted ] && [ $(date +%s) -gt $(($(cat since) + 5)) ]"""
        [[fault]]
        kind = "pause"
        args = { at = "1s", for = "700ms" }
    "#;
    let (_turn, dir) = (turn(), folder("touch restarted", &format!("{rest}{KILL}")));
    run(dir.path(), "run t.toml").exits(1);
    run(dir.path(), "shrink --schedule --tries 1 --confirm 1 --jobs 2")
        .exits(1)
        .says("that of the test from now on");
    assert_eq!(kinds_of_faults(dir.path(), "shrunk.toml"), ["kill"]);
    assert!(!std::fs::read_to_string(dir.path().join("shrunk.toml")).unwrap().contains("\"3s\""));
}

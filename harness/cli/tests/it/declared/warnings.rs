//! What a run reports about commands and probes that fail.

use super::{read, scripted};
use crate::harness::{danso, latest, turn};

#[test]
fn a_failed_teardown_and_a_primary_probe_that_never_succeeds_are_reported() {
    let _turn = turn();
    let dir = scripted(
        r#"
        [target]
        kind = "process"
        nodes = 2
        command = ["sleep", "600"]
        primary = "run printf 'role %s' $((40 + {id})); false"
        teardown = "printf 'rows: %s' $((6 * 7)); exit 1"
        "#,
    );
    let said = danso(dir.path(), &["run", "t.toml", "--time", "2s"]);
    let run = latest(dir.path());
    let report = run.join("report.html");
    let first = read(&report);
    std::fs::remove_file(&report).unwrap();
    danso(dir.path(), &["report", run.to_str().unwrap()]).exits(0);
    for text in ["teardown failed: ", "rows: 42", "probe never succeeded", "role 41", "role 42"] {
        said.exits(0).says(text);
        assert!(first.contains(text) && read(&report).contains(text), "{text}");
    }
    let said = danso(dir.path(), &["run", "t.toml", "--set", "target.setup=exit 3"]);
    said.exits(255).says("setup: `exit 3` failed").says("rows: 42");
}

#[test]
fn the_output_of_a_node_that_does_not_start_is_shown() {
    let _turn = turn();
    let dir = scripted(
        r#"
        [target]
        kind = "process"
        nodes = 2
        ready-timeout = "2s"
        command = ["sh", "-c", "seq 1000; echo no drives >&2; [ {name} = \"$ENDS\" ] || sleep 600"]
        ready = "log never"
        "#,
    );
    let said = danso(dir.path(), &["run", "t.toml"]);
    said.exits(255).says("n1 does not serve after 2s").says("n1 stderr: no drives");
    said.says("n1 stdout: 999").says("n1 stdout: 1000");
    assert!(!said.err.contains("stdout: 900"), "{}", said.err);
    // The node that has ended may be the reason why the others are not ready.
    let said = danso(dir.path(), &["run", "t.toml", "--set", "target.env.ENDS=n2"]);
    said.exits(255).says("n2 ended before it served").says("n2 stdout: 1000");
}

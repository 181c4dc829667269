//! Crashes of the first start, and `sync` on the disk of a node, in whole runs.

use std::path::Path;

use danso_testing::require;

use super::{compile, source};
use crate::harness::{Ran, counted, latest, nightly, shell, turn};

/// Writes `t.toml` for `set.py`. Its wrapper is not atomic, syncs nothing, and has a point in common
/// with the server.
fn store(dir: &Path, creation: &str, commit: &str, faults: &[(&str, &str)]) {
    std::fs::copy(source("set.py"), dir.join("set.py")).unwrap();
    let mut test = format!(
        r#"workload = "set"
params = {{ settle = 1, mix = {{ add = 3, read = 1 }} }}
load = {{ processes = 1, rate = 100, time = "300ms", timeout = "20s" }}
[target]
kind = "process"
nodes = 1
ready = "tcp {{addr}}"
command = ["sh", "-c", """
test -e made || (touch made; echo 0 > version; mv version made)
exec python3 -S {{dir}}/set.py {{addr}} {{data}} {creation} 'true; {commit}; true'"""]
[client]
kind = "tcp-line"
ops.add = {{ send = "ADD {{value}}", ok = {{ OK = "nil" }} }}
ops.read = {{ send = "READ", ok = {{ "OK " = "json" }} }}
"#
    );
    for (kind, args) in faults {
        test += &format!("[[fault]]\nkind = '{kind}'\nargs = {{ {args} }}\n");
    }
    std::fs::write(dir.join("t.toml"), test).unwrap();
}

fn run(dir: &Path, more: &[&str]) -> Ran {
    counted(dir, 10, &[&["run", "t.toml", "--seed", "1"], more].concat())
}

/// The files that the store found at each of its starts.
fn starts(dir: &Path) -> Vec<String> {
    let printed = std::fs::read_to_string(latest(dir).join("nodes/n1/stdout.log")).unwrap();
    printed.lines().map(|line| line.replace("started with ", "")).collect()
}

const FIRST: &str =
    "point = 'write version', first-start = '* -S set.py *', for = '1ms', label = 'a'";
const EXPLAINED: &str =
    "n1 killed before `write version` in its first start, after `create version`";

#[test]
fn a_store_that_exits_after_a_crash_of_its_first_start_is_invalid() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    store(dir.path(), "exits", "true", &[("kill", FIRST)]);
    run(dir.path(), &[]).exits(1).says("node-crashed").says(EXPLAINED).says("unknown version");
    assert_eq!(starts(dir.path()), ["made:2", "made:2 version:0"]);
    let page = std::fs::read_to_string(latest(dir.path()).join("report.html")).unwrap();
    assert!(page.contains(EXPLAINED));
    run(dir.path(), &["--set", "target.command=['false']"]).exits(255).says("did not come up");
}

#[test]
#[ignore = "nightly"]
fn a_store_that_hangs_after_a_crash_of_its_first_start_is_invalid() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    store(dir.path(), "hangs", "true", &[("kill", FIRST)]);
    let ran = run(dir.path(), &["--set", "target.ready-timeout='5s'"]);
    ran.exits(1).says("not-recovered").says(EXPLAINED);
}

#[test]
fn a_power_failure_in_the_first_start_keeps_the_files_of_the_wrapper() {
    require!(danso_sandbox::disk::probe().is_ok(), "FUSE");
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let missed = "point = 'rename version', first-start = '* -S set.py *'";
    let faults = [("kill", missed), ("power-failure", FIRST), ("kill", "after = 'a', for = '1ms'")];
    store(dir.path(), "recovers", "true", &faults);
    run(dir.path(), &[]).exits(2).says("never reached its point `rename version`");
    let results = crate::harness::results(&crate::harness::latest(dir.path()));
    assert_eq!([0, 1, 2].map(|i| results["faults"][i]["bit"] == true), [false, true, true]);
    let starts = starts(dir.path());
    assert!(starts.len() == 3 && starts[1] == "made:2", "{starts:?}");
}

/// A power failure after some commits, in a run without points.
const POWER_FAILURE: (&str, &str) =
    ("power-failure", "on = 'committed', for = '1ms', ends-load = true");
const ANNOUNCE: &str = "test $(wc -l < log) != 5 || echo committed >&2";
const LONG: [&str; 2] = ["--time", "120s"];

#[test]
fn sync_and_syncfs_of_a_child_make_the_disk_durable() {
    require!(danso_sandbox::disk::probe().is_ok(), "FUSE");
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let clock = ("clock", "mode = 'bump', by = '1h', at = '0s', for = '110s'");
    let lie = (
        "fsync-lie",
        "at = '0s', for = '1ms', until = 'late', until-when = 'healed', ends-load = true",
    );
    let late = ("stall", "point = 'fsync (sync)', nth = 20, for = '1ms', label = 'late'");
    let cases: [(&str, &[_], i32); 5] = [
        ("sync -f .", &[POWER_FAILURE], 0),
        ("sync -f /proc", &[POWER_FAILURE], 1),
        ("sync", &[POWER_FAILURE], 0),
        ("sync", &[clock, POWER_FAILURE], 0),
        ("sync", &[lie, late], 1),
    ];
    for (commit, faults, code) in cases.into_iter().take(if nightly() { 5 } else { 2 }) {
        store(dir.path(), "recovers", &format!("{commit}; {ANNOUNCE}"), faults);
        run(dir.path(), &LONG).exits(code).says(if code == 0 { "took effect" } else { "lost" });
    }
}

#[test]
#[ignore = "nightly"]
fn a_sync_that_cannot_be_intercepted_is_not_blamed_on_the_store() {
    require!(danso_sandbox::disk::probe().is_ok(), "FUSE");
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let Some(listener) = compile(&["cc"], "listener.c", dir.path()) else { return };
    for (commit, code) in [("sync -f .", 2), ("true", 1), ("sync log", 0)] {
        store(dir.path(), "recovers", &format!("{commit}; {ANNOUNCE}"), &[POWER_FAILURE]);
        let ran = shell(dir.path(), &format!("{listener} \"$DANSO\" run t.toml --time 120s"));
        ran.exits(code).says(if code == 0 { "took effect" } else { "could not intercept `sync`" });
    }
}

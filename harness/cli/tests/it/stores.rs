//! Embedded storage engines: the test that `danso new store` writes, and those of SQLite.

use std::path::Path;

use tempfile::TempDir;

use crate::harness::{Ran, danso, latest, nightly, project, shell, turn};

fn new_store() -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    danso(dir.path(), &["new", "store", "my-db"]).exits(0).says("next: danso run my-db.toml");
    dir
}

/// Runs a test with one fault, at the `nth` write. `None` if this machine lacks the fault.
fn crash(dir: &Path, test: &str, kind: &str, nth: u32, set: &str) -> Option<Ran> {
    let text = format!(
        "extends = '{test}'\nload = {{ time = '120s', timeout = '20s' }}\n\
         [[fault]]\nkind = '{kind}'\n\
         args = {{ point = 'write *', nth = {nth}, for = '10ms', ends-load = true }}\n"
    );
    std::fs::write(dir.join("t.toml"), text).unwrap();
    Some(danso(dir, &["run", "t.toml", "--seed", "1", "--set", set]))
        .filter(|ran| !ran.lacks_fault())
}

#[test]
fn the_server_verifies_values_and_shows_only_acknowledged_ones() {
    let dir = new_store();
    let tests = project().join("harness/cli/tests/it/programs/store_server.py");
    shell(dir.path(), &format!("PYTHONPATH=. python3 '{}'", tests.display())).exits(0);
    danso(dir.path(), &["new", "store", "my_db"]).exits(254).says("my_db_store.py exists already");
}

#[test]
fn a_new_store_survives_a_power_failure_only_if_it_syncs() {
    let (_turn, dir) = (turn(), new_store());
    let run = |set| crash(dir.path(), "my-db.toml", "power-failure", 20, set);
    let Some(healthy) = run("target.env.BUG=none") else { return };
    healthy.exits(0);
    run("target.env.BUG=no-sync").unwrap().exits(1).says("Ruled out: ");
}

#[test]
fn an_error_of_the_engine_ends_the_process_and_a_corrupt_value_is_an_anomaly() {
    let (_turn, dir) = (turn(), new_store());
    let run = || crash(dir.path(), "my-db.toml", "fail-call", 20, "settings.log-limit=20000");
    let Some(healthy) = run() else { return };
    healthy.exits(0);
    let recorded = |file| std::fs::read_to_string(latest(dir.path()).join(file)).unwrap();
    assert!(recorded("history.jsonl").contains("exit status 1"));

    let file = dir.path().join("my_db_store.py");
    let correct = "marshal.loads(rest[8:end])";
    let truncates = format!("(key, value[:512]) for key, value in {correct}.items()");
    let text = std::fs::read_to_string(&file).unwrap();
    std::fs::write(file, text.replace(correct, &truncates)).unwrap();
    run().unwrap().exits(1).says("invented-value");
    assert!(recorded("results.json").contains("log-matched"));
}

#[test]
fn sqlite_survives_a_power_failure_only_in_its_durable_modes() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let run = |test, set: &str| crash(dir.path(), test, "power-failure", 200, set);
    let Some(off) = run("sqlite-off", "settings.mode=wal-off") else { return };
    off.exits(1).says("Ruled out: ");
    let modes = ["wal-full", "truncate-full", "persist-full", "delete-extra"];
    for mode in if nightly() { &modes[..] } else { &modes[..1] } {
        run("sqlite", &format!("settings.mode={mode}")).unwrap().exits(0);
    }
}

#[test]
fn a_store_that_reads_the_disk_after_a_failed_fsync_loses_nothing() {
    let (_turn, dir) = (turn(), new_store());
    std::fs::write(dir.path().join("my_db_store.py"), include_str!("programs/paged_store.py"))
        .unwrap();
    let test = "extends = 'my-db.toml'
        load = { time = '120s', timeout = '20s' }
        [[fault]]
        kind = 'fail-call'
        args = { point = 'fsync log', nth = 10, drop-pages = true, for = '1ms', label = 'eio' }
        [[fault]]
        kind = 'power-failure'
        args = { point = 'fsync log', nth = 40, after = 'eio', for = '10ms', ends-load = true }";
    std::fs::write(dir.path().join("t.toml"), test).unwrap();
    for (reads, code) in [("cached", 1), ("evicted", 0), ("direct", 0)] {
        let set = format!("target.env.READS={reads}");
        let ran = danso(dir.path(), &["run", "t.toml", "--seed", "1", "--set", &set]);
        if ran.lacks_fault() {
            return;
        }
        ran.exits(code);
    }
}

//! Hunts find classic mistakes of storage engines, planted in the engine of `danso new store`.

use serde_json::Value;
use tempfile::TempDir;

use super::stored;
use crate::harness::{Ran, danso, turn};

/// The test with this change of its engine; `None` if this machine has no disks that tear writes.
fn planted(correct: &str, wrong: &str) -> Option<TempDir> {
    let dir = tempfile::tempdir().unwrap();
    danso(dir.path(), &["new", "store", "db"]).exits(0);
    let file = dir.path().join("db_store.py");
    let text = std::fs::read_to_string(&file).unwrap();
    assert!(text.contains(correct), "{text}");
    std::fs::write(file, text.replace(correct, wrong)).unwrap();
    let lacks_disk = danso(dir.path(), &["plan", "db.toml", "--faults", "disk-slow"]).lacks_fault();
    (!lacks_disk).then_some(dir)
}

fn hunt(dir: &TempDir, options: &str) -> Ran {
    let words = format!("hunt db.toml --seed 1 --jobs 1 --time 2s --until-found {options}");
    danso(dir.path(), &words.split(' ').collect::<Vec<_>>())
}

fn found(dir: &TempDir) -> Value {
    stored(dir.path())["found"][0].take()
}

const SKIPS_TORN_RECORD: &str = "                break";
const REJECTS_TORN_RECORD: &str = "                raise ValueError('torn record')";

#[test]
fn a_torn_record_is_found_with_the_writes_that_survived() {
    let _turn = turn();
    let Some(dir) = planted(SKIPS_TORN_RECORD, REJECTS_TORN_RECORD) else { return };
    let ran = hunt(&dir, "--shrink 0s --faults power-failure --set hunt.exclude=['posix']");
    ran.exits(1).says("torn record").says("after      power-failure (torn-writes) at `");
    ran.says("survived   n1: write log").says("lost       n1: write log");
    assert_eq!(found(&dir)["needs"], serde_json::json!([]));
}

#[test]
#[ignore = "nightly"]
fn each_mistake_names_what_it_needs_and_gets_a_test() {
    let _turn = turn();
    let retries = "try: os.fsync(self.log)\n            except OSError: os.fsync(self.log)";
    let opens = "        if \"log\" in os.listdir(folder):";
    let marks = format!(
        "        if not os.listdir(folder):\n            \
         with open(f'{{folder}}/id', 'w') as f: f.write('1'); f.flush(); os.fsync(f)\n        \
         assert open(f'{{folder}}/id').read()\n{opens}"
    );
    let never_syncs = marks
        .replace("os.fsync(f)", "os.rename(f.name, f'{folder}/id')")
        .replace("id', 'w'", "id.new', 'w'")
        .replace("not os.listdir", "'id' not in os.listdir");
    for (correct, wrong, needs) in [
        (SKIPS_TORN_RECORD, REJECTS_TORN_RECORD, None),
        ("os.fsync(directory)", "pass", Some("posix")),
        (".new\", \"wb\")", ".new\", \"wb\", buffering=0)", Some("failed-calls")),
        ("os.fsync(self.log)", retries, Some("failed-calls")),
        (opens, &marks, Some("first-start")),
        (opens, &never_syncs, Some("first-start")),
    ] {
        let Some(dir) = planted(correct, wrong) else { return };
        hunt(&dir, "--shrink 1s").exits(1);
        let found = found(&dir);
        assert_eq!(found["needs"][0]["exclude"].as_str(), needs, "{found:#}");
        danso(dir.path(), &["run", found["test"].as_str().unwrap()]).exits(1);
        if let Some(needs) = needs {
            hunt(&dir, &format!("--budget 45s --set hunt.exclude=['{needs}']")).exits(0);
        }
    }
}

#[test]
#[ignore = "nightly"]
fn the_correct_engine_survives_every_action() {
    let _turn = turn();
    let Some(dir) = planted("", "") else { return };
    // Only random schedules have `disk-error`, and they get about a tenth of the time.
    hunt(&dir, "--budget 5m").exits(0).says("failed-fsync");
    let reason = stored(dir.path())["reason"].to_string();
    assert!(!reason.contains("never"), "{reason}");
}

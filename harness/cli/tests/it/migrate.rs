//! Former names are errors, and `danso migrate` replaces them.

use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;

use tempfile::TempDir;

use crate::harness::danso;

const BASE: &str = "# The ledger.\n[target]\nkind = 'ledger'\noptions.patience-ms = 900 # slow\n";
const TEST: &str = "extends = 'base.toml'\nload.client.most = '2s'\n\n[[fault]]\n\
                    kind = 'kill-on-start'\nargs = { at = '1s', nodes = 'winner', times = 3 }\n";

fn folder(files: &[(&str, &str)]) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    for (name, text) in files {
        let path = dir.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, text).unwrap();
    }
    dir
}

fn read(dir: &Path, name: &str) -> String {
    std::fs::read_to_string(dir.join(name)).unwrap()
}

#[test]
fn a_test_and_its_base_are_rejected_until_they_are_migrated() {
    let dir = folder(&[("base.toml", BASE), ("t.toml", TEST)]);
    let dir = dir.path();
    let plan = || danso(dir, &["plan", "t.toml", "--json"]);
    plan().exits(254).says("t.toml:6:").says(" is now `").says("run `danso migrate t.toml`");
    let migrated = danso(dir, &["migrate", "t.toml"]);
    migrated.exits(0).says("t.toml:2:13: `most` is now `max`").says("changed 1 of 1 file");
    plan().exits(254).says(
        "base.toml:4:9: `patience-ms` is now `round-timeout-ms`: run `danso migrate base.toml`",
    );
    danso(dir, &["migrate", "."]).exits(0).says("changed 1 of 2 files");
    assert_eq!(read(dir, "base.toml"), BASE.replace("patience-ms", "round-timeout-ms"));
    let new = TEST.replace("most", "max").replace("winner", "last-leader");
    assert_eq!(read(dir, "t.toml"), new.replace("times", "count"));
    plan().exits(0).says("\"round-timeout-ms\": 900").says("\"last-leader\"");
}

#[test]
fn a_former_name_on_the_command_line_is_an_error_with_the_new_one() {
    let dir = folder(&[("t.toml", "target.kind = 'raft-kv'\nfault = [{ kind = 'slow-start' }]")]);
    for (line, message) in [
        ("plan queue --param patience=3", "--param patience: `patience` is now `drain-timeout`"),
        ("plan saga --set options.patience-ms=5", "`patience-ms` is now `step-timeout-ms`"),
        ("plan t.toml --set fault.0.args.takes=1s", "`takes` is now `restart-delay`"),
        ("plan t.toml --set fault.0.args.nodes=speaker", "`speaker` is now `log-source`"),
        ("node ledger --option patience-ms=5", "`patience-ms` is now `round-timeout-ms`"),
    ] {
        let ran = danso(dir.path(), &line.split(' ').collect::<Vec<_>>());
        assert!(!ran.exits(254).says(message).err.contains("danso migrate"), "{}", ran.err);
    }
}

#[test]
fn without_follows_its_base() {
    let test = "extends = 'base.toml'\nwithout = ['target.options.patience-ms']\n";
    let dir = folder(&[("base.toml", BASE), ("t.toml", test)]);
    let dir = dir.path();
    danso(dir, &["migrate", "base.toml"]).exits(0);
    danso(dir, &["plan", "t.toml"]).exits(254).says("t.toml:2:").says("danso migrate t.toml");
    danso(dir, &["migrate", "t.toml"]).exits(0);
    danso(dir, &["plan", "t.toml"]).exits(0);
}

#[test]
fn the_settings_of_a_suite_are_migrated() {
    let suite = "[[test]]\ntarget = 'queue'\nfaults = ['none']\nset = ['params.patience=3']\n";
    let dir = folder(&[("suite.toml", suite)]);
    let dir = dir.path();
    let list = || danso(dir, &["suite", "suite.toml", "--list"]);
    list().exits(254).says("suite.toml:4:8: `patience` is now `drain-timeout`: run `danso migrate");
    danso(dir, &["migrate", "."]).exits(0);
    assert_eq!(read(dir, "suite.toml"), suite.replace("patience", "drain-timeout"));
    list().exits(0);
}

#[test]
fn other_files_and_run_folders_stay_untouched() {
    let files = [
        ("Cargo.toml", "[package]\nname = 'x'\n[client]\nend = 1\n"),
        ("current.toml", "target.kind = 'process'\ntarget.env.patience = '1'\n"),
        ("run/shrunk.toml", BASE),
        ("run/plan.json", ""),
        ("run/history.jsonl", ""),
        ("run/results.json", ""),
    ];
    let dir = folder(&files);
    let dir = dir.path();
    let state = || files.map(|(it, _)| (read(dir, it), dir.join(it).metadata().unwrap().ino()));
    let before = state();
    danso(dir, &["migrate", "."]).exits(0).says("changed 0 of 1 file");
    danso(dir, &["migrate", "Cargo.toml"]).exits(0).says("skipped Cargo.toml");
    danso(dir, &["migrate", "run"]).exits(254).says("is in a run folder");
    danso(dir, &["migrate", "run/shrunk.toml"]).exits(254).says("is in a run folder");
    danso(dir, &["migrate", "none.toml"]).exits(254).says("none.toml");
    assert_eq!(state(), before);
}

#[test]
fn a_file_with_both_names_is_refused_and_the_others_are_migrated() {
    let both = "target.kind = 'raft-kv'\nload.client = { max = '1s', most = '2s' }\n";
    let dir = folder(&[
        ("a.toml", both),
        ("b.toml", "extends = 'client.toml'\ntarget.kind = 'process'\n"),
        ("client.toml", "[client]\nkind = 'tcp-line'\nend = 'lf'\n"),
    ]);
    let dir = dir.path();
    danso(dir, &["migrate", "."]).exits(254).says("a.toml:2:29: `most` is now `max`, and the");
    assert_eq!(read(dir, "a.toml"), both);
    assert!(read(dir, "client.toml").contains("line-ending = 'lf'"));
}

#[test]
fn a_file_that_cannot_be_read_is_reported_and_the_others_are_migrated() {
    let dir = folder(&[("t.toml", BASE)]);
    std::os::unix::fs::symlink("nowhere", dir.path().join(".#t.toml")).unwrap();
    danso(dir.path(), &["migrate", "."]).exits(254).says(".#t.toml").says("changed 1 of 2 files");
    danso(dir.path(), &["suite", ".", "--list"]).exits(254).says(".#t.toml");
}

#[test]
fn a_file_keeps_its_encoding_its_permissions_and_its_links() {
    let dir = folder(&[]);
    let (file, link) = (dir.path().join("t.toml"), dir.path().join("link.toml"));
    let wide = |text: &str| -> Vec<u8> {
        let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        text.encode_utf16().flat_map(u16::to_le_bytes).collect()
    };
    std::fs::write(&file, wide(BASE)).unwrap();
    std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o640)).unwrap();
    std::os::unix::fs::symlink("t.toml", &link).unwrap();
    let inode = file.metadata().unwrap().ino();
    danso(dir.path(), &["migrate", "link.toml"]).exits(0);
    // The same file has the same owner and hard links.
    assert_eq!(file.metadata().unwrap().ino(), inode);
    let new = wide(&BASE.replace("patience-ms", "round-timeout-ms"));
    assert_eq!(std::fs::read(&file).unwrap(), new);
    assert_eq!(file.metadata().unwrap().mode() & 0o777, 0o640);
    assert!(link.is_symlink() && dir.path().read_dir().unwrap().count() == 2);
}

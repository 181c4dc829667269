//! `danso suite` with folders and names of targets.

use std::path::Path;

use serde_json::Value;

use crate::harness::{danso, shell};

const TEST: &str = "[target]\nkind = 'noop'\n";

fn write(dir: &Path, name: &str, text: impl AsRef<[u8]>) {
    std::fs::create_dir_all(dir.join(name).parent().unwrap()).unwrap();
    std::fs::write(dir.join(name), text).unwrap();
}

/// A field of each element of a list of `--list --json`.
fn listed(dir: &Path, folder: &str, list: &str, field: &str) -> Vec<String> {
    let ran = danso(dir, &["suite", folder, "--list", "--json", "--out", "out"]);
    let json: Value = serde_json::from_str(&ran.exits(0).out).unwrap();
    json[list].as_array().unwrap().iter().map(|it| it[field].as_str().unwrap().into()).collect()
}

/// ASCII as UTF-16 without a byte-order mark.
fn wide(text: &str) -> Vec<u8> {
    text.bytes().flat_map(|byte| [byte, 0]).collect()
}

#[test]
fn a_test_that_is_not_readable_text_is_not_skipped() {
    let with_returns = format!("# a\r{}", TEST.replace('\n', "\r")).into_bytes();
    for (bytes, cause) in [(wide(TEST), "UTF-16"), (with_returns, "carriage return")] {
        let dir = tempfile::tempdir().unwrap();
        write(dir.path(), "a.toml", TEST);
        write(dir.path(), "b.toml", bytes);
        danso(dir.path(), &["suite", ".", "--list"]).exits(254).says("b.toml").says(cause);
    }
}

#[test]
fn tests_are_found_in_every_notation_and_other_files_are_listed() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    for (name, text) in [
        ("a.toml", TEST),
        (".hidden/a.toml", "target.kind = 'noop'"),
        ("my [tests]/a.toml", "extends = '../a.toml'"),
        ("whole.toml", "extends = 'part.toml'\ntarget = { kind = 'noop' }"),
    ] {
        write(dir, name, text);
    }
    write(dir, "wide.toml", [&[0xff, 0xfe], &wide(TEST)[..]].concat());
    let others = [
        (".cargo/config.toml", "[target.'cfg(unix)']\nrunner = 'sudo'"),
        ("Cargo.toml", "[package]\nname = 'a'\n[[test]]\nname = 'it'"),
        ("all.toml", "[[test]]\nfile = 'a.toml'"),
        ("danso-runs/", TEST),
        ("lint.toml", "extends = 'Cargo.toml'\n[rules]"),
        ("node_modules/", TEST),
        ("out/", TEST),
        ("part.toml", "workload = 'register'\nload.time = '1s'"),
        ("saga.toml", "[saga]\nsteps = []"),
        ("template.toml", "name = {{ name }}"),
    ];
    for (name, text) in others {
        write(dir, &format!("{name}{}", if name.ends_with('/') { "a.toml" } else { "" }), text);
    }
    shell(dir, "ln -s . up; mkfifo z.toml").exits(0);
    for folder in [".", "./", dir.to_str().unwrap()] {
        let names = listed(dir, folder, "tests", "name");
        assert_eq!(names, [".hidden/a", "a", "my [tests]/a", "whole", "wide"]);
    }
    assert_eq!(listed(dir, "./my [tests]/", "tests", "name"), ["a"]);
    let skipped = [&others.map(|(name, _)| name)[..], &["up/", "z.toml"]].concat();
    assert_eq!(listed(dir, ".", "skipped", "path"), skipped);
    danso(dir, &["suite", ".", "--list"]).exits(0).says("skipped all.toml: a suite file");
    danso(dir, &["suite", ".cargo"]).exits(254).says("no .toml file").says("config.toml");
}

#[test]
fn a_broken_test_fails_the_suite() {
    let dir = tempfile::tempdir().unwrap();
    write(dir.path(), "good.toml", TEST);
    let is_rejected = |text: &str| {
        write(dir.path(), "broken.toml", text);
        danso(dir.path(), &["suite", ".", "--list"]).exits(254).says("broken.toml:");
    };
    for text in [
        "[target\nkind = 'noop'",
        "extends = 'good.toml",
        "extends = 'missing.toml'",
        "extends = 'broken.toml'",
        "extends = 'good.toml'\nlod = 1\nfalts = 2",
        "[target]\nknd = 'noop'",
        "workload = 'set'\nfaults = 'kill'\n[traget]\nkind = 'noop'",
    ] {
        is_rejected(text);
    }
    // Also if a test that extends it replaces the mistake.
    write(dir.path(), "child.toml", "extends = 'broken.toml'\nworkload = 'register'");
    is_rejected(&format!("workload = 'regster'\n{TEST}"));
}

#[test]
fn every_file_of_a_copied_system_is_a_test() {
    let dir = tempfile::tempdir().unwrap();
    danso(dir.path(), &["new", "target", "mine", "--from", "etcd"]).exits(0);
    let files = shell(dir.path(), "ls *.toml").out.lines().count();
    assert!(files > 1);
    // The plans have faults that need privileges.
    let planned = shell(dir.path(), "for test in *.toml; do $DANSO plan $test; done");
    danso_testing::require!(planned.code == Some(0), "what etcd's tests need: {}", planned.err);
    assert_eq!(listed(dir.path(), ".", "tests", "name").len(), files);
}

/// The commands of the tests that `danso suite` selects with these arguments.
fn commands(dir: &Path, args: &str) -> Vec<String> {
    let ran = shell(dir, &format!("$DANSO suite {args} --list --json"));
    let json: Value = serde_json::from_str(&ran.exits(0).out).unwrap();
    let mut commands = Vec::new();
    for test in json["tests"].as_array().unwrap() {
        let command = test["reproduce"].as_str().unwrap();
        commands.push(command.replace(&format!(" --seed {}", test["seed"]), ""));
    }
    commands
}

#[test]
fn targets_are_run_and_hunted_by_name() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    assert_eq!(commands(dir, "raft-kv"), ["danso run raft-kv"]);
    let all = "raft-kv quorum-kv queue saga";
    assert_eq!(commands(dir, all).len(), 4);
    let shard = commands(dir, &format!("{all} --shard 2/2"));
    assert_eq!(shard, ["danso run quorum-kv", "danso run saga"]);
    assert_eq!(
        commands(dir, "queue saga --hunt 2m"),
        ["danso hunt queue --budget=60000ms", "danso hunt saga --budget=60000ms"]
    );
    danso(dir, &["suite", "queue", "raft-k"]).exits(254).says("did you mean `raft-kv`?");
    danso(dir, &["suite", "missing.toml"]).exits(254).says("No such file");
}

#[test]
fn a_path_takes_precedence_over_a_target() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    write(dir, "queue/a.toml", TEST);
    write(dir, "mine/a.toml", TEST);
    write(dir, "raft-kv", "[[test]]\ntarget = 'crdt'");
    assert_eq!(commands(dir, "raft-kv"), ["danso run crdt"]);
    assert_eq!(
        commands(dir, "queue saga mine"),
        ["danso run queue/a.toml", "danso run saga", "danso run mine/a.toml"]
    );
    danso(dir, &["suite", "saga", "raft-kv"]).exits(254).says("must be the only argument");
}

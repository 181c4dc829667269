//! `danso new`: the files it writes work.

use std::time::Duration;

use danso::prelude::*;
use danso_vocab::{Event, History, Time};

use crate::harness::{danso, shell, turn};

#[allow(unreachable_pub, reason = "whoever it is written for may want it public")]
#[path = "../../src/commands/new/workload.rs"]
mod workload;

#[test]
fn a_new_target_runs() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    danso(dir.path(), &["new", "target", "my-system"]).exits(0).says("danso run my-system.toml");
    danso(dir.path(), &["plan", "my-system.toml"]).exits(0).says("GET /{key}").says("F0");
    let args = ["run", "my-system.toml", "--time", "4s"];
    danso(dir.path(), &args).exits(0).says("faults took effect");
    // The user is needed by a run, not by its plan.
    let other = ["my-system.toml", "--set", "target.user=no-such-user"];
    danso(dir.path(), &[&["plan"], &other[..]].concat()).exits(0);
    let said = danso(dir.path(), &[&["run"], &other[..]].concat());
    said.exits(254).says("target.user: this machine has no user `no-such-user`");
    danso(dir.path(), &["new", "target", "my-system"]).exits(254).says("exists already");
    danso(dir.path(), &["new", "target", "other"]).exits(0).says("was left alone");
    danso(dir.path(), &["new", "target", "../x"]).exits(254).says("invalid name");
}

#[test]
fn a_plan_is_shown_in_the_terms_of_its_test() {
    let dir = tempfile::tempdir().unwrap();
    danso(dir.path(), &["new", "app", "shop"]).exits(0);
    let args = ["plan", "shop.toml", "--faults", "kill,pause", "--seed", "2", "--time", "1m"];
    let plan = danso(dir.path(), &args);
    plan.exits(0).says("1 node of shop_app.py, 6 clients at 100 ops/s");
    let faults: Vec<&str> = plan.out.lines().filter(|line| line.starts_with("  F")).collect();
    let has_leader = |line: &&str| line.contains("the current leaders");
    assert!(faults.iter().any(has_leader), "{faults:?}");
    for line in faults {
        assert!(!has_leader(&line) || line.ends_with("; n1 if there is no leader"), "{line}");
        let (_, rest) = line.split_once(" for ").unwrap();
        let duration = rest.split(';').next().unwrap();
        assert!(duration.len() <= "12.345s".len(), "{line}");
    }
}

#[test]
fn every_test_of_a_system_can_be_copied_and_planned_anywhere() {
    use std::os::unix::fs::PermissionsExt;
    let external = crate::harness::project().join("targets/external");
    let dir = tempfile::tempdir().unwrap();
    let mut copied = 0;
    for entry in std::fs::read_dir(&external).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_none_or(|ending| ending != "toml") {
            continue;
        }
        let system = path.file_stem().unwrap().to_str().unwrap();
        let name = format!("my-{system}");
        danso(dir.path(), &["new", "target", &name, "--from", system]).exits(0).says("danso plan");
        let args = ["plan", &format!("{name}.toml"), "--json", "--seed", "1"];
        let said = danso(dir.path(), &args);
        if said.lacks_fault() {
            continue;
        }
        said.exits(0);
        // Files that a command or a template names with a folder exist, with their permissions.
        for word in std::fs::read_to_string(&path).unwrap().split(['"', '@', ' ', '\'']) {
            let source = external.join(word);
            if word.contains('/') && source.is_file() {
                let mode = |path: &std::path::Path| path.metadata().unwrap().permissions().mode();
                let copy = dir.path().join(word);
                assert_eq!(std::fs::read(&copy).unwrap(), std::fs::read(&source).unwrap());
                assert_eq!(mode(&copy) & 0o111, mode(&source) & 0o111, "{word}");
                copied += 1;
            }
        }
    }
    assert!(copied > 10, "{copied}");
    let from = |system| danso(dir.path(), &["new", "target", "x", "--from", system]);
    from("redis-sentinal").exits(254).says("did you mean `redis-sentinel`?");
    from("raft-kv").exits(254).says("built into danso");
}

#[test]
fn a_new_workload_finds_a_lost_addition() {
    let dir = tempfile::tempdir().unwrap();
    danso(dir.path(), &["new", "workload", "my-sums"]).exits(0).says("my_sums.rs");
    let text = std::fs::read_to_string(dir.path().join("my_sums.rs")).unwrap();
    assert!(text.contains("pub const MY_SUMS: Workload") && text.contains("name: \"my-sums\""));
    danso(dir.path(), &["new", "workload", "my-sums"]).exits(254).says("exists already");
    // The written file is this module, with another name.
    let mut at = 0;
    let mut op = |call: Call, ret: i64| {
        at += 1;
        let process = Process(0);
        let end = Event::Complete { process, outcome: Outcome::Ok(ret.into()) };
        [(Time(at), Event::Invoke { process, node: None, call }), (Time(at), end)]
    };
    let add = op(Call::new("add", 3), 3);
    let (right, wrong) = (op(Call::new("read", ()), 3), op(Call::new("read", ()), 0));
    let verdict = |events: Vec<(Time, Event)>| {
        let history = History::from_events(events).unwrap();
        let checkers = (workload::SUMS.checkers)(&Params::default());
        let limits = danso_vocab::Limits::default();
        let findings = checkers.iter().map(|c| c.check(&history, &limits).verdict);
        findings.max().unwrap()
    };
    assert_eq!(verdict([add.clone(), right.clone()].concat()), Verdict::Valid);
    assert_eq!(verdict([add, right, wrong].concat()), Verdict::Invalid);
}

#[test]
fn a_new_workload_gets_a_crate_if_there_is_none() {
    let dir = tempfile::tempdir().unwrap();
    let read = |file| std::fs::read_to_string(dir.path().join(file)).unwrap();
    danso(dir.path(), &["new", "workload", "my-sums"]).exits(0).says("next: cargo test");
    let metadata = shell(dir.path(), "cargo metadata --offline --no-deps --format-version 1");
    metadata.exits(0).says("tests/my_sums.rs").says(env!("CARGO_MANIFEST_DIR"));
    let test = read("tests/my_sums.rs");
    assert!(test.contains("/tests/my_sums.toml") && test.contains("&workload::MY_SUMS"), "{test}");

    // What that test does, without compiling danso again, and without faults.
    let _turn = turn();
    let file = dir.path().join("tests/my_sums.toml");
    let test = Test::new(file.to_str().unwrap(), &workload::SUMS).out(dir.path().join("runs"));
    let test = test.faults("none").time(Duration::from_secs(1)).set("load.timeout", "20s");
    test.run().unwrap().assert_valid();

    let manifest = read("Cargo.toml");
    let profile = "[profile.dev.package.\"*\"]\ndebug = false\nincremental = false\n";
    assert!(manifest.contains(profile), "{manifest}");
    for folder in [dir.path(), &dir.path().join("tests")] {
        danso(folder, &["new", "workload", "other"]).exits(0).says("[dev-dependencies]");
        assert!(folder.join("other.rs").exists() && !folder.join("tests/other.toml").exists());
    }
    assert_eq!(read("Cargo.toml"), manifest);
}

#[test]
fn a_new_app_never_overwrites_a_file() {
    let dir = tempfile::tempdir().unwrap();
    danso(dir.path(), &["new", "app", "my-STEM"]).exits(0).says("next: danso run my-STEM.toml");
    danso(dir.path(), &["plan", "my-STEM.toml"]).exits(0).says("my_STEM_app.py");
    std::fs::write(dir.path().join("shop_app.py"), "mine").unwrap();
    danso(dir.path(), &["new", "app", "shop"]).exits(254).says("shop_app.py exists already");
    assert!(!dir.path().join("shop.toml").exists(), "none of the files is written");
    assert_eq!(std::fs::read_to_string(dir.path().join("shop_app.py")).unwrap(), "mine");
}

/// The tests of the CI templates run this application without faults.
#[test]
#[ignore = "nightly"]
fn a_new_app_is_valid_and_its_race_is_found() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    danso(dir.path(), &["new", "app", "shop"]).exits(0);
    danso(dir.path(), &["run", "shop.toml"]).exits(0).says("faults took effect");
    danso(dir.path(), &["run", "shop.toml", "--set", "target.env.BUG=race"]).exits(1);
}

#[test]
#[ignore = "nightly"]
fn a_hunt_of_each_untouched_template_is_valid() {
    for template in ["app", "jobs", "target", "store", "races"] {
        let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
        danso(dir.path(), &["new", template, "mine"]).exits(0);
        danso(dir.path(), &["hunt", "mine.toml", "--budget", "1m", "--jobs", "1"]).exits(0);
    }
}

#[test]
fn each_example_is_written_as_the_manual_has_it() {
    let dir = tempfile::tempdir().unwrap();
    let refusal = danso(dir.path(), &["new", "example", "none"]);
    let (_, names) = refusal.exits(254).err.split_once("there are ").unwrap();
    for name in names.trim().split(", ") {
        danso(dir.path(), &["new", "example", name]).exits(0);
        let original = crate::harness::project().join("docs/examples").join(name);
        let compare = format!("diff -r -x __pycache__ {name} '{}'", original.display());
        crate::harness::shell(dir.path(), &format!("{compare} && ! grep -r '\"[.][.]/' {name}"))
            .exits(0);
    }
    danso(dir.path(), &["new", "example", "saga"]).exits(254).says("saga exists already");
}

use std::collections::BTreeSet;

use danso_runner::plan::{embedded, planner};
use danso_vocab::{Plan, Rng, Verdict};

use super::*;
use crate::system::HuntedSystem;

const FIRST: &str = r#"
workload = "register"
params = { mix = { read = 1, write = 1 } }
faults = "pause"
hunt = { also = ["second.toml"], faults = "kill,pause,partition" }
settings = { nodes = [3, 1], size = [100, 1, 10], failover = [true] }
actions.flush = { run = "run true" }
[target]
kind = "process"
command = ["sh", "{size}", "{failover}"]
[client]
kind = "http"
ops.read = { send = "GET /", ok = { 200 = "json" } }
ops.write = { send = "PUT /", ok = { 200 = "nil" } }
"#;

const SECOND: &str = r#"
extends = "first.toml"
workload = "set"
hunt = { also = ["first.toml"], faults = "kill", settings = { failover = [false] } }
[target]
nodes = 2
[client]
ops.read = { send = "GET /", ok = { 200 = "json" } }
ops.add = { send = "PUT /", ok = { 200 = "nil" } }
"#;

/// The folder of both tests, and the arguments that name the first.
fn family() -> (tempfile::TempDir, TestOptions) {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("first.toml"), FIRST).unwrap();
    std::fs::write(dir.path().join("second.toml"), SECOND).unwrap();
    let test = dir.path().join("first.toml").display().to_string();
    (dir, TestOptions { test, network: Some("proxy".to_owned()), ..TestOptions::default() })
}

fn names(options: &TestOptions) -> Vec<String> {
    Selection::new(options).unwrap().tests.into_iter().map(|test| test.spec.name).collect()
}

#[test]
fn every_bundled_test_that_is_expected_to_be_valid_is_in_the_hunt_of_its_system() {
    for tests in embedded::tests().chunk_by(|a, b| a.system() == b.system()) {
        // The one that is named after the system, if there is one.
        let options = TestOptions { test: tests[0].name.clone(), ..TestOptions::default() };
        let hunted = names(&options);
        for test in tests {
            let is_valid = as_written(&test.name).unwrap().verdict == Verdict::Valid;
            let (name, first) = (&test.name, &options.test);
            assert_eq!(hunted.contains(name), is_valid, "{name} and hunt.also of {first}.toml");
        }
    }
}

#[test]
fn every_value_of_every_bundled_setting_can_be_planned() {
    let mut tried = BTreeSet::new();
    for test in embedded::tests() {
        let mut spec = HuntedTest::new(as_written(&test.name).unwrap(), &Default::default()).spec;
        spec.faults = Faults::Kinds(Vec::new());
        for (name, setting) in &spec.settings {
            for value in &setting.values {
                if tried.insert((test.system().to_owned(), name.clone(), value.clone())) {
                    let mut spec = spec.clone();
                    spec.pin(&[(name.clone(), value.clone())].into());
                    planner::draw(&spec, 1).unwrap_or_else(|e| panic!("{name} = {value}: {e}"));
                }
            }
        }
    }
    assert!(tried.len() > 100, "{tried:?}");
}

#[test]
fn runs_draw_all_values_and_only_the_faults_that_their_test_tolerates() {
    let (_dir, options) = family();
    let system = HuntedSystem::new(&options).unwrap();
    let choice = |plan: &Plan| plan.settings.choice.clone();
    let plain = system.draw(0, true, &Rng::new(1)).unwrap();
    assert!(plain.settings.changed().is_empty());
    let (mut drawn, mut kinds) = (BTreeSet::new(), BTreeSet::new());
    for (mode, seed) in (0..40).flat_map(|seed| [(0, seed), (1, seed)]) {
        let plan = system.draw(mode, false, &Rng::new(seed)).unwrap();
        let (settings, nodes) = (choice(&plan), plan.target.nodes());
        let command = ["sh".to_owned(), settings["size"].to_string(), (mode == 0).to_string()];
        assert_eq!(plan.target.options["command"], command.into());
        assert_eq!(choice(&system.draw_like(mode, &plan, &Rng::new(99)).unwrap()), settings);
        drawn.insert((nodes, settings["size"].clone()));
        kinds
            .extend(plan.schedule.injections.iter().map(|it| format!("{nodes} {}", it.fault.kind)));
    }
    assert_eq!(drawn.len(), 9, "{drawn:?}");
    let all = "1 action, 1 kill, 1 pause, 2 action, 2 kill, 3 action, 3 kill, 3 partition, 3 pause";
    assert_eq!(Vec::from_iter(kinds).join(", "), all);
}

#[test]
fn the_command_line_selects_among_the_tests() {
    let (_dir, all) = family();
    let set = |set: &str| TestOptions { set: vec![set.to_owned()], ..all.clone() };
    let faults = |faults: &str| TestOptions { faults: Some(faults.to_owned()), ..all.clone() };
    for options in [all.clone(), faults("pause,kill"), set("settings.size=7")] {
        assert_eq!(names(&options), ["first", "second"]);
    }
    let nodes = TestOptions { nodes: Some(1), ..all.clone() };
    for options in [faults("pause"), nodes, set("params.keys=2"), set("hunt.also=[]")] {
        assert_eq!(names(&options), ["first"]);
    }
    assert_eq!(names(&TestOptions { workload: Some("set".to_owned()), ..all.clone() }), ["second"]);
    for options in [faults("pause,kill"), faults("auto")] {
        let second = &Selection::new(&options).unwrap().tests[1];
        assert_eq!(second.spec.faults, Faults::Kinds(vec!["kill".to_owned()]));
    }
    let left_out = Selection::new(&faults("pause")).unwrap().left_out;
    assert_eq!(left_out, ["second: it tolerates only kill"]);
}

use std::path::Path;

use super::super::test_file;
use super::*;
use crate::plan::options::TestOptions;
use crate::plan::planner;
use crate::plan::spec::Spec;

const TEST: &str = r#"
workload = "register"
network = "proxy"
params = { keys = "{keys}", mix = { read = 1, write = 1 } }
settings = { nodes = [3, 5], keys = [2, 9], a = ["", "--a"], b = [1, 2], c = ["x", "y"] }
check = [{ name = "c", run = "test {c}" }]
[target]
kind = "process"
command = ["sh", "{a}", "--b={b}"]
[client]
kind = "http"
ops.read = { send = "GET /{b}", ok = { 200 = "json" } }
ops.write = { send = "PUT /", ok = { 200 = "nil" } }
"#;

const ALL_CHANGED: [&str; 5] = ["nodes=5", "keys=9", "a=--a", "b=2", "c=y"];

fn draw(test: &Path, settings: &[&str], faults: &str) -> Plan {
    let settings = settings.iter().map(|set| format!("settings.{set}"));
    let set = settings.chain((!faults.is_empty()).then(|| format!("fault=[{faults}]"))).collect();
    let options = TestOptions { test: test.display().to_string(), set, ..TestOptions::default() };
    planner::draw(&Spec::from_options(&options).unwrap(), 7).unwrap()
}

fn written(text: &str) -> (tempfile::TempDir, std::path::PathBuf) {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("test.toml");
    std::fs::write(&file, text).unwrap();
    (dir, file)
}

#[test]
fn exactly_the_settings_that_matter_are_left() {
    let (_dir, file) = written(TEST);
    let plan = draw(&file, &ALL_CHANGED, "");
    for subset in 0..1 << ALL_CHANGED.len() {
        let needed = ALL_CHANGED.iter().enumerate().filter(|(i, _)| subset & (1 << i) != 0);
        let expected = draw(&file, &Vec::from_iter(needed.map(|(_, set)| *set)), "");
        let needed = expected.settings.changed();
        let (small, relevance) = to_defaults(&plan, &mut |plan| {
            let choice = plan.settings.choice.clone();
            let recurs = needed.iter().all(|(name, value)| choice[name] == *value);
            Ok(if recurs { Recurrence::Recurs } else { Recurrence::Gone })
        })
        .unwrap();
        assert_eq!(small, expected);
        assert_eq!(relevance.needed.len(), needed.len());
        assert!(relevance.needed.keys().all(|name| needed.contains_key(name)));
    }
}

#[test]
fn settings_that_were_not_tried_are_undecided() {
    let (_dir, file) = written(TEST);
    let plan = draw(&file, &["a=--a", "b=2", "nodes=5"], "");
    let mut answers =
        vec![Recurrence::Over, Recurrence::Gone, Recurrence::Recurs, Recurrence::Gone];
    let (small, relevance) = to_defaults(&plan, &mut |_| Ok(answers.pop().unwrap())).unwrap();
    let line = "needed: b = 2; undecided: nodes = 5; not needed: a";
    assert_eq!(relevance.described(&small).as_deref(), Some(line));
}

#[test]
fn a_plan_that_rarely_shows_the_anomaly_decides_no_setting() {
    let (_dir, file) = written(TEST);
    let plan = draw(&file, &["b=2"], "");
    let (tried, mut relevance) = to_defaults(&plan, &mut |_| Ok(Recurrence::Gone)).unwrap();
    let mut smaller = tried.clone();
    smaller.load.streams.pop();
    relevance.disregard(&[smaller]);
    assert_eq!(relevance.described(&plan).as_deref(), Some("needed: b = 2"));
    relevance.disregard(&[tried]);
    assert_eq!(relevance.described(&plan).as_deref(), Some("undecided: b = 2"));
}

#[test]
fn faults_move_to_the_nodes_that_are_left() {
    let (_dir, file) = written(TEST);
    let kill = |node: &str| format!("{{kind='kill', args={{nodes='{node}', at='1s', for='1s'}}}}");
    let cut = "{kind='partition', args={shape='one', nodes='n5', at='3s', for='1s'}}";
    let plan = draw(&file, &["nodes=5"], &[kill("n5"), kill("n1"), cut.to_owned()].join(","));
    let small = with_defaults(&plan, &[NODES.to_owned()]).schedule.injections;
    let nodes: Vec<_> = small.iter().flat_map(named_nodes).map(|node| node.0).collect();
    assert_eq!(nodes, [2, 1, 2]);
    let links = [["n1", "n2"], ["n3", "n2"], ["n2", "n1"], ["n2", "n3"]];
    assert_eq!(small[2].fault.args.get("cut"), Some(&links.into()));
}

#[test]
fn a_regression_test_lists_the_settings_that_differ() {
    let (dir, file) = written(TEST);
    let plan = draw(&file, &["b=2", "nodes=5"], "");
    let text = test_file::write(&plan, None, &dir.path().join("small.toml"), &[]).unwrap();
    assert!(
        text.contains("[settings]\nb = [2] # default: 1\nnodes = [5] # default: 3\n"),
        "{text}"
    );
    assert!(text.contains(r#"command = ["sh", "--b={b}"]"#) && text.contains("test x"), "{text}");

    let plan = draw(Path::new("redis"), &["hz=100"], "{kind='kill', args={at='1s'}}");
    let text = test_file::write(&plan, None, &dir.path().join("small.toml"), &[]).unwrap();
    assert!(text.starts_with("extends = \"redis\"\n") && text.contains("hz = [100]"), "{text}");
    assert!(!text.contains("[target]") && !text.contains("[client]"), "{text}");
}

#[test]
fn options_of_bundled_targets_can_be_settings() {
    let text = "settings = { beat = [50, 20], nodes = [3, 5] }\n\
                target = { kind = 'raft-kv', options = { heartbeat-ms = '{beat}' } }";
    let (_dir, file) = written(text);
    let plan = draw(&file, &["beat=20", "nodes=5"], "");
    assert_eq!(plan.target.options["heartbeat-ms"], 20.into());
    let (small, _) = to_defaults(&plan, &mut |_| Ok(Recurrence::Recurs)).unwrap();
    assert_eq!(small, draw(&file, &[], ""));
}

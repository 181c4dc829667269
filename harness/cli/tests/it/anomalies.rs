//! The catalog of anomalies is complete, each example shows its anomaly, and help and reports use it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use danso_checkers::{CHECKERS, linearizable, saga};
use danso_record::catalog::{Entry, entries, meanings};
use danso_vocab::codec::json;
use danso_vocab::{Call, Event, History, Limits, Outcome, Params, Process, Time};
use danso_workloads::WORKLOADS;
use serde_json::{Value, json};

use crate::harness::{Ran, danso, latest, results, shell, turn};

/// Requires that a checker of the entry's section has reported its anomaly.
#[track_caller]
fn assert_reported(entry: &Entry, results: &Value) {
    let reports = |checker: &Value| {
        let mut anomalies = checker["anomalies"].as_array().into_iter().flatten();
        entry.applies_to(checker["name"].as_str().unwrap())
            && anomalies.any(|anomaly| anomaly["name"] == entry.name)
    };
    assert!(results["checkers"].as_array().unwrap().iter().any(reports), "{entry:?}: {results}");
}

fn code_block<'a>(markdown: &'a str, language: &str) -> Option<&'a str> {
    Some(markdown.split_once(&format!("```{language}\n"))?.1.split_once("\n```")?.0)
}

fn help(topic: &str) -> Ran {
    let args: Vec<_> = ["help"].into_iter().chain(topic.split(' ')).collect();
    danso(&std::env::temp_dir(), &args)
}

#[test]
fn every_anomaly_of_a_checker_has_an_entry() {
    let levels = BTreeMap::from([("consistency".to_owned(), "all".into())]);
    let mut checkers = Vec::new();
    for spec in CHECKERS {
        checkers.push(spec.checker(&BTreeMap::new()).unwrap().into_checker());
        // Not every model has levels.
        checkers.extend(spec.checker(&levels).map(|checker| checker.into_checker()));
    }
    for workload in WORKLOADS {
        let params = Params::complete(workload.params, &BTreeMap::new()).unwrap();
        checkers.extend((workload.checkers)(&params));
    }
    let missing: BTreeSet<_> = checkers
        .iter()
        .flat_map(|checker| checker.anomalies().iter().map(|name| (checker.name(), name)))
        .chain(linearizable::OTHER_ANOMALIES.iter().map(|name| ("linearizable", name)))
        .filter(|(checker, name)| meanings(name, Some(checker)).is_empty())
        .collect();
    assert!(missing.is_empty(), "docs/reference/anomalies.md lacks {missing:?}");
}

#[test]
fn every_anomaly_that_a_run_can_expect_has_an_entry() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("t.toml"), TEST).unwrap();
    let expect = r#"expect={verdict="invalid", anomaly="?"}"#;
    let ran = danso(dir.path(), &["run", "t.toml", "--set", expect]);
    let (_, known) = ran.exits(254).err.split_once("there are: ").unwrap();
    let known: BTreeSet<_> = known.split(',').map(str::trim).collect();
    assert_eq!(known, RUNS.iter().map(|(name, _)| *name).collect());
}

#[test]
fn every_example_shows_its_anomaly() {
    let dir = tempfile::tempdir().unwrap();
    let mut described = BTreeSet::new();
    let mut unlabelled = Vec::new();
    for entry in entries() {
        let Some(command) = entry.example().command else {
            described.insert(entry.name);
            continue;
        };
        if let Some(table) = code_block(entry.notes, "toml") {
            std::fs::write(dir.path().join("saga.toml"), table).unwrap();
        }
        println!("{command}");
        let ran = shell(dir.path(), &(command.replace("| danso", "| $DANSO") + " --json"));
        let results: Value = serde_json::from_str(&ran.exits(1).out).unwrap();
        assert_reported(&entry, &results);
        let explanations = results["explanations"].as_array().unwrap();
        let steps = explanations.iter().flat_map(|it| it["steps"].as_array().unwrap());
        if steps.filter(|step| step["wrong"] == true).any(|step| step["label"] == "") {
            unlabelled.push(entry.name);
        }
    }
    assert_eq!(unlabelled, [""; 0]);
    // The module `convergence` has the run of the second one, `races` those of the next two, and
    // `replicas` those of the others.
    let tested = RUNS.iter().map(|(name, _)| *name).chain([
        "dirty-read",
        "wrong-final-state",
        "impossible-state",
        "impossible-reply",
        "divergence",
        "lost-edit",
        "duplicate-edit",
        "failed-edit",
    ]);
    assert_eq!(described, tested.collect());
}

#[test]
fn isolated_sagas_show_the_dirty_read() {
    let effect = |saga, kind| json!({"saga": saga, "step": "reserve", "kind": kind, "item": "a", "quantity": 1});
    let journal = json!([effect("s1", "apply"), effect("s2", "apply"), effect("s1", "compensate")]);
    let (process, call) = (Process(0), Call::new("journal", "inventory"));
    let outcome = Outcome::Ok(json::from_str(&journal.to_string()).unwrap());
    let history = History::from_events([
        (Time(1), Event::Invoke { process, node: None, call }),
        (Time(2), Event::Complete { process, outcome }),
    ]);
    let definition =
        saga::Definition { isolated: true, ..saga::Definition::orders(Duration::ZERO) };
    let finding = saga::sagas(definition).check(&history.unwrap(), &Limits::default());
    assert!(finding.anomalies.iter().any(|anomaly| anomaly.name == "dirty-read"), "{finding:?}");
}

const TEST: &str = r#"
    workload = "echo"
    load = { processes = 1, rate = 20, time = "1s" }
    faults = "none"
    target = { kind = "maelstrom", nodes = 1, command = ["python3", "{dir}/node.py"] }
"#;

/// A node with the defect that `$BUG` names.
const NODE: &str = r#"
import json, os, sys
bug = os.environ["BUG"]
if bug == "not-recovered":
    open("lock", "x")
if bug == "log-matched":
    print("corrupt page", file=sys.stderr, flush=True)
if bug == "sanitizer-report":
    print("WARNING: DATA RACE", file=sys.stderr, flush=True)
if bug == "assertion-violated":
    record = dict(hit=True, must_hit=True, condition=False, assert_type="always", message="sorted")
    with open(os.environ["ANTITHESIS_SDK_LOCAL_OUTPUT"], "w") as output:
        print(json.dumps({"antithesis_assert": record}), file=output)
is_restarted = os.path.exists("started")
open("started", "w")
for number, line in enumerate(sys.stdin):
    message = json.loads(line)
    body = message["body"]
    body.update(type=body["type"] + "_ok", in_reply_to=body["msg_id"])
    if "echo" in body and bug == "node-crashed":
        sys.exit(1)
    if "echo" in body and bug == "unavailable" and number == 1:
        body.update(type="error", code=11)
    if "echo" in body and bug == "no-recovery" and is_restarted:
        continue
    if "echo" in body and bug == "wrong-echo":
        body.update(echo="hello")
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": body}), flush=True)
"#;

/// The settings of the runs that the page describes.
const RUNS: &[(&str, &[&str])] = &[
    ("node-crashed", &[]),
    (
        "not-recovered",
        &[
            r#"target.restart="always""#,
            r#"target.ready-timeout="10s""#,
            r#"fault=[{kind="kill", args={at="100ms", for="100ms"}}]"#,
        ],
    ),
    (
        "no-recovery",
        &[
            "expect.deadline=1s",
            "load.timeout=500ms",
            r#"fault=[{kind="kill", args={at="800ms", for="100ms"}}]"#,
        ],
    ),
    ("unavailable", &[r#"target.availability="total""#]),
    ("wrong-echo", &[]),
    ("check-violated", &[r#"check=[{run="echo 99", want="100"}]"#]),
    ("log-matched", &[r#"expect.logs-lack=["corrupt"]"#]),
    ("sanitizer-report", &[]),
    ("assertion-violated", &["expect.assertions=true"]),
];

#[test]
fn described_runs_show_their_anomalies() {
    run_examples(|name| !NODE_STAYS_DOWN.contains(&name));
}

#[test]
#[ignore = "nightly"]
fn described_runs_whose_node_stays_down_show_their_anomalies() {
    run_examples(|name| NODE_STAYS_DOWN.contains(&name));
}

/// These runs wait for their node for up to a minute.
const NODE_STAYS_DOWN: [&str; 2] = ["node-crashed", "not-recovered"];

fn run_examples(is_selected: fn(&str) -> bool) {
    let _turn = turn();
    for (name, settings) in RUNS.iter().filter(|(name, _)| is_selected(name)) {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join("t.toml"), TEST).unwrap();
        std::fs::write(dir.path().join("node.py"), NODE).unwrap();
        let bug = format!("target.env.BUG={name}");
        let mut args = vec!["run", "t.toml", "--set", &bug];
        args.extend(settings.iter().flat_map(|setting| ["--set", setting]));
        danso(dir.path(), &args).exits(1).says(&format!("danso help {name}"));
        assert_reported(&meanings(name, None)[0], &results(&latest(dir.path())));
    }
}

#[test]
fn no_command_or_topic_hides_an_anomaly() {
    for name in entries().map(|entry| entry.name).collect::<BTreeSet<_>>() {
        let ran = help(name);
        for entry in meanings(name, None) {
            ran.exits(0).says(entry.definition).says(&entry.example().lines.join("\n"));
        }
    }
}

#[test]
fn help_accepts_other_spellings_and_suggests_similar_names() {
    for (topic, name) in [
        ("STALE_READ", "stale-read"),
        ("stale read", "stale-read"),
        (":g1c-Realtime", "G1c-realtime"),
        ("write-skew", "G2-item"),
        ("dirty-read", "G1a"),
        ("garbage-read", "invented-value"),
        ("G1", "G1b"),
        ("phantom", "G-single-predicate"),
    ] {
        help(topic).exits(0).says(&format!("# {name} ("));
    }
    for (topic, meant) in [
        ("stale-raed", "stale-read"),
        ("G1C-real-time", "G1c-realtime"),
        ("wirte-skew", "write-skew"),
        ("fautls", "faults"),
    ] {
        help(topic).exits(254).says(&format!("did you mean `{meant}`?"));
    }
}

#[test]
fn the_command_in_the_help_gives_a_report_with_the_definition() {
    let dir = tempfile::tempdir().unwrap();
    let page = help("stale-read").out;
    // A terminal shows it indented.
    let command = code_block(&page, "sh").unwrap().replace('\n', "\n    ");
    let ran = shell(dir.path(), &(command.replace("| danso", "| $DANSO") + " --report r.html"));
    ran.exits(1).says("definition  danso help stale-read\n");
    let report = std::fs::read_to_string(dir.path().join("r.html")).unwrap();
    for entry in meanings("stale-read", None) {
        assert_eq!(report.contains(entry.definition), entry.section == "Linearizability");
    }
}

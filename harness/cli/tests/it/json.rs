//! `--json`: one document on stdout, and `docs/reference/json.md` describes each of its fields.

use std::collections::BTreeSet;
use std::path::Path;

use danso_record::Judgement;
use danso_record::explanation::Explanation;
use danso_record::judgement::{Doubt, Expectation};
use danso_vocab::anomaly::NodeFailure;
use danso_vocab::evidence::{CallRow, FieldRow, Mark, RowKind, RowResult, SagaRow, Source};
use danso_vocab::figure::{Edge, Figure, Graph, Order, OrderStep, Vertex};
use danso_vocab::history::Counts;
use danso_vocab::results::{FaultReport, FaultStatus};
use danso_vocab::{
    Anomaly, Evidence, FaultId, Finding, IsolationLevel, IsolationLevels, LevelStatus, NodeId,
    OpId, Time, Verdict, codec,
};
use serde_json::Value;

use crate::harness::{Ran, danso, latest, project, results, shell, turn};

/// The fields in the table of a section of the page, and their types.
pub(crate) fn table(heading: &str) -> Vec<(String, String)> {
    let page = std::fs::read_to_string(project().join("docs/reference/json.md")).unwrap();
    let (_, section) = page.split_once(&format!("# {heading}\n")).unwrap();
    let rows = section.lines().take_while(|line| !line.starts_with('#'));
    let row = |line: &str| {
        let (field, rest) = line.strip_prefix("| `")?.split_once("` | ")?;
        Some((field.to_owned(), rest.split(" | ").next()?.to_owned()))
    };
    rows.filter_map(row).collect()
}

/// Adds the paths of all fields of a value, in the notation of the page. Fails if one is not in the
/// table, or has another type there.
fn visit(value: &Value, path: &str, table: &[(String, String)], seen: &mut BTreeSet<String>) {
    let type_of = |path: &str| table.iter().find(|(field, _)| field == path).map(|(_, t)| &**t);
    match value {
        Value::Array(list) => list.iter().for_each(|v| visit(v, &format!("{path}[]"), table, seen)),
        Value::Object(object) => {
            for (name, value) in object {
                let name = if type_of(&format!("{path}.*")).is_some() { "*" } else { name };
                let path = if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") };
                let documented = type_of(&path)
                    .unwrap_or_else(|| panic!("docs/reference/json.md lacks `{path}`"));
                let has_type = match value {
                    Value::Null => documented.ends_with("or null"),
                    Value::Bool(_) => documented.starts_with("boolean"),
                    Value::Number(_) => documented.starts_with("integer"),
                    Value::String(_) => documented.starts_with("string"),
                    Value::Array(_) => documented.starts_with("list"),
                    Value::Object(_) => documented.starts_with("object"),
                };
                let is_any = documented.starts_with("any");
                assert!(has_type || is_any, "`{path}` is {value}, not {documented}");
                if !is_any {
                    visit(value, &path, table, seen);
                }
                seen.insert(path);
            }
        }
        _ => {}
    }
}

/// Fails unless the table describes every field of the document. Returns the fields that only the
/// table has.
fn documented(document: &Value, table: &[(String, String)]) -> Vec<String> {
    let mut seen = BTreeSet::new();
    visit(document, "", table, &mut seen);
    table.iter().map(|(field, _)| field.clone()).filter(|field| !seen.contains(field)).collect()
}

/// The table of a section, with the table of a subsection below each of these paths.
fn nested(heading: &str, parts: &[(&str, &str)]) -> Vec<(String, String)> {
    let mut all = table(heading);
    for (path, subheading) in parts {
        all.extend(table(subheading).into_iter().map(|(field, t)| (format!("{path}.{field}"), t)));
    }
    all
}

fn results_table() -> Vec<(String, String)> {
    nested(
        "results.json",
        &[
            ("checkers[].anomalies[].figure", "Figures"),
            ("checkers[].anomalies[].evidence[]", "Evidence"),
            ("faults[]", "Injections"),
            ("explanations[]", "Explanations"),
        ],
    )
}

/// The whole of stdout as one document.
#[track_caller]
fn document(ran: &Ran, code: i32) -> Value {
    let document: Value = serde_json::from_str(&ran.exits(code).out)
        .unwrap_or_else(|error| panic!("{error}:\n{}", ran.out));
    assert_eq!(document["format"], 1);
    document
}

/// Removes the field `folder`, and fails unless the rest is this file in that folder.
#[track_caller]
fn stored(mut document: Value, file: &str) -> Value {
    let folder = document.as_object_mut().unwrap().remove("folder").unwrap();
    let folder = Path::new(folder.as_str().unwrap());
    assert!(folder.is_absolute(), "{}", folder.display());
    let bytes = std::fs::read(folder.join(file)).unwrap();
    assert_eq!(document, serde_json::from_slice::<Value>(&bytes).unwrap());
    document
}

const NO_FIELDS: [&str; 0] = [];

/// A test that is invalid at any speed: no echo is answered with its value.
const WRONG_ECHO: &str = r#"
    workload = "echo"
    load = { processes = 1, rate = 20, time = "2s", timeout = "30s" }
    faults = "none"
    [target]
    kind = "process"
    nodes = 1
    command = ["sh", "-c", "echo up; exec sleep 1000"]
    ready = "log up"
    [client]
    kind = "command"
    command = ["sed", "-u", 's/^.*"op":\([0-9]*\).*/{"op":\1,"type":"ok"}/']
"#;

#[test]
fn the_page_has_exactly_the_fields_of_results() {
    // Without `..`, so that a new field has to be added here.
    let text = || "text".to_owned();
    let order = Order {
        steps: vec![OrderStep { op: OpId(1), state: text() }],
        refused: OpId(2),
        state: text(),
    };
    let graph = Graph {
        vertices: vec![Vertex { words: text(), place: Some(text()), op: Some(OpId(1)) }],
        edges: vec![Edge { from: 0, to: 0, kind: "ww".into(), words: text(), guilty: true }],
    };
    let field = FieldRow {
        field: text(),
        values: [text(), text(), text()],
        alone: Some(["A alone".to_owned(), text()]),
    };
    let mut evidence: Vec<Evidence> = vec![
        Mark::wrong(OpId(1), "a").into(),
        SagaRow::new("a", "b", RowResult::Done).into(),
        CallRow::new(RowKind::Reply, Time(1), "a").into(),
        field.clone().into(),
        Evidence::Output(Source::Node, text()),
    ];
    let sentences =
        [Evidence::Fault, Evidence::Loss, Evidence::Reasoning, Evidence::Advice, Evidence::Text];
    evidence.extend(sentences.map(|kind| kind(text())));
    let anomaly = |figure| Anomaly {
        name: "G0".into(),
        key: Some(1.into()),
        ops: vec![OpId(1)],
        because: text(),
        evidence: evidence.clone(),
        figure: Some(figure),
        subject: Some(text()),
        is_output_cut: false,
        pair: Some([text(), text()]),
        failure: Some(NodeFailure {
            node: NodeId(1),
            time: Time(1),
            point: Some(text()),
            fatal_line: Some(text()),
        }),
    };
    let anomalies = [Figure::Orders(vec![order]), Figure::Graph(graph)].map(anomaly);
    let level = IsolationLevel {
        name: "serializable".into(),
        implies: vec!["repeatable-read".into()],
        status: LevelStatus::RuledOut { anomaly: "G0".into() },
    };
    let levels = IsolationLevels { required: vec!["serializable".into()], levels: vec![level] };
    let results = Judgement {
        verdict: Verdict::Invalid,
        reason: text(),
        seed: Some(7),
        reproduce: text(),
        findings: vec![Finding::invalid("list-append", anomalies.into()).stat("keys", 1)],
        levels: [("list-append".into(), levels)].into(),
        faults: vec![FaultReport {
            id: FaultId(0),
            kind: "kill".into(),
            nodes: vec![NodeId(1)],
            start: Some(Time(1)),
            stop: None,
            status: FaultStatus::Applied,
            effect: FaultReport::NOT_OBSERVED.to_owned(),
        }],
        counts: [(text(), Counts { ok: 1, fail: 2, info: 3 })].into(),
        environment: [(text(), text())].into(),
        interrupted: Some(text()),
        time_zero: Some(text()),
        warnings: vec![text()],
        test_file: Some(text()),
        traffic_lead: Some(1),
        ..Judgement::default()
    };
    let explanation = Explanation {
        steps: vec![Default::default()],
        pair: Some([text(), text()]),
        fields: vec![field],
        ..Explanation::default()
    };
    let mut judgement = Judgement {
        explanations: vec![explanation],
        doubts: vec![Doubt::undecided("why")],
        waived: vec![danso_vocab::Property::OutsideData.unchecked("why").of("a.log")],
        ..results
    };
    for (expectation, absent) in
        [(Expectation::Met(text()), "not_met"), (Expectation::NotMet(text()), "met")]
    {
        judgement.expectation = Some(expectation);
        let document = serde_json::from_slice(&danso_record::results::write(&judgement)).unwrap();
        let absent = format!("judgement.expectation.{absent}");
        assert_eq!(documented(&document, &results_table()), [absent]);
    }
}

#[test]
fn a_run_prints_its_results_even_on_a_github_runner() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("t.toml"), WRONG_ECHO).unwrap();
    let ran = shell(dir.path(), "GITHUB_ACTIONS=true $DANSO run t.toml --json");
    let printed = stored(document(&ran, 1), "results.json");
    assert_eq!(printed, results(&latest(dir.path())));
    documented(&printed, &results_table());
    for text in ["::stop-commands::", "checking", "verdict     invalid", "::error"] {
        assert!(ran.err.contains(text), "`{text}` is not in {}", ran.err);
    }
}

#[test]
fn a_suite_prints_its_tests_and_their_results() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("t.toml"), WRONG_ECHO).unwrap();
    std::fs::write(dir.path().join("s.toml"), "[[test]]\nfile = 't.toml'\n").unwrap();
    let listed = document(&danso(dir.path(), &["suite", "s.toml", "--list", "--json"]), 0);
    let of_folder = document(&danso(dir.path(), &["suite", ".", "--list", "--json"]), 0);
    assert_eq!(documented(&of_folder, &table("suite --list")), NO_FIELDS);
    assert_eq!(documented(&listed, &table("suite --list")), ["skipped[].path", "skipped[].reason"]);
    assert_eq!(listed["tests"][0]["name"], "t");
    let ran = danso(dir.path(), &["suite", "s.toml", "--json", "--shard", "1/1"]);
    let suite = stored(document(&ran, 1), "suite.json");
    assert_eq!(
        documented(
            &suite,
            &nested("suite.json", &[("tests[].tries[].explanation", "Explanations")])
        ),
        ["pair", "fields", "fields[].field", "fields[].values", "fields[].alone"]
            .map(|of_pairs| format!("tests[].tries[].explanation.{of_pairs}"))
    );
    assert_eq!(suite["tests"][0]["outcome"], "failed");
    assert!(ran.err.contains("FAIL"), "{}", ran.err);
}

#[test]
fn a_hunt_prints_what_it_found() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("t.toml"), WRONG_ECHO).unwrap();
    // With this budget, the first run has a random schedule, and so it adds coverage.
    let hunt = "hunt t.toml --budget 2s --time 1s --until-found --shrink 0s --jobs 1 --guide coverage --json";
    let ran = danso(dir.path(), &hunt.split(' ').collect::<Vec<_>>());
    let hunt = stored(document(&ran, 1), "hunt.json");
    let mut fields = nested("hunt.json", &[("found[].explanation", "Explanations")]);
    let of_calls = |(field, kind): (String, String)| {
        Some((format!("calls.{}", field.strip_prefix("crash_points.")?), kind))
    };
    fields.extend(table("hunt.json").into_iter().filter_map(of_calls));
    let mut unseen = documented(&hunt, &fields);
    // This test has no faults, files, pairs or actions, and its only run has a verdict.
    let empty = [
        "faults[]",
        "outages[]",
        "crash_points.points[]",
        "calls.points[]",
        "failed_actions.",
        "undecided[]",
        "pairs[]",
        "tried_faults.",
        "tried_points.",
        "known[]",
        "shard",
        "found[].explanation.pair",
        "found[].explanation.fields",
        "found[].needs[]",
        "found[].writes.",
    ];
    unseen.retain(|field| !empty.iter().any(|list| field.starts_with(list)));
    assert_eq!(unseen, NO_FIELDS);
    assert!(ran.err.contains("in 1 of 1 run"), "{}", ran.err);
}

#[test]
fn lists_have_all_details() {
    let list =
        |args: &[&str]| document(&danso(&project(), &[&["list", "--json"], args].concat()), 0);
    assert_eq!(documented(&list(&[]), &table("list")), NO_FIELDS);
    let selected = list(&["targets", "etcd-lock", "raft-kv"]);
    let [test, target] = selected["entries"].as_array().unwrap().as_slice() else {
        panic!("{selected}")
    };
    assert_eq!((&test["system"], &test["expect"]["verdict"]), (&"etcd".into(), &"invalid".into()));
    assert_eq!(test["expect"]["anomalies"][0], "two-holders");
    assert_eq!(
        (&target["nodes"][0], &target["bugs"][0]["name"]),
        (&3.into(), &"stale-read".into())
    );
}

#[test]
fn the_doctor_shows_and_empties_the_cache_of_images() {
    danso_testing::require!(shell(&project(), "test $(id -u) = 0").code == Some(0), "root");
    let dir = tempfile::tempdir().unwrap();
    let layer = dir.path().join("danso/images/ids/layer");
    std::fs::create_dir_all(layer.join("fs")).unwrap();
    let summary = r#"{"amount": {"bytes": 5, "files": 1}, "is_opaque": false}"#;
    std::fs::write(layer.join("layer.json"), summary).unwrap();
    let doctor = |args: &str| {
        shell(dir.path(), &format!("XDG_CACHE_HOME=$PWD {} doctor {args}", crate::harness::DANSO))
    };
    doctor("").exits(0).says("1 layer (1 MiB) in ");
    let removed = document(&doctor("--empty-images --json"), 0);
    assert_eq!(documented(&removed, &table("doctor --empty-images")), NO_FIELDS);
    assert!(removed["bytes"] == 5 && !layer.exists(), "{removed}");
}

#[test]
fn the_doctor_gives_the_same_answers_as_in_text() {
    let dir = tempfile::tempdir().unwrap();
    let diagnosis = document(&danso(dir.path(), &["doctor", "--json"]), 0);
    let features = [
        "networks[]",
        "isolation[]",
        "disks[]",
        "points[]",
        "clocks[]",
        "skipping[]",
        "containers[]",
        "faults[]",
    ]
    .map(|path| (path, "Features"));
    let unseen = documented(&diagnosis, &nested("doctor", &features));
    assert_eq!(
        unseen,
        [
            "networks[].about",
            "isolation[].about",
            "disks[].about",
            "points[].about",
            "clocks[].about",
            "skipping[].about",
            "containers[].about"
        ]
    );
    let text = danso(dir.path(), &["doctor"]);
    for fault in diagnosis["faults"].as_array().unwrap() {
        let answer = if fault["available"] == true { "yes" } else { "no" };
        text.says(&format!("\n{answer:<4} {} ", fault["name"].as_str().unwrap()));
    }
}

#[test]
fn the_output_of_healing_commands_stays_out_of_the_document() {
    let _turn = crate::harness::alone();
    let dir = tempfile::tempdir().unwrap();
    let run = dir.path().join("danso-runs/x/1");
    std::fs::create_dir_all(&run).unwrap();
    let log = danso_engine::record::undo::UndoLog::create(&run.join("undo.log")).unwrap();
    let detail = codec::json::from_str(r#"{"args": {"heal": "echo healing"}}"#).unwrap();
    log.intend(FaultId(0), "custom", &detail).unwrap();
    drop(log);
    let ran = danso(dir.path(), &["doctor", "--clean", "--json"]);
    let cleaned = document(&ran, 0);
    assert_eq!(documented(&cleaned, &table("doctor --clean")), NO_FIELDS);
    assert_eq!(cleaned["actions"][0]["outcome"], "cleaned");
    assert!(ran.err.lines().any(|line| line == "healing"), "{}", ran.err);
}

#[test]
fn errors_print_no_document() {
    let dir = tempfile::tempdir().unwrap();
    for command in ["run", "suite", "hunt", "list"] {
        let ran = danso(dir.path(), &[command, "missing.toml", "--json"]);
        assert_eq!(ran.exits(254).says("missing.toml").out, "", "{command}");
    }
}

//! `danso check --saga` on the traces and workflow histories of real SDKs and servers.

use std::path::{Path, PathBuf};

use danso_testing::require;
use serde_json::{Value, json};

use crate::harness::{Ran, danso, project, shell};

const STEPS: &str = r#"steps = [
  { do = "book_flight", undo = "cancel_flight" },
  { do = "book_hotel", undo = "cancel_hotel" },
  { do = "book_car", undo = "cancel_car" },
]"#;

fn table(effect: &str) -> String {
    let outcomes = r#"{ booked = "committed", cancelled = "aborted" }"#;
    format!("[saga]\noutcomes = {outcomes}\neffect = {{ {effect} }}\n{STEPS}\n")
}

fn trips() -> String {
    table("saga = 'trip'")
}

fn temporal() -> String {
    std::fs::read_to_string(project().join("docs/examples/effects/temporal.toml")).unwrap()
}

fn recorded() -> PathBuf {
    project().join("harness/cli/tests/it/records/traces/recorded")
}

fn read(folder: &Path, name: &str) -> String {
    shell(folder, &format!("gzip -dc {name}.json.gz")).exits(0).out.clone()
}

fn documents(name: &str) -> Vec<Value> {
    let text = read(&recorded(), name);
    serde_json::Deserializer::from_str(&text).into_iter().map(Result::unwrap).collect()
}

fn check(table: &str, files: &[impl ToString]) -> Ran {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("saga.toml"), table).unwrap();
    for (at, file) in files.iter().enumerate() {
        std::fs::write(dir.path().join(format!("{at}.json")), file.to_string()).unwrap();
    }
    danso(dir.path(), &["check", ".", "--merge", "--saga", "saga.toml", "--json"])
}

/// Asserts that these are all anomalies, that only sagas with a bug have one, and that all were judged.
#[track_caller]
fn finds(ran: &Ran, expected: &[(&str, u64)]) {
    let results: Value = serde_json::from_str(&ran.exits(1).out).unwrap();
    let (finding, reason) = (&results["checkers"][0], &results["checkers"][0]["reason"]);
    let stats = finding["stats"].as_object().unwrap();
    let counts =
        stats.iter().filter_map(|(name, n)| Some((name.strip_prefix("anomalies-")?, n.as_u64()?)));
    assert_eq!(counts.collect::<Vec<_>>(), expected, "{reason}");
    assert_eq!(stats["unsettled"], 0, "{reason}");
    assert!(!reason.to_string().contains("is unknown"), "{reason}");
    for anomaly in finding["anomalies"].as_array().unwrap() {
        assert!(anomaly.to_string().contains("saga bug-"), "{anomaly}");
    }
}

const IN_SERVICES: [(&str, u64); 3] =
    [("double-effect", 1), ("lost-step", 1), ("missing-compensation", 2)];
const IN_HISTORIES: [(&str, u64); 4] = [
    ("incomplete-saga", 1),
    ("lost-step", 1),
    ("missing-compensation", 1),
    ("wrong-compensation-order", 1),
];

fn finds_the_planted_bugs(folder: &Path) {
    let servers = trips()
        .replace("\"book_car", "\"/Cars/Book")
        .replace("do = \"b", "do = \"POST /b")
        .replace("do = \"c", "do = \"POST /c");
    for name in ["old.otlp", "new.otlp", "old.zipkin", "new.console", "new.jaeger"] {
        let file = [read(folder, name)];
        finds(&check(&trips(), &file), &IN_SERVICES);
        finds(&check(&servers, &file), &IN_SERVICES);
    }
    finds(&check(&trips(), &[read(folder, "node.otlp")]), &[("wrong-compensation-order", 10)]);
    finds(&check(&trips(), &[read(folder, "temporal.cli")]), &IN_HISTORIES);
    finds(&check(&temporal(), &[read(folder, "temporal.sdk")]), &IN_HISTORIES);
    // Spans show neither results nor terminations.
    let in_spans =
        [("incomplete-saga", 1), ("missing-compensation", 1), ("wrong-compensation-order", 1)];
    finds(&check(&temporal(), &[read(folder, "temporal.otlp")]), &in_spans);
}

#[test]
fn the_planted_bugs_are_found_in_every_format() {
    finds_the_planted_bugs(&recorded());
    let page = std::fs::read_to_string(project().join("docs/reference/traces.md")).unwrap();
    assert!(page.contains(&temporal()));
}

#[test]
#[ignore = "nightly"]
fn the_planted_bugs_are_found_in_new_recordings() {
    let dir = tempfile::tempdir().unwrap();
    let is_installed =
        |tool: &str| std::process::Command::new(tool).arg("--version").output().is_ok();
    require!(is_installed("npm") && is_installed("micromamba"), "npm and micromamba: install them");
    let mut record = std::process::Command::new(recorded().with_file_name("record"));
    assert!(record.args(["tools", "out"]).current_dir(&dir).status().unwrap().success());
    finds_the_planted_bugs(&dir.path().join("out"));
}

#[test]
fn every_way_to_save_spans_gives_the_same_anomalies() {
    let [otlp, jaeger, zipkin] =
        ["new.otlp", "new.jaeger", "old.zipkin"].map(|it| documents(it).remove(0));
    let spans = zipkin.as_array().unwrap();
    let console = read(&recorded(), "new.console").replace("\n}\n", "\n}\n[INFO] a request\n");
    for form in [
        format!("{{}}\n{{\"resourceLogs\": []}}\n{}", json!({ "result": otlp })),
        format!("\u{feff}{:#}", json!({ "metrics": {}, "trace": otlp })).replace('\n', "\r\n"),
        json!({ "batches": otlp["resourceSpans"] }).to_string(),
        jaeger["data"].to_string(),
        json!(spans.chunks(7).collect::<Vec<_>>()).to_string(),
        format!(" * Serving\n{console}"),
    ] {
        finds(&check(&trips(), &[form]), &IN_SERVICES);
    }
    finds(&check(&trips().replace("book_", "Book_"), &[zipkin]), &IN_SERVICES);
}

#[test]
fn a_table_may_name_the_fields_of_zipkin() {
    let span = |id: u64, name: &str, tags: Value| {
        let start = 1_700_000_000_000_000 + 20_000 * id;
        json!({ "traceId": "a1", "id": id.to_string(), "name": name, "timestamp": start, "duration": 9, "tags": tags })
    };
    let rows = table("saga = '/traceId', step = '/name', at = '/timestamp', outcome = '/tags/end'")
        + "export = 'complete'";
    let mut spans =
        vec![span(1, "book_flight", json!({})), span(2, "trip", json!({ "end": "cancelled" }))];
    check(&rows, &[json!(spans)]).exits(1).says("saga a1 ended as cancelled");
    spans.push(span(3, "cancel_flight", json!({})));
    spans.push(spans[0].clone());
    spans[3]["shared"] = true.into();
    check(&rows, &[json!(spans)]).exits(0);
    spans.insert(0, json!({ "traceId": "a1", "id": "3", "tags": { "error": "" } }));
    check(&rows, &[json!(spans)]).exits(2);
}

#[test]
fn the_references_of_jaeger_are_links() {
    let span = |trace: &str, name: &str, start: u64, references: Value| json!({ "traceID": trace, "spanID": "1", "operationName": name, "startTime": start, "references": references });
    let link = json!([{ "refType": "FOLLOWS_FROM", "traceID": "A", "spanID": "1" }]);
    let spans = [span("a", "book_flight", 1, json!(null)), span("b", "cancel_flight", 2, link)];
    check(&trips(), &[json!({ "spans": spans })]).exits(0).says("1 aborted, with 1 compensation");
}

/// The histories of these workflows; that of a later run comes first.
fn histories(ids: &[&str]) -> Vec<Value> {
    let mut all = documents("temporal.cli");
    all.retain(|it| ids.iter().any(|id| it["events"][0][STARTED]["workflowId"] == *id));
    all
}

const STARTED: &str = "workflowExecutionStartedEventAttributes";

#[test]
fn every_way_to_save_a_history_gives_the_same_anomaly() {
    let history = histories(&["bug-order"]).remove(0);
    let mut events = history["events"].as_array().unwrap().clone();
    let running = json!({ "events": events[..8] }).to_string();
    events.reverse();
    for event in &mut events {
        let words = event["eventType"].as_str().unwrap().split('_').skip(2);
        event["eventType"] =
            words.map(|it| it[..1].to_owned() + &it[1..].to_lowercase()).collect::<String>().into();
    }
    for files in [
        vec![json!({ "history": history, "nextPageToken": null }).to_string()],
        vec![json!(events).to_string()],
        vec![events.iter().map(Value::to_string).collect::<Vec<_>>().join("\n")],
        vec![history.to_string(), running, history.to_string()],
    ] {
        finds(&check(&trips(), &files), &[("wrong-compensation-order", 1)]);
    }
}

#[test]
fn a_part_of_a_workflow_is_never_invalid() {
    let parts = histories(&["child", "continued", "parent"]);
    check(&trips(), &parts).exits(0).says("2 sagas committed");
    for (part, missing) in
        parts.iter().zip(["its parent", "an earlier run", "its next run", "a child"])
    {
        check(&trips(), &[part]).exits(2).says(missing);
    }
    let mut reused = [histories(&["booked"]), histories(&["no-car"])].concat();
    reused[1]["events"][0][STARTED]["workflowId"] = "booked".into();
    check(&table("saga = 'trip', refused = { 'error.type' = 'SoldOut' }"), &reused)
        .exits(0)
        .says("1 saga committed and 1 aborted");
}

#[test]
fn the_table_gives_errors_and_ends_of_workflows_a_meaning() {
    let no_car = histories(&["no-car"]);
    check(&trips(), &no_car).exits(2).says("may have taken effect").says("SoldOut");
    let refused = check(&table("refused = { 'error.type' = 'SoldOut' }"), &no_car);
    assert!(!refused.exits(0).out.contains("may have taken effect"));
    let aborts = trips().replace("cancelled", "WorkflowExecutionTerminated");
    finds(&check(&aborts, &histories(&["bug-terminate"])), &[("missing-compensation", 1)]);
    check(&trips().replace("booked", "Booked"), &histories(&["booked"])).exits(2).says("`booked`");
}

#[test]
fn what_cannot_be_read_is_named_with_its_line() {
    let spans =
        |spans: &str| format!("{{\"resourceSpans\":[{{\"scopeSpans\":[{{\"spans\":[\n{spans}");
    let history = histories(&["booked"]).remove(0);
    for (file, message) in [
        // The first span is rejected before the others are read.
        (spans("{}, {}, !"), "0.json:2:1: span"),
        (spans(r#"{"traceId": "1", "endTimeUnixNano": "N/A"}"#), "expected ns since 1970"),
        (spans(r#"{"traceId": "1", "status": {"code": "bad"}}"#), "expected UNSET, OK or ERROR"),
        (spans("{\"traceId\": \"1\"},\n{]"), "0.json:3:2"),
        (
            json!({ "events": [{ "executionStartedEventDetails": {} }] }).to_string(),
            "Step Functions",
        ),
        (json!({ "history": history, "nextPageToken": "Cg==" }).to_string(), "only one page"),
        (json!([history["events"][4]]).to_string(), "does not begin with"),
        (history.to_string()[..4_000].to_owned(), "the file ends early"),
    ] {
        check(&trips(), &[file]).exits(254).says(message);
    }
}

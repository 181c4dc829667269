//! The `results.json` of every release opens, and loses nothing.

#![allow(clippy::unwrap_used, reason = "a test may panic")]

use std::fs;
use std::path::{Path, PathBuf};

use danso_import::history::{self, Options};
use danso_record::Judgement;
use danso_record::results::{ResultsError, write};
use serde_json::{Value, json};

/// The folders below `folder` that have results.
fn runs_below(folder: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(folder).unwrap().map(Result::unwrap);
    let folders = entries.filter(|entry| entry.file_type().unwrap().is_dir());
    let mut runs: Vec<_> = folders.flat_map(|entry| runs_below(&entry.path())).collect();
    runs.extend(folder.join("results.json").exists().then(|| folder.to_owned()));
    runs
}

/// Each stored run, with its results.
fn stored_runs() -> Vec<(PathBuf, Value)> {
    let tests = Path::new(env!("CARGO_MANIFEST_DIR")).join("../cli/tests/it");
    let runs = ["released", "stored"].map(|name| runs_below(&tests.join(name))).concat();
    assert!(runs.len() > 100, "only {} runs", runs.len());
    let with_results = |run: PathBuf| {
        let results = serde_json::from_slice(&fs::read(run.join("results.json")).unwrap());
        (run, results.unwrap())
    };
    runs.into_iter().map(with_results).collect()
}

fn read(stored: &Value) -> Result<Judgement, ResultsError> {
    danso_migrate::results(stored.to_string().as_bytes())
}

/// Asserts that `written` has every field of `stored`, with the same value.
fn assert_keeps(written: &Value, stored: &Value, path: &str) {
    match (written, stored) {
        (_, Value::Object(fields)) => {
            for (name, field) in fields {
                assert_keeps(&written[name], field, &format!("{path}.{name}"));
            }
        }
        (Value::Array(written), Value::Array(stored)) if written.len() == stored.len() => {
            for (written, stored) in written.iter().zip(stored) {
                assert_keeps(written, stored, &format!("{path}[]"));
            }
        }
        _ => assert_eq!(written, stored, "{path}"),
    }
}

#[test]
fn stored_results_open_and_are_written_again_without_loss() {
    for (run, stored) in stored_runs() {
        let name = run.display().to_string();
        let judgement = read(&stored).unwrap_or_else(|error| panic!("{name}: {error}"));
        assert_eq!(judgement.release, stored["environment"]["danso"], "{name}");
        let checkers = stored["checkers"].as_array().unwrap().iter();
        let anomalies = checkers.flat_map(|checker| checker["anomalies"].as_array().unwrap());
        let lines: Vec<_> = anomalies.map(|anomaly| anomaly["explain"].clone()).collect();
        let shown: Vec<_> = judgement.anomalies().map(|anomaly| json!(anomaly.lines())).collect();
        assert_eq!(shown, lines, "{name}");

        let bytes = write(&judgement);
        assert_eq!(danso_migrate::results(&bytes).unwrap(), judgement, "{name}");
        assert_keeps(&serde_json::from_slice(&bytes).unwrap(), &stored, &name);
    }
}

#[test]
fn stored_sagas_and_calls_keep_their_diagrams() {
    let mut rows = [0, 0];
    for (run, stored) in stored_runs() {
        for anomaly in read(&stored).unwrap().anomalies() {
            let count = |prefix| anomaly.lines().iter().filter(|it| it.starts_with(prefix)).count();
            let found = [anomaly.saga_rows().len(), anomaly.call_rows().len()];
            assert_eq!(found, ["step: ", "call: "].map(count), "{}", run.display());
            rows = [rows[0] + found[0], rows[1] + found[1]];
        }
    }
    assert!(!rows.contains(&0), "{rows:?}");
}

#[test]
fn edited_results_are_rejected() {
    let runs = stored_runs();
    let (_, stored) = runs
        .iter()
        .find(|(_, stored)| stored.pointer("/judgement/anomalies/0/evidence/0").is_some())
        .unwrap();
    for (field, value) in [
        ("/verdict", json!("valid")),
        ("/judgement/anomalies", json!([])),
        ("/judgement/anomalies/0/evidence", json!([])),
    ] {
        let mut edited = stored.clone();
        *edited.pointer_mut(field).unwrap() = value;
        assert!(matches!(read(&edited), Err(ResultsError::Inconsistent)), "{field}");
    }
}

#[test]
fn the_first_releases_get_their_subjects_and_failures_from_the_history() {
    let details = |judgement: &Judgement| -> Vec<_> {
        let anomalies = judgement.anomalies();
        anomalies.map(|it| (it.subject.clone(), it.failure.as_ref().map(|it| it.node))).collect()
    };
    let mut completed = 0;
    for (run, mut stored) in stored_runs() {
        let whole = read(&stored).unwrap();
        if details(&whole).iter().all(|it| *it == (None, None)) {
            continue;
        }
        stored.as_object_mut().unwrap().remove("judgement");
        stored["environment"]["danso"] = "0.1.1".into();
        let mut judgement = read(&stored).unwrap();
        let file = |name| fs::read(run.join(name)).unwrap();
        let plan = danso_migrate::plan(&file("plan.json")).unwrap();
        let history =
            history::read(&file("history.jsonl")[..], &Options::default()).unwrap().history;
        danso_migrate::complete(&history, &plan, &mut judgement);
        assert_eq!(details(&judgement), details(&whole), "{}", run.display());
        completed += 1;
    }
    assert!(completed > 0);
}

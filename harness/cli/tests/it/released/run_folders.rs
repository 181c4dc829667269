//! Stored runs: reports show their stored verdicts, and `check` judges them anew.

use std::path::Path;

use serde_json::{Value, json};

use super::{BASELINE, RELEASES, copy, exit_code, is_before, items, since};
use crate::harness::{danso, results, shell};
use crate::serve::Server;

/// The number of run folders of each release.
const COUNTS: [usize; RELEASES.len()] = [7, 10, 16, 21, 30, 35, 39];

fn run_names(dir: &Path) -> Vec<String> {
    shell(dir, "dirname */results.json").exits(0).out.lines().map(str::to_owned).collect()
}

/// The checksums of the files in all run folders, except for the reports.
fn checksums(dir: &Path) -> String {
    let files = "find $(dirname */results.json) -type f ! -name report.html";
    shell(dir, &format!("{files} | sort | xargs cksum")).exits(0).out.clone()
}

fn anomaly_names(results: &Value) -> Vec<&str> {
    let anomalies = items(&results["checkers"]).flat_map(|it| items(&it["anomalies"]));
    anomalies.map(|anomaly| anomaly["name"].as_str().unwrap()).collect()
}

/// Whether each fault took effect.
fn effects(results: &Value) -> Vec<bool> {
    items(&results["faults"]).map(|it| it["bit"].as_bool().unwrap()).collect()
}

/// The parts of the explanations that do not depend on their wording.
fn explanations(results: &Value) -> Vec<Value> {
    let all = items(&results["explanations"]);
    all.map(|it| json!([it["name"], it["count"], it["faults"], it["pair"], it["fields"]])).collect()
}

/// The doubts, without their wording.
fn doubts(results: &Value) -> Vec<Value> {
    items(&results["judgement"]["doubts"]).map(|it| json!([it["rule"], it["cause"]])).collect()
}

fn advises_replay(results: &Value) -> bool {
    items(&results["judgement"]["doubts"]).any(|doubt| {
        doubt["cause"] == "evidence" && doubt["reason"].as_str().unwrap().contains("danso replay")
    })
}

/// Whether a run did not make one of today's checks that applies to it.
fn lacks_evidence(release: &str, dir: &Path, name: &str, stored: &Value) -> bool {
    let had_fault = items(&stored["faults"]).any(|fault| !fault["start_ns"].is_null());
    let has_rounds = ["bank", "crdt-set", "late", "replicas"].contains(&name);
    let has_pairs_without_clock = name == "pairs" && is_before(release, "1d9f9a9b");
    let history = std::fs::read_to_string(dir.join(name).join("history.jsonl")).unwrap();
    let is_unclassified =
        |line: &str| line.contains(r#","error":"#) && !line.contains(r#","error":"mismatch"#);
    let had_errors = name != "pairs" && history.lines().any(is_unclassified);
    had_fault
        || had_errors
        || is_before(release, BASELINE) && (has_rounds || has_pairs_without_clock)
}

/// Checks a stored run again, and compares the results with the stored ones.
pub(super) fn assert_is_judged_anew(release: &str, dir: &Path, name: &str) {
    println!("{release}/{name}");
    let stored = results(&dir.join(name));
    let ran = danso(dir, &["check", name, "--json", "--trust"]);
    let becomes_unknown =
        stored["verdict"] == "valid" && lacks_evidence(release, dir, name, &stored);
    ran.exits(if becomes_unknown { 2 } else { exit_code(&stored) });
    let checked: Value = serde_json::from_str(&ran.out).unwrap();
    assert!(!becomes_unknown || advises_replay(&checked), "{}", ran.out);

    let mut anomalies = anomaly_names(&stored);
    if release == RELEASES[0] {
        // The checker of later releases finds only `stale-read` in that history.
        anomalies.retain(|name| *name != "resurrected-value");
        anomalies.dedup();
        let mut found = anomaly_names(&checked);
        found.dedup();
        assert_eq!(found, anomalies);
    } else {
        assert_eq!(anomaly_names(&checked), anomalies);
    }
    assert_eq!(effects(&checked), effects(&stored));
    if stored.get("explanations").is_some() {
        assert_eq!(explanations(&checked), explanations(&stored));
    }
    if is_before(release, BASELINE) || lacks_evidence(release, dir, name, &stored) {
        let today = doubts(&checked);
        assert!(doubts(&stored).iter().all(|doubt| today.contains(doubt)), "{today:?}");
    } else {
        assert_eq!(doubts(&checked), doubts(&stored));
        let as_performed = |results: &Value| results["judgement"]["valid_as_performed"].clone();
        assert_eq!(as_performed(&checked), as_performed(&stored));
    }
}

/// Writes the report of a run.
fn report(dir: &Path, name: &str) -> String {
    danso(dir, &["report", name]).exits(0);
    std::fs::read_to_string(dir.join(name).join("report.html")).unwrap()
}

#[track_caller]
fn assert_shows_stored_verdict(page: &str, run: &Path) {
    let stored = results(run);
    let heading = format!("<h1>{}", stored["verdict"].as_str().unwrap());
    let release = format!("danso {}", stored["environment"]["danso"].as_str().unwrap());
    for text in [heading, release] {
        assert!(page.contains(&text), "the page of {} lacks `{text}`", run.display());
    }
}

#[test]
fn runs_are_judged_anew_and_reports_keep_their_verdicts() {
    for (release, count) in RELEASES.into_iter().zip(COUNTS) {
        let dir = copy(release);
        let dir = dir.path();
        let (names, before) = (run_names(dir), checksums(dir));
        assert_eq!(names.len(), count);
        for name in &names {
            assert_is_judged_anew(release, dir, name);
            assert_shows_stored_verdict(&report(dir, name), &dir.join(name));
        }
        assert_eq!(checksums(dir), before);
    }
}

#[test]
fn check_shows_the_stored_verdict_only_if_it_differs() {
    let dir = copy("1d9f9a9b");
    danso(dir.path(), &["check", "kills"]).exits(2).says("stored verdict").says("danso replay");
    for (name, code) in [("rate", 0), ("lost", 1)] {
        let printed = danso(dir.path(), &["check", name]).exits(code).describe();
        assert!(!printed.contains("stored verdict"), "{printed}");
    }
}

#[test]
fn the_server_shows_stored_verdicts() {
    for release in since("61b86b71") {
        let dir = copy(release);
        let before = checksums(dir.path());
        let server = Server::start(dir.path());
        for name in ["kills", "lost"] {
            for page in [format!("/run/{name}"), format!("/files/{name}/report.html")] {
                assert_shows_stored_verdict(&server.get(&page).body, &dir.path().join(name));
            }
        }
        assert_eq!(checksums(dir.path()), before);
    }
}

/// These services never recover, which the rules of d3d07adc did not notice.
#[test]
fn a_run_that_missed_its_bug_is_unknown() {
    let dir = copy(BASELINE);
    for name in ["hidden_bugs/stale-lock", "hidden_bugs/pool"] {
        assert_eq!(results(&dir.path().join(name))["verdict"], "valid");
        let ran = danso(dir.path(), &["check", name, "--json", "--trust"]);
        assert!(advises_replay(&serde_json::from_str(&ran.exits(2).out).unwrap()), "{}", ran.out);
    }
}

#[test]
fn certificates_are_verified() {
    for release in RELEASES {
        let dir = copy(release);
        let other = if release == RELEASES[0] { "split-brain" } else { "rate" };
        for name in ["append", other] {
            let stored = results(&dir.path().join(name));
            let verified =
                danso(dir.path(), &["verify", &format!("{name}/certificate.json"), name]);
            verified.exits(0).says(stored["verdict"].as_str().unwrap());
        }
    }
}

#[test]
fn a_certificate_of_a_run_begins_as_its_workload_does() {
    let dir = copy(RELEASES[0]);
    let args = ["check", "split-brain", "--initial", "12", "--certificate", "proof.json"];
    danso(dir.path(), &args).exits(254).says("--initial needs --model");
    assert!(!dir.path().join("proof.json").exists());
}

#[test]
fn runs_of_the_first_release_keep_their_reasons_and_can_be_shrunk() {
    let dir = copy(RELEASES[0]);
    let dir = dir.path();
    for name in run_names(dir) {
        let (stored, page) = (results(&dir.join(&name)), report(dir, &name));
        let reason = stored["reason"].as_str().unwrap().split('#').next().unwrap();
        assert!(reason.split("; ").all(|property| page.contains(property)), "{name}");
    }
    danso(dir, &["shrink", "split-brain", "--out", "few.jsonl"]).exits(1).says("stale-read");
}

#[test]
fn recorded_calls_explain_an_anomaly() {
    let dir = copy("82139489");
    danso(dir.path(), &["check", "lost-reply"]).exits(1).says("POST /charges");
}

fn assert_shows_evidence(release: &str, runs: &[(&str, &str)]) {
    let dir = copy(release);
    for &(name, evidence) in runs {
        danso(dir.path(), &["check", name, "--trust"]).says(evidence);
        let page = report(dir.path(), name);
        assert!(page.contains(evidence), "the report of {name} lacks `{evidence}`");
    }
}

#[test]
fn stored_evidence_is_on_the_screen_and_in_the_report() {
    let runs = [
        ("check-long", "order-3"),
        ("check-pending", "no job is left"),
        ("crashed", "no space for element 5"),
        ("log-matched", "PUT /3"),
        ("lost-reply", "POST /charges"),
        ("missed-point", "fsync log"),
        ("no-restart", "page 7 is corrupt"),
        ("pairs-race", "PUT /accounts/#"),
        ("rehearsal", "PUT /buy"),
        ("rehearsal-result", "GET /seats/k0"),
    ];
    assert_shows_evidence("d3d07adc", &runs);
}

#[test]
fn stored_doubts_and_connections_are_on_the_screen_and_in_the_report() {
    let runs = [
        ("bypass", "bypasses the proxies"),
        ("half-open", "still had a half-open connection"),
        ("lost-with-doubt", "fsync journal"),
    ];
    for release in since("1d9f9a9b") {
        assert_shows_evidence(release, &runs);
    }
}

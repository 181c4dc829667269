//! `danso replay`: runs a plan repeatedly; and the regression corpus, which consists of such plans.

use std::path::{Path, PathBuf};

use danso_testing::retry;

use crate::harness::{conclusive, counted, danso, latest, project, results, shell, turn};

/// A plan of a healthy cluster that takes a moment.
fn plan(dir: &Path) {
    let words = "plan raft-kv --time 1s --faults none --seed 5 --processes 3 --rate 100 --json";
    shell(dir, &format!("$DANSO {words} > plan.json")).exits(0);
}

#[test]
fn a_plan_runs_again_and_rates_are_reported() {
    let _turn = turn();
    let dir = tempfile::tempdir().unwrap();
    plan(dir.path());
    let said = counted(dir.path(), 50, &["replay", "plan.json", "-n", "2"]);
    said.exits(0).says("run 2 of 2").says("before: no results were stored");
    said.says("any anomaly in 0 of 2 runs (0 %; in the long run probably 0–66 %)");
    let reports = said.out.lines().filter_map(|line| line.split("  ").nth(1));
    let reports: Vec<PathBuf> =
        reports.filter(|r| r.ends_with("report.html")).map(|r| dir.path().join(r)).collect();
    assert!(reports.len() == 2 && reports.iter().all(|r| r.is_file()), "{}", said.out);
    // Replays a run folder, with its results; and prints JSON.
    let run = reports[0].parent().unwrap().display().to_string();
    let said = counted(dir.path(), 50, &["replay", &run, "-n", "1", "--until-found", "--json"]);
    let reported: serde_json::Value = serde_json::from_str(&said.exits(0).out).unwrap();
    assert_eq!(reported["runs"][0]["verdict"], "valid");
    assert_eq!((&reported["any"]["runs"], &reported["any"]["of"]), (&0.into(), &1.into()));
    assert_eq!(reported["runs"].as_array().unwrap().len(), 1);
}

#[test]
fn plans_that_name_what_there_is_not_are_refused() {
    let dir = tempfile::tempdir().unwrap();
    plan(dir.path());
    let fix = |from: &str, to: &str| {
        shell(dir.path(), &format!("sed 's/{from}/{to}/' plan.json > other.json")).exits(0);
        let said = danso(dir.path(), &["replay", "other.json"]);
        said.exits(254);
        said.err
    };
    assert!(fix("\"raft-kv\"", "\"raft-vk\"").contains("did you mean `raft-kv`"));
    assert!(fix("\"register\"", "\"registre\"").contains("register"));
    assert!(fix("\"format\": *2", "\"format\":99").contains("99"));
    let said = danso(dir.path(), &["replay", "nowhere"]);
    said.exits(254).says("nowhere").says("run folder");
    danso(dir.path(), &["replay", "plan.json", "-n", "0"]).exits(254);
    assert!(!dir.path().join("danso-runs").exists(), "nothing has started");
}

/// The tests in `ci/suites/regressions`.
fn corpus() -> Vec<PathBuf> {
    let entries = std::fs::read_dir(project().join("ci/suites/regressions")).unwrap();
    let mut tests: Vec<_> = entries.map(|entry| entry.unwrap().path()).collect();
    tests.retain(|path| path.extension().is_some_and(|extension| extension == "toml"));
    tests.sort();
    tests
}

/// How many runs may miss a bug: these are the smallest tests that show it, not the most reliable.
const ATTEMPTS: u32 = 10;

#[test]
#[ignore = "nightly"]
fn every_regression_answers_what_its_file_says() {
    let tests = corpus();
    assert!(tests.len() >= 4, "{tests:?}");
    let _turn = turn();
    for test in tests {
        let dir = tempfile::tempdir().unwrap();
        let file = test.to_string_lossy().into_owned();
        let text = std::fs::read_to_string(&test).unwrap();
        let named = text.lines().find_map(|line| line.strip_prefix("anomaly = "));
        let run = || danso(dir.path(), &["run", &file]);
        if !text.contains("verdict = \"invalid\"") {
            conclusive(run).exits(0);
            continue;
        }
        let named = named.unwrap_or_else(|| panic!("{file} names no anomaly"));
        retry(ATTEMPTS, |_| {
            let said = run();
            let described = format!("{}: {}", test.file_name().unwrap().display(), said.describe());
            assert!(matches!(said.code, Some(0..=2)), "{described}");
            let all = results(&latest(dir.path())).to_string();
            let mut names = named.split('"').skip(1).step_by(2);
            let is_named = names.any(|name| all.contains(&format!("\"{name}\"")));
            (said.code == Some(1) && is_named).then_some(()).ok_or(described)
        });
    }
}

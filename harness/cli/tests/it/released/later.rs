//! The releases after the first. `record` made their files with their own binaries.

use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::harness::{conclusive, counted, danso, project, results, shell, turn};

/// The commits, and the numbers of their run folders.
const RELEASES: [(&str, usize); 5] =
    [("61b86b71", 10), ("35cfd464", 16), ("82139489", 20), ("d3d07adc", 30), ("1d9f9a9b", 35)];

/// The call of the recorded shop.
const CALL: &str = "shop -> payments POST /charges";

fn folder() -> PathBuf {
    project().join("harness/cli/tests/it/released")
}

/// A copy of the files of a release and of the system that it tested.
pub(super) fn copy(release: &str) -> TempDir {
    let dir = tempfile::tempdir().unwrap();
    let copy = format!("cp -R '{}'/{{{release},system}}/* .", folder().display());
    let relocate = r#"find . -name plan.json -exec sed -i "s,/tmp/example,$PWD,g" {} +"#;
    shell(dir.path(), &format!("{copy}; {relocate}")).exits(0);
    dir
}

pub(super) fn read_json(path: &Path) -> Value {
    serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap()
}

/// The verdict, the names of the anomalies, and whether each fault took effect.
fn judgement(results: &Value) -> Value {
    let list = |value: &Value| value.as_array().unwrap().clone();
    let anomalies = list(&results["checkers"]).into_iter().flat_map(|it| list(&it["anomalies"]));
    let names: Vec<_> = anomalies.map(|anomaly| anomaly["name"].clone()).collect();
    let effects = list(&results["faults"]).into_iter().map(|it| it["bit"].as_bool().unwrap());
    json!([results["verdict"], names, effects.collect::<Vec<_>>()])
}

/// The parts of the explanations that do not depend on their wording.
fn explanations(results: &Value) -> Vec<Value> {
    let all = results["explanations"].as_array().into_iter().flatten();
    all.map(|it| json!([it["name"], it["count"], it["faults"], it["pair"], it["fields"]])).collect()
}

fn exit_code(results: &Value) -> i32 {
    ["valid", "invalid", "unknown"].iter().position(|it| results["verdict"] == *it).unwrap() as i32
}

/// The stored judgement, without the wording of its doubts.
fn doubts_and_evidence(results: &Value) -> Value {
    let mut judgement = results["judgement"].clone();
    for doubt in judgement["doubts"].as_array_mut().unwrap() {
        *doubt = json!([doubt["rule"], doubt["cause"]]);
    }
    json!([judgement["doubts"], judgement["valid_as_performed"], judgement["anomalies"]])
}

/// Checks a stored run again, compares the results with the stored ones, and writes its report.
pub(super) fn assert_keeps_verdict(dir: &Path, name: &str) {
    let stored = results(&dir.join(name));
    let checked = danso(dir, &["check", name, "--json", "--trust"]);
    checked.exits(exit_code(&stored));
    let checked: Value = serde_json::from_str(&checked.out).unwrap();
    assert_eq!(judgement(&checked), judgement(&stored));
    if stored.get("explanations").is_some() {
        assert_eq!(explanations(&checked), explanations(&stored));
    }
    if stored.get("judgement").is_some() {
        assert_eq!(doubts_and_evidence(&checked), doubts_and_evidence(&stored));
    }
    danso(dir, &["report", name]).exits(0);
}

#[test]
fn run_folders_keep_their_verdicts() {
    for (release, count) in RELEASES {
        let dir = copy(release);
        let dir = dir.path();
        let names = shell(dir, "dirname */results.json").out;
        assert_eq!(names.lines().count(), count);
        for name in names.lines() {
            println!("{release}/{name}");
            assert_keeps_verdict(dir, name);
        }
        for name in ["append", "rate"] {
            danso(dir, &["verify", &format!("{name}/certificate.json"), name]).exits(0);
        }
    }
}

/// The phases of a run, each with its calls: during the load, only those of the first process.
fn phases(run: &Path) -> Vec<(Value, Vec<Value>)> {
    let mut phases = vec![(Value::Null, Vec::new())];
    for line in std::fs::read_to_string(run.join("history.jsonl")).unwrap().lines() {
        let event: Value = serde_json::from_str(line).unwrap();
        if event["f"] == "phase" {
            phases.push((event["value"].clone(), Vec::new()));
        } else if event["type"] == "invoke" {
            let (phase, calls) = phases.last_mut().unwrap();
            if *phase != "load" || event["process"] == 0 {
                // A cas expects what its worker has read, which may have raced with a write.
                let drawn = if event["f"] == "cas" { &event["value"][1] } else { &event["value"] };
                calls.push(json!([event["f"], event["key"], drawn]));
            }
        }
    }
    phases
}

/// Replays a run, and compares its plan, phases, operations and faults with the stored ones.
fn replay(release: &str, name: &str) {
    println!("{release}/{name}");
    let (_turn, dir) = (turn(), copy(release));
    let code = exit_code(&results(&dir.path().join(name)));
    counted(dir.path(), 10, &["replay", name, "-n", "1"]).exits(code);
    let replayed = shell(dir.path(), "find danso-runs -name history.jsonl -printf %h").out;
    let runs = [name, replayed.as_str()].map(|run| dir.path().join(run));
    let [stored, new] = runs.each_ref().map(|run| read_json(&run.join("plan.json")));
    assert_eq!(new, stored);

    let [stored, new] = runs.each_ref().map(|run| phases(run));
    assert!(new.iter().map(|phase| &phase.0).eq(stored.iter().map(|phase| &phase.0)), "{new:?}");
    for ((phase, stored), (_, new)) in stored.iter().zip(&new) {
        // The number of operations depends on the machine, and so do the keys of closing reads.
        if phase == "load" {
            let common = stored.len().min(new.len()).max(1);
            assert_eq!(new[..common], stored[..common]);
        } else {
            assert!(new.iter().all(|call| stored.iter().any(|it| it[0] == call[0])), "{new:?}");
        }
    }

    let [stored, new] = runs.each_ref().map(|run| {
        let faults = results(run)["faults"].as_array().unwrap().clone();
        faults.iter().map(|it| json!([it["id"], it["kind"], it["nodes"]])).collect::<Vec<_>>()
    });
    assert!(stored.starts_with(&new) && new.is_empty() == stored.is_empty(), "{new:?}");
}

#[test]
fn stored_plans_keep_their_operations_and_schedules() {
    replay("61b86b71", "append");
    replay("61b86b71", "read-only");
    replay("35cfd464", "rate");
    replay("35cfd464", "kills");
    replay("82139489", "read-only");
    replay("d3d07adc", "read-only");
    replay("1d9f9a9b", "read-only");
}

/// The calls of a test file's workload depend on timing, so `replay` cannot compare them.
#[test]
fn stored_plans_keep_their_own_clients() {
    let (_turn, dir) = (turn(), copy("1d9f9a9b"));
    for (name, operation) in [("bundled-client", "write"), ("choices", "chunk")] {
        let out = format!("runs-of-{name}");
        counted(dir.path(), 30, &["replay", name, "-n", "1", "--out", &out]).exits(0);
        let search = format!(r#"grep -rq --include history.jsonl '"f":"{operation}"' {out}"#);
        shell(dir.path(), &search).exits(0);
    }
}

#[test]
#[ignore = "nightly"]
fn more_stored_plans_keep_their_operations_and_schedules() {
    for (release, _) in RELEASES {
        for name in ["append", "custom", "kills", "rate", "read-only", "stop"] {
            replay(release, name);
        }
    }
}

#[test]
fn a_hunt_continues_from_a_stored_corpus() {
    for (release, _) in RELEASES {
        let (_turn, dir) = (turn(), copy(release));
        let known = || {
            let corpus = read_json(&dir.path().join("corpus/probe/corpus.json"));
            corpus["behaviours"].as_object().unwrap().clone()
        };
        let before = known();
        let hunt = "hunt probe --faults kill,pause --time 2s --rate 20 --budget 3s --corpus corpus";
        let hunt = format!("DANSO_LOAD_OPS=30 $DANSO {hunt} --seed 3");
        conclusive(|| shell(dir.path(), &hunt)).exits(0);
        let after = known();
        assert!(!before.is_empty() && before.keys().all(|point| after.contains_key(point)));
    }
}

#[test]
fn a_hunt_keeps_the_calls_of_a_stored_corpus() {
    for release in ["82139489", "d3d07adc", "1d9f9a9b"] {
        let (_turn, dir) = (turn(), copy(release));
        let corpus = || read_json(&dir.path().join("calls-corpus/fixed/corpus.json"));
        let before = corpus();
        let hunt =
            "$DANSO hunt calls/fixed.toml --budget 20s --jobs 1 --corpus calls-corpus --seed 3";
        let ran = conclusive(|| shell(dir.path(), hunt));
        if ran.lacks_fault() {
            return;
        }
        ran.exits(0);
        let after = corpus();
        let [before, after] = [&before, &after].map(|it| &it["crash_points"]["shop"][CALL]);
        assert!(before["call"]["has-effect"] == true && after["call"]["has-effect"] == true);
        assert!(after["runs"].as_u64() > before["runs"].as_u64(), "{after}");
    }
}

#[test]
fn recorded_calls_explain_an_anomaly() {
    let dir = copy("82139489");
    let stored = std::fs::read_to_string(dir.path().join("lost-reply/calls.jsonl")).unwrap();
    let calls = danso::vocab::codec::calls::read(stored.as_bytes()).unwrap();
    assert_eq!(calls.len(), stored.lines().count() - 1);
    danso(dir.path(), &["check", "lost-reply"]).exits(1).says("POST /charges");
}

#[test]
fn stored_evidence_is_on_the_screen_and_in_the_report() {
    let dir = copy("d3d07adc");
    for (name, evidence) in [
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
    ] {
        danso(dir.path(), &["check", name, "--trust"]).says(evidence);
        danso(dir.path(), &["report", name]).exits(0);
        let page = std::fs::read_to_string(dir.path().join(name).join("report.html")).unwrap();
        assert!(page.contains(evidence), "the report of {name} lacks `{evidence}`");
    }
}

#[test]
fn stored_doubts_and_connections_are_on_the_screen_and_in_the_report() {
    let dir = copy("1d9f9a9b");
    for (name, evidence) in [
        ("bypass", "bypasses the proxies"),
        ("half-open", "still had a half-open connection"),
        ("lost-with-doubt", "fsync journal"),
    ] {
        danso(dir.path(), &["check", name]).says(evidence);
        danso(dir.path(), &["report", name]).exits(0);
        let page = std::fs::read_to_string(dir.path().join(name).join("report.html")).unwrap();
        assert!(page.contains(evidence), "the report of {name} lacks `{evidence}`");
    }
}

#[test]
fn a_plan_with_unknown_rules_is_rejected() {
    let dir = copy("82139489");
    let path = dir.path().join("rate/plan.json");
    for (version, advice) in [(json!(99), "upgrade danso"), (json!("x"), "restore the file")] {
        let mut plan = read_json(&path);
        plan["target"]["params"]["run rules"]["version"] = version;
        std::fs::write(&path, plan.to_string()).unwrap();
        for args in
            [["check", "rate"], ["report", "rate"], ["replay", "rate"], ["run", "rate/plan.json"]]
        {
            danso(dir.path(), &args).exits(254).says("plan.json").says(advice);
        }
    }
}

#[test]
fn the_version_is_that_of_the_changelog_and_of_no_earlier_release() {
    let printed = danso(&project(), &["--version"]).out;
    let version = printed.trim().strip_prefix("danso ").unwrap();
    let changelog = std::fs::read_to_string(project().join("CHANGELOG.md")).unwrap();
    assert_eq!(changelog.lines().find_map(|line| line.strip_prefix("## ")), Some(version));
    for (release, _) in RELEASES {
        let stored = results(&folder().join(release).join("rate"));
        let released = stored["environment"]["danso"].as_str().unwrap();
        assert_ne!(released, version, "raise the version in Cargo.toml: {release} has this one");
    }
}

/// The tests of `json` compare the output of the commands with the manual.
#[test]
fn json_fields_keep_their_names_and_types() {
    let added = [
        include_str!("35cfd464/json-fields.tsv"),
        include_str!("82139489/json-fields.tsv"),
        include_str!("d3d07adc/json-fields.tsv"),
        include_str!("1d9f9a9b/json-fields.tsv"),
    ];
    for line in added.into_iter().flat_map(str::lines) {
        let words: Vec<_> = line.split('\t').collect();
        let field = (words[1].to_owned(), words[2].to_owned());
        assert!(crate::json::table(words[0]).contains(&field), "{line}");
    }
}

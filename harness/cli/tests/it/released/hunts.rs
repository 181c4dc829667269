//! Stored corpora, and the shards and regression tests of each release since d3d07adc.

use std::path::Path;

use serde_json::{Value, json};

use super::{copy, items, planned, read_json, sample_since, since};
use crate::harness::{conclusive, danso, shell, turn};

/// The call of the shop in the stored `calls-corpus`.
const PAYMENT: &str = "shop -> payments POST /charges";

/// The call at which both recorded shards found a new bug, and the test that the first one wrote.
const CALL: &str = "shop -> bank POST /points";
const TEST_OF_CALL: &str = "nights/shop-check-violated.toml";

#[test]
fn stored_shards_are_merged() {
    for release in since("d3d07adc") {
        let dir = copy(release);
        let dir = dir.path();
        danso(dir, &["report", "shards"]).exits(1);
        let suite = read_json(&dir.join("danso-report/suite.json"));
        let tests = suite["tests"].as_array().unwrap();
        let outcomes: Value = tests.iter().map(|it| json!([it["name"], it["outcome"]])).collect();
        let finding = format!("shop: new: check-violated: nothing is booked twice ({CALL})");
        let expected = json!([
            ["a", "passed"],
            ["c", "failed"],
            ["b", "passed"],
            [finding, "failed"],
            ["shop: known: nights/known.toml", "skipped"]
        ]);
        assert_eq!(outcomes, expected);
        for test in tests.iter().filter(|it| it["outcome"] == "failed") {
            assert_eq!(test["tries"][0]["explanation"]["name"], "check-violated");
        }
        assert_eq!(shell(dir, "find danso-report/tests -type f -printf %P").out, TEST_OF_CALL);

        danso(dir, &["report", "shards/suite-2"]).exits(2).says("missing: `1/2`");
        danso(dir, &["report", "shards/hunt-2"]).exits(1).says("missing: `1/2`");
    }
}

/// Makes the bug of a regression test a known one, which a hunt of `hunted` must reproduce and tolerate.
fn tolerate(dir: &Path, test: &str, hunted: &str, corpus: &str) {
    shell(dir, &format!(r#"sed -i 's/^verdict.*/verdict = "invalid"/' {test}"#)).exits(0);
    // Without faults, the hunt's own runs find nothing on any machine, so it is `unknown`.
    let options = "--known . --faults none --time 1s --budget 1s --jobs 1 --seed 3 --json";
    let ran = shell(dir, &format!("$DANSO hunt {hunted} --corpus {corpus} {options}"));
    let hunt: Value = serde_json::from_str(&ran.exits(2).out).unwrap();
    assert_eq!(hunt["found"], json!([]));
    let known = hunt["known"].as_array().unwrap();
    assert!(known.iter().any(|it| it["test"] == test && it["times"].as_u64() > Some(0)), "{hunt}");
}

#[test]
fn a_shrunk_test_shows_its_bug_and_passes_with_the_fix() {
    for release in sample_since("d3d07adc") {
        let (_turn, dir, test) = (turn(), copy(release), "memory-shrunk.toml");
        danso(dir.path(), &["migrate", test]).exits(0);
        conclusive(|| danso(dir.path(), &["run", test, "--set", "target.env.MODE=durable"]))
            .exits(0);
        tolerate(dir.path(), test, "memory.toml", "new-corpus");
    }
}

#[test]
fn the_test_of_a_pair_shows_its_bug_and_passes_with_the_fix() {
    for release in sample_since("d3d07adc") {
        let (_turn, dir, test) = (turn(), copy(release), "account-deposit-deposit.toml");
        danso(dir.path(), &["migrate", test]).exits(0);
        danso(dir.path(), &["run", test, "--set", "target.env.MODE=lock"]).exits(0);
        tolerate(dir.path(), test, "account.toml", "pairs-corpus");
    }
}

#[test]
fn a_hunt_continues_with_the_test_and_the_merged_corpus_of_shards() {
    for release in sample_since("d3d07adc") {
        let (_turn, dir) = (turn(), copy(release));
        let dir = dir.path();
        danso(dir, &["migrate", "nights"]).exits(0);
        if danso(dir, &["plan", TEST_OF_CALL]).lacks_fault() {
            return;
        }
        let paths = shell(dir, "ls merged-corpus/shop/hunt-*.json").out;
        let indexes: Vec<_> = paths.lines().map(|path| read_json(&dir.join(path))).collect();
        assert_eq!(indexes.len(), 2);
        // The hash of a plan changes with its format.
        let plan_of = |schedule: &Value| {
            let hash = schedule["hash"].as_str().unwrap();
            planned(dir, &[&format!("merged-corpus/shop/plan-{hash}.json")]).unwrap()
        };
        let plans: Vec<_> = indexes.iter().map(|index| plan_of(&index["schedules"][0])).collect();
        tolerate(dir, TEST_OF_CALL, "nights/shop.toml", "merged-corpus");

        let merged = read_json(&dir.join("merged-corpus/shop/corpus.json"));
        let kept: Vec<_> = items(&merged["schedules"]).map(plan_of).collect();
        let experiments = |index: &Value| -> Vec<Value> {
            let cells = index["crash_points"]["shop"][CALL]["cells"].as_array().unwrap();
            cells.iter().map(|it| json!([it["action"], it["anomalies"]])).collect()
        };
        for (index, plan) in indexes.iter().zip(&plans) {
            assert!(kept.contains(plan));
            assert_eq!(experiments(&merged), experiments(index));
        }
    }
}

#[test]
fn a_hunt_continues_from_a_stored_corpus() {
    for release in since("61b86b71") {
        let (_turn, dir) = (turn(), copy(release));
        let known = || {
            let corpus = read_json(&dir.path().join("corpus/probe/corpus.json"));
            corpus["behaviours"].as_object().unwrap().clone()
        };
        let before = known();
        let hunt = "hunt probe --faults kill,pause --time 2s --rate 20 --budget 3s --corpus corpus";
        let hunt =
            format!("DANSO_LOAD_OPS=30 $DANSO {hunt} --seed 3 --set expect.waive=crash-points");
        conclusive(|| shell(dir.path(), &hunt)).exits(0);
        let after = known();
        assert!(!before.is_empty() && before.keys().all(|point| after.contains_key(point)));
    }
}

#[test]
fn a_hunt_keeps_the_calls_of_a_stored_corpus() {
    for release in sample_since("82139489") {
        let (_turn, dir) = (turn(), copy(release));
        let corpus = || read_json(&dir.path().join("calls-corpus/fixed/corpus.json"));
        let before = corpus();
        let hunt = "$DANSO hunt calls/fixed.toml --budget 20s --jobs 1 --corpus calls-corpus --seed 3 \
             --set expect.waive=crash-points";
        let ran = conclusive(|| shell(dir.path(), hunt));
        if ran.lacks_fault() {
            return;
        }
        ran.exits(0);
        let after = corpus();
        let [before, after] = [&before, &after].map(|it| &it["crash_points"]["shop"][PAYMENT]);
        assert!(before["call"]["has-effect"] == true && after["call"]["has-effect"] == true);
        assert!(after["runs"].as_u64() > before["runs"].as_u64(), "{after}");
    }
}

//! The judge, certificates and the shrinker on stored runs, whose results depend on no timing.
//!
//! `stored/stale-read` is a run of the canary `raft-kv/stale-read` with `--time 5s --rate 25
//! --processes 6 --param keys=1 --seed 1`, and `stored/healthy` the same with `--bug none`. The tests of
//! `harness/hunt` read them too.

use std::path::Path;

use tempfile::TempDir;

use crate::harness::{Ran, danso, project, shell};

/// A copy of the stored runs.
fn runs() -> TempDir {
    let (dir, stored) =
        (tempfile::tempdir().unwrap(), project().join("harness/cli/tests/it/stored"));
    shell(dir.path(), &format!("cp -R '{}'/* .", stored.display())).exits(0);
    dir
}

/// Checks a copy of a run in which a script of `sed` has changed one file.
fn check_changed(dir: &Path, run: &str, file: &str, script: &str) -> Ran {
    let copy = format!("rm -rf changed; cp -R {run} changed; sed -i -E '{script}' changed/{file}");
    shell(dir, &format!("{copy}; rm changed/results.json")).exits(0);
    danso(dir, &["check", "changed"])
}

#[test]
fn a_canary_and_its_twin_have_certificates() {
    let dir = runs();
    for (run, code, other) in [("stale-read", 1, "healthy"), ("healthy", 0, "stale-read")] {
        danso(dir.path(), &["check", run, "--certificate", "proof.json"]).exits(code);
        danso(dir.path(), &["verify", "proof.json", run]).exits(0).says("verified: ");
        danso(dir.path(), &["verify", "proof.json", other]).exits(1);
    }
}

#[test]
fn a_gap_in_a_run_prevents_valid_but_hides_no_anomaly() {
    let dir = runs();
    for (file, script, reason) in [
        ("history.jsonl", r#"/"value":"heal"/,$d"#, "the controller died"),
        ("history.jsonl", r#"s/"bit":true/"bit":false/"#, "observed effect"),
        ("plan.json", r#"s/("min.ops": *)[0-9]+/\11000/"#, "expect.min-ops = 1000"),
    ] {
        check_changed(dir.path(), "healthy", file, script).exits(2).says(reason);
        check_changed(dir.path(), "stale-read", file, script)
            .exits(1)
            .says("anomaly     stale-read");
    }
}

#[test]
fn a_run_is_shrunk_with_the_model_of_its_plan() {
    let dir = runs();
    danso(dir.path(), &["shrink", "healthy"]).exits(0).says("nothing to shrink");
    let shrunk = danso(dir.path(), &["shrink", "stale-read", "--json"]);
    let shrunk: serde_json::Value = serde_json::from_str(&shrunk.exits(1).out).unwrap();
    assert_eq!((&shrunk["operations"], &shrunk["minimal"]), (&3.into(), &true.into()));
    let check = ["check", "shrunk.jsonl", "--model", "cas-register"];
    danso(dir.path(), &check).exits(1).says("stale-read");
    let other = ["shrink", "stale-read", "--schedule", "--anomaly", "lost-write"];
    danso(dir.path(), &other).exits(254).says("the run does not have it");
}

//! Levels and initial values of recorded transactions, as users ask for them.

use std::path::Path;

use crate::harness::{Ran, danso};

/// Writes transactions that run one after the other, each with its process, as `h.edn`.
fn history(dir: &Path, txns: &[(u32, &str)]) {
    let events = txns.iter().flat_map(|(process, mops)| {
        ["invoke", "ok"]
            .map(|kind| format!("{{:process {process}, :type :{kind}, :f :txn, :value {mops}}}\n"))
    });
    std::fs::write(dir.join("h.edn"), events.collect::<String>()).unwrap();
}

fn check(dir: &Path, model: &str, more: &[&str]) -> Ran {
    danso(dir, &[&["check", "h.edn", "--model", model], more].concat())
}

#[test]
fn causal_includes_the_order_of_each_process() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let reader = (1, "[[:r :reply 1] [:r :post nil]]");
    history(dir, &[(0, "[[:w :post 1]]"), (0, "[[:w :reply 1]]"), reader]);
    for model in ["rw-register", "closed-predicate"] {
        let level = |level: &str| check(dir, model, &["--consistency", level]);
        level("causal")
            .exits(1)
            .says("causality-violation-process")
            .says("p0 executed T0 before T2");
        level("strong-session-causal").exits(1);
        level("strong-session-consistent-view").exits(1).says("G-single-process");
        level("causal-cerone,strong-session-read-atomic,strong-PL-2,serializable").exits(0);
        level("all").exits(0).says("causal (causality-violation-process)").says("serializable");
        level("strong-session-casual").exits(254).says("did you mean `strong-session-causal`?");
    }
}

#[test]
fn registers_may_begin_with_a_value() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    let txns = [(0, "[[:r :x 0] [:w :x 1]]"), (1, "[[:r :x 1] [:r :y 0]]"), (2, "[[:r :x 0]]")];
    history(dir, &txns[..2]);
    for model in ["rw-register", "closed-predicate"] {
        check(dir, model, &[]).exits(1).says("invented-value").says("pass --initial 0");
        check(dir, model, &["--initial", "0"]).exits(0);
        check(dir, model, &["--initial", r#"{"x": 0, "y": 0}"#]).exits(0);
        check(dir, model, &["--initial", r#"{"x": 0}"#]).exits(1);
    }
    let certify = || check(dir, "rw-register", &["--initial", "0", "--certificate", "c.json"]);
    let verify = |more: &[&str]| danso(dir, &[&["verify", "c.json", "h.edn"], more].concat());
    certify().exits(0);
    verify(&["--initial", "0"]).exits(0).says("rw-register, initial value 0");
    verify(&["--initial", "1"]).exits(1).says("begins with 0, not 1");
    let text = std::fs::read_to_string(dir.join("c.json")).unwrap();
    std::fs::write(dir.join("c.json"), text.replace("\"initial\":0", "\"initial\":5")).unwrap();
    verify(&[]).exits(1).says("cannot have read that");

    history(dir, &txns);
    certify().exits(1).says("T4 read key x as 0, its initial value");
    verify(&[]).exits(0).says("verified: invalid");
    danso(dir, &["shrink", "h.edn", "--model", "rw-register", "--initial", "0"])
        .exits(1)
        .says("2 of 3 operations")
        .says("--model rw-register --initial 0");
}

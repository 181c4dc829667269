//! `--consistency` for single operations, and other checks of single objects.

mod advice;
mod explanations;
mod locks;

use serde_json::Value;

use crate::harness::{danso, project};

#[test]
fn the_levels_that_hold_are_reported_with_a_counterexample() {
    let dir = tempfile::tempdir().unwrap();
    let file = project().join("docs/examples/histories/replicas.jsonl");
    let file = file.to_str().unwrap();
    let check = |more: &[&str]| danso(dir.path(), &[&["check", file, "--model"], more].concat());
    check(&["register", "--consistency", "all"])
        .exits(0)
        .says("Ruled out: sequential (non-sequential)")
        .says("Strongest possible: causal, causal+")
        .says("anomaly     non-sequential");
    check(&["register", "--consistency", "causal,eventual"]).exits(0).says("verdict     valid");
    check(&["register", "--consistency", "sequential"]).exits(1).says("non-sequential");
    let said = check(&["register", "--consistency", "all", "--json"]);
    said.exits(0);
    let results: Value = serde_json::from_str(&said.out).unwrap();
    let checker = &results["checkers"][0];
    assert_eq!(checker["anomalies"][0]["name"], "non-sequential", "{checker}");
    assert_eq!(checker["levels"]["levels"][0]["status"], "allowed", "{checker}");
    // Names that these objects do not have.
    check(&["register", "--consistency", "snapshot-isolation"]).exits(254).says("causal+");
    check(&["register", "--consistency", "casual"]).exits(254).says("did you mean `causal`?");
    check(&["mutex", "--consistency", "causal"]).exits(254).says("linearizable");
    check(&["total-queue", "--consistency", "causal"]).exits(254).says("consistency");
}

#[test]
fn other_objects_have_levels_too() {
    let dir = tempfile::tempdir().unwrap();
    let op = |process: u32, f: &str, node: &str, value: &str, ret: &str, at: u32| {
        format!(
            "{{\"process\":{process},\"type\":\"invoke\",\"f\":\"{f}\",\"key\":\"x\",\"value\":{value},\"time\":{at},\"node\":\"{node}\"}}\n\
             {{\"process\":{process},\"type\":\"ok\",\"f\":\"{f}\",\"key\":\"x\",\"value\":{ret},\"time\":{}}}\n",
            at + 5_000_000
        )
    };
    let write = |name: &str, ops: &[String]| std::fs::write(dir.path().join(name), ops.concat());
    let ms = |ms: u32| ms * 1_000_000;
    let stale = [
        op(1, "add", "n1", "1", "null", ms(10)),
        op(2, "read", "n2", "null", "[]", ms(100)),
        op(1, "read", "n1", "null", "[1]", ms(110)),
        op(2, "read", "n2", "null", "[1]", ms(120)),
    ];
    write("set.jsonl", &stale).unwrap();
    let check = |file: &str, more: &[&str]| danso(dir.path(), &[&["check", file], more].concat());
    check("set.jsonl", &["--model", "g-set", "--consistency", "all"])
        .exits(0)
        .says("Strongest possible: sequential")
        .says("reads are at most");
    let bound =
        |bound| ["--model", "g-set", "--consistency", "bounded-staleness", "--param", bound];
    check("set.jsonl", &bound("staleness=1s")).exits(0);
    check("set.jsonl", &bound("staleness=20ms")).exits(1).says("but may be at most 20.0 ms");
    check("set.jsonl", &bound("staleness=soon")).exits(254).says("duration");
    // Clients of key-value stores use other names.
    let kv = [
        op(1, "put", "n1", "1", "null", ms(10)),
        op(1, "get", "n1", "null", "1", ms(20)),
        op(2, "get", "n2", "null", "1", ms(30)),
    ];
    write("kv.jsonl", &kv).unwrap();
    check("kv.jsonl", &["--model", "kv", "--consistency", "eventual,last-write"]).exits(0);
    check("kv.jsonl", &["--model", "lin-set", "--consistency", "causal"])
        .exits(254)
        .says("all, or one or more of linearizable, eventual, sequential");
}

#[test]
fn runs_require_levels_that_their_objects_have() {
    let dir = tempfile::tempdir().unwrap();
    let plan = |more: &[&str]| danso(dir.path(), &[&["plan"], more].concat());
    plan(&["raft-kv", "--consistency", "causal,eventual"]).exits(0);
    plan(&["raft-kv", "--consistency", "casual"]).exits(254).says("did you mean `causal`?");
    plan(&["queue", "--consistency", "causal"])
        .exits(254)
        .says("--consistency: queue: it has no consistency levels; register, append, ");
}

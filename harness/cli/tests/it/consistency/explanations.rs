//! What `danso check` says about stale reads and lost appends.

use serde_json::json;

use crate::harness::{Ran, danso};

/// An operation that takes 1 ms: its start in ms, name, key, argument and result.
type Op = (u64, &'static str, &'static str, Option<i64>, Option<i64>);

fn check(model: &str, ops: &[Op]) -> Ran {
    let dir = tempfile::tempdir().unwrap();
    let events = ops.iter().enumerate().flat_map(|(process, (ms, f, key, arg, ret))| {
        [("invoke", *ms, arg), ("ok", ms + 1, ret)].map(|(kind, ms, value)| {
            let time = ms * 1_000_000;
            json!({"process": process, "type": kind, "f": f, "key": key, "value": value, "time": time})
        })
    });
    let text: String = events.map(|event| format!("{event}\n")).collect();
    std::fs::write(dir.path().join("history.jsonl"), text).unwrap();
    danso(dir.path(), &["check", "history.jsonl", "--model", model])
}

#[test]
fn the_verdict_quotes_the_most_stale_read() {
    for other in ["x", "y"] {
        let ops = [
            (0, "write", "x", Some(1), None),
            (3, "read", "x", None, None),
            (10, "read", "x", None, Some(1)),
            (20, "write", other, Some(2), None),
            (30, "write", other, Some(3), None),
            (2_000, "write", other, Some(4), None),
            (2_131, "read", other, None, Some(2)),
        ];
        let ran = check("register", &ops);
        let first = ran.exits(1).out.lines().find(|line| line.contains("although")).unwrap();
        assert!(first.contains("write of 3 (#8) had finished 2.100 s before"), "{}", ran.out);
    }
}

#[test]
fn explanations_of_logs_say_what_was_read_and_what_was_lost() {
    let stale = [
        (0, "append", "x", Some(7), Some(0)),
        (10, "read", "x", Some(0), Some(7)),
        (20, "read", "x", Some(0), None),
    ];
    check("append-log", &stale).exits(1).says("before it began, with 7 at offset 0");
    let replaced = [
        (0, "append", "x", Some(7), Some(0)),
        (10, "append", "x", Some(8), Some(1)),
        (20, "append", "x", Some(9), Some(1)),
    ];
    let ran = check("append-log", &replaced);
    ran.exits(1).says("divergent-offset").says("the acknowledged append of 8 (#2) was lost");
    assert!(!ran.out.contains("the state is []"), "{}", ran.out);
}

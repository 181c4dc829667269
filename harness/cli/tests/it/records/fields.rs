//! Verdicts on records with fields of other names, and on those that Go writes.

use std::path::Path;

use crate::harness::{Ran, danso};

/// Runs danso with these arguments, separated by spaces.
fn run(dir: &Path, args: &str) -> Ran {
    danso(dir, &args.split_whitespace().collect::<Vec<_>>())
}

/// Checks a history with these further arguments.
fn check(history: &str, args: &str) -> Ran {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("history"), history).unwrap();
    run(dir.path(), &format!("check history {args}"))
}

const STALE: &str = "client,op,key,sent,received,start_ms,end_ms
1,put,colour,red,,10,15
1,put,colour,blue,,20,25
2,get,colour,,red,30,35
";

#[test]
fn there_is_no_verdict_until_fields_with_meaning_are_named() {
    let seen = r#"{"client": 1, "op": "write", "key": "x", "value": 7, "start_ms": 10, "end_ms": 15}
{"client": 2, "op": "read", "key": "x", "seen": 7, "start_ms": 20, "end_ms": 25}"#;
    let paths = "client,op,path,value,start_ms,end_ms\n1,write,/a,1,10,15\n1,write,/b,2,20,25\n2,read,/a,1,30,35\n";
    let timeout = r#"{"client": 1, "op": "write", "value": 1, "timed_out": false, "start_ms": 10, "end_ms": 15}
{"client": 1, "op": "write", "value": 2, "timed_out": true, "start_ms": 20, "end_ms": 25}
{"client": 2, "op": "read", "value": 1, "timed_out": false, "start_ms": 30, "end_ms": 35}"#;
    let refused = r#"{"client": 1, "op": "write", "value": 1, "start_ms": 10, "end_ms": 15}
{"client": 2, "op": "cas", "expected": 5, "value": 6, "swapped": false, "start_ms": 20, "end_ms": 25}
{"client": 2, "op": "read", "value": 1, "start_ms": 30, "end_ms": 35}"#;
    for (history, fields, code) in [
        (STALE, &["sent=value", "received=result"][..], 1),
        (seen, &["seen=result"], 0),
        (paths, &["path=key"], 0),
        (timeout, &["timed_out:true=info"], 0),
        (refused, &["swapped:false=fail"], 0),
    ] {
        let options: Vec<String> = fields.iter().map(|field| format!("--field {field}")).collect();
        let asked = check(history, "--model kv");
        options.iter().for_each(|option| _ = asked.exits(254).says(option));
        check(history, &format!("--model kv {}", options.join(" "))).exits(code);
    }
    check(paths, "--model kv --field path=ignore").exits(1);
    check(paths, "--model kv --field pth=key").exits(254).says("did you mean `path`?");
    check(paths, "--model kv --field path=kye").exits(254).says("did you mean `key`?");
}

#[test]
fn fields_can_be_named_in_every_command() {
    let dir = tempfile::tempdir().unwrap();
    let (writes, read) = STALE.trim_end().rsplit_once('\n').unwrap();
    let header = STALE.lines().next().unwrap();
    std::fs::write(dir.path().join("a.csv"), writes).unwrap();
    std::fs::write(dir.path().join("b.csv"), format!("{header}\n{read}")).unwrap();
    let files = "a.csv b.csv --merge --field sent=value --field received=result";
    let run = |args: String| run(dir.path(), &args);
    run(format!("check {files} --model kv --certificate proof.json")).exits(1);
    run(format!("verify proof.json {files}")).exits(0).says("verified: invalid");
    run("verify proof.json a.csv b.csv --merge".to_owned()).exits(254).says("--field sent=value");
    run(format!("shrink {files} --model kv --out small.jsonl")).exits(1);
    run("check small.jsonl --model kv".to_owned()).exits(1);
}

/// Operations as Go writes them, one after the other: name, argument and result.
fn marshal(operations: &[(&str, &str, &str)]) -> String {
    let each = operations.iter().enumerate().map(|(at, (op, value, result))| {
        let (call, end) = (100 * at + 100, 100 * at + 160);
        format!(
            r#"{{"ClientId":0,"Input":{{"Op":"{op}","Key":"x","Value":{value}}},"Call":{call},"Output":{{"Value":{result}}},"Return":{end}}}"#
        )
    });
    format!("[{}]", each.collect::<Vec<_>>().join(","))
}

#[test]
fn zero_values_of_go_neither_cause_nor_hide_anomalies() {
    for (zero, value) in [("\"\"", "\"a\""), ("0", "7"), ("false", "true")] {
        for (model, put, get) in [("kv", "put", "get"), ("register", "write", "read")] {
            let (missing, present) = ((get, zero, zero), (get, zero, value));
            let (put, delete) = ((put, value, zero), ("delete", zero, zero));
            let model = format!("--model {model}");
            check(&marshal(&[missing, put, present, delete, missing]), &model).exits(0);
            check(&marshal(&[missing, put, missing]), &model).exits(1);
        }
    }
    let (empty, a) = ("\"\"", "\"a\"");
    let appended = marshal(&[("get", empty, empty), ("append", a, empty), ("get", empty, a)]);
    check(&appended, "--model kv").exits(0).says("keys begin with empty text");
    check(&appended, "--model kv --initial null").exits(1);
}

#[test]
fn the_duration_of_a_monotonic_clock_is_that_of_the_history() {
    let history = "op,value,start_s,end_s\nwrite,1,1126,1127\nread,1,1140,1141\n";
    check(history, "--model register").exits(0).says("2 in 15.0 s");
}

#[test]
fn put_and_get_on_a_register_suggest_another_model() {
    let history = "op,value,start,end\nput,1,1,2\nget,1,3,4\n";
    check(history, "--model register").exits(2).says("--model kv").says("--as put=write");
}

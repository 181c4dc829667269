//! Histories and sagas agree on what may have failed.

use std::fs::write;

use serde_json::json;

use crate::harness::{Ran, danso};

/// Checks a file against a saga of the steps `a`, `b` and `c`, with these further keys. Most rows have no times.
fn check_saga(name: &str, text: &str, keys: &str) -> Ran {
    let dir = tempfile::tempdir().unwrap();
    let steps = ["a", "b", "c"].map(|it| format!("{{ do = '{it}', undo = 'un{it}' }}")).join(",");
    write(dir.path().join("t.toml"), format!("[saga]\n{keys}\nsteps = [{steps}]")).unwrap();
    write(dir.path().join(name), text).unwrap();
    danso(dir.path(), &["check", name, "--saga", "t.toml", "--waive", "saga-order"])
}

#[test]
fn both_question_the_same_unused_fields() {
    let dir = tempfile::tempdir().unwrap();
    let flags = ["denied", "aborted", "timeout", "conflict", "user_rejected", "storniert", "x"];
    for (name, usual, other, is_questioned) in
        flags.map(|it| (it, "false", "true", true)).into_iter().chain([
            ("vip", "t", "f", true),
            ("blocked", "0", "1", true),
            ("blocked", "", "true", true),
            ("note", "fine", "declined", true),
            ("reply", "ok", "nope", true),
            ("upstream", "200", "460", true),
            ("sync", "true", "true", false),
            ("denied", "false", "false", false),
            ("retries", "0", "1", false),
            ("host", "east", "west", false),
        ])
    {
        println!("{name}: {usual}, {other}");
        let rows = format!("saga,step,{name}\ns,a,{usual}\ns,b,{other}\ns,c,{usual}\n");
        let saga = check_saga("rows.csv", &rows, "export = 'complete'");
        saga.exits(if is_questioned { 2 } else { 0 }).says(name);
        let rows = format!(
            "client,op,key,value,start,end,{name}\n1,write,k,1,1,2,{usual}\n\
             1,write,k,2,3,4,{other}\n1,read,k,2,5,6,{usual}\n"
        );
        write(dir.path().join("h.csv"), rows).unwrap();
        let history = danso(dir.path(), &["check", "h.csv", "--model", "register"]);
        history.exits(if is_questioned { 254 } else { 0 }).says(name);
    }
}

#[test]
fn a_flag_is_questioned_beside_a_status_until_it_is_declared() {
    let rows =
        "saga,step,status,denied\ns,a,ok,false\ns,b,ok,true\ns,c,ok,false\ns,committed,ok,\n";
    check_saga("rows.csv", rows, "effect.done.status = 'ok'").says("; set `refused = { denied");
    for (effect, code) in [
        ("done = { status = 'ok' }", 2),
        ("done = { status = 'ok' }, ignore = ['denied']", 0),
        ("refused = { denied = true }", 1),
        ("done = { status = 'ok' }, refused = { denied = true }", 1),
    ] {
        check_saga("rows.csv", rows, &format!("export = 'complete'\neffect = {{ {effect} }}"))
            .exits(code);
    }
}

#[test]
fn a_step_that_timed_out_needs_its_compensation() {
    let timed_out = "b timed out and may have taken effect";
    for (failure, doubt) in [
        ("TIMED_OUT,", timed_out),
        ("504,", timed_out),
        ("460,", timed_out),
        ("FAILED,context deadline exceeded", timed_out),
        ("FAILED,no rooms", "--waive \"failed-attempts: b\""),
    ] {
        for (undo, code, words) in [("", 2, doubt), ("s,unb,ok,\n", 0, "waived: saga-order")] {
            let rows = format!(
                "saga,step,status,why\ns,a,ok,\ns,b,{failure}\n{undo}s,una,ok,\ns,aborted,ok,\n"
            );
            let keys = "export = 'complete'\nrows = 'requests'\neffect.done.status = 'ok'";
            check_saga("rows.csv", &rows, keys).exits(code).says(words);
        }
    }
}

/// Zipkin spans of one trace, each with its name, its parent, its start in seconds and its HTTP status.
fn trace(spans: &[(&str, Option<u32>, u64, Option<&str>)]) -> String {
    let spans = (1..).zip(spans).map(|(id, (name, parent, second, status)): (u32, _)| {
        json!({
            "traceId": "ab", "id": format!("{id:016}"), "parentId": parent.map(|it| format!("{it:016}")),
            "name": name, "timestamp": (1_700_000_000 + second) * 1_000_000 + 7, "duration": 500_000,
            "tags": status.map_or(json!({}), |it| json!({ "http.status_code": it })),
        })
    });
    json!(spans.collect::<Vec<_>>()).to_string()
}

#[test]
fn only_a_status_that_proves_a_refusal_loses_a_step() {
    for (status, code) in [("409", 1), ("460", 2), ("499", 2), ("201", 0)] {
        let spans = [("a", None, 1, None), ("b", None, 2, Some(status)), ("c", None, 3, None)];
        check_saga("t.json", &trace(&spans), "export = 'complete'").exits(code);
    }
}

#[test]
fn a_span_that_may_be_cut_is_not_a_failed_attempt() {
    let nested = [("a", None, 2, None), ("a", Some(1), 2, None)];
    let spans = trace(
        &[&nested[..], &[("a", None, 1, None), ("b", None, 3, None), ("c", None, 4, None)]]
            .concat(),
    );
    check_saga("t.json", &spans, "").exits(2).says("may lack the inner span with the result of a");
    check_saga("t.json", &spans, "export = 'complete'").exits(1).says("double-effect");
}

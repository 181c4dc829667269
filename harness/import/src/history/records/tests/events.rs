//! The same operations, as events and as records, are the same history.

use std::fmt::Write;

use danso_vocab::codec::json;
use danso_vocab::{History, Status, Value};
use proptest::prelude::*;

use super::*;
use crate::history::read_merged;
use crate::strategies::values;

#[derive(Clone, Debug)]
struct RecordBody {
    client: u8,
    f: &'static str,
    key: Option<u8>,
    arg: Value,
    ret: Value,
    start: u64,
    end: u64,
    status: Status,
}

/// Operations of sequential clients.
fn bodies() -> impl Strategy<Value = Vec<RecordBody>> {
    let f = proptest::sample::select(vec!["add", "write", "cas", "transfer"]);
    let status = proptest::sample::select(vec![
        Status::Ok,
        Status::Ok,
        Status::Ok,
        Status::Fail,
        Status::Info,
    ]);
    let step =
        (0u8..4, f, proptest::option::of(0u8..3), values(), values(), 0u64..6, 1u64..9, status);
    (proptest::collection::vec(step, 1..16), any::<bool>()).prop_map(|(steps, keyed)| {
        let mut free = [1u64; 4];
        let mut bodies = Vec::new();
        let mut gone = [false; 4];
        for (client, f, key, arg, ret, wait, takes, status) in steps {
            let at = usize::from(client);
            if gone[at] {
                continue;
            }
            gone[at] = status == Status::Info;
            let start = free[at] + wait;
            let end = start + takes;
            free[at] = end + 1;
            let key = keyed.then(|| key.unwrap_or(0));
            // Only what took effect has a result.
            let ret = if status == Status::Ok { ret } else { Value::Nil };
            bodies.push(RecordBody { client, f, key, arg, ret, start, end, status });
        }
        bodies
    })
}

fn status(body: &RecordBody) -> &'static str {
    match body.status {
        Status::Ok => "ok",
        Status::Fail => "fail",
        Status::Info => "info",
    }
}

/// Events in order of time; among equal times in any order that is a history.
fn events(bodies: &[RecordBody]) -> String {
    let mut events = Vec::new();
    for (at, body) in bodies.iter().enumerate() {
        let key = body.key.map_or(String::new(), |key| format!(",\"key\":{key}"));
        let line = |kind: &str, time: u64, value: &Value| {
            let value = json::to_string(value);
            format!(
                "{{\"process\":{},\"type\":\"{kind}\",\"f\":\"{}\"{key},\"value\":{value},\"time\":{time}}}",
                body.client, body.f
            )
        };
        events.push((body.start, 1, at, line("invoke", body.start, &body.arg)));
        // Without an outcome there is no result, and a value would be that of the whole operation.
        let ret = if body.status == Status::Ok { &body.ret } else { &Value::Nil };
        let mut end = line(status(body), body.end, ret);
        if body.status != Status::Ok {
            end.insert_str(end.len() - 1, &format!(",\"error\":\"{}\"", status(body)));
        }
        events.push((body.end, 0, at, end));
    }
    events.sort();
    events.into_iter().map(|(.., line)| line + "\n").collect()
}

/// One JSON object for each.
fn objects(bodies: &[RecordBody]) -> Vec<String> {
    let object = |body: &RecordBody| {
        let key = body.key.map_or(String::new(), |key| format!(",\"key\":{key}"));
        format!(
            "{{\"process\":{},\"f\":\"{}\"{key},\"value\":{},\"result\":{},\"status\":\"{}\",\"start\":{},\"end\":{}}}",
            body.client,
            body.f,
            json::to_string(&body.arg),
            json::to_string(&body.ret),
            status(body),
            body.start,
            body.end
        )
    };
    bodies.iter().map(object).collect()
}

fn table(bodies: &[RecordBody], delimiter: char) -> String {
    let mut out = ["process", "f", "key", "value", "result", "status", "start", "end\r\n"]
        .join(&delimiter.to_string());
    for body in bodies {
        let quoted = |value: &Value| format!("\"{}\"", json::to_string(value).replace('"', "\"\""));
        let key = body.key.map_or(String::new(), |key| key.to_string());
        let cells = [
            body.client.to_string(),
            body.f.to_owned(),
            key,
            quoted(&body.arg),
            quoted(&body.ret),
            status(body).to_owned(),
            body.start.to_string(),
            body.end.to_string(),
        ];
        writeln!(out, "{}\r", cells.join(&delimiter.to_string())).unwrap();
    }
    out
}

/// Everything that checkers see, except the names of operations.
fn seen(text: &str) -> Vec<String> {
    let loaded = with(text, &options()).unwrap_or_else(|error| panic!("{error}\n{text}"));
    shape(&loaded.history)
}

fn options() -> ReadOptions {
    ReadOptions { independent: Some(false), ..ReadOptions::default() }
}

fn shape(history: &History) -> Vec<String> {
    // Ranks among equal times may differ, but not what had ended before what began.
    let mut ops: Vec<String> = history
        .ops()
        .map(|op| {
            let before = history.ops().filter(|other| other.res_rank() < op.inv_rank()).count();
            let text = op.to_string();
            let (_, text) = text.split_once(' ').unwrap_or_default();
            format!("{text} {:?} {:?} after {before}", op.inv_time(), op.res_time())
        })
        .collect();
    ops.sort();
    ops
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn events_and_records_give_the_same_history(bodies in bodies()) {
        let wanted = seen(&events(&bodies));
        let objects = objects(&bodies);
        for text in [
            objects.join("\n"),
            format!("[{}]", objects.join(", ")),
            objects.concat().replace("\"process\"", "\n \"Client ID\""),
            table(&bodies, ','),
            table(&bodies, ';'),
            table(&bodies, '\t'),
        ] {
            prop_assert_eq!(&seen(&text), &wanted, "{}", text);
        }
        // One file per client, some of events and some of records.
        let merged: Vec<String> = (0..4)
            .map(|client| {
                let own: Vec<RecordBody> = bodies.iter().filter(|d| d.client == client).cloned().collect();
                match client % 3 {
                    _ if own.is_empty() => String::new(),
                    0 => events(&own),
                    1 => super::events::objects(&own).join("\n"),
                    _ => table(&own, ';'),
                }
            })
            .collect();
        let inputs = merged.iter().map(|text| text.as_bytes());
        let loaded = read_merged(inputs, &options()).unwrap();
        prop_assert_eq!(&shape(&loaded.history), &wanted, "{:?}", merged);
        let mut reversed = objects;
        reversed.reverse();
        prop_assert_eq!(&seen(&reversed.join("\n")), &wanted);
    }
}

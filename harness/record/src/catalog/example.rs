//! [`Example`]: turns the notation of the page of anomalies into input for `danso check`.

use serde::Serialize;
use serde_json::{Value, json};

/// The words that are keys, not arguments.
const KEYS: [&str; 3] = ["x", "y", "z"];

/// The example of an anomaly.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Example {
    /// Its operations in the notation of the page; without a command, a description in Markdown.
    pub lines: Vec<&'static str>,
    /// The shell command that checks these operations.
    pub command: Option<String>,
}

impl Example {
    /// Reads a cell of the page. Options in its first line are added to those of the section, or
    /// replace them if they select a model.
    pub(super) fn parse(cell: &'static str, default_options: &str) -> Example {
        if !cell.starts_with('`') {
            return Example { lines: vec![cell], command: None };
        }
        let mut lines = cell.split("<br>").map(|line| line.trim_matches('`')).peekable();
        let options = match lines.next_if(|line| line.starts_with("--")) {
            Some(own) if own.starts_with("--model") => own.to_owned(),
            Some(own) => format!("{default_options} {own}"),
            None => default_options.to_owned(),
        };
        let lines: Vec<_> = lines.collect();
        let input = if options.starts_with("--saga") { effects(&lines) } else { events(&lines) };
        // Unlike a here-document, this also works if it is copied with indentation.
        let command = format!("echo '\n{}\n' | danso check - {options}", input.join("\n"));
        Example { lines, command: Some(command) }
    }
}

/// The rows of one saga, as JSON.
fn effects(lines: &[&str]) -> Vec<String> {
    let row = |(at, line): (u32, &&str)| match values(line).as_slice() {
        [step, amount] => format!(r#"{{"saga":"s1","at":{at},"step":{step},"amount":{amount}}}"#),
        _ => format!(r#"{{"saga":"s1","at":{at},"step":"{line}"}}"#),
    };
    (1..).zip(lines).map(row).collect()
}

#[derive(Clone, Serialize)]
struct Event<'a> {
    time: usize,
    process: Value,
    r#type: &'a str,
    f: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<&'a str>,
    value: Value,
    #[serde(skip_serializing_if = "Option::is_none")]
    node: Option<&'a str>,
}

/// The events of a history, as JSON.
fn events(lines: &[&str]) -> Vec<String> {
    let (mut events, mut open, mut last) = (Vec::new(), Vec::new(), Vec::new());
    for line in lines {
        if !line.starts_with('&') {
            events.append(&mut open);
        }
        let (invocation, completion) = operation(line.trim_matches(['&', '…', ' ']));
        events.push(invocation);
        if line.ends_with('…') { &mut last } else { &mut open }.push(completion);
    }
    let events = (1..).zip(events.into_iter().chain(open).chain(last));
    let to_json = |event| serde_json::to_string(&event).expect("all keys of an event are strings");
    events.map(|(time, event)| to_json(Event { time, ..event })).collect()
}

/// The invocation and the completion of `p1@n2 f key argument → result`.
fn operation(line: &str) -> (Event<'_>, Event<'_>) {
    let (call, result) = split(line, " → ");
    let (client, call) = split(call, " ");
    let (process, node) = split(client, "@");
    let (f, argument) = split(call, " ");
    let (key, argument) = match split(argument, " ") {
        (key, rest) if KEYS.contains(&key) => (Some(key), rest),
        _ => (None, argument),
    };
    let (requested, completed): (Value, Value) = if f == "txn" {
        let steps = argument.split(", ").map(values);
        (steps.clone().map(without_result).collect(), steps.collect())
    } else {
        (value(argument), value(argument))
    };
    let (outcome, returned) = match result {
        "fail" | "info" => (result, requested.clone()),
        "" => ("ok", completed),
        _ => ("ok", value(result)),
    };
    let process = value(process.trim_start_matches('p'));
    let node = Some(node).filter(|node| !node.is_empty());
    let invocation = Event { time: 0, process, r#type: "invoke", f, key, value: requested, node };
    (invocation.clone(), Event { r#type: outcome, value: returned, ..invocation })
}

/// A micro-operation as it is invoked.
fn without_result(step: Vec<Value>) -> Value {
    match step.as_slice() {
        [f, key, _] if f == "r" || f == "rp" => json!([f, key, null]),
        [f, key, record] if f == "send" => json!([f, key, record[1]]),
        [f, _] if f == "poll" => json!([f]),
        _ => step.into(),
    }
}

fn split<'a>(text: &'a str, separator: &str) -> (&'a str, &'a str) {
    text.split_once(separator).unwrap_or((text, ""))
}

fn value(text: &str) -> Value {
    values(text).pop().unwrap_or_default()
}

/// Values as danso prints them: `nil [1 2] {a: b}`.
fn values(mut text: &str) -> Vec<Value> {
    take_items(&mut text)
}

/// Consumes values up to a closing bracket or the end of the text.
fn take_items(text: &mut &str) -> Vec<Value> {
    let mut items = Vec::new();
    while !text.is_empty() {
        let end = text.find(|c| "[]{} ,:".contains(c)).unwrap_or(text.len());
        let (token, rest) = text.split_at(end.max(1));
        *text = rest;
        items.push(match token {
            " " | "," | ":" => continue,
            "]" | "}" => break,
            "[" => take_items(text).into(),
            "{" => {
                let mut inner = take_items(text).into_iter();
                let field = || Some((inner.next()?.as_str()?.to_owned(), inner.next()?));
                std::iter::from_fn(field).collect()
            }
            "nil" => Value::Null,
            word => word.parse().unwrap_or_else(|_| word.into()),
        });
    }
    items
}

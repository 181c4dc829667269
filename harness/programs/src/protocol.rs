//! The lines that a model's program sends, as `docs/reference/model-protocol.md` describes them.
//!
//! In results, `2.0` equals `2`, and a `Decimal` also matches its number as text.

use std::collections::BTreeMap;

use danso_vocab::{Value, codec};

/// The key of the map that stands for a number that is not a 64-bit integer. A [`Value`] has such
/// numbers as text, but a program must get back the state that it sent.
const NUMBER: &str = "\0number";

/// The key of the map that stands for a `Decimal` of Python.
const DECIMAL: &str = "\0decimal";

/// The key of the map that stands for a dict of Python with the entry `...: ...`.
const PARTIAL: &str = "\0partial";

/// A line from the program.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Line {
    Greeting(Greeting),
    /// The possible outcomes of a step, and the values that a placeholder was compared with.
    Outcomes(Vec<Outcome>, Vec<Value>),
    /// For each step that was sent, the next states as JSON, or an error.
    Next(Vec<Result<Vec<String>, String>>),
    /// The operation needs the result that the server chose.
    NeedsResult {
        placeholders: bool,
    },
    /// A state as text.
    Shown(String),
    Error(String),
    /// From danso's Python driver only: the numbers and the new results that answer a batch.
    Batch(Vec<u32>, Vec<Expected>),
    /// From the driver only: the progress on a key with unknown results.
    Solver(Value),
    /// From the driver only: it has discarded its states.
    Restart,
}

/// The result of an operation that has happened, but whose result is not compared. `machine.py` has it too.
pub(super) const UNCOMPARED: &str = "danso:uncompared";

/// What danso's Python driver says about the methods of a class.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Driver {
    /// Those with a parameter `result`.
    pub(super) chosen: Vec<String>,
    /// Those without that parameter that return nothing.
    pub(super) void: Vec<String>,
    /// Those that spread a list although their first parameter could take it, with that parameter.
    pub(super) ambiguous: Vec<(String, String)>,
}

/// What a program may say about itself in its first line.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Greeting {
    pub(super) name: String,
    pub(super) operations: Option<Vec<String>>,
    /// The operations that never change a state.
    pub(super) reads: Vec<String>,
    /// Whether it answers a question that has only a state with that state as text.
    pub(super) describes: bool,
    /// The initial state as JSON, if its steps take their results.
    pub(super) init: Option<String>,
    pub(super) driver: Option<Driver>,
}

/// One way in which a step may end.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Outcome {
    pub(super) result: Expected,
    /// The next state as JSON; `None` if it does not change.
    pub(super) state: Option<String>,
    pub(super) shown: Option<String>,
}

/// The results that an outcome allows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Expected {
    /// Exactly this scalar.
    Exactly(Value),
    /// The number that this text means, as a number or as any text.
    Decimal(String),
    Any,
    /// The model says nothing about the result.
    Void,
    List(Vec<Expected>),
    /// A list of these elements in any order.
    Unordered(Vec<Expected>),
    Map(BTreeMap<String, Expected>),
    /// A map with at least these entries.
    Partial(BTreeMap<String, Expected>),
}

impl Expected {
    /// Sorts the lists of `seen` whose order does not count.
    pub(super) fn sort(&self, seen: &mut Value) {
        match (self, seen) {
            (Expected::Unordered(_), Value::List(items)) => items.sort(),
            (Expected::List(own), Value::List(items)) => {
                own.iter().zip(items).for_each(|(own, item)| own.sort(item));
            }
            (Expected::Map(own) | Expected::Partial(own), Value::Map(entries)) => {
                for (key, entry) in entries {
                    own.get(key).into_iter().for_each(|own| own.sort(entry));
                }
            }
            _ => {}
        }
    }

    fn new(value: Value) -> Expected {
        let all = |items: Vec<Value>| items.into_iter().map(Expected::new).collect();
        let fields = |entries: BTreeMap<String, Value>| {
            entries.into_iter().map(|(k, v)| (k, Expected::new(v))).collect()
        };
        let map = |entries| Expected::Map(fields(entries));
        match value {
            Value::List(items) => Expected::List(all(items)),
            Value::Map(entries) if entries.len() != 1 => map(entries),
            Value::Map(mut entries) => match entries.pop_first().unwrap_or_default() {
                (key, text @ Value::Str(_)) if key == NUMBER => Expected::Exactly(text),
                (key, Value::Str(text)) if key == DECIMAL => Expected::Decimal(text),
                (key, Value::Bool(true)) if key == "$any" => Expected::Any,
                (key, Value::Bool(true)) if key == "$void" => Expected::Void,
                (key, Value::List(items)) if key == "$unordered" => Expected::Unordered(all(items)),
                (key, Value::Map(entries)) if key == "$literal" => map(entries),
                (key, Value::Map(entries)) if key == PARTIAL => Expected::Partial(fields(entries)),
                entry => map(BTreeMap::from([entry])),
            },
            scalar => Expected::Exactly(scalar),
        }
    }

    /// Whether it allows this result.
    pub(super) fn allows(&self, seen: &Value) -> bool {
        match (self, seen) {
            (Expected::Any, _) | (Expected::Void, Value::Nil) => true,
            (_, Value::Str(seen)) if seen == UNCOMPARED => true,
            (Expected::Exactly(value), _) => value == seen,
            (Expected::Decimal(text), Value::Int(_)) => {
                codec::json::number(text).as_ref() == Some(seen)
            }
            (Expected::Decimal(text), Value::Str(seen)) => {
                let number = codec::json::number(text);
                text == seen || number.is_some() && number == codec::json::number(seen)
            }
            (Expected::List(items), Value::List(seen)) => {
                items.len() == seen.len() && items.iter().zip(seen).all(|(a, b)| a.allows(b))
            }
            (Expected::Unordered(items), Value::List(seen)) => is_permutation(items, seen),
            (Expected::Map(entries) | Expected::Partial(entries), Value::Map(seen)) => {
                let allows = |(key, entry): (&String, &Expected)| {
                    seen.get(key).is_some_and(|seen| entry.allows(seen))
                };
                (entries.len() == seen.len() || matches!(self, Expected::Partial(_)))
                    && entries.iter().all(allows)
            }
            _ => false,
        }
    }

    /// One of the results that it allows, with `any` wherever all values are allowed. If that is text,
    /// it is also the name of the fields that are ignored.
    pub(super) fn example(&self, any: &Value) -> Value {
        match self {
            Expected::Exactly(value) => value.clone(),
            Expected::Decimal(text) => {
                text.parse().map_or_else(|_| text.as_str().into(), Value::Int)
            }
            Expected::Any => any.clone(),
            Expected::Void => Value::Nil,
            Expected::List(items) | Expected::Unordered(items) => {
                Value::List(items.iter().map(|item| item.example(any)).collect())
            }
            Expected::Map(entries) | Expected::Partial(entries) => {
                let others = any.str().filter(|_| matches!(self, Expected::Partial(_)));
                let others = others.map(|name| (name.to_owned(), any.clone()));
                let named = entries.iter().map(|(k, v)| (k.clone(), v.example(any)));
                Value::Map(others.into_iter().chain(named).collect())
            }
        }
    }

    /// Whether the results that it allows differ at most in the order of their lists.
    pub(super) fn is_definite(&self) -> bool {
        match self {
            Expected::List(items) | Expected::Unordered(items) => {
                items.iter().all(Expected::is_definite)
            }
            Expected::Map(entries) => entries.values().all(Expected::is_definite),
            other => other.is_exact(),
        }
    }

    /// Whether it allows exactly one result.
    fn is_exact(&self) -> bool {
        match self {
            Expected::Exactly(_) | Expected::Void => true,
            Expected::Any
            | Expected::Decimal(_)
            | Expected::Unordered(_)
            | Expected::Partial(_) => false,
            Expected::List(items) => items.iter().all(Expected::is_exact),
            Expected::Map(entries) => entries.values().all(Expected::is_exact),
        }
    }
}

/// Whether each of `items` can be given an element of its own that it allows. Exact items are
/// sorted; others need a bipartite matching (Kuhn's algorithm, O(*n*³)).
fn is_permutation(items: &[Expected], seen: &[Value]) -> bool {
    fn assign(
        item: usize,
        (items, seen): (&[Expected], &[Value]),
        owners: &mut [Option<usize>],
        tried: &mut [bool],
    ) -> bool {
        // Without this, many items that allow the same elements would displace each other.
        let is_free = |at: &usize| owners[*at].is_none() && items[item].allows(&seen[*at]);
        if let Some(at) = (0..seen.len()).find(is_free) {
            owners[at] = Some(item);
            return true;
        }
        (0..seen.len()).any(|at| {
            let is_found = items[item].allows(&seen[at])
                && !std::mem::replace(&mut tried[at], true)
                && owners[at].is_none_or(|owner| assign(owner, (items, seen), owners, tried));
            if is_found {
                owners[at] = Some(item);
            }
            is_found
        })
    }

    if items.len() != seen.len() {
        return false;
    }
    if items.iter().all(Expected::is_exact) {
        let mut items: Vec<Value> = items.iter().map(|item| item.example(&Value::Nil)).collect();
        let mut seen: Vec<&Value> = seen.iter().collect();
        items.sort_unstable();
        seen.sort_unstable();
        return items.iter().eq(seen);
    }
    let mut owners = vec![None; seen.len()];
    (0..items.len())
        .all(|item| assign(item, (items, seen), &mut owners, &mut vec![false; seen.len()]))
}

/// Reads a line.
///
/// # Errors
/// What is wrong with it.
pub(super) fn parse(line: &[u8]) -> Result<Line, String> {
    if let Some(batch) = line.strip_prefix(b"\0").and_then(batch) {
        return Ok(batch);
    }
    let number = |text| Value::from_entries([(NUMBER, Value::Str(text))]);
    let value = codec::json::from_slice_with(line, number)
        .map_err(|_| "it is not JSON; write other output to standard error")?;
    let mut fields = match value {
        Value::List(listed) => return outcomes(listed, Vec::new()),
        Value::Map(fields) => fields,
        _ => BTreeMap::new(),
    };
    let mut take = |name: &str| fields.remove(name);
    if let Some(error) = take("error") {
        return Ok(Line::Error(text(error)));
    }
    if let Some(Value::List(listed)) = take("outcomes") {
        return outcomes(listed, take("compared").and_then(list).unwrap_or_default());
    }
    if let Some(steps) = take("next").and_then(list) {
        return steps.into_iter().map(next_states).collect::<Result<_, _>>().map(Line::Next);
    }
    if take("need").is_some_and(|need| need.str() == Some("result")) {
        return Ok(Line::NeedsResult { placeholders: take("placeholders") == Some(true.into()) });
    }
    if let Some(name) = take("model") {
        let operations = take("operations").and_then(list);
        let operations = operations.map(|names| names.into_iter().map(text).collect());
        let reads = take("reads").and_then(list).into_iter().flatten().map(text).collect();
        let describes = take("describes") == Some(true.into());
        let driver = take("danso-driver").as_ref().and_then(driver);
        return Ok(Line::Greeting(Greeting {
            name: text(name),
            operations,
            reads,
            describes,
            init: take("init").as_ref().map(json),
            driver,
        }));
    }
    if let Some(answer) = take("danso-solver") {
        return Ok(Line::Solver(Expected::new(answer).example(&Value::Nil)));
    }
    if take("danso-restart").is_some() {
        return Ok(Line::Restart);
    }
    match take("shown") {
        Some(shown) if fields.is_empty() => Ok(Line::Shown(text(shown))),
        _ => Err(r#"write a list of outcomes, as in [{"result": "held", "state": 1}]"#.to_owned()),
    }
}

fn next_states(step: Value) -> Result<Result<Vec<String>, String>, String> {
    match (step.list(), step.get("error")) {
        (Some(states), _) => Ok(Ok(states.iter().map(json).collect())),
        (_, Some(error)) => Ok(Err(text(error.clone()))),
        _ => Err("`next` must have a list of states for each step".to_owned()),
    }
}

fn driver(fields: &Value) -> Option<Driver> {
    let ambiguous = fields.get("ambiguous")?.map()?.clone().into_iter();
    Some(Driver {
        chosen: fields.get("chosen")?.list()?.iter().cloned().map(text).collect(),
        void: fields
            .get("void")
            .and_then(Value::list)
            .unwrap_or_default()
            .iter()
            .cloned()
            .map(text)
            .collect(),
        ambiguous: ambiguous.map(|(method, first)| (method, text(first))).collect(),
    })
}

fn batch(line: &[u8]) -> Option<Line> {
    let (numbers, results) = std::str::from_utf8(line).ok()?.split_once('\0')?;
    let numbers: Option<_> = numbers.split(' ').map(|number| number.parse().ok()).collect();
    let (numbers, Line::Outcomes(results, _)) = (numbers?, parse(results.as_bytes()).ok()?) else {
        return None;
    };
    Some(Line::Batch(numbers, results.into_iter().map(|outcome| outcome.result).collect()))
}

fn outcomes(listed: Vec<Value>, compared: Vec<Value>) -> Result<Line, String> {
    let outcome = |value: Value| {
        let Value::Map(mut fields) = value else {
            return Err("an outcome must be an object".into());
        };
        let result =
            fields.remove("result").ok_or("an outcome needs a `result`, which may be null")?;
        let state = fields.remove("state").as_ref().map(json);
        let shown = fields.remove("shown").map(text);
        match fields.keys().next() {
            // A misspelled `state` would mean that nothing changes.
            Some(other) => {
                Err(format!("an outcome has `result`, `state` and `shown`, not `{other}`"))
            }
            None => Ok(Outcome { result: Expected::new(result), state, shown }),
        }
    };
    let compared = compared.into_iter().map(|value| Expected::new(value).example(&Value::Nil));
    Ok(Line::Outcomes(
        listed.into_iter().map(outcome).collect::<Result<_, _>>()?,
        compared.collect(),
    ))
}

fn list(value: Value) -> Option<Vec<Value>> {
    if let Value::List(items) = value { Some(items) } else { None }
}

fn text(value: Value) -> String {
    if let Value::Str(text) = value { text } else { value.to_string() }
}

/// An argument or a result as JSON. A history has `9.99` and `"9.99"` as the same text, and
/// `is_number` says which is meant.
pub(super) fn argument(value: &Value, is_number: &dyn Fn(&str) -> bool) -> String {
    fn with_numbers(value: &Value, is_number: &dyn Fn(&str) -> bool) -> Value {
        let inner = |value| with_numbers(value, is_number);
        match value {
            Value::Str(text) if is_number(text) => Value::from_entries([(NUMBER, value.clone())]),
            Value::List(items) => Value::List(items.iter().map(inner).collect()),
            Value::Map(entries) => {
                Value::Map(entries.iter().map(|(k, v)| (k.clone(), inner(v))).collect())
            }
            other => other.clone(),
        }
    }

    json(&with_numbers(value, is_number))
}

fn json(value: &Value) -> String {
    let mut json = String::new();
    write(value, &mut json);
    json
}

/// Writes JSON in one form for equal values.
fn write(value: &Value, out: &mut String) {
    match (value, value.get(NUMBER)) {
        (_, Some(Value::Str(number))) if codec::json::number(number).is_some() => {
            out.push_str(number)
        }
        (Value::List(items), _) => {
            out.push('[');
            for (at, item) in items.iter().enumerate() {
                out.push_str(if at > 0 { "," } else { "" });
                write(item, out);
            }
            out.push(']');
        }
        (Value::Map(entries), _) => {
            out.push('{');
            for (at, (key, entry)) in entries.iter().enumerate() {
                out.push_str(if at > 0 { "," } else { "" });
                write(&key.as_str().into(), out);
                out.push(':');
                write(entry, out);
            }
            out.push('}');
        }
        (scalar, _) => out.push_str(&codec::json::to_string(scalar)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn outcome(fields: &str) -> Outcome {
        match parse(format!("[{{{fields}}}]").as_bytes()) {
            Ok(Line::Outcomes(mut outcomes, _)) => outcomes.remove(0),
            other => panic!("{fields}: {other:?}"),
        }
    }

    #[test]
    fn results_are_compared_as_json() {
        for (expected, seen, allowed) in [
            ("1", "true", false),
            ("1", "\"1\"", false),
            ("2.0", "2", true),
            ("9.990", "9.99", true),
            ("null", "[]", false),
            ("[1, 2]", "[2, 1]", false),
            (r#"{"a": 1}"#, r#"{"a": 1, "b": 2}"#, false),
            (r#"{"a": 1, "at": {"$any": true}}"#, r#"{"a": 1, "at": 5}"#, true),
            (r#"{"a": 1, "at": {"$any": true}}"#, r#"{"a": 1, "to": 5}"#, false),
            (r#"{"$literal": {"$any": true}}"#, "1", false),
            (r#"{"$literal": {"$any": true}}"#, r#"{"$any": true}"#, true),
            (r#"{"$unordered": [1, 2]}"#, "[2, 1]", true),
            (r#"{"$unordered": [1, 2]}"#, "[2, 2]", false),
            (r#"{"$unordered": [1, 2]}"#, "[2, 1, 1]", false),
            (r#"{"$unordered": [{"$any": true}, 1]}"#, "[1, 2]", true),
            (r#"{"$unordered": [{"$any": true}, 1]}"#, "[2, 2]", false),
        ] {
            let result = outcome(&format!("\"result\": {expected}")).result;
            let value = codec::json::from_str(seen).unwrap();
            assert_eq!(result.allows(&value), allowed, "{expected} and {seen}");
        }
    }

    #[test]
    fn a_state_keeps_its_numbers_and_has_one_form() {
        let state =
            outcome(r#""result": 0, "state": {"b": [1.50, "1.5"], "a": 18446744073709551616}"#);
        assert_eq!(state.state.unwrap(), r#"{"a":18446744073709551616,"b":[1.5,"1.5"]}"#);
    }

    #[test]
    fn fractions_are_sent_as_numbers_unless_digits_would_change() {
        let value = codec::json::from_str(
            r#"[{"1.5": 9.990}, "1.10", "1.2.3", "7", 0.12345678901234567890123]"#,
        );
        let sent = r#"[{"1.5":9.99},"1.10","1.2.3","7","0.12345678901234567890123"]"#;
        assert_eq!(argument(&value.unwrap(), &codec::spelling::is_usually_number), sent);
    }

    #[test]
    fn wrong_lines_are_named() {
        for (line, want) in [
            ("hello", "it is not JSON"),
            (r#"{"result": 1, "state": 1, "shown": "x"}"#, "write a list of outcomes"),
            ("[1]", "must be an object"),
            (r#"[{"state": 1}]"#, "needs a `result`"),
            (r#"[{"result": 1, "next": 1}]"#, "not `next`"),
        ] {
            assert!(parse(line.as_bytes()).unwrap_err().contains(want), "{line}");
        }
    }
}

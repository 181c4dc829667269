//! Short texts for operations, for bars and tables.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use danso_record::{Anomaly, inert};
use danso_vocab::{Op, Status, Value};

/// The longest label of a bar, in characters.
const MAX_LABEL_CHARS: usize = 30;

/// The usual short notation on a bar: `w 3`, `r → 2`, `cas 1→2`.
pub(crate) fn bar(op: Op<'_>) -> String {
    let mut out = match op.f() {
        "txn" => transaction(op),
        f => single(f, op),
    };
    out = inert::brief(out, MAX_LABEL_CHARS);
    match op.status() {
        Status::Ok => {}
        Status::Fail => out.push_str(" ✗"),
        Status::Info => out.push_str(" ?"),
    }
    out
}

fn single(f: &str, op: Op<'_>) -> String {
    let mut out = match f {
        "read" => "r".to_owned(),
        "write" => "w".to_owned(),
        "enqueue" => "enq".to_owned(),
        "dequeue" => "deq".to_owned(),
        f => inert::brief(f, MAX_LABEL_CHARS),
    };
    let arg = op.arg();
    match (&*arg, arg.pair()) {
        (Value::Nil, _) => {}
        (_, Some((old, new))) if f == "cas" => {
            let _ = write!(out, " {}→{}", short(old), short(new));
        }
        (arg, _) => {
            let _ = write!(out, " {}", short(arg));
        }
    }
    if let Some(ret) = op.ret()
        && (!ret.is_nil() || op.arg().is_nil())
    {
        let _ = write!(out, " → {}", short(&ret));
    }
    out
}

/// Micro-operations `[f key value]`: `r x→[1 2] · append y 3`.
fn transaction(op: Op<'_>) -> String {
    let micro_ops = op.ret().unwrap_or_else(|| op.arg());
    let Some(steps) = micro_ops.list() else { return single("txn", op) };
    let mut out = String::new();
    for step in steps {
        let Some([f, key, value]) = step.list() else { return single("txn", op) };
        if !out.is_empty() {
            out.push_str(" · ");
        }
        let between = if f.str() == Some("r") { "→" } else { " " };
        let _ = write!(out, "{} {}{between}{}", short(f), short(key), short(value));
        if out.len() > 4 * MAX_LABEL_CHARS {
            break;
        }
    }
    out
}

/// The fields that identify a record; the first that exists is used: the saga, message, or service.
const IDENTIFYING_FIELDS: &[&str] = &["saga", "value", "values", "outcome", "service"];

/// A value on a bar, where there is no room for quotes around numbers, for long lists, or for a
/// complete record.
fn short(value: &Value) -> String {
    let named =
        value.map().and_then(|map| IDENTIFYING_FIELDS.iter().find_map(|name| map.get(*name)));
    match (value, named) {
        (_, Some(name)) => short(name),
        (Value::Str(text), None) => inert::brief(text, MAX_LABEL_CHARS),
        (Value::List(items), None) if items.iter().any(|item| item.map().is_some()) => {
            let mut out = "[".to_owned();
            for (i, item) in items.iter().enumerate() {
                let _ = write!(out, "{}{}", if i > 0 { " " } else { "" }, short(item));
                if out.len() > 4 * MAX_LABEL_CHARS {
                    break;
                }
            }
            inert::brief(out + "]", MAX_LABEL_CHARS)
        }
        (value, None) => inert::brief(value, MAX_LABEL_CHARS),
    }
}

/// The legend for an anomaly's operations: the first one is the anomaly, the others are evidence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Roles {
    pub(crate) anomaly: &'static str,
    /// The maximum number of other operations that are shown as context.
    pub(crate) context: usize,
}

impl Roles {
    /// Checkers that search for an order name the operation that fits into none first; other
    /// checkers name first the operation that the anomaly concerns.
    pub(crate) fn new(checker: &str) -> Roles {
        match checker {
            "linearizable" | "sequential" => {
                Roles { anomaly: "anomaly: cannot be ordered", context: usize::MAX }
            }
            _ => Roles { anomaly: "anomaly", context: 8 },
        }
    }
}

/// The maximum length of a value in a table, in characters.
const MAX_CELL_CHARS: usize = 100;

/// A value in a table.
pub(crate) fn value(value: &Value) -> String {
    inert::clip(value, MAX_CELL_CHARS)
}

/// A value in the table of an anomaly. Of a long one, only the entries with the anomaly's key or,
/// if there are none, with values that its description names.
pub(crate) fn relevant(whole: &Value, anomaly: &Anomaly) -> String {
    if !is_long(whole) {
        return value(whole);
    }
    let marks = |c: char| ".,:;()[]{}\"".contains(c);
    let words: BTreeSet<&str> =
        anomaly.because.split_whitespace().map(|word| word.trim_matches(marks)).collect();
    let is_key = |leaf: &Value| anomaly.key.as_ref() == Some(leaf);
    let is_named = |leaf: &Value| match leaf {
        Value::Str(text) => words.contains(text.as_str()),
        Value::Int(number) => words.contains(number.to_string().as_str()),
        _ => false,
    };
    let mut found = Vec::new();
    entries(whole, &is_key, &mut found);
    if found.is_empty() {
        entries(whole, &is_named, &mut found);
    }
    if found.is_empty() {
        return value(whole);
    }
    let found: Vec<String> = found.iter().map(ToString::to_string).collect();
    format!("… {} …", inert::clip(found.join(" … "), MAX_CELL_CHARS))
}

fn is_long(value: &Value) -> bool {
    value.to_string().chars().nth(MAX_CELL_CHARS).is_some()
}

/// The parts of a long value that are short and contain a leaf that `matches` accepts.
fn entries<'v>(value: &'v Value, matches: &dyn Fn(&Value) -> bool, found: &mut Vec<&'v Value>) {
    if !is_long(value) {
        found.extend(Some(value).filter(|value| contains(value, matches)));
    } else if let Some(items) = value.list() {
        items.iter().for_each(|item| entries(item, matches, found));
    } else if let Some(map) = value.map() {
        map.values().for_each(|item| entries(item, matches, found));
    }
}

fn contains(value: &Value, matches: &dyn Fn(&Value) -> bool) -> bool {
    let inside = |items: &[Value]| items.iter().any(|item| contains(item, matches));
    matches(value)
        || value.list().is_some_and(inside)
        || value.map().is_some_and(|map| map.values().any(|item| contains(item, matches)))
}

/// The outcome of an operation in the table of an anomaly: the result, or the status with its
/// reason.
pub(crate) fn result(op: Op<'_>, anomaly: &Anomaly) -> String {
    match (op.ret(), op.reason()) {
        (Some(ret), _) if ret.is_nil() && !op.arg().is_nil() => "ok".to_owned(),
        (Some(ret), _) => relevant(&ret, anomaly),
        (None, Some(reason)) => format!("{}: {}", op.status(), inert::clip(reason, 160)),
        (None, None) => format!("{}: never answered", op.status()),
    }
}

/// A percentage, never rounded to 0 or 100.
pub(crate) fn percent(part: u64, whole: u64) -> String {
    match (part, whole) {
        (_, 0) => "–".to_owned(),
        (0, _) => "0 %".to_owned(),
        (part, whole) if part == whole => "100 %".to_owned(),
        (part, whole) => {
            format!("{:.1} %", (part as f64 / whole as f64 * 100.0).clamp(0.1, 99.9))
        }
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::words::number;
    use danso_vocab::{Call, Event, History, Outcome, Process, Time};

    use super::*;

    fn label(call: Call, outcome: Outcome) -> String {
        let process = Process(0);
        let history = History::from_events([
            (Time(1), Event::Invoke { process, node: None, call }),
            (Time(2), Event::Complete { process, outcome }),
        ])
        .unwrap();
        bar(history.row(0))
    }

    #[test]
    fn bars_read_as_people_write() {
        let ok = |v: Value| Outcome::Ok(v);
        assert_eq!(label(Call::new("write", 3), ok(Value::Nil)), "w 3");
        assert_eq!(label(Call::new("read", ()), ok(2.into())), "r → 2");
        assert_eq!(label(Call::new("read", ()), ok(Value::Nil)), "r → nil");
        assert_eq!(label(Call::new("cas", [1, 2]), ok(Value::Nil)), "cas 1→2");
        assert_eq!(label(Call::new("write", 3), Outcome::Info("".into())), "w 3 ?");
        assert_eq!(label(Call::new("write", "17"), Outcome::Fail("".into())), "w 17 ✗");
        let steps = |v: Value| Value::List(vec![Value::List(vec!["r".into(), "x".into(), v])]);
        let txn = Call::new("txn", steps(().into()));
        assert_eq!(label(txn, ok(steps([1, 2].into()))), "r x→[1 2]");
        let message = |n: i64| Value::from_entries([("attempt", 1.into()), ("value", n.into())]);
        assert_eq!(label(Call::new("dequeue", ()), ok(message(7))), "deq → 7");
        let drained = Value::from_entries([("values", vec![message(7), message(8)].into())]);
        assert_eq!(label(Call::new("drain", ()), ok(drained)), "drain → [7 8]");
        let order = Value::from_entries([("amount", 3.into()), ("saga", "s1".into())]);
        let ended = Value::from_entries([("outcome", "committed".into())]);
        assert_eq!(label(Call::new("order", order), ok(ended)), "order s1 → committed");
        let unnamed = Value::from_entries([("x", 1.into())]);
        assert_eq!(label(Call::new("read", ()), ok(unnamed)), "r → {x: 1}");
    }

    #[test]
    fn long_values_are_cut_to_what_the_anomaly_is_about() {
        let entry = |n: i64| {
            let saga = Value::from(format!("s{n}"));
            Value::from_entries([("saga", saga), ("step", "charge".into()), ("amount", n.into())])
        };
        let journal = Value::List((0..2_000).map(entry).collect());
        let mut anomaly = Anomaly {
            name: "uncompensated".into(),
            key: Some("s1234".into()),
            because: "the saga was charged".to_owned(),
            ..Anomaly::default()
        };
        assert_eq!(relevant(&journal, &anomaly), format!("… {} …", entry(1234)));
        anomaly.key = None;
        anomaly.because = "\"s77\" was charged (#5) twice".to_owned();
        assert!(relevant(&journal, &anomaly).starts_with("… {amount: 77, saga:"));
        anomaly.because = String::new();
        assert_eq!(relevant(&journal, &anomaly), value(&journal));
        assert_eq!(relevant(&7.into(), &anomaly), "7");
    }

    #[test]
    fn numbers_are_grouped_and_shares_honest() {
        assert_eq!(number(1_234_567).replace('\u{202f}', " "), "1 234 567");
        assert_eq!(number(12), "12");
        assert_eq!(percent(99_999, 100_000), "99.9 %");
        assert_eq!(percent(0, 5), "0 %");
        assert_eq!(percent(0, 0), "–");
    }
}

//! Python classes against the built-in models and against brute force, on random histories.

use std::collections::BTreeMap;
use std::path::Path;

use danso_vocab::Rng;
use serde_json::{Value, json};

use super::{class, max_unknown, seed};
use crate::harness::{danso, nightly};

/// Entries of a key and a value. Objects without keys use only the values.
type State = Vec<(i64, i64)>;

/// An object: its operations, and all results and next states of one.
struct Object {
    ops: &'static [&'static str],
    step: fn(&State, &str, i64) -> Vec<(Value, State)>,
}

#[derive(Clone, Debug)]
struct Op {
    f: &'static str,
    arg: i64,
    /// `None` if the outcome is unknown.
    result: Option<Value>,
    invoked: u64,
    completed: u64,
}

const WITHOUT_ARGUMENT: [&str; 4] = ["read", "dequeue", "ids", "take"];
const WITHOUT_RESULT: [&str; 3] = ["write", "enqueue", "delete"];

fn with(state: &State, entry: (i64, i64)) -> State {
    [state.as_slice(), &[entry]].concat()
}

fn without(state: &State, key: i64) -> State {
    state.iter().copied().filter(|entry| entry.0 != key).collect()
}

fn keys(state: &State) -> Value {
    let mut keys: Vec<i64> = state.iter().map(|entry| entry.0).collect();
    keys.sort_unstable();
    json!(keys)
}

const REGISTER: Object = Object {
    ops: &["read", "write"],
    step: |state, f, arg| match f {
        "write" => vec![(json!(arg), vec![(0, arg)])],
        _ => vec![(json!(state.first().map(|entry| entry.1)), state.clone())],
    },
};

const QUEUE: Object = Object {
    ops: &["enqueue", "dequeue"],
    step: |state, f, arg| match f {
        "enqueue" => vec![(json!(arg), with(state, (0, arg)))],
        _ => vec![(json!(state.first().map(|it| it.1)), state.iter().skip(1).copied().collect())],
    },
};

const SET: Object = Object {
    ops: &["add", "add", "remove", "contains", "read"],
    step: |state, f, arg| {
        let is_in = state.iter().any(|entry| entry.0 == arg);
        vec![match f {
            "add" => (json!(!is_in), with(&without(state, arg), (arg, 0))),
            "remove" => (json!(is_in), without(state, arg)),
            "contains" => (json!(is_in), state.clone()),
            _ => (keys(state), state.clone()),
        }]
    },
};

/// Histories show only the ids 1 to 4. For brute force, these stand for all others: each side
/// needs [`max_unknown`] of them.
const HIDDEN_IDS: [i64; 6] = [-3, -2, -1, 11, 12, 13];

fn ids(state: &State, f: &str, arg: i64, is_new: fn(&State, i64) -> bool) -> Vec<(Value, State)> {
    match f {
        "create" => {
            let new = (1..=4).chain(HIDDEN_IDS).filter(|id| is_new(state, *id));
            new.map(|id| (json!(id), with(state, (id, arg)))).collect()
        }
        "get" => vec![(json!(state.iter().find(|it| it.0 == arg).map(|it| it.1)), state.clone())],
        "delete" => vec![(Value::Null, without(state, arg))],
        "take" if state.is_empty() => vec![(Value::Null, Vec::new())],
        "take" => state.iter().map(|&(id, value)| (json!(value), without(state, id))).collect(),
        _ => vec![(keys(state), state.clone())],
    }
}

const ID_OPS: &[&str] = &["create", "create", "get", "delete", "ids", "take"];

const IDS: Object = Object {
    ops: ID_OPS,
    step: |state, f, arg| ids(state, f, arg, |state, id| state.iter().all(|entry| entry.0 != id)),
};

const ASCENDING_IDS: Object = Object {
    ops: ID_OPS,
    step: |state, f, arg| ids(state, f, arg, |state, id| state.iter().all(|entry| entry.0 < id)),
};

/// Operations that overlap. Some are lost, or take effect on an earlier state.
fn random_ops(object: &Object, rng: &mut Rng) -> Vec<Op> {
    let (mut states, mut ops) = (vec![State::new()], Vec::new());
    for at in 0..rng.between(2, 7) {
        let (f, arg) = (*rng.pick(object.ops).unwrap(), rng.between(1, 3) as i64);
        let state = if rng.chance(1, 4) { rng.pick(&states) } else { states.last() };
        let mut outcomes = (object.step)(state.unwrap(), f, arg);
        outcomes.retain(|(_, next)| next.iter().all(|entry| !HIDDEN_IDS.contains(&entry.0)));
        let Some((result, next)) = rng.pick(&outcomes).cloned() else { continue };
        let unknown = ops.iter().filter(|op: &&Op| op.result.is_none()).count();
        let is_known = at == 0 && !rng.chance(1, 3) || unknown == max_unknown() || rng.chance(3, 4);
        let result = is_known.then_some(result);
        states.extend((result.is_some() || rng.chance(2, 3)).then_some(next));
        // No two events have the same time.
        let now = 100 * (at + 2);
        let (invoked, completed) =
            (now - 20 * rng.below(6) + at, now + 20 * rng.below(6) + 10 + at);
        ops.push(Op { f, arg, result, invoked, completed });
    }
    // A history in which nothing succeeded is unknown.
    if ops.iter().all(|op| op.result.is_none()) { random_ops(object, rng) } else { ops }
}

fn lines(ops: &[Op]) -> String {
    let mut events = BTreeMap::new();
    for (process, op) in ops.iter().enumerate() {
        let event =
            |kind, value| json!({ "process": process, "type": kind, "f": op.f, "value": value });
        let arg = json!((!WITHOUT_ARGUMENT.contains(&op.f)).then_some(op.arg));
        events.insert(op.invoked, event("invoke", arg.clone()));
        let completion = op.result.clone().map_or(event("info", arg), |result| event("ok", result));
        events.insert(op.completed, completion);
    }
    events.values().map(|event| format!("{event}\n")).collect()
}

/// The definition of linearizability: tries every order and every outcome.
fn has_order(object: &Object, state: &State, left: &[Op]) -> bool {
    let known = || left.iter().filter(|op| op.result.is_some());
    known().next().is_none()
        || left.iter().enumerate().any(|(at, op)| {
            let rest = [&left[..at], &left[at + 1..]].concat();
            known().all(|other| other.completed > op.invoked)
                && (object.step)(state, op.f, op.arg).iter().any(|(result, next)| {
                    op.result.as_ref().is_none_or(|seen| seen == result)
                        && has_order(object, next, &rest)
                })
        })
}

/// Random histories in files of a folder.
fn histories(object: &Object, count: usize, dir: &Path) -> (Vec<Vec<Op>>, Vec<String>) {
    let mut rng = Rng::new(seed(37)).split(object.ops[0]);
    let all: Vec<Vec<Op>> = (0..count).map(|_| random_ops(object, &mut rng)).collect();
    let files: Vec<String> = (0..count).map(|at| format!("{at}.jsonl")).collect();
    for (ops, file) in all.iter().zip(&files) {
        std::fs::write(dir.join(file), lines(ops)).unwrap();
    }
    (all, files)
}

/// The verdict on each file. One process checks 200: each result repeats the whole command line.
fn verdicts(dir: &Path, files: &[String], model: &str) -> Vec<String> {
    files.chunks(200).flat_map(|files| verdicts_of_one_process(dir, files, model)).collect()
}

fn verdicts_of_one_process(dir: &Path, files: &[String], model: &str) -> Vec<String> {
    let args = ["check", "--json", "--timeout", "10m", "--model", model]
        .into_iter()
        .chain(files.iter().map(String::as_str));
    let ran = danso(dir, &args.collect::<Vec<_>>());
    let documents: Vec<Value> = serde_json::from_str(&ran.exits(1).out).unwrap();
    assert!(!ran.out.contains("model-errors") && !ran.out.contains("defect"), "{}", ran.out);
    documents.iter().map(|document| document["verdict"].as_str().unwrap().to_owned()).collect()
}

fn word(object: &Object, ops: &[Op]) -> &'static str {
    let is_compared = |op: &Op| op.result.is_some() && !WITHOUT_RESULT.contains(&op.f);
    match has_order(object, &State::new(), ops) {
        true if ops.iter().any(is_compared) => "valid",
        true => "unknown",
        false => "invalid",
    }
}

#[test]
fn classes_agree_with_the_built_in_models() {
    let count = if nightly() { 10_000 } else { 200 };
    for (object, built_in, name) in [
        (REGISTER, "register", "Register"),
        (QUEUE, "fifo-queue", "Queue"),
        (SET, "lin-set", "Set"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        let (all, files) = histories(&object, count, dir.path());
        let own = verdicts(dir.path(), &files, &class(name));
        for ((ops, own), other) in all.iter().zip(&own).zip(verdicts(dir.path(), &files, built_in))
        {
            assert_eq!(
                (own.as_str(), own.as_str()),
                (other.as_str(), word(&object, ops)),
                "{}",
                lines(ops)
            );
        }
        let invalid = own.iter().filter(|verdict| *verdict == "invalid").count();
        println!("{name}: {invalid} of {count} are invalid");
        assert!((count / 20..count * 9 / 10).contains(&invalid), "{name}: {invalid} are invalid");
    }
}

#[test]
fn placeholders_and_choices_agree_with_brute_force() {
    let count = if nightly() { 5_000 } else { 200 };
    for (object, name) in [(IDS, "Ids"), (ASCENDING_IDS, "AscendingIds")] {
        let dir = tempfile::tempdir().unwrap();
        let (all, files) = histories(&object, count, dir.path());
        let mut guessed = BTreeMap::<_, usize>::new();
        for (ops, verdict) in all.iter().zip(verdicts(dir.path(), &files, &class(name))) {
            let has_guess = ops.iter().any(|op| op.f == "create" && op.result.is_none());
            assert_eq!(verdict, word(&object, ops), "{name}\n{}", lines(ops));
            *guessed.entry(verdict).or_default() += usize::from(has_guess);
        }
        println!("{name}: with unknown ids {guessed:?}");
        assert!(guessed["valid"] > count / 20 && guessed["invalid"] > 0, "{name}: {guessed:?}");
    }
}

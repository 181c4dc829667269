//! Models that are programs: Python classes and commands.

mod broken;
mod patterns;
mod python;
mod random;
mod recorded;
mod runs;
mod versions;

use std::path::Path;

use serde_json::{Value, json};

use crate::harness::{Ran, danso, nightly, project};

/// The seed of random histories: `DANSO_FUZZ_SEED`, or else `default`. A test that fails shows it.
fn seed(default: u64) -> u64 {
    let given = std::env::var("DANSO_FUZZ_SEED");
    let seed = given.map_or(default, |it| it.parse().expect("DANSO_FUZZ_SEED must be a number"));
    let length = if nightly() { " DANSO_NIGHTLY=1" } else { "" };
    println!("reproduce with DANSO_FUZZ_SEED={seed}{length}");
    seed
}

/// The limit on unknown outcomes in a random history. Brute force is exponential in their number.
fn max_unknown() -> usize {
    if nightly() { 3 } else { 2 }
}

/// The value of `--model` for a class of `models/classes.py`.
fn class(name: &str) -> String {
    format!("{}/harness/cli/tests/it/models/classes.py:{name}", project().display())
}

/// Writes `history.jsonl`. Each step is `f argument -> result` in JSON, with `?` for an unknown
/// outcome. Steps follow each other, and those joined by ` | ` overlap.
fn write_history(dir: &Path, steps: &[&str]) {
    let (mut text, mut process) = (String::new(), 0);
    for overlapping in steps {
        let mut completions = String::new();
        for step in overlapping.split(" | ") {
            let (call, result) = step.split_once(" -> ").unwrap_or((step, "null"));
            let (f, arg) = call.split_once(' ').unwrap_or((call, "null"));
            let (kind, result) = if result == "?" { ("info", "null") } else { ("ok", result) };
            let event = |kind: &str, value: &str| {
                format!(
                    "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}}}\n"
                )
            };
            text += &event("invoke", arg);
            completions += &event(kind, result);
            process += 1;
        }
        text += &completions;
    }
    std::fs::write(dir.join("history.jsonl"), text).unwrap();
}

pub(crate) fn check_with(model: &str, steps: &[&str], more: &[&str]) -> Ran {
    let dir = tempfile::tempdir().unwrap();
    write_history(dir.path(), steps);
    danso(dir.path(), &[&["check", "history.jsonl", "--model", model], more].concat())
}

fn check(name: &str, steps: &[&str]) -> Ran {
    // The verdict must not depend on the speed of the machine.
    check_with(&class(name), steps, &["--timeout", "10m"])
}

#[test]
fn values_reach_methods_and_results_are_compared_as_json() {
    check(
        "Shapes",
        &[
            r#"pay-in {"account": "a", "amount": 9.99} -> 9.99"#,
            r#"pay-in {"account": "a"} -> 10.990"#,
            "again",
            r#"del "a" -> {"balance": 11.99, "color": "red"}"#,
            r#"whole {"x": [1]} -> {"1": [{"x": [1]}, true], "at": 5}"#,
        ],
    )
    .exits(0);
    check("Shapes", &[r#"whole 0 -> {"1": [0, 1], "at": 5}"#]).exits(1);
    check("Register", &["write 1", "cas [1, 2] -> true", "read -> 2"]).exits(0);
    check("Register", &["write true | write 1", "read -> true"]).exits(0);
    check("Register", &["write true | write 1", "read -> 1"]).exits(0);
    check("Register", &["write true", "read -> 1"]).exits(1);
    check("Register", &[r#"write {"$any": true}"#, "read -> 1"]).exits(1);
    check("Register", &["cas 1 -> true"]).exits(2).says("the value 1 does not fit cas(old, new)");
}

#[test]
fn a_method_without_a_result_decides_nothing_about_one() {
    check("Register", &["write 1 -> 1", "write 2", "read -> 2"]).exits(0);
    check("Register", &[r#"write 1 -> "full""#, "read -> 1"])
        .exits(2)
        .says("the model returns nothing for write(1), but the system returned full");
    check("Register", &[r#"write 1 -> "ok""#, "read -> 2"]).exits(1);
    // `read` has a result, which is nil here.
    check("Register", &["read -> 1"]).exits(1);
}

#[test]
fn states_are_equal_by_value_unless_their_order_is_observed() {
    let puts = "put 1 | put 2 | put 3 | put 4";
    for oldest in ["oldest -> 1", "oldest -> 4"] {
        check("Cache", &[puts, oldest]).exits(0);
    }
    let ran = check_with(&class("Balances"), &[puts, "oldest -> 5"], &["--json"]);
    let results: Value = serde_json::from_str(&ran.exits(1).out).unwrap();
    assert_eq!(results["checkers"][0]["stats"]["model-states"], json!(16), "{results}");
}

/// The order of each of 40 pairs shows only at the end. The search asks the model about a few operations
/// alone to guess it, and the model throws at some of these questions.
#[test]
fn a_long_queue_is_ordered_by_its_dequeues() {
    let pairs = || (0..80).step_by(2).map(|first| (first, first + 1));
    let enqueues = pairs().map(|(a, b)| format!("enqueue {a} | enqueue {b}"));
    let dequeues = pairs().flat_map(|(a, b)| [b, a]).map(|value| format!("dequeue -> {value}"));
    let steps: Vec<String> = enqueues.chain(dequeues).collect();
    check("NeverEmpty", &Vec::from_iter(steps.iter().map(String::as_str))).exits(0);
}

#[test]
fn a_generator_yields_several_outcomes() {
    let write = r#"write 1 -> "ok""#;
    check("Lossy", &[write, "read -> 0"]).exits(0);
    check("Lossy", &[write, "read -> 1"]).exits(0);
    check("Lossy", &[write, "read -> 0", "read -> 1"]).exits(1);
}

#[test]
fn a_later_read_or_argument_binds_a_placeholder() {
    let lost = r#"create "a" -> ?"#;
    check("Ids", &[lost, "ids -> [7]", r#"get 7 -> "a""#]).exits(0);
    check("Ids", &[lost, r#"get "x7" -> "a""#]).exits(0);
    check("Ids", &[lost, r#"take -> "a""#]).exits(0);
    check("Ids", &[lost, "ids -> [7, 8]"]).exits(1);
    check("Ids", &[lost, "ids -> [7]", "ids -> [8]"]).exits(1);
    // No client has seen these results.
    check("Coin", &["flip -> ?", "count -> 1"]).exits(0);
    check("Coin", &["flip -> ?", "edge -> true"]).exits(0);
    check("Coin", &["flip -> ?", "count -> 2"]).exits(1);
    let first = r#"create "b" -> 5"#;
    check("AscendingIds", &[first, lost, "ids -> [5, 7]"]).exits(0);
    check("AscendingIds", &[first, lost, "ids -> [5, 3]"]).exits(1);
}

#[test]
fn a_command_may_ask_for_the_result_of_the_server() {
    let script = r#"
import json, sys
for line in sys.stdin:
    q = json.loads(line)
    if q["f"] == "read": answer = [{"result": q["state"]}]
    elif "result" not in q: answer = {"need": "result"}
    else: answer = [{"result": q["result"], "state": q["result"], "shown": "chosen"}]
    print(json.dumps(answer), flush=True)"#;
    let model = json!(["python3", "-c", script]).to_string();
    check_with(&model, &["roll -> 3", "roll -> ?", "read -> 4"], &[]).exits(0);
    check_with(&model, &["roll -> 3", "read -> 4"], &[]).exits(1).says("chosen");
    check_with(&model, &["roll -> ?", "read -> 4", "read -> 5"], &[])
        .exits(2)
        .says("the model accepts no placeholders");
}

#[test]
fn options_of_built_in_models_are_rejected() {
    let with = |more: &[&str]| check_with(&class("Register"), &["read"], more);
    with(&["--certificate", "proof.json"]).exits(254).says("has no certificates");
    with(&["--initial", "1"]).exits(254).says("sets its initial state itself");
    with(&["--consistency", "causal"]).exits(254).says("--consistency: `consistency` is not a");
}

#[test]
fn the_manual_shows_the_examples_as_they_are() {
    let pages = [
        "docs/guides/models.md",
        "docs/reference/python-classes.md",
        "docs/reference/model-protocol.md",
    ];
    let page = pages.map(|it| std::fs::read_to_string(project().join(it)).unwrap()).concat();
    for name in ["one_seat.py", "tickets.py", "stock.js"] {
        let example = project().join("docs/examples/models").join(name);
        assert!(page.contains(&std::fs::read_to_string(example).unwrap()), "{name}");
    }
}

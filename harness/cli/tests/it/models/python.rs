//! A Python class means what Python means, also with ids that no client received.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{check, check_with, max_unknown, seed};
use crate::harness::{danso, nightly, project, shell};

/// Checks the histories of `oracle.py`, this number for each class. Both the oracle and danso
/// use the interpreter `python`.
pub(super) fn agrees_with_oracle(python: &str, kind: &str, count: usize) {
    let dir = tempfile::tempdir().unwrap();
    let oracle = project().join("harness/cli/tests/it/models/oracle.py");
    let arguments = format!("{kind} {count} {} {}", seed(1), max_unknown());
    let script = format!("PYTHONHASHSEED=0 '{python}' -B '{}' {arguments}", oracle.display());
    let cases: BTreeMap<String, BTreeMap<String, Vec<String>>> =
        serde_json::from_str(&shell(dir.path(), &script).exits(0).out).unwrap();
    let mut verdicts = BTreeMap::<String, usize>::new();
    for (model, files) in &cases {
        let names = Vec::from_iter(files.keys().map(String::as_str)).join(" ");
        let command = format!("check --json --timeout 10m --model '{model}' {names}");
        let ran = shell(dir.path(), &format!("DANSO_PYTHON='{python}' \"$DANSO\" {command}"));
        let documents: Vec<Value> = serde_json::from_str(&ran.out).expect(&ran.err);
        assert_eq!(documents.len(), count);
        for ((file, allowed), document) in files.iter().zip(documents) {
            let verdict = document["verdict"].as_str().unwrap().to_owned();
            let history = std::fs::read_to_string(dir.path().join(file)).unwrap();
            assert!(allowed.contains(&verdict), "{file}: {}\n{history}", document["reason"]);
            *verdicts.entry(verdict).or_default() += 1;
        }
    }
    let least = cases.len() * count / 20;
    assert!(verdicts["valid"] > least && verdicts["invalid"] > least, "{verdicts:?}");
}

#[test]
fn unusual_states_agree_with_plain_python() {
    agrees_with_oracle("python3", "unusual", if nightly() { 300 } else { 12 });
}

#[test]
fn unknown_ids_agree_with_plain_python() {
    agrees_with_oracle("python3", "rest", if nightly() { 300 } else { 4 });
}

#[test]
#[ignore = "nightly"]
fn a_row_that_is_lost_in_an_outage_is_found() {
    agrees_with_oracle("python3", "outage", 4);
}

#[test]
fn many_unknown_ids_explain_new_rows_but_no_lost_one() {
    let unknown: Vec<String> = (0..16).map(|n| format!("create {n} -> ?")).collect();
    let with = |last: &str| check("Ids", &["create 99 -> 1", &unknown.join(" | "), last]);
    with("ids -> [1, 4, 5, 6, 7, 8, 9]").exits(0);
    with("ids -> [4, 5]").exits(1).says("no combination of the 16 operations of unknown outcome");
}

#[test]
fn a_refutation_without_a_replay_is_marked() {
    let unknown: Vec<String> = (0..6).map(|n| format!("create {n} -> ?")).collect();
    let mut first = vec!["create 99 -> 1", "create 98 -> 2"];
    first.extend(unknown.iter().map(String::as_str));
    first.push("take -> ?");
    let with = |last: &[&str]| check("Ids", &[first.as_slice(), last].concat());
    // A summary lets one `take` remove both rows, so it refutes a step that no order reaches.
    with(&["get 1 -> null", "get 2 -> null", "get 1 -> 77"])
        .exits(1)
        .says("a summary of the model's states refuted this result")
        .says("no replay confirms that");
    let replayed = with(&["get 1 -> 77"]);
    replayed.exits(1).says("the closest order");
    assert!(!replayed.out.contains("no replay"), "{}", replayed.out);
}

#[test]
fn an_unknown_id_is_not_null() {
    let tickets = project().join("docs/examples/models/tickets.py").display().to_string();
    check_with(&tickets, &["create 1 -> 1", "create 2 -> ?", "assign -> null"], &[]).exits(1);
}

#[test]
fn a_computation_with_an_unknown_id_is_named() {
    check("Parity", &["create 1 -> 2", "create 2 -> ?", "ids -> [0, 2]"])
        .exits(2)
        .says("the verdict depends on a result that the server chose and no client received")
        .says("needs the value of an unknown result in line");
}

#[test]
fn signatures_and_decimals_are_read_as_users_mean_them() {
    let steps = [
        r#"acquire ["a", 10] -> ["a", 10]"#,
        "push [1, 2] -> [1, 2]",
        r#"pay {"from": 1, "amount": "2.50"} -> [1, "2.50"]"#,
        r#"pay {"from": 1, "amount": "2.50"} -> [1, 2.5]"#,
        "set 5",
        "reset -> ?",
        "get -> 0",
    ];
    check("Signatures", &steps).exits(0);
    check("Signatures", &[r#"pay [1, "2.50"] -> [1, "2.51"]"#]).exits(1);
    check("Signatures", &["acquire [1, 2] -> [[1, 2], 30]"]).exits(1).says("`owner: list`");
    check("Signatures", &[steps[0], "acquire [1, 2, 3]"]).exits(2).says("`owner: list`");
}

#[test]
fn a_difference_between_an_object_and_its_copy_is_unknown() {
    for last in ["get -> 0", "get -> 1"] {
        check("Forgetful", &["set 1", last])
            .exits(2)
            .says("after set(1), get() returns 1 on one object, but returns 0 on a copy");
    }
}

#[test]
fn an_operation_with_an_effect_is_no_read() {
    let dir = tempfile::tempdir().unwrap();
    let seats = project().join("docs/examples/seats/seats.toml").display().to_string();
    danso(dir.path(), &["run", &seats, "--set", "workload.ops.hold.reads=true"])
        .exits(254)
        .says("remove `reads = true` from workload.ops.hold");
}

#[test]
fn a_row_that_appears_twice_is_named_and_survives_shrinking() {
    let dir = tempfile::tempdir().unwrap();
    let model = "class Notes:
    def __init__(self): self.notes = {}
    def create(self, title, result):
        self.notes[result] = title
        return result
    def list(self): return [{'id': it, 'title': self.notes[it]} for it in sorted(self.notes)]";
    let notes = |titles: &[&str]| {
        Value::from_iter((1..).zip(titles).map(|(id, title)| json!({"id": id, "title": title})))
    };
    let ops = [
        ("create", json!("a"), "ok", json!(1)),
        ("list", Value::Null, "ok", notes(&["a"])),
        ("create", json!("b"), "info", json!("b")),
        ("create", json!("c"), "info", json!("c")),
        ("list", Value::Null, "ok", notes(&["a", "b", "c", "b"])),
    ];
    let events = (0..).zip(&ops).flat_map(|(process, (f, arg, outcome, result))| {
        let event = |(kind, it)| json!({"process": process, "type": kind, "f": f, "value": it});
        [("invoke", arg), (*outcome, result)].map(event).map(|it| format!("{it}\n"))
    });
    std::fs::write(dir.path().join("h.jsonl"), String::from_iter(events)).unwrap();
    std::fs::write(dir.path().join("notes.py"), model).unwrap();
    let ran = |command| danso(dir.path(), &[command, "h.jsonl", "--model", "notes.py"]);
    ran("check").exits(1).says("the list has the extra item {id: 4, title: b}");
    ran("shrink").exits(1).says("4 of 5 operations").says("the extra item {id: 4, title: b}");
}

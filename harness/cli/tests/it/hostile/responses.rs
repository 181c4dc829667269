//! Responses that do not fit the steps of a test file are not mistaken for anomalies.

use std::path::Path;

use super::systems::test;
use crate::harness::{Ran, danso, latest, turn};

/// Runs a test of a server that answers every request with `body`.
fn run(dir: &Path, body: &str, read: &str, write: &str) -> Ran {
    let test = test()
        .replace(r#"MODE = """#, &format!("MODE = 'fixed', BODY = '{body}'"))
        .replace(r#"200 = "int""#, &format!("200 = '{read}'"))
        .replace(r#"200 = "nil""#, &format!("200 = '{write}'"))
        .replace("400ms", "5s");
    std::fs::write(dir.join("t.toml"), test).unwrap();
    danso(dir, &["run", "t.toml", "--time", "1s", "--seed", "1"])
}

#[test]
fn a_response_with_fractions_is_read() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let body = r#"{"value": null, "took": 1e-3, "price": 9.990}"#;
    // It never returns what was written.
    run(dir.path(), body, "json | at /value", "json | at /price | expect 9.99").exits(1);
    let history = std::fs::read_to_string(latest(dir.path()).join("history.jsonl")).unwrap();
    assert!(!history.contains("bad-response") && !history.contains("mismatch"), "{history}");
}

#[test]
fn a_comparison_of_different_types_is_not_a_failure() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let ran = run(dir.path(), "true", "nil", "expect true | nil");
    ran.exits(2).says("no write ever succeeded").says("put `bool` before");
    let history = std::fs::read_to_string(latest(dir.path()).join("history.jsonl")).unwrap();
    assert!(!history.contains("mismatch"), "{history}");
}

#[test]
fn a_mismatch_shows_the_value_of_a_name() {
    let (_turn, dir) = (turn(), tempfile::tempdir().unwrap());
    let ran = run(dir.path(), "write!", "nil", "expect {f} | nil");
    ran.exits(2).says(r#"mismatch: expected "write", got "write!""#);
    run(dir.path(), "1", "nil", "expect {odl}").exits(254).says("did you mean `{old}`?");
}

//! Runs of a user's own `[saga]`: the example of `docs/examples/saga`, and the bundled test of
//! Temporal.

use std::path::Path;

use danso_testing::lock::Lock;
use serde_json::Value;

use crate::harness::{Ran, danso, latest, project, results, shell, turn};

/// A folder with a copy of the example, with these replacements in its test file.
fn example(changes: &[(&str, &str)]) -> tempfile::TempDir {
    let (from, dir) = (project().join("docs/examples/saga"), tempfile::tempdir().unwrap());
    std::fs::copy(from.join("app.py"), dir.path().join("app.py")).unwrap();
    let mut text = std::fs::read_to_string(from.join("trip.toml")).unwrap();
    for (old, new) in changes {
        assert!(text.contains(old), "{old}");
        text = text.replacen(old, new, 1);
    }
    std::fs::write(dir.path().join("trip.toml"), text).unwrap();
    dir
}

fn run(dir: &Path, test: &str, sets: &[&str]) -> Ran {
    let sets = sets.iter().flat_map(|set| ["--set", set]);
    danso(dir, &["run", test, "--seed", "1"].into_iter().chain(sets).collect::<Vec<_>>())
}

/// The names of the anomalies of the last run.
fn anomalies(dir: &Path) -> Vec<String> {
    let results = results(&latest(dir));
    let all = results["checkers"].as_array().unwrap().iter();
    let all = all.filter_map(|checker| checker["anomalies"].as_array()).flatten();
    all.map(|anomaly| anomaly["name"].as_str().unwrap().to_owned()).collect()
}

const OUTCOME: &str =
    r#"outcome = { send = "GET /trips/{key}", ok = { 200 = "json", 404 = "nil" } }"#;
const EFFECTS: &str = r#"send = "GET /steps", ok = { 200 = "json" }"#;
/// Every trip is cancelled after two bookings.
const NO_CARS: &str = "saga.start.sold_out=car";

#[test]
fn a_wrong_order_is_found_and_its_healthy_twin_is_valid() {
    let (dir, _turn) = (example(&[]), turn());
    let dir = dir.path();
    run(dir, "trip.toml", &[NO_CARS]).exits(0);
    run(dir, "trip.toml", &[NO_CARS, "target.env.BUG=wrong-order"]).exits(1).says("cancel_hotel");
    assert!(anomalies(dir).iter().all(|name| name == "wrong-compensation-order"));
    danso(dir, &["check", "danso-runs/latest"]).exits(1).says("wrong-compensation-order");
    danso(dir, &["shrink", "danso-runs/latest"]).exits(1).says("one saga with");
    let again = danso(dir, &["check", "shrunk.jsonl", "--saga", "danso-runs/latest"]);
    again.exits(1).says("(in all 1 wrong-compensation-order)");
}

#[test]
fn a_clock_fault_neither_hides_a_wrong_order_nor_invents_one() {
    let (dir, _turn) = (example(&[]), turn());
    // Its cancellations seem to precede those of the hotel.
    let behind = "fault=[{ kind = 'clock', args = { nodes = 'flight', mode = 'bump', by = '-20s', \
                  at = '200ms', for = '1s' } }]";
    let healthy = run(dir.path(), "trip.toml", &[NO_CARS, behind]);
    if !healthy.lacks_fault() {
        healthy.exits(0);
        let wrong = run(dir.path(), "trip.toml", &[NO_CARS, behind, "target.env.BUG=wrong-order"]);
        wrong.exits(1).says("wrong-compensation-order");
    }
}

#[test]
#[ignore = "nightly"]
fn effects_come_from_a_command_and_outcome_is_optional() {
    let query = "import json, sqlite3, sys; db = sqlite3.connect(sys.argv[1]); \
                 db.row_factory = sqlite3.Row; \
                 [print(json.dumps(dict(row))) for row in db.execute('SELECT * FROM steps')]";
    let command = format!(
        r#"run = ["python3", "-c", "{query}", "{{data}}/db.sqlite"], ok = "lines | each json""#
    );
    let (dir, _turn) = (example(&[(OUTCOME, ""), (EFFECTS, &command)]), turn());
    run(dir.path(), "trip.toml", &[]).exits(0);
    run(dir.path(), "trip.toml", &[NO_CARS, "target.env.BUG=forget"]).exits(1).says("book_hotel");
}

#[test]
#[ignore = "nightly"]
fn the_server_chooses_ids_and_loses_some_responses() {
    let dir = example(&[("[saga]", "[saga]\nid = '/id'"), (r#""trip": {key|json}, "#, "")]);
    let (app, _turn) = (dir.path().join("app.py"), turn());
    let insert = r#"sql("INSERT OR IGNORE INTO trips"#;
    let text = std::fs::read_to_string(&app)
        .unwrap()
        .replace(insert, &format!("trip['trip'] = id = next(IDS); {insert}"))
        .replace("\nlock =", "\nIDS = iter(range(1, 9999))\nlock =")
        .replace(r#"202, "open""#, "202 if id % 2 else 500, {'id': id}");
    std::fs::write(app, text).unwrap();
    run(dir.path(), "trip.toml", &[]).exits(0).says("no client received the id of");
    run(dir.path(), "trip.toml", &[NO_CARS, "target.env.BUG=wrong-order"]).exits(1).says("saga 2");
    danso(dir.path(), &["shrink", "danso-runs/latest"]).exits(1).says("one saga with");
}

#[test]
fn mistakes_name_their_line_and_the_fix() {
    for (old, new, place, fix) in [
        ("recovery =", "recovry =", "7:", "did you mean `recovery`?"),
        ("\"2m\"", "60", "7:12", "expected a duration"),
        ("undo = \"cancel_car\"", "after = [\"book_hotl\"]", "12:", "book_hotel"),
        ("{ one-of = [\"\", \"hotel\", \"car\"] }", "{ int = [3] }", "4:", "int"),
        ("service = \"car\"", "service = \"cars\"", "33:", "`car`"),
        ("outcome =", "outcom =", "32:", "did you mean `outcome`?"),
        ("effects =", "# effects =", "30:", "has no `effects`"),
        ("{key|json}", "1", "31:", "add {key}"),
        ("load =", "workload = \"set\"\nload =", "4:", "remove `workload`"),
    ] {
        let dir = example(&[(old, new)]);
        let ran = danso(dir.path(), &["plan", "trip.toml"]);
        ran.exits(254).says(&format!("trip.toml:{place}")).says(fix);
    }
    let ran = run(example(&[]).path(), "trip.toml", &["saga.steps.1.kind=pivto"]);
    ran.exits(254).says("--set saga.steps.1.kind").says("pivot");
}

#[test]
fn the_plan_has_the_table_and_whether_the_client_has_outcome() {
    for (changes, asks) in [(&[][..], true), (&[(OUTCOME, "")], false)] {
        let args = ["plan", "trip.toml", "--json", "--set", "saga.recovery=5m"];
        let plan = danso(example(changes).path(), &args).exits(0).out.clone();
        let workload = &serde_json::from_str::<Value>(&plan).unwrap()["workload"];
        assert_eq!(workload["name"], "saga");
        assert_eq!(workload["params"]["recovery"], "5m");
        assert_eq!(workload["params"]["ask-outcome"], asks);
    }
}

/// Whether Temporal and its SDK are installed. If not, the test is skipped.
fn has_temporal() -> bool {
    let check = "temporal/env temporal --version && temporal/env python3 -c 'import temporalio'";
    let installed = shell(&project().join("targets/external"), check).code == Some(0);
    if !installed {
        danso_testing::skip("Temporal: ci/external/install temporal");
    }
    installed
}

#[test]
#[ignore = "nightly"]
fn each_mistake_of_a_temporal_saga_has_its_anomaly() {
    if !has_temporal() {
        return;
    }
    let (_system, _turn) = (Lock::acquire("system"), turn());
    for (bug, anomaly) in [
        ("late-compensation", "missing-compensation"),
        ("not-idempotent", "double-effect"),
        ("wrong-order", "wrong-compensation-order"),
    ] {
        let dir = tempfile::tempdir().unwrap();
        run(dir.path(), "temporal-saga", &[&format!("target.env.BUG={bug}")]).exits(1);
        let found = anomalies(dir.path());
        assert!(found.iter().any(|name| name == anomaly), "{bug}: {found:?}");
    }
}

/// Replaces a text in the application of the example.
fn change_app(dir: &Path, old: &str, new: &str) {
    let text = std::fs::read_to_string(dir.join("app.py")).unwrap();
    assert!(text.contains(old), "{old}");
    std::fs::write(dir.join("app.py"), text.replace(old, new)).unwrap();
}

#[test]
fn a_double_effect_is_explained_by_the_calls_of_its_step() {
    let fault = "[[fault]]\nkind = 'lose-reply'\n\
                 args = { point = 'agency -> hotel POST /book', nth = 2, at = '0s' }\n[saga]";
    let (dir, _turn) = (example(&[("[saga]", fault)]), turn());
    change_app(dir.path(), ", PRIMARY KEY (trip, step)", "");
    let ran = run(dir.path(), "trip.toml", &["saga.start.sold_out=none"]);
    if !ran.lacks_fault() {
        ran.exits(1).says("Double effect at hotel/n2, after a lost reply").says("POST /book");
    }
}

#[test]
#[ignore = "nightly"]
fn an_open_saga_needs_a_bound_but_a_hunt_shrinks_it() {
    let (dir, _turn) = (example(&[("recovery = \"2m\"", "")]), turn());
    let dir = dir.path();
    change_app(dir, "WHERE outcome = 'open'", "WHERE outcome = 'open' AND trip != 's0-2'");
    run(dir, "trip.toml", &[]).exits(2).says("set saga.recovery or expect.deadline");
    run(dir, "trip.toml", &["expect.deadline=9s"]).exits(1).says("a longer timer");
    let hunt = "hunt trip.toml --seed 1 --budget 5m --until incomplete-saga";
    danso(dir, &Vec::from_iter(hunt.split(' ')))
        .exits(2)
        .says("to make this the anomaly incomplete-saga");
    danso(dir, &["run", "trip-incomplete-saga.toml"]).exits(1);
}

//! Runs in which the server chooses the ids of sagas.

use danso_vocab::{Finding, Outcome, Value};

use super::{Recorder, expect, rows, trip, value};

const BOOKED: &str = "book_flight book_hotel book_car";
const FIRST: &str = r#"{"id": 1, "status": "booked"}"#;

/// The sagas have the ids 1, 2, ….
fn run(keys: &str, starts: &[&str], sagas: &[&str]) -> Finding {
    let mut recorder = Recorder::new(trip(&format!("id = '/id'\nshared-clock = true\n{keys}")));
    for start in starts {
        let outcome = match *start {
            "info" => Outcome::Info("timeout".into()),
            "fail" => Outcome::Fail("refused".into()),
            result => Outcome::Ok(value(result)),
        };
        recorder.op("start", None, Value::Nil, outcome);
    }
    let all = (1_u32..).zip(sagas).flat_map(|(id, steps)| rows(&id.to_string(), 0, steps));
    let all: Vec<Value> = all.collect();
    recorder.closing().wait().effects(all.clone()).effects(all).finding()
}

#[test]
fn the_result_of_a_start_names_its_saga() {
    expect(&run("", &[FIRST], &[BOOKED]), "valid", "1 saga committed");
    expect(&run("", &[FIRST], &["book_flight book_hotel"]), "lost-step", "saga 1 ended as booked");
    expect(&run("", &[FIRST, FIRST], &[BOOKED]), "unknown", "returned its id twice");
    expect(&run("", &[r#"{"pk": 1}"#], &[BOOKED]), "unknown", "saga.id");
    expect(&run("", &[FIRST, r#""cancelled""#], &[BOOKED]), "valid", "");
}

#[test]
fn each_start_without_an_id_explains_one_saga() {
    expect(&run("", &["info"], &[BOOKED]), "valid", "no client received the id of 1 saga");
    expect(&run("", &[FIRST, "info"], &[BOOKED, "book_flight"]), "incomplete-saga", "saga 2");
    expect(&run("", &[FIRST, "info"], &[BOOKED; 3]), "orphan-step", "in all 1 ");
    expect(&run("", &[FIRST, "fail"], &[BOOKED; 2]), "orphan-step", "saga 2");
    expect(&run("", &["info", "fail"], &["book_flight cancel_flight", BOOKED]), "valid", "");
}

#[test]
fn a_wrong_saga_that_may_be_of_another_user_is_unknown() {
    let (shared, wrong) = ("shared-data = true", [BOOKED, "book_flight"]);
    expect(&run(shared, &[FIRST], &wrong), "valid", "ignored 1 saga");
    expect(&run(shared, &[FIRST, "info"], &wrong), "unknown", "another user");
    expect(&run(shared, &[FIRST, "info"], &[BOOKED; 3]), "valid", "ignored 2 sagas");
}

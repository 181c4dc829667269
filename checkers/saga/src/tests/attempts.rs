//! Failed and refused attempts, optional steps, and retriable steps without a pivot.

use danso_vocab::evidence::SagaRow;
use danso_vocab::{Finding, Limits, Value};

use super::{Recorder, check_file, expect, rows, table, trip, value, well_formed};
use crate::judge::decide;
use crate::run::Run;
use crate::{Attempt, SagaTable};

/// A run of the saga `s` with this result, and of `a`. The attempts are set after the rows are read.
pub(super) fn check_attempts(
    table: &SagaTable,
    result: &str,
    attempts: &[(Value, Attempt)],
    state: Option<Value>,
) -> Finding {
    let rows: Vec<Value> = attempts.iter().map(|(row, _)| row.clone()).collect();
    let mut recorder = Recorder::new(table.clone());
    recorder.start("s", result).start("a", "info").closing().wait().effects(rows.clone());
    if let Some(state) = state {
        recorder.read("state", None, state).effects(rows);
    }
    let history = recorder.builder.finish();
    let mut run = Run::read(&history, table).unwrap();
    for effect in &mut run.log.effects {
        effect.attempt = attempts[effect.place.line as usize - 1].1;
    }
    well_formed(decide("saga", table, &run, &Limits::default()))
}

/// Rows of `s`. A step that ends in `?` failed, and one that ends in `!` was refused.
fn attempts(steps: &str) -> Vec<(Value, Attempt)> {
    let attempts = steps.split(' ').map(|step| match step.chars().last() {
        Some('?') => Attempt::Failed,
        Some('!') => Attempt::Refused,
        _ => Attempt::Done,
    });
    rows("s", 0, &steps.replace(['?', '!'], "")).into_iter().zip(attempts).collect()
}

#[test]
fn only_a_refusal_rules_out_an_effect() {
    let check = |result, steps| {
        check_attempts(&trip("shared-clock = true"), result, &attempts(steps), None)
    };
    let missing = "missing-compensation";
    for (result, steps, verdict, reason) in [
        ("cancelled", "book_flight cancel_flight?", "unknown", "only failed attempts"),
        ("cancelled", "book_flight cancel_flight!", missing, "cancel_flight was refused (row 2"),
        ("info", "book_flight cancel_flight!", missing, "began to compensate"),
        ("info", "book_flight cancel_flight?", "unknown", "such as cancel_flight"),
        ("info", "book_flight book_hotel book_car?", "unknown", "book_car is required"),
        ("info", "book_flight book_hotel?", "incomplete-saga", ""),
        ("booked", "book_flight book_hotel book_car!", "lost-step", "was refused"),
        (
            "booked",
            "book_flight book_hotel book_car cancel_car?",
            "unchecked failed-attempts",
            "may have reverted",
        ),
        (
            "cancelled",
            "book_flight book_hotel? cancel_flight",
            "unchecked failed-attempts",
            "may have taken effect",
        ),
        ("cancelled", "book_flight book_hotel cancel_hotel?", missing, "(in all 1 missing"),
        ("cancelled", "book_flight? book_hotel cancel_hotel", "wrong-step-order", ""),
    ] {
        expect(&check(result, steps), verdict, reason);
    }
    let refused = check("cancelled", "book_flight book_hotel! cancel_flight");
    assert!(!refused.reason.contains("may have"), "{}", refused.reason);
}

#[test]
fn an_anomaly_lists_every_attempt_and_marks_its_own() {
    let listed = |steps: &str| {
        let finding =
            check_attempts(&trip("shared-clock = true"), "cancelled", &attempts(steps), None);
        let line = |it: &SagaRow| [&it.step, it.result.word(), &it.problem].join(",");
        finding.anomalies[0].saga_rows().iter().map(line).collect::<Vec<_>>()
    };
    let expected = [
        "start,requested,",
        "book_flight,done,",
        "book_hotel,failed,",
        "book_hotel,done,not compensated",
        "book_car,refused,",
        "cancel_car,no effect,",
        "cancel_hotel,missing,never happened",
        "cancel_flight,done,",
        "cancelled,reported,",
    ];
    assert_eq!(
        listed("book_flight book_hotel? book_hotel book_car! cancel_car cancel_flight"),
        expected
    );
    let long = listed(&format!("{}book_flight book_flight", "book_flight! ".repeat(200)));
    assert_eq!(
        long[80..],
        ["book_flight,done,first effect", "book_flight,done,repeated", "cancelled,reported,"]
    );
}

#[test]
fn failed_attempts_leave_a_range_of_amounts() {
    let seats = table(
        r#"shared-clock = true
           steps = [{ do = "ask" }, { do = "book", undo = "cancel" }]
           conserved = [{ name = "seats", take = ["book"], held = ["sold"] }]"#,
    );
    let violated = "conservation-violated";
    for (steps, sold, verdict, reason) in [
        ("ask book? book?", "0", "valid", "within the range"),
        ("ask book? book?", "1", "valid", "within the range"),
        ("ask book? book?", "2", violated, "the effects took 0 to 1"),
        ("ask book!", "1", violated, "the effects took 0,"),
        ("ask book? cancel", "1", violated, "the effects took 0,"),
        ("ask book? book cancel! cancel", "0", "valid", ""),
        ("ask", "\"none\"", "unknown", "no amount in `sold`, but another value"),
    ] {
        let state = Some(value(&format!(r#"{{"sold": {sold}}}"#)));
        expect(&check_attempts(&seats, "aborted", &attempts(steps), state), verdict, reason);
    }
}

#[test]
fn a_retriable_step_rules_out_an_abort() {
    let check = |steps: &str, result, effects| {
        let table = table(&format!("shared-clock = true\nsteps = [{steps}]"));
        check_attempts(&table, result, &attempts(effects), None)
    };
    let (tried, confirm) =
        (r#"{ do = "try", undo = "cancel" }"#, r#"{ do = "confirm", kind = "retriable" }"#);
    let last = format!("{tried}, {confirm}");
    expect(&check(&last, "aborted", "try confirm"), "split-decision", "its retriable step confirm");
    expect(&check(&last, "info", "try confirm cancel"), "compensated-after-commit", "");
    expect(
        &check(&last, "aborted", "try confirm? cancel"),
        "unchecked failed-attempts",
        "may have taken effect",
    );
    expect(&check(&format!("{confirm}, {tried}"), "aborted", "confirm try cancel"), "valid", "");
}

#[test]
fn an_optional_step_may_be_compensated_before_the_commit() {
    let steps = r#"steps = [
        { do = "a", undo = "-a" }, { do = "b", undo = "-b", optional = true }, { do = "c", undo = "-c" }]"#;
    let check = |effects| check_file(table(steps), &rows("s", 0, effects), false);
    for effects in ["a b -b c committed", "a b c -b committed", "a b -b c"] {
        expect(&check(effects), "valid", "1 saga committed");
    }
    expect(&check("a b -b c -c -a aborted"), "valid", "and 1 aborted");
    expect(&check("a b c committed -b"), "compensated-after-commit", "but then its b");
    expect(&check("a b c -b -c -a aborted"), "wrong-compensation-order", "");
}

#[test]
fn a_refusal_in_the_first_row_may_answer_a_repeated_request() {
    let check = |other: &str| {
        let cut = "s book_flight!, s book_hotel, s book_car, s booked";
        let row = |(text, second): (&str, i64)| {
            let (saga, step) = text.trim_end_matches('!').split_once(' ').unwrap();
            let (status, at) = (if text.ends_with('!') { 409 } else { 200 }, super::EPOCH + second);
            value(&format!(r#"{{"saga":"{saga}","step":"{step}","status":{status},"at":{at}}}"#))
        };
        let rows: Vec<Value> = cut.split(", ").chain(other.split(", ")).zip(0..).map(row).collect();
        let keys = "effect = { done = { status = 200 }, refused = { status = 409 } }";
        check_file(trip(keys), &rows, false)
    };
    expect(&check("t book_flight, t book_flight!"), "unknown", "before the first row");
    let lost = check("t book_flight!, t book_flight");
    assert!(lost.anomalies[0].lines().iter().any(|line| line.contains("no attempt before")));
}

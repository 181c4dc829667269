//! Files: what they prove without `start` operations, and what they cannot show.

use danso_vocab::{Finding, Value};

use super::{check_file, expect, finish, rows, table, trip, value};
use crate::{RecordedEffects, SagaTable, Span};

const BOOKED: &str = "book_flight book_hotel book_car";

/// A complete saga, then one with these rows, then a complete one that begins at `next`.
fn between(table: SagaTable, steps: &str, next: i64) -> Finding {
    let all = [rows("a", 0, BOOKED), rows("s", 100, steps), rows("z", next, BOOKED)];
    check_file(table, &all.concat(), false)
}

#[test]
fn effects_alone_show_mistakes() {
    let check = |steps| between(trip(""), steps, 110);
    expect(&check("book_flight cancel_flight"), "valid", "no outcome is known for 3 sagas");
    expect(
        &check("book_flight book_hotel cancel_flight"),
        "missing-compensation",
        "has cancel_flight",
    );
    expect(&check("book_flight book_flight"), "double-effect", "steps.csv:5 and steps.csv:6");
    expect(&check("book_hotel book_car"), "unknown", "set `recovery`");
    let declared = between(trip("recovery = \"1m\""), "book_hotel book_car", 110);
    expect(&declared, "wrong-step-order", "without book_flight");
    expect(&check("book_flight cancelled"), "unknown", "may continue after the last row");
    expect(&check("book_flight book_hotel cancel_hotel cancelled"), "missing-compensation", "");
    expect(
        &between(trip(""), "book_flight cancelled", 140),
        "missing-compensation",
        "ended as cancelled (steps.csv:6)",
    );
    expect(&check("book_flight booked"), "lost-step", "");
}

#[test]
fn an_unfinished_saga_needs_the_time_for_recovery() {
    let minute = || trip("recovery = \"1m\"");
    expect(&between(minute(), "book_flight", 110), "valid", "ends early for 1 saga (s)");
    expect(&between(minute(), "book_flight", 200), "incomplete-saga", "after its last row");
    expect(&between(trip(""), "book_flight", 200), "unknown", "set `recovery`");
    let early = [
        rows("a", 0, "book_flight cancelled cancel_flight"),
        rows("s", 9, "book_flight cancelled"),
    ];
    expect(&check_file(minute(), &early.concat(), false), "valid", "ends early for 1 saga (s)");
}

#[test]
fn a_part_of_a_correct_file_is_not_invalid() {
    let check = |rows: &[Vec<Value>], is_torn| check_file(trip(""), &rows.concat(), is_torn);
    expect(&check(&[rows("a", 0, BOOKED)], true), "unknown", "ends early, within line 5");
    let late = [rows("s", 0, "book_hotel book_car"), rows("z", 5, BOOKED)];
    expect(&check(&late, false), "unknown", "may have begun before the first row");
    let no_hotel = [rows("s", 0, "book_flight"), rows("s", 2, "book_car")];
    expect(&check(&no_hotel, false), "unknown", "no row of hotel at all");
    let by_service =
        [rows("s", 0, "book_flight"), rows("s", 3, "cancel_flight"), rows("s", 1, "book_hotel")];
    expect(&check(&by_service, false), "unknown", "the rows of hotel may end early");
    expect(&check(&by_service, true), "unknown", "the files are incomplete");
}

#[test]
fn rows_may_be_attempts_or_copies() {
    let keys =
        "effect = { id = \"id\", done = { status = [\"ok\", 200] } }\nsteps = [{ do = \"a\" }]";
    let check = |rows: &[(i64, &str)]| {
        let row = |(id, status): &(i64, &str)| {
            value(&format!(
                r#"{{"saga": 7, "step": "a", "id": {id}, "status": {status}, "outcome": "committed"}}"#
            ))
        };
        check_file(table(keys), &rows.iter().map(row).collect::<Vec<_>>(), false)
    };
    expect(&check(&[(1, "500"), (1, "200"), (1, "\"ok\"")]), "valid", "1 saga committed");
    expect(&check(&[(1, "200"), (2, "200")]), "double-effect", "");
    expect(&check(&[(1, "500")]), "unknown", "only failed attempts");
}

/// Spans as `trace id parent name start end`, then `failed` or `KEY=VALUE`.
fn traces(lines: &[&str]) -> Finding {
    let mut recorded = RecordedEffects::new(trip("effect.saga = \"/trip/id\""));
    recorded.begin_file("traces.json");
    for line in lines {
        let words: Vec<&str> = line.split(' ').collect();
        let time = |at: usize| 1_700_000_000_000_000_000 + words[at].parse::<u64>().unwrap();
        let attributes = words.iter().filter_map(|word| word.split_once('='));
        let span = Span {
            trace: words[0].into(),
            id: words[1].into(),
            parent: words[2].into(),
            name: words[3].into(),
            start: time(4),
            end: time(5),
            failed: words.contains(&"failed"),
            attributes: Value::Map(attributes.map(|(key, it)| (key.into(), it.into())).collect()),
        };
        recorded.span(span, 1);
    }
    recorded.end_file(true, None).unwrap();
    finish(recorded)
}

#[test]
fn spans_are_effects_unless_they_failed() {
    let (flight, hotel) = ("t 1 0 book_flight 1 2", "t 2 0 book_hotel 2 3");
    let (car, cancelled) = ("t 3 0 book_car 4 5", "t 0 - trip 0 9 outcome=cancelled");
    expect(&traces(&[flight, hotel, hotel, car]), "valid", "ignored 1 duplicate span");
    expect(
        &traces(&[flight, "t 9 0 book_hotel 2 2 failed", hotel, car]),
        "valid",
        "each trace was",
    );
    let nested = traces(&[flight, hotel, "t 8 2 POST 2 3", "t 9 8 work 2 3 step=book_hotel", car]);
    expect(&nested, "valid", "1 saga committed");
    assert_eq!(nested.stats["unordered-steps"], 0);
    expect(&traces(&[flight, hotel, "t 9 0 book_hotel 3 4", car]), "double-effect", "span 2 in");
    let (undo, failed) = ("t 4 0 cancel_flight 6 7", "t 2 0 book_hotel 2 3 failed");
    expect(
        &traces(&[flight, failed, undo, cancelled]),
        "unchecked failed-attempts",
        "may have taken effect",
    );
    expect(
        &traces(&[flight, hotel, undo, cancelled]),
        "missing-compensation",
        "ended as cancelled",
    );
    expect(
        &traces(&[flight, "t 4 0 cancel_flight 6 7 failed", cancelled]),
        "unknown",
        "failed attempts",
    );
    let overlapping = [flight, hotel, undo, "t 5 0 cancel_hotel 6 8"];
    expect(
        &traces(&overlapping),
        "unchecked saga-order",
        "the order of compensations in 1 saga was not",
    );
    expect(
        &traces(&[flight, hotel, undo, "t 5 0 cancel_hotel 7 8"]),
        "wrong-compensation-order",
        "",
    );
}

#[test]
fn a_saga_may_have_several_traces() {
    let spans = [
        "t 1 0 book_flight 1 2",
        "t 0 - trip 0 9 trip.id=s",
        "u 1 - book_hotel 3 4 trip.id=s",
        "v 1 1 book_car 5 6 trip.id=s",
    ];
    expect(&traces(&spans), "valid", "no outcome is known for 1 saga (s)");
    let unnamed = [spans[0], spans[1], "u 1 - book_hotel 3 4", spans[3]];
    expect(&traces(&unnamed), "unknown", "the saga of 1 span is unknown");
}

#[test]
fn batches_of_spans_may_still_follow() {
    let check = |parent: &str| {
        let mut recorded = RecordedEffects::new(trip(""));
        recorded.begin_file("traces.jsonl");
        for (name, start) in [("book_hotel", 2), ("book_flight", 1), ("cancel_flight", 4)] {
            let (trace, id, parent) = ("t".into(), name.into(), parent.into());
            let span = Span { trace, id, parent, start, end: start + 1, ..Span::default() };
            recorded.span(Span { name: name.into(), ..span }, 1);
        }
        recorded.end_file(false, None).unwrap();
        finish(recorded)
    };
    expect(&check("root"), "unknown", "the rows of hotel may end early");
    expect(&check(""), "missing-compensation", "");
}

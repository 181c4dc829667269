//! Runs: each anomaly, what is legal, and what is missing.

use std::collections::BTreeMap;

use danso_vocab::{Figure, Finding, Value};

use super::{Recorder, expect, rows, table, trip, value};
use crate::{SagaOutcome, SagaTable};

const BOOKED: &str = "book_flight book_hotel book_car";
const FORWARD: &str = "book_flight book_hotel cancel_flight cancel_hotel";

/// One saga, whose effects are read twice after the time for recovery.
fn run(table: SagaTable, result: &str, rows: impl Into<Value>) -> Finding {
    let rows = rows.into();
    Recorder::new(table)
        .start("s", result)
        .closing()
        .wait()
        .effects(rows.clone())
        .effects(rows)
        .finding()
}

fn local(result: &str, steps: &str) -> Finding {
    run(trip("shared-clock = true"), result, rows("s", 0, steps))
}

#[test]
fn each_mistake_is_named_in_the_words_of_the_table() {
    for (result, steps, anomaly, reason) in [
        (
            "cancelled",
            "book_flight book_hotel cancel_flight",
            "missing-compensation",
            "saga s ended as cancelled (#0), but its book_hotel was never compensated by cancel_hotel",
        ),
        (
            "booked",
            "book_flight book_hotel book_hotel book_car",
            "double-effect",
            "book_hotel took effect twice (row 2 of #",
        ),
        (
            "cancelled",
            FORWARD,
            "wrong-compensation-order",
            "cancel_flight came 1 s before cancel_hotel",
        ),
        (
            "booked",
            "book_flight book_car book_hotel",
            "wrong-step-order",
            "book_car came 1 s before book_hotel",
        ),
        ("booked", "book_flight book_hotel", "lost-step", "book_car was never applied"),
        ("cancelled", "cancel_flight book_flight", "orphan-step", "arrived after the compensation"),
        (
            "booked",
            "book_flight book_hotel book_car cancel_car",
            "compensated-after-commit",
            "by cancel_car",
        ),
        ("info", "book_flight", "incomplete-saga", "30 s after all faults had healed"),
        ("fail", "book_flight", "missing-compensation", "failed to start"),
    ] {
        let finding = local(result, steps);
        expect(&finding, anomaly, reason);
        let Some(Figure::Graph(graph)) = &finding.anomalies[0].figure else {
            panic!("{finding:#?}")
        };
        assert!(graph.edges.iter().any(|edge| edge.guilty), "{graph:#?}");
        let is_flight = |it: &&danso_vocab::figure::Vertex| it.words == "book_flight";
        assert_eq!(graph.vertices.iter().find(is_flight).unwrap().place.as_deref(), Some("flight"));
    }
}

#[test]
fn correct_sagas_are_valid() {
    expect(&local("booked", BOOKED), "valid", "1 saga committed and 0 aborted");
    expect(&local("info", BOOKED), "valid", "no outcome is known for 1 saga (s)");
    let null = "book_flight cancel_hotel cancel_hotel cancel_flight cancel_car";
    expect(&local("cancelled", null), "valid", "with 1 compensation");
    expect(&local("booked", "book_flight book_hotel book_car mail"), "valid", "ignored `mail`");
    let repeats = table(r#"steps = [{ do = "a", idempotent = true }]"#);
    expect(&run(repeats, "committed", rows("s", 0, "a a")), "valid", "");
}

#[test]
fn a_saga_must_end_once() {
    let asked = |start: &str, steps: &str, is_late: bool, outcome: Value| {
        let mut run = Recorder::new(trip("shared-clock = true"));
        run.start("a", "info").start("s", start).closing().outcome("a", "booked");
        if is_late {
            run.wait();
        }
        run.outcome("s", outcome)
            .effects([rows("a", 0, BOOKED), rows("s", 0, steps)].concat())
            .finding()
    };
    expect(&asked("info", BOOKED, true, "open".into()), "incomplete-saga", "was still open");
    expect(&asked("info", BOOKED, false, "open".into()), "unknown", "recovery was not over");
    expect(&asked("accepted", "", true, Value::Nil), "incomplete-saga", "had accepted it");
    expect(&asked("info", "", true, Value::Nil), "valid", "neither an outcome nor an effect");
    expect(&asked("booked", BOOKED, false, "cancelled".into()), "split-decision", "but also ended");
    expect(&asked("info", BOOKED, false, "done".into()), "unknown", "returned `done`");
    for result in [r#"[["booked"]]"#, r#"[{"word": "booked"}]"#, r#"{"id": 1, "status": "booked"}"#]
    {
        assert_eq!(trip("").outcome_of(&value(result)), Some(SagaOutcome::Committed), "{result}");
    }
}

#[test]
fn a_missing_compensation_may_still_follow() {
    let early = |steps: &str| {
        let rows = rows("s", 0, steps);
        let result = Value::from(rows.clone());
        let reads = ["flight", "hotel", "car"].map(|service| (Some(service), &result));
        let outcomes = BTreeMap::from([("s".to_owned(), SagaOutcome::Aborted)]);
        let is_awaited = trip("").unfinished(&reads, &outcomes).contains("s");
        let mut run = Recorder::new(trip(""));
        (
            run.start("s", "cancelled").closing().effects(rows.clone()).effects(rows).finding(),
            is_awaited,
        )
    };
    let (finding, is_awaited) = early("book_flight");
    expect(&finding, "unknown", "cancel_flight was missing");
    assert!(is_awaited);
    let (finding, is_awaited) = early("book_flight book_hotel cancel_flight");
    expect(&finding, "missing-compensation", "");
    assert!(!is_awaited);
}

#[test]
fn effects_need_a_start() {
    let both = [rows("s", 0, BOOKED), rows("ghost", 0, "book_flight")].concat();
    expect(&run(trip(""), "booked", both.clone()), "orphan-step", "no client started it");
    let shared = trip("shared-data = true\nshared-clock = true");
    expect(&run(shared, "booked", both), "valid", "ignored 1 saga (ghost)");
    expect(&run(trip(""), "booked", rows("17", 0, BOOKED)), "unknown", "ids such as 17");
}

#[test]
fn missing_evidence_is_not_an_anomaly() {
    let mut unread = Recorder::new(trip(""));
    unread.start("s", "booked").closing().wait();
    unread.read("effects", Some("flight"), rows("s", 0, "book_flight"));
    unread.read("effects", Some("car"), rows("s", 2, "book_car"));
    expect(&unread.finding(), "unknown", "the effects of hotel could not be read");
    expect(
        &local("cancelled", "book_flight CancelFlight"),
        "unknown",
        "resembles the step `cancel_flight`",
    );
    expect(
        &local("cancelled", "book_flight cancel_flights"),
        "unknown",
        "some have `cancel_flights`",
    );
    let wrong = run(trip("effect.step = \"/name\""), "booked", rows("s", 0, BOOKED));
    expect(&wrong, "unknown", r#"set effect.step to "/at", "/saga" or "/step""#);
    expect(&local("cancelled", ""), "unknown", "no row shows an effect");
}

#[test]
fn timestamps_need_one_clock_or_a_skew() {
    let forward = |keys: &str| run(trip(keys), "cancelled", rows("s", 0, FORWARD));
    expect(
        &forward(""),
        "unchecked saga-order",
        "the order of compensations in 1 saga and of steps in 1 saga was not",
    );
    expect(&forward("max-skew = \"1s\""), "unchecked saga-order", "less than max-skew = 1 s");
    // Whole seconds that differ by one may be a moment apart.
    expect(&forward("max-skew = \"1ms\""), "unchecked saga-order", "plus their resolution");
    let slow = [rows("s", 0, "book_flight book_hotel cancel_flight"), rows("s", 4, "cancel_hotel")];
    let slow = |keys: &str| run(trip(keys), "cancelled", slow.concat());
    expect(&slow("max-skew = \"1s\""), "wrong-compensation-order", "");
    expect(&slow("max-skew = \"1001ms\""), "unchecked saga-order", "was not checked");
    expect(&forward("max-skew = \"1h\"\nshared-clock = true"), "wrong-compensation-order", "");
    let mut faulty = Recorder::new(trip("shared-clock = true"));
    faulty.start("s", "cancelled").note("clock-bump", "").closing().effects(rows("s", 0, FORWARD));
    expect(&faulty.finding(), "unchecked saga-order", "the run has clock faults; declare max-skew");
}

#[test]
fn rows_and_timestamps_have_many_forms() {
    let two = || table("shared-clock = true\nsteps = [{ do = \"a\" }, { do = \"b\" }]");
    for result in [
        r#"[{"saga": "s", "step": "a", "at": 1700000000.25}, {"saga": "s", "step": "b", "at": 1700000000100}]"#,
        r#"[["s", "a", "2023-11-14 22:13:20.25+00"], ["s", "b", "2023-11-14T23:13:20.1+01:00"]]"#,
        r#"["s|a|2023-11-14 23:13:20.25 +0100 CET", "s|b|1700000000100000000"]"#,
        r#""s a 2023-11-14 22:13:20.25\n\ns b 2023-11-14 22:13:20.10\n""#,
        r#""s,a,8\r\ns,b,7""#,
        r#""{\"saga\": \"s\", \"step\": \"a\", \"at\": 1.7000000005e9}\n[\"s\", \"b\", 1700000000.0]""#,
    ] {
        expect(&run(two(), "committed", value(result)), "wrong-step-order", "b came");
    }
    for (a, b, why) in [
        ("2023-11-14T22:13:20.75Z", "2023-11-14 22:13:20", "too coarse"),
        ("2023-11-14 22:13:21", "2023-11-14T22:13:20.75Z", "too coarse"),
        ("red", "blue", "no timestamps in `/at`"),
        ("", "", "no timestamps in `/at`"),
    ] {
        expect(&run(two(), "committed", format!("s,a,{a}\ns,b,{b}")), "unchecked saga-order", why);
    }
    expect(&run(two(), "committed", "s,a,red\ns,b,blue"), "valid", "ignored the field `/2`");
    for (a, why) in [("1700000000", "does not fit the dates"), ("soon", "cannot be read as a time")]
    {
        expect(&run(two(), "committed", format!("s,a,{a}\ns,b,5")), "unknown", why);
    }
}

#[test]
fn a_pivot_cannot_be_taken_back() {
    let steps = r#"shared-clock = true
        steps = [{ do = "a", undo = "-a" }, { do = "p", kind = "pivot" }, { do = "r" }]"#;
    let check = |result, effects| run(table(steps), result, rows("s", 0, effects));
    expect(&check("aborted", "a -a"), "valid", "");
    expect(&check("aborted", "a p"), "split-decision", "its pivot p was applied");
    expect(&check("info", "a p r -a"), "compensated-after-commit", "passed its pivot p");
    expect(&check("info", "a p"), "incomplete-saga", "");
    let mut early = Recorder::new(table(steps));
    early.start("s", "committed").closing().effects(rows("s", 0, "a p"));
    expect(&early.finding(), "unknown", "could still follow");
}

#[test]
fn quantities_are_conserved() {
    let keys = r#"
        shared-clock = true
        steps = [{ do = "debit", undo = "refund" }, { do = "credit" }]
        [[saga.conserved]]
        name = "money"
        take = ["debit"]
        give = ["credit"]
        amount = 3
        object = 4
        initial = 100
        free = "/balances""#;
    let check = |result: &str, before: &str, balances: &str, rows: &str| {
        let mut run = Recorder::new(table(keys));
        run.start("s", result).closing().effects(before).read("state", None, value(balances));
        run.effects(rows).finding()
    };
    let moved = "s,debit,1,-9.99,ann\ns,credit,2,9.99,bob";
    let after =
        |ann: &str| format!(r#"{{"balances": {{"ann": {ann}, "bob": 109.99, "eve": 100}}}}"#);
    let exact = check("committed", moved, &after("90.00999999999999"), moved);
    expect(&exact, "valid", "");
    assert!(!exact.reason.contains("money"), "{}", exact.reason);
    let violated = "conservation-violated";
    expect(
        &check("committed", moved, &after("90"), moved),
        violated,
        "`/balances` is 90, not 90.01",
    );
    expect(
        &check("committed", moved, &after("-1"), moved),
        violated,
        "more was taken than there was",
    );
    expect(
        &check("committed", "", &after("100"), moved),
        "unchecked saga-amounts",
        "may have changed while",
    );
    expect(
        &check("committed", moved, "{}", moved),
        "unchecked saga-amounts",
        "has no map of amounts in `/balances`",
    );
    let (lost, short) = ("s,debit,1,5,ann\ns,credit,2,4,bob", "s,debit,1,5,ann\ns,refund,2,4,ann");
    expect(&check("committed", lost, "{}", lost), violated, "took 5, but gave 4");
    expect(
        &check("aborted", short, "{}", short),
        violated,
        "debit moved 5 of ann, but refund returned 4",
    );
    let bare = "s,debit,1\ns,credit,2";
    let finding = check("committed", bare, &after("90"), bare);
    expect(&finding, "unknown", "no row has the field `3`");
    assert!(finding.unchecked.iter().any(|it| it.reason.contains("rows of debit lack `3`")));

    let seats = r#"
        shared-clock = true
        steps = [{ do = "book", undo = "cancel" }]
        conserved = [{ name = "seats", take = ["book"], held = ["sold"], returned = ["back"] }]"#;
    for (state, result) in
        [(r#"[{"sold": 1, "back": 1}]"#, "valid"), (r#"{"sold": 1, "back": 0}"#, violated)]
    {
        let (mut run, rows) = (Recorder::new(table(seats)), rows("s", 0, "book cancel"));
        run.start("s", "aborted").closing().effects(rows.clone()).read("state", None, value(state));
        expect(&run.effects(rows).finding(), result, "");
    }
}

//! Sagas that the application has not ended.

use danso_checkers_common::late::OVERDUE;
use danso_vocab::{Finding, Value};

use super::{Recorder, expect, rows, trip};

const ALL: &str = "book_flight book_hotel book_car";

/// A run in which `s` has these steps, and these answers after the deadline.
fn run(keys: &str, steps: &str, answers: &[Value]) -> Finding {
    let mut run =
        Recorder::new(trip(&format!("shared-clock = true\n'run deadline' = '30s'\n{keys}")));
    run.start("a", "accepted").start("s", "accepted").outcome("a", "booked").closing().wait();
    for answer in answers {
        run.outcome("s", answer.clone());
    }
    run.effects([rows("a", 3, ALL), rows("s", 7, steps)].concat()).finding()
}

#[test]
fn an_open_saga_is_an_anomaly_only_with_a_bound() {
    let open = ["open".into()];
    for answers in [&open[..], &[]] {
        let finding = run("'run promise' = 'none'", "book_flight", answers);
        expect(&finding, "unknown", "set saga.recovery or expect.deadline");
    }
    for (keys, is_by_deadline) in [
        ("'run promise' = 'test'", true),
        ("'run promise' = 'hunt'", true),
        ("'run promise' = 'none'\nrecovery = '1s'", false),
    ] {
        let finding = run(keys, "book_flight", &open);
        expect(&finding, "incomplete-saga", "");
        assert_eq!(finding.stats.contains_key(OVERDUE), is_by_deadline, "{keys}");
        assert!(finding.anomalies[0].lines().concat().contains("a longer timer"), "{keys}");
    }
}

#[test]
fn a_saga_that_has_ended_or_is_forgotten_needs_no_bound() {
    for promise in ["none", "hunt"] {
        for (steps, answers, anomaly) in [
            ("book_flight", ["open".into(), Value::Nil], "incomplete-saga"),
            ("", ["open".into(), Value::Nil], "incomplete-saga"),
            ("book_flight", ["cancelled".into(), "cancelled".into()], "missing-compensation"),
        ] {
            let finding = run(&format!("'run promise' = '{promise}'"), steps, &answers);
            expect(&finding, anomaly, "");
            assert!(!finding.stats.contains_key(OVERDUE));
        }
    }
}

#[test]
fn only_the_last_status_must_be_defined() {
    let [pending, booked] = ["PENDING", "booked"].map(Value::from);
    expect(&run("", ALL, &[pending.clone(), booked.clone()]), "valid", "2 sagas committed");
    expect(
        &run("", ALL, &[booked, pending]),
        "unknown",
        "`PENDING`, which `outcomes` does not define",
    );
}

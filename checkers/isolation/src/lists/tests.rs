//! Lists whose last elements no read shows, and recorded histories.

mod labelled;

use danso_checkers_common::testing::show;
use danso_vocab::{
    Call, Checker, Event, Finding, History, IsolationLevels, Limits, Outcome, Process, Time, Value,
    Verdict,
};

use crate::ListAppend;
use crate::oracle::tests::recorded;
use crate::tests::{judged, script};

fn check(history: &History) -> (Finding, Option<IsolationLevels>) {
    ListAppend::default().check_levels(history, &Limits::default())
}

/// Twenty concurrent transactions that append to a list, of which some read before that it is empty.
/// No transaction reads it later.
fn unread(readers: u32) -> History {
    let steps = |process: u32, seen: Value| {
        let step = |f: &str, value| Value::List(vec![f.into(), "x".into(), value]);
        let read = (process < readers).then(|| step("r", seen));
        let append = step("append", i64::from(process).into());
        Value::List(read.into_iter().chain([append]).collect())
    };
    let begin = (0..20).map(|at| {
        let call = Call::new("txn", steps(at, Value::Nil));
        Event::Invoke { process: Process(at), node: None, call }
    });
    let end = (0..20).map(|at| {
        let outcome = Outcome::Ok(steps(at, Value::List(Vec::new())));
        Event::Complete { process: Process(at), outcome }
    });
    History::from_events((0..).map(Time).zip(begin.chain(end))).unwrap()
}

#[test]
fn a_transaction_does_not_precede_its_own_append() {
    for (readers, verdict) in [(1, Verdict::Valid), (2, Verdict::Invalid), (12, Verdict::Invalid)] {
        let (finding, _) = check(&unread(readers));
        assert_eq!(finding.verdict, verdict, "{readers} {finding:#?}");
        assert_eq!(finding.stats.contains_key("G2-item"), readers > 1, "{finding:#?}");
    }
}

#[test]
fn a_later_read_does_not_hide_a_future_read() {
    let history = script(&[("ok", "[[:r :x [1]] [:r :x []] [:append :x 1]]")]);
    let checker = ListAppend::requiring(&["read-committed".to_owned()], &[]).unwrap();
    let finding = checker.check(&history, &Limits::default());
    assert_eq!(finding.verdict, Verdict::Invalid, "{}", finding.reason);
    assert!(finding.stats.contains_key("future-read"), "{finding:#?}");
}

#[test]
fn verdicts_are_those_recorded() {
    let mut counts = [0; 3];
    for (history, row) in recorded("random-list-append.jsonl.zst") {
        let (finding, levels) = check(&history);
        for level in ["strict-serializable", "serializable", "snapshot-isolation"] {
            let truth = row.get("truth").and_then(|t| t.get(level)?.bool()).unwrap();
            let Some(levels) = &levels else {
                assert!(truth, "{}\n{}", finding.reason, show(&history));
                counts[2] += 1;
                continue;
            };
            let found = levels.levels.iter().find(|l| l.name == level).unwrap();
            let (position, is_right) = judged(&found.status, truth);
            assert!(is_right, "{level} {truth}\n{finding:#?}\n{}", show(&history));
            counts[position] += 1;
        }
    }
    println!("{counts:?} are ruled out, allowed and undecided");
}

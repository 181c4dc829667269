//! Histories from user reports: the verdict was right, the reason was not.

use danso_import::history::{Options, read};
use danso_vocab::evidence::{Evidence, Mark};
use danso_vocab::{Anomaly, OpId};

use super::*;
use crate::models::testing::checker;

/// The one anomaly of a history, found without a search.
fn anomaly(bytes: &[u8], model: &str) -> Anomaly {
    let history = read(bytes, &Options::default()).unwrap().history;
    let finding = checker(model).check(&history, &Limits { states: 1_000, ..Limits::default() });
    assert_eq!(finding.verdict, Verdict::Invalid, "{}", finding.reason);
    finding.anomalies.into_iter().next().unwrap()
}

#[test]
fn an_element_that_was_removed_had_been_added() {
    let found = anomaly(include_bytes!("field/set-false-reason.jsonl"), "lin-set");
    assert_eq!((&*found.name, found.ops.len()), ("stale-read", 3));
    assert_eq!(
        found.because,
        "p0's contains 7 (#4) returned true although p0's remove 7 (#2) had finished before it \
         began, and no operation added 7 in between"
    );
}

#[test]
fn a_value_that_no_transaction_writes_is_found_at_once() {
    for (bytes, read) in [
        (&include_bytes!("field/txn-thin-air-slow.jsonl")[..], 48),
        (include_bytes!("field/txn-thin-air-core.jsonl"), 20),
    ] {
        let found = anomaly(bytes, "multi-register");
        assert_eq!((&*found.name, found.ops), ("thin-air", vec![OpId(read)]));
        let end = "returned [[r k0 99]], but no operation wrote {k0: 99}";
        assert!(found.because.ends_with(end), "{}", found.because);
    }
}

#[test]
fn an_operation_that_was_open_all_the_time_may_have_seen_any_state() {
    let found = anomaly(include_bytes!("field/concurrent-counter.jsonl"), "counter");
    assert_eq!(
        found.because,
        "no order with p0's add 1 (#0), p1's add 2 (#1) and p2's read (#2) explains p3's read (#3) \
         returning 2"
    );
}

#[test]
fn a_write_that_began_later_is_not_a_source() {
    let found = anomaly(include_bytes!("field/later-writer-blamed.jsonl"), "register");
    assert_eq!((&*found.name, found.ops), ("thin-air", vec![OpId(0)]));
    assert_eq!(found.because, "p0's read (#0) returned 0, but no operation wrote 0");
    let hint = "if 0 was there before the first operation, check with `--initial 0`";
    let mark = Mark::wrong(OpId(0), "no operation wrote 0 before");
    let last = [Evidence::Advice(hint.to_owned()), mark.into()];
    assert!(found.evidence.ends_with(&last), "{:?}", found.evidence);
}

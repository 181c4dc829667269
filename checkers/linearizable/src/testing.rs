//! A test of shrinking, for the tests of other checkers.

use danso_checkers_common::testing::show;
use danso_vocab::{Checker, History, Limits, Verdict};

use crate::shrink::{restrict, shrink_any};

/// If a history is invalid, its shrunk form has only anomalies of the whole, in the same words.
/// Returns whether it has fewer operations.
pub fn shrinks_faithfully(checker: &dyn Checker, history: &History) -> bool {
    let whole = checker.check(history, &Limits::default());
    if whole.verdict != Verdict::Invalid {
        return false;
    }
    let shrunk = shrink_any(history, checker, &Limits::default());
    let shrunk = shrunk.unwrap_or_else(|why| panic!("{why:?}\n{}", show(history)));
    let part = restrict(history, &shrunk.rows, shrunk.upto).unwrap().history;
    let found = checker.check(&part, &Limits::default()).anomalies;
    assert!(!found.is_empty(), "{}", show(history));
    for anomaly in found.iter().chain([&shrunk.anomaly]) {
        let is_true = whole
            .anomalies
            .iter()
            .any(|it| (&it.name, &it.because) == (&anomaly.name, &anomaly.because));
        assert!(is_true, "{}\n{}", anomaly.because, show(history));
    }
    part.len() < history.len()
}

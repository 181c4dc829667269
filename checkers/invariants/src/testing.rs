//! What the random tests of several checkers share.

use std::collections::BTreeSet;

use danso_checkers_common::testing::{cases, history, seed, show};
use danso_vocab::{Checker, Event, History, Limits, Rng, Time, Verdict};

/// Draws the events of a correct store, or with `true` those of one with a wrong result.
type Events = fn(&mut Rng, bool) -> Vec<(Time, Event)>;

/// No history of a correct store is invalid, and some are valid.
pub(crate) fn never_refutes(checker: &dyn Checker, count: u64, events: Events) {
    let (mut rng, mut valid) = (Rng::new(seed(1)), 0);
    for _ in 0..cases(count) {
        let history = history(events(&mut rng, false));
        let finding = checker.check(&history, &Limits::default());
        assert_ne!(finding.verdict, Verdict::Invalid, "{}\n{}", finding.reason, show(&history));
        valid += u32::from(finding.verdict == Verdict::Valid);
    }
    assert!(valid > 50, "{valid}");
}

/// The checker refutes the same histories as the oracle, and finds each of its anomalies.
pub(crate) fn agrees_with_oracle(
    checker: &dyn Checker,
    count: u64,
    events: Events,
    is_violated: fn(&History) -> bool,
) {
    let (mut rng, mut found) = (Rng::new(seed(2)), BTreeSet::new());
    for _ in 0..cases(count) {
        let history = history(events(&mut rng, true));
        let finding = checker.check(&history, &Limits::default());
        let is_invalid = finding.verdict == Verdict::Invalid;
        assert_eq!(is_invalid, is_violated(&history), "{}\n{}", finding.reason, show(&history));
        found.extend(finding.anomalies.into_iter().map(|anomaly| anomaly.name));
    }
    let never: Vec<_> = checker.anomalies().iter().filter(|name| !found.contains(**name)).collect();
    assert!(never.is_empty(), "{never:?}");
}

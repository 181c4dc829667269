//! What the random tests of several checkers share.

use std::collections::BTreeSet;
use std::hash::Hash;

use danso_checkers_common::testing::{Shape, history, show};
use danso_linearizable::testing::shrinks_faithfully;
use danso_testing::assert_coverage;
use danso_testing::random::{cases, seed};
use danso_vocab::{Checker, Event, History, Limits, Op, Rng, Time, Verdict};
use rustc_hash::FxHashSet;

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
    assert_coverage!(valid > 50, "{valid}");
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
        // The reason of a valid verdict names these operations as not checked.
        if is_invalid || !finding.stats.contains_key("ambiguous") {
            assert_eq!(is_invalid, is_violated(&history), "{}\n{}", finding.reason, show(&history));
        }
        found.extend(finding.anomalies.into_iter().map(|anomaly| anomaly.name));
    }
    let never: Vec<_> = checker.anomalies().iter().filter(|name| !found.contains(**name)).collect();
    assert_coverage!(never.is_empty(), "{never:?}");
}

/// Whether a sequential store can perform all acknowledged operations, and any of the others, in an
/// order that agrees with real time. `step` returns the states that an operation can leave.
pub(crate) fn has_order<S: Clone + Eq + Hash>(
    ops: &[Op<'_>],
    initial: S,
    step: &dyn Fn(&S, Op<'_>) -> Vec<S>,
) -> bool {
    let (mut open, mut seen) = (vec![(0_u64, initial)], FxHashSet::default());
    while let Some((done, state)) = open.pop() {
        let left = || ops.iter().enumerate().filter(|(at, _)| done >> at & 1 == 0);
        let Some(deadline) = left().filter(|(_, op)| op.is_ok()).map(|(_, op)| op.res_rank()).min()
        else {
            return true;
        };
        for (at, op) in left().filter(|(_, op)| op.inv_rank() < deadline) {
            let next = step(&state, *op).into_iter().filter(|next| op.is_ok() || *next != state);
            open.extend(
                next.map(|next| (done | 1 << at, next)).filter(|it| seen.insert(it.clone())),
            );
        }
    }
    false
}

/// Long histories of a correct store with many unknown outcomes are decided.
pub(crate) fn decides_long_histories(
    checker: &dyn Checker,
    events: fn(&mut Rng, Shape) -> Vec<(Time, Event)>,
) {
    let mut rng = Rng::new(seed(4));
    for (processes, unknown) in [(3, 20), (5, 5), (10, 5), (20, 1)] {
        let ops = cases(2_000).clamp(2_000, 100_000) as u32;
        let history =
            history(events(&mut rng, Shape { processes, ops, nodes: 3, unknown, failed: 2 }));
        let finding = checker.check(&history, &Limits::default());
        assert_eq!(finding.verdict, Verdict::Valid, "{processes} {unknown}: {}", finding.reason);
    }
}

/// The events without the operations that `is_dropped` selects.
pub(crate) fn without(
    events: Vec<(Time, Event)>,
    mut is_dropped: impl FnMut(Op<'_>) -> bool,
) -> Vec<(Time, Event)> {
    let whole = history(events.clone());
    let dropped = whole.ops().filter(|op| is_dropped(*op));
    let dropped: FxHashSet<_> = dropped.flat_map(|op| [Some(op.id().0), op.res_index()]).collect();
    (0..).zip(events).filter(|(at, _)| !dropped.contains(&Some(*at))).map(|it| it.1).collect()
}

/// As [`shrinks_faithfully`], for random histories, of which some must become smaller.
pub(crate) fn all_shrink_faithfully(checker: &dyn Checker, draw: impl Fn(&mut Rng) -> History) {
    let mut rng = Rng::new(seed(5));
    let smaller = (0..cases(150)).filter(|_| shrinks_faithfully(checker, &draw(&mut rng))).count();
    assert_coverage!(smaller > 5, "{}: {smaller}", checker.name());
}

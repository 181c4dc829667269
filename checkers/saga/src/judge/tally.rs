//! Anomalies found, counted by name; the first few of each name are shown in full.

use std::collections::BTreeMap;

use danso_vocab::Anomaly;

/// Anomalies of each name that are shown in full.
const MAX_SHOWN_PER_NAME: usize = 3;
/// Anomalies of all names that are shown in full.
const MAX_SHOWN: usize = 12;

/// The names, the most significant first.
pub(crate) const NAMES: &[&str] = &[
    "split-decision",
    "compensated-after-commit",
    "double-effect",
    "lost-step",
    "missing-compensation",
    "orphan-step",
    "orphan-compensation",
    "wrong-compensation-order",
    "wrong-step-order",
    "early-decision",
    "incomplete-saga",
    "idempotency-key-reused",
    "journal-rewritten",
    "dirty-read",
    "conservation-violated",
];

/// The anomalies found.
#[derive(Default)]
pub(crate) struct AnomalyTally {
    found: BTreeMap<usize, (u64, Vec<Anomaly>)>,
}

impl AnomalyTally {
    /// Counts an anomaly, and gives it this name; `make` is called only if it is among the first of
    /// that name.
    pub(crate) fn add(&mut self, name: &'static str, make: impl FnOnce() -> Anomaly) {
        let rank = NAMES.iter().position(|n| *n == name).unwrap_or(NAMES.len());
        let (count, reported) = self.found.entry(rank).or_default();
        *count += 1;
        if reported.len() < MAX_SHOWN_PER_NAME {
            reported.push(Anomaly { name: name.into(), ..make() });
        }
    }

    /// The number of anomalies of each name.
    pub(crate) fn counts(&self) -> impl Iterator<Item = (&'static str, u64)> + '_ {
        self.found
            .iter()
            .map(|(rank, (count, _))| (NAMES.get(*rank).copied().unwrap_or("other"), *count))
    }

    /// The anomalies to show: first one of every name, then the second ones, and so on.
    pub(crate) fn shown(self) -> Vec<Anomaly> {
        let mut lists: Vec<_> = self.found.into_values().map(|(_, l)| l.into_iter()).collect();
        let mut shown = Vec::new();
        for _ in 0..MAX_SHOWN_PER_NAME {
            shown.extend(lists.iter_mut().filter_map(Iterator::next));
        }
        shown.truncate(MAX_SHOWN);
        shown
    }
}

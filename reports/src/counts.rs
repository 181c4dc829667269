//! Statistics about operations, by name: outcomes, latencies, reasons.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_record::Record;
use danso_vocab::history::Counts;
use danso_vocab::{Status, Time};

/// One row of statistics.
#[derive(Clone, Debug, Default)]
pub(crate) struct OpStats {
    pub(crate) counts: Counts,
    /// Latencies of successful operations. Those of the [`QUANTILES`] are where they would be in
    /// ascending order: sorting all would take longer than checking most histories.
    latencies: Vec<u64>,
}

/// The quantiles that can be asked for, in thousandths.
pub(crate) const QUANTILES: [usize; 4] = [500, 950, 990, 1000];

/// The place of a quantile among `n` latencies.
fn rank(n: usize, per_mille: usize) -> usize {
    (n * per_mille).div_ceil(1000).max(1) - 1
}

impl OpStats {
    /// The latency that `per_mille` of a thousand operations did not exceed; one of [`QUANTILES`].
    pub(crate) fn quantile(&self, per_mille: usize) -> Option<Duration> {
        debug_assert!(QUANTILES.contains(&per_mille));
        let latency = self.latencies.get(rank(self.latencies.len(), per_mille));
        latency.copied().map(Duration::from_nanos)
    }

    /// Adds the latencies of other operations.
    pub(crate) fn add_latencies<'f>(&mut self, others: impl Iterator<Item = &'f OpStats>) {
        others.for_each(|other| self.latencies.extend_from_slice(&other.latencies));
        self.arrange();
    }

    fn arrange(&mut self) {
        let (n, mut from) = (self.latencies.len(), 0);
        for rank in QUANTILES.map(|per_mille| rank(n, per_mille)) {
            if (from..n).contains(&rank) {
                self.latencies[from..].select_nth_unstable(rank - from);
                from = rank + 1;
            }
        }
    }
}

/// Statistics by operation name, and the outcomes of all operations together. Without the history
/// itself, uses the counts in the results.
pub(crate) fn op_stats(record: &Record<'_>) -> (BTreeMap<String, OpStats>, OpStats) {
    let mut by_f = BTreeMap::<String, OpStats>::new();
    let mut all = OpStats::default();
    let mut by_id = vec![OpStats::default(); record.history.fs().count()];
    for op in record.history.ops() {
        let figures = &mut by_id[usize::from(op.f_id())];
        figures.counts.add(op.status());
        all.counts.add(op.status());
        if let Some(latency) = op.latency().filter(|_| op.is_ok()) {
            figures.latencies.push(Time::from(latency).0);
        }
    }
    for (f, mut figures) in record.history.fs().zip(by_id) {
        figures.arrange();
        by_f.insert(f.to_owned(), figures);
    }
    if record.history.is_empty() {
        for (f, counts) in &record.judgement.counts {
            by_f.insert(f.clone(), OpStats { counts: *counts, latencies: Vec::new() });
            all.counts.ok += counts.ok;
            all.counts.fail += counts.fail;
            all.counts.info += counts.info;
        }
    }
    (by_f, all)
}

/// Why operations did not succeed: outcome, reason and number, the most frequent first.
pub(crate) fn reasons<'a>(record: &Record<'a>) -> Vec<(Status, &'a str, u64)> {
    let mut seen = BTreeMap::<(Status, &str), u64>::new();
    for op in record.history.ops().filter(|op| !op.is_ok()) {
        let reason = op.reason().unwrap_or("never answered");
        *seen.entry((op.status(), reason)).or_default() += 1;
    }
    let mut reasons: Vec<_> = seen.into_iter().map(|((s, r), n)| (s, r, n)).collect();
    reasons.sort_by_key(|(status, reason, n)| (std::cmp::Reverse(*n), *status, *reason));
    reasons
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_are_nearest_ranks() {
        for n in [1, 2, 3, 19, 100, 1000] {
            // In another order: no such `n` has a factor in common with 7.
            let latencies = (0..n).map(|i| i * 7 % n + 1).collect();
            let mut figures = OpStats { counts: Counts::default(), latencies };
            figures.arrange();
            let of = |per_mille: u64| (n * per_mille).div_ceil(1000).into();
            let ns = |per_mille| figures.quantile(per_mille).unwrap().as_nanos();
            assert_eq!(QUANTILES.map(ns), [500, 950, 990, 1000].map(of), "{n}");
        }
        assert_eq!(OpStats::default().quantile(500), None);
    }
}

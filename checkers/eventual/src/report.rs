//! [`Findings`]: the anomalies and statistics of all keys.

use std::time::Duration;

use danso_checkers_common::finding::{FindingBuilder, anomaly};
use danso_checkers_common::late::{MISSING, STATES};
use danso_checkers_common::objects::{self, unanswered_note};
use danso_vocab::time::human;
use danso_vocab::words::counted_as;
use danso_vocab::{Anomaly, Evidence, Finding, Op, OpId, Value};

use super::key::KeyHistory;
use super::replicas::Replicas;

/// Findings of all keys.
#[derive(Default)]
pub(super) struct Findings {
    builder: FindingBuilder,
    /// Keys of which all replicas had a final read.
    pub(super) keys: u64,
    /// Acknowledged updates.
    pub(super) updates: u64,
    /// The distinct states of each replica of each key while it was quiet.
    pub(super) states: u64,
    /// Successful reads.
    pub(super) reads: u64,
    /// Reads that are marked as final: those that count, and those that did not succeed.
    pub(super) marked: u64,
    pub(super) unanswered: u64,
    /// Keys whose final reads differ only by updates of unknown outcome.
    pub(super) undecided: u64,
    /// For each key that converged, the time until then, ns.
    pub(super) convergence: Vec<u64>,
    /// For each read of a known version, the minimum number of versions it was behind.
    pub(super) versions: Vec<u32>,
    /// For each of these reads, the minimum time it had been stale, ns.
    pub(super) ages: Vec<u64>,
}

impl Findings {
    /// Adds an anomaly; `make` is called only if it will be shown.
    pub(super) fn anomaly(
        &mut self,
        name: &'static str,
        key: &KeyHistory<'_>,
        make: impl FnOnce() -> (Vec<OpId>, String, Vec<Evidence>),
    ) {
        self.builder.anomaly(name, || {
            let (ops, because, evidence) = make();
            Anomaly { ops, evidence, ..anomaly(key.value.clone(), [], because) }
        });
    }

    /// Declares that later reads could remove the next anomaly, by showing `missing` more effects.
    pub(super) fn may_be_late(&mut self, missing: u64) {
        self.builder.may_be_late(missing);
    }

    /// Counts last reads that differ without being an anomaly.
    pub(super) fn disputed(&mut self) {
        self.builder.count(MISSING, 1);
    }

    /// Adds a reason that prevents a valid verdict.
    pub(super) fn undecided(&mut self, make: impl FnOnce() -> String) {
        self.builder.undecided(make);
    }

    /// The finding for all keys.
    pub(super) fn finding(mut self, checker: &'static str, replicas: &Replicas) -> Finding {
        let slowest = percentiles(&mut self.convergence);
        let untested = match (self.updates, self.keys) {
            (0, _) => "no update ever succeeded, so there was nothing to agree on",
            (_, 0) => "no key has a final read of every replica",
            _ => "",
        };
        if !untested.is_empty() && !self.builder.is_undecided() {
            self.builder.undecided(|| untested.to_owned());
        }
        if self.builder.stat(MISSING) > 0 {
            self.builder.count(STATES, self.states);
        }
        let finding = self.builder.finish(checker, |_| {
            let subject = match replicas {
                Replicas::Nodes(nodes) if nodes.len() == 1 => {
                    "the final reads of the only replica".to_owned()
                }
                Replicas::Nodes(nodes) => format!("all {} replicas", nodes.len()),
                Replicas::Unnamed { .. } if self.marked > 0 => "all final reads".to_owned(),
                Replicas::Unnamed { .. } => "the clients that read last".to_owned(),
            };
            let unanswered = unanswered_note(self.unanswered);
            if self.undecided > 0 {
                return format!(
                    "{subject} show all acknowledged updates of {}; not checked: whether {}, \
                     since the final reads differ by updates of unknown \
                     outcome{unanswered}",
                    counted_as(self.keys, "key", "keys"),
                    counted_as(self.undecided, "of these converges", "of these converge")
                );
            }
            let slowest = human(Duration::from_nanos(slowest[2]));
            let keys = match self.keys {
                1 => "1 key,".to_owned(),
                keys => format!("each of {keys} keys, the last of them"),
            };
            format!(
                "{subject} agreed in the end on {keys} {slowest} after it was quiet{unanswered}"
            )
        });
        let versions = &mut self.versions.iter().map(|v| u64::from(*v)).collect::<Vec<_>>();
        let stale = versions.iter().filter(|v| **v > 0).count() as u64;
        let mut finding =
            finding.stat("keys", self.keys).stat("updates", self.updates).stat("reads", self.reads);
        if !versions.is_empty() {
            finding = finding
                .stat("stale-reads", stale)
                .stat("reads-of-known-version", versions.len() as u64);
        }
        let percentile_stats = [
            ("convergence-us", slowest, 1_000, self.convergence.len()),
            ("versions-behind", percentiles(versions), 1, versions.len()),
            ("staleness-us", percentiles(&mut self.ages), 1_000, versions.len()),
        ];
        for (name, percentile_stats, unit, _) in
            percentile_stats.into_iter().filter(|(_, _, _, of)| *of > 0)
        {
            for (part, value) in ["p50", "p99", "max"].into_iter().zip(percentile_stats) {
                finding = finding.stat(format!("{name}-{part}"), value / unit);
            }
        }
        finding
    }
}

/// The median, the 99th percentile and the maximum (nearest rank); zeroes if there are no values.
fn percentiles(values: &mut [u64]) -> [u64; 3] {
    values.sort_unstable();
    let at = |percent: usize| {
        let rank = (values.len() * percent).div_ceil(100);
        values.get(rank.saturating_sub(1)).copied().unwrap_or(0)
    };
    [at(50), at(99), at(100)]
}

/// An operation as text: `p4's write of 7 (#812)`.
pub(super) fn describe_update(op: Op<'_>) -> String {
    let (process, f, arg, id) = (op.process(), op.f(), op.arg(), op.id());
    match &*arg {
        Value::Nil => format!("{process}'s {f} ({id})"),
        arg => format!("{process}'s {f} of {arg} ({id})"),
    }
}

/// `p4's read of k3 (#812)`.
pub(super) fn describe_read(read: Op<'_>, key: &KeyHistory<'_>) -> String {
    format!("{}'s read{} ({})", read.process(), of_key(key), read.id())
}

/// ` of k3`, or nothing if there are no keys.
pub(super) fn of_key(key: &KeyHistory<'_>) -> String {
    objects::of_key(key.value.as_ref())
}

/// `1.204 s`: the time from the end of the first operation to the beginning of the second.
pub(super) fn time_between(first: Op<'_>, second: Op<'_>) -> String {
    human(first.res_time().map(|end| second.inv_time() - end).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentiles_are_nearest_ranks() {
        assert_eq!(percentiles(&mut []), [0, 0, 0]);
        assert_eq!(percentiles(&mut [7]), [7, 7, 7]);
        assert_eq!(percentiles(&mut (1..=200).rev().collect::<Vec<_>>()), [100, 198, 200]);
    }
}

//! [`FindingBuilder`]: the findings so far of a checker that examines one item after the other.

use std::collections::BTreeMap;

use danso_vocab::{Anomaly, Finding, Name, Op, Value};

use crate::late::{MISSING, PERMANENT};
use crate::marks;

/// Anomalies of each name that are shown; the finding has the total number.
const MAX_SHOWN_PER_NAME: u64 = 10;

/// Reasons for `unknown` that are shown.
const MAX_REASONS: usize = 3;

/// An anomaly of these operations on the object with this key.
pub fn anomaly<'h>(
    key: Option<Value>,
    ops: impl IntoIterator<Item = Op<'h>>,
    because: String,
) -> Anomaly {
    let ops = ops.into_iter().map(Op::id).collect();
    Anomaly { key, ops, because, ..Anomaly::default() }
}

/// Collects anomalies, reasons for `unknown` and statistics for a [`Finding`]. Stores only a few
/// anomalies of each name, however many there are.
#[derive(Debug, Default)]
pub struct FindingBuilder {
    anomalies: Vec<Anomaly>,
    /// The number of anomalies of each name.
    found: BTreeMap<&'static str, u64>,
    /// The first reasons why something is undecided, and the number of all.
    reasons: Vec<String>,
    undecided: u64,
    /// The number of anomalies that later reads could remove.
    provisional: u64,
    stats: BTreeMap<Name, u64>,
}

impl FindingBuilder {
    /// Counts an anomaly, and gives it this name. `make` is called only if it will be shown.
    pub fn anomaly(&mut self, name: &'static str, make: impl FnOnce() -> Anomaly) {
        let found = self.found.entry(name).or_default();
        *found += 1;
        if *found <= MAX_SHOWN_PER_NAME {
            self.anomalies.push(marks::with_label(Anomaly { name: name.into(), ..make() }));
        }
    }

    /// Declares that later reads could remove the next anomaly, by showing `missing` more effects.
    pub fn may_be_late(&mut self, missing: u64) {
        self.provisional += 1;
        self.count(MISSING, missing);
    }

    /// Adds a reason why something could not be decided.
    pub fn undecided(&mut self, reason: impl FnOnce() -> String) {
        self.undecided += 1;
        if self.reasons.len() < MAX_REASONS {
            self.reasons.push(reason());
        }
    }

    /// Whether something prevents the verdict `valid`.
    pub fn is_undecided(&self) -> bool {
        self.undecided > 0
    }

    /// Adds to a statistic.
    pub fn count(&mut self, stat: &'static str, more: u64) {
        let value = self.stats.entry(stat.into()).or_default();
        *value = value.saturating_add(more);
    }

    /// The current value of a statistic.
    pub fn stat(&self, stat: &str) -> u64 {
        self.stats.get(stat).copied().unwrap_or(0)
    }

    /// The finding: invalid if there is an anomaly, else unknown if something is undecided, else valid
    /// with the reason that `decided` returns.
    pub fn finish(
        self,
        checker: &'static str,
        decided: impl FnOnce(&FindingBuilder) -> String,
    ) -> Finding {
        let is_valid = self.found.is_empty() && !self.is_undecided();
        let reason = if is_valid { decided(&self) } else { String::new() };
        self.conclude(checker, reason)
    }

    fn conclude(self, checker: &'static str, decided: String) -> Finding {
        let total: u64 = self.found.values().sum();
        let mut finding = if total > 0 {
            let mut finding = Finding::invalid(checker, self.anomalies);
            if total > 1 {
                let each: Vec<String> =
                    self.found.iter().map(|(name, count)| format!("{count} {name}")).collect();
                finding.reason += &format!(" (in all: {})", each.join(", "));
            }
            finding
        } else if self.is_undecided() {
            let mut reason = self.reasons.join("; ");
            if self.undecided > self.reasons.len() as u64 {
                reason += &format!("; and {} more", self.undecided - self.reasons.len() as u64);
            }
            Finding::unknown(checker, reason)
        } else {
            Finding::valid(checker, decided)
        };
        finding.stats = self.stats;
        if finding.stats.contains_key(MISSING) && total > self.provisional {
            finding.stats.insert(PERMANENT.into(), total - self.provisional);
        }
        for (name, count) in self.found {
            finding.stats.insert(name.into(), count);
        }
        finding
    }
}

#[cfg(test)]
mod tests {
    use danso_vocab::Verdict;

    use super::*;

    #[test]
    fn an_anomaly_outweighs_what_is_undecided_and_few_are_shown() {
        let mut builder = FindingBuilder::default();
        builder.count("reads", 2);
        builder.undecided(|| "too short".to_owned());
        for _ in 0..25 {
            builder.anomaly("loss", || anomaly(None, [], "a loss".to_owned()));
        }
        builder.anomaly("gain", || anomaly(None, [], "a gain".to_owned()));
        let finding = builder.finish("books", |_| String::new());
        assert_eq!((finding.verdict, finding.anomalies.len()), (Verdict::Invalid, 11));
        assert_eq!(finding.reason, "a loss (in all: 1 gain, 25 loss)");
        assert_eq!((finding.stats["loss"], finding.stats["reads"]), (25, 2));
    }

    #[test]
    fn anything_undecided_is_unknown() {
        let mut builder = FindingBuilder::default();
        for n in 0..5 {
            builder.undecided(|| format!("reason {n}"));
        }
        let finding = builder.finish("books", |_| String::new());
        assert_eq!(finding.verdict, Verdict::Unknown);
        assert_eq!(finding.reason, "reason 0; reason 1; reason 2; and 2 more");
        let finding =
            FindingBuilder::default().finish("books", |l| format!("{} left", l.stat("cash")));
        assert_eq!((finding.verdict, &*finding.reason), (Verdict::Valid, "0 left"));
    }
}

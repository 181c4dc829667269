//! [`FindingBuilder`]: the findings so far of a checker that examines one item after the other.

use std::collections::BTreeMap;

use danso_vocab::{Anomaly, Finding, History, Limits, Name, Op, Value};

use crate::limits::{check_memory, poll_stop};

/// Anomalies of each name that are shown; the finding has the total number.
const SHOWN: u64 = 10;

/// An anomaly of these operations on the object with this key.
pub fn anomaly<'h>(
    key: Option<Value>,
    ops: impl IntoIterator<Item = Op<'h>>,
    because: String,
) -> Anomaly {
    let ops = ops.into_iter().map(Op::id).collect();
    Anomaly { name: "".into(), key, ops, because, explain: Vec::new(), figure: None }
}

/// Why a history is too large, if a check needs this many bytes for each operation.
pub fn too_large(history: &History, bytes: u64, limits: &Limits) -> Option<String> {
    check_memory(history, bytes, limits).err().map(String::from)
}

/// For every step of a loop; reads the stop flag only once in a while.
///
/// # Errors
/// If the time limit was reached.
#[inline]
pub fn in_time(step: usize, limits: &Limits) -> Result<(), String> {
    Ok(poll_stop(step, limits)?)
}

/// Collects anomalies, doubts and statistics for a [`Finding`]. Stores only a few anomalies of each
/// name, however many there are.
#[derive(Debug, Default)]
pub struct FindingBuilder {
    anomalies: Vec<Anomaly>,
    /// The number of anomalies of each name.
    found: BTreeMap<&'static str, u64>,
    doubts: Vec<String>,
    doubted: u64,
    stats: BTreeMap<Name, u64>,
}

impl FindingBuilder {
    /// Counts an anomaly, and gives it this name. `make` is called only if it will be shown.
    pub fn anomaly(&mut self, name: &'static str, make: impl FnOnce() -> Anomaly) {
        let found = self.found.entry(name).or_default();
        *found += 1;
        if *found <= SHOWN {
            self.anomalies.push(Anomaly { name: name.into(), ..make() });
        }
    }

    /// Adds a reason why something could not be decided.
    pub fn doubt(&mut self, reason: impl FnOnce() -> String) {
        self.doubted += 1;
        if self.doubts.len() < 3 {
            self.doubts.push(reason());
        }
    }

    /// Whether something prevents the verdict `valid`.
    pub fn has_doubts(&self) -> bool {
        self.doubted > 0
    }

    /// Adds to a statistic.
    pub fn count(&mut self, figure: &'static str, more: u64) {
        *self.stats.entry(figure.into()).or_default() += more;
    }

    /// The current value of a statistic.
    pub fn figure(&self, figure: &str) -> u64 {
        self.stats.get(figure).copied().unwrap_or(0)
    }

    /// The finding: invalid if there is an anomaly, else unknown if there is a doubt, else valid
    /// with the reason that `decided` returns.
    pub fn finding(
        self,
        checker: &'static str,
        decided: impl FnOnce(&FindingBuilder) -> String,
    ) -> Finding {
        let is_valid = self.found.is_empty() && !self.has_doubts();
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
        } else if self.has_doubts() {
            let mut reason = self.doubts.join("; ");
            if self.doubted > self.doubts.len() as u64 {
                reason += &format!("; and {} more", self.doubted - self.doubts.len() as u64);
            }
            Finding::unknown(checker, reason)
        } else {
            Finding::valid(checker, decided)
        };
        finding.stats = self.stats;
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
    fn an_anomaly_outweighs_doubts_and_few_are_shown() {
        let mut ledger = FindingBuilder::default();
        ledger.count("reads", 2);
        ledger.doubt(|| "too short".to_owned());
        for _ in 0..25 {
            ledger.anomaly("loss", || anomaly(None, [], "a loss".to_owned()));
        }
        ledger.anomaly("gain", || anomaly(None, [], "a gain".to_owned()));
        let finding = ledger.finding("books", |_| String::new());
        assert_eq!((finding.verdict, finding.anomalies.len()), (Verdict::Invalid, 11));
        assert_eq!(finding.reason, "a loss (in all: 1 gain, 25 loss)");
        assert_eq!((finding.stats["loss"], finding.stats["reads"]), (25, 2));
    }

    #[test]
    fn a_doubt_is_unknown() {
        let mut ledger = FindingBuilder::default();
        for n in 0..5 {
            ledger.doubt(|| format!("doubt {n}"));
        }
        let finding = ledger.finding("books", |_| String::new());
        assert_eq!(finding.verdict, Verdict::Unknown);
        assert_eq!(finding.reason, "doubt 0; doubt 1; doubt 2; and 2 more");
        let finding =
            FindingBuilder::default().finding("books", |l| format!("{} left", l.figure("cash")));
        assert_eq!((finding.verdict, &*finding.reason), (Verdict::Valid, "0 left"));
    }
}

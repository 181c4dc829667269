//! [`Verdict`] and [`Finding`]: the results of a checker.

use std::collections::BTreeMap;
use std::fmt;

use strum::IntoStaticStr;

use crate::{Anomaly, Name, Unchecked};

/// The verdict. Ordered, so that merging is `max`; unknown is never success.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord, IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum Verdict {
    /// The guarantee holds for this history.
    #[default]
    Valid,
    /// It could not be decided, or the history has too little to decide.
    Unknown,
    /// It is violated; the anomalies show how.
    Invalid,
}

impl Verdict {
    /// The word in files and on screen.
    pub fn word(self) -> &'static str {
        self.into()
    }

    /// The verdict that this word stands for.
    pub fn from_word(word: &str) -> Option<Verdict> {
        [Verdict::Valid, Verdict::Unknown, Verdict::Invalid].into_iter().find(|v| v.word() == word)
    }
}

impl fmt::Display for Verdict {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(self.word())
    }
}

/// The result of one checker, or of one rule of the judge.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Finding {
    /// The checker.
    pub checker: Name,
    /// Its verdict.
    pub verdict: Verdict,
    /// Why the verdict is not `Valid`, or what was decided; one sentence.
    pub reason: String,
    /// The violations; at least one if the verdict is `Invalid`. A checker that finds out which levels
    /// hold also shows why the others do not.
    pub anomalies: Vec<Anomaly>,
    /// Statistics of the check.
    pub stats: BTreeMap<Name, u64>,
    /// What its verdict does not cover. The judge makes a finding of each such property.
    pub unchecked: Vec<Unchecked>,
}

impl Finding {
    /// A valid finding.
    pub fn valid(checker: impl Into<Name>, reason: impl Into<String>) -> Self {
        Finding::new(checker, Verdict::Valid, reason)
    }

    /// An undecided one.
    pub fn unknown(checker: impl Into<Name>, reason: impl Into<String>) -> Self {
        Finding::new(checker, Verdict::Unknown, reason)
    }

    /// A violated one; the reason is the first anomaly's sentence.
    ///
    /// # Panics
    /// If there is no anomaly: an invalid finding must contain one, so that it can be verified.
    pub fn invalid(checker: impl Into<Name>, anomalies: Vec<Anomaly>) -> Self {
        let reason = anomalies.first().expect("an invalid finding shows an anomaly");
        let mut finding = Finding::new(checker, Verdict::Invalid, reason.because.clone());
        finding.anomalies = anomalies;
        finding
    }

    /// Adds a statistic.
    #[must_use]
    pub fn stat(mut self, name: impl Into<Name>, value: u64) -> Self {
        self.stats.insert(name.into(), value);
        self
    }

    /// Makes it `unknown`, because something other than a bug may explain its anomalies.
    pub fn retract(&mut self, reason: String) {
        self.verdict = Verdict::Unknown;
        self.reason = reason;
        self.anomalies.clear();
    }

    fn new(checker: impl Into<Name>, verdict: Verdict, reason: impl Into<String>) -> Self {
        Finding {
            checker: checker.into(),
            verdict,
            reason: reason.into(),
            anomalies: Vec::new(),
            stats: BTreeMap::new(),
            unchecked: Vec::new(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merging_is_max() {
        use Verdict::{Invalid, Unknown, Valid};
        assert_eq!([Valid, Unknown].into_iter().max(), Some(Unknown));
        assert_eq!([Invalid, Unknown, Valid].into_iter().max(), Some(Invalid));
        for v in [Valid, Unknown, Invalid] {
            assert_eq!(Verdict::from_word(v.word()), Some(v));
        }
        assert_eq!(Verdict::from_word("Valid"), None);
    }
}

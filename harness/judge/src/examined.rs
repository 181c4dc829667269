//! [`Examined`]: the finding of a rule that can find both anomalies and gaps.

use danso_record::{Anomaly, Finding};

/// A finding that comes from the notes of a run.
pub(crate) struct Examined {
    pub(crate) finding: Finding,
    /// What would make it `unknown` if it had no anomalies.
    pub(crate) hidden_gaps: Vec<String>,
}

impl Examined {
    /// The finding for these anomalies, reasons for `unknown`, and facts.
    pub(crate) fn new(
        name: &'static str,
        anomalies: Vec<Anomaly>,
        gaps: Vec<String>,
        facts: &[String],
    ) -> Examined {
        if !anomalies.is_empty() {
            return Examined { finding: Finding::invalid(name, anomalies), hidden_gaps: gaps };
        }
        let finding = if gaps.is_empty() {
            Finding::valid(name, facts.join("; "))
        } else {
            Finding::unknown(name, gaps.join("; "))
        };
        Examined { finding, hidden_gaps: Vec::new() }
    }

    pub(crate) fn stat(self, name: &'static str, value: u64) -> Examined {
        Examined { finding: self.finding.stat(name, value), ..self }
    }
}

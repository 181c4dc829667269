//! [`Judged`]: a finding with the subjects of its anomalies, by which a hunt tells them apart.

use danso_vocab::{Anomaly, Finding};

/// The check, pattern or assertion that is violated, or the point of the last fault before a crash.
pub(crate) type Subject = Option<String>;

/// A finding that comes from the notes of a run.
pub(crate) struct Judged {
    pub(crate) finding: Finding,
    /// One for each of its anomalies.
    pub(crate) subjects: Vec<Subject>,
    /// Whether it would be `unknown` without its anomalies.
    pub(crate) has_gaps: bool,
}

impl Judged {
    pub(crate) fn invalid(name: &'static str, anomalies: Vec<(Subject, Anomaly)>) -> Judged {
        let (subjects, anomalies) = anomalies.into_iter().unzip();
        Judged { finding: Finding::invalid(name, anomalies), subjects, has_gaps: false }
    }

    pub(crate) fn stat(self, name: &'static str, value: u64) -> Judged {
        Judged { finding: self.finding.stat(name, value), ..self }
    }
}

impl From<Finding> for Judged {
    fn from(finding: Finding) -> Judged {
        Judged { subjects: vec![None; finding.anomalies.len()], finding, has_gaps: false }
    }
}

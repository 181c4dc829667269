//! [`Ruling`]: the findings, the doubts and what is waived.

use danso_record::Finding;
use danso_record::judgement::Doubt;
use danso_vocab::{Unchecked, Verdict};

/// The result of all rules.
pub(crate) struct Ruling {
    pub(crate) findings: Vec<Finding>,
    pub(crate) doubts: Vec<Doubt>,
    pub(crate) waived: Vec<Unchecked>,
}

impl Ruling {
    /// The worst verdict of the findings. With any doubt, it is not `valid`.
    pub(crate) fn verdict(&self) -> Verdict {
        let best = if self.doubts.is_empty() { Verdict::Valid } else { Verdict::Unknown };
        self.findings.iter().map(|finding| finding.verdict).fold(best, Verdict::max)
    }
}

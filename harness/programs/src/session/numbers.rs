//! Which texts of a history a program receives as numbers: those that were written as numbers.

use std::collections::BTreeSet;

use danso_vocab::codec::spelling::Spellings;
use danso_vocab::{Finding, Value, Verdict};

use super::{Session, clip};
use crate::protocol;

impl Session {
    /// Sets the texts that every program receives as integers from now on.
    pub(crate) fn set_large_integers(&mut self, integers: &BTreeSet<String>) {
        if self.large_integers != *integers {
            self.large_integers.clone_from(integers);
            self.value_ids.clear();
        }
    }

    /// Sets the spellings of the following values. They only grow, so their sizes show a change.
    pub(crate) fn set_spellings(&mut self, spellings: &Spellings) {
        let size = |it: &Spellings| it.numbers.len() + it.texts.len();
        if size(spellings) != size(&self.spellings) {
            self.spellings.clone_from(spellings);
            self.value_ids.clear();
        }
    }

    /// A value as the program receives it.
    pub(crate) fn json(&self, value: &Value) -> String {
        protocol::argument(value, &|text| {
            self.large_integers.contains(text) || self.spellings.is_number(text)
        })
    }

    /// A finding with what the program may have received in the wrong type. That can explain an anomaly.
    pub(crate) fn with_ambiguous_numbers(&self, finding: Finding) -> Finding {
        let Some(number) = self.spellings.ambiguous() else {
            return finding;
        };
        let remark = format!(
            "{} occurs both as a number and as text, and the model received only the number",
            clip(number)
        );
        if finding.verdict != Verdict::Invalid {
            return Finding { reason: format!("{}; {remark}", finding.reason), ..finding };
        }
        let reason =
            format!("the model refutes the history, but {remark}; let the client return one type");
        Finding { stats: finding.stats, ..Finding::unknown(finding.checker, reason) }
    }
}

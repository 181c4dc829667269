//! [`Doubts`]: why a hunt without anomalies may still not be `valid`. No number of valid runs outweighs
//! one that the system has made `unknown` twice.

use std::collections::{BTreeSet, VecDeque};

use danso_record::judgement::Cause;
use danso_vocab::Name;

use crate::run::verdict::{RunVerdict, Tested};

/// What the runs of a hunt have shown, apart from anomalies.
#[derive(Default)]
pub(crate) struct Doubts {
    /// In a hunt of only pairs: what the checker of its first valid run said.
    pub(crate) of_pairs: Option<String>,
    /// That of a valid run of pairs, or of one in which a fault took effect.
    pub(crate) tested: Option<Tested>,
    /// The number of runs that only missed their faults. They count neither way.
    pub(crate) missed: u32,
    /// Whether the hunt could inject faults at calls that write, and whether it has.
    pub(crate) has_writing_calls: bool,
    pub(crate) has_tried_writing_call: bool,
    /// The reason of the first run that rules out `valid`.
    lasting: Option<String>,
    /// What is known about its cause.
    pub(crate) cause: Option<String>,
    /// The reasons of the runs whose repetition has not ended.
    repeated: VecDeque<String>,
    /// The rules by which the system has made a run `unknown`.
    rules: BTreeSet<Name>,
}

impl Doubts {
    /// Whether `valid` still needs a fault at a call that writes.
    pub(crate) fn lacks_writing_call(&self) -> bool {
        self.has_writing_calls && !self.has_tried_writing_call
    }

    /// Counts the verdict of a run. Returns whether it is to be repeated.
    pub(crate) fn add(
        &mut self,
        number: u32,
        verdict: RunVerdict,
        reason: &str,
        is_repetition: bool,
    ) -> bool {
        if is_repetition {
            self.repeated.pop_front();
        }
        let RunVerdict::Unknown(doubt) = verdict else { return false };
        match doubt.cause {
            Cause::Missed => self.missed += 1,
            Cause::Evidence => self.object(format!("in run {number}, {reason}")),
            Cause::System if is_repetition || !self.rules.insert(doubt.rule) => {
                self.object(format!(
                    "the system has made more than one run unknown; in run {number}, {reason}"
                ));
            }
            Cause::System if !self.is_settled() => {
                self.repeated.push_back(reason.to_owned());
                return true;
            }
            Cause::System | Cause::Test => {}
        }
        false
    }

    /// Rules out `valid`.
    pub(crate) fn object(&mut self, reason: String) {
        self.lasting.get_or_insert(reason);
    }

    /// Whether no further run can make the hunt `valid`.
    pub(crate) fn is_settled(&self) -> bool {
        self.lasting.is_some()
    }

    /// What rules out `valid`, however many runs were.
    pub(crate) fn objection(&self) -> Option<String> {
        let cause = self.cause.as_ref().map(|cause| format!("; {cause}")).unwrap_or_default();
        self.lasting.clone().map(|reason| reason + &cause).or(self
            .repeated
            .front()
            .map(|reason| format!("a run could not be repeated: {reason}")))
    }

    /// The end of the reason of a valid hunt.
    pub(crate) fn remark(&self) -> String {
        match Vec::from_iter(self.rules.iter().cloned()).join(", ") {
            rules if rules.is_empty() => rules,
            rules => format!("; unknown once, but not when repeated: {rules}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use danso_record::judgement::Doubt;

    use super::*;

    /// Whether a hunt can be valid after runs with these causes of `unknown`.
    fn may_be_valid(causes: &[Option<Cause>]) -> bool {
        let (mut doubts, mut is_repetition) = (Doubts::default(), false);
        for (number, cause) in (1..).zip(causes) {
            let unknown =
                cause.map(|cause| RunVerdict::Unknown(Doubt { cause, ..Doubt::undecided("why") }));
            is_repetition = doubts.add(
                number,
                unknown.unwrap_or(RunVerdict::Valid(Tested::EXAMPLE)),
                "why",
                is_repetition,
            );
        }
        doubts.objection().is_none()
    }

    #[test]
    fn valid_runs_do_not_outvote_what_recurs() {
        let [system, evidence, missed] = [Cause::System, Cause::Evidence, Cause::Missed].map(Some);
        assert!(may_be_valid(&[None, system, None]));
        assert!(may_be_valid(&[missed, missed, None]));
        assert!(!may_be_valid(&[None, system]));
        assert!(!may_be_valid(&[system, system, None, None, None]));
        assert!(!may_be_valid(&[system, None, system, None, None]));
        assert!(!may_be_valid(&[evidence, None, None]));
    }
}

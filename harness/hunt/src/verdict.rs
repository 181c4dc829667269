//! [`RunVerdict`]: how a run counts in a hunt, according to the judgement that it has stored.

use danso_record::Judgement;
use danso_record::judgement::{Cause, Doubt};
use danso_vocab::Verdict;

/// The verdict of a run that need not have done all that its plan asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum RunVerdict {
    Valid(Tested),
    /// With the most serious of its doubts.
    Unknown(Doubt),
    Invalid,
}

/// Shows that the judge has applied all its rules to a run, and that none objected. A hunt needs one
/// to be `valid`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Tested(());

#[cfg(test)]
impl Tested {
    pub(crate) const EXAMPLE: Tested = Tested(());
}

impl RunVerdict {
    pub(crate) fn new(judgement: &Judgement) -> RunVerdict {
        match (judgement.verdict, judgement.worst_doubt()) {
            (Verdict::Invalid, _) => RunVerdict::Invalid,
            (Verdict::Valid, None) => RunVerdict::Valid(Tested(())),
            _ if judgement.is_valid_as_performed => RunVerdict::Valid(Tested(())),
            (_, Some(doubt)) => RunVerdict::Unknown(doubt.clone()),
            (_, None) => RunVerdict::Unknown(Doubt::undecided(&judgement.reason)),
        }
    }

    /// That of a run whose anomalies are all tolerated. If they may have kept it from testing anything
    /// else, it counts neither way.
    pub(crate) fn without_anomalies(judgement: &Judgement) -> RunVerdict {
        match judgement.worst_doubt() {
            Some(doubt) => RunVerdict::Unknown(Doubt { cause: Cause::Missed, ..doubt.clone() }),
            None => RunVerdict::Valid(Tested(())),
        }
    }

    /// The same without its details.
    pub(crate) fn plain(&self) -> Verdict {
        match self {
            RunVerdict::Valid(_) => Verdict::Valid,
            RunVerdict::Unknown(_) => Verdict::Unknown,
            RunVerdict::Invalid => Verdict::Invalid,
        }
    }
}

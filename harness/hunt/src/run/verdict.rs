//! [`RunVerdict`]: how a run counts in a hunt, according to the judgement that it has stored.

use danso_record::anomaly::{NO_RECOVERY, NOT_RECOVERED};
use danso_record::judgement::{Cause, Doubt};
use danso_record::notes::Phase;
use danso_record::{Judgement, Timeline};
use danso_vocab::{History, Verdict};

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

    /// That of a run whose anomalies are all tolerated. It keeps its doubts. But if the known bug is that
    /// the system stays down, that explains why nothing could be read, and the run counts neither way.
    pub(crate) fn without_anomalies(judgement: &Judgement, history: &History) -> RunVerdict {
        let Some(mut doubt) = judgement.worst_doubt().cloned() else {
            return RunVerdict::Valid(Tested(()));
        };
        let timeline = Timeline::new(history);
        let end = timeline.phase(Phase::End).unwrap_or(history.end());
        let stays_down = judgement.anomalies().any(|anomaly| {
            let node = anomaly.failure.as_ref().map(|failure| failure.node);
            [NO_RECOVERY, NOT_RECOVERED].contains(&&*anomaly.name)
                || node.is_some_and(|node| timeline.nodes.down_since(node, end).is_some())
        });
        if stays_down && doubt.cause != Cause::Evidence {
            doubt.cause = Cause::Missed;
        }
        RunVerdict::Unknown(doubt)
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

//! [`CheckAnswers`]: what the failed checks of a run have printed.
//!
//! One check can fail for several bugs, as with two leaders or with none. A single outage has no point
//! that tells its bug from another one, and a short fault usually makes the check fail first. So the
//! anomaly of such a run is another bug if the check has printed another word.

use std::collections::BTreeMap;

use danso_record::anomaly::CHECK_VIOLATED;
use danso_record::template::template;
use danso_record::{Anomaly, Judgement, Symptom};

use crate::experiment::run_kind::RunKind;

/// See the [module](self).
#[derive(Clone, Default)]
pub(crate) struct CheckAnswers {
    /// Only those of the checks that have printed one word. Longer output lists cases, which always vary.
    words: BTreeMap<Symptom, String>,
    is_after_single_outage: bool,
}

/// A count varies among the runs of one bug, but not whether it is zero.
fn answer(anomaly: &Anomaly) -> Option<(Symptom, String)> {
    let [line] = anomaly.output()[..] else { return None };
    let word = Some(line.trim()).filter(|text| text.chars().all(char::is_alphanumeric))?;
    Some((Symptom::exact(anomaly), if word == "0" { word.to_owned() } else { template(word) }))
}

impl CheckAnswers {
    /// Those of a run of this kind.
    pub(crate) fn new(judgement: &Judgement, kind: RunKind) -> CheckAnswers {
        let checks = judgement.anomalies().filter(|anomaly| anomaly.name == CHECK_VIOLATED);
        CheckAnswers {
            words: checks.filter_map(answer).collect(),
            is_after_single_outage: kind == RunKind::SingleOutage,
        }
    }

    /// Whether this anomaly is another bug in the other run.
    pub(crate) fn differ_in(&self, other: &CheckAnswers, anomaly: &Symptom) -> bool {
        let words = self.words.get(anomaly).zip(other.words.get(anomaly));
        (self.is_after_single_outage || other.is_after_single_outage)
            && words.is_some_and(|(own, other)| own != other)
    }

    /// Whether any anomaly is.
    pub(crate) fn differ(&self, other: &CheckAnswers) -> bool {
        self.words.keys().any(|anomaly| self.differ_in(other, anomaly))
    }
}

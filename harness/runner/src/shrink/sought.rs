//! [`Sought`]: the anomalies that a smaller test must still show.

use std::collections::BTreeSet;

use danso_record::anomaly::CRASHED;
use danso_record::{Anomaly, Judgement, Symptom};
use serde::{Deserialize, Serialize};

/// An outdated value of a register gets its name from the operations that happen to see it.
const OUTDATED_VALUE: [&str; 5] =
    ["stale-read", "lost-write", "resurrected-value", "non-monotonic-read", "lost-update"];

/// What distinguishes an anomaly from others in the runs of one test. The last line of a crash that
/// states no reason varies among them, so it does not count.
pub fn identity(anomaly: &Anomaly) -> Symptom {
    let symptom = Symptom::new(anomaly);
    let has_fatal_line = anomaly.failure.as_ref().is_some_and(|it| it.fatal_line.is_some());
    if symptom.detail.is_some() || has_fatal_line { Symptom::exact(anomaly) } else { symptom }
}

/// Whether a checker may give the same violation another name in another run. A crash and a check of
/// the test always stand for themselves.
pub fn is_of_checker(anomaly: &Anomaly) -> bool {
    anomaly.name != CRASHED && anomaly.subject.is_none()
}

/// Any one of them suffices.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sought(BTreeSet<Symptom>);

impl Sought {
    /// Exactly these anomalies.
    pub fn new<'a>(anomalies: impl IntoIterator<Item = &'a Anomaly>) -> Sought {
        Sought(anomalies.into_iter().map(identity).collect())
    }

    /// The anomaly of the headline of a run.
    pub(super) fn headline(judgement: &Judgement) -> Sought {
        let headline = judgement.explanations.first().map_or(0, |explanation| explanation.anomaly);
        Sought::new(judgement.anomalies().nth(headline)).with_synonyms(judgement)
    }

    /// The same, and the anomalies that its checker has found after the same faults. One loss can have
    /// several such effects, and that of the headline may be the rarest.
    pub(super) fn headline_and_related(judgement: &Judgement) -> Sought {
        let findings = judgement.findings.iter().enumerate();
        let all = findings.flat_map(|(at, it)| it.anomalies.iter().map(move |own| (at, own)));
        let all = Vec::from_iter(all);
        let mut explained = judgement.explanations.iter().filter_map(|explanation| {
            let (finding, anomaly) = *all.get(explanation.anomaly)?;
            Some((finding, anomaly, &explanation.candidates))
        });
        let mut sought = Sought::headline(judgement);
        let Some((finding, headline, faults)) = explained.next() else { return sought };
        for (other_finding, other, other_faults) in explained {
            let has_same_faults = other_faults.iter().any(|fault| faults.contains(fault));
            let is_alike =
                other_finding == finding && is_of_checker(headline) && is_of_checker(other);
            if is_alike && has_same_faults {
                sought.0.insert(identity(other));
            }
        }
        sought
    }

    /// Adds the names that the same violations as in this run can have in another run.
    #[must_use]
    pub fn with_synonyms(mut self, judgement: &Judgement) -> Sought {
        let of_registers =
            judgement.findings.iter().filter(|finding| finding.checker == "linearizable");
        let is_outdated =
            |anomaly: &Anomaly| self.includes(anomaly) && OUTDATED_VALUE.contains(&&*anomaly.name);
        if of_registers.flat_map(|finding| &finding.anomalies).any(is_outdated) {
            self.0.extend(OUTDATED_VALUE.map(Symptom::from));
        }
        self
    }

    /// Whether this is one of them.
    pub fn includes(&self, anomaly: &Anomaly) -> bool {
        self.0.contains(&identity(anomaly))
    }

    /// Whether a run has shown one of them.
    pub fn is_shown_by(&self, judgement: &Judgement) -> bool {
        judgement.anomalies().any(|anomaly| self.includes(anomaly))
    }

    /// Their names.
    pub fn names(&self) -> BTreeSet<String> {
        self.0.iter().map(|symptom| symptom.name.clone()).collect()
    }

    /// As in `stale-read or lost-write`.
    pub(super) fn described(&self) -> String {
        Vec::from_iter(self.0.iter().map(Symptom::to_string)).join(" or ")
    }
}

#[cfg(test)]
pub(super) mod tests {
    use danso_record::Finding;
    use danso_record::explanation::Explanation;
    use danso_vocab::evidence::Source;

    use super::*;

    pub(in crate::shrink) fn anomaly(name: &'static str, output: &[&str]) -> Anomaly {
        Anomaly::new(name, format!("there is a {name}")).with_all(Source::Node.lines(output))
    }

    pub(in crate::shrink) fn judgement(checker: &'static str, all: &[&Anomaly]) -> Judgement {
        let findings = vec![Finding::invalid(checker, all.iter().copied().cloned().collect())];
        Judgement { findings, ..Judgement::default() }
    }

    #[test]
    fn a_crash_with_another_reason_is_another_anomaly() {
        let crash = |line| anomaly(CRASHED, &[line]);
        let stated = Sought::new([&crash("fatal: page 7 is lost")]);
        assert!(stated.includes(&crash("fatal: page 12 is lost")));
        assert!(!stated.includes(&crash("fatal: the index is corrupt")));
        assert!(!stated.includes(&crash("listening")));
        let silent = Sought::new([&crash("listening")]);
        assert!(silent.includes(&crash("elected")));
        assert!(!silent.includes(&crash("fatal: the index is corrupt")));
    }

    #[test]
    fn only_anomalies_of_the_same_checker_after_the_same_faults_are_related_to_the_headline() {
        let [twice, lost, phantom, crash] =
            ["duplicate-delivery", "lost-message", "unexpected-message", CRASHED]
                .map(|name| anomaly(name, &[]));
        let mut run = judgement("queue", &[&lost, &twice, &phantom]);
        run.findings.push(Finding::invalid("crashes", vec![crash]));
        let explanation = |(anomaly, fault)| Explanation {
            anomaly,
            candidates: vec![fault],
            ..Explanation::default()
        };
        run.explanations = [(1, 7), (0, 7), (2, 3), (3, 7)].map(explanation).into();
        assert_eq!(Sought::headline(&run), Sought::new([&twice]));
        assert_eq!(Sought::headline_and_related(&run), Sought::new([&twice, &lost]));
    }

    #[test]
    fn only_a_sought_outdated_value_has_synonyms() {
        let [stale, lost, other] =
            ["stale-read", "lost-write", "thin-air"].map(|name| anomaly(name, &[]));
        let run = judgement("linearizable", &[&stale, &other]);
        assert!(Sought::new([&stale]).with_synonyms(&run).includes(&lost));
        assert!(!Sought::new([&other]).with_synonyms(&run).includes(&lost));
    }
}

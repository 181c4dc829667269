//! The reason of a verdict.

use danso_record::{Finding, Judgement, inert};
use danso_vocab::{Unchecked, Verdict};

use crate::explanation::MAX_REASON;
use crate::{recovery, system};

/// One violation suffices as the reason, and a counterexample or a crash explains more than a check
/// or a line of a log. Otherwise every reason counts.
pub(crate) fn reason(verdict: Verdict, findings: &[Finding]) -> String {
    let decisive = findings.iter().filter(|finding| finding.verdict == verdict);
    if verdict != Verdict::Invalid {
        return decisive.map(|finding| finding.reason.as_str()).collect::<Vec<_>>().join("; ");
    }
    let clearest = decisive.max_by_key(|finding| {
        (finding.checker != recovery::NAME, !system::NAMES.contains(&&*finding.checker))
    });
    clearest.map(|finding| finding.reason.clone()).unwrap_or_default()
}

/// The end of the reason of a valid verdict.
pub(crate) fn of_waivers(verdict: Verdict, waived: &[Unchecked]) -> String {
    let mut names: Vec<_> = waived.iter().map(|unchecked| unchecked.property.name()).collect();
    names.dedup();
    if verdict != Verdict::Valid || names.is_empty() {
        return String::new();
    }
    format!("; waived: {}", names.join(", "))
}

/// Makes the reason of an explained run describe the anomaly of its headline.
pub fn align_reason(judgement: &mut Judgement) {
    let Some(headline) = judgement.explanations.first() else { return };
    let findings = judgement.findings.iter();
    let mut all =
        findings.flat_map(|finding| finding.anomalies.iter().map(move |it| (finding, it)));
    let Some((finding, anomaly)) = all.nth(headline.anomaly) else { return };
    if finding.verdict != Verdict::Invalid {
        return;
    }
    // An explanation may show a simpler part of its anomaly, such as one lost write of a cycle.
    let is_reduced = headline.pair.is_none()
        && !headline.because.is_empty()
        && headline.because != inert::clip(&anomaly.because, MAX_REASON);
    let because = if is_reduced { &headline.because } else { &anomaly.because };
    // The reason of a finding describes its first anomaly, and rules may have added remarks.
    let first = &finding.anomalies[0];
    judgement.reason = match finding.reason.strip_prefix(&first.because) {
        Some(remarks) => format!("{because}{remarks}"),
        None if first.name == anomaly.name && !is_reduced => finding.reason.clone(),
        None => because.clone(),
    };
}

#[cfg(test)]
mod tests {
    use danso_record::Anomaly;
    use danso_record::explanation::Explanation;

    use super::*;

    #[test]
    fn the_reason_describes_the_anomaly_of_the_headline() {
        let anomaly = |name: &'static str| Anomaly::new(name, format!("a {name}"));
        let mut checked =
            Finding::invalid("checker", vec![anomaly("stale-read"), anomaly("lost-write")]);
        checked.reason += "; a remark";
        let findings = vec![checked, Finding::invalid("crashes", vec![anomaly("node-crashed")])];
        let reasons = [0, 1, 2].map(|anomaly| {
            let explanations = vec![Explanation { anomaly, ..Default::default() }];
            let mut judgement =
                Judgement { findings: findings.clone(), explanations, ..Judgement::default() };
            align_reason(&mut judgement);
            judgement.reason
        });
        assert_eq!(reasons, ["a stale-read; a remark", "a lost-write; a remark", "a node-crashed"]);
    }
}

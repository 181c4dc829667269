//! Recovers from the history what the first releases did not store about their anomalies.

use danso_record::Judgement;
use danso_vocab::evidence::Source;
use danso_vocab::{Anomaly, Evidence, History, Plan, Verdict};

/// The releases whose `results.json` has no field `judgement`.
const WITHOUT_DETAILS: [&str; 2] = ["0.1.0", "0.1.1"];

/// Whether the anomalies of a stored judgement lack their subjects, pairs and failures.
pub fn is_incomplete(judgement: &Judgement) -> bool {
    judgement.verdict == Verdict::Invalid && WITHOUT_DETAILS.contains(&judgement.release.as_str())
}

/// Adds what an [incomplete](is_incomplete) judgement lacks. Verdicts and texts stay as they were
/// stored.
pub fn complete(history: &History, plan: &Plan, judgement: &mut Judgement) {
    if !is_incomplete(judgement) {
        return;
    }
    for finding in danso_judge::system_findings(history, plan) {
        let stored =
            judgement.findings.iter_mut().filter(|stored| stored.checker == finding.checker);
        for (stored, again) in
            stored.flat_map(|stored| &mut stored.anomalies).zip(finding.anomalies)
        {
            if stored.name == again.name {
                adopt(stored, again);
            }
        }
    }
    danso_judge::add_pairs(history, judgement);
}

/// Gives a stored anomaly the data of the same one that was found `again`.
fn adopt(stored: &mut Anomaly, again: Anomaly) {
    // The lines of a crash were all read as output, but danso has added some.
    for evidence in &mut stored.evidence {
        if let Evidence::Output(Source::Node, line) = evidence {
            let same = again.evidence.iter().find(|other| other.to_string() == *line);
            *evidence = same.cloned().unwrap_or_else(|| Evidence::Text(line.clone()));
        }
    }
    stored.subject = again.subject;
    stored.failure = again.failure;
    stored.is_output_cut = again.is_output_cut;
}

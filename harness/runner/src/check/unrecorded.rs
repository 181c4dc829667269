//! Updates whose value is not in the history: the server chose it, and its response was lost. Such
//! a value may be the result of a later read.

use danso_vocab::{Finding, History, Value, Verdict};

/// The findings without anomalies that an unrecorded value may explain.
pub fn discount(history: &History, findings: Vec<Finding>) -> Vec<Finding> {
    let Some(first) = history.unrecorded().next() else { return findings };
    let is_explained = |key: Option<&Value>| {
        let same = |op: danso_vocab::Op<'_>| op.key().as_deref() == key;
        key.is_none() || history.unrecorded().any(same)
    };
    let each = findings.into_iter().map(|finding| {
        if finding.verdict != Verdict::Invalid {
            return finding;
        }
        let found = finding.anomalies.len();
        let (checker, because) = (finding.checker.clone(), finding.reason.clone());
        let certain = finding.anomalies.into_iter().filter(|a| !is_explained(a.key.as_ref()));
        let certain: Vec<_> = certain.collect();
        if certain.is_empty() {
            let why = format!(
                "{first} stored a value that the history does not name, which may explain this: {because}"
            );
            return Finding::unknown(checker, why);
        }
        let is_reduced = certain.len() < found;
        let mut left = Finding::invalid(checker, certain);
        left.stats = finding.stats;
        if is_reduced {
            // Reports take the number of anomalies from these, which include the dropped ones.
            left.stats.retain(|stat, _| {
                let is_anomaly = left.anomalies.iter().any(|anomaly| anomaly.name == *stat);
                stat != "keys-violated" && !stat.starts_with("anomalies-") && !is_anomaly
            });
        }
        left
    });
    each.collect()
}

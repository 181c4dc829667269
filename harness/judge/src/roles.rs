//! Adds the roles of nodes to the sentences of a run: `hotel/n3` for `n3`.

use danso_record::{Anomaly, Finding, NodeNames};
use danso_vocab::results::FaultReport;
use danso_vocab::{History, Plan};

/// Rewrites reasons, anomalies and the effects of faults.
pub(crate) fn name(
    history: &History,
    plan: Option<&Plan>,
    findings: &mut [Finding],
    faults: &mut [FaultReport],
) {
    let names = NodeNames::new(plan);
    if names == NodeNames::default() {
        return;
    }
    for fault in faults {
        fault.effect = names.annotate(&fault.effect, &|_| false);
    }
    for finding in findings {
        let first = finding.anomalies.first();
        let is_data = |word: &str| first.is_some_and(|anomaly| in_data(history, anomaly, word));
        finding.reason = names.annotate(&finding.reason, &is_data);
        for anomaly in &mut finding.anomalies {
            let is_data = |word: &str| in_data(history, anomaly, word);
            anomaly.because = names.annotate(&anomaly.because, &is_data);
        }
    }
}

/// Whether a word that looks like a node may be a key or a value of the anomaly's operations.
fn in_data(history: &History, anomaly: &Anomaly, word: &str) -> bool {
    let ops = anomaly.ops.iter().filter_map(|id| history.op(*id)).map(|op| op.to_string());
    let mut texts = anomaly.key.iter().map(ToString::to_string).chain(ops);
    texts.any(|text| text.split(|c: char| !c.is_alphanumeric() && c != '-').any(|own| own == word))
}

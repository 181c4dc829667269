//! Anomalies after a power failure of a node whose `sync` and `syncfs` could not be intercepted.

use danso_engine::cluster::SYNCS_UNSEEN;
use danso_vocab::{Finding, History, Note, Verdict};

/// The faults that discard unsynced data.
const POWER_FAILURES: [&str; 2] = ["power-failure", "fsync-lie"];

/// States that limit with each anomaly. If the node seems to make such calls, danso's disk may have
/// caused the anomaly, and its finding becomes `unknown`.
pub(crate) fn excuse(history: &History, findings: &mut [Finding]) {
    let notes = || history.notes().map(|(_, _, note)| note);
    let lost_power = |unseen: &&Note| {
        let mut failures = notes().filter(|note| POWER_FAILURES.contains(&&*note.f));
        failures.any(|failure| unseen.nodes.iter().any(|node| failure.nodes.contains(node)))
    };
    let unseen = notes().filter(|note| note.f == SYNCS_UNSEEN).filter(lost_power);
    let unseen = unseen.filter_map(|note| Some((note.nodes.first()?, note.value.str())));
    let Some((node, caller)) = unseen.min_by_key(|(_, caller)| caller.is_none()) else { return };
    let limit = format!(
        "danso could not intercept `sync` and `syncfs` of {node}, so its power failure ignored them"
    );
    for finding in findings.iter_mut().filter(|finding| finding.verdict == Verdict::Invalid) {
        if let Some(caller) = caller {
            finding.verdict = Verdict::Unknown;
            finding.anomalies.clear();
            finding.reason = format!(
                "{limit}, but {caller} has such a call; use fsync, or local nodes with seccomp \
                 notifications (see `danso doctor`). That may explain this result: {}",
                finding.reason
            );
        }
        finding.anomalies.iter_mut().for_each(|anomaly| anomaly.explain.push(limit.clone()));
    }
}

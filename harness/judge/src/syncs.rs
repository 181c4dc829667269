//! Anomalies after a power failure of a node whose `sync` and `syncfs` could not be intercepted.

use danso_record::notes::NodeNote;
use danso_record::{Evidence, Finding, Timeline, fault_kind};
use danso_vocab::{NodeId, Verdict};

/// The faults that discard unsynced data.
const POWER_FAILURES: [&str; 2] = [fault_kind::POWER_FAILURE, fault_kind::FSYNC_LIE];

/// States that limit with each anomaly. If the node seems to make such calls, danso's disk may have
/// caused the anomaly, and its finding becomes `unknown`.
pub(crate) fn excuse(timeline: &Timeline<'_>, findings: &mut [Finding]) {
    let lost_power =
        |node: &NodeId| {
            timeline.faults.injected.iter().any(|fault| {
                POWER_FAILURES.contains(&fault.what.kind) && fault.nodes.contains(node)
            })
        };
    let unseen = timeline.nodes.events.iter().filter_map(|event| match event.what {
        NodeNote::SyncsUnseen(caller) => {
            Some((event.nodes.iter().copied().find(lost_power)?, caller))
        }
        _ => None,
    });
    let Some((node, caller)) = unseen.min_by_key(|(_, caller)| caller.is_none()) else { return };
    let limit = format!(
        "danso could not intercept `sync` and `syncfs` of {node}, so its power failure ignored them"
    );
    for finding in findings.iter_mut().filter(|finding| finding.verdict == Verdict::Invalid) {
        if let Some(caller) = caller {
            finding.retract(format!(
                "{limit}, but {caller} has such a call; use fsync, or local nodes with seccomp \
                 notifications (see `danso doctor`). That may explain this result: {}",
                finding.reason
            ));
        }
        for anomaly in &mut finding.anomalies {
            anomaly.evidence.push(Evidence::Text(limit.clone()));
        }
    }
}

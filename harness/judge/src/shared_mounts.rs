//! Runs in which a node wrote to its copy of a mount that it should share with others.

use danso_record::{Finding, Timeline};
use danso_vocab::Verdict;

use super::coverage;

/// The maximum number of writes that are named.
const MAX_NAMED: usize = 5;

/// Makes such a run `unknown`: separate copies can both cause anomalies and hide them. Returns the doubt.
pub(crate) fn judge(timeline: &Timeline<'_>, findings: &mut [Finding]) -> Option<String> {
    let writes = &timeline.shared_writes;
    if writes.is_empty() {
        return None;
    }
    let mut named = writes[..writes.len().min(MAX_NAMED)].join(", ");
    if writes.len() > MAX_NAMED {
        named += &format!(" (and {} more)", writes.len() - MAX_NAMED);
    }
    let gap = format!(
        "{named}, but each node has its own copy; if no other node needs this data, list the mount \
         in `mounts` of the service, or in `volumes` for a new volume"
    );
    for finding in findings {
        let reason = match (finding.checker == coverage::NAME, finding.verdict) {
            (true, Verdict::Valid) => gap.clone(),
            (true, _) => format!("{gap}; {}", finding.reason),
            (false, Verdict::Invalid) => {
                format!("a write to a shared mount may explain this result: {}", finding.reason)
            }
            (false, _) => continue,
        };
        finding.retract(reason);
    }
    Some(gap)
}

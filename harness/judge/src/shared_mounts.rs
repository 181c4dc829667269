//! Runs in which a node wrote to its copy of a mount that it should share with others.

use danso_engine::cluster::SHARED_WRITE;
use danso_vocab::{Finding, History, Verdict};

use super::coverage;

/// The maximum number of writes that are named.
const MAX_NAMED: usize = 5;

/// Makes such a run `unknown`: separate copies can both cause anomalies and hide them.
pub(crate) fn judge(history: &History, findings: &mut [Finding]) {
    let notes = history.notes().filter(|(_, _, note)| note.f == SHARED_WRITE);
    let writes: Vec<_> = notes.filter_map(|(_, _, note)| note.value.str()).collect();
    if writes.is_empty() {
        return;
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
        finding.reason = match (finding.checker == coverage::NAME, finding.verdict) {
            (true, Verdict::Valid) => gap.clone(),
            (true, _) => format!("{gap}; {}", finding.reason),
            (false, Verdict::Invalid) => {
                format!("a write to a shared mount may explain this result: {}", finding.reason)
            }
            (false, _) => continue,
        };
        finding.verdict = Verdict::Unknown;
        finding.anomalies.clear();
    }
}

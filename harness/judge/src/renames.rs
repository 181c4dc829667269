//! Anomalies after a power failure that left a renamed file without its data, which ext4 prevents.

use danso_record::{Evidence, Finding};

use crate::case::Case;

/// Says so in each anomaly that showed after such a fault.
pub(crate) fn mention(case: Case<'_>, findings: &mut [Finding]) {
    let faults = case.timeline.faults.injected.iter();
    let renames: Vec<_> = faults
        .filter_map(|it| Some((it.time, it.what.crash_state()?.unsynced_renames.pop()?)))
        .collect();
    for anomaly in findings.iter_mut().flat_map(|finding| &mut finding.anomalies) {
        if let Some((_, file)) =
            renames.iter().rfind(|(time, _)| *time <= case.period_of(anomaly).1)
        {
            anomaly.evidence.push(Evidence::Advice(format!(
                "A power failure lost the data of {file}, which was renamed over another file \
                 without a sync. XFS can do that; ext4's defaults prevent it."
            )));
        }
    }
}

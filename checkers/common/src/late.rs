//! The statistics with which a finding says that later reads could change it. A finding has them only
//! if its last reads lack something.

use danso_vocab::Finding;

/// The number of elements, messages, increments or final values that the last reads lack.
pub const MISSING: &str = "missing";
/// The number of anomalies that no later read can remove.
pub const PERMANENT: &str = "permanent-anomalies";
/// The number of distinct states that replicas showed after the last update. It grows while they
/// catch up, even where [`MISSING`] does not shrink, as for registers.
pub const STATES: &str = "states-after-updates";

/// 1 if a finding is not valid because sagas were still open at `expect.deadline`, and has no other anomaly.
#[doc(hidden)]
pub const OVERDUE: &str = "only-overdue";

/// The value of one of these statistics.
pub fn stat(finding: &Finding, name: &str) -> u64 {
    finding.stats.get(name).copied().unwrap_or(0)
}

//! The names of the anomalies that only a run can show.

/// The anomaly of a node that terminated unexpectedly.
pub const CRASHED: &str = "node-crashed";
/// The anomaly of a system that does not work at the deadline.
pub const NO_RECOVERY: &str = "no-recovery";
/// The anomaly of a run in which fewer operations succeeded than its test requires.
pub const UNAVAILABLE: &str = "unavailable";
/// The anomaly of a violated `[[check]]`.
pub const CHECK_VIOLATED: &str = "check-violated";
/// The anomaly of a line that matches `expect.logs-lack`.
pub const LOG_MATCHED: &str = "log-matched";
/// The anomaly of a false `always` or a reached `unreachable`.
pub const ASSERTION_VIOLATED: &str = "assertion-violated";

//! The names of the anomalies that only a run can show, and what judge and reports ask about them.

use danso_vocab::evidence::FieldRow;
use danso_vocab::{Anomaly, Evidence};

use crate::inert;

/// A node terminated unexpectedly.
pub const CRASHED: &str = "node-crashed";
/// A node did not start again after a crash.
pub const NOT_RECOVERED: &str = "not-recovered";
/// The system does not work at the deadline.
pub const NO_RECOVERY: &str = "no-recovery";
/// The anomalies of a saga that is open for too long.
pub const OPEN_SAGA: [&str; 2] = ["incomplete-saga", "missing-compensation"];
/// Their subject if the system has not ended the saga by `expect.deadline`, and may still do so.
pub const STILL_OPEN: &str = "still open at the deadline";
/// Fewer operations succeeded than the test requires.
pub const UNAVAILABLE: &str = "unavailable";
/// A `[[check]]` is violated.
pub const CHECK_VIOLATED: &str = "check-violated";
/// A line matches `expect.logs-lack`.
pub const LOG_MATCHED: &str = "log-matched";
/// A sanitizer or a race detector has reported a defect.
pub const SANITIZER_REPORT: &str = "sanitizer-report";
/// An `always` was false, or an `unreachable` was reached.
pub const ASSERTION_VIOLATED: &str = "assertion-violated";

/// The most fields of a trial that are shown.
const MAX_FIELDS: usize = 30;

/// Whether this is a failure to recover that lasted until the end of the run. One that ended
/// earlier marks its last error.
pub fn is_final_outage(anomaly: &Anomaly) -> bool {
    anomaly.name == NO_RECOVERY && anomaly.marks().next().is_none()
}

/// The first fields in which the trial of an anomaly differs from the serial orders, as inert text.
pub fn field_rows(anomaly: &Anomaly) -> Vec<FieldRow> {
    let rows = anomaly.evidence.iter().filter_map(|line| match line {
        Evidence::Field(FieldRow { field, values, alone }) => Some(FieldRow {
            alone: alone.as_ref().map(|it| it.each_ref().map(|text| inert::brief(text, 160))),
            field: inert::brief(field, 200),
            values: values.each_ref().map(|value| inert::brief(value, 160)),
        }),
        _ => None,
    });
    rows.take(MAX_FIELDS).collect()
}

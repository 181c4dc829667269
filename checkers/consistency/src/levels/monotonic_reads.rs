//! Monotonic reads. What a process reads never becomes older.

use super::Level;
use crate::object::VERSIONED;
use crate::rule::SessionGuarantee;
use crate::sessions::rule;

pub(super) const LEVEL: Level = Level {
    name: "monotonic-reads",
    implies: &[],
    anomalies: &["non-monotonic-read"],
    objects: VERSIONED,
    decide: |analysis| {
        analysis.decide("non-monotonic-read", rule(SessionGuarantee::MonotonicReads))
    },
};

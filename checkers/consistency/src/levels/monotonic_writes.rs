//! Monotonic writes. A process that has read a write of another one also reads those that this one
//! made before, or something newer.

use super::Level;
use crate::object::TRACEABLE;
use crate::rule::SessionGuarantee;
use crate::sessions::rule;

pub(super) const LEVEL: Level = Level {
    name: "monotonic-writes",
    implies: &[],
    anomalies: &["reordered-writes"],
    objects: TRACEABLE,
    decide: |analysis| analysis.decide("reordered-writes", rule(SessionGuarantee::MonotonicWrites)),
};

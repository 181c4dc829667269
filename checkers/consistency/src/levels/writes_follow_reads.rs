//! Writes follow reads. A process that has read a write of another one also reads what this one had
//! read before it wrote, or something newer.

use super::Level;
use crate::object::TRACEABLE;
use crate::rule::SessionGuarantee;
use crate::sessions::rule;

pub(super) const LEVEL: Level = Level {
    name: "writes-follow-reads",
    implies: &[],
    anomalies: &["missed-cause"],
    objects: TRACEABLE,
    decide: |analysis| analysis.decide("missed-cause", rule(SessionGuarantee::WritesFollowReads)),
};

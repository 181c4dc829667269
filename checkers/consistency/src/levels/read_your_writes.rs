//! Read your writes. A process reads what it wrote, or something newer.

use super::Level;
use crate::object::VERSIONED;
use crate::rule::SessionGuarantee;
use crate::sessions::rule;

pub(super) const LEVEL: Level = Level {
    name: "read-your-writes",
    implies: &[],
    anomalies: &["missed-own-write"],
    objects: VERSIONED,
    decide: |analysis| analysis.decide("missed-own-write", rule(SessionGuarantee::ReadYourWrites)),
};

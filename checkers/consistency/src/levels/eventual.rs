//! Eventual consistency: once writes have stopped, all replicas return the same value, one that was
//! written.

use super::Level;
use crate::object::REPLICATED;

pub(super) const LEVEL: Level = Level {
    name: "eventual",
    implies: &[],
    anomalies: &["divergence", "lost-write", "invented-value", "aborted-read"],
    objects: REPLICATED,
    decide: |analysis| analysis.decide_convergence(false),
};

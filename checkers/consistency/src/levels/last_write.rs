//! Eventual consistency where the last write wins: once writes have stopped, all replicas return
//! the value that was written last in real time.

use super::Level;
use crate::object::TRACEABLE;

pub(super) const LEVEL: Level = Level {
    name: "last-write",
    implies: &["eventual"],
    anomalies: &["divergence", "lost-write", "invented-value", "aborted-read"],
    objects: TRACEABLE,
    decide: |analysis| analysis.decide_convergence(true),
};

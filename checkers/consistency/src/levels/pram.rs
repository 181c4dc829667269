//! PRAM (pipelined random access memory; Lipton and Sandberg 1988), also known as FIFO consistency. One
//! order of all writes explains what a process reads. It respects the order in which each process
//! wrote, and the session order of the reader. Other processes may see another order.

use super::Level;
use crate::arrival_order::{Propagation, explains_reads};
use crate::object::TRACEABLE;
use crate::rule::{ReadScope, Rule, Visibility};
use crate::version_order::{View, find_violation_per_process, is_quickly_sequential};

const ANOMALY: &str = "misordered-writes";

pub(super) const LEVEL: Level = Level {
    name: "pram",
    implies: &["read-your-writes", "monotonic-reads", "monotonic-writes"],
    anomalies: &[ANOMALY],
    objects: TRACEABLE,
    decide: |analysis| analysis.decide(ANOMALY, RULE),
};

pub(crate) const RULE: Rule = Rule {
    find_violation: |execution, limits| {
        if explains_reads(execution, Propagation::Fifo) || is_quickly_sequential(execution, limits)
        {
            return Ok(None);
        }
        find_violation_per_process(execution, View::Pram, limits)
    },
    scope: ReadScope::PerProcess,
    visibility: Visibility::Pram,
};

//! Causal consistency, as in causal memory (Ahamad et al. 1995). One order of all writes explains what
//! a process reads. In it, a write comes after everything that can have influenced it. Other
//! processes may see another order.

use super::Level;
use crate::arrival_order::{Propagation, explains_reads};
use crate::object::TRACEABLE;
use crate::rule::{ReadScope, Rule, Visibility};
use crate::version_order::{View, find_violation_per_process, is_quickly_sequential};

const ANOMALY: &str = "causality-violation";

pub(super) const LEVEL: Level = Level {
    name: "causal",
    implies: &["pram", "writes-follow-reads"],
    anomalies: &[ANOMALY],
    objects: TRACEABLE,
    decide: |analysis| analysis.decide(ANOMALY, RULE),
};

pub(crate) const RULE: Rule = Rule {
    find_violation: |execution, limits| {
        if explains_reads(execution, Propagation::Causal)
            || is_quickly_sequential(execution, limits)
        {
            return Ok(None);
        }
        find_violation_per_process(execution, View::Causal, limits)
    },
    scope: ReadScope::PerProcess,
    visibility: Visibility::Causal,
};

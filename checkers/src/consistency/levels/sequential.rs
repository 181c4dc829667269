//! Sequential consistency (Lamport 1979): one order of all operations explains all reads. It
//! respects session order, but not to real time.

use super::Level;
use crate::consistency::greedy_order::finds_order;
use crate::consistency::object::REPLICATED;
use crate::consistency::rule::{ReadScope, Rule, Visibility};
use crate::consistency::version_order::{View, find_violation, guess_version_order};

const ANOMALY: &str = "non-sequential";

pub(super) const LEVEL: Level = Level {
    name: "sequential",
    implies: &["causal", "causal+"],
    anomalies: &[ANOMALY],
    objects: REPLICATED,
    decide: |analysis| analysis.decide(ANOMALY, RULE),
};

pub(in crate::consistency) const RULE: Rule = Rule {
    find_violation: |execution, limits| {
        if finds_order(execution) {
            return Ok(None);
        }
        find_violation(execution, View::Sequential, &guess_version_order(execution), limits)
    },
    scope: ReadScope::Global,
    visibility: Visibility::Sequential,
};

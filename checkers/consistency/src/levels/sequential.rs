//! Sequential consistency (Lamport 1979): one order of all operations explains all reads. It
//! respects session order, but not to real time.

use super::Level;
use crate::greedy_order::finds_order;
use crate::object::REPLICATED;
use crate::rule::{ReadScope, Rule, Visibility};
use crate::version_order::{View, find_violation, guess_version_order};

const ANOMALY: &str = "non-sequential";

pub(super) const LEVEL: Level = Level {
    name: "sequential",
    implies: &["causal", "causal+"],
    anomalies: &[ANOMALY],
    objects: REPLICATED,
    decide: |analysis| analysis.decide(ANOMALY, RULE),
};

pub(crate) const RULE: Rule = Rule {
    find_violation: |execution, limits| {
        if finds_order(execution) {
            return Ok(None);
        }
        find_violation(execution, View::Sequential, &guess_version_order(execution), limits)
    },
    scope: ReadScope::Global,
    visibility: Visibility::Sequential,
};

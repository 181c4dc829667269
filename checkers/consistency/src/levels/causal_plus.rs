//! Causal convergence, which is what stores with causal delivery and last-writer-wins provide (COPS:
//! Lloyd et al. 2011). One order of all writes explains the reads of all processes, if each shows the
//! last write among those that can have influenced it.
//!
//! It neither implies causal memory nor follows from it (Bouajjani, Enea, Guerraoui and Hamza, *On
//! Verifying Causal Consistency*, POPL 2017, figure 2).

use super::Level;
use crate::arrival_order::{Propagation, explains_reads};
use crate::causal_convergence;
use crate::object::TRACEABLE;
use crate::rule::{ReadScope, Rule, Visibility};
use crate::version_order::is_quickly_sequential;

const ANOMALY: &str = "conflicting-order";

pub(super) const LEVEL: Level = Level {
    name: "causal+",
    implies: &["read-your-writes", "monotonic-reads", "monotonic-writes", "writes-follow-reads"],
    anomalies: &[ANOMALY],
    objects: TRACEABLE,
    decide: |analysis| analysis.decide(ANOMALY, RULE),
};

pub(crate) const RULE: Rule = Rule {
    find_violation: |execution, limits| {
        if explains_reads(execution, Propagation::LastWriterWins)
            || is_quickly_sequential(execution, limits)
        {
            return Ok(None);
        }
        causal_convergence::find_violation(execution, limits)
    },
    scope: ReadScope::CausalPast,
    visibility: Visibility::Convergent,
};

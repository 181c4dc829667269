//! Causal convergence, which is what stores with causal delivery and last-writer-wins provide (COPS:
//! Lloyd et al. 2011). One order of all writes explains the reads of all processes, if each shows the
//! last write among those that can have influenced it.
//!
//! It neither implies causal memory nor follows from it (Bouajjani, Enea, Guerraoui and Hamza, *On
//! Verifying Causal Consistency*, POPL 2017, figure 2).

use super::arrivals::{Order, explain};
use super::causes;
use super::explain::Reads;
use super::levels::{COMPLETE, Level};
use super::orders::is_sequential;
use super::past::Past;
use super::subject::Rule;

const ANOMALY: &str = "conflicting-order";

pub(super) const LEVEL: Level = Level {
    name: "causal+",
    implies: &["read-your-writes", "monotonic-reads", "monotonic-writes", "writes-follow-reads"],
    anomalies: &[ANOMALY],
    objects: COMPLETE,
    decide: |subject| subject.judge(ANOMALY, RULE),
};

pub(super) const RULE: Rule = Rule {
    breach: |memory, limits| {
        if explain(memory, Order::Invocations) || is_sequential(memory, limits) {
            return Ok(None);
        }
        causes::breach(memory, limits)
    },
    reads: Reads::Influenced,
    past: Past::Causes,
};

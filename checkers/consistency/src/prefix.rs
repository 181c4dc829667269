//! A fast path for violations on registers: decides a level for the first operations of a history.
//!
//! Replicas that violate a level often do so early, and a violation in a prefix is one of the whole
//! history: an order that explains all reads also explains the first ones without the writes that
//! begin later. The cost does not depend on the length of the history.

use danso_vocab::Limits;

use super::execution::{Execution, Source};
use super::greedy_order::finds_order;
use super::ids::OpIdx;
use super::rule::Rule;

/// The lengths of the prefixes that are tried.
const PREFIX_LENGTHS: [usize; 2] = [1 << 12, 1 << 16];

/// A prefix is tried only if the history is at least this many times as long.
const MIN_LENGTH_RATIO: usize = 4;

/// The states that the search of a prefix may visit.
const MAX_STATES: u64 = 1_000;

/// The length of a prefix that violates a level, and the operations that prove it, if a short search
/// finds them.
pub(super) fn find_violation(
    execution: &Execution,
    rule: Rule,
    limits: &Limits,
) -> Option<(usize, Vec<OpIdx>)> {
    let limits = &Limits { states: limits.states.min(MAX_STATES), ..limits.clone() };
    let is_short = |length: &usize| length * MIN_LENGTH_RATIO <= execution.ops.len();
    PREFIX_LENGTHS.into_iter().filter(is_short).find_map(|length| {
        let prefix = prefix(execution, length);
        let found =
            if finds_order(&prefix) { Ok(None) } else { (rule.find_violation)(&prefix, limits) };
        Some((length, found.ok().flatten()?))
    })
}

/// The first operations. What they read from later ones is left out.
pub(super) fn prefix(execution: &Execution, length: usize) -> Execution {
    let mut ops = execution.ops[..OpIdx::new(length)].to_vec();
    for op in &mut ops {
        if op.source().is_some_and(|write| write.index() >= length) {
            op.read_from = Source::NOTHING;
        }
    }
    Execution { ops, ..*execution }
}

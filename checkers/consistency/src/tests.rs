//! The levels are compared with their literal definitions, see [`oracle`] for registers,
//! [`growing`] for logs, growing sets and growing counters, and [`replayed`] for other objects.
//! [`stores`] does not depend on these definitions: it simulates the protocols that provide the levels.

mod examples;
mod exhaustive;
mod fast_paths;
mod growing;
mod oracle;
mod random;
mod replayed;
mod settled;
mod stores;
mod timed;

use danso_checkers_common::testing::show;
use danso_vocab::{History, Limits, Value};

use super::execution::ImplicitValues;
use super::levels::{LEVELS, causal, causal_plus, implies, number, pram, sequential};
use super::reads_from::ReadsFrom;
use super::rule::{Rule, SessionGuarantee};
use super::sessions::rule;
use oracle::Small;

const NIL: &Value = &Value::Nil;
const IMPLICIT: ImplicitValues<'static> = ImplicitValues { initial: NIL, deleted: NIL };

/// The levels that are decided here, the strongest last.
const RULES: [(&str, Rule); 8] = [
    ("read-your-writes", rule(SessionGuarantee::ReadYourWrites)),
    ("monotonic-reads", rule(SessionGuarantee::MonotonicReads)),
    ("monotonic-writes", rule(SessionGuarantee::MonotonicWrites)),
    ("writes-follow-reads", rule(SessionGuarantee::WritesFollowReads)),
    ("pram", pram::RULE),
    ("causal", causal::RULE),
    ("causal+", causal_plus::RULE),
    ("sequential", sequential::RULE),
];

/// Whether each level allows a history.
fn allowed(history: &History) -> [bool; 8] {
    let reads_from = ReadsFrom::new(history, IMPLICIT).unwrap();
    if reads_from.unwritten_read().unwrap().is_some() {
        return [false; 8];
    }
    RULES.map(|(name, rule)| {
        let found = reads_from.find_violation(rule, &Limits::default());
        found.unwrap_or_else(|why| panic!("{name}: {why}")).is_none()
    })
}

/// Compares the checkers with the definitions, and returns what both say.
fn compare(history: &History) -> [bool; 8] {
    let (got, small) = (allowed(history), Small::new(history));
    for ((name, _), got) in RULES.iter().zip(got) {
        assert_eq!(got, small.is_allowed(name), "{name}\n{}", show(history));
    }
    let level = |at: usize| number(RULES[at].0).unwrap();
    for strong in 0..RULES.len() {
        for weak in (0..RULES.len()).filter(|weak| implies(level(strong), level(*weak))) {
            let (a, b) = (RULES[strong].0, RULES[weak].0);
            assert!(!got[strong] || got[weak], "{a} holds, {b} does not\n{}", show(history));
        }
    }
    got
}

#[test]
fn levels_come_after_those_that_they_imply() {
    for (at, level) in LEVELS.iter().enumerate() {
        assert!(level.implies.iter().all(|name| number(name).is_some_and(|weak| weak < at)));
        assert!(level.anomalies.iter().all(|name| {
            super::ANOMALIES.contains(name)
                || danso_linearizable::linearizable::ANOMALIES.contains(name)
        }));
    }
}

//! The levels are compared with their literal definitions, see [`oracle`] for registers,
//! [`growing`] for logs, growing sets and growing counters, and [`replayed`] for other objects.
//! [`stores`] does not depend on these definitions: it simulates the protocols that provide the levels.

mod examples;
mod exhaustive;
mod growing;
mod oracle;
mod random;
mod replayed;
mod settled;
mod soon;
mod stores;
mod timed;

use danso_checkers_common::testing::show;
use danso_vocab::{History, Limits, Value};

use super::levels::{LEVELS, implies, number};
use super::memory::{Accesses, Begin};
use super::sessions::{Must, rule};
use super::subject::{Rule, breach};
use super::{causal, causal_plus, pram, sequential};
use oracle::Small;

const NIL: &Value = &Value::Nil;
const BEGIN: Begin<'static> = Begin { initial: NIL, deleted: NIL };

/// The levels that are decided here, the strongest last.
const RULES: [(&str, Rule); 8] = [
    ("read-your-writes", rule(Must::OwnWrites)),
    ("monotonic-reads", rule(Must::OwnReads)),
    ("monotonic-writes", rule(Must::EarlierWrites)),
    ("writes-follow-reads", rule(Must::Causes)),
    ("pram", pram::RULE),
    ("causal", causal::RULE),
    ("causal+", causal_plus::RULE),
    ("sequential", sequential::RULE),
];

/// Whether each level allows a history.
fn allowed(history: &History) -> [bool; 8] {
    let accesses = Accesses::new(history, BEGIN).unwrap();
    if accesses.unexplained().unwrap().is_some() {
        return [false; 8];
    }
    RULES.map(|(name, rule)| {
        let found = breach(&accesses, rule, &Limits::default());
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

//! Sequential consistency (Lamport 1979): one order of all operations explains all reads. It keeps
//! to the order of each process, but not to real time.

use super::explain::Reads;
use super::levels::{Level, REPLICATED};
use super::one_order::is_found;
use super::orders::{View, breach, guess};
use super::past::Past;
use super::subject::Rule;

const ANOMALY: &str = "non-sequential";

pub(super) const LEVEL: Level = Level {
    name: "sequential",
    implies: &["causal", "causal+"],
    anomalies: &[ANOMALY],
    objects: REPLICATED,
    decide: |subject| subject.judge(ANOMALY, RULE),
};

pub(super) const RULE: Rule = Rule {
    breach: |memory, limits| match is_found(memory) {
        true => Ok(None),
        false => breach(memory, View::All, &guess(memory), limits),
    },
    reads: Reads::All,
    past: Past::All,
};

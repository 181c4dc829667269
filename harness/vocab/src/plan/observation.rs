//! [`Observation`]: what a run looks at, so that its judge can rely on the absence of trouble.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// Something that a run checks and records. The history of a run that did not look is silent about
/// it, like that of a healthy system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Observation {
    /// Every request and the class of its error, until operations work again after each fault.
    Obligations,
    /// Rounds of final reads until late effects have arrived, and the reads that confirm them.
    LateEffects,
    /// Whether a time limit has stopped the closing operations.
    ClosingLimit,
    /// The clock of each scenario of pairs.
    ScenarioClocks,
}

impl Observation {
    /// Those of every run of this danso.
    pub fn all() -> BTreeSet<Observation> {
        use Observation::{ClosingLimit, LateEffects, Obligations, ScenarioClocks};
        BTreeSet::from([Obligations, LateEffects, ClosingLimit, ScenarioClocks])
    }
}

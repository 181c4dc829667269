//! What a proof must show for a [`Requirement`].

use std::collections::BTreeMap;

use danso_vocab::Value;
use danso_vocab::lean::IntoTree;

use super::{
    ANOMALIES, LEVELS, Requirement, implied, includes, level_prohibits, number, prohibiting,
};

impl Requirement {
    /// Whether every history that satisfies this level satisfies it.
    pub(crate) fn follows_from(&self, level: &str) -> bool {
        let weaker = implied()[number(level)];
        let mut anomalies = ANOMALIES.iter().map(|(name, ..)| *name);
        self.levels.iter().all(|required| weaker >> required & 1 == 1)
            && anomalies.all(|name| !self.prohibits(name) || level_prohibits(level, name))
    }

    /// Whether a history that satisfies it satisfies this level.
    pub(crate) fn implies(&self, level: &str) -> bool {
        let sets = implied();
        self.levels.iter().any(|required| sets[*required] >> number(level) & 1 == 1)
    }

    /// Whether one of the levels, or one of the further anomalies, prohibits all of these anomalies.
    pub(crate) fn prohibits_each(&self, anomalies: &[&str]) -> bool {
        let by_level = |level: &usize| anomalies.iter().all(|a| prohibiting(a) >> level & 1 == 1);
        let by_name = |named: &&str| anomalies.iter().all(|anomaly| includes(named, anomaly));
        !anomalies.is_empty()
            && (self.levels.iter().any(by_level) || self.anomalies.iter().any(by_name))
    }

    /// The parameters that [`Requirement::from_params`] reads.
    pub(crate) fn params(&self) -> BTreeMap<String, Value> {
        let levels: Vec<&str> = self.levels.iter().map(|level| LEVELS[*level].name).collect();
        let levels = if levels.is_empty() { "none".to_owned() } else { levels.join(",") };
        let mut params: BTreeMap<_, _> = [("consistency".to_owned(), levels.into())].into_tree();
        if !self.anomalies.is_empty() {
            params.insert("anomalies".to_owned(), self.anomalies.join(",").into());
        }
        params
    }
}

//! What a proof must show for a [`Requirement`].

use std::collections::BTreeMap;

use danso_vocab::Value;

use super::{
    ANOMALIES, IMPLIED, Requirement, contains, includes, level_index, level_prohibits, prohibiting,
};

impl Requirement {
    /// Whether every history that satisfies this level satisfies it.
    pub(crate) fn follows_from(&self, level: &str) -> bool {
        let weaker = IMPLIED[level_index(level)];
        let mut anomalies = ANOMALIES.iter().map(|(name, ..)| *name);
        self.required().iter().all(|required| contains(weaker, *required))
            && anomalies.all(|name| !self.prohibits(name) || level_prohibits(level, name))
    }

    /// Whether a history that satisfies it satisfies this level.
    pub(crate) fn implies(&self, level: &str) -> bool {
        self.required().iter().any(|required| contains(IMPLIED[*required], level_index(level)))
    }

    /// Whether one of the levels, or one of the further anomalies, prohibits all of these cycles. Each
    /// comes with the anomalies of which it is an instance.
    pub(crate) fn prohibits_each(&self, cycles: &[Vec<&str>]) -> bool {
        let each = |prohibits: &dyn Fn(&str) -> bool| {
            cycles.iter().all(|anomalies| anomalies.iter().any(|anomaly| prohibits(anomaly)))
        };
        let by_level = |level: &usize| each(&|anomaly| contains(prohibiting(anomaly), *level));
        let by_name = |named: &&str| each(&|anomaly| includes(named, anomaly));
        !cycles.is_empty()
            && (self.required().iter().any(by_level) || self.anomalies.iter().any(by_name))
    }

    /// The parameters with which [`Requirement::from_params`] requires the same.
    pub(crate) fn params(&self) -> BTreeMap<String, Value> {
        let levels: Vec<&str> = self.levels().collect();
        let levels = if levels.is_empty() { "none".to_owned() } else { levels.join(",") };
        let mut params = BTreeMap::from([("consistency".to_owned(), levels.into())]);
        if !self.anomalies.is_empty() {
            params.insert("anomalies".to_owned(), self.anomalies.join(",").into());
        }
        params
    }
}

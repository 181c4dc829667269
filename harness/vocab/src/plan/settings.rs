//! [`ChosenSettings`]: the values of `[settings]` in a plan.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::Value;

/// The settings of one run, and what `danso shrink` needs to choose others. The options of the
/// target, the parameters of the workload and the checks have these values filled in.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChosenSettings {
    /// The value of each setting.
    pub choice: BTreeMap<String, Value>,
    /// The default of each setting.
    pub defaults: BTreeMap<String, Value>,
    /// Where they are filled in.
    pub templates: Vec<SettingTemplate>,
    /// Those that are also filled in in faults, so that the plan cannot get other values of them.
    pub fixed: Vec<String>,
}

/// A part of a test that contains placeholders of settings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SettingTemplate {
    /// The keys and indices that lead to it.
    pub path: Vec<String>,
    /// A text, a list of texts, or a table with a placeholder in a key.
    pub text: Value,
}

impl ChosenSettings {
    /// The settings that differ from their defaults.
    pub fn changed(&self) -> BTreeMap<String, Value> {
        let differs = |(name, value): &(String, Value)| self.defaults.get(name) != Some(value);
        self.choice.clone().into_iter().filter(differs).collect()
    }
}

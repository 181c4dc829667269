//! [`ChosenSettings`]: the values of `[settings]` in a plan.

use std::collections::BTreeMap;

use crate::Value;

/// The settings of one run, and what `danso shrink` needs to choose others. The options of the
/// target and the parameters of the workload have these values filled in.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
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
#[derive(Clone, Debug, PartialEq, Eq)]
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

    pub(super) fn from_stored(choice: &Value, source: &Value) -> ChosenSettings {
        let texts = |value: Option<&Value>| -> Vec<String> {
            let list = value.and_then(Value::list).unwrap_or_default();
            list.iter().filter_map(Value::str).map(str::to_owned).collect()
        };
        let template = |stored: &Value| {
            Some(SettingTemplate {
                path: texts(stored.get("path")),
                text: stored.get("text")?.clone(),
            })
        };
        let templates = source.get("templates").and_then(Value::list).unwrap_or_default();
        ChosenSettings {
            choice: choice.map().cloned().unwrap_or_default(),
            defaults: source.get("defaults").and_then(Value::map).cloned().unwrap_or_default(),
            templates: templates.iter().filter_map(template).collect(),
            fixed: texts(source.get("fixed")),
        }
    }

    /// The choice and its source; `None` if there are no settings.
    pub(super) fn to_stored(&self) -> Option<(Value, Value)> {
        let template = |template: &SettingTemplate| {
            let path = template.path.clone().into();
            Value::from_entries([("path", path), ("text", template.text.clone())])
        };
        let source = Value::from_entries([
            ("defaults", Value::Map(self.defaults.clone())),
            ("templates", Value::List(self.templates.iter().map(template).collect())),
            ("fixed", self.fixed.clone().into()),
        ]);
        (!self.choice.is_empty()).then(|| (Value::Map(self.choice.clone()), source))
    }
}

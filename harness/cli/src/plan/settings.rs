//! [`ChosenSettings`]: the values of `[settings]` in a plan.
//!
//! The options of the plan's target and the parameters of its workload have these values filled in.
//! Two further options store the choice, and what `danso shrink` needs to make another one.

pub(crate) mod fill;

use std::collections::BTreeMap;

use danso_vocab::{Plan, Value};

use self::fill::{Choice, Template};
use crate::common::text::as_toml;

/// The option with the value of each setting.
pub(crate) const CHOICE: &str = "settings";
/// The option with the defaults and the templates.
pub(crate) const SOURCE: &str = "settings source";
/// The first key in the path of a template in the options of the target.
pub(crate) const OPTIONS: &str = "options";
/// The first key in the path of a template in the parameters of the workload.
pub(crate) const PARAMS: &str = "params";

/// The settings of one run.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ChosenSettings {
    pub(crate) choice: Choice,
    pub(crate) defaults: Choice,
    /// Where they are filled in.
    pub(crate) templates: Vec<Template>,
    /// Those that are also filled in in faults, so that the plan cannot get other values of them.
    pub(crate) fixed: Vec<String>,
}

impl ChosenSettings {
    /// Those of a plan; none if its test has no `[settings]`.
    pub(crate) fn from_plan(plan: &Plan) -> ChosenSettings {
        let options = &plan.target.options;
        let Some(source) = options.get(SOURCE) else { return ChosenSettings::default() };
        let map = |value: Option<&Value>| value.and_then(Value::map).cloned().unwrap_or_default();
        let texts = |value: Option<&Value>| -> Vec<String> {
            let list = value.and_then(Value::list).unwrap_or_default();
            list.iter().filter_map(Value::str).map(str::to_owned).collect()
        };
        let template = |stored: &Value| {
            Some(Template { path: texts(stored.get("path")), text: stored.get("text")?.clone() })
        };
        let templates = source.get("templates").and_then(Value::list).unwrap_or_default();
        ChosenSettings {
            choice: map(options.get(CHOICE)),
            defaults: map(source.get("defaults")),
            templates: templates.iter().filter_map(template).collect(),
            fixed: texts(source.get("fixed")),
        }
    }

    /// Adds them to a plan, unless there are none.
    pub(crate) fn store(&self, plan: &mut Plan) {
        if self.choice.is_empty() {
            return;
        }
        let template = |template: &Template| {
            let path = template.path.clone().into();
            Value::from_entries([("path", path), ("text", template.text.clone())])
        };
        let source = Value::from_entries([
            ("defaults", Value::Map(self.defaults.clone())),
            ("templates", Value::List(self.templates.iter().map(template).collect())),
            ("fixed", self.fixed.clone().into()),
        ]);
        plan.target.options.insert(CHOICE.to_owned(), Value::Map(self.choice.clone()));
        plan.target.options.insert(SOURCE.to_owned(), source);
    }

    /// The settings that differ from their defaults.
    pub(crate) fn changed(&self) -> Choice {
        let differs = |(name, value): &(String, Value)| self.defaults.get(name) != Some(value);
        self.choice.clone().into_iter().filter(differs).collect()
    }

    /// Fills these values into the templates, and puts them into the options and parameters. The
    /// placeholders of other settings remain.
    pub(crate) fn apply(
        &self,
        values: &Choice,
        options: &mut BTreeMap<String, Value>,
        params: &mut BTreeMap<String, Value>,
    ) {
        let mut root = root(options, params);
        self.templates.iter().for_each(|template| template.apply(&mut root, values));
        let table = |name: &str| root.get(name).and_then(Value::map).cloned().unwrap_or_default();
        (*options, *params) = (table(OPTIONS), table(PARAMS));
    }
}

/// The value in which the paths of templates begin.
pub(crate) fn root(options: &BTreeMap<String, Value>, params: &BTreeMap<String, Value>) -> Value {
    let [options, params] = [options, params].map(|table| Value::Map(table.clone()));
    Value::from_entries([(OPTIONS, options), (PARAMS, params)])
}

/// Removes what is stored about settings from the options of a plan's target.
pub(crate) fn remove(options: &mut BTreeMap<String, Value>) {
    if options.remove(SOURCE).is_some() {
        options.remove(CHOICE);
    }
}

/// Values of settings in one line: `nodes = 1, snapshot-count = 10`.
pub(crate) fn listed(values: &Choice) -> String {
    let each = values.iter().map(|(name, value)| format!("{name} = {}", as_toml(value)));
    each.collect::<Vec<_>>().join(", ")
}

/// The settings of a plan that differ from their defaults, in one line.
pub(crate) fn described(plan: &Plan) -> Option<String> {
    Some(listed(&ChosenSettings::from_plan(plan).changed())).filter(|line| !line.is_empty())
}

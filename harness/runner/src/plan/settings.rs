//! Fills the values of `[settings]` into the options and parameters of a plan.

pub mod fill;

use std::collections::BTreeMap;

use danso_vocab::stored::{ChosenSettings, RunOptions};
use danso_vocab::{Plan, Value};

use self::fill::Choice;
use crate::common::toml::as_toml;

/// The first key in the path of a template in the options of the target.
pub(crate) const OPTIONS: &str = "options";
/// The first key in the path of a template in the parameters of the workload.
pub(crate) const PARAMS: &str = "params";

/// Fills these values into the templates, and puts them into the options and parameters. The
/// placeholders of other settings remain.
pub(crate) fn apply(
    chosen: &ChosenSettings,
    values: &Choice,
    options: &mut BTreeMap<String, Value>,
    params: &mut BTreeMap<String, Value>,
) {
    let mut root = root(options, params);
    chosen.templates.iter().for_each(|template| fill::apply(template, &mut root, values));
    let table = |name: &str| root.get(name).and_then(Value::map).cloned().unwrap_or_default();
    (*options, *params) = (table(OPTIONS), table(PARAMS));
}

/// The value in which the paths of templates begin.
pub fn root(options: &BTreeMap<String, Value>, params: &BTreeMap<String, Value>) -> Value {
    let [options, params] = [options, params].map(|table| Value::Map(table.clone()));
    Value::from_entries([(OPTIONS, options), (PARAMS, params)])
}

/// Values of settings in one line: `nodes = 1, snapshot-count = 10`.
pub fn listed(values: &Choice) -> String {
    let each = values.iter().map(|(name, value)| format!("{name} = {}", as_toml(value)));
    each.collect::<Vec<_>>().join(", ")
}

/// The settings of a plan that differ from their defaults, in one line.
pub fn described(plan: &Plan) -> Option<String> {
    Some(listed(&RunOptions::from_plan(plan).settings.changed())).filter(|line| !line.is_empty())
}

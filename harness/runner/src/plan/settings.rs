//! Fills the values of `[settings]` into the options, parameters and checks of a plan.

pub mod fill;

use std::collections::BTreeMap;

use danso_vocab::plan::ChosenSettings;
use danso_vocab::{Plan, Value};

use self::fill::Choice;
use crate::common::toml::as_toml;

/// The first key in the path of a template in the options of the target.
pub(crate) const OPTIONS: &str = "options";
/// The first key in the path of a template in the parameters of the workload.
pub(crate) const PARAMS: &str = "params";
/// The first key in the path of a template in a `[[check]]`.
pub(crate) const CHECKS: &str = "check";

/// Fills these values into the settings' templates in a plan. The placeholders of other settings remain.
pub(crate) fn apply_to_plan(values: &Choice, plan: &mut Plan) {
    let (options, params) = (&mut plan.target.options, &mut plan.workload.params);
    apply(&plan.settings, values, options, params, &mut plan.inspection.checks);
}

/// The same, for the options, parameters and checks of a test.
pub(crate) fn apply(
    chosen: &ChosenSettings,
    values: &Choice,
    options: &mut BTreeMap<String, Value>,
    params: &mut BTreeMap<String, Value>,
    checks: &mut Vec<Value>,
) {
    let mut root = root(options, params, checks);
    chosen.templates.iter().for_each(|template| fill::apply(template, &mut root, values));
    let table = |name: &str| root.get(name).and_then(Value::map).cloned().unwrap_or_default();
    (*options, *params) = (table(OPTIONS), table(PARAMS));
    *checks = root.get(CHECKS).and_then(Value::list).unwrap_or_default().to_vec();
}

/// The value in which the paths of templates begin.
pub fn root(
    options: &BTreeMap<String, Value>,
    params: &BTreeMap<String, Value>,
    checks: &[Value],
) -> Value {
    let [options, params] = [options, params].map(|table| Value::Map(table.clone()));
    Value::from_entries([(OPTIONS, options), (PARAMS, params), (CHECKS, checks.to_vec().into())])
}

/// Values of settings in one line: `nodes = 1, snapshot-count = 10`.
pub fn listed(values: &Choice) -> String {
    let each = values.iter().map(|(name, value)| format!("{name} = {}", as_toml(value)));
    each.collect::<Vec<_>>().join(", ")
}

/// The settings of a plan that differ from their defaults, in one line.
pub fn described(plan: &Plan) -> Option<String> {
    Some(listed(&plan.settings.changed())).filter(|line| !line.is_empty())
}

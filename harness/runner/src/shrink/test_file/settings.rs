//! The `[settings]` of a written test.

use danso_vocab::{Plan, Value};

use super::{TestFile, without_faults};
use crate::common::toml::{as_toml, inline};
use crate::plan::settings::fill::{NODES, placeholders, setting_of};
use crate::plan::settings::{self};

/// Everything but the faults. Only the settings that differ from their defaults keep their
/// placeholders.
pub(super) fn with_settings(plan: &Plan) -> TestFile {
    let chosen = &plan.settings;
    let (mut changed, mut usual) = (chosen.changed(), chosen.choice.clone());
    let texts = Value::List(chosen.templates.iter().map(|it| it.text.clone()).collect());
    let used = placeholders(&texts, &changed);
    changed.retain(|name, _| name == NODES || used.iter().any(|it| setting_of(it) == name));
    usual.retain(|name, _| !changed.contains_key(name));
    let mut written = plan.clone();
    settings::apply_to_plan(&usual, &mut written);
    let mut file = without_faults(&written);
    if changed.contains_key(NODES) {
        file.target.remove(NODES);
    }
    for (name, value) in changed {
        let default = chosen.defaults.get(&name).map(as_toml).unwrap_or_default();
        let values = inline(&[value].into()).decorated(" ", format!(" # default: {default}"));
        file.settings.insert(&name, values.into());
    }
    file
}

//! The `[settings]` of a written test, and the bundled test that it extends.

use danso_vocab::stored::RunOptions;
use danso_vocab::{Plan, Value};

use super::{TestFile, Trial, without_faults};
use crate::common::toml::{as_toml, inline};
use crate::plan::embedded;
use crate::plan::options::TestOptions;
use crate::plan::settings::fill::{NODES, placeholders, setting_of};
use crate::plan::settings::{self};
use crate::plan::spec::Spec;

/// Everything but the faults. Only the settings that differ from their defaults keep their
/// placeholders.
pub(super) fn with_settings(plan: &Plan) -> TestFile {
    let chosen = RunOptions::from_plan(plan).settings;
    let (mut changed, mut usual) = (chosen.changed(), chosen.choice.clone());
    let texts = Value::List(chosen.templates.iter().map(|it| it.text.clone()).collect());
    let used = placeholders(&texts, &changed);
    changed.retain(|name, _| name == NODES || used.iter().any(|it| setting_of(it) == name));
    usual.retain(|name, _| !changed.contains_key(name));
    let mut written = plan.clone();
    settings::apply(&chosen, &usual, &mut written.target.options, &mut written.workload.params);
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

/// Makes the file extend the bundled test of its plan, if it has one. The paths of such a plan begin
/// at the folder of the bundled tests, which only `extends` can name.
pub(super) fn extend_bundled(file: &mut TestFile, plan: &Plan) -> anyhow::Result<()> {
    let dir = plan.target.options.get("dir").and_then(Value::str);
    if !dir.is_some_and(|dir| embedded::is_unpacked_in(&plan.name, dir)) {
        return Ok(());
    }
    file.top.insert(0, ("extends", plan.name.as_str().into()));
    let base = TestOptions { test: plan.name.clone(), ..TestOptions::default() };
    if !Spec::from_options(&base)?.schedule.is_empty() {
        file.top.insert(1, ("without", ["schedule"].into()));
    }
    if plan.schedule.injections.is_empty() {
        file.top.push(("faults", "none".into()));
    }
    file.target.remove("kind");
    Ok(())
}

impl Trial<'_> {
    /// Removes what the file inherits anyway.
    pub(super) fn leave_out_inherited(&self, file: &mut TestFile) {
        if file.top.iter().any(|(name, _)| *name == "extends") {
            self.leave_out(file, |file| &mut file.target);
            self.leave_out(file, |file| &mut file.client);
            self.leave_out(file, |file| &mut file.actions);
        }
    }
}

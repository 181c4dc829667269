//! Stores the choice of `[settings]` in a plan.

use danso_vocab::Plan;
use danso_vocab::plan::ChosenSettings;

use crate::plan::settings::{OPTIONS, PARAMS};

/// Adds the settings to their plan.
pub(super) fn store(mut chosen: ChosenSettings, plan: &mut Plan) {
    let (options, params) = (&plan.target.options, &plan.workload.params);
    let is_bundled = danso_targets::find(&plan.target.name).is_ok();
    let mut shared = Vec::new();
    for template in &chosen.templates {
        let [table, name, ..] = &template.path[..] else { continue };
        let is_option = table == OPTIONS;
        // A bundled target and its workload have one value for a name that both know.
        if is_bundled && options.contains_key(name) && params.contains_key(name) {
            let mut twin = template.clone();
            twin.path[0] = if is_option { PARAMS } else { OPTIONS }.to_owned();
            shared.push(twin);
        }
    }
    chosen.templates.extend(shared);
    plan.settings = chosen;
}

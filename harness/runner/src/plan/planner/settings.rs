//! Stores the choice of `[settings]` in a plan.

use danso_vocab::Plan;
use danso_vocab::stored::ChosenSettings;
use danso_workloads::standard_name;

use crate::plan::settings::{OPTIONS, PARAMS};

/// Adds the settings to their plan, with the paths that their templates have there.
pub(super) fn store(mut chosen: ChosenSettings, plan: &mut Plan) {
    let (options, params) = (&plan.target.options, &plan.workload.params);
    let bundled = danso_targets::find(&plan.target.name).ok();
    let mut shared = Vec::new();
    for template in &mut chosen.templates {
        let [table, name, ..] = &mut template.path[..] else { continue };
        let is_option = table == OPTIONS;
        // Plans keep the former names of options and parameters.
        let stored = match (is_option, bundled) {
            (true, None) => None,
            (true, Some(target)) => options.keys().find(|it| target.standard_name(it) == name),
            (false, _) => params.keys().find(|it| standard_name(&plan.workload.name, it) == name),
        };
        if let Some(stored) = stored {
            name.clone_from(stored);
        }
        // A bundled target and its workload have one value for a name that both know.
        if bundled.is_some() && options.contains_key(name) && params.contains_key(name) {
            let mut twin = template.clone();
            twin.path[0] = if is_option { PARAMS } else { OPTIONS }.to_owned();
            shared.push(twin);
        }
    }
    chosen.templates.extend(shared);
    plan.settings = chosen;
}

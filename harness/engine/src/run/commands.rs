//! Fills in all of the user's commands once before anything starts, so that no run ends halfway
//! because a path or a secret cannot be escaped.

use std::collections::BTreeSet;

use danso_vocab::{Note, Schedule, warning};

use crate::cluster::Cluster;
use crate::cluster::inspect::{Check, CheckAction};
use crate::nemesis;
use crate::target::script::CommandTemplate;
use crate::target::template::Values;

/// Returns the warnings about placeholders.
///
/// # Errors
/// If a command cannot be filled in, or a check has a misspelt placeholder.
pub(super) fn review(
    cluster: &Cluster,
    schedule: &Schedule,
    checks: &[Check],
) -> Result<Vec<Note>, String> {
    // The paths of nodes differ only in their names.
    let (target, Some(node)) = (&*cluster.target, cluster.members.first()) else {
        return Ok(Vec::new());
    };
    let mut warnings = BTreeSet::new();
    let mut review = |command: &CommandTemplate, value: Values<'_>| {
        let about = |why: &str| format!("the command `{}`: {why}", command.label());
        warnings.extend(command.problems().iter().map(|problem| about(&problem.why)));
        command.fill(value).map(drop).map_err(|why| about(&why))
    };
    let mut commands = target.commands.command_templates();
    commands.extend(
        target.versions.iter().flat_map(|version| version.target.commands.command_templates()),
    );
    let steps = target.actions.iter().flat_map(|action| action.run.iter().chain(&action.undo));
    commands.extend(steps.filter_map(|step| step.command().cloned()));
    for injection in &schedule.injections {
        let value = |name: &str| target.commands.placeholder(name, node);
        commands.extend(nemesis::custom_commands(&injection.fault, &value));
    }
    // The values of operations and the results of steps are not known yet.
    let sample = |name: &str| {
        let name = name.trim_start_matches("other.").trim_start_matches("leader.");
        Ok(target.commands.placeholder(name, node).unwrap_or_else(|| "0".to_owned()).into())
    };
    commands.iter().try_for_each(|command| review(command, &sample))?;
    for check in checks {
        let CheckAction::Command(text, _) = &check.action else { continue };
        let about = |why: &str| format!("the check `{}`: {why}", check.name);
        let (command, value) = text.parse(target, &cluster.members).map_err(|why| about(&why))?;
        if let Some(problem) = command.problems().iter().find(|problem| problem.is_near_miss) {
            return Err(about(&problem.why));
        }
        review(&command, &*value)?;
    }
    Ok(warnings.iter().map(|text| warning::note(text)).collect())
}

//! The faults of a hunt, by the names that its test has for them.

use std::collections::BTreeSet;

use danso_record::Judgement;
use danso_record::suspects::CRASHES;
use danso_vocab::{Fault, NodeId, Plan};

use crate::system::HuntedSystem;

/// The kind among the `allowed` ones that a fault at a point stands for; otherwise its own.
pub(crate) fn name(fault: &Fault, allowed: &BTreeSet<String>) -> String {
    let is_at_call = fault.trigger.point.as_ref().is_some_and(|at| at.is_request);
    let names: &[&str] = match &*fault.kind {
        own if allowed.contains(own) => &[],
        "stall" if is_at_call => &["hold", "delay"],
        "fail-call" => &["disk-error"],
        _ if is_at_call => &["reset"],
        _ => &[],
    };
    let name = names
        .iter()
        .find(|name| allowed.contains(**name))
        .or(names.first().filter(|_| is_at_call && fault.kind == "stall"));
    name.copied().unwrap_or(&fault.kind).to_owned()
}

/// `kill of db`
fn at_role(kind: &str, role: &str) -> String {
    format!("{kind} of {role}")
}

/// Each named kind that stops nodes, at each of several roles that are not spared.
pub(crate) fn at_all_roles(system: &HuntedSystem) -> BTreeSet<String> {
    let Some(size) = system.sizes().next().filter(|it| it.capabilities.roles.names().len() > 1)
    else {
        return BTreeSet::new();
    };
    let nodes = NodeId::all(size.nodes).into_iter().filter(|node| !size.spared.contains(node));
    let kinds =
        || system.named.iter().filter(|kind| CRASHES.contains(&kind.as_str()) || *kind == "pause");
    nodes
        .filter_map(|node| size.capabilities.roles.of(node))
        .flat_map(|role| kinds().map(move |kind| at_role(kind, role)))
        .collect()
}

/// The same for the faults that took effect in a run.
pub(crate) fn at_roles(
    system: &HuntedSystem,
    plan: &Plan,
    judgement: &Judgement,
) -> BTreeSet<String> {
    let roles =
        &system.capabilities(system.mode_of(plan).unwrap_or_default(), plan.target.nodes()).roles;
    let faults = judgement.faults.iter().filter(|fault| fault.took_effect());
    faults
        .flat_map(|fault| {
            fault.nodes.iter().filter_map(|node| Some(at_role(&fault.kind, roles.of(*node)?)))
        })
        .collect()
}

/// The name of each fault of a run that took effect.
pub(crate) fn effective(system: &HuntedSystem, plan: &Plan, judgement: &Judgement) -> Vec<String> {
    let faults = plan.schedule.injections.iter().zip(&judgement.faults);
    faults
        .filter(|(_, report)| report.took_effect())
        .map(|(injection, _)| name(&injection.fault, &system.kinds))
        .collect()
}

//! Returns the settings of a plan to their defaults, as far as the anomaly still recurs.
//!
//! Adaptive group testing: all settings are tried at once, then each half of a group that fails. The
//! best plan so far has always shown the anomaly. If k of n settings matter, it takes O(k log n)
//! reruns.
//!
//! A setting remains undecided if the time runs out, if the anomaly is too rare to tell, or if a
//! fault also uses the setting.

use std::collections::BTreeMap;

use danso_engine::nemesis;
use danso_vocab::{Injection, NodeId, Nodes, Plan, Rng, Schedule, Value};

use super::schedule::Recurrence;
use crate::plan::parts::Parts;
use crate::plan::planner::node_seeds;
use crate::plan::settings::fill::{Choice, NODES};
use crate::plan::settings::{self, listed};

/// What the reruns have shown about the settings of a plan.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Relevance {
    /// Those that differed from their defaults at first.
    changed: Vec<String>,
    /// Those with whose default the anomaly was gone, each with the plan that it was tried in.
    needed: BTreeMap<String, Plan>,
}

impl Relevance {
    /// Nothing is known yet about the settings of this plan.
    pub fn new(plan: &Plan) -> Relevance {
        let changed = plan.settings.changed().into_keys().collect();
        Relevance { changed, needed: BTreeMap::new() }
    }

    /// Whether all settings had their defaults.
    pub fn is_empty(&self) -> bool {
        self.changed.is_empty()
    }

    /// Disregards the reruns in plans that rarely show the anomaly anyway.
    pub(crate) fn disregard(&mut self, too_rare: &[Plan]) {
        self.needed.retain(|_, plan| !too_rare.contains(plan));
    }

    /// Which settings matter, in one line; `plan` is the one that was kept in the end.
    pub fn described(&self, plan: &Plan) -> Option<String> {
        let left = plan.settings.changed();
        let reset = self.changed.iter().filter(|name| !left.contains_key(*name));
        let reset = reset.cloned().collect::<Vec<_>>().join(", ");
        let (needed, open): (Choice, Choice) =
            left.into_iter().partition(|(name, _)| self.needed.contains_key(name));
        let parts =
            [("needed", listed(&needed)), ("undecided", listed(&open)), ("not needed", reset)];
        let parts = parts.iter().filter(|(_, list)| !list.is_empty());
        let parts: Vec<_> = parts.map(|(word, list)| format!("{word}: {list}")).collect();
        (!parts.is_empty()).then(|| parts.join("; "))
    }
}

/// The plan with as many defaults as `recurs` confirms, and which settings matter.
///
/// # Errors
/// What `recurs` fails with.
pub fn to_defaults(
    plan: &Plan,
    recurs: &mut dyn FnMut(&Plan) -> anyhow::Result<Recurrence>,
) -> anyhow::Result<(Plan, Relevance)> {
    let (mut best, mut relevance) = (plan.clone(), Relevance::new(plan));
    let fixed = &plan.settings.fixed;
    let free: Vec<String> =
        relevance.changed.iter().filter(|name| !fixed.contains(name)).cloned().collect();
    // The number of nodes changes the meaning of the faults too, so it is tried alone, and last.
    let (nodes, others): (Vec<_>, Vec<_>) = free.into_iter().partition(|name| name == NODES);
    let mut groups = vec![&nodes[..], &others[..]];
    while let Some(group) = groups.pop() {
        if group.is_empty() {
            continue;
        }
        let candidate = with_defaults(&best, group);
        // Settings may depend on each other, so that the target rejects the mixture.
        let answer = Parts::new(&candidate).is_ok().then(|| recurs(&candidate)).transpose()?;
        match (answer, group) {
            (Some(Recurrence::Over), _) => break,
            (Some(Recurrence::Recurs), _) => best = candidate,
            (Some(Recurrence::Gone), [name]) => {
                _ = relevance.needed.insert(name.clone(), best.clone())
            }
            (None, [_]) => {}
            _ => {
                let (first, second) = group.split_at(group.len() / 2);
                groups.extend([second, first]);
            }
        }
    }
    Ok((best, relevance))
}

/// The plan with the defaults of these settings.
fn with_defaults(plan: &Plan, names: &[String]) -> Plan {
    let (mut plan, mut choice) = (plan.clone(), plan.settings.choice.clone());
    let defaults = plan.settings.defaults.clone().into_iter();
    choice.extend(defaults.filter(|(name, _)| names.contains(name)));
    settings::apply_to_plan(&choice, &mut plan);
    let count = choice.get(NODES).and_then(Value::int).and_then(|n| u16::try_from(n).ok());
    plan.settings.choice = choice;
    if let Some(count) = count.filter(|count| *count != plan.target.nodes()) {
        plan.target.seeds = node_seeds(&Rng::new(plan.seed), count);
        plan.schedule = within(&plan.schedule, count);
    }
    plan
}

/// The schedule for a cluster of `count` nodes. A node that this lacks is replaced by one that no
/// fault names, or else left out.
fn within(schedule: &Schedule, count: u16) -> Schedule {
    let named: Vec<NodeId> = schedule.injections.iter().flat_map(named_nodes).collect();
    let mut new_names: BTreeMap<_, _> = NodeId::all(count).into_iter().map(|n| (n, n)).collect();
    let mut unnamed = NodeId::all(count).into_iter().filter(|node| !named.contains(node));
    for node in &named {
        if !new_names.contains_key(node)
            && let Some(other) = unnamed.next()
        {
            new_names.remove(&other);
            new_names.insert(*node, other);
        }
    }
    let moved = |injection: &Injection| {
        let mut injection = injection.clone();
        if let Nodes::These(nodes) = &mut injection.fault.nodes
            && !nodes.is_empty()
        {
            *nodes = nodes.iter().filter_map(|node| new_names.get(node).copied()).collect();
            nodes.first()?;
        }
        injection.fault.args = renamed(&injection.fault.args, &new_names)?;
        if let Some(nodes) =
            injection.fault.trigger.point.as_mut().and_then(|at| at.reached_by.as_mut())
        {
            *nodes = renamed(nodes, &new_names)?;
        }
        Some(injection)
    };
    let mut injections = schedule.injections.iter().filter_map(moved).collect();
    nemesis::drop_orphans(&mut injections);
    Schedule::new(injections)
}

fn named_nodes(injection: &Injection) -> Vec<NodeId> {
    match &injection.fault.nodes {
        Nodes::These(nodes) => nodes.clone(),
        _ => Vec::new(),
    }
}

/// An argument with other names of nodes; `None` if it needs a node that has none.
fn renamed(value: &Value, new_names: &BTreeMap<NodeId, NodeId>) -> Option<Value> {
    Some(match value {
        Value::Str(text) => match text.parse::<NodeId>().ok().filter(|n| n.to_string() == *text) {
            Some(node) => new_names.get(&node)?.to_string().into(),
            None => value.clone(),
        },
        Value::List(list) if !list.is_empty() => {
            let entry = |entry: &Value| {
                // A link needs both of its ends.
                let length = entry.list().map(<[Value]>::len);
                renamed(entry, new_names).filter(|new| new.list().map(<[Value]>::len) == length)
            };
            Value::List(
                Some(list.iter().filter_map(entry).collect::<Vec<_>>())
                    .filter(|l| !l.is_empty())?,
            )
        }
        Value::Map(map) => {
            let entries = map.iter().map(|(key, it)| Some((key.clone(), renamed(it, new_names)?)));
            Value::Map(entries.collect::<Option<_>>()?)
        }
        _ => value.clone(),
    })
}

#[cfg(test)]
mod tests;

//! Each role gets each named kind of outage alone. If the kill of a backend always takes its caller
//! along, no run shows whether that reconnects.
//!
//! These outages take at most half of the load, and a short load has none: its few other faults would
//! often miss. Kills come first, since they leave the most to repair.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_record::fault_kind::{KILL, PARTITION, is_outage};
use danso_vocab::{Injection, NodeId, Nodes, Rng, Schedule};

use super::super::arrange::impairs;
use super::super::style::Style;
use super::super::{DrawContext, Impairs};
use super::{LONG_LOAD, Planner, begin, length, step};

/// A kind of outage, and the role that is to have it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct RoleOutage<'a> {
    kind: &'static str,
    role: &'a str,
}

/// Those that a schedule of this style should have, the most important first.
pub(super) fn wanted<'a>(
    style: &Style,
    spared: &[NodeId],
    context: &DrawContext<'a>,
) -> Vec<RoleOutage<'a>> {
    let roles = &context.capabilities.roles;
    let mut names = roles.names();
    if names.len() < 2 || !style.weights.is_empty() || context.load < LONG_LOAD {
        return Vec::new();
    }
    names.retain(|role| {
        context.nodes.iter().any(|node| roles.of(*node) == Some(role) && !spared.contains(node))
    });
    let mut kinds: Vec<_> = style.required.iter().copied().filter(|kind| is_outage(kind)).collect();
    kinds.sort_by_key(|kind| *kind != KILL);
    kinds
        .into_iter()
        .flat_map(|kind| names.iter().map(move |role| RoleOutage { kind, role }))
        .collect()
}

impl RoleOutage<'_> {
    /// Whether a schedule has it, at a time at which no other node is away.
    pub(super) fn is_in(self, schedule: &Schedule, context: &DrawContext<'_>) -> bool {
        let is_of_role = |node: &NodeId| context.capabilities.roles.of(*node) == Some(self.role);
        let is_alone = |own: &Injection| {
            let overlaps = |other: &Injection| {
                begin(other) <= begin(own) + own.lasts && begin(own) <= begin(other) + other.lasts
            };
            let mut others = schedule.injections.iter().filter(|other| other.id != own.id);
            !others.any(|other| impairs(other) != Impairs::Nothing && overlaps(other))
        };
        schedule.injections.iter().any(|injection| {
            let Nodes::These(nodes) = &injection.fault.nodes else { return false };
            injection.fault.kind == self.kind
                && !nodes.is_empty()
                && nodes.iter().all(is_of_role)
                && is_alone(injection)
        })
    }
}

impl Planner<'_> {
    /// Adds as many of these as fit, one after the other. Other faults keep out of their time.
    pub(super) fn place_alone(
        &mut self,
        outages: &[RoleOutage<'_>],
        rng: &mut Rng,
        placed: &mut Vec<Injection>,
    ) -> Result<(), String> {
        let (lasts, gap) = (self.times.long.0, self.times.gap.0);
        let first = length(placed).map_or(self.times.first.0, |end| end + gap);
        let mut from = first;
        for RoleOutage { kind, role } in outages {
            let Some(nemesis) = self.kinds.iter().find(|it| it.kind() == *kind) else { continue };
            let mut args = BTreeMap::from([("nodes".to_owned(), format!("{role}:one").into())]);
            if *kind == PARTITION {
                args.insert("shape".to_owned(), "one".into());
            }
            let outage = step(Duration::ZERO, lasts, self.draw(nemesis, &args, rng)?);
            let taken = lasts + gap + self.overhead(&outage);
            if from - first + taken > self.context.load / 2 {
                break;
            }
            if let Some(end) = self.place(vec![outage], from, placed) {
                from = end - lasts + taken;
                self.reserved.push((end - lasts, from));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use danso_sandbox::network::Backend;

    use super::super::auto;
    use super::*;
    use crate::nemesis::{Capabilities, NEMESES};
    use crate::target::roles::Roles;

    #[test]
    fn each_role_has_each_named_outage_alone_and_a_short_load_has_the_kills() {
        let mut capabilities = Capabilities::new(Backend::Switch, true, Vec::new());
        capabilities.roles = Roles::new(["db", "api", "api"].map(str::to_owned).into());
        let nodes = Vec::from_iter(NodeId::all(3));
        let style = Style { required: vec![PARTITION, "pause", KILL], ..Style::default() };
        let kinds = NEMESES.iter().copied().filter(|it| style.required.contains(&it.kind()));
        let kinds = Vec::from_iter(kinds);
        for (seconds, fitting) in [(30, 6), (8, 2)] {
            let load = Duration::from_secs(seconds);
            let context = DrawContext { nodes: &nodes, capabilities: &capabilities, load };
            let outages = wanted(&style, &[], &context);
            assert_eq!((outages.len(), outages[0].kind, outages[1].kind), (6, KILL, KILL));
            for seed in 0..100 {
                let schedule = auto(&kinds, &style, &context, &mut Rng::new(seed)).unwrap();
                for outage in &outages[..fitting] {
                    assert!(outage.is_in(&schedule, &context), "seed {seed}, {load:?}: {outage:?}");
                }
            }
        }
    }
}

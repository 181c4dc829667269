//! Draws what a test declares: its upgrades, which happen once, and its administrative actions,
//! which do not take turns with faults but coincide with them.

use std::collections::BTreeMap;
use std::time::Duration;

use danso_vocab::{Injection, NodeId, Rng, Value};

use super::super::action::{ACTION, fits};
use super::super::arrange::in_storm;
use super::super::select::{Pool, list};
use super::super::upgrade::{ALL_AT_ONCE, UPGRADE};
use super::times::between;
use super::{Planner, step};

impl Planner<'_> {
    /// Adds each action that fits the cluster, again and again.
    pub(super) fn actions(&self, rng: &Rng, placed: &mut Vec<Injection>) -> Result<(), String> {
        let mut pool = Pool::new(self.context.nodes, &self.context.capabilities.roles);
        pool.spare(self.spared)?;
        let load = self.context.load;
        for action in self.context.capabilities.actions.iter().filter(|action| fits(action, &pool))
        {
            let mut rng = rng.split(&action.name);
            let args = BTreeMap::from([("name".to_owned(), Value::from(action.name.as_str()))]);
            let lasts = action.lasts.min(load / 2);
            let mut at = between(&mut rng, (Duration::ZERO, action.every.min(load - lasts)));
            while let Some(start) = in_storm(at, lasts, self.style, load) {
                let fault = self.fault_with(&ACTION, &args, &mut rng)?;
                let end = if self.style.exclusive.is_empty() {
                    placed.push(step(start, lasts, fault));
                    Some(start + lasts)
                } else {
                    self.place(vec![step(Duration::ZERO, lasts, fault)], start, placed)
                };
                let Some(end) = end else { break };
                at = end - lasts + between(&mut rng, (action.every / 2, action.every * 3 / 2));
                if !action.undo.is_empty() {
                    at = at.max(end + lasts / 2);
                }
            }
        }
        Ok(())
    }

    /// Adds the upgrades to all versions, in their order. Mostly each node has an injection of its
    /// own, so that other faults meet a cluster of two versions.
    pub(super) fn upgrades(
        &self,
        rng: &mut Rng,
        placed: &mut Vec<Injection>,
    ) -> Result<(), String> {
        let later = self.context.capabilities.versions.get(1..).unwrap_or_default();
        // In a schedule that is derived from this one, a rollback may meet any version.
        let reversible = later.iter().all(|version| version.reversible);
        let mut batches: Vec<(Vec<NodeId>, bool)> = Vec::new();
        for version in later {
            let mut nodes = self.nodes.clone();
            nodes.retain(|node| version.nodes.contains(node));
            rng.shuffle(&mut nodes);
            let size = if rng.chance(1, 4) && !self.style.keep_quorum { nodes.len() } else { 1 };
            for batch in nodes.chunks(size.max(1)) {
                if reversible && rng.chance(1, 3) {
                    batches.push((batch.to_vec(), true));
                }
                batches.push((batch.to_vec(), false));
            }
        }
        // The old version writes data first, and the new one runs for a while at the end.
        let mut at = self.context.load / 8;
        let share = self.context.load * 5 / 8 / batches.len().max(1) as u32;
        for (mut nodes, rollback) in batches {
            nodes.sort();
            let args = BTreeMap::from_iter([
                ("nodes".to_owned(), list(&nodes)),
                ("mode".to_owned(), ALL_AT_ONCE.into()),
                ("kill".to_owned(), Value::Bool(rng.chance(1, 4))),
                ("rollback".to_owned(), rollback.into()),
            ]);
            let fault = self.fault_with(&UPGRADE, &args, rng)?;
            let lasts = between(rng, self.times.long).min(share * 2 / 3);
            let from = at + between(rng, (Duration::ZERO, share - lasts));
            let end = self.place(vec![step(Duration::ZERO, lasts, fault)], from, placed);
            at = (at + share).max(end.unwrap_or_default());
        }
        Ok(())
    }
}

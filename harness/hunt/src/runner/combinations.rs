//! The table of the kinds of faults and the parts of the cluster that they have affected.

use std::collections::{BTreeMap, BTreeSet};

use danso_record::hunt::FaultCoverage;
use danso_vocab::NodeId;

use crate::experiment::faults::{Combination, FaultRole};
use crate::system::HuntedSystem;

/// A row for each kind; `tried` has the runs of each combination.
pub(crate) fn table(
    system: &HuntedSystem,
    tried: &BTreeMap<Combination, u32>,
    has_leader: bool,
) -> Vec<FaultCoverage> {
    let kinds: BTreeSet<&String> =
        system.kinds.iter().chain(tried.keys().map(|it| &it.0)).collect();
    let row = |kind: &String| {
        let sizes = system.sizes().filter(|size| size.kinds.contains(kind));
        let roles = sizes.flat_map(|size| {
            possible(kind, size.nodes, size.nodes - size.spared.len() as u16, has_leader)
        });
        let roles: BTreeSet<FaultRole> = roles.collect();
        let runs = |role| tried.get(&(kind.clone(), role)).copied().unwrap_or_default();
        FaultCoverage {
            kind: kind.clone(),
            lifetimes: FaultRole::ALL.map(runs).into(),
            possible: FaultRole::ALL.map(|role| roles.contains(&role) || runs(role) > 0).into(),
        }
    };
    kinds.into_iter().map(row).collect()
}

/// The parts of a cluster that a kind of fault can affect, if `free` of its nodes are not spared.
fn possible(kind: &str, nodes: u16, free: u16, has_leader: bool) -> BTreeSet<FaultRole> {
    let counts = match kind {
        "restart-rolling" | "upgrade" => free.max(1)..=free,
        "action" | "membership" => 1..=free.min(1),
        "partition" | "flap" => 1..=free.min(nodes - 1),
        _ => 1..=free,
    };
    let leaders = [Vec::new(), Vec::from_iter(has_leader.then_some(NodeId(1)))];
    let role = |count, leaders: &Vec<_>| FaultRole::new(&NodeId::all(count), leaders, nodes.into());
    counts.flat_map(|count| leaders.each_ref().map(|leaders| role(count, leaders))).collect()
}

#[cfg(test)]
mod tests {
    use FaultRole::{All, Leader, Majority, Others};

    use super::*;

    #[test]
    fn combinations_depend_on_the_cluster() {
        assert_eq!(possible("kill", 1, 1, true), [All].into());
        assert_eq!(possible("kill", 2, 1, false), [Others].into());
        assert_eq!(possible("kill", 3, 3, true), FaultRole::ALL.into());
        assert_eq!(possible("partition", 3, 3, true), [Leader, Others, Majority].into());
        assert_eq!(possible("restart-rolling", 3, 2, true), [Majority].into());
    }
}

//! What the limits of a run excuse, and which nodes call a node that a fault has damaged.
//!
//! A role calls another if any of its nodes has opened a connection to any node of the other. A call
//! to one replica may go to another after the next failover.

use std::collections::{BTreeMap, BTreeSet};

use danso_record::excuse::{self, Damage};
use danso_record::notes::{Dependents, LimitUse, NodeAtLimit};
use danso_sandbox::network::Link;
use danso_sandbox::task::lock;
use danso_vocab::{FaultId, Injection, NodeId};

use super::Cluster;

/// The limits that need evidence; `None` until they have healed.
pub(super) type LimitUses = BTreeMap<FaultId, Option<LimitUse>>;

impl Cluster {
    /// Notes that a limit is in force.
    pub(crate) fn limit_began(&self, fault: FaultId) {
        lock(&self.limit_uses).insert(fault, None);
    }

    /// Notes that it has healed.
    pub(crate) fn limit_healed(&self, fault: FaultId, limit: LimitUse) {
        for node in self.nodes() {
            if limit.nodes.iter().any(|limited| limited.allows_exit(node)) {
                self.may_crash(node);
            }
        }
        lock(&self.limit_uses).insert(fault, Some(limit));
    }

    /// Whether a limit is in force, so that it is still open which exits it excuses.
    pub(super) fn has_active_limit(&self) -> bool {
        lock(&self.limit_uses).values().any(Option::is_none)
    }

    /// As [`excuse::for_recovery`], for a fault that has healed, and any node. A doubtful excuse counts.
    pub fn excuses_recovery(&self, injection: &Injection) -> bool {
        let limit = lock(&self.limit_uses).get(&injection.id).cloned().flatten();
        let damage = limit.map_or(Damage::Anywhere, Damage::Limit);
        excuse::for_recovery(&injection.fault, &damage, None).is_some()
    }

    /// The record of these nodes of a fault, and of those that depend on them.
    pub(crate) fn dependents(&self, fault: FaultId, nodes: &[NodeId]) -> Dependents {
        let mut all = BTreeSet::new();
        for node in nodes {
            let NodeAtLimit { node, callers, peers, .. } = self.node_at_limit(*node, true);
            all.extend(callers.into_iter().chain(peers).chain([node]));
        }
        Dependents { fault: fault.0, nodes: all.into_iter().collect() }
    }

    /// The record of a node that has reached a limit, or may have.
    pub(crate) fn node_at_limit(&self, node: NodeId, is_observed: bool) -> NodeAtLimit {
        let role = |node| self.roles.of(node);
        let nodes = self.nodes();
        let mut calls = BTreeSet::new();
        for from in &nodes {
            let callees = nodes.iter().filter(|to| from != *to && self.has_called(*from, **to));
            calls.extend(callees.map(|to| (role(*from), role(*to))));
        }
        let calling = calling_roles(&calls, role(node));
        let (mut callers, mut peers) = (Vec::new(), Vec::new());
        for other in nodes.into_iter().filter(|it| *it != node && calling.contains(&role(*it))) {
            let group = if role(other) == role(node) { &mut peers } else { &mut callers };
            group.push(other.to_string());
        }
        NodeAtLimit { node: node.to_string(), is_observed, callers, peers }
    }

    /// Where the network does not know that, a node may call those that do not start after it.
    fn has_called(&self, from: NodeId, to: NodeId) -> bool {
        self.network.has_connected(Link::nodes(from, to)).unwrap_or_else(|| {
            let stages = self.target.nodes.stages(&self.nodes());
            let stage = |node| stages.iter().position(|stage| stage.contains(&node));
            stage(to) <= stage(from)
        })
    }
}

/// The roles from which a chain of these calls leads to `callee`.
fn calling_roles<R: Copy + Ord>(calls: &BTreeSet<(R, R)>, callee: R) -> BTreeSet<R> {
    let mut calling = BTreeSet::new();
    let mut todo = vec![callee];
    while let Some(role) = todo.pop() {
        for (caller, _) in calls.iter().filter(|(_, called)| *called == role) {
            if calling.insert(*caller) {
                todo.push(*caller);
            }
        }
    }
    calling
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn callers_include_those_of_callers_but_no_callee() {
        let calls = [("proxy", "web"), ("web", "db"), ("db", "db"), ("worker", "db")].into();
        assert_eq!(calling_roles(&calls, "db"), ["db", "proxy", "web", "worker"].into());
        assert_eq!(calling_roles(&calls, "web"), ["proxy"].into());
        assert_eq!(calling_roles(&calls, "worker"), BTreeSet::new());
    }
}

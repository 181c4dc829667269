//! Whether a fault excuses an exit or a failure to recover.
//!
//! An excuse covers the nodes that a fault has touched. After damage to their files or their membership, the
//! nodes that depend on them may fail to recover too. A limit of a resource needs evidence: it excuses only
//! the nodes that reached it, and their callers.

use danso_vocab::{Fault, NodeId};

use crate::notes::{Dependents, LimitUse, NodeAtLimit};
use crate::{fault, fault_kind};

/// The argument with which a custom fault says that its nodes may exit.
pub const ENDS_NODES: &str = "ends-nodes";

/// How well an excuse is founded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Excuse {
    /// A node may have reached a limit unobserved, or a custom fault may have ended it. The failure is
    /// neither an anomaly nor acceptable.
    Doubtful,
    /// A correct system may fail like this.
    Certain,
}

/// What a run has recorded about the damage of a fault.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Damage {
    /// Nothing, so it may be at any node.
    Anywhere,
    /// Who reached it, if it is a limit.
    Limit(LimitUse),
    /// Otherwise, its nodes and those that depend on them.
    At(Dependents),
}

/// Whether a correct system may need an operator after a fault of this kind. A node that has joined again
/// must serve.
pub fn may_need_operator(fault: &Fault) -> bool {
    !fault_kind::is_known(&fault.kind)
        || fault_kind::may_crash_nodes(&fault.kind)
        || fault::changes_members(fault) && fault.kind != fault_kind::MEMBERSHIP
}

/// Whether it may need one before `node` serves again. Without a node: before all nodes do.
pub fn for_recovery(fault: &Fault, damage: &Damage, node: Option<NodeId>) -> Option<Excuse> {
    match damage {
        Damage::Limit(limit) => {
            by_evidence(limit, |limited| node.is_none_or(|node| limited.allows_outage(node)))
        }
        Damage::At(dependents) if node.is_some_and(|node| !dependents.include(node)) => None,
        Damage::At(_) | Damage::Anywhere => may_need_operator(fault).then_some(Excuse::Certain),
    }
}

/// Whether `node` may exit under this fault, which was injected into `affected`.
pub fn for_exit(
    fault: &Fault,
    affected: &[NodeId],
    damage: &Damage,
    node: NodeId,
) -> Option<Excuse> {
    if let Damage::Limit(limit) = damage {
        return by_evidence(limit, |limited| limited.allows_exit(node));
    }
    if !fault_kind::may_crash_nodes(&fault.kind) || !affected.contains(&node) {
        return None;
    }
    let is_expected = !fault.is_custom() || fault.args.get(ENDS_NODES) == Some(&true.into());
    Some(if is_expected { Excuse::Certain } else { Excuse::Doubtful })
}

fn by_evidence(limit: &LimitUse, explains: impl Fn(&NodeAtLimit) -> bool) -> Option<Excuse> {
    let causes = limit.nodes.iter().filter(|limited| explains(limited));
    causes.map(|limited| if limited.is_observed { Excuse::Certain } else { Excuse::Doubtful }).max()
}

//! Whether a fault excuses an exit or a failure to recover.
//!
//! Most faults do so by their kind. A limit of a resource needs evidence: it excuses the nodes that
//! reached it, and their callers. Without a [`LimitUse`], as while the fault lasts, a
//! limit is judged by its kind too.

use danso_vocab::{Fault, NodeId};

use crate::notes::{LimitUse, NodeAtLimit};
use crate::{fault, fault_kind};

/// How well an excuse is founded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Excuse {
    /// A node may have reached a limit unobserved. The failure is neither an anomaly nor acceptable.
    Doubtful,
    /// A correct system may fail like this.
    Certain,
}

/// Whether a correct system may need an operator after this fault, before `node` serves again. Without
/// a node: before all nodes do.
pub fn for_recovery(
    fault: &Fault,
    limit: Option<&LimitUse>,
    node: Option<NodeId>,
) -> Option<Excuse> {
    if let Some(limit) = limit {
        return by_evidence(limit, |limited| node.is_none_or(|node| limited.allows_outage(node)));
    }
    let may_need_operator = !fault_kind::is_known(&fault.kind)
        || fault_kind::may_crash_nodes(&fault.kind)
        || fault::changes_members(fault);
    may_need_operator.then_some(Excuse::Certain)
}

/// Whether `node` may exit under this fault, which was injected into `affected`.
pub fn for_exit(
    fault: &Fault,
    affected: &[NodeId],
    limit: Option<&LimitUse>,
    node: NodeId,
) -> Option<Excuse> {
    if let Some(limit) = limit {
        return by_evidence(limit, |limited| limited.allows_exit(node));
    }
    let may_exit = fault_kind::may_crash_nodes(&fault.kind) && affected.contains(&node);
    may_exit.then_some(Excuse::Certain)
}

fn by_evidence(limit: &LimitUse, explains: impl Fn(&NodeAtLimit) -> bool) -> Option<Excuse> {
    let causes = limit.nodes.iter().filter(|limited| explains(limited));
    causes.map(|limited| if limited.is_observed { Excuse::Certain } else { Excuse::Doubtful }).max()
}

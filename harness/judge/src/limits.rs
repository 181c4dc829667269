//! Whether a limit that a node has reached explains operations that do not recover.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use danso_record::excuse::Excuse;
use danso_record::notes::recovery::Kind;
use danso_vocab::{NodeId, Value};

use crate::case::{Begun, Case};

/// The nodes at which a kind of operation fails. Empty for a single key, which any node may own.
pub(crate) fn failing_nodes(case: Case<'_>, (f, node): &Kind, key: Option<&Value>) -> Vec<NodeId> {
    if node.is_some() || key.is_some() {
        return Vec::from_iter(*node);
    }
    let nodes = case.history.ops().filter(|op| op.f() == f).filter_map(|op| op.node());
    Vec::from_iter(nodes.collect::<BTreeSet<_>>())
}

/// Why a failure at all these nodes proves nothing. Without nodes, it may be that of any node.
pub(crate) fn doubt(faults: &[Begun<'_>], nodes: &[NodeId]) -> Option<&'static str> {
    let best_excuse = |node| {
        let limits = faults.iter().filter(|fault| fault.limit.is_some());
        limits.filter_map(|fault| fault.excuses_recovery(node)).max()
    };
    let weakest = nodes.iter().map(|node| best_excuse(Some(*node))).min();
    Some(match weakest.unwrap_or_else(|| best_excuse(None))? {
        Excuse::Certain => {
            "a node reached the limit of a fault, after which a correct system may need an operator"
        }
        Excuse::Doubtful => {
            "danso could not observe whether a node reached the limit of a fault, after which a \
             correct system may need an operator"
        }
    })
}

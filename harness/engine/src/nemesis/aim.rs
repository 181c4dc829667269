//! Makes a planned fault affect other nodes.

use danso_vocab::{Fault, NodeId, Nodes, Value};

use super::arrange::WITHOUT_LEADER;
use super::find;
use crate::target::need::Need;

/// Makes `fault` affect the nodes that have this role when it begins, or `otherwise` if no node
/// leads then. Returns whether it does: faults of links have arguments that depend on their nodes,
/// and how many members may lose their disk is decided when they are drawn. These stay as they are.
pub fn aim(fault: &mut Fault, role: &Nodes, otherwise: NodeId) -> bool {
    let Value::Map(args) = &mut fault.args else { return false };
    let Some(nemesis) = find(&fault.kind) else { return false };
    let leaves = args.get("mode").and_then(Value::str) == Some("leave");
    let fixed = |need: &Need| match need {
        Need::Link(_) => true,
        Need::Hook(_) => !leaves,
        _ => false,
    };
    if nemesis.needs(args).iter().any(fixed) {
        return false;
    }
    args.remove(WITHOUT_LEADER);
    if *role != Nodes::Speaker {
        args.insert(WITHOUT_LEADER.to_owned(), otherwise.to_string().into());
    }
    fault.nodes = role.clone();
    true
}

#[cfg(test)]
mod tests {
    use super::super::without_leader;
    use super::*;

    #[test]
    fn only_faults_of_nodes_can_affect_others() {
        let fault = |kind: &'static str| {
            Fault::new(kind, Nodes::These(vec![NodeId(1)]), Value::from_entries([]))
        };
        let mut kill = fault("kill");
        assert!(aim(&mut kill, &Nodes::Primaries, NodeId(2)));
        assert_eq!((&kill.nodes, without_leader(&kill)), (&Nodes::Primaries, Some(NodeId(2))));
        assert!(aim(&mut kill, &Nodes::Speaker, NodeId(2)));
        assert_eq!((&kill.nodes, without_leader(&kill)), (&Nodes::Speaker, None));
        for kind in ["partition", "delay", "membership", "unknown"] {
            let mut fixed = fault(kind);
            assert!(!aim(&mut fixed, &Nodes::Primaries, NodeId(2)), "{kind}");
            assert_eq!(fixed, fault(kind));
        }
    }
}

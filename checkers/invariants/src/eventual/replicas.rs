//! [`Replicas`]: the replicas that have to converge.

use std::collections::BTreeSet;

use danso_checkers_common::brief::joined;
use danso_vocab::lean::IntoTree;
use danso_vocab::{History, NodeId, Op};

/// The number of a replica in its history.
pub(super) type Replica = u32;

/// The replicas of a history.
pub(super) enum Replicas {
    /// Each of these nodes is a replica.
    Nodes(BTreeSet<u16>),
    /// No operation names its node. Clients cannot stand in for replicas: a client that read early
    /// and never again only proves a stale read. So the last read counts for all replicas, if this
    /// many clients agree with it.
    Unnamed(usize),
}

impl Replicas {
    /// The replicas of this history; at least `count`, if that is given.
    pub(super) fn new(history: &History, count: Option<u16>) -> Replicas {
        let mut nodes: BTreeSet<u16> =
            history.ops().filter_map(|op| op.node()).map(|n| n.0).into_tree();
        if nodes.is_empty() {
            return Replicas::Unnamed(usize::from(count.unwrap_or(0)).max(2));
        }
        nodes.extend(1..=count.unwrap_or(0));
        Replicas::Nodes(nodes)
    }

    /// The replica that answered this operation, if known; the same one for all operations if none
    /// names a node.
    pub(super) fn who(&self, op: Op<'_>) -> Option<Replica> {
        match self {
            Replicas::Nodes(_) => op.node().map(|n| u32::from(n.0)),
            Replicas::Unnamed(_) => Some(0),
        }
    }

    /// Its name.
    pub(super) fn name(&self, replica: Replica) -> String {
        match self {
            Replicas::Nodes(_) => NodeId(replica as u16).to_string(),
            Replicas::Unnamed(_) => "the object".to_owned(),
        }
    }

    /// Several names as a list: `n1, n2 and n4`.
    pub(super) fn names(&self, replicas: &[Replica]) -> String {
        joined(replicas.iter().map(|replica| self.name(*replica)), "and")
    }

    /// The replicas without a final read, if only the replicas of this sorted list have one.
    pub(super) fn missing(&self, there: &[Replica]) -> Option<String> {
        match self {
            Replicas::Nodes(nodes) => {
                let missing: Vec<Replica> = nodes
                    .iter()
                    .map(|n| u32::from(*n))
                    .filter(|n| there.binary_search(n).is_err())
                    .collect();
                (!missing.is_empty()).then(|| self.names(&missing))
            }
            Replicas::Unnamed(_) => there.is_empty().then(|| "any client".to_owned()),
        }
    }
}

//! [`Replicas`]: the replicas that have to converge.

use std::collections::BTreeSet;

use danso_vocab::words::joined;
use danso_vocab::{History, NodeId, Op, Process, Status};

/// A replica, as far as the history identifies it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) enum Replica {
    Node(NodeId),
    /// The one that answered a final read of this client.
    Client(Process),
    /// Any one, if no operation names its node.
    Any,
}

impl std::fmt::Display for Replica {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Replica::Node(node) => node.fmt(out),
            Replica::Client(process) => write!(out, "{process}'s replica"),
            Replica::Any => out.write_str("the object"),
        }
    }
}

/// The replicas of a history.
pub(super) enum Replicas {
    /// Each of these nodes is a replica.
    Nodes(BTreeSet<u16>),
    /// No operation names its node. Clients cannot stand in for replicas: a client that read early
    /// and never again only proves a stale read. So reads that are marked as final count, or else
    /// the last read counts for all replicas.
    Unnamed {
        /// The number of clients that must agree with the last read.
        agreeing: usize,
        /// The number of clients that must have a read that is marked as final.
        marked: usize,
    },
}

impl Replicas {
    /// The replicas of this history; at least `count`, if that is given.
    pub(super) fn new(history: &History, count: Option<u16>) -> Replicas {
        let mut nodes: BTreeSet<u16> =
            history.ops().filter_map(|op| op.node()).map(|n| n.0).collect();
        if nodes.is_empty() {
            let count = count.filter(|count| *count > 0).map(usize::from);
            let agreeing = count.unwrap_or_else(|| if has_one_client(history) { 1 } else { 2 });
            return Replicas::Unnamed { agreeing, marked: count.unwrap_or(1) };
        }
        nodes.extend(1..=count.unwrap_or(0));
        Replicas::Nodes(nodes)
    }

    /// The replica that answered this operation, if known.
    pub(super) fn replica_of(&self, op: Op<'_>) -> Option<Replica> {
        match (op.node(), self) {
            (Some(node), _) => Some(Replica::Node(node)),
            (None, _) if op.is_final() => Some(Replica::Client(op.process())),
            (None, Replicas::Unnamed { .. }) => Some(Replica::Any),
            (None, Replicas::Nodes(_)) => None,
        }
    }

    /// The replicas without a final read, if only the replicas of this sorted list have one.
    pub(super) fn missing(&self, there: &[Replica]) -> Option<String> {
        match self {
            Replicas::Nodes(nodes) => {
                let all = nodes.iter().map(|node| Replica::Node(NodeId(*node)));
                let missing: Vec<_> = all.filter(|it| there.binary_search(it).is_err()).collect();
                (!missing.is_empty()).then(|| joined(missing, "and"))
            }
            Replicas::Unnamed { .. } => there.is_empty().then(|| "any client".to_owned()),
        }
    }
}

/// Whether all operations are of one client, which continues as another process after it gave up on
/// an operation.
fn has_one_client(history: &History) -> bool {
    history.ops().zip(history.ops().skip(1)).all(|(op, next)| {
        let gave_up =
            op.status() == Status::Info && op.res_index().is_some_and(|at| at < next.id().0);
        op.process() == next.process() || gave_up
    })
}

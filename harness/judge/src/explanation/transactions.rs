//! The labels of transactions, from the dependencies that their checker has found.

use danso_record::Anomaly;
use danso_vocab::{Figure, Op};

use super::operations::{first_difference, micro_ops};

/// What a transaction contributes to its cycle, or how its read contradicts that of another.
pub(super) fn label(anomaly: &Anomaly, op: Op<'_>, all: &[Op<'_>]) -> Option<String> {
    micro_ops(op).first()?;
    let Some(Figure::Graph(graph)) = &anomaly.figure else {
        return all.iter().find_map(|other| {
            let [own, theirs] = first_difference(op, *other, anomaly.key.as_ref())?;
            Some(format!("has {own} where T{} has {theirs}", other.id().0))
        });
    };
    let id = |vertex: u32| graph.vertices.get(vertex as usize)?.op;
    let parts = graph.edges.iter().filter(|edge| edge.guilty).filter_map(|edge| {
        let (from, to) = (id(edge.from)?, id(edge.to)?);
        match &*edge.kind {
            "rw" if from == op.id() => Some(format!("misses a write of T{}", to.0)),
            "wr" if to == op.id() => Some(format!("sees a write of T{}", from.0)),
            "ww" if to == op.id() => Some(format!("writes after T{}", from.0)),
            _ => None,
        }
    });
    Some(parts.collect::<Vec<_>>().join(", "))
}

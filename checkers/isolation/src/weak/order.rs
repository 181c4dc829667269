//! Whether all orders together have a cycle: a topological sort, in O(transactions + orders).

use super::{CommitReason, ReadsFrom, WeakViolation};
use crate::cycles::cycle;
use crate::graph::{EdgeKinds, GraphBuilder};
use crate::ids::{KeyId, TxnId, positions};
use crate::topological::{postorder, predecessors};

/// `from` must commit before `to`, since `reader` sees `from` and reads `key` from `to`.
#[derive(Clone, Copy)]
pub(super) struct InferredOrder {
    pub(super) from: TxnId,
    pub(super) to: TxnId,
    pub(super) reader: TxnId,
    pub(super) key: KeyId,
}

/// The transactions in an order of commits that satisfies all known and inferred orders.
///
/// # Errors
/// With a short cycle of orders, if there is any.
pub(super) fn commit_order(
    reads_from: &ReadsFrom,
    sessions: bool,
    inferred: &[InferredOrder],
) -> Result<Vec<TxnId>, WeakViolation> {
    let mut orders = Vec::with_capacity(
        reads_from.reads.items().len() + reads_from.len() + reads_from.known.len(),
    );
    for reader in reads_from.reads.indices() {
        let reads = reads_from.reads[reader].iter().filter(|read| read.from != TxnId::INITIAL);
        orders.extend(reads.map(|read| (read.from, reader)));
    }
    for session in reads_from.by_session().filter(|_| sessions) {
        orders.extend(session.windows(2).map(|pair| (pair[0], pair[1])));
    }
    orders.extend(reads_from.known.iter().map(|(before, after, _)| (*before, *after)));
    orders.extend(inferred.iter().map(|order| (order.from, order.to)));
    // Most histories have no cycle, and sorting takes less time than searching for one.
    let sorted = postorder(&predecessors(reads_from.len(), &orders));
    let position = positions(&sorted);
    if orders.iter().all(|(from, to)| position[*from] <= position[*to]) {
        return Ok(sorted);
    }
    let mut edges = GraphBuilder::untimed(reads_from.len());
    orders.iter().for_each(|(from, to)| edges.add(*from, *to, EdgeKinds::WW));
    let cycle = cycle(edges).expect("a postorder contradicts only edges on cycles");
    let next = cycle.iter().cycle().skip(1);
    let steps = cycle
        .iter()
        .zip(next)
        .map(|((from, _), (to, _))| (*from, reason(reads_from, inferred, *from, *to)));
    Err(WeakViolation::Cycle(steps.collect()))
}

/// Why a transaction precedes another one: the simplest of the reasons.
fn reason(
    reads_from: &ReadsFrom,
    inferred: &[InferredOrder],
    from: TxnId,
    to: TxnId,
) -> CommitReason {
    if let Some(read) = reads_from.reads[to].iter().find(|read| read.from == from) {
        return CommitReason::Reads(read.key);
    }
    if reads_from.ordered_key(from, to).is_some() {
        return CommitReason::Version;
    }
    let order = inferred.iter().find(|order| (order.from, order.to) == (from, to));
    order.map_or(CommitReason::Session, |order| CommitReason::Seen {
        reader: order.reader,
        key: order.key,
    })
}

//! [`schedule`]: an order of starts and commits that agrees with all dependencies.
//!
//! Kahn's algorithm on these events, in O(edges + transactions · log transactions). Invariant: no
//! transaction starts while one can commit, and the one that was invoked first starts first. petgraph's
//! `toposort` cannot be given such priorities; the verifier replays the result.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use index_vec::{IndexVec, index_vec};

use crate::classes::OrderKind;
use crate::graph::{DependencyGraph, EdgeKinds};
use crate::ids::TxnId;

/// The two events of a transaction.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Point {
    Start,
    Commit,
}

/// The transactions in the order of their starts and commits: each is there twice. With `snapshots`,
/// one that overwrites what another one read may start before the other one commits; otherwise each
/// commits right after its start. `None` if there is no such order.
pub(super) fn schedule(
    graph: &DependencyGraph,
    txns: &[TxnId],
    snapshots: bool,
    order: OrderKind,
) -> Option<Vec<TxnId>> {
    use Point::{Commit, Start};
    let successors = |(txn, point): (TxnId, Point)| {
        let follows = move |(to, kind): (TxnId, EdgeKinds)| {
            if kind.intersects(EdgeKinds::PROCESS) && order == OrderKind::Data {
                return None;
            }
            let is_early = snapshots && kind.intersects(EdgeKinds::RW);
            let (source, target) = if is_early { (Start, Commit) } else { (Commit, Start) };
            (point == source).then_some((to, target))
        };
        let own = (point == Start).then_some((txn, Commit));
        graph.successors(txn).filter_map(follows).chain(own)
    };
    let mut in_degree: IndexVec<TxnId, [u32; 2]> = index_vec![[0; 2]; graph.len()];
    let all = txns.iter().flat_map(|txn| [(*txn, Start), (*txn, Commit)]);
    all.flat_map(successors).for_each(|(txn, point)| in_degree[txn][point as usize] += 1);
    let start = |txn: TxnId| Reverse((graph.inv(txn), txn));
    let ready = txns.iter().copied().filter(|txn| in_degree[*txn][Start as usize] == 0);
    let (mut starts, mut commits): (BinaryHeap<_>, Vec<TxnId>) =
        (ready.map(start).collect(), Vec::new());
    // Those that have not committed, the first to complete at the end.
    let mut left = txns.to_vec();
    left.sort_by_key(|txn| Reverse(graph.res(*txn)));
    let mut committed: IndexVec<TxnId, bool> = index_vec![false; graph.len()];
    let mut events = Vec::with_capacity(2 * txns.len());
    loop {
        let event = if let Some(txn) = commits.pop() {
            committed[txn] = true;
            (txn, Commit)
        } else {
            let Some(Reverse((inv, txn))) = starts.pop() else { break };
            while left.pop_if(|txn| committed[*txn]).is_some() {}
            let is_late = left.last().is_some_and(|first| graph.res(*first) < inv);
            if order == OrderKind::Realtime && is_late {
                return None;
            }
            (txn, Start)
        };
        events.push(event.0);
        for (txn, point) in successors(event) {
            let remaining = &mut in_degree[txn][point as usize];
            *remaining -= 1;
            match (*remaining, point) {
                (0, Start) => starts.push(start(txn)),
                (0, Commit) => commits.push(txn),
                _ => {}
            }
        }
    }
    (events.len() == 2 * txns.len()).then_some(events)
}

//! [`schedule`]: an order of starts and commits that agrees with all dependencies.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use super::super::classes::Order;
use super::super::graph::{Graph, Kinds};

/// The transactions in the order of their starts and commits: each is there twice. With `snapshots`,
/// one that overwrites what another one read may start before the other one commits; otherwise each
/// commits right after its start. `None` if there is no such order.
pub(super) fn schedule(
    graph: &Graph,
    txns: &[u32],
    snapshots: bool,
    order: Order,
) -> Option<Vec<u32>> {
    // The start of a transaction has an even number, its commit the next one.
    let next = |event: u32| {
        let (txn, commits) = (event / 2, event % 2 == 1);
        let follows = move |(to, kind): (u32, Kinds)| {
            if kind.has(Kinds::PROCESS) && order == Order::Data {
                return None;
            }
            let is_early = snapshots && kind.has(Kinds::RW);
            (is_early != commits).then_some(2 * to + u32::from(is_early))
        };
        let own = (!commits).then_some(event + 1);
        graph.next(txn).filter_map(follows).chain(own)
    };
    let mut waits = vec![0_u32; 2 * graph.len()];
    let all = || txns.iter().flat_map(|txn| [2 * txn, 2 * txn + 1]);
    all().flat_map(next).for_each(|event| waits[event as usize] += 1);
    let start = |txn: u32| Reverse((graph.inv(txn), txn));
    let ready = txns.iter().copied().filter(|txn| waits[2 * *txn as usize] == 0);
    let (mut starts, mut commits): (BinaryHeap<_>, Vec<u32>) =
        (ready.map(start).collect(), Vec::new());
    // Those that have not committed, the first to complete at the end.
    let mut left = txns.to_vec();
    left.sort_by_key(|txn| Reverse(graph.res(*txn)));
    let mut committed = vec![false; graph.len()];
    let mut events = Vec::with_capacity(2 * txns.len());
    loop {
        let event = if let Some(txn) = commits.pop() {
            committed[txn as usize] = true;
            2 * txn + 1
        } else {
            let Some(Reverse((inv, txn))) = starts.pop() else { break };
            while left.pop_if(|txn| committed[*txn as usize]).is_some() {}
            let is_late = left.last().is_some_and(|first| graph.res(*first) < inv);
            if order == Order::Realtime && is_late {
                return None;
            }
            2 * txn
        };
        events.push(event / 2);
        for then in next(event) {
            let waits = &mut waits[then as usize];
            *waits -= 1;
            match *waits {
                0 if then % 2 == 0 => starts.push(start(then / 2)),
                0 => commits.push(then / 2),
                _ => {}
            }
        }
    }
    (events.len() == 2 * txns.len()).then_some(events)
}

//! Whether all orders together have a cycle.

use super::super::cycles::{Rule, Walks};
use super::super::graph::{Edges, Kinds};
use super::{Breach, Flow, INITIAL, Why};
use danso_checkers_common::rows::Rows;

/// `from` must commit before `to`, since `reader` sees `from` and reads `key` from `to`.
#[derive(Clone, Copy)]
pub(super) struct Forced {
    pub(super) from: u32,
    pub(super) to: u32,
    pub(super) reader: u32,
    pub(super) key: u32,
}

/// The transactions in an order that satisfies all others.
///
/// # Errors
/// With a short cycle of orders, if there is any.
pub(super) fn arrange(flow: &Flow, sessions: bool, forced: &[Forced]) -> Result<Vec<u32>, Breach> {
    let mut orders = Vec::with_capacity(flow.reads.items().len() + flow.len() + flow.known.len());
    for reader in 0..flow.len() as u32 {
        let reads = flow.reads.of(reader).iter().filter(|read| read.from != INITIAL);
        orders.extend(reads.map(|read| (read.from, reader)));
    }
    for session in flow.by_session().filter(|_| sessions) {
        orders.extend(session.windows(2).map(|pair| (pair[0], pair[1])));
    }
    orders.extend(flow.known.iter().map(|(before, after, _)| (*before, *after)));
    orders.extend(forced.iter().map(|order| (order.from, order.to)));
    // Most histories have no cycle, and this takes half the time of looking for one.
    if let Some(order) = topological(flow.len(), &orders) {
        return Ok(order);
    }
    let mut edges = Edges::new(vec![(0, u32::MAX); flow.len()]);
    orders.iter().for_each(|(from, to)| edges.add(*from, *to, Kinds::WW));
    let graph = edges.finish();
    let walks = Walks::new(&graph, Kinds::WW, Rule::Any);
    let mut components = walks.components();
    let Some(cycle) = walks.cycle(&components) else {
        components.order.reverse();
        return Ok(components.order);
    };
    let next = cycle.iter().cycle().skip(1);
    let why = |((from, _), (to, _)): (&(u32, Kinds), &(u32, Kinds))| {
        (*from, reason(flow, forced, *from, *to))
    };
    Err(Breach::Cycle(cycle.iter().zip(next).map(why).collect()))
}

/// The transactions in an order that satisfies these; `None` if there is none.
fn topological(count: usize, orders: &[(u32, u32)]) -> Option<Vec<u32>> {
    let (next, mut before) = (Rows::new(count, orders.iter().copied()), vec![0_u32; count]);
    orders.iter().for_each(|(_, to)| before[*to as usize] += 1);
    // Depth first from each transaction in order of invocation keeps neighbours together.
    let (mut order, mut ready) = (Vec::with_capacity(count), Vec::new());
    for root in 0..count as u32 {
        if before[root as usize] == 0 {
            ready.push(root);
        }
        while let Some(txn) = ready.pop() {
            before[txn as usize] = u32::MAX;
            order.push(txn);
            for to in next.of(txn) {
                let left = &mut before[*to as usize];
                *left -= 1;
                // Those that come later are roots of their own.
                if *left == 0 && *to <= root {
                    ready.push(*to);
                }
            }
        }
    }
    (order.len() == count).then_some(order)
}

/// Why a transaction precedes another one: the simplest of the reasons.
fn reason(flow: &Flow, forced: &[Forced], from: u32, to: u32) -> Why {
    if let Some(read) = flow.reads.of(to).iter().find(|read| read.from == from) {
        return Why::Reads(read.key);
    }
    if flow.ordered_key(from, to).is_some() {
        return Why::Version;
    }
    let order = forced.iter().find(|order| (order.from, order.to) == (from, to));
    order.map_or(Why::Session, |order| Why::Seen { reader: order.reader, key: order.key })
}

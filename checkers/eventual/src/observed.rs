//! The additions that removals without tags must have observed, by what their nodes had read.
//!
//! A read that shows an element shows one of its additions, and a later removal at that node takes
//! this addition away. If the node shows the element again, that is another addition. So when a node
//! has read and removed an element as often as it had been added, all these additions are gone.

use std::collections::BTreeMap;

use danso_vocab::sort::SortByU32;
use danso_vocab::{History, NodeId, Op};

/// The additions of one element that are gone for this reason: their rows, each with a read.
/// `reads` show the element; `adds` may have happened; `removals` are acknowledged. All are in the
/// order of their invocations.
pub(super) fn removed<'h>(
    adds: &[Op<'h>],
    removals: &[Op<'h>],
    reads: &[Op<'h>],
) -> BTreeMap<usize, Op<'h>> {
    let mut by_node = BTreeMap::<NodeId, Vec<(u32, u32)>>::new();
    for (node, op) in removals.iter().rev().filter_map(|op| Some((op.node()?, op))) {
        let later = by_node.entry(node).or_default();
        let first_end = later.last().map_or(History::NEVER, |(_, end)| *end).min(op.res_rank());
        later.push((op.inv_rank(), first_end));
    }
    let mut gone = BTreeMap::new();
    for (node, removals) in by_node {
        // When this node has removed what an operation at it has added or shown.
        let removed_by = |op: Op<'_>| {
            let later = &removals[..removals.partition_point(|(begin, _)| op.res_rank() < *begin)];
            later.last().filter(|_| op.node() == Some(node)).map(|(_, end)| *end)
        };
        let mut reads: Vec<_> =
            reads.iter().filter_map(|op| Some((*op, removed_by(*op)?))).collect();
        reads.sort_by_u32(|(read, _)| read.res_rank());
        let mut adds = adds.iter().copied().peekable();
        // Until when an addition that is removed anyway explains reads; the other additions that
        // have begun, and how many of them were removed.
        let (mut explained, mut others, mut taken) = (None, Vec::new(), 0);
        for (read, removed) in reads {
            while let Some(add) = adds.next_if(|add| add.inv_rank() < read.res_rank()) {
                explained = explained.max(removed_by(add));
                others.extend(removed_by(add).is_none().then_some(add.row()));
            }
            if explained < Some(read.inv_rank()) {
                (explained, taken) = (Some(removed), taken + 1);
                if taken >= others.len() {
                    gone.extend(others.drain(..).map(|row| (row, read)));
                    taken = 0;
                }
            }
        }
    }
    gone
}

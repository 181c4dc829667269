//! The dependencies that exist in every order of versions.

use rustc_hash::FxHashMap;

use super::{PartialGraph, Version};
use crate::classes::commit_ranks;
use crate::graph::{EdgeKinds, GraphBuilder};
use crate::ids::TxnId;
use crate::index_rows::IndexRows;

/// Up to this many later writers get an edge of their own from a reader; more share auxiliary nodes.
const MAX_DIRECT_EDGES: usize = 8;

impl PartialGraph {
    /// The dependencies that exist in every order, if only first versions were read.
    pub(crate) fn certain_edges(self) -> GraphBuilder {
        let PartialGraph { fixed: mut edges, first, versions, reads, .. } = self;
        let writers = versions.iter().map(|version| (version.key, version.writer));
        let later = IndexRows::new(first.len(), writers);
        for (key, first) in first.iter_enumerated() {
            if let Some(first) = first.get() {
                later[key].iter().for_each(|txn| edges.add(first, *txn, EdgeKinds::WW));
            }
        }
        let (mut whole, mut halves) = (FxHashMap::default(), FxHashMap::default());
        for (txn, (key, _)) in reads {
            let later = &later[key];
            if later.len() <= MAX_DIRECT_EDGES {
                later.iter().for_each(|next| edges.add(txn, *next, EdgeKinds::RW));
                continue;
            }
            let Ok(own) = later.binary_search(&txn) else {
                let all = || join(&mut edges, later.iter().copied());
                let node = *whole.entry(key).or_insert_with(all);
                edges.add(txn, node, EdgeKinds::RW);
                continue;
            };
            // It precedes all of them but itself: their positions differ from its own in some bit.
            let halves = halves.entry(key).or_insert_with(|| split(&mut edges, later));
            for (bit, nodes) in halves.iter().enumerate() {
                edges.add(txn, nodes[1 - (own >> bit & 1)], EdgeKinds::RW);
            }
        }
        edges
    }

    /// Replaces the guess: versions follow each other as their transactions are likely to have
    /// committed.
    pub(crate) fn in_order_of_commits(mut self) -> PartialGraph {
        let commit_ranks = commit_ranks(&self.clone().certain_edges().finish());
        let position = |version: &Version| u64::from(u32::MAX - commit_ranks[version.writer]);
        self.guess = self.versions.iter().map(position).collect();
        self
    }
}

/// A node that leads to these transactions.
fn join(edges: &mut GraphBuilder, txns: impl Iterator<Item = TxnId>) -> TxnId {
    let node = edges.add_node();
    txns.for_each(|txn| edges.add(node, txn, EdgeKinds::PASS));
    node
}

/// For each bit of their positions, a node that leads to those without it, and one to those with it.
fn split(edges: &mut GraphBuilder, txns: &[TxnId]) -> Vec<[TxnId; 2]> {
    let bits = usize::BITS - (txns.len() - 1).leading_zeros();
    let half = |bit: u32, with: usize| {
        let half = txns.iter().enumerate().filter(move |(position, _)| position >> bit & 1 == with);
        half.map(|(_, txn)| *txn)
    };
    (0..bits).map(|bit| [0, 1].map(|with| join(edges, half(bit, with)))).collect()
}

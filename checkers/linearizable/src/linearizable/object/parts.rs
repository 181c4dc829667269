//! Splitting one object into independent parts.
//!
//! If a specification is the conjunction of one specification per part, a history is
//! linearizable exactly if its restriction to each part is (P-compositionality, Horn and Kroening
//! 2015). Operations on several parts tie these together; one on all leaves nothing to split.

use std::borrow::Cow;

use danso_checkers_common::numbering::Values;
use danso_vocab::{History, Parts, Ret, Status};
use rustc_hash::FxHashMap;

use super::erased::Erased;
use super::{argument, signature};

/// The rows of each independent part, by first appearance; one part with all rows if it cannot be
/// split.
pub(crate) fn split(history: &History, rows: &[u32], model: &Erased) -> Vec<Vec<u32>> {
    let mut ids = Values::default();
    let mut forest = Forest::default();
    let mut of_row = Vec::with_capacity(rows.len());
    let mut known = FxHashMap::default();
    let by_process = model.by_process();
    for op in history.ops_in(rows) {
        let group = *known.entry(signature(op, by_process)).or_insert_with(|| {
            let (arg, ret) = (argument(op, model), op.ret().map(Cow::into_owned));
            let saw = ret.as_ref().map_or(Ret::Unknown, Ret::Saw);
            let Parts::Of(parts) = model.parts(op.f(), &arg, saw) else { return None };
            let mut parts = parts.into_iter().map(|part| ids.id(part));
            let first = parts.next()?;
            // Failed operations did not take effect and tie nothing together.
            parts
                .filter(|_| op.status() != Status::Fail)
                .for_each(|other| forest.join(first, other));
            Some(first)
        });
        match group {
            Some(group) => of_row.push(group),
            None if op.status() == Status::Fail => of_row.push(u32::MAX),
            None => return vec![rows.to_vec()],
        }
    }
    let mut place = FxHashMap::default();
    let mut groups: Vec<Vec<u32>> = Vec::new();
    for (&row, &group) in rows.iter().zip(&of_row).filter(|(_, group)| **group != u32::MAX) {
        let at = *place.entry(forest.root(group)).or_insert_with(|| {
            groups.push(Vec::new());
            groups.len() - 1
        });
        groups[at].push(row);
    }
    groups
}

/// Merges the linearizations of independent parts into one: every operation takes effect at the
/// earliest instant that the order of its part allows. Takes and returns rows.
pub(crate) fn merge(history: &History, orders: &[Vec<u32>]) -> Vec<u32> {
    let mut timed = Vec::with_capacity(orders.iter().map(Vec::len).sum());
    for (part, order) in orders.iter().enumerate() {
        let mut instant = 0;
        for &row in order {
            instant = history.row(row as usize).inv_rank().max(instant);
            timed.push((instant, part, row));
        }
    }
    // Stable, so that each part keeps its order.
    timed.sort_by_key(|(instant, part, _)| (*instant, *part));
    timed.into_iter().map(|(_, _, row)| row).collect()
}

/// Union-find. Each node is on its own at first.
#[derive(Default)]
pub(crate) struct Forest {
    parent: Vec<u32>,
}

impl Forest {
    /// The node that represents all that are joined with this one.
    pub(crate) fn root(&mut self, mut node: u32) -> u32 {
        self.parent.extend(self.parent.len() as u32..=node);
        while self.parent[node as usize] != node {
            let parent = self.parent[node as usize];
            self.parent[node as usize] = self.parent[parent as usize];
            node = parent;
        }
        node
    }

    pub(crate) fn join(&mut self, a: u32, b: u32) {
        let (a, b) = (self.root(a), self.root(b));
        self.parent[a.max(b) as usize] = a.min(b);
    }
}

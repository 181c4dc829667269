//! The search for a version order around conflicts only; our own heuristic.
//!
//! A part of the transactions has a problem of its own, with the same dependencies between them and
//! the same orders of their versions. If a version or a step between two of them is left out, what
//! remains still leads from one to the other. So a part without a solution proves that the whole has
//! none, while a solution must be verified with the rest. The radius of the part doubles in each round,
//! and each round costs one pass over the whole graph besides the search in the part.

use danso_checkers_common::index::OptionIdx;
use danso_checkers_common::limits::LimitExceeded;
use danso_vocab::{Limits, Process};
use index_vec::{IndexVec, index_vec};

use super::orders::VersionOrder;
use super::{AccessIndex, CycleLink, PartialGraph, Solution};
use crate::classes::CycleBound;
use crate::cycles::Path;
use crate::graph::{DependencyGraph, EdgeKinds, renumbering};
use crate::ids::{KeyId, TxnId, VersionId, positions};

/// The transactions before and after each one of a conflict that are searched first, and at most.
/// Tests need parts of small histories.
pub(super) const INITIAL_RADIUS: usize = if cfg!(test) { 0 } else { 15 };
pub(super) const MAX_RADIUS: usize = 1 << 12;

/// Histories with fewer transactions are searched as a whole.
const MIN_TXNS: usize = if cfg!(test) { 2 } else { 500 };

/// For each transaction of a part, the one that it is in the whole.
type PartTxns = IndexVec<TxnId, TxnId>;

/// For each version of a part, the one that it is in the whole.
type PartVersions = IndexVec<VersionId, VersionId>;

/// The transactions around these walks, with those that they read from and that read from them; `None`
/// if that is most of them, or there are few.
pub(super) fn nodes(
    index: &AccessIndex,
    partial: &PartialGraph,
    graph: &DependencyGraph,
    by_time: &[TxnId],
    walks: &[Path],
    radius: usize,
) -> Option<PartTxns> {
    if graph.len() < MIN_TXNS {
        return None;
    }
    let mut around: IndexVec<TxnId, bool> = index_vec![false; graph.len()];
    let position = positions(by_time);
    for at in walks.iter().flatten().map(|(node, _)| position[*node].index()) {
        around.raw[at.saturating_sub(radius)..graph.len().min(at + radius + 1)].fill(true);
    }
    around = position.iter().map(|at| around.raw[at.index()]).collect();
    let mut taken = around.clone();
    for node in graph.nodes().filter(|node| around[*node]) {
        for (next, kind) in graph.successors(node) {
            taken[next] |= kind.intersects(EdgeKinds::WR);
        }
        for version in index.reads[node].iter().filter_map(|(_, version)| *version) {
            taken[partial.versions[version].writer] = true;
        }
    }
    let nodes: PartTxns = by_time.iter().copied().filter(|node| taken[*node]).collect();
    (nodes.len() * 4 <= taken.len() * 3).then_some(nodes)
}

impl PartialGraph {
    /// Changes the order of the versions of some transactions such that they have no cycle of a bound
    /// among themselves; `false` if there is no such order. `seen` gets every cycle on the way.
    pub(super) fn find_order_among(
        &self,
        index: &AccessIndex,
        orders: &mut VersionOrder,
        nodes: &PartTxns,
        bound: CycleBound,
        limits: &Limits,
        seen: &mut dyn FnMut(Vec<CycleLink>),
    ) -> Result<bool, LimitExceeded> {
        let (part, versions) = self.part(index, orders, nodes);
        let mut found = VersionOrder::new(&part);
        let mut seen = |cycle: Vec<CycleLink>| seen(in_whole(cycle, nodes, &versions));
        if part
            .find_order(&AccessIndex::new(&part), &mut found, bound, limits, &mut seen)?
            .is_none()
        {
            return Ok(false);
        }
        for key in part.first.indices() {
            let order: Vec<VersionId> = found.versions(key).iter().map(|v| versions[*v]).collect();
            orders.permute(&order);
        }
        // Pairs with versions outside of the part.
        orders.apply_given(self);
        Ok(true)
    }

    /// Cycles of a bound among some transactions, of which each order of versions has one; `None` if
    /// these transactions alone have an order without any. Each comes with its process, in order.
    pub(crate) fn refute_among(
        &self,
        txns: &[(Process, TxnId)],
        bound: CycleBound,
        limits: &Limits,
    ) -> Result<Option<Vec<Vec<CycleLink>>>, LimitExceeded> {
        let nodes: PartTxns = txns.iter().map(|(_, txn)| *txn).collect();
        let (mut part, versions) =
            self.part(&AccessIndex::new(self), &VersionOrder::new(self), &nodes);
        part.fixed.add_processes(txns.iter().map(|(process, _)| *process).zip(nodes.indices()));
        let Solution::Unavoidable(cycles) = part.solve(bound, limits)? else { return Ok(None) };
        Ok(Some(cycles.into_iter().map(|cycle| in_whole(cycle, &nodes, &versions)).collect()))
    }

    /// The problem of some transactions, and which of all versions its versions are.
    fn part(
        &self,
        index: &AccessIndex,
        orders: &VersionOrder,
        nodes: &PartTxns,
    ) -> (PartialGraph, PartVersions) {
        let mut keys: IndexVec<KeyId, Option<KeyId>> = index_vec![None; self.first.len()];
        let mut first = IndexVec::new();
        let mut renumber =
            |key: KeyId| *keys[key].get_or_insert_with(|| first.push(OptionIdx::NONE));
        let mut part =
            PartialGraph::new(nodes.iter().map(|node| self.fixed.spans()[*node]).collect(), 0);
        part.times = nodes.iter().map(|node| index.times[*node]).collect();
        let mut new_version: IndexVec<VersionId, OptionIdx<VersionId>> =
            index_vec![OptionIdx::NONE; self.versions.len()];
        let (mut versions, mut first_writers) = (PartVersions::new(), Vec::new());
        for (at, node) in nodes.iter_enumerated() {
            for (key, version) in &index.writes[*node] {
                let key = renumber(*key);
                match *version {
                    Some(version) => {
                        let guess = orders.position(version).raw().into();
                        new_version[version] = part.add_version(key, at, guess).into();
                        versions.push(version);
                    }
                    None => first_writers.push((key, at)),
                }
            }
        }
        for (at, node) in nodes.iter_enumerated() {
            for (key, version) in &index.reads[*node] {
                // A read of a version that was written outside of the part is left out.
                let version = version.map(|version| new_version[version].get());
                if version != Some(None) {
                    part.add_read(at, renumber(*key), version.flatten());
                }
            }
        }
        part.first = first;
        first_writers.into_iter().for_each(|(key, writer)| part.set_first_writer(key, writer));
        let new_txn = renumbering(self.txn_count(), nodes);
        for (from, to, kind) in self.fixed.iter() {
            if let (Some(from), Some(to)) = (new_txn[from].get(), new_txn[to].get()) {
                part.fixed.add(from, to, kind);
            }
        }
        for (before, after) in &self.given {
            if let (Some(before), Some(after)) =
                (new_version[*before].get(), new_version[*after].get())
            {
                part.add_order(before, after);
            }
        }
        (part, versions)
    }
}

/// A cycle of a part, with the numbers that its transactions and versions have in the whole.
fn in_whole(cycle: Vec<CycleLink>, nodes: &PartTxns, versions: &PartVersions) -> Vec<CycleLink> {
    let version = |version: VersionId| versions[version];
    let whole = |link: CycleLink| CycleLink {
        from: nodes[link.from],
        versions: link.versions.map(|(first, last)| (first.map(version), version(last))),
        ..link
    };
    cycle.into_iter().map(whole).collect()
}

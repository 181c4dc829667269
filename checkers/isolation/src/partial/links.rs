//! [`CycleLink`]: the steps of a cycle, with the order of versions that each needs.

use index_vec::{IndexVec, index_vec};

use super::orders::VersionOrder;
use super::{KeyVersion, PartialGraph, VersionStep};
use crate::classes::{Cycle, CycleBound, CycleClass, OrderKind};
use crate::cycles::RwRule;
use crate::graph::EdgeKinds;
use crate::ids::{TxnId, VersionId};
use crate::index_rows::IndexRows;

/// A dependency on a cycle, perhaps through several versions of one key.
#[derive(Clone, Copy, Debug)]
pub struct CycleLink {
    /// The transaction that comes first.
    pub from: TxnId,
    pub(crate) kind: EdgeKinds,
    /// The version that this one wrote or read, `None` if it is the first one, and the later one that
    /// the next transaction wrote. Without them, the dependency does not need an order.
    pub(super) versions: Option<VersionStep>,
}

/// The pairs of versions whose order a cycle needs.
pub(super) fn required_orders(links: &[CycleLink]) -> Vec<(VersionId, VersionId)> {
    let pairs = links.iter().filter_map(|link| link.versions);
    let mut pairs: Vec<_> = pairs.filter_map(|(first, last)| Some((first?, last))).collect();
    pairs.sort_unstable();
    pairs.dedup();
    pairs
}

/// The strongest bound of which each order of versions has a cycle, if each has one of these.
pub(super) fn common(cycles: &[Vec<CycleLink>]) -> Option<CycleBound> {
    let bound = |cycle: &Vec<CycleLink>| {
        let has = |kind| cycle.iter().any(|link| link.kind.intersects(kind));
        let is_rw = |link: &CycleLink| link.kind.intersects(EdgeKinds::RW);
        let next = cycle.iter().cycle().skip(1);
        let class = match cycle.iter().filter(|link| is_rw(link)).count() {
            0 if !has(EdgeKinds::WR) => CycleClass::G0,
            0 => CycleClass::G1c,
            1 => CycleClass::GSingle,
            _ if cycle.iter().zip(next).any(|(a, b)| is_rw(a) && is_rw(b)) => CycleClass::G2Item,
            _ => CycleClass::GNonadjacent,
        };
        let order = match () {
            () if has(EdgeKinds::REALTIME) => OrderKind::Realtime,
            () if has(EdgeKinds::PROCESS) => OrderKind::Process,
            () => OrderKind::Data,
        };
        CycleBound { class, order }
    };
    let strongest = |a: CycleBound, b: CycleBound| CycleBound {
        class: a.class.max(b.class),
        order: a.order.max(b.order),
    };
    cycles.iter().map(bound).reduce(strongest)
}

/// What each transaction writes and reads.
pub(super) struct AccessIndex {
    pub(super) writes: IndexRows<TxnId, KeyVersion>,
    pub(super) reads: IndexRows<TxnId, KeyVersion>,
    /// When each transaction is likely to have run.
    pub(super) times: IndexVec<TxnId, u64>,
    /// Whether these times have little to do with the numbers of the transactions.
    pub(super) is_reordered: bool,
}

impl AccessIndex {
    pub(super) fn new(partial: &PartialGraph) -> AccessIndex {
        let versions = partial.versions.iter_enumerated();
        let versions = versions.map(|(nth, v)| (v.writer, (v.key, Some(nth))));
        let first = partial.first.iter_enumerated();
        let first = first.filter_map(|(key, writer)| Some((writer.get()?, (key, None))));
        let count = partial.txn_count();
        let writes = IndexRows::new(count, versions.chain(first));
        let mut times = partial.times.clone();
        if times.is_empty() {
            times = index_vec![0; count];
            // Those that only read run right after the latest of what they read.
            let guess = |version: VersionId| 2 * partial.guess[version];
            let reads =
                partial.reads.iter().filter_map(|(txn, (_, version))| Some((*txn, (*version)?)));
            let reads = reads.map(|(txn, version)| (txn, guess(version) + 1));
            reads.for_each(|(txn, time)| times[txn] = time.max(times[txn]));
            let mut written: IndexVec<TxnId, u64> = index_vec![0; count];
            for (number, version) in partial.versions.iter_enumerated() {
                let time = &mut written[version.writer];
                *time = guess(number).max(*time);
                times[version.writer] = *time;
            }
        }
        let reads = IndexRows::new(count, partial.reads.iter().copied());
        AccessIndex { writes, reads, times, is_reordered: false }
    }

    /// A cycle without the steps through versions between the first and the last one of a key, if
    /// it exists in every order.
    pub(super) fn certain(
        &self,
        partial: &PartialGraph,
        orders: &VersionOrder,
        cycle: &Cycle,
    ) -> Option<Vec<CycleLink>> {
        let links = self.links(partial, orders, &cycle.steps, cycle.bound.rule());
        required_orders(&links).is_empty().then_some(links)
    }

    /// The steps of a walk. Several steps through the versions of one key become one from the
    /// first to the last version. With [`RwRule::Nonadjacent`], a step must remain between two `rw`.
    pub(super) fn links(
        &self,
        partial: &PartialGraph,
        orders: &VersionOrder,
        walk: &[(TxnId, EdgeKinds)],
        rule: RwRule,
    ) -> Vec<CycleLink> {
        let nonadjacent = rule == RwRule::Nonadjacent;
        let is_rw = |at: usize| walk[at % walk.len()].1.intersects(EdgeKinds::RW);
        let mut links = Vec::<CycleLink>::new();
        for (at, (from, kind)) in walk.iter().enumerate() {
            let fixed = CycleLink { from: *from, kind: *kind, versions: None };
            if !kind.intersects(EdgeKinds::WW.union(EdgeKinds::RW)) {
                links.push(fixed);
                continue;
            }
            let to = walk[(at + 1) % walk.len()].0;
            let accesses = if is_rw(at) { &self.reads } else { &self.writes };
            let steps = accesses[*from].iter().filter_map(|key_version| {
                let next = orders.next(*key_version)?;
                (partial.versions[next].writer == to).then_some((key_version.1, next))
            });
            let steps: Vec<_> = steps.collect();
            let before = links.last().and_then(|link| link.versions).map(|(_, last)| last);
            let continues = |(version, _): &&VersionStep| version.is_some() && *version == before;
            let free = steps.iter().find(|(version, _)| version.is_none());
            let Some(step) = free.or_else(|| steps.iter().find(continues)).or(steps.first()) else {
                // The kind of a fixed dependency.
                links.push(fixed);
                continue;
            };
            let joins = continues(&step) && !is_rw(at);
            match links.last_mut() {
                // A transaction does not depend on itself.
                Some(CycleLink { from: first, kind, versions: Some((_, last)) })
                    if joins
                        && *first != to
                        && !(nonadjacent && kind.intersects(EdgeKinds::RW) && is_rw(at + 1)) =>
                {
                    *last = step.1;
                }
                _ => links.push(CycleLink { versions: Some(*step), ..fixed }),
            }
        }
        links
    }
}

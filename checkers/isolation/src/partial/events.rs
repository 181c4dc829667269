//! [`EventGraph`]: the dependencies of a history as edges between events in time. These have a cycle
//! exactly if the history has one of a bound. For snapshots this is Adya's split of each transaction
//! into a start point and a commit point. The number of edges is linear in that of reads and versions.
//!
//! | classes | events | an order of them is |
//! | --- | --- | --- |
//! | G2-item and above | transactions | an execution of one after the other |
//! | G-nonadjacent and above | starts and commits; an `rw` leads from a start to a commit | an execution on snapshots |
//! | others | transactions; `rw` is left out | an order of commits |
//!
//! An auxiliary event follows all reads of a version. One edge from it replaces one from each reader.

use index_vec::index_vec;

use super::dynamic_order::{DynamicOrder, EventEdge, EventId};
use super::links::{AccessIndex, CycleLink};
use super::{KeyVersion, PartialGraph, Version, VersionStep};
use crate::classes::{CycleBound, CycleClass, OrderKind};
use crate::graph::EdgeKinds;
use crate::ids::{Rank, TxnId, VersionId, indices};

/// What the events are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EventModel {
    /// Transactions, without `rw`.
    Commits,
    /// Transactions.
    Serial,
    /// Starts and commits.
    Snapshots,
}

/// Why an event precedes another one.
#[derive(Clone, Copy, Debug)]
pub(super) enum EdgeCause {
    /// It is the start of the same transaction.
    SameTxn,
    /// A dependency, and the order of versions that it needs, if any.
    Dependency(EdgeKinds, Option<VersionStep>),
    /// The first part of a dependency, up to an auxiliary event.
    FirstPart(EdgeKinds),
    /// A later part, with the order of versions that the dependency needs.
    LaterPart(Option<VersionStep>),
}

/// Of the transactions that read and replace the same version, this many are considered: two already
/// contradict each other.
const MAX_UPDATES: usize = 2;

/// See the [module](self).
pub(super) struct EventGraph<'o> {
    partial: &'o PartialGraph,
    pub(super) kind: EventModel,
    /// The first auxiliary event: that of the first version of the first key. Those of the other
    /// keys follow, then those of all other versions.
    auxiliary: EventId,
    /// In a serial order: the auxiliary event of each version, with the transactions that read it and
    /// write the same key. They are left out there, since they would follow themselves.
    updates: Vec<(EventId, TxnId)>,
}

impl<'o> EventGraph<'o> {
    pub(super) fn new(
        partial: &'o PartialGraph,
        index: &AccessIndex,
        class: CycleClass,
    ) -> EventGraph<'o> {
        let kind = match class {
            CycleClass::G0 | CycleClass::G1c | CycleClass::GSingle => EventModel::Commits,
            CycleClass::GNonadjacent => EventModel::Snapshots,
            CycleClass::G2Item => EventModel::Serial,
        };
        let each = if kind == EventModel::Snapshots { 2 } else { 1 };
        let auxiliary = EventId::new(partial.txn_count() * each);
        let mut events = EventGraph { partial, kind, auxiliary, updates: Vec::new() };
        if kind == EventModel::Serial {
            let reads = partial.reads.iter().filter(|(txn, (key, _))| {
                index.writes[*txn].iter().any(|(o, version)| o == key && version.is_some())
            });
            events.updates =
                reads.map(|(txn, key_version)| (events.read(*key_version), *txn)).collect();
            events.updates.sort_unstable();
            events.updates.dedup();
        }
        events
    }

    pub(super) fn start(&self, txn: TxnId) -> EventId {
        EventId::from_raw(if self.kind == EventModel::Snapshots {
            2 * txn.raw()
        } else {
            txn.raw()
        })
    }

    pub(super) fn commit(&self, txn: TxnId) -> EventId {
        self.start(txn) + usize::from(self.kind == EventModel::Snapshots)
    }

    /// The transaction that an event starts or commits.
    fn txn(&self, event: EventId) -> TxnId {
        TxnId::from_raw(if self.kind == EventModel::Snapshots {
            event.raw() / 2
        } else {
            event.raw()
        })
    }

    /// The auxiliary event after all reads of a version.
    fn read(&self, (key, version): KeyVersion) -> EventId {
        let key_count = self.partial.first.len();
        self.auxiliary + version.map_or(key.index(), |version| key_count + version.index())
    }

    /// The transactions that read a version and write the same key.
    fn updates(&self, key_version: KeyVersion) -> impl Iterator<Item = TxnId> + '_ {
        let read = self.read(key_version);
        let first = self.updates.partition_point(|(event, _)| *event < read);
        let updates = self.updates[first..].iter().take_while(move |(event, _)| *event == read);
        updates.map(|(_, txn)| *txn).take(MAX_UPDATES)
    }

    /// The events with all dependencies that need no order of versions.
    ///
    /// # Errors
    /// With a cycle of them.
    pub(super) fn event_order(
        &self,
        index: &AccessIndex,
        bound: CycleBound,
    ) -> Result<DynamicOrder<EdgeCause>, Vec<CycleLink>> {
        let partial = self.partial;
        let txns = indices::<TxnId>(partial.txn_count());
        let mut edges = Vec::new();
        let items = if bound.class == CycleClass::G0 {
            EdgeKinds::WW
        } else {
            EdgeKinds::WW.union(EdgeKinds::WR)
        };
        let kinds =
            if bound.order == OrderKind::Data { items } else { items.union(EdgeKinds::PROCESS) };
        for (from, to, kind) in partial.fixed.iter() {
            let is_rw = kind.intersects(EdgeKinds::RW);
            let (from, to) = match is_rw {
                true => (self.start(from), self.commit(to)),
                false => (self.commit(from), self.start(to)),
            };
            if if is_rw { self.kind != EventModel::Commits } else { kinds.intersects(kind) } {
                edges.push(EventEdge { from, to, why: EdgeCause::Dependency(kind, None) });
            }
        }
        if self.kind == EventModel::Snapshots {
            let own = |txn| EventEdge {
                from: self.start(txn),
                to: self.commit(txn),
                why: EdgeCause::SameTxn,
            };
            edges.extend(txns.clone().map(own));
        }
        if self.kind != EventModel::Commits {
            let reads =
                partial.reads.iter().map(|(txn, key_version)| (self.read(*key_version), *txn));
            let reads = reads.filter(|read| self.updates.binary_search(read).is_err());
            let why = EdgeCause::FirstPart(EdgeKinds::RW);
            edges.extend(reads.map(|(to, txn)| EventEdge { from: self.start(txn), to, why }));
        }
        for (number, Version { key, writer }) in partial.versions.iter_enumerated() {
            if let Some(first) = partial.first[*key].get().filter(|first| first != writer) {
                let why = EdgeCause::Dependency(EdgeKinds::WW, Some((None, number)));
                edges.push(EventEdge { from: self.commit(first), to: self.start(*writer), why });
            }
            self.anti_depend((*key, None), number, &mut edges);
        }
        let mut count = self.auxiliary + partial.first.len() + partial.versions.len();
        if bound.order == OrderKind::Realtime {
            count = self.real_time(count, &mut edges);
        }
        let mut ranks = index_vec![0; count.index()];
        for txn in txns {
            ranks[self.start(txn)] = index.times[txn];
            ranks[self.commit(txn)] = index.times[txn];
        }
        DynamicOrder::new(&ranks, edges).map_err(|cycle| self.links(&cycle))
    }

    /// The edges if a version precedes another one of its key.
    pub(super) fn order(&self, before: VersionId, after: VersionId) -> Vec<EventEdge<EdgeCause>> {
        let (a, b) = (self.partial.versions[before], self.partial.versions[after]);
        let mut edges = Vec::new();
        if a.writer != b.writer {
            let why = EdgeCause::Dependency(EdgeKinds::WW, Some((Some(before), after)));
            edges.push(EventEdge { from: self.commit(a.writer), to: self.start(b.writer), why });
        }
        self.anti_depend((a.key, Some(before)), after, &mut edges);
        edges
    }

    /// Readers of a version precede a later version.
    fn anti_depend(
        &self,
        key_version: KeyVersion,
        after: VersionId,
        edges: &mut Vec<EventEdge<EdgeCause>>,
    ) {
        if self.kind == EventModel::Commits {
            return;
        }
        let (writer, versions) = (self.partial.versions[after].writer, (key_version.1, after));
        let to = self.commit(writer);
        edges.push(EventEdge {
            from: self.read(key_version),
            to,
            why: EdgeCause::LaterPart(Some(versions)),
        });
        for from in
            self.updates(key_version).filter(|txn| *txn != writer).map(|txn| self.start(txn))
        {
            edges.push(EventEdge {
                from,
                to,
                why: EdgeCause::Dependency(EdgeKinds::RW, Some(versions)),
            });
        }
    }

    /// Adds the order in real time: what has completed leads to a chain of auxiliary events, and the
    /// last of these to what is invoked. `count` is the first unused event, before and after.
    fn real_time(&self, mut count: EventId, edges: &mut Vec<EventEdge<EdgeCause>>) -> EventId {
        let spans = self.partial.fixed.spans().iter_enumerated();
        let ends = spans.clone().filter(|(_, span)| span.res != Rank::NEVER);
        let ends = ends.map(|(txn, span)| (span.res, true, txn));
        let mut ranks: Vec<(Rank, bool, TxnId)> =
            spans.map(|(txn, span)| (span.inv, false, txn)).chain(ends).collect();
        ranks.sort_unstable();
        let (mut last, mut ended) = (None, Vec::new());
        let continues = |from, to| EventEdge { from, to, why: EdgeCause::LaterPart(None) };
        for (_, ends, txn) in ranks {
            if ends {
                ended.push(txn);
                continue;
            }
            if !ended.is_empty() {
                let why = EdgeCause::FirstPart(EdgeKinds::REALTIME);
                let end = |txn| EventEdge { from: self.commit(txn), to: count, why };
                edges.extend(ended.drain(..).map(end));
                edges.extend(last.replace(count).map(|last| continues(last, count)));
                count += 1;
            }
            edges.extend(last.map(|last| continues(last, self.start(txn))));
        }
        count
    }

    /// The dependencies in a cycle of edges.
    pub(super) fn links(&self, cycle: &[EventEdge<EdgeCause>]) -> Vec<CycleLink> {
        let is_later = |edge: &&EventEdge<EdgeCause>| matches!(edge.why, EdgeCause::LaterPart(_));
        // Where a dependency begins.
        let first = cycle.iter().take_while(is_later).count();
        let mut links = Vec::<CycleLink>::new();
        for edge in cycle[first..].iter().chain(&cycle[..first]) {
            let from = self.txn(edge.from);
            match edge.why {
                EdgeCause::SameTxn => {}
                EdgeCause::Dependency(kind, versions) => {
                    links.push(CycleLink { from, kind, versions })
                }
                EdgeCause::FirstPart(kind) => links.push(CycleLink { from, kind, versions: None }),
                EdgeCause::LaterPart(versions) => {
                    if let Some(link) = links.last_mut() {
                        link.versions = versions;
                    }
                }
            }
        }
        links
    }
}

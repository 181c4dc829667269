//! Orders of versions that follow from what users assume about the registers.

use danso_checkers_common::index::OptionIdx;
use danso_vocab::Process;
use rustc_hash::{FxHashMap, FxHashSet};

use super::{Assumptions, LocalAnomaly, LocalAnomalyKind, Mop, RegisterVersions};
use crate::components::Components;
use crate::ids::{KeyId, Rank, TxnId, ValueId, VersionId};
use crate::index_rows::IndexRows;

/// A version of a register; none is its initial version.
type VersionOrInitial = OptionIdx<VersionId>;

/// Two versions of a register, the earlier one first.
pub(super) struct OrderedPair {
    pub(super) key: KeyId,
    pub(super) before: VersionOrInitial,
    pub(super) after: VersionOrInitial,
}

impl OrderedPair {
    /// Both versions, unless one of them is the initial one.
    fn written(&self) -> Option<(VersionId, VersionId)> {
        self.before.get().zip(self.after.get())
    }
}

/// The orders of versions that follow from the assumptions, and the registers where these contradict
/// themselves; for those there are no orders.
pub(super) fn orders(
    registers: &RegisterVersions<'_, '_>,
    assumptions: Assumptions,
) -> (Vec<(VersionId, VersionId)>, Vec<LocalAnomaly>) {
    let (pairs, is_numbered) = pairs(registers, assumptions);
    let assumed = match (is_numbered, assumptions == Assumptions::default()) {
        (false, _) => assumptions.describe(),
        (true, true) => "the database numbers them in their order",
        (true, false) => "the database numbers them in their order and all assumptions hold",
    };
    let cyclic = cyclic(registers, &pairs);
    let local = |pair: &OrderedPair| {
        let (before, after) = (pair.before.get(), pair.after.get());
        let writer = |version: VersionId| registers.versions[version].writer;
        let txn = before.or(after).map(writer).unwrap_or_default();
        let kind = LocalAnomalyKind::CyclicVersions { value: registers.value(after), assumed };
        let other = after.map(writer).or(Some(txn));
        LocalAnomaly { kind, txn, other, key: pair.key, value: registers.value(before) }
    };
    let mut reported = FxHashSet::default();
    let local_anomalies = cyclic.iter().filter(|pair| reported.insert(pairs[**pair].key));
    let local_anomalies = local_anomalies.map(|pair| local(&pairs[*pair])).collect();
    let given = pairs.iter().filter(|pair| !reported.contains(&pair.key));
    (given.filter_map(OrderedPair::written).collect(), local_anomalies)
}

/// All orders of versions that follow from the assumptions, and whether the database numbered any.
pub(super) fn pairs(
    registers: &RegisterVersions<'_, '_>,
    assumptions: Assumptions,
) -> (Vec<OrderedPair>, bool) {
    let mut pairs = Vec::new();
    if assumptions.sequential_keys || assumptions.wfr_keys {
        by_process(registers, assumptions, &mut pairs);
    }
    if assumptions.linearizable_keys {
        by_time(registers, &mut pairs);
    }
    let is_numbered = by_number(registers, &mut pairs);
    (pairs, is_numbered)
}

/// The order of the versions that the database numbered, as etcd does with revisions. Returns whether
/// there are any.
fn by_number(registers: &RegisterVersions<'_, '_>, pairs: &mut Vec<OrderedPair>) -> bool {
    let txns = registers.txns;
    let mut numbers = Vec::<(KeyId, i64, VersionOrInitial)>::new();
    let mut known = FxHashMap::<ValueId, VersionId>::default();
    for txn in txns.ids() {
        let Some(answered) = txns.op(txn).ret_micro_ops() else { continue };
        for (mop, number) in txns.mops(txn).iter().zip(answered.map(|mop| mop.version)) {
            let (Some(number), Mop::Write { key, value } | Mop::Read { key, value }) =
                (number, *mop)
            else {
                continue;
            };
            if known.is_empty() {
                known.extend(registers.versions.iter_enumerated().map(|(id, v)| (v.value, id)));
            }
            if value == ValueId::INITIAL {
                numbers.push((key, number, OptionIdx::NONE));
            } else if let Some(version) = known.get(&value) {
                numbers.push((key, number, (*version).into()));
            }
        }
    }
    numbers.sort_unstable();
    numbers.dedup();
    // Versions with the same number have no order.
    let groups: Vec<_> = numbers.chunk_by(|a, b| (a.0, a.1) == (b.0, b.1)).collect();
    for (earlier, later) in groups.iter().zip(groups.iter().skip(1)) {
        for ((key, _, before), (of, _, after)) in
            earlier.iter().flat_map(|before| later.iter().map(move |after| (*before, *after)))
        {
            if key == of && before != after {
                pairs.push(OrderedPair { key, before, after });
            }
        }
    }
    !numbers.is_empty()
}

/// The orders in which each process, or each transaction, sees the versions of a register.
fn by_process(
    registers: &RegisterVersions<'_, '_>,
    assumptions: Assumptions,
    pairs: &mut Vec<OrderedPair>,
) {
    let txns = registers.txns;
    let mut last = FxHashMap::<(Process, KeyId), (TxnId, VersionOrInitial)>::default();
    let mut versions = registers.versions.iter_enumerated().peekable();
    for txn in txns.ids() {
        let reads = registers.reads(txn).iter().filter(|read| read.first && read.shows_version());
        let reads: Vec<_> = reads.map(|read| (read.key, read.version)).collect();
        let mut writes = Vec::new();
        while let Some((id, version)) = versions.next_if(|(_, v)| v.writer == txn) {
            writes.push((version.key, id.into()));
        }
        for (key, version) in reads.into_iter().chain(writes) {
            let seen = last.insert((txns.process(txn), key), (txn, version));
            let Some((by, before)) = seen else { continue };
            let applies = assumptions.sequential_keys || (assumptions.wfr_keys && by == txn);
            if applies && before != version {
                pairs.push(OrderedPair { key, before, after: version });
            }
        }
    }
}

/// The orders of versions in real time: one precedes another one if a transaction that read or wrote
/// it ended before one of the other began. Orders that follow from two others are mostly left out.
fn by_time(registers: &RegisterVersions<'_, '_>, pairs: &mut Vec<OrderedPair>) {
    let mut spans: Vec<(KeyId, VersionOrInitial, Rank, Rank)> = Vec::new();
    for (id, (end, begin)) in registers.spans().into_iter_enumerated() {
        spans.push((registers.versions[id].key, id.into(), end, begin));
    }
    let mut initial = FxHashMap::<KeyId, (Rank, Rank)>::default();
    for txn in registers.txns.ids() {
        for read in registers.reads(txn).iter().filter(|read| read.from == TxnId::INITIAL) {
            let (end, begin) = initial.entry(read.key).or_insert((Rank::NEVER, Rank::FIRST));
            *end = registers.txns.res(txn).min(*end);
            *begin = registers.txns.inv(txn).max(*begin);
        }
    }
    spans.extend(initial.into_iter().map(|(key, (end, begin))| (key, OptionIdx::NONE, end, begin)));
    spans.sort_unstable();
    for spans in spans.chunk_by(|a, b| a.0 == b.0) {
        let ends = spans.iter().map(|(_, version, end, begin)| (*end, true, *version, *begin));
        let begins = spans.iter().map(|(_, version, end, begin)| (*begin, false, *version, *end));
        let mut events: Vec<_> = ends.chain(begins).collect();
        events.sort_unstable();
        // The versions that ended, and do not precede another one that ended.
        let mut ended = Vec::<(Rank, VersionOrInitial)>::new();
        for (rank, is_end, version, other) in events {
            if !is_end {
                let before = ended.iter().filter(|(_, before)| *before != version);
                let pair = |before| OrderedPair { key: spans[0].0, before, after: version };
                pairs.extend(before.map(|(_, before)| pair(*before)));
            }
            // Whatever ended before the last one of its transactions began precedes it.
            if rank > other {
                let begin = if is_end { other } else { rank };
                ended.retain(|(end, before)| *end >= begin || *before == version);
            }
            if is_end {
                ended.push((rank, version));
            }
        }
    }
}

/// Pairs that are on cycles.
pub(super) fn cyclic(registers: &RegisterVersions<'_, '_>, pairs: &[OrderedPair]) -> Vec<usize> {
    if pairs.is_empty() {
        return Vec::new();
    }
    let graph =
        IndexRows::new(registers.versions.len(), pairs.iter().filter_map(OrderedPair::written));
    let components = Components::new(&graph);
    // Nothing precedes the initial version.
    let is_cyclic = |pair: &OrderedPair| {
        pair.after.is_none()
            || pair.written().is_some_and(|(before, after)| components.same(before, after))
    };
    (0..pairs.len()).filter(|at| is_cyclic(&pairs[*at])).collect()
}

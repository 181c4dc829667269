//! Orders of versions that follow from what users assume about the registers.

use rustc_hash::{FxHashMap, FxHashSet};

use super::super::cycles::{Rule, Walks};
use super::super::graph::{Edges, Kinds};
use super::super::weak::INITIAL;
use super::{Fault, FaultKind, Mop, NIL_VALUE, NONE, Registers};

/// What is assumed about each register on its own.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Assumptions {
    /// Each process sees its versions in order.
    pub(crate) sequential_keys: bool,
    /// Its versions follow each other in real time.
    pub(crate) linearizable_keys: bool,
    /// A transaction that reads and then writes it installs a later version.
    pub(crate) wfr_keys: bool,
}

impl Assumptions {
    /// The names of the parameters, and whether each is set.
    pub(crate) fn params(self) -> [(&'static str, bool); 3] {
        [
            ("sequential-keys", self.sequential_keys),
            ("linearizable-keys", self.linearizable_keys),
            ("wfr-keys", self.wfr_keys),
        ]
    }

    fn words(self) -> &'static str {
        match (self.linearizable_keys, self.sequential_keys, self.wfr_keys) {
            (true, false, false) => "registers are linearizable",
            (false, true, false) => "registers are sequentially consistent",
            (false, false, true) => "writes follow reads",
            _ => "all assumptions about registers hold",
        }
    }
}

/// Pairs of versions, the earlier one first. The initial version of a register is [`NONE`], with the
/// register in [`Pair::key`].
pub(super) struct Pair {
    pub(super) key: u32,
    pub(super) before: u32,
    pub(super) after: u32,
}

/// The orders of versions that follow from the assumptions, and the registers where these contradict
/// themselves; for those there are no orders.
pub(super) fn orders(
    registers: &Registers<'_, '_>,
    assumptions: Assumptions,
) -> (Vec<(u32, u32)>, Vec<Fault>) {
    let (pairs, is_numbered) = pairs(registers, assumptions);
    let assumed = match (is_numbered, assumptions == Assumptions::default()) {
        (false, _) => assumptions.words(),
        (true, true) => "the database numbers them in their order",
        (true, false) => "the database numbers them in their order and all assumptions hold",
    };
    let cyclic = cyclic(registers, &pairs);
    let fault = |pair: &Pair| {
        let value = |version: u32| {
            let version = registers.versions.get(version as usize);
            version.map_or(NIL_VALUE, |version| version.value)
        };
        let writer = |version: u32| registers.versions.get(version as usize).map(|v| v.writer);
        let txn = writer(pair.before).or(writer(pair.after)).unwrap_or_default();
        let kind = FaultKind::CyclicVersions { value: value(pair.after), assumed };
        let other = writer(pair.after).or(Some(txn));
        Fault { kind, txn, other, key: pair.key, value: value(pair.before) }
    };
    let mut reported = FxHashSet::default();
    let faults = cyclic.iter().filter(|pair| reported.insert(pairs[**pair].key));
    let faults = faults.map(|pair| fault(&pairs[*pair])).collect();
    let given = pairs.iter().filter(|pair| pair.before != NONE && !reported.contains(&pair.key));
    (given.map(|pair| (pair.before, pair.after)).collect(), faults)
}

/// All orders of versions that follow from the assumptions, and whether the database numbered any.
pub(super) fn pairs(registers: &Registers<'_, '_>, assumptions: Assumptions) -> (Vec<Pair>, bool) {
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
fn by_number(registers: &Registers<'_, '_>, pairs: &mut Vec<Pair>) -> bool {
    let txns = registers.txns;
    let mut numbers = Vec::<(u32, i64, u32)>::new();
    let mut known = FxHashMap::<(u32, u32), u32>::default();
    for txn in 0..txns.len() as u32 {
        let Some(answered) = txns.op(txn).ret_micro_ops() else { continue };
        for (mop, number) in txns.mops(txn).iter().zip(answered.map(|mop| mop.version)) {
            let (Some(number), Mop::Write { key, value } | Mop::Read { key, value }) =
                (number, *mop)
            else {
                continue;
            };
            if known.is_empty() {
                // A value that was written more than once may be any of its versions.
                for (version, v) in (0..).zip(&registers.versions) {
                    let known = known.entry((v.key, v.value));
                    known.and_modify(|known| *known = NONE).or_insert(version);
                }
            }
            if value == NIL_VALUE {
                numbers.push((key, number, NONE));
            } else if let Some(version) = known.get(&(key, value)).filter(|v| **v != NONE) {
                numbers.push((key, number, *version));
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
                pairs.push(Pair { key, before, after });
            }
        }
    }
    !numbers.is_empty()
}

/// The orders in which each process, or each transaction, sees the versions of a register.
fn by_process(registers: &Registers<'_, '_>, assumptions: Assumptions, pairs: &mut Vec<Pair>) {
    let txns = registers.txns;
    let mut last = FxHashMap::<(u32, u32), (u32, u32)>::default();
    let mut versions = (0..).zip(&registers.versions).peekable();
    for txn in 0..txns.len() as u32 {
        let reads = registers.reads(txn).iter().filter(|read| read.first);
        let reads = reads.filter(|read| read.version != NONE || read.from == INITIAL);
        let reads: Vec<_> = reads.map(|read| (read.key, read.version)).collect();
        let mut writes = Vec::new();
        while let Some((number, version)) = versions.next_if(|(_, v)| v.writer == txn) {
            writes.push((version.key, number));
        }
        for (key, version) in reads.into_iter().chain(writes) {
            let seen = last.insert((txns.process(txn), key), (txn, version));
            let Some((by, before)) = seen else { continue };
            let applies = assumptions.sequential_keys || (assumptions.wfr_keys && by == txn);
            if applies && before != version {
                pairs.push(Pair { key, before, after: version });
            }
        }
    }
}

/// The orders of versions in real time: one precedes another one if a transaction that read or wrote
/// it ended before one of the other began. Orders that follow from two others are mostly left out.
fn by_time(registers: &Registers<'_, '_>, pairs: &mut Vec<Pair>) {
    let mut spans: Vec<(u32, u32, u32, u32)> = Vec::new();
    for (number, (end, begin)) in (0..).zip(registers.spans()) {
        spans.push((registers.versions[number as usize].key, number, end, begin));
    }
    let mut initial = FxHashMap::<u32, (u32, u32)>::default();
    for txn in 0..registers.txns.len() as u32 {
        for read in registers.reads(txn).iter().filter(|read| read.from == INITIAL) {
            let (end, begin) = initial.entry(read.key).or_insert((u32::MAX, 0));
            *end = registers.txns.res(txn).min(*end);
            *begin = registers.txns.inv(txn).max(*begin);
        }
    }
    spans.extend(initial.into_iter().map(|(key, (end, begin))| (key, NONE, end, begin)));
    spans.sort_unstable();
    for spans in spans.chunk_by(|a, b| a.0 == b.0) {
        let ends = spans.iter().map(|(_, version, end, begin)| (*end, true, *version, *begin));
        let begins = spans.iter().map(|(_, version, end, begin)| (*begin, false, *version, *end));
        let mut events: Vec<_> = ends.chain(begins).collect();
        events.sort_unstable();
        // The versions that ended, and do not precede another one that ended.
        let mut ended = Vec::<(u32, u32)>::new();
        for (rank, is_end, version, other) in events {
            if !is_end {
                let before = ended.iter().filter(|(_, before)| *before != version);
                let pair = |before: u32| Pair { key: spans[0].0, before, after: version };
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
pub(super) fn cyclic(registers: &Registers<'_, '_>, pairs: &[Pair]) -> Vec<usize> {
    let mut edges = Edges::new(vec![(0, u32::MAX); registers.versions.len()]);
    let is_inner = |pair: &&Pair| pair.before != NONE && pair.after != NONE;
    let inner = pairs.iter().filter(is_inner);
    inner.for_each(|pair| edges.add(pair.before, pair.after, Kinds::WW));
    let graph = edges.finish();
    let components = Walks::new(&graph, Kinds::WW, Rule::Any).components();
    // Nothing precedes the initial version.
    let is_cyclic = |pair: &Pair| {
        pair.after == NONE || pair.before != NONE && components.same(pair.before, pair.after)
    };
    (0..pairs.len()).filter(|at| is_cyclic(&pairs[*at])).collect()
}

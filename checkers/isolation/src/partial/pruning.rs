//! A guess of when each transaction ran, from the order of processes instead of real time.
//!
//! This is the pruning of Cobra (Tan et al. 2020) and PolySI (Huang et al. 2023), with vector clocks
//! for reachability. Two rules add edges between starts and commits until nothing changes:
//!
//! - A version whose writer precedes a reader of another one precedes that version.
//! - If a version precedes another one, so do its readers.
//!
//! Then versions that still overlap are put into their likely order, each with what follows from it.
//! An edge that would close a cycle is left out, so the guess is wrong only around anomalies and wrong
//! choices. It is verified like any other.
//!
//! Cost: an event is visited when its clock changes, in O(processes) for each of its edges and
//! accesses. The visits are limited to a multiple of the events.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use danso_vocab::Stop;
use danso_vocab::sort::SortByU32;
use index_vec::{IndexVec, index_vec};

use super::PartialGraph;
use super::links::AccessIndex;
use crate::graph::EdgeKinds;
use crate::ids::{KeyId, TxnId, VersionId};
use crate::index_rows::IndexRows;
use crate::topological::{postorder, predecessors};

/// The maximum number of processes, and of entries in all clocks.
const MAX_PROCESSES: usize = 256;
const MAX_ENTRIES: usize = 1 << 25;

const MAX_VISITS_PER_EVENT: usize = 64;

/// How often versions are looked for that overlap.
const MAX_ROUNDS: usize = 32;

/// Clocks are compared in blocks of this many entries, for which the compiler uses vector instructions.
const LANES: usize = 8;
type Block = [i32; LANES];

/// A process, and the number of its events before one.
type Place = (u32, i32);

/// When each transaction committed, in snapshots or one after the other. `None` if there are too many
/// processes.
pub(super) fn times(
    partial: &PartialGraph,
    index: &AccessIndex,
    snapshots: bool,
    stop: &Stop,
) -> Option<IndexVec<TxnId, u64>> {
    let mut pruning = Pruning::new(partial, index, snapshots)?;
    pruning.propagate(stop);
    for _ in 0..MAX_ROUNDS {
        let edges = pruning.edges.len();
        for (_, before, after) in pruning.overlaps() {
            let [a, b] = [before, after].map(|version| partial.versions[version].writer);
            if !pruning.reaches(pruning.start(b), pruning.commit(a)) {
                pruning.add(pruning.commit(a), pruning.start(b));
                pruning.propagate(stop);
            }
        }
        if pruning.edges.len() == edges {
            break;
        }
    }
    let times = pruning.event_times();
    Some(pruning.position.indices().map(|txn| times[pruning.commit(txn)]).collect())
}

struct Pruning<'p> {
    partial: &'p PartialGraph,
    index: &'p AccessIndex,
    /// 1 if a transaction has two events, else 0.
    split: usize,
    /// The transactions in a topological order, by which events are numbered, and its inverse.
    txns: Vec<TxnId>,
    position: IndexVec<TxnId, u32>,
    places: Vec<Place>,
    /// For each event and process, how many events of that process lead to it or are it; and the same
    /// when the rules were last applied to it. Each has `blocks` blocks.
    clocks: Vec<Block>,
    applied: Vec<Block>,
    blocks: usize,
    /// Linked lists of the edges from each event: the target, and the next edge.
    heads: Vec<u32>,
    edges: Vec<(u32, u32)>,
    /// The versions of each key by the start of their writer, each with the position of the next process.
    writers: IndexRows<KeyId, (Place, VersionId, u32)>,
    readers: IndexRows<VersionId, TxnId>,
    /// The initial version of each key has its own.
    first_readers: IndexRows<KeyId, TxnId>,
    /// The events whose clocks have changed, besides those from `unvisited` on.
    queue: BinaryHeap<Reverse<u32>>,
    is_queued: Vec<bool>,
    unvisited: usize,
    visits_left: usize,
}

impl<'p> Pruning<'p> {
    fn new(partial: &'p PartialGraph, index: &'p AccessIndex, snapshots: bool) -> Option<Self> {
        let (count, split) = (partial.txn_count(), usize::from(snapshots));
        let pairs: Vec<(TxnId, TxnId)> = partial.fixed.iter().map(|it| (it.0, it.1)).collect();
        let before = predecessors(count, &pairs);
        let (mut txns, mut depth) = (postorder(&before), index_vec![0_u32; count]);
        for txn in &txns {
            depth[*txn] = before[*txn].iter().map(|other| depth[*other] + 1).max().unwrap_or(0);
        }
        txns.sort_by_u32(|txn| depth[*txn]);
        let mut position = index_vec![0; count];
        (0..).zip(&txns).for_each(|(at, txn)| position[*txn] = at);
        let (starts, processes) = starts(partial, index, 1 << split);
        let (events, blocks) = (count << split, processes.div_ceil(LANES));
        if processes > MAX_PROCESSES || events * blocks * LANES > MAX_ENTRIES {
            return None;
        }
        let place = |event: usize| {
            let (process, start) = starts[txns[event >> split]];
            (process, start + (event & split) as i32)
        };
        let versions = partial.versions.iter_enumerated();
        let writers = versions.map(|(id, version)| (version.key, (starts[version.writer], id, 0)));
        let mut writers = IndexRows::new(partial.first.len(), writers);
        for key in writers.indices() {
            writers[key].sort_unstable();
            let mut end = 0;
            for own in writers[key].chunk_by_mut(|a, b| a.0.0 == b.0.0) {
                end += own.len() as u32;
                own[0].2 = end;
            }
        }
        let reads = partial.reads.iter();
        let later = reads.clone().filter_map(|(txn, (_, version))| Some(((*version)?, *txn)));
        let first =
            reads.filter_map(|(txn, (key, version))| version.is_none().then_some((*key, *txn)));
        let mut pruning = Pruning {
            partial,
            index,
            split,
            places: (0..events).map(place).collect(),
            txns,
            position,
            clocks: vec![[0; LANES]; events * blocks],
            applied: vec![[0; LANES]; events * blocks],
            blocks,
            heads: vec![u32::MAX; events],
            edges: Vec::new(),
            writers,
            readers: IndexRows::new(partial.versions.len(), later),
            first_readers: IndexRows::new(partial.first.len(), first),
            queue: BinaryHeap::new(),
            is_queued: vec![true; events],
            unvisited: 0,
            visits_left: MAX_VISITS_PER_EVENT * events,
        };
        pruning.add_known(&before);
        Some(pruning)
    }

    /// Adds the edges in topological order, so that most of those that others imply are left out.
    fn add_known(&mut self, before: &IndexRows<TxnId, TxnId>) {
        for event in 0..self.places.len() {
            let (txn, (process, nth)) = (self.txns[event >> self.split], self.places[event]);
            if event == self.start(txn) {
                before[txn].iter().for_each(|other| self.add(self.commit(*other), event));
            } else {
                self.add(event - 1, event);
            }
            self.clocks[event * self.blocks..].as_flattened_mut()[process as usize] = nth + 1;
        }
        for (before, after) in &self.partial.given {
            let [a, b] = [before, after].map(|version| self.partial.versions[*version].writer);
            self.add(self.commit(a), self.start(b));
        }
    }

    fn start(&self, txn: TxnId) -> usize {
        (self.position[txn] as usize) << self.split
    }

    fn commit(&self, txn: TxnId) -> usize {
        self.start(txn) + self.split
    }

    fn reaches(&self, from: usize, to: usize) -> bool {
        let (process, nth) = self.places[from];
        self.clocks.as_flattened()[to * self.blocks * LANES + process as usize] > nth
    }

    /// Adds an edge, unless the order of its events is known.
    fn add(&mut self, from: usize, to: usize) {
        if !self.reaches(from, to) && !self.reaches(to, from) {
            self.edges.push((to as u32, self.heads[from]));
            self.heads[from] = self.edges.len() as u32 - 1;
            self.merge(from, to);
        }
    }

    fn merge(&mut self, from: usize, to: usize) {
        let mut is_changed = false;
        for block in 0..self.blocks {
            let earlier = self.clocks[from * self.blocks + block];
            let later = &mut self.clocks[to * self.blocks + block];
            let merged = std::array::from_fn(|lane| later[lane].max(earlier[lane]));
            is_changed |= std::mem::replace(later, merged) != merged;
        }
        if is_changed && !std::mem::replace(&mut self.is_queued[to], true) {
            self.queue.push(Reverse(to as u32));
        }
    }

    /// Visits the first event whose clock has changed, until there is none.
    fn propagate(&mut self, stop: &Stop) {
        let (mut old, mut found) = (Vec::new(), Vec::new());
        while self.visits_left > 0 && !stop.is_tripped() {
            let event = self.queue.pop().map_or(self.unvisited, |Reverse(event)| event as usize);
            if event == self.places.len() {
                return;
            }
            let is_first = event == self.unvisited;
            self.unvisited += usize::from(is_first);
            self.visits_left -= 1;
            self.is_queued[event] = false;
            let range = event * self.blocks..(event + 1) * self.blocks;
            self.applied[range.clone()].as_flattened().clone_into(&mut old);
            self.applied[range.clone()].copy_from_slice(&self.clocks[range]);
            self.apply_rules(event, &old, is_first, &mut found);
            // The latest first, since it implies the most.
            found.sort_unstable();
            found.drain(..).rev().for_each(|(from, to)| self.add(from, to));
            let mut edge = if self.is_queued[event] { u32::MAX } else { self.heads[event] };
            while let Some(&(to, next)) = self.edges.get(edge as usize) {
                self.merge(event, to as usize);
                edge = next;
            }
        }
    }

    /// Finds the edges that follow from what has come to precede an event since its clock was `old`.
    fn apply_rules(
        &self,
        event: usize,
        old: &[i32],
        is_first: bool,
        found: &mut Vec<(usize, usize)>,
    ) {
        let txn = self.txns[event >> self.split];
        let writer = |version: VersionId| self.partial.versions[version].writer;
        let mut add = |from, to| found.extend((!self.reaches(from, to)).then_some((from, to)));
        if event == self.start(txn) {
            for (key, version) in &self.index.reads[txn] {
                let Some(version) = *version else { continue };
                self.new_versions(*key, event, old, self.split as i32, |other| {
                    if other != version {
                        add(self.commit(writer(other)), self.start(writer(version)));
                    }
                });
            }
        }
        if event == self.commit(txn) {
            for (key, _) in &self.index.writes[txn] {
                let mut follows_first = is_first;
                self.new_versions(*key, event, old, 0, |other| {
                    follows_first = false;
                    add(self.commit(writer(other)), self.start(txn));
                    self.readers[other].iter().for_each(|reader| add(self.start(*reader), event));
                });
                if follows_first {
                    self.first_readers[*key].iter().for_each(|it| add(self.start(*it), event));
                }
            }
        }
    }

    /// Calls `each` with the last version of each process whose writer has come to precede an event:
    /// its start if `offset` is 0, its commit if it is 1.
    fn new_versions(
        &self,
        key: KeyId,
        event: usize,
        old: &[i32],
        offset: i32,
        mut each: impl FnMut(VersionId),
    ) {
        let clock = self.clocks[event * self.blocks..].as_flattened();
        let (all, own, mut at) = (&self.writers[key], self.places[event & !self.split], 0);
        while let Some(&((process, first), _, end)) = all.get(at) {
            let known = if process == own.0 { own.1 } else { clock[process as usize] };
            let (from, to) = (old[process as usize] - offset, known - offset);
            if (from < to) & (first < to) {
                let versions = &all[at..end as usize];
                let ((_, start), version, _) =
                    versions[versions.partition_point(|it| it.0.1 < to) - 1];
                if start >= from {
                    each(version);
                }
            }
            at = end as usize;
        }
    }

    /// Distinct times that agree with all edges: by the number of events that lead to each.
    fn event_times(&self) -> Vec<u64> {
        let ancestors = |clock: &[Block]| clock.as_flattened().iter().sum::<i32>() as u64;
        (0..)
            .zip(self.clocks.chunks(self.blocks))
            .map(|(at, it)| ancestors(it) << 32 | at)
            .collect()
    }

    /// Successive versions of which the second is written before the first is last used, by time. The
    /// one that is likely to be earlier comes first.
    fn overlaps(&self) -> Vec<(u64, VersionId, VersionId)> {
        let (times, mut found, mut spans) = (self.event_times(), Vec::new(), Vec::new());
        for key in self.writers.indices().filter(|key| self.writers[*key].len() > 1) {
            spans.clear();
            spans.extend(self.writers[key].iter().map(|(_, version, _)| {
                let writer = self.partial.versions[*version].writer;
                let (start, commit) = (times[self.start(writer)], times[self.commit(writer)]);
                let reads = self.readers[*version].iter().map(|reader| times[self.start(*reader)]);
                (commit, start, reads.fold(commit, u64::max), *version)
            }));
            spans.sort_unstable();
            for (&(commit, _, last, a), &(next, start, end, b)) in spans.iter().zip(&spans[1..]) {
                if next < last || start < commit {
                    found.push(if commit + last < next + end {
                        (next, a, b)
                    } else {
                        (next, b, a)
                    });
                }
            }
        }
        found.sort_unstable();
        found
    }
}

/// The place of the start of each transaction, and the number of processes. Transactions that did not
/// commit have no edges, and share the first.
fn starts(
    partial: &PartialGraph,
    index: &AccessIndex,
    each: i32,
) -> (IndexVec<TxnId, Place>, usize) {
    let mut previous: IndexVec<TxnId, Option<TxnId>> = index_vec![None; partial.txn_count()];
    let mut is_used: IndexVec<TxnId, bool> = index_vec![false; partial.txn_count()];
    for (from, to, kind) in partial.fixed.iter() {
        (is_used[from], is_used[to]) = (true, true);
        previous[to] = previous[to].or((kind == EdgeKinds::PROCESS).then_some(from));
    }
    let (mut starts, mut processes) = (IndexVec::<TxnId, Place>::new(), 0);
    for (txn, previous) in previous.iter_enumerated() {
        let is_idle = !is_used[txn] && index.reads[txn].is_empty() && index.writes[txn].is_empty();
        starts.push(match previous {
            Some(previous) => (starts[*previous].0, starts[*previous].1 + each),
            None if is_idle => (0, 0),
            None => {
                processes += 1;
                (processes - 1, 0)
            }
        });
    }
    (starts, processes.max(1) as usize)
}

//! The dependency graph of logs and growing sets: a read follows the operations whose entries it
//! shows (`wr`) and precedes those whose entries it lacks (`rw`); appends are in the order of their log
//! (`ww`). The history is sequentially consistent exactly if this graph, with session order, is
//! acyclic.
//!
//! O(n + entries read) for logs. For sets, each read of a whole set also visits all its adds.

use danso_checkers_common::index::{OptionIdx, indices};
use danso_checkers_common::limits::{LimitExceeded, check_time};
use danso_checkers_common::rows::Rows;
use danso_vocab::Limits;
use index_vec::{IndexVec, index_vec};

use super::{Sessions, session_predecessors};
use crate::dependencies::{Cycle, Dependencies, EdgeKinds};
use crate::entries::{AT_END, Absent, Entries, EntryIdx};
use crate::ids::{KeyIdx, OpIdx};
use crate::rule::Visibility::{self, Pram, Sequential};

/// The greatest number of dependencies.
const MAX_EDGES: usize = 1 << 26;

/// A cycle of the dependencies that a level above the session guarantees respects, if there is one.
pub(super) fn find_cycle(
    entries: &Entries,
    sessions: &Sessions,
    visibility: Visibility,
    limits: &Limits,
) -> Result<Option<Cycle>, LimitExceeded> {
    let mut graph = Dependencies::new(entries.ops.len());
    let previous = session_predecessors(entries, sessions, visibility);
    for ((at, op), previous) in entries.iter().zip(previous) {
        if let Some(previous) = previous.get().filter(|_| visibility != Pram || op.adds.is_some()) {
            graph.add(previous, at, EdgeKinds::PROCESS);
        }
    }
    for entry in indices(entries.entries.len()) {
        if let Some(older) = entries.previous_writer(entry)
            && let Some(newer) = entries.entries[entry].writer.get()
        {
            graph.add(older, newer, EdgeKinds::WW);
        }
    }
    let adds = (visibility == Sequential).then(|| Adds::new(entries, &mut graph));
    let mut last_read: IndexVec<EntryIdx, _> = index_vec![OptionIdx::NONE; entries.entries.len()];
    for read in indices::<OpIdx>(entries.ops.len()).filter(|_| visibility != Pram) {
        if graph.edge_count() > MAX_EDGES {
            return Err(LimitExceeded::TooLarge("the reads show too many elements"));
        }
        if read.index().is_multiple_of(1024) {
            check_time(&limits.stop)?;
        }
        for entry in entries.last_shown(read).iter().copied() {
            last_read[entry] = OptionIdx::<OpIdx>::from(read);
            if let Some(write) = entries.nearest_writer(entry) {
                graph.add(write, read, EdgeKinds::WR);
            }
        }
        if let Some(adds) = &adds {
            adds.add_anti_dependencies(entries, read, |entry| last_read[entry] == read, &mut graph);
        }
    }
    Ok(graph.find_cycle())
}

/// The operations that add entries, for the reads that lack them.
struct Adds {
    /// Sorted by process.
    by_set: Rows<OpIdx, KeyIdx>,
    by_element: Rows<OpIdx, EntryIdx>,
    /// For each log, an auxiliary node before the entries without an offset.
    log_ends: IndexVec<KeyIdx, OpIdx>,
}

impl Adds {
    fn new(entries: &Entries, graph: &mut Dependencies) -> Adds {
        let adds = || entries.iter().filter_map(|(at, op)| Some((at, op, op.adds.get()?)));
        let mut by_process: Vec<_> = adds().map(|(at, op, _)| (op.key, op.process, at)).collect();
        by_process.sort_unstable();
        let mut log_ends = IndexVec::<KeyIdx, _>::new();
        if entries.is_log {
            log_ends.extend((0..entries.keys).map(|_| graph.add_auxiliary_node()));
            for (at, op, _) in adds().filter(|(.., entry)| entries.entries[*entry].offset == AT_END)
            {
                graph.add(log_ends[op.key], at, EdgeKinds::PASS);
            }
        }
        Adds {
            by_set: Rows::new(entries.keys, by_process.iter().map(|(key, _, at)| (*key, *at))),
            by_element: Rows::new(entries.entries.len(), adds().map(|(at, _, entry)| (entry, at))),
            log_ends,
        }
    }

    /// Adds `rw` edges from a read to the operations whose entries it lacks: of each process the first
    /// one.
    fn add_anti_dependencies(
        &self,
        entries: &Entries,
        read: OpIdx,
        is_shown: impl Fn(EntryIdx) -> bool,
        graph: &mut Dependencies,
    ) {
        let op = &entries.ops[read];
        let mut add = |at: OpIdx| graph.add(read, at, EdgeKinds::RW);
        match op.lacks {
            Absent::Nothing => {}
            Absent::One(element) => self.by_element.of(element).iter().for_each(|at| add(*at)),
            Absent::Others => {
                let mut done = None;
                for at in self.by_set.of(op.key).iter().copied() {
                    let other = &entries.ops[at];
                    if done != Some(other.process) && !other.adds.get().is_some_and(&is_shown) {
                        done = Some(other.process);
                        add(at);
                    }
                }
            }
            Absent::From { offset, at_end } => {
                entries.first_writer_from(op.key, offset).into_iter().for_each(&mut add);
                if at_end {
                    add(self.log_ends[op.key]);
                }
            }
        }
    }
}

//! The levels of logs and growing sets: whether each read includes all entries that must be visible to
//! it.
//!
//! **Algorithm.** Our own. The process of a read has seen certain entries before, and these depend on
//! others. A read that lacks one of them violates the level. Each session is visited once, and a
//! depth-first search along the dependencies adds what each operation makes visible. The levels above
//! the session guarantees first need an acyclic dependency graph: see `cycle.rs`.
//!
//! **Invariant.** When a read is examined, the entries that are marked for its process are those that
//! the level makes visible to it; of a log, the last ones, which imply the others.
//!
//! **Cost.** O(p · (n + entries read)) for n operations and p processes: each process reaches an
//! operation at most once.
//!
//! Nothing is overwritten, so a read has seen a write exactly if it returns its entry. `last-write`
//! is therefore the same as `eventual`, and for sets `causal+` is the same as `causal`. Under
//! `causal` and `pram`, a process that appends to a log has seen the entries before its own; under
//! `causal+` it need not have.

mod cycle;

use danso_checkers_common::index::{OptionIdx, indices};
use danso_checkers_common::limits::{LimitExceeded, check_time};
use danso_checkers_common::rows::Rows;
use danso_vocab::Limits;
use index_vec::{IndexVec, index_vec};
use rustc_hash::{FxHashMap, FxHashSet};

use super::dependencies::{Cycle, EdgeKinds};
use super::entries::{AT_END, Absent, Entries, EntryIdx};
use super::ids::{KeyIdx, OpIdx, ProcessIdx};
use super::rule::SessionGuarantee::{
    self, MonotonicReads, MonotonicWrites, ReadYourWrites, WritesFollowReads,
};
use super::rule::Visibility::{self, Causal, Convergent, Pram, Sequential, Session};
use cycle::find_cycle;

/// The greatest number of operations that are visited, over all processes.
const MAX_VISITS: u64 = 1 << 30;

/// The operations of each process, in session order.
type Sessions = Rows<OpIdx, ProcessIdx>;

/// Operations that must precede each other although they cannot; none if the level allows the
/// history.
///
/// # Errors
/// If the history is too large, or the time is up.
pub(super) fn find_violation(
    entries: &Entries,
    visibility: Visibility,
    limits: &Limits,
) -> Result<Option<Cycle>, LimitExceeded> {
    let sessions = Rows::new(entries.processes, entries.iter().map(|(at, op)| (op.process, at)));
    if !matches!(visibility, Session(_)) {
        // An order of all operations is enough for the weaker levels, too.
        let found = find_cycle(entries, &sessions, Sequential, limits)?;
        if found.is_none() || visibility == Sequential {
            return Ok(found);
        }
        if let Some(found) = find_cycle(entries, &sessions, visibility, limits)? {
            return Ok(Some(found));
        }
    }
    let count = entries.ops.len();
    let mut view = ProcessView {
        entries,
        visibility,
        previous: session_predecessors(entries, &sessions, visibility),
        sessions: &sessions,
        process: ProcessIdx::default(),
        current: OpIdx::default(),
        reached_by: index_vec![OptionIdx::NONE; count],
        towards_reader: index_vec![(OpIdx::default(), EdgeKinds::WR); count],
        visible_to: index_vec![OptionIdx::NONE; entries.entries.len()],
        evidence: index_vec![OpIdx::default(); entries.entries.len()],
        visible: FxHashMap::default(),
        read_length: FxHashMap::default(),
        seen: FxHashMap::default(),
        stack: Vec::new(),
        visits: 0,
    };
    for process in indices(entries.processes) {
        check_time(&limits.stop)?;
        if view.visits > MAX_VISITS {
            let bound = "too many operations can have influenced each process";
            return Err(LimitExceeded::TooLarge(bound));
        }
        if let Some(found) = view.find_violation(process) {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

/// The operation before each one in its process; only among those that add entries if reads of
/// other processes do not matter.
fn session_predecessors(
    entries: &Entries,
    sessions: &Sessions,
    visibility: Visibility,
) -> IndexVec<OpIdx, OptionIdx<OpIdx>> {
    let mut previous = index_vec![OptionIdx::NONE; entries.ops.len()];
    for process in indices(entries.processes) {
        let mut last = OptionIdx::NONE;
        for at in sessions.of(process).iter().copied() {
            previous[at] = last;
            if visibility != Pram || entries.ops[at].adds.is_some() {
                last = at.into();
            }
        }
    }
    previous
}

/// What one process has seen. The columns are reused: an entry counts only if it names this process.
struct ProcessView<'e> {
    entries: &'e Entries,
    visibility: Visibility,
    sessions: &'e Sessions,
    previous: IndexVec<OpIdx, OptionIdx<OpIdx>>,
    process: ProcessIdx,
    /// Its operation that is examined.
    current: OpIdx,
    /// The last process that has seen each operation, and the next edge on the path to that process.
    reached_by: IndexVec<OpIdx, OptionIdx<ProcessIdx>>,
    towards_reader: IndexVec<OpIdx, (OpIdx, EdgeKinds)>,
    /// The last process that must include each entry, and the operation that shows this.
    visible_to: IndexVec<EntryIdx, OptionIdx<ProcessIdx>>,
    evidence: IndexVec<EntryIdx, OpIdx>,
    /// The entries that the process must include; of a log only the last ones.
    visible: FxHashMap<KeyIdx, Vec<EntryIdx>>,
    /// How many entries of each log it has read.
    read_length: FxHashMap<KeyIdx, usize>,
    /// How many operations of each other process it has seen.
    seen: FxHashMap<ProcessIdx, usize>,
    /// Operations that were reached, and whose dependencies have yet to be followed.
    stack: Vec<OpIdx>,
    visits: u64,
}

impl<'e> ProcessView<'e> {
    /// A read that lacks what it must include, with the reason.
    fn find_violation(&mut self, process: ProcessIdx) -> Option<Cycle> {
        let (entries, session) = (self.entries, self.sessions.of(process));
        if session.iter().all(|at| entries.ops[*at].lacks == Absent::Nothing) {
            return None;
        }
        self.process = process;
        self.visible.clear();
        self.read_length.clear();
        self.seen.clear();
        let sees_own =
            matches!(self.visibility, Session(ReadYourWrites) | Pram | Convergent | Causal);
        for at in session.iter().copied() {
            self.current = at;
            if let Some(entry) = entries.ops[at].adds.get().filter(|_| sees_own) {
                self.make_visible(entry, at);
                // The log's entries before it.
                if let Some(cycle) = self.follow_data(at) {
                    return Some(cycle);
                }
            }
            if let Some(cycle) = self.read(at) {
                return Some(cycle);
            }
            if let Some(missing) = self.missing_entry(at) {
                return Some(self.explain(missing, at));
            }
        }
        None
    }

    /// Adds what follows from what an operation shows.
    fn read(&mut self, read: OpIdx) -> Option<Cycle> {
        let entries = self.entries;
        let shown = match self.visibility {
            Session(ReadYourWrites) | Sequential => return None,
            Session(MonotonicWrites | WritesFollowReads) | Convergent => self.newly_shown(read),
            _ => entries.last_shown(read),
        };
        for entry in shown.iter().copied() {
            match self.visibility {
                Session(MonotonicReads) => self.make_visible(entry, read),
                Session(guarantee) => {
                    if let Some(write) = entries.entries[entry].writer.get()
                        && entries.ops[write].process != self.process
                    {
                        self.observe(read, write, guarantee);
                    }
                }
                _ => {
                    self.make_visible(entry, read);
                    if let Some(write) = self.source(entry)
                        && let Some(cycle) = self.reach(write, read, EdgeKinds::WR)
                    {
                        return Some(cycle);
                    }
                }
            }
        }
        self.drain_stack()
    }

    /// What a read shows, for the levels that need each entry of a log, but only once.
    fn newly_shown(&mut self, read: OpIdx) -> &'e [EntryIdx] {
        let (op, shown) = (&self.entries.ops[read], self.entries.shown(read));
        if !self.entries.is_log || !matches!(op.lacks, Absent::From { .. }) {
            return shown;
        }
        let length = self.read_length.entry(op.key).or_default();
        let known = shown.len().min(*length);
        *length = shown.len().max(*length);
        &shown[known..]
    }

    /// The last operation that a process has seen because it has read an entry.
    fn source(&self, entry: EntryIdx) -> Option<OpIdx> {
        match self.visibility {
            Convergent => self.entries.entries[entry].writer.get(),
            _ => self.entries.nearest_writer(entry),
        }
    }

    /// Adds what a session guarantee requires after a read of another process's write.
    fn observe(&mut self, read: OpIdx, write: OpIdx, guarantee: SessionGuarantee) {
        let entries = self.entries;
        let writer = entries.ops[write].process;
        let session = self.sessions.of(writer);
        let upto = session.partition_point(|at| *at < write);
        let seen = self.seen.entry(writer).or_default();
        let new = (*seen).min(upto)..upto;
        *seen = upto.max(*seen);
        if !new.is_empty() {
            self.mark(write, read, EdgeKinds::WR);
        }
        for at in session[new].iter().copied() {
            self.mark(at, write, EdgeKinds::PROCESS);
            if guarantee == WritesFollowReads {
                entries.last_shown(at).iter().for_each(|entry| self.make_visible(*entry, at));
            } else if let Some(entry) = entries.ops[at].adds.get() {
                self.make_visible(entry, at);
            }
        }
    }

    /// Records why the process has seen an operation; `false` if that is known.
    fn mark(&mut self, op: OpIdx, next: OpIdx, kind: EdgeKinds) -> bool {
        let is_new = self.reached_by[op] != self.process;
        if is_new {
            self.reached_by[op] = self.process.into();
            self.towards_reader[op] = (next, kind);
            self.visits += 1;
        }
        is_new
    }

    /// Adds an operation that precedes `next`. Returns a cycle if it is a later one of this process.
    fn reach(&mut self, op: OpIdx, next: OpIdx, kind: EdgeKinds) -> Option<Cycle> {
        if self.entries.ops[op].process != self.process {
            if self.mark(op, next, kind) {
                self.stack.push(op);
            }
            return None;
        }
        if op <= self.current {
            return None;
        }
        let mut cycle = vec![(op, kind)];
        let own = self.trace(next, &mut cycle);
        cycle.push((own, EdgeKinds::PROCESS));
        Some(cycle)
    }

    /// Adds the entries of all operations that were reached, and what precedes these.
    fn drain_stack(&mut self) -> Option<Cycle> {
        while let Some(op) = self.stack.pop() {
            if let Some(entry) = self.entries.ops[op].adds.get() {
                self.make_visible(entry, op);
            }
            if let Some(previous) = self.previous[op].get()
                && let Some(cycle) = self.reach(previous, op, EdgeKinds::PROCESS)
            {
                return Some(cycle);
            }
            if let Some(cycle) = self.follow_data(op) {
                return Some(cycle);
            }
        }
        None
    }

    /// Adds what an operation read, and the entry before the one that it appended to a log.
    fn follow_data(&mut self, op: OpIdx) -> Option<Cycle> {
        let entries = self.entries;
        let shown = match self.visibility {
            Convergent => self.newly_shown(op),
            Causal => entries.last_shown(op),
            _ => &[],
        };
        for entry in shown {
            if self.visibility == Convergent && self.source(*entry).is_none() {
                self.make_visible(*entry, op);
            }
            if let Some(write) = self.source(*entry)
                && let Some(cycle) = self.reach(write, op, EdgeKinds::WR)
            {
                return Some(cycle);
            }
        }
        if !matches!(self.visibility, Pram | Causal) {
            return None;
        }
        self.reach(entries.previous_writer(entries.ops[op].adds.get()?)?, op, EdgeKinds::WW)
    }

    /// Adds an entry that later reads must include, because the operation `evidence` added or read it.
    fn make_visible(&mut self, entry: EntryIdx, evidence: OpIdx) {
        let entries = self.entries;
        if self.visible_to[entry] == self.process {
            return;
        }
        let visible = self.visible.entry(entries.ops[evidence].key).or_default();
        let offset = |entry: EntryIdx| entries.entries[entry].offset;
        if entries.is_log && visible.last().is_some_and(|last| offset(*last) >= offset(entry)) {
            return;
        }
        visible.push(entry);
        (self.visible_to[entry], self.evidence[entry]) = (self.process.into(), evidence);
    }

    /// An entry that a read lacks although it must include it.
    fn missing_entry(&self, read: OpIdx) -> Option<EntryIdx> {
        let (entries, op) = (self.entries, &self.entries.ops[read]);
        let is_visible = |entry: &EntryIdx| self.visible_to[*entry] == self.process;
        let visible = self.visible.get(&op.key)?;
        match op.lacks {
            Absent::Nothing => None,
            Absent::One(element) => Some(element).filter(is_visible),
            Absent::Others => {
                let shown = entries.shown(read);
                if shown.iter().filter(|entry| is_visible(entry)).count() == visible.len() {
                    return None;
                }
                let shown: FxHashSet<EntryIdx> = shown.iter().copied().collect();
                visible.iter().copied().find(|entry| !shown.contains(entry))
            }
            Absent::From { offset, at_end } => {
                visible.iter().rev().take(2).copied().find(|entry| {
                    let other = entries.entries[*entry].offset;
                    other >= offset && (at_end || other != AT_END)
                })
            }
        }
    }

    /// Appends the path from an operation to one of this process, and returns that one.
    fn trace(&self, from: OpIdx, path: &mut Cycle) -> OpIdx {
        let mut op = from;
        while self.entries.ops[op].process != self.process {
            let (next, kind) = self.towards_reader[op];
            path.push((op, kind));
            op = next;
        }
        op
    }

    /// Why a read must include an entry that it lacks.
    fn explain(&self, entry: EntryIdx, read: OpIdx) -> Cycle {
        let (ops, evidence, mut cycle) = (&self.entries.ops, self.evidence[entry], Vec::new());
        if ops[evidence].adds != entry {
            cycle.extend(ops.position(|op| op.adds == entry).map(|add| (add, EdgeKinds::WR)));
        }
        let own = self.trace(evidence, &mut cycle);
        if own != read {
            cycle.push((own, EdgeKinds::PROCESS));
        }
        cycle.push((read, EdgeKinds::RW));
        cycle
    }
}

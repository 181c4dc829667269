//! Session guarantees for registers: whether the reads of a process include what they must include.
//!
//! A read must include certain writes: it may return one of them or a later one, but none that is
//! older. Which of two writes to a register is older is not always known. These are:
//!
//! - the earlier one of two writes of the same process,
//! - the one that a compare-and-set replaced,
//! - the one that the reading process had read before it wrote the other one.
//!
//! A guarantee holds if each process can order all writes to each register accordingly, such that
//! every read returns a value no older than those that it must include.
//!
//! **Algorithm.** Our own. One pass over each session collects the constraints between writes; the
//! guarantee is violated if they have a cycle, or if a read that must include a write returns the
//! initial value.
//!
//! **Invariant.** Of the writes that the next read of a register must include, only the last one of
//! each process is kept: the others are older by the first rule.
//!
//! **Cost.** O(n · p) for n operations and p processes, plus sorting. Sessions without a possibly
//! stale read are skipped.

mod index;
pub(super) mod ranks;

use danso_checkers_common::index::{OptionIdx, indices};
use danso_checkers_common::limits::check_time;
use danso_vocab::Limits;
use index_vec::{IndexVec, index_vec};
use rustc_hash::FxHashMap;

use super::dependencies::{Dependencies, EdgeKinds};
use super::execution::{Execution, Source};
use super::ids::{KeyIdx, OpIdx, ProcessIdx};
use super::rule::SessionGuarantee::{
    self, MonotonicReads, MonotonicWrites, ReadYourWrites, WritesFollowReads,
};
use super::rule::{ReadScope, Rule, SearchResult, Visibility};
use index::SessionIndex;

/// How to decide a session guarantee.
pub(super) const fn rule(guarantee: SessionGuarantee) -> Rule {
    Rule {
        find_violation: match guarantee {
            ReadYourWrites => |it, limits| find_violation(it, ReadYourWrites, limits),
            MonotonicReads => |it, limits| find_violation(it, MonotonicReads, limits),
            MonotonicWrites => |it, limits| find_violation(it, MonotonicWrites, limits),
            WritesFollowReads => |it, limits| find_violation(it, WritesFollowReads, limits),
        },
        scope: ReadScope::PerProcess,
        visibility: Visibility::Session(guarantee),
    }
}

/// Operations that violate the guarantee; none if it holds.
///
/// # Errors
/// If the time is up.
pub(super) fn find_violation(
    execution: &Execution,
    guarantee: SessionGuarantee,
    limits: &Limits,
) -> SearchResult {
    let index = SessionIndex::new(execution);
    let mut registers = Registers::new(execution.keys);
    for process in indices(execution.processes) {
        check_time(&limits.stop)?;
        if !index.sessions.of(process).iter().any(|(at, op)| index.may_be_stale(*at, op)) {
            continue;
        }
        let mut session = Session::new(&index, &mut registers, guarantee, process);
        if let Some(found) = session.find_violation() {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

/// A write that a read must include.
#[derive(Clone, Copy)]
struct RequiredWrite {
    write: OpIdx,
    writer: ProcessIdx,
    /// The operations that require it.
    evidence: [OpIdx; 2],
}

/// A register in the view of one process.
#[derive(Default)]
struct Register {
    /// Of the writes that the next read must include, the last one of each process.
    required: Vec<RequiredWrite>,
    /// Whether `required` has changed since the last read.
    changed: bool,
    /// What the last read returned.
    last_read: Option<Source>,
    /// The writes that the process has read since its own last write, with the reads.
    observed: Vec<(OpIdx, OpIdx)>,
}

impl Register {
    fn clear(&mut self) {
        self.required.clear();
        self.observed.clear();
        (self.changed, self.last_read) = (false, None);
    }
}

/// The views of all registers, which one process after another reuses. A process claims only those of
/// which it has a possibly stale read.
struct Registers {
    all: IndexVec<KeyIdx, Register>,
    /// The last process that claimed each one.
    owner: IndexVec<KeyIdx, OptionIdx<ProcessIdx>>,
}

impl Registers {
    fn new(count: usize) -> Registers {
        let all = (0..count).map(|_| Register::default()).collect();
        Registers { all, owner: index_vec![OptionIdx::NONE; count] }
    }

    fn claim(&mut self, key: KeyIdx, process: ProcessIdx) {
        if self.owner[key].replace(process) != Some(process) {
            self.all[key].clear();
        }
    }

    /// A register, if this process has claimed it.
    fn get_mut(&mut self, key: KeyIdx, process: ProcessIdx) -> Option<&mut Register> {
        (self.owner[key] == process).then(|| &mut self.all[key])
    }
}

/// One write is older than another one.
struct Constraint {
    older: OpIdx,
    newer: OpIdx,
    /// The operations that prove it.
    evidence: [OpIdx; 3],
}

/// The operations of one process.
struct Session<'i, 'e> {
    index: &'i SessionIndex<'e>,
    guarantee: SessionGuarantee,
    process: ProcessIdx,
    registers: &'i mut Registers,
    /// How many operations of each other process this one has seen.
    seen: FxHashMap<ProcessIdx, u32>,
    constraints: Vec<Constraint>,
}

impl<'i, 'e> Session<'i, 'e> {
    fn new(
        index: &'i SessionIndex<'e>,
        registers: &'i mut Registers,
        guarantee: SessionGuarantee,
        process: ProcessIdx,
    ) -> Session<'i, 'e> {
        for (at, op) in index.sessions.of(process) {
            if index.may_be_stale(*at, op) {
                registers.claim(op.key, process);
            }
        }
        let (seen, constraints) = (FxHashMap::default(), Vec::new());
        Session { index, guarantee, process, registers, seen, constraints }
    }

    fn find_violation(&mut self) -> Option<Vec<OpIdx>> {
        for (at, op) in self.index.sessions.of(self.process) {
            if op.reads() {
                if matches!(self.guarantee, MonotonicWrites | WritesFollowReads)
                    && let Some(write) = op.source()
                {
                    self.observe(*at, write);
                }
                if let Some(found) = self.read(*at, op.key, op.read_from) {
                    return Some(found);
                }
            }
            if op.writes {
                self.write(*at, op.key);
            }
        }
        self.find_cycle()
    }

    /// Adds what follows from a read of a write of another process.
    fn observe(&mut self, read: OpIdx, write: OpIdx) {
        let SessionIndex { execution, sessions, position, .. } = self.index;
        let writer = execution.ops[write].process;
        if writer == self.process {
            return;
        }
        let (seen, upto) = (self.seen.entry(writer).or_default(), position[write]);
        let new = (*seen).min(upto)..upto;
        *seen = upto.max(*seen);
        for (at, op) in &sessions.of(writer)[new.start as usize..new.end as usize] {
            match self.guarantee {
                WritesFollowReads => {
                    if let Some(cause) = op.source() {
                        self.require(op.key, cause, [read, *at]);
                    }
                }
                _ if op.writes => self.require(op.key, *at, [read, write]),
                _ => {}
            }
        }
    }

    /// Adds a write that later reads must include.
    fn require(&mut self, key: KeyIdx, write: OpIdx, evidence: [OpIdx; 2]) {
        let Some(register) = self.registers.get_mut(key, self.process) else { return };
        let writer = self.index.execution.ops[write].process;
        match register.required.iter_mut().find(|other| other.writer == writer) {
            Some(other) if other.write >= write => return,
            Some(other) => (other.write, other.evidence) = (write, evidence),
            None => register.required.push(RequiredWrite { write, writer, evidence }),
        }
        register.changed = true;
    }

    /// Adds the constraints of a read. Returns a violation if it shows the initial value too late.
    fn read(&mut self, read: OpIdx, key: KeyIdx, source: Source) -> Option<Vec<OpIdx>> {
        let register = self.registers.get_mut(key, self.process)?;
        if register.changed || register.last_read != Some(source) {
            for RequiredWrite { write: older, evidence: [one, other], .. } in &register.required {
                let (older, evidence) = (*older, [read, *one, *other]);
                match source.write() {
                    None => return Some([&[older], &evidence[..]].concat()),
                    Some(newer) if newer == older => {}
                    Some(newer) => self.constraints.push(Constraint { older, newer, evidence }),
                }
            }
            (register.changed, register.last_read) = (false, Some(source));
        }
        if let Some(write) = source.write() {
            register.observed.push((write, read));
            if self.guarantee == MonotonicReads {
                self.require(key, write, [read; 2]);
            }
        }
        None
    }

    fn write(&mut self, write: OpIdx, key: KeyIdx) {
        let Some(register) = self.registers.get_mut(key, self.process) else { return };
        for (older, read) in register.observed.drain(..) {
            self.constraints.push(Constraint { older, newer: write, evidence: [read; 3] });
        }
        if self.guarantee == ReadYourWrites {
            self.require(key, write, [write; 2]);
        }
    }

    /// The constraints as pairs of the older and the newer write.
    fn pairs(&self) -> impl Iterator<Item = (OpIdx, OpIdx)> {
        self.constraints.iter().map(|constraint| (constraint.older, constraint.newer))
    }

    /// The writes that can be on a cycle of constraints, in ascending order. A cycle contains a
    /// constraint that contradicts the likely order of all writes, and only writes between the two of
    /// such a constraint.
    fn writes_near_inversions(&self) -> Vec<OpIdx> {
        let key = |write: OpIdx| self.index.execution.ops[write].key;
        let time = |write: OpIdx| self.index.likely_time[write];
        let inversions = self.pairs().chain(self.index.inversions.iter().copied());
        let inversions = inversions.filter(|(older, newer)| {
            time(*older) >= time(*newer) && self.registers.owner[key(*older)] == self.process
        });
        let mut spans: Vec<(KeyIdx, u32, u32)> =
            inversions.map(|(older, newer)| (key(older), time(newer), time(older))).collect();
        spans.sort_unstable();
        let mut writes = Vec::new();
        for spans in spans.chunk_by(|one, other| one.0 == other.0) {
            let mut covered = 0;
            for (key, first, last) in spans.iter().copied() {
                writes.extend(self.index.writes_between(key, first.max(covered), last));
                covered = covered.max(last + 1);
            }
        }
        writes.sort_unstable();
        writes
    }

    /// Writes that cannot be ordered, with the operations that prove it.
    fn find_cycle(&self) -> Option<Vec<OpIdx>> {
        let writes = self.writes_near_inversions();
        if writes.is_empty() {
            return None;
        }
        // The graph has only these writes, numbered from 0.
        let node: FxHashMap<OpIdx, OpIdx> =
            writes.iter().copied().zip(indices(writes.len())).collect();
        let mut pairs = Vec::new();
        let mut last = FxHashMap::default();
        for write in writes.iter().copied() {
            let op = &self.index.execution.ops[write];
            pairs.extend(last.insert((op.key, op.process), write).map(|older| (older, write)));
            pairs.extend(op.source().map(|older| (older, write)));
        }
        let mut graph = Dependencies::new(writes.len());
        for (older, newer) in pairs.into_iter().chain(self.pairs()) {
            if let (Some(older), Some(newer)) = (node.get(&older), node.get(&newer)) {
                graph.add(*older, *newer, EdgeKinds::WW);
            }
        }
        let cycle = graph.find_cycle()?;
        let cycle: Vec<OpIdx> = cycle.iter().map(|(node, _)| writes[node.index()]).collect();
        let mut found = cycle.clone();
        for (older, newer) in cycle.iter().zip(cycle.iter().cycle().skip(1)) {
            let constraint =
                self.constraints.iter().find(|it| (it.older, it.newer) == (*older, *newer));
            found.extend(constraint.into_iter().flat_map(|constraint| constraint.evidence));
        }
        Some(found)
    }
}

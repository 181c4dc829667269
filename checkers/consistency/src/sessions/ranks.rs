//! A fast path for session guarantees: finds, for each process, an order of the writes to each
//! register that satisfies the guarantee.
//!
//! **Algorithm.** Our own heuristic, a fixed-point iteration; it can only prove that the guarantee
//! holds. Each write has a rank, at first the time at which it is likely to have taken effect. The
//! operations of a process are visited in session order. A write that has to be newer than another
//! one gets a higher rank, and so do those that follow it in its process, until nothing changes:
//! then the ranks are an order that the guarantee demands. The next process begins with these
//! ranks, since replicas that converge agree on the order.
//!
//! **Invariant.** Ranks only grow, and the writes of one process to one register have ascending ranks.
//!
//! **Cost.** O(n) operations are visited for a history of n: it gives up after [`MAX_PASSES`] for a
//! process, or when its budget is spent.

use danso_checkers_common::index::{OptionIdx, indices};
use danso_checkers_common::index_types;
use danso_vocab::Limits;
use index_vec::{IndexVec, index_vec};

use crate::execution::Execution;
use crate::ids::{KeyIdx, OpIdx, ProcessIdx};
use crate::rule::SessionGuarantee::{
    self, MonotonicReads, MonotonicWrites, ReadYourWrites, WritesFollowReads,
};

/// How often the operations of one process are visited at most.
const MAX_PASSES: usize = 12;

/// The budget of operations of other processes that are visited, for each operation.
const VISITS_PER_OP: usize = 64;

/// The budget of registers times processes, for each operation: each pass clears all registers.
const REGISTERS_PER_OP: usize = 4;

/// Whether an order was found for each process. `false` if there is none, or that is not known.
pub(crate) fn finds_orders(
    execution: &Execution,
    guarantee: SessionGuarantee,
    limits: &Limits,
) -> bool {
    let (count, processes) = (execution.ops.len(), execution.processes);
    if processes.saturating_mul(execution.keys) > count.saturating_mul(REGISTERS_PER_OP) {
        return false;
    }
    let Some(mut ranks) = Ranks::new(execution, guarantee) else { return false };
    indices(processes).all(|process| {
        ranks.dirty.raw.fill(true);
        let mut passes = (0..MAX_PASSES).map(|_| ranks.pass(process));
        !limits.stop.is_tripped()
            && passes.find(|pass| *pass != Pass::Changed) == Some(Pass::Stable)
    })
}

/// The result of one pass over the operations of a process.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Pass {
    /// The ranks are an order for the process.
    Stable,
    /// Some ranks were raised.
    Changed,
    /// There is no order, or the budget is spent.
    Failed,
}

index_types! {
    /// A write. Those of each process have consecutive indices, in session order.
    struct WriteIdx;
}

/// A read or a write, in 16 bytes.
#[derive(Clone, Copy, Default)]
struct SessionOp {
    key: KeyIdx,
    /// The write, or the one whose value was read; none for a read of the initial value.
    write: OptionIdx<WriteIdx>,
    /// For a read of a write: the process of that write.
    writer: OptionIdx<ProcessIdx>,
    /// Where the part of [`Ranks::required`] ends that the readers of `write` must include.
    required_end: u32,
}

struct Ranks {
    guarantee: SessionGuarantee,
    /// When each write is assumed to have taken effect. The rank of a write is its time, and among
    /// equal times its index.
    times: IndexVec<WriteIdx, u32>,
    /// The next write of the same process to the same register.
    next_write: IndexVec<WriteIdx, OptionIdx<WriteIdx>>,
    /// The operations of all processes, one session after the other, and where each session begins.
    ops: Vec<SessionOp>,
    session_starts: IndexVec<ProcessIdx, u32>,
    /// For one process after the other: the writes that others must include once they have read a
    /// later write of it. And where the part of each process begins.
    required: Vec<(KeyIdx, WriteIdx)>,
    required_starts: IndexVec<ProcessIdx, u32>,
    /// Registers that this pass examines, and those whose ranks it has changed.
    dirty: IndexVec<KeyIdx, bool>,
    changed: IndexVec<KeyIdx, bool>,
    /// In the view of one process: the rank that a read must reach, and the highest one that was
    /// read, which a write must exceed.
    min_rank: IndexVec<KeyIdx, u64>,
    max_read: IndexVec<KeyIdx, u64>,
    /// Up to where the current process has applied the part of each process in `required`.
    seen: IndexVec<ProcessIdx, u32>,
    /// How many entries of `required` may still be visited.
    budget: usize,
}

impl Ranks {
    /// `None` if an operation both reads and writes.
    fn new(execution: &Execution, guarantee: SessionGuarantee) -> Option<Ranks> {
        let Execution { ref ops, keys, processes } = *execution;
        let mut starts: IndexVec<ProcessIdx, u32> = index_vec![0; processes + 1];
        let mut write_starts = starts.clone();
        for op in ops {
            if op.writes && op.reads() {
                return None;
            }
            // An operation that had no effect is left out.
            starts[op.process + 1] += u32::from(op.writes || op.reads());
            write_starts[op.process + 1] += u32::from(op.writes);
        }
        for process in indices::<ProcessIdx>(processes) {
            starts[process + 1] += starts[process];
            write_starts[process + 1] += write_starts[process];
        }
        let end = ProcessIdx::new(processes);
        // The first completion and the last invocation of the uses of each write.
        let mut uses: IndexVec<WriteIdx, _> = index_vec![(0, 0); write_starts[end] as usize];
        let mut writes: IndexVec<OpIdx, (WriteIdx, ProcessIdx)> =
            index_vec![Default::default(); ops.len()];
        for (op, slot) in ops.iter().zip(&mut writes).filter(|(op, _)| op.writes) {
            let write = WriteIdx::from_raw(write_starts[op.process]);
            write_starts[op.process] += 1;
            uses[write] = (op.res, op.inv);
            *slot = (write, op.process);
        }
        let mut by_session = vec![SessionOp::default(); starts[end] as usize];
        let mut next = starts.clone();
        for (op, (own, _)) in ops.iter().zip(&writes).filter(|(op, _)| op.writes || op.reads()) {
            let mut session_op = SessionOp { key: op.key, ..SessionOp::default() };
            if let Some((write, writer)) = op.source().map(|source| writes[source]) {
                (session_op.write, session_op.writer) = (write.into(), writer.into());
                let (end, begin) = &mut uses[write];
                (*end, *begin) = (op.res.min(*end), op.inv.max(*begin));
            } else if op.writes {
                session_op.write = (*own).into();
            }
            let next = &mut next[op.process];
            by_session[*next as usize] = session_op;
            *next += 1;
        }
        let mut ranks = Ranks {
            guarantee,
            next_write: index_vec![OptionIdx::NONE; uses.len()],
            times: uses.into_iter().map(|(end, begin)| end.min(begin) + 1).collect(),
            ops: by_session,
            session_starts: starts,
            required: Vec::new(),
            required_starts: IndexVec::with_capacity(processes),
            dirty: index_vec![true; keys],
            changed: index_vec![false; keys],
            min_rank: index_vec![0; keys],
            max_read: index_vec![0; keys],
            seen: index_vec![0; processes],
            budget: ops.len().saturating_mul(VISITS_PER_OP),
        };
        ranks.link_sessions(keys);
        Some(ranks)
    }

    /// The positions of the operations of a process in `ops`.
    fn session(&self, process: ProcessIdx) -> std::ops::Range<usize> {
        self.session_starts[process] as usize..self.session_starts[process + 1] as usize
    }

    /// Orders the writes of each process to each register, and collects what others must include.
    fn link_sessions(&mut self, keys: usize) {
        self.required.reserve(match self.guarantee {
            ReadYourWrites | MonotonicReads => 0,
            MonotonicWrites => self.times.len(),
            WritesFollowReads => self.ops.len() - self.times.len(),
        });
        let mut last_written: IndexVec<KeyIdx, _> = index_vec![OptionIdx::NONE; keys];
        let mut last_read = last_written.clone();
        let mut ends: IndexVec<WriteIdx, u32> = index_vec![0; self.times.len()];
        for process in indices(self.seen.len()) {
            last_written.raw.fill(OptionIdx::NONE);
            last_read.raw.fill(OptionIdx::NONE);
            self.required_starts.push(self.required.len() as u32);
            for at in self.session(process) {
                let SessionOp { key, write, writer, .. } = self.ops[at];
                let Some(write) = write.get() else { continue };
                let is_write = writer.is_none();
                if is_write {
                    ends[write] = self.required.len() as u32;
                    if let Some(previous) = last_written[key].replace(write) {
                        self.next_write[previous] = write.into();
                        self.raise(write, self.rank(previous));
                    }
                }
                let is_required = match self.guarantee {
                    ReadYourWrites | MonotonicReads => false,
                    MonotonicWrites => is_write,
                    WritesFollowReads => !is_write && last_read[key].replace(write) != Some(write),
                };
                if is_required {
                    self.required.push((key, write));
                }
            }
        }
        for op in &mut self.ops {
            if let Some(write) = op.write.get() {
                op.required_end = ends[write];
            }
        }
    }

    fn rank(&self, write: WriteIdx) -> u64 {
        u64::from(self.times[write]) << 32 | u64::from(write.raw())
    }

    /// Gives a write a higher rank than this one, and those that follow it in its process, too.
    fn raise(&mut self, write: WriteIdx, mut rank: u64) {
        let mut next = Some(write);
        while let Some(write) = next.filter(|write| self.rank(*write) <= rank) {
            self.times[write] = (rank >> 32) as u32 + u32::from(write.raw() <= rank as u32);
            rank = self.rank(write);
            next = self.next_write[write].get();
        }
    }

    /// Compares the ranks with what a process read, and raises those that are too low.
    fn pass(&mut self, process: ProcessIdx) -> Pass {
        self.min_rank.raw.fill(0);
        self.max_read.raw.fill(0);
        self.seen.copy_from_slice(&self.required_starts);
        self.changed.raw.fill(false);
        for at in self.session(process) {
            let SessionOp { key, write, writer, required_end } = self.ops[at];
            let other = writer.get().filter(|writer| *writer != process);
            if other.is_some_and(|other| !self.observe(other, required_end)) {
                return Pass::Failed;
            }
            if !self.dirty[key] {
                continue;
            }
            let Some(write) = write.get() else {
                if self.min_rank[key] > 0 {
                    return Pass::Failed;
                }
                continue;
            };
            if writer.is_none() {
                if self.rank(write) < self.max_read[key] {
                    self.raise(write, self.max_read[key]);
                    self.changed[key] = true;
                }
                if self.guarantee == ReadYourWrites {
                    self.min_rank[key] = self.rank(write);
                }
                continue;
            }
            if self.rank(write) < self.min_rank[key] {
                self.raise(write, self.min_rank[key]);
                self.changed[key] = true;
            }
            let rank = self.rank(write);
            self.max_read[key] = self.max_read[key].max(rank);
            if self.guarantee == MonotonicReads {
                self.min_rank[key] = rank;
            }
        }
        std::mem::swap(&mut self.dirty, &mut self.changed);
        if self.dirty.contains(&true) { Pass::Changed } else { Pass::Stable }
    }

    /// Adds what later reads must include after a read of a write of another process; `false` if the
    /// budget is spent.
    fn observe(&mut self, writer: ProcessIdx, required_end: u32) -> bool {
        let seen = &mut self.seen[writer];
        if *seen >= required_end {
            return true;
        }
        let new = std::mem::replace(seen, required_end) as usize..required_end as usize;
        let Some(left) = self.budget.checked_sub(new.len()) else { return false };
        self.budget = left;
        for (key, write) in &self.required[new] {
            self.min_rank[*key] = self.rank(*write).max(self.min_rank[*key]);
        }
        true
    }
}

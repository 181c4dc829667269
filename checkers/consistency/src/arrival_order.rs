//! A fast path for PRAM and the causal levels: tries the order in which writes arrive at each process.
//!
//! A write arrives at a process when the process reads it, or a later write that depends on it.
//! Often this order explains the reads of each process although none explains those of all: for
//! example, where replicas merge their states and each register has one writer.
//!
//! **Algorithm.** Our own heuristic, which replays the history with a vector clock for each process.
//! It can only prove that a level holds.
//!
//! **Invariant.** The writes that have arrived at a process are a prefix of the writes of each
//! process, and its clock has the lengths of these prefixes.
//!
//! **Cost.** O(n · p) for n operations and p processes; it gives up before it needs more than O(n)
//! memory.

use danso_checkers_common::index::{OptionIdx, indices};
use danso_checkers_common::index_types;
use index_vec::{IndexVec, index_vec};

use super::execution::{Access, Execution, Source};
use super::ids::{KeyIdx, OpIdx, ProcessIdx};

/// Which writes arrive together with one that is read, and which of them a register then has.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Propagation {
    /// The earlier writes of the same process. The last to arrive wins.
    Fifo,
    /// Its causal past. The last to arrive wins.
    Causal,
    /// Its causal past. The one that was invoked last wins, which is one order for all processes.
    LastWriterWins,
}

/// The budget of writes that are delivered, for each operation.
const DELIVERIES_PER_OP: usize = 64;

/// The budget of registers times processes, for each operation: 8 bytes each.
const REGISTERS_PER_OP: usize = 4;

/// The budget of entries of saved vector clocks, for each operation: 4 bytes each.
const CLOCK_ENTRIES_PER_OP: usize = 16;

/// Whether the order of arrival explains all reads. Where it does not, another order may.
pub(super) fn explains_reads(execution: &Execution, propagation: Propagation) -> bool {
    let (count, processes) = (execution.ops.len(), execution.processes);
    let cells = processes.saturating_mul(execution.keys.max(processes));
    let is_cas = |op: &Access| op.writes && op.reads();
    if cells > count.saturating_mul(REGISTERS_PER_OP) || execution.ops.iter().any(is_cas) {
        return false;
    }
    let mut replicas = Replicas {
        execution,
        propagation,
        writes: index_vec![Vec::new(); processes],
        origins: index_vec![Origin::default(); count],
        registers: vec![0; processes * execution.keys],
        clocks: vec![0; processes * processes],
        saved_clocks: IndexVec::new(),
        last_saved: index_vec![OptionIdx::NONE; processes],
        now: 0,
        budget: count.saturating_mul(DELIVERIES_PER_OP),
    };
    // A read can return what was written after it began. It is replayed when its process continues.
    let mut deferred: IndexVec<ProcessIdx, _> = index_vec![OptionIdx::NONE; processes];
    for (at, op) in execution.iter() {
        if deferred[op.process].take().is_some_and(|read| !replicas.read(read, at)) {
            return false;
        }
        if op.writes {
            replicas.write(at);
        } else if op.source().is_some_and(|write| write > at) {
            deferred[op.process] = at.into();
        } else if op.reads() && !replicas.read(at, at) {
            return false;
        }
    }
    let end = execution.ops.next_idx();
    deferred.into_iter().filter_map(OptionIdx::get).all(|read| replicas.read(read, end))
}

index_types! {
    /// A position in [`Replicas::saved_clocks`].
    struct ClockOffset;
}

/// Where a write comes from.
#[derive(Clone, Copy, Default)]
struct Origin {
    process: ProcessIdx,
    /// The number of earlier writes of this process.
    sequence: u32,
    /// The vector clock of the process when it wrote; not used with [`Propagation::Fifo`].
    clock: ClockOffset,
}

/// A copy of all registers for each process.
struct Replicas<'e> {
    execution: &'e Execution,
    propagation: Propagation,
    /// The writes of each process so far, with their registers.
    writes: IndexVec<ProcessIdx, Vec<(KeyIdx, OpIdx)>>,
    origins: IndexVec<OpIdx, Origin>,
    /// By process and register: the [stamp](Replicas::stamp) of the write that wins; 0 for none.
    registers: Vec<u64>,
    /// By process: how many writes of each process have arrived.
    clocks: Vec<u32>,
    /// Copies of the clocks as they were before some writes.
    saved_clocks: IndexVec<ClockOffset, u32>,
    /// The last copy of each clock, unless writes have arrived since.
    last_saved: IndexVec<ProcessIdx, OptionIdx<ClockOffset>>,
    /// The number of operations so far.
    now: u32,
    /// How many writes may still be delivered.
    budget: usize,
}

impl Replicas<'_> {
    /// A position in `registers`.
    fn register(&self, process: ProcessIdx, key: KeyIdx) -> usize {
        process.index() * self.execution.keys + key.index()
    }

    /// A position in `clocks`.
    fn clock_entry(&self, process: ProcessIdx, writer: ProcessIdx) -> usize {
        process.index() * self.execution.processes + writer.index()
    }

    /// The time of arrival in the upper half, and the index of the write plus 1 in the lower.
    fn stamp(&self, write: OpIdx) -> u64 {
        let time = if self.propagation == Propagation::LastWriterWins { 0 } else { self.now };
        u64::from(time) << 32 | u64::from(write.raw() + 1)
    }

    fn write(&mut self, at: OpIdx) {
        self.now += 1;
        let Access { process, key, .. } = self.execution.ops[at];
        let clock = self.clock_entry(process, ProcessIdx::new(0));
        if self.propagation != Propagation::Fifo && self.last_saved[process].is_none() {
            if self.saved_clocks.len() > self.origins.len().saturating_mul(CLOCK_ENTRIES_PER_OP) {
                // The next read gives up.
                self.budget = 0;
                return;
            }
            self.last_saved[process] = self.saved_clocks.next_idx().into();
            self.saved_clocks.extend(&self.clocks[clock..clock + self.execution.processes]);
        }
        let saved = self.last_saved[process].get().unwrap_or_default();
        let own = &mut self.writes[process];
        self.origins[at] = Origin { process, sequence: own.len() as u32, clock: saved };
        own.push((key, at));
        self.clocks[clock + process.index()] += 1;
        let (register, stamp) = (self.register(process, key), self.stamp(at));
        self.registers[register] = stamp.max(self.registers[register]);
    }

    /// Whether a read returns the write that wins. Operations from `end` on have not been replayed.
    fn read(&mut self, read: OpIdx, end: OpIdx) -> bool {
        self.now += 1;
        let Access { process, key, read_from, .. } = self.execution.ops[read];
        let register = self.register(process, key);
        if read_from == Source::INITIAL {
            return self.registers[register] == 0;
        }
        // A write that begins after the process has continued is not supported.
        let write = read_from.write().filter(|write| *write < end && self.budget > 0);
        let Some(write) = write else { return false };
        let Origin { process: writer, sequence, clock } = self.origins[write];
        if self.clocks[self.clock_entry(process, writer)] <= sequence {
            if self.propagation != Propagation::Fifo {
                self.last_saved[process] = OptionIdx::NONE;
                let others = indices::<ProcessIdx>(self.execution.processes);
                for other in others.filter(|other| *other != writer) {
                    self.deliver(process, other, self.saved_clocks[clock + other.index()]);
                }
            }
            self.deliver(process, writer, sequence + 1);
        }
        self.registers[register] as u32 == write.raw() + 1
    }

    /// Delivers the first `count` writes of `writer` to `process`.
    fn deliver(&mut self, process: ProcessIdx, writer: ProcessIdx, count: u32) {
        let entry = self.clock_entry(process, writer);
        let arrived = &mut self.clocks[entry];
        if *arrived >= count {
            return;
        }
        let new = std::mem::replace(arrived, count) as usize..count as usize;
        self.budget = self.budget.saturating_sub(new.len());
        let (first, stamp) = (self.register(process, KeyIdx::new(0)), self.stamp(OpIdx::new(0)));
        for (key, write) in &self.writes[writer][new] {
            let register = &mut self.registers[first + key.index()];
            *register = (stamp + u64::from(write.raw())).max(*register);
        }
    }
}

//! [`SessionIndex`]: the operations on registers by process and by register.

use std::cell::OnceCell;

use danso_checkers_common::index::{OptionIdx, indices};
use danso_checkers_common::rows::Rows;
use index_vec::{IndexVec, index_vec};
use rustc_hash::FxHashMap;

use crate::execution::{Access, Execution};
use crate::ids::{KeyIdx, OpIdx, ProcessIdx};

/// The operations of an execution by process and by register.
pub(super) struct SessionIndex<'e> {
    pub(super) execution: &'e Execution,
    /// Copies of the operations of each process, adjacent in memory since they are visited many times.
    pub(super) sessions: Rows<(OpIdx, Access), ProcessIdx>,
    /// The position of each operation in its session.
    pub(super) position: IndexVec<OpIdx, u32>,
    /// The first write to each register, and the next one after each write, by invocation.
    first_write: IndexVec<KeyIdx, OptionIdx<OpIdx>>,
    next_write: IndexVec<OpIdx, OptionIdx<OpIdx>>,
    /// Registers with a compare-and-set that was invoked before the write whose value it replaced.
    has_early_cas: IndexVec<KeyIdx, bool>,
    /// When each write is likely to have taken effect: at the first completion or the last invocation
    /// of its uses, whichever is earlier. That is the version order if the register is linearizable.
    pub(super) likely_time: IndexVec<OpIdx, u32>,
    /// Pairs of writes to a register whose order in a process, or through a compare-and-set,
    /// contradicts their likely times.
    pub(super) inversions: Vec<(OpIdx, OpIdx)>,
    /// The writes to each register by likely time.
    sorted_writes: OnceCell<Rows<OpIdx, KeyIdx>>,
}

impl SessionIndex<'_> {
    pub(super) fn new(execution: &Execution) -> SessionIndex<'_> {
        let Execution { ref ops, keys, processes } = *execution;
        let mut length: IndexVec<ProcessIdx, u32> = index_vec![0; processes];
        let position = ops.iter().map(|op| {
            length[op.process] += 1;
            length[op.process] - 1
        });
        let position = position.collect();
        let mut first_write: IndexVec<KeyIdx, _> = index_vec![OptionIdx::NONE; keys];
        let mut next_write: IndexVec<OpIdx, _> = index_vec![OptionIdx::NONE; ops.len()];
        let mut has_early_cas: IndexVec<KeyIdx, _> = index_vec![false; keys];
        for at in indices::<OpIdx>(ops.len()).rev().filter(|at| ops[*at].writes) {
            let op = &ops[at];
            next_write[at] = first_write[op.key].replace(at).into();
            has_early_cas[op.key] |= op.source().is_some_and(|write| write > at);
        }
        let sessions =
            Rows::new(processes, execution.iter().map(|(at, op)| (op.process, (at, *op))));
        let likely_time = likely_times(execution);
        let mut last_end: IndexVec<ProcessIdx, u32> = index_vec![0; processes];
        let has_ties =
            ops.iter().any(|op| std::mem::replace(&mut last_end[op.process], op.res) > op.inv);
        let (mut inversions, mut last_write) = (Vec::new(), FxHashMap::default());
        for (at, op) in execution.iter().filter(|(_, op)| op.writes) {
            // Without ties a write has ended before the next one of its process begins.
            let own = has_ties.then(|| last_write.insert((op.key, op.process), at)).flatten();
            let older = own.into_iter().chain(op.source());
            let inverted = older.filter(|older| likely_time[*older] >= likely_time[at]);
            inversions.extend(inverted.map(|older| (older, at)));
        }
        SessionIndex {
            execution,
            sessions,
            position,
            first_write,
            next_write,
            has_early_cas,
            likely_time,
            inversions,
            sorted_writes: OnceCell::new(),
        }
    }

    /// The writes to a register whose likely time is from `first` to `last`.
    pub(super) fn writes_between(&self, key: KeyIdx, first: u32, last: u32) -> &[OpIdx] {
        let time = |write: &OpIdx| self.likely_time[*write];
        let sorted = self.sorted_writes.get_or_init(|| {
            let ops = &self.execution.ops;
            let mut writes: Vec<_> =
                indices::<OpIdx>(ops.len()).filter(|at| ops[*at].writes).collect();
            writes.sort_unstable_by_key(time);
            Rows::new(self.execution.keys, writes.iter().map(|write| (ops[*write].key, *write)))
        });
        let all = sorted.of(key);
        let rest = &all[all.partition_point(|write| time(write) < first)..];
        &rest[..rest.partition_point(|write| time(write) <= last)]
    }

    /// Whether an operation may have read an old value: another write began before it ended.
    pub(super) fn may_be_stale(&self, at: OpIdx, op: &Access) -> bool {
        if !op.reads() {
            return false;
        }
        let after = |write: OpIdx| self.next_write[write];
        let next = op.source().map_or(self.first_write[op.key], after);
        let next = if next == at { after(at) } else { next };
        self.has_early_cas[op.key]
            || next.get().is_some_and(|next| self.execution.ops[next].inv < op.res)
    }
}

/// See [`SessionIndex::likely_time`].
fn likely_times(execution: &Execution) -> IndexVec<OpIdx, u32> {
    let mut uses: IndexVec<OpIdx, _> = execution.ops.iter().map(|op| (op.res, op.inv)).collect();
    for op in &execution.ops {
        if let Some(write) = op.source() {
            let (end, begin) = &mut uses[write];
            (*end, *begin) = (op.res.min(*end), op.inv.max(*begin));
        }
    }
    uses.into_iter().map(|(end, begin)| end.min(begin)).collect()
}

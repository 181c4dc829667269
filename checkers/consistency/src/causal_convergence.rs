//! Causal convergence of registers: whether one order of all writes explains each read, if the read
//! shows the last write of its causal past.
//!
//! That is causal consistency of transactions with session order, for transactions of one operation.
//! [`weak`] has the algorithm and its cost.

use danso_checkers_common::index::OptionIdx;
use danso_isolation::ids::{KeyId, TxnId};
use danso_isolation::weak::{self, CommitReason, ReadsFrom, WeakLevel, WeakViolation};
use danso_vocab::{Limits, Process};
use index_vec::{IndexVec, index_vec};

use super::execution::Execution;
use super::ids::{OpIdx, ProcessIdx};
use super::rule::SearchResult;

/// Operations that no such order contains; none if there is one.
///
/// # Errors
/// If the time is up.
pub(super) fn find_violation(execution: &Execution, limits: &Limits) -> SearchResult {
    let mut reads_from = ReadsFrom::new(execution.keys);
    for op in &execution.ops {
        if op.reads() {
            reads_from.read(
                KeyId::from_foreign(op.key),
                op.source().map_or(TxnId::INITIAL, TxnId::from_foreign),
            );
        }
        if op.writes {
            reads_from.write(KeyId::from_foreign(op.key));
        }
        reads_from.end_txn();
    }
    reads_from.set_sessions(|txn| Process(execution.ops[OpIdx::from_foreign(txn)].process.raw()));
    let found = weak::find_violation(&reads_from, WeakLevel::Causal, true, &limits.stop);
    let path =
        |from, to| causal_path(execution, OpIdx::from_foreign(from), OpIdx::from_foreign(to));
    Ok(match found? {
        None => None,
        Some(WeakViolation::InitialRead { reader, seen, .. }) => Some(path(seen, reader)),
        Some(WeakViolation::Cycle(cycle)) => {
            let mut ops = Vec::new();
            for (from, why) in cycle {
                match why {
                    CommitReason::Seen { reader, .. } => ops.extend(path(from, reader)),
                    _ => ops.push(OpIdx::from_foreign(from)),
                }
            }
            Some(ops)
        }
    })
}

/// A shortest path of session order and reads-from between two operations, by breadth-first search
/// backwards from `to`. O(n).
fn causal_path(execution: &Execution, from: OpIdx, to: OpIdx) -> Vec<OpIdx> {
    let mut last: IndexVec<ProcessIdx, _> = index_vec![OptionIdx::NONE; execution.processes];
    let previous: IndexVec<OpIdx, _> = execution
        .iter()
        .map(|(at, op)| std::mem::replace(&mut last[op.process], at.into()))
        .collect();
    let mut next: IndexVec<OpIdx, _> = index_vec![OptionIdx::NONE; execution.ops.len()];
    let mut queue = std::collections::VecDeque::from([to]);
    while let Some(at) = queue.pop_front().filter(|_| next[from].is_none()) {
        for cause in [previous[at].get(), execution.ops[at].source()].into_iter().flatten() {
            if cause != to && next[cause].is_none() {
                next[cause] = at.into();
                queue.push_back(cause);
            }
        }
    }
    std::iter::successors(Some(from), |at| next[*at].get()).collect()
}

//! Causal convergence of registers: whether one order of all writes explains each read, if the read
//! shows the last write of its causal past.
//!
//! That is causal consistency of transactions with session order, for transactions of one operation.
//! [`weak`] has the algorithm and its cost.

use danso_checkers_common::index::OptionIdx;
use danso_checkers_common::limits::LimitExceeded;
use danso_isolation::weak::{self, Breach, Flow, Level, Why};
use danso_vocab::Limits;
use index_vec::{IndexVec, index_vec};

use super::execution::Execution;
use super::ids::{OpIdx, ProcessIdx};
use super::rule::SearchResult;

/// Operations that no such order contains; none if there is one.
///
/// # Errors
/// If the time is up.
pub(super) fn find_violation(execution: &Execution, limits: &Limits) -> SearchResult {
    let mut flow = Flow::new(execution.keys);
    for op in &execution.ops {
        if op.reads() {
            flow.read(op.key.raw(), op.source().map_or(weak::INITIAL, OpIdx::raw));
        }
        if op.writes {
            flow.write(op.key.raw());
        }
        flow.next();
    }
    flow.sessions(|txn| execution.ops[OpIdx::from_raw(txn)].process.raw());
    let found = weak::breach(&flow, Level::Causal, true, &limits.stop);
    let path = |from, to| causal_path(execution, OpIdx::from_raw(from), OpIdx::from_raw(to));
    Ok(match found.map_err(|_| LimitExceeded::Time)? {
        None => None,
        Some(Breach::Initial { reader, seen, .. }) => Some(path(seen, reader)),
        Some(Breach::Cycle(cycle)) => {
            let mut ops = Vec::new();
            for (from, why) in cycle {
                match why {
                    Why::Seen { reader, .. } => ops.extend(path(from, reader)),
                    _ => ops.push(OpIdx::from_raw(from)),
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

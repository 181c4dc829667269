//! The exact decision of sequential consistency, causal memory and PRAM for registers: whether one
//! order of all operations explains the reads of all processes, or of one.
//!
//! That is serializability with session order, for transactions of one operation: [`PartialGraph`] searches
//! for a version order of each register that leaves the dependency graph acyclic. The problem is
//! NP-complete (Gibbons and Korach, *Testing Shared Memories*, 1997), so the search begins with the
//! order that real time suggests, and the number of its states is limited.

use danso_checkers_common::index::indices;
use danso_isolation::classes::{CycleBound, CycleClass, OrderKind};
use danso_isolation::ids::{KeyId, Span, TxnId};
use danso_isolation::partial::{PartialGraph, Solution};
use danso_vocab::{Limits, Process};
use index_vec::{IndexVec, index_vec};

use super::dependencies::EdgeKinds;
use super::execution::{Access, Execution, Source};
use super::greedy_order::finds_order;
use super::ids::{OpIdx, ProcessIdx};
use super::rule::SearchResult;

/// The states after which the search for one order for all processes ends, if it is only a shortcut.
const MAX_SHORTCUT_STATES: u64 = 1_000;

/// The states after which the search for the order of one process ends.
const MAX_STATES_PER_PROCESS: u64 = 100_000;

/// The reads that one order must explain, and the constraints on that order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum View {
    /// All reads; the operations of each process are in session order.
    Sequential,
    /// The reads of one process. An operation follows its causal past: the operations before it in
    /// its process, and the writes that these read.
    Causal(ProcessIdx),
    /// The reads of one process. Its operations and the writes of each other process are in session
    /// order.
    Pram(ProcessIdx),
}

impl View {
    fn explains(self, op: &Access) -> bool {
        match self {
            View::Sequential => true,
            View::Causal(process) | View::Pram(process) => op.process == process,
        }
    }

    /// Whether the order contains an operation.
    fn contains(self, op: &Access) -> bool {
        op.writes || op.reads() && !matches!(self, View::Pram(process) if op.process != process)
    }
}

/// Operations that no such order contains; none if there is an order. `guess` is the result of
/// [`guess_version_order`].
///
/// # Errors
/// If the search reaches a limit.
pub(super) fn find_violation(
    execution: &Execution,
    view: View,
    guess: &IndexVec<OpIdx, u64>,
    limits: &Limits,
) -> SearchResult {
    let txn = TxnId::from_foreign::<OpIdx>;
    let spans = execution.ops.iter().map(|op| Span::new(op.inv, op.res)).collect();
    let mut graph = PartialGraph::new(spans, execution.keys);
    // Only writes have one.
    let mut version: IndexVec<OpIdx, _> = index_vec![Default::default(); execution.ops.len()];
    for (at, op) in execution.iter().filter(|(_, op)| op.writes) {
        version[at] = graph.add_version(KeyId::from_foreign(op.key), txn(at), guess[at]);
    }
    let contained = execution.iter().filter(|(_, op)| view.contains(op));
    graph
        .fixed
        .add_processes(contained.clone().map(|(at, op)| (Process(op.process.raw()), txn(at))));
    for (at, op) in contained {
        if let Some(write) = op.source() {
            graph.fixed.add(txn(write), txn(at), EdgeKinds::WR);
        }
        if op.reads() && view.explains(op) {
            graph.add_read(
                txn(at),
                KeyId::from_foreign(op.key),
                op.source().map(|write| version[write]),
            );
        }
    }
    let any = CycleBound { class: CycleClass::G2Item, order: OrderKind::Process };
    match graph.solve(any, limits)? {
        Solution::Avoidable(_) => Ok(None),
        Solution::Unavoidable(cycles) => {
            let links = cycles.iter().flatten();
            let mut ops: Vec<OpIdx> = links.map(|link| OpIdx::from_foreign(link.from)).collect();
            ops.sort_unstable();
            ops.dedup();
            Ok(Some(ops))
        }
    }
}

/// Whether a short search finds one order for all processes. It is one for each of them, too.
pub(super) fn is_quickly_sequential(execution: &Execution, limits: &Limits) -> bool {
    let limits = Limits { states: MAX_SHORTCUT_STATES, ..limits.clone() };
    finds_order(execution)
        || find_violation(execution, View::Sequential, &guess_version_order(execution), &limits)
            == Ok(None)
}

/// Calls [`find_violation`] with the view of each process that reads.
///
/// # Errors
/// If a search reaches a limit.
pub(super) fn find_violation_per_process(
    execution: &Execution,
    view: fn(ProcessIdx) -> View,
    limits: &Limits,
) -> SearchResult {
    let guess = guess_version_order(execution);
    let limits = &Limits { states: limits.states.min(MAX_STATES_PER_PROCESS), ..limits.clone() };
    let mut reads: IndexVec<ProcessIdx, _> = index_vec![false; execution.processes];
    execution.ops.iter().for_each(|op| reads[op.process] |= op.reads());
    for process in indices(execution.processes).filter(|process: &ProcessIdx| reads[*process]) {
        if let Some(found) = find_violation(execution, view(process), &guess, limits)? {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

/// A sort key for each write that gives the version order of its register, if the register on its own
/// is linearizable. O(n log n).
///
/// A value and those that compare-and-sets made of it form a chain. The chain is in the register from
/// the first completion to the last invocation of all operations that wrote or read it: its *zone*, in
/// the terms of Gibbons and Korach. If that is an empty interval, an instant between the two is enough.
pub(super) fn guess_version_order(execution: &Execution) -> IndexVec<OpIdx, u64> {
    let (ops, count) = (&execution.ops, execution.ops.len());
    // By write: the first write of its chain, its distance from that, and whether the chain begins
    // with the initial value.
    let mut head: IndexVec<OpIdx, OpIdx> = indices(count).collect();
    let mut depth: IndexVec<OpIdx, u64> = index_vec![0; count];
    let mut is_initial: IndexVec<OpIdx, _> = index_vec![false; count];
    for (at, op) in execution.iter().filter(|(_, op)| op.writes) {
        if let Some(write) = op.source().filter(|write| *write < at) {
            (head[at], depth[at]) = (head[write], depth[write] + 1);
            is_initial[at] = is_initial[write];
        } else if op.read_from == Source::INITIAL {
            is_initial[at] = true;
        }
    }
    let mut zones: IndexVec<OpIdx, _> = ops.iter().map(|op| (op.res, op.inv)).collect();
    for (at, op) in execution.iter() {
        if let Some(write) = if op.writes { Some(at) } else { op.source() } {
            let (end, begin) = &mut zones[head[write]];
            (*end, *begin) = (op.res.min(*end), op.inv.max(*begin));
        }
    }
    let is_head = |at: &OpIdx| ops[*at].writes && head[*at] == *at;
    let mut chains: Vec<OpIdx> = indices(count).filter(is_head).collect();
    chains.sort_unstable_by_key(|at| (!is_initial[*at], zones[*at].0.min(zones[*at].1)));
    let mut position: IndexVec<OpIdx, u64> = index_vec![0; count];
    (1..).zip(&chains).for_each(|(nth, at)| position[*at] = nth);
    head.iter().zip(&depth).map(|(head, depth)| position[*head] << 32 | depth).collect()
}

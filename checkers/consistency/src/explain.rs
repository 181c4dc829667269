//! Explains why a level does not allow a few operations: as a cycle of dependencies, if there is one.
//!
//! The cycle is found by saturation: session order and reads-from are given, and each read adds the
//! `ww` and `rw` dependencies that follow from the transitive closure so far. Polynomial in the number
//! of operations, which is at most [`MAX_OPS`].

use std::borrow::Cow;

use danso_checkers_common::brief::brief;
use danso_checkers_common::index::{Row, indices};
use danso_checkers_common::marks;
use danso_isolation::explain;
use danso_linearizable::models::register::swap;
use danso_vocab::{Anomaly, Evidence, History, Op, Status, Value};
use index_vec::{IndexVec, index_vec};

use super::dependencies::{Cycle, Dependencies, EdgeKinds};
use super::execution::{Execution, Source, read_value};
use super::ids::{OpIdx, ProcessIdx};
use super::rule::ReadScope;

/// The greatest number of operations among which a cycle is searched: a set of them is a `u64`.
const MAX_OPS: usize = 64;

/// The anomaly of operations on registers that violate a level together.
pub(super) fn register_anomaly(
    name: &'static str,
    history: &History,
    execution: &Execution,
    scope: ReadScope,
) -> Anomaly {
    let op = |at: OpIdx| execution.ops[at].row.op(history);
    let found = match scope {
        _ if execution.ops.len() > MAX_OPS => None,
        ReadScope::PerProcess => indices(execution.processes)
            .filter_map(|process| Saturation::new(execution, scope, Some(process)).find_cycle())
            .min_by_key(|(cycle, _)| cycle.len()),
        _ => Saturation::new(execution, scope, None).find_cycle(),
    };
    let rows: Vec<Row> = execution.ops.iter().map(|op| op.row).collect();
    let Some((cycle, inferred)) = found else { return unexplained_reads(name, history, &rows) };
    let reason = |from: OpIdx, to: OpIdx, kind| {
        let (a, b) = (op(from).id(), op(to).id());
        match kind {
            EdgeKinds::WR => {
                format!("{b} {}, so it follows {a}, which wrote that", reading(op(to)))
            }
            EdgeKinds::RW => {
                format!("{a} {}, so it precedes {b}, which overwrote that", reading(op(from)))
            }
            _ => {
                let edge = inferred.iter().find(|edge| (edge.older, edge.newer) == (from, to));
                let reader = op(edge.map_or(from, |edge| edge.reader));
                format!(
                    "{a} precedes {}, which {}, so it also precedes {b}, which wrote that",
                    reader.id(),
                    reading(reader)
                )
            }
        }
    };
    let all: Vec<Op<'_>> = rows.iter().map(|row| row.op(history)).collect();
    let mut anomaly = Anomaly {
        ops: all.iter().map(|op| op.id()).collect(),
        key: common_key(&all).map(Cow::into_owned),
        ..cycle_anomaly(name, &cycle, &op, &reason)
    };
    let reads = execution.iter().filter(|(_, it)| it.reads()).map(|(at, _)| op(at));
    if let Some(last) = reads.max_by_key(|read| read.res_rank()) {
        anomaly.evidence.extend(session_marks(last, &all));
    }
    anomaly
}

/// Marks the read that completes a violation, and the earlier operations of its client.
fn session_marks(read: Op<'_>, all: &[Op<'_>]) -> Vec<Evidence> {
    let process = read.process();
    let is_earlier = |op: &&Op<'_>| op.process() == process && op.inv_rank() < read.inv_rank();
    let earlier = || all.iter().filter(is_earlier).copied();
    let label = match earlier().max_by_key(|op| op.inv_rank()) {
        Some(previous) => format!("by {process}, after its {}", summary(previous)),
        None => format!("by {process}; it fits no order of the others"),
    };
    let related = earlier().map(|op| marks::related(op, format!("by {process}")));
    std::iter::once(marks::wrong(read, label)).chain(related).collect()
}

/// The anomaly of a cycle. `reason` explains the dependencies that follow from data.
pub(super) fn cycle_anomaly<'h>(
    name: &'static str,
    cycle: &Cycle,
    op: &dyn Fn(OpIdx) -> Op<'h>,
    reason: &dyn Fn(OpIdx, OpIdx, EdgeKinds) -> String,
) -> Anomaly {
    let ops: Vec<Op<'_>> = cycle.iter().map(|(at, _)| op(*at)).collect();
    let cycle: Vec<_> = cycle.iter().map(|(at, kind)| (at.raw(), *kind)).collect();
    let vertex = |at: u32| (op(at.into()), summary(op(at.into())));
    let reason = |from: u32, to: u32, kind| reason(from.into(), to.into(), kind);
    let anomaly = explain::steps(name, &cycle, &vertex, &reason);
    Anomaly { key: common_key(&ops).map(Cow::into_owned), ..anomaly }
}

/// The anomaly of operations that show one of several writes, where none of them fits.
pub(super) fn unexplained_reads(name: &'static str, history: &History, rows: &[Row]) -> Anomaly {
    unexplained(name, history, rows, "no order explains what these operations read")
}

/// The anomaly of operations whose results no order explains.
pub(super) fn unexplained_results(name: &'static str, history: &History, rows: &[Row]) -> Anomaly {
    let claim = "no order of these operations that respects session order explains their results";
    unexplained(name, history, rows, claim)
}

fn unexplained(name: &'static str, history: &History, rows: &[Row], claim: &str) -> Anomaly {
    let all: Vec<Op<'_>> = rows.iter().map(|row| row.op(history)).collect();
    let ids: Vec<String> = all.iter().map(|op| op.id().to_string()).collect();
    let because = brief(format!("{claim}: {}", ids.join(", ")));
    let mut anomaly = explain::anomaly(name, common_key(&all).as_deref(), &all, because);
    if let Some(last) = all.iter().filter(|op| op.is_ok()).max_by_key(|op| op.res_rank()) {
        anomaly.evidence.extend(session_marks(*last, &all));
    }
    anomaly
}

/// The key of these operations, if all have the same one.
fn common_key<'h>(ops: &[Op<'h>]) -> Option<Cow<'h, Value>> {
    ops.first()?.key().filter(|key| ops.iter().all(|op| op.key().as_ref() == Some(key)))
}

/// The anomaly of a read of a value that no operation can have left. `write` is an operation with that
/// value; `verb` says what such operations did, and `noun` what one is.
pub(super) fn unwritten_value(
    read: Op<'_>,
    value: &Value,
    write: Option<Op<'_>>,
    [verb, noun]: [&str; 2],
) -> Anomaly {
    let (process, f, key, id) = (read.process(), read.f(), key_phrase("of", read), read.id());
    let (name, why) = match write {
        None => ("thin-air", format!("no operation {verb} it")),
        Some(write) if write.status() == Status::Fail => {
            ("aborted-read", format!("the {noun} failed ({})", write.id()))
        }
        Some(write) => ("future-read", format!("the {noun} ({}) began later", write.id())),
    };
    let ops: Vec<Op<'_>> = [read].into_iter().chain(write).collect();
    let because = format!("{process}'s {f}{key} ({id}) shows {value}, but {why}");
    marks::labelled(explain::anomaly(name, read.key().as_deref(), &ops, because), why)
}

/// ` of key x`, with this preposition; empty if the operation has no key.
pub(super) fn key_phrase(preposition: &str, op: Op<'_>) -> String {
    op.key().map(|key| format!(" {preposition} key {key}")).unwrap_or_default()
}

/// The value that a read returned, or that a compare-and-set found.
pub(super) fn value_read_by(op: Op<'_>) -> Value {
    match op.f() {
        "cas" => swap(&op.arg()).map(|(old, _)| old.clone()).unwrap_or_default(),
        _ => read_value(&op.ret().unwrap_or_default()).clone(),
    }
}

/// `read key x as 1`, or `read 1` if there are no keys.
fn reading(op: Op<'_>) -> String {
    match op.key() {
        Some(key) => format!("read key {key} as {}", value_read_by(op)),
        None => format!("read {}", value_read_by(op)),
    }
}

/// An operation in a few words: `write x 1`.
fn summary(op: Op<'_>) -> String {
    let key = op.key().map(|key| format!(" {key}")).unwrap_or_default();
    let value = op.ret().filter(|_| op.arg().is_nil()).unwrap_or_else(|| op.arg());
    brief(format!("{}{key} {value}", op.f()))
}

/// A `ww` dependency that follows from a read of the newer write.
struct InferredEdge {
    older: OpIdx,
    newer: OpIdx,
    reader: OpIdx,
}

/// The dependencies that are known so far among at most [`MAX_OPS`] operations.
struct Saturation<'e> {
    execution: &'e Execution,
    scope: ReadScope,
    /// The only process whose reads count.
    process: Option<ProcessIdx>,
    edges: Vec<(OpIdx, OpIdx, EdgeKinds)>,
    inferred: Vec<InferredEdge>,
    /// The operations that precede each one, as a bit set.
    ancestors: IndexVec<OpIdx, u64>,
}

/// Whether a bit set contains an operation.
fn contains(set: u64, op: OpIdx) -> bool {
    set >> op.raw() & 1 == 1
}

impl<'e> Saturation<'e> {
    fn new(execution: &'e Execution, scope: ReadScope, process: Option<ProcessIdx>) -> Self {
        let mut last: IndexVec<ProcessIdx, _> = index_vec![None; execution.processes];
        let mut edges = Vec::new();
        for (at, op) in execution.iter() {
            edges.extend(last[op.process].replace(at).map(|last| (last, at, EdgeKinds::PROCESS)));
            edges.extend(op.source().map(|write| (write, at, EdgeKinds::WR)));
        }
        let (inferred, ancestors) = (Vec::new(), index_vec![0; execution.ops.len()]);
        let mut saturation = Saturation { execution, scope, process, edges, inferred, ancestors };
        saturation.close_transitively();
        saturation
    }

    fn precedes(&self, a: OpIdx, b: OpIdx) -> bool {
        contains(self.ancestors[b], a)
    }

    fn close_transitively(&mut self) {
        loop {
            let mut changed = false;
            for (from, to, _) in &self.edges {
                let set = self.ancestors[*to] | self.ancestors[*from] | 1 << from.raw();
                changed |= set != self.ancestors[*to];
                self.ancestors[*to] = set;
            }
            if !changed {
                return;
            }
        }
    }

    /// Adds what follows from the reads until there is a cycle; `None` if there is none.
    fn find_cycle(mut self) -> Option<(Cycle, Vec<InferredEdge>)> {
        let (execution, count) = (self.execution, self.execution.ops.len());
        let (causal_past, is_causal) =
            (self.ancestors.clone(), self.scope == ReadScope::CausalPast);
        while indices(count).all(|op| !self.precedes(op, op)) {
            let mut new = Vec::new();
            for (reader, op) in execution.iter().filter(|(_, op)| op.reads()) {
                if self.process.is_some_and(|process| process != op.process) {
                    continue;
                }
                let others = execution.iter().filter(|(at, other)| {
                    other.writes && other.key == op.key && *at != reader && op.source() != Some(*at)
                });
                for (write, _) in others {
                    let is_visible = match is_causal {
                        true => contains(causal_past[reader], write),
                        false => self.precedes(write, reader),
                    };
                    let overwrites = op.read_from == Source::INITIAL
                        || !is_causal && op.source().is_some_and(|it| self.precedes(it, write));
                    if overwrites && (!is_causal || is_visible) {
                        new.push((reader, write, EdgeKinds::RW));
                    } else if let Some(newer) = op.source().filter(|_| is_visible) {
                        new.push((write, newer, EdgeKinds::WW));
                        self.inferred.push(InferredEdge { older: write, newer, reader });
                    }
                }
            }
            new.retain(|edge| !self.edges.contains(edge));
            if new.is_empty() {
                return None;
            }
            self.edges.extend(new);
            self.close_transitively();
        }
        let mut graph = Dependencies::new(count);
        self.edges.iter().for_each(|(from, to, kind)| graph.add(*from, *to, *kind));
        Some((graph.find_cycle()?, self.inferred))
    }
}

//! Anomalies as text and figures. Sentences call the transaction of operation `#5` `T5`, and label
//! keys.

use danso_checkers_common::brief::brief;
use danso_checkers_common::figure::{edge, vertex};
use danso_checkers_common::{finding, marks};
use danso_vocab::figure::{Edge, Graph};
use danso_vocab::words::{counted_as, joined};
use danso_vocab::{Anomaly, Figure, Op, Stop, Value};
use rustc_hash::FxHashSet;

use crate::cases::{Access, CycleCases, CycleStep, Evidence, Justification, assumed, with_next};
use crate::graph::EdgeKinds;
use crate::ids::{TxnId, TxnName, ValueId};
use crate::txns::{Mop, Txns};

/// An anomaly of a few transactions.
pub fn anomaly(
    name: &'static str,
    key: Option<&Value>,
    ops: &[Op<'_>],
    because: String,
) -> Anomaly {
    // The operations themselves are shown with every anomaly.
    Anomaly { name: name.into(), ..finding::anomaly(key.cloned(), ops.iter().copied(), because) }
}

/// Adds transactions to those that an anomaly names.
pub(crate) fn add_ops<'h>(anomaly: &mut Anomaly, ops: impl IntoIterator<Item = Op<'h>>) {
    let mut named: FxHashSet<_> = anomaly.ops.iter().copied().collect();
    anomaly.ops.extend(ops.into_iter().map(Op::id).filter(|id| named.insert(*id)));
}

/// The consequence of every version order, for most anomalies.
pub(crate) const CAUSES_CYCLE: &str = "causes a cycle";

/// The maximum number of cases that are spelled out.
const MAX_CASES: usize = 24;

/// Cycles of which every version order has one. `fails` says what that order does. The anomaly names
/// all transactions that are needed to see it.
pub(crate) fn cases(
    name: &'static str,
    cases: &CycleCases,
    fails: &str,
    evidence: &dyn Evidence,
    stop: &Stop,
) -> Anomaly {
    let CycleCases(cycles) = cases.reduced(evidence, stop);
    let reason = |(step, to): (CycleStep, TxnId)| {
        let by_time = in_time(step.kind, evidence.op(step.from), evidence.op(to), txn_name);
        by_time.map_or_else(|| evidence.why(step, to), Justification::from)
    };
    let reasons: Vec<Vec<Justification>> =
        cycles.iter().map(|cycle| with_next(cycle).map(reason).collect()).collect();
    let mut anomaly = match cycles.as_slice() {
        [cycle] if assumed(cycle, evidence).is_empty() => {
            let path: Vec<_> = cycle.iter().map(|step| (step.from, step.kind)).collect();
            let why = |from, to, kind| {
                let is_it = |(step, next): &(CycleStep, TxnId)| {
                    (step.from, *next, step.kind) == (from, to, kind)
                };
                let found = with_next(cycle).zip(&reasons[0]).find(|(step, _)| is_it(step));
                found.map(|(_, reason)| reason.text.clone()).unwrap_or_default()
            };
            let show = |txn| (evidence.op(txn), summary(evidence, txn, &cycles));
            txn_steps(name, &path, &show, &why)
        }
        _ => alternatives(name, &cycles, &reasons, fails, evidence),
    };
    let on_cycles = cycles.iter().flatten().map(|step| step.from);
    let witnesses = reasons.iter().flatten().flat_map(|reason| &reason.witnesses).copied();
    add_ops(&mut anomaly, on_cycles.chain(witnesses).map(|txn| evidence.op(txn)));
    anomaly
}

/// Several cycles, each with the order of versions in which it exists.
fn alternatives(
    name: &'static str,
    cycles: &[Vec<CycleStep>],
    reasons: &[Vec<Justification>],
    fails: &str,
    evidence: &dyn Evidence,
) -> Anomaly {
    let id = |txn: TxnId| evidence.name(txn);
    let (mut summaries, mut lines) = (Vec::new(), Vec::new());
    let (mut txns, mut edges) = (Vec::new(), Vec::new());
    let mut position = |txn: TxnId| {
        let known = txns.iter().position(|other| *other == txn);
        txns.extend(known.is_none().then_some(txn));
        known.unwrap_or(txns.len() - 1) as u32
    };
    for (number, (cycle, reasons)) in (1..).zip(cycles.iter().zip(reasons)).take(MAX_CASES) {
        let orders = assumed(cycle, evidence).into_iter().map(|(key, earlier, later)| {
            format!("{} wrote key {} before {}", id(earlier), evidence.key(key), id(later))
        });
        let condition = joined(orders, "and");
        let ids = cycle.iter().chain(cycle.first()).map(|step| id(step.from).to_string());
        summaries.push(format!("if {condition}, then {}", ids.collect::<Vec<_>>().join(" → ")));
        lines.push(format!("case {number}: if {condition}"));
        for ((step, to), Justification { text, .. }) in with_next(cycle).zip(reasons) {
            let kind = step.kind.label();
            lines.push(format!("  {} → {} ({kind}): {text}", id(step.from), id(to)));
            let text = format!("case {number}, if {condition}: {text}");
            edges.push(edge(position(step.from), position(to), kind, brief(text), true));
        }
    }
    if cycles.len() > MAX_CASES {
        lines.push(format!(
            "and {}",
            counted_as(cycles.len() - MAX_CASES, "more case", "more cases")
        ));
    }
    let summaries = summaries.join("; ");
    let because =
        format!("no read shows the order of some writes, but every order {fails}: {summaries}");
    let drawn = &cycles[..cycles.len().min(MAX_CASES)];
    let vertices = txns.iter().map(|txn| vertex(evidence.op(*txn), summary(evidence, *txn, drawn)));
    let ops: Vec<_> = txns.iter().map(|txn| evidence.op(*txn)).collect();
    let mut lines = Vec::from_iter(lines.into_iter().map(danso_vocab::Evidence::Reasoning));
    lines.extend(mark_of_cycle(&ops, &edges));
    let figure = Some(Figure::Graph(Graph { vertices: vertices.collect(), edges }));
    Anomaly { evidence: lines, figure, ..anomaly(name, None, &[], brief(because)) }
}

/// How a text refers to an operation.
type Naming = fn(Op<'_>) -> String;

fn txn_name(op: Op<'_>) -> String {
    TxnName::from(op).to_string()
}

/// Why a transaction precedes another one, if no data is the reason.
fn in_time(kind: EdgeKinds, a: Op<'_>, b: Op<'_>, name: Naming) -> Option<String> {
    match kind {
        EdgeKinds::PROCESS => {
            Some(format!("{} executed {} before {}", a.process(), name(a), name(b)))
        }
        EdgeKinds::REALTIME => {
            Some(format!("{} completed before {} was invoked", name(a), name(b)))
        }
        _ => None,
    }
}

/// A cycle of dependencies between single operations. `show` returns the operation and a summary of
/// each node, and `why` explains the dependencies that follow from data.
pub fn steps<'h, N: Copy>(
    name: &'static str,
    steps: &[(N, EdgeKinds)],
    show: &dyn Fn(N) -> (Op<'h>, String),
    why: &dyn Fn(N, N, EdgeKinds) -> String,
) -> Anomaly {
    cycle(name, steps, show, why, |op| op.id().to_string())
}

/// A cycle of dependencies between transactions. The arguments are those of [`steps`].
pub(crate) fn txn_steps<'h>(
    name: &'static str,
    steps: &[(TxnId, EdgeKinds)],
    show: &dyn Fn(TxnId) -> (Op<'h>, String),
    why: &dyn Fn(TxnId, TxnId, EdgeKinds) -> String,
) -> Anomaly {
    let mut anomaly = cycle(name, steps, show, why, txn_name);
    if let Some(Figure::Graph(graph)) = &anomaly.figure {
        let ops: Vec<_> = steps.iter().map(|(txn, _)| show(*txn).0).collect();
        anomaly.evidence.extend(mark_of_cycle(&ops, &graph.edges));
    }
    anomaly
}

/// Marks the transaction that closes a cycle: the last one that misses a write, or else the last of all.
/// Later readers only reveal the order of the writes.
fn mark_of_cycle(txns: &[Op<'_>], edges: &[Edge]) -> Option<danso_vocab::Evidence> {
    let misses = |edge: &Edge| edge.kind == EdgeKinds::RW.label();
    let first = |edge: &Edge| txns[edge.from as usize];
    let is_in_time = |edge: &&Edge| {
        [EdgeKinds::PROCESS, EdgeKinds::REALTIME].iter().any(|kind| edge.kind == kind.label())
    };
    let of_data = edges.iter().filter(|edge| !is_in_time(edge));
    let edge =
        of_data.max_by_key(|edge| (misses(edge), first(edge).is_ok(), first(edge).res_rank()))?;
    let next = txn_name(txns[edge.to as usize]);
    let label = if misses(edge) {
        format!("misses a write of {next}")
    } else if edge.kind == EdgeKinds::WR.label() {
        format!("{next} sees its write")
    } else {
        format!("writes before {next}")
    };
    Some(marks::wrong(first(edge), label))
}

fn cycle<'h, N: Copy>(
    name: &'static str,
    steps: &[(N, EdgeKinds)],
    show: &dyn Fn(N) -> (Op<'h>, String),
    why: &dyn Fn(N, N, EdgeKinds) -> String,
    naming: Naming,
) -> Anomaly {
    let count = steps.len();
    let edges = steps.iter().enumerate().map(|(at, (from, kind))| {
        let (to, _) = steps[(at + 1) % count];
        let (a, b) = (show(*from).0, show(to).0);
        let text = in_time(*kind, a, b, naming).unwrap_or_else(|| why(*from, to, *kind));
        edge(at as u32, ((at + 1) % count) as u32, kind.label(), text, true)
    });
    let edges: Vec<Edge> = edges.collect();
    let ops: Vec<Op<'_>> = steps.iter().map(|(txn, _)| show(*txn).0).collect();
    let ids: Vec<String> = ops.iter().copied().map(naming).collect();
    let reasons = edges.iter().map(|edge| edge.words.as_str()).collect::<Vec<_>>().join("; ");
    let because = match ids.as_slice() {
        [a, b] => format!("{a} and {b} must each precede the other: {reasons}"),
        _ => format!(
            "{} → {} must precede each other in a cycle: {reasons}",
            ids.join(" → "),
            ids[0]
        ),
    };
    let mut anomaly = anomaly(name, None, &ops, brief(because));
    anomaly.evidence = Vec::from_iter(edges.iter().map(|edge| {
        let (a, b) = (&ids[edge.from as usize], &ids[edge.to as usize]);
        danso_vocab::Evidence::Reasoning(format!("{a} → {b} ({}): {}", edge.kind, edge.words))
    }));
    let vertices = steps.iter().map(|(txn, _)| {
        let (op, text) = show(*txn);
        vertex(op, text)
    });
    anomaly.figure = Some(Figure::Graph(Graph { vertices: vertices.collect(), edges }));
    anomaly
}

/// The label of a transaction in a figure, with those of its reads and writes that form these
/// cycles: `T5: append 1 to key x, read key y as [2 3]`.
fn summary(evidence: &dyn Evidence, txn: TxnId, cycles: &[Vec<CycleStep>]) -> String {
    const MAX_ACCESSES: usize = 4;
    let mut accesses = evidence.accesses(txn);
    let mut needed = vec![false; accesses.len()];
    for (step, to) in cycles.iter().flat_map(|cycle| with_next(cycle)) {
        let (first_writes, second_writes) = match step.kind {
            EdgeKinds::WW => (true, true),
            EdgeKinds::WR => (true, false),
            EdgeKinds::PROCESS | EdgeKinds::REALTIME => continue,
            _ => (false, true),
        };
        let (writes, other, other_writes) = if step.from == txn {
            (first_writes, to, second_writes)
        } else if to == txn {
            (second_writes, step.from, first_writes)
        } else {
            continue;
        };
        let mut others = evidence.accesses(other);
        others.retain(|other| other.is_write == other_writes && other.may_use(step.key));
        for (own, is_needed) in accesses.iter().zip(&mut needed) {
            *is_needed |= own.is_write == writes
                && own.may_use(step.key)
                && others.iter().any(|other| own.may_use(other.key));
        }
    }
    // A transaction that only times put on the cycle keeps everything.
    if needed.contains(&true) {
        let mut needed = needed.into_iter();
        accesses.retain(|_| needed.next() == Some(true));
    }
    let more = if accesses.len() > MAX_ACCESSES { ", …" } else { "" };
    let shown: Vec<_> = accesses.into_iter().take(MAX_ACCESSES).map(|access| access.text).collect();
    brief(format_args!("{}: {}{more}", evidence.name(txn), shown.join(", ")))
}

/// The reads and writes of a transaction of lists or registers.
pub(crate) fn accesses(txns: &Txns<'_>, txn: TxnId) -> Vec<Access> {
    let access = |mop: &Mop| {
        let name = txns.key(mop.key());
        let text = match *mop {
            Mop::Append { value, .. } => format!("append {} to key {name}", txns.value(value)),
            Mop::Write { value, .. } => format!("set key {name} to {}", txns.value(value)),
            Mop::Read { key, value } => format!("read key {name} as {}", txns.value_of(key, value)),
            Mop::ReadList { key, list } => {
                format!("read key {name} as {}", format_list(txns, txns.elements(key, list)))
            }
            Mop::Unread { .. } => format!("read key {name}"),
        };
        Access { key: Some(mop.key()), is_write: mop.written().is_some(), text }
    };
    txns.mops(txn).iter().map(access).collect()
}

/// A list as text, without its beginning if it is long.
pub(crate) fn format_list(txns: &Txns<'_>, list: &[ValueId]) -> String {
    const MAX_ELEMENTS: usize = 8;
    let last = &list[list.len().saturating_sub(MAX_ELEMENTS)..];
    let text: Vec<String> = last.iter().map(|value| txns.value(*value).to_string()).collect();
    let more = if list.len() > MAX_ELEMENTS { "… " } else { "" };
    format!("[{more}{}]", text.join(" "))
}

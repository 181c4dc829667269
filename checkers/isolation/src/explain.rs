//! Anomalies as text and figures.

use danso_checkers_common::brief::{brief, joined};
use danso_checkers_common::figure::{edge, vertex};
use danso_checkers_common::ledger;
use danso_vocab::figure::{Edge, Graph};
use danso_vocab::{Anomaly, Figure, Op, Stop, Value};
use rustc_hash::FxHashSet;

use super::cases::{Cases, Evidence, Reason, Step, assumed, with_next};
use super::graph::Kinds;
use super::txns::{Mop, Txns};

/// An anomaly of a few transactions.
pub fn anomaly(
    name: &'static str,
    key: Option<&Value>,
    ops: &[Op<'_>],
    because: String,
) -> Anomaly {
    // The operations themselves are shown with every anomaly.
    Anomaly { name: name.into(), ..ledger::anomaly(key.cloned(), ops.iter().copied(), because) }
}

/// Adds transactions to those that an anomaly names.
pub(crate) fn name_also<'h>(anomaly: &mut Anomaly, ops: impl IntoIterator<Item = Op<'h>>) {
    let mut named: FxHashSet<_> = anomaly.ops.iter().copied().collect();
    anomaly.ops.extend(ops.into_iter().map(Op::id).filter(|id| named.insert(*id)));
}

/// What every order of versions does, for most anomalies.
pub(crate) const CYCLE: &str = "causes a cycle";

/// The most cases that are spelled out.
const CASES: usize = 24;

/// Cycles of which every order of versions has one. `fails` says what that order does. The anomaly names
/// all transactions that are needed to see it.
pub(crate) fn cases(
    name: &'static str,
    cases: &Cases,
    fails: &str,
    evidence: &dyn Evidence,
    stop: &Stop,
) -> Anomaly {
    let Cases(cycles) = cases.reduced(evidence, stop);
    let reason = |(step, to): (Step, u32)| {
        let by_time = in_time(step.kind, evidence.op(step.from), evidence.op(to));
        by_time.map_or_else(|| evidence.why(step, to), Reason::from)
    };
    let reasons: Vec<Vec<Reason>> =
        cycles.iter().map(|cycle| with_next(cycle).map(reason).collect()).collect();
    let mut anomaly = match cycles.as_slice() {
        [cycle] if assumed(cycle, evidence).is_empty() => {
            let path: Vec<_> = cycle.iter().map(|step| (step.from, step.kind)).collect();
            let why = |from, to, kind| {
                let is_it =
                    |(step, next): &(Step, u32)| (step.from, *next, step.kind) == (from, to, kind);
                let found = with_next(cycle).zip(&reasons[0]).find(|(step, _)| is_it(step));
                found.map(|(_, reason)| reason.words.clone()).unwrap_or_default()
            };
            steps(name, &path, &|txn| (evidence.op(txn), evidence.summary(txn)), &why)
        }
        _ => alternatives(name, &cycles, &reasons, fails, evidence),
    };
    let on_cycles = cycles.iter().flatten().map(|step| step.from);
    let witnesses = reasons.iter().flatten().flat_map(|reason| &reason.witnesses).copied();
    name_also(&mut anomaly, on_cycles.chain(witnesses).map(|txn| evidence.op(txn)));
    anomaly
}

/// Several cycles, each with the order of versions in which it exists.
fn alternatives(
    name: &'static str,
    cycles: &[Vec<Step>],
    reasons: &[Vec<Reason>],
    fails: &str,
    evidence: &dyn Evidence,
) -> Anomaly {
    let id = |txn: u32| evidence.op(txn).id();
    let (mut summaries, mut lines) = (Vec::new(), Vec::new());
    let (mut txns, mut edges) = (Vec::new(), Vec::new());
    let mut place = |txn: u32| {
        let known = txns.iter().position(|other| *other == txn);
        txns.extend(known.is_none().then_some(txn));
        known.unwrap_or(txns.len() - 1) as u32
    };
    for (number, (cycle, reasons)) in (1..).zip(cycles.iter().zip(reasons)).take(CASES) {
        let orders = assumed(cycle, evidence).into_iter().map(|(key, earlier, later)| {
            format!("{} wrote key {} before {}", id(earlier), evidence.key(key), id(later))
        });
        let condition = joined(orders, "and");
        let ids = cycle.iter().chain(cycle.first()).map(|step| id(step.from).to_string());
        summaries.push(format!("if {condition}, then {}", ids.collect::<Vec<_>>().join(" → ")));
        lines.push(format!("case {number}: if {condition}"));
        for ((step, to), Reason { words, .. }) in with_next(cycle).zip(reasons) {
            let kind = step.kind.word();
            lines.push(format!("  {} → {} ({kind}): {words}", id(step.from), id(to)));
            let words = format!("case {number}, if {condition}: {words}");
            edges.push(edge(place(step.from), place(to), kind, brief(words), true));
        }
    }
    if cycles.len() > CASES {
        lines.push(format!("and {} more cases", cycles.len() - CASES));
    }
    let summaries = summaries.join("; ");
    let because =
        format!("no read shows the order of some writes, but every order {fails}: {summaries}");
    let vertices = txns.iter().map(|txn| vertex(evidence.op(*txn), evidence.summary(*txn)));
    let figure = Some(Figure::Graph(Graph { vertices: vertices.collect(), edges }));
    Anomaly { explain: lines, figure, ..anomaly(name, None, &[], brief(because)) }
}

/// Why a transaction precedes another one, if no data is the reason.
fn in_time(kind: Kinds, a: Op<'_>, b: Op<'_>) -> Option<String> {
    match kind {
        Kinds::PROCESS => Some(format!("{} executed {} before {}", a.process(), a.id(), b.id())),
        Kinds::REALTIME => Some(format!("{} completed before {} was invoked", a.id(), b.id())),
        _ => None,
    }
}

/// A cycle of dependencies. `show` returns the operation and a summary of each transaction, and `why`
/// explains the dependencies that follow from data.
pub fn steps<'h>(
    name: &'static str,
    steps: &[(u32, Kinds)],
    show: &dyn Fn(u32) -> (Op<'h>, String),
    why: &dyn Fn(u32, u32, Kinds) -> String,
) -> Anomaly {
    let count = steps.len();
    let edges = steps.iter().enumerate().map(|(at, (from, kind))| {
        let (to, _) = steps[(at + 1) % count];
        let (a, b) = (show(*from).0, show(to).0);
        let words = in_time(*kind, a, b).unwrap_or_else(|| why(*from, to, *kind));
        edge(at as u32, ((at + 1) % count) as u32, kind.word(), words, true)
    });
    let edges: Vec<Edge> = edges.collect();
    let ops: Vec<Op<'_>> = steps.iter().map(|(txn, _)| show(*txn).0).collect();
    let ids: Vec<String> = ops.iter().map(|op| op.id().to_string()).collect();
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
    anomaly.explain.extend(edges.iter().map(|edge| {
        let (a, b) = (&ids[edge.from as usize], &ids[edge.to as usize]);
        format!("{a} → {b} ({}): {}", edge.kind, edge.words)
    }));
    let vertices = steps.iter().map(|(txn, _)| {
        let (op, words) = show(*txn);
        vertex(op, words)
    });
    anomaly.figure = Some(Figure::Graph(Graph { vertices: vertices.collect(), edges }));
    anomaly
}

/// A transaction in a few words: `append x 1, r y [2 3]`.
pub(crate) fn summary(txns: &Txns<'_>, txn: u32) -> String {
    const SHOWN: usize = 4;
    let mops = txns.mops(txn);
    let words = mops.iter().take(SHOWN).map(|mop| {
        let key = txns.key(mop.key());
        match *mop {
            Mop::Append { value, .. } => format!("append {key} {}", txns.value(value)),
            Mop::Write { value, .. } => format!("w {key} {}", txns.value(value)),
            Mop::Read { key: of, value } => format!("r {key} {}", txns.value_of(of, value)),
            Mop::ReadList { key: of, list } => {
                format!("r {key} {}", few(txns, txns.elements(of, list)))
            }
            Mop::Unread { .. } => format!("r {key}"),
        }
    });
    let more = if mops.len() > SHOWN { ", …" } else { "" };
    brief(words.collect::<Vec<_>>().join(", ") + more)
}

/// A list as text, without its beginning if it is long.
pub(crate) fn few(txns: &Txns<'_>, list: &[u32]) -> String {
    const SHOWN: usize = 8;
    let last = &list[list.len().saturating_sub(SHOWN)..];
    let words: Vec<String> = last.iter().map(|value| txns.value(*value).to_string()).collect();
    let more = if list.len() > SHOWN { "… " } else { "" };
    format!("[{more}{}]", words.join(" "))
}

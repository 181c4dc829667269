//! Anomalies as text and figures.

use danso_checkers_common::brief::brief;
use danso_checkers_common::figure::{edge, vertex};
use danso_checkers_common::ledger;
use danso_vocab::figure::{Edge, Graph};
use danso_vocab::{Anomaly, Figure, Op, Value};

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

/// A cycle of dependencies. `why` explains those that follow from data.
pub(crate) fn cycle(
    txns: &Txns<'_>,
    name: &'static str,
    cycle: &[(u32, Kinds)],
    why: &dyn Fn(u32, u32, Kinds) -> String,
) -> Anomaly {
    steps(name, cycle, &|txn| (txns.op(txn), summary(txns, txn)), why)
}

/// The same for any transactions; `show` returns the operation and a summary of each.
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
        let words = match *kind {
            Kinds::PROCESS => format!("{} executed {} before {}", a.process(), a.id(), b.id()),
            Kinds::REALTIME => format!("{} completed before {} was invoked", a.id(), b.id()),
            kind => why(*from, to, kind),
        };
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
            Mop::Read { value, .. } => format!("r {key} {}", txns.value(value)),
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

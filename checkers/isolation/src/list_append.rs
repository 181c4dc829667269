//! [`ListAppend`]: which isolation levels allow transactions on lists.

use danso_checkers_common::known::{Fit, Known};
use danso_checkers_common::spec::Spec;
use danso_vocab::{Checker, History, Limits, Op, Stop};

use super::checker::{Isolation, Model, Transactional};
use super::classes::{Bound, Class, classify};
use super::decide::Case;
use super::initial::Initial;
use super::levels::{self, Standing};
use super::lists::{Lists, reads};
use super::open::{Judged, Undecided, every};
use super::reach::Stopped;
use super::registers::Assumptions;
use super::report::{LATE, Report};
use super::txns::{Objects, Txns, is_txn};
use super::{views, weak};

/// Decides which isolation levels allow a history of transactions that append to lists and read
/// them: `txn [[append key element] [r key nil] …]`. No element that is read was appended to its
/// key twice.
///
/// Time and memory are linear in the number of micro-operations and of elements read.
pub type ListAppend = Isolation<ListObjects>;

/// Lists to which elements are appended.
#[derive(Clone, Debug, Default)]
pub struct ListObjects;

const NAME: &str = "list-append";

/// The checker `list-append`.
pub const LIST_APPEND: Spec<dyn Checker> = Spec {
    name: NAME,
    about: "txn [[append k v] [r k nil] …]: transactions on lists satisfy their isolation level",
    params: levels::PARAMS,
    make: |params| ListAppend::make(params, Assumptions::default(), Initial::default()),
};

impl Transactional for ListObjects {
    const MODEL: Model = Model {
        name: NAME,
        decides: "transactions on lists are isolated from each other, as the required level demands",
        anomalies: &levels::LIST_ANOMALIES,
        bytes: 500,
        known: Known {
            names: &["txn"],
            certain: &["missed-own-write", "internal", "future-read", "duplicate-element"],
            before: &["G1a", "G1b", "invented-value", "incompatible-order"],
        },
        fit,
        examine,
        proofs: Some(Objects::Lists),
    };
}

/// How an operation fits. A transaction of another form ends the check with its own reason.
pub(super) fn fit(op: Op<'_>) -> Fit {
    if op.f() == "txn" || is_txn(op) { Fit::Known } else { Fit::other(op) }
}

fn examine(
    history: &History,
    _: Assumptions,
    _: &Initial,
    limits: &Limits,
    report: &mut Report<'_>,
) -> Result<Standing, String> {
    let txns = Txns::new(history, Objects::Lists)?;
    let lists = Lists::new(&txns)?;
    if limits.stop.is_tripped() {
        return Err(LATE.to_owned());
    }
    reads::judge(&lists, report)?;
    let mut edges = lists.dependencies().known();
    report.stat("transactions", lists.all_committed().count());
    report.stat("dependencies", edges.len());
    let is_tested = edges.len() > 0;
    edges.add_processes(txns.processes(lists.all_committed()));
    let graph = edges.finish();
    let cycles = classify(&graph, &limits.stop).map_err(|Stopped| LATE.to_owned())?;
    let mut judged = Judged { cycles, evidence: Vec::new(), undecided: Vec::new(), graph };
    let mut views = Vec::new();
    if lists.is_open() && !judged.cycles.is_empty() {
        views = views::required(report.requirement(), &|| lists.flow(), &limits.stop);
        judge_snapshots(&lists, &mut judged, limits);
    }
    let case = Case {
        judged,
        is_tested,
        evidence: &lists,
        lost_update: &|order| Ok(lists.lost_update(order)),
        flow: &|| lists.flow(),
        views,
    };
    case.decide(report, limits)
}

/// Adds the cycles that every order of the appends causes whose order no read shows. If the known
/// dependencies have no cycle of a class, the transactions have an order, which also orders the other
/// appends. Only snapshots need more than that.
pub(super) fn judge_snapshots(lists: &Lists<'_, '_>, judged: &mut Judged, limits: &Limits) {
    let is_open = |bound: &Bound| {
        matches!(bound.class, Class::GSingle | Class::GNonadjacent)
            && !judged.cycles.iter().any(|cycle| bound.covers(cycle.bound))
    };
    let open: Vec<Bound> = every().filter(is_open).collect();
    if open.is_empty() {
        return;
    }
    match lists.open().judge(&open, limits) {
        Ok(more) => {
            let new = more.cycles.into_iter().filter(|cycle| open.contains(&cycle.bound));
            judged.cycles.extend(new);
            judged.cycles.sort_by_key(|cycle| cycle.bound);
            judged.evidence = more.evidence;
            judged.evidence.retain(|(bound, _)| open.contains(bound));
            judged.undecided = more.undecided;
        }
        Err(Stopped) => {
            judged.undecided = open.into_iter().map(|b| (b, Undecided::Stopped)).collect();
        }
    }
}

/// Decides for each of `read-committed`, `read-atomic` and `causal` whether it allows transactions on
/// lists. Benchmarks compare this with tools that decide one level at a time.
///
/// # Errors
/// If the history is of another kind.
#[doc(hidden)]
pub fn weak_levels(history: &History) -> Result<impl Fn(&str) -> Option<bool>, String> {
    let txns = Txns::new(history, Objects::Lists)?;
    let flow = Lists::new(&txns)?.flow();
    Ok(move |level: &str| {
        let level = match level {
            "read-committed" => weak::Level::ReadCommitted,
            "read-atomic" => weak::Level::ReadAtomic,
            "causal" => weak::Level::Causal,
            _ => return None,
        };
        let breach = weak::breach(&flow, level, true, &Stop::default()).ok()?;
        Some(breach.is_none())
    })
}

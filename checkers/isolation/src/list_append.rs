//! [`ListAppend`]: which isolation levels allow transactions on lists.

use danso_checkers_common::known::{Fit, KnownOps};
use danso_checkers_common::limits::{CheckError, check_time};
use danso_checkers_common::spec::Spec;
use danso_vocab::{Checker, History, Limits, Op, Stop};

use crate::assumptions::Assumptions;
use crate::checker::{Isolation, ObjectModel, Transactional};
use crate::classes::{CycleBound, CycleClass, classify};
use crate::decide::LevelDecider;
use crate::initial::InitialValues;
use crate::levels::{self, LevelStatuses};
use crate::lists::{AppendOrder, reads};
use crate::partial::{Classification, search_order};
use crate::report::AnomalyCollector;
use crate::txns::{Ambiguity, ObjectType, Txns, is_txn};
use crate::{repeats, views, weak};

/// Decides which isolation levels allow a history of transactions that append to lists and read
/// them: `txn [[append key element] [r key nil] …]`.
///
/// Time and memory are linear in the number of micro-operations and of elements read, unless an
/// element is appended to its key twice.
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
    make: |params| ListAppend::make(params, Assumptions::default(), InitialValues::default()),
};

impl Transactional for ListObjects {
    const MODEL: ObjectModel = ObjectModel {
        name: NAME,
        decides: "transactions on lists are isolated from each other, as the required level demands",
        anomalies: &levels::LIST_ANOMALIES,
        bytes: 500,
        known: KnownOps {
            names: &["txn"],
            certain: &["missed-own-write", "internal", "future-read", "duplicate-element"],
            before: &["G1a", "G1b", "invented-value", "incompatible-order"],
        },
        fit,
        analyze,
        proofs: Some((ObjectType::Lists, |txns, _, _, limits, report| {
            analyze_distinct(txns, limits, report)
        })),
    };
}

/// How an operation fits. A transaction of another form ends the check with its own reason.
pub(super) fn fit(op: Op<'_>) -> Fit {
    if op.f() == "txn" || is_txn(op) { Fit::Known } else { Fit::other(op) }
}

fn analyze(
    history: &History,
    _: Assumptions,
    _: &InitialValues,
    limits: &Limits,
    report: &mut AnomalyCollector<'_>,
) -> Result<LevelStatuses, CheckError> {
    let txns = Txns::new(history, ObjectType::Lists)?;
    repeats::analyze(&txns, &|txns, report| analyze_distinct(txns, limits, report), limits, report)
}

/// Checks transactions in which each element has at most one writer.
fn analyze_distinct(
    txns: &Txns<'_>,
    limits: &Limits,
    report: &mut AnomalyCollector<'_>,
) -> Result<LevelStatuses, CheckError> {
    let lists = AppendOrder::new(txns);
    check_time(&limits.stop)?;
    reads::check(&lists, report)?;
    let mut edges = lists.dependencies().certain_edges();
    report.stat("transactions", lists.all_committed().count());
    report.stat("dependencies", edges.edge_count());
    let is_tested = edges.edge_count() > 0;
    edges.add_processes(txns.processes(lists.all_committed()));
    let graph = edges.finish();
    let cycles = classify(&graph, &limits.stop)?;
    let mut classification =
        Classification { cycles, evidence: Vec::new(), undecided: Vec::new(), graph };
    let mut views = Vec::new();
    let is_enough = classification.cycles.iter().any(|cycle| report.ends_with(cycle.bound.name()));
    if lists.is_open() && !classification.cycles.is_empty() && !is_enough {
        views = views::required(report.requirement(), &|| lists.reads_from(), &limits.stop);
        check_snapshots(&lists, &mut classification, limits);
    }
    let case = LevelDecider {
        classification,
        is_tested,
        evidence: &lists,
        lost_update: &|order| Ok(lists.lost_update(order)),
        reads_from: &|| lists.reads_from(),
        views,
    };
    case.decide(report, limits)
}

/// Adds the cycles that every order of the appends causes whose order no read shows. If the known
/// dependencies have no cycle of a class, the transactions have an order, which also orders the other
/// appends. Only snapshots need more than that.
pub(super) fn check_snapshots(
    lists: &AppendOrder<'_, '_>,
    classification: &mut Classification,
    limits: &Limits,
) {
    let is_open = |bound: &CycleBound| {
        matches!(bound.class, CycleClass::GSingle | CycleClass::GNonadjacent)
            && !classification.cycles.iter().any(|cycle| bound.covers(cycle.bound))
    };
    let open: Vec<CycleBound> = search_order().filter(is_open).collect();
    if open.is_empty() {
        return;
    }
    match lists.partial_graph().classify(&open, limits) {
        Ok(more) => {
            let new = more.cycles.into_iter().filter(|cycle| open.contains(&cycle.bound));
            classification.cycles.extend(new);
            classification.cycles.sort_by_key(|cycle| cycle.bound);
            classification.evidence = more.evidence;
            classification.evidence.retain(|(bound, _)| open.contains(bound));
            classification.undecided = more.undecided;
        }
        Err(why) => {
            classification.undecided = open.into_iter().map(|bound| (bound, why)).collect();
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
    let txns = Txns::new(history, ObjectType::Lists)?;
    if Ambiguity::new(&txns, true).is_some() {
        return Err("an element is appended twice".to_owned());
    }
    let reads_from = AppendOrder::new(&txns).reads_from();
    Ok(move |level: &str| {
        let level = match level {
            "read-committed" => weak::WeakLevel::ReadCommitted,
            "read-atomic" => weak::WeakLevel::ReadAtomic,
            "causal" => weak::WeakLevel::Causal,
            _ => return None,
        };
        let violation = weak::find_violation(&reads_from, level, true, &Stop::default()).ok()?;
        Some(violation.is_none())
    })
}

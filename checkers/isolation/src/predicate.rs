//! [`ClosedPredicate`]: which isolation levels allow transactions that search for rows by their value.
//!
//! | module | content |
//! | --- | --- |
//! | `rows` | the transactions |
//! | `reads` | which versions of rows they can have read |
//! | `interpretations` | the cycles of dependencies, for every way to explain the reads |
//! | `views` | the same for the levels that classes of cycles do not decide |
//! | `evidence` | reads and dependencies in words |
//!
//! In this model `cursor-stability` has no check of its own. `repeatable-read` does not imply
//! `monotonic-atomic-view`, because it lets a search miss a new row.

mod evidence;
mod interpretations;
mod reads;
mod rows;
#[cfg(test)]
mod tests;
mod views;

use danso_checkers_common::known::{Fit, KnownOps};
use danso_checkers_common::limits::CheckError;
use danso_checkers_common::marks;
use danso_checkers_common::spec::Spec;
use danso_vocab::{Checker, History, Limits, Op, ParamSpec};

use crate::assumptions::Assumptions;
use crate::checker::{Isolation, ObjectModel, Transactional};
use crate::explain::anomaly;
use crate::initial::{self, InitialValues};
use crate::levels::{self, LevelStatuses};
use crate::report::AnomalyCollector;
use interpretations::{Interpretations, TOO_MANY_INTERPRETATIONS};
use reads::RowReads;
use rows::{RowTxns, is_txn};

/// Decides which isolation levels allow a history of transactions that write rows and search for rows
/// by their value: `txn [[insert key value] [rp [= value] nil] …]`. All keys occur in the history.
pub type ClosedPredicate = Isolation<RowObjects>;

/// Rows that are searched for by their value.
#[derive(Clone, Debug, Default)]
pub struct RowObjects;

const NAME: &str = "closed-predicate";

const PARAMS: &[ParamSpec] = &{
    let [consistency, models, anomalies] = levels::PARAMS else { panic!() };
    [*consistency, *models, *anomalies, initial::PARAM]
};

/// The checker `closed-predicate`.
pub const CLOSED_PREDICATE: Spec<dyn Checker> = Spec {
    name: NAME,
    about: "txn [[insert k v] [rp [= v] nil] …]: searches for rows satisfy their isolation level",
    params: PARAMS,
    make: |params| {
        ClosedPredicate::make(params, Assumptions::default(), InitialValues::from_params(params))
    },
};

impl Transactional for RowObjects {
    const MODEL: ObjectModel = ObjectModel {
        name: NAME,
        decides: "searches for rows are isolated from transactions that write some, as the required level demands",
        anomalies: &levels::ROW_ANOMALIES,
        // Without what searches miss.
        bytes: 2_000,
        known: KnownOps {
            names: &["txn"],
            certain: &["missed-own-write", "internal", "future-read"],
            before: &[],
        },
        fit: |op| if is_txn(op) { Fit::Known } else { Fit::other(op) },
        analyze,
        proofs: None,
    };
}

fn analyze(
    history: &History,
    _: Assumptions,
    initial: &InitialValues,
    limits: &Limits,
    report: &mut AnomalyCollector<'_>,
) -> Result<LevelStatuses, CheckError> {
    let rows = RowTxns::new(history, initial)?;
    let reads = RowReads::new(&rows, limits)?;
    report.stat("transactions", rows.txns.len());
    for local in &reads.local_anomalies {
        report.anomaly(local.name, || {
            let txns = [local.txn].into_iter().chain(local.writer);
            let ops: Vec<Op<'_>> = txns.map(|txn| rows.txns[txn].op).collect();
            let key = rows.key(local.key).into();
            let anomaly = anomaly(local.name, Some(&key), &ops, reads.because(local));
            marks::labelled(anomaly, format!("no committed version of row {key} fits"))
        });
    }
    if initial.is_nil() && rows.init.is_none() {
        report.add_hint("invented-value", || initial::hint(reads.unwritten()));
    }
    if reads.is_empty() && !report.is_violated() {
        return Err(CheckError::Input(
            "no transaction depends on another one, so nothing was tested".to_owned(),
        ));
    }
    let interpretations = Interpretations::new(&rows, &reads, limits)?;
    for (name, refutation) in interpretations.cycles() {
        report.anomaly(name, || refutation.explain(name, &reads, &limits.stop));
    }
    let mut statuses = LevelStatuses::with_searches(report.names());
    statuses.allow_by_cycles(|level| {
        (!interpretations.allows(level)).then_some(TOO_MANY_INTERPRETATIONS)
    });
    let decide = |view| views::decide(view, &reads, &interpretations, &limits.stop);
    super::views::decide_all(&mut statuses, report, decide);
    Ok(statuses)
}

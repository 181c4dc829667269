//! [`ClosedPredicate`]: which isolation levels allow transactions that search for rows by their value.
//!
//! | module | content |
//! | --- | --- |
//! | `rows` | the transactions |
//! | `reads` | which versions of rows they can have read |
//! | `explained` | the cycles of dependencies, for every way to explain the reads |

mod explained;
mod reads;
mod rows;
#[cfg(test)]
mod tests;

use danso_checkers_common::known::{Fit, Known};
use danso_checkers_common::spec::Spec;
use danso_vocab::{Checker, History, Limits, Op};

use super::checker::{Isolation, Model, Transactional};
use super::explain::{anomaly, steps};
use super::graph::Kinds;
use super::levels::{self, Standing};
use super::registers::Assumptions;
use super::report::{LATE, Report};
use explained::Explained;
use reads::Reads;
use rows::{Rows, is_txn};

/// Decides which isolation levels allow a history of transactions that write rows and search for rows
/// by their value: `txn [[insert key value] [rp [= value] nil] …]`. All keys occur in the history.
pub type ClosedPredicate = Isolation<RowObjects>;

/// Rows that are searched for by their value.
#[derive(Clone, Debug, Default)]
pub struct RowObjects;

const NAME: &str = "closed-predicate";

/// The checker `closed-predicate`.
pub const CLOSED_PREDICATE: Spec<dyn Checker> = Spec {
    name: NAME,
    about: "txn [[insert k v] [rp [= v] nil] …]: searches for rows satisfy their isolation level",
    params: levels::PARAMS,
    make: |params| ClosedPredicate::make(params, Assumptions::default()),
};

impl Transactional for RowObjects {
    const MODEL: Model = Model {
        name: NAME,
        decides: "searches for rows are isolated from transactions that write some, as the required level demands",
        anomalies: &levels::ROW_ANOMALIES,
        // Without what searches miss.
        bytes: 2_000,
        known: Known { names: &["txn"], certain: &["internal", "future-read"], before: &[] },
        fit: |op| if is_txn(op) { Fit::Known } else { Fit::other(op) },
        examine,
        proofs: None,
    };
}

fn examine(
    history: &History,
    _: Assumptions,
    limits: &Limits,
    report: &mut Report<'_>,
) -> Result<Standing, String> {
    let rows = Rows::new(history)?;
    let reads = Reads::new(&rows, limits)?;
    report.stat("transactions", rows.txns.len());
    for fault in &reads.faults {
        report.anomaly(fault.name, || {
            let txns = [fault.txn].into_iter().chain(fault.writer);
            let ops: Vec<Op<'_>> = txns.map(|txn| rows.txns[txn as usize].op).collect();
            anomaly(fault.name, Some(&rows.key(fault.key).into()), &ops, reads.because(fault))
        });
    }
    if reads.is_empty() && !report.is_violated() {
        return Err("no transaction depends on another one, so nothing was tested".to_owned());
    }
    let explained = Explained::new(&rows, &reads, limits).map_err(|_| LATE.to_owned())?;
    for (name, cycle, places) in explained.cycles() {
        report.anomaly(name, || {
            let show = |txn: u32| (rows.txns[txn as usize].op, rows.summary(txn));
            let why = |from, to, kind: Kinds| reads.why(places, from, to, kind.has(Kinds::WW));
            steps(name, cycle, &show, &why)
        });
    }
    let mut standing = Standing::new(report.names());
    standing.allow_by_cycles(|level| {
        let why = "too many versions of rows explain what the searches did not find";
        (!explained.allows(level)).then_some(why)
    });
    Ok(standing)
}

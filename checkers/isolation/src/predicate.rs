//! [`ClosedPredicate`]: which isolation levels allow transactions that search for rows by their value.
//!
//! | module | content |
//! | --- | --- |
//! | `rows` | the transactions |
//! | `reads` | which versions of rows they can have read |
//! | `explained` | the cycles of dependencies, for every way to explain the reads |
//! | `views` | the same for the levels that classes of cycles do not decide |
//! | `evidence` | reads and dependencies in words |

mod evidence;
mod explained;
mod reads;
mod rows;
#[cfg(test)]
mod tests;
mod views;

use danso_checkers_common::known::{Fit, Known};
use danso_checkers_common::spec::Spec;
use danso_vocab::{Checker, History, Limits, Op, ParamSpec};

use super::checker::{Isolation, Model, Transactional};
use super::explain::anomaly;
use super::initial::{self, Initial};
use super::levels::{self, Standing};
use super::registers::Assumptions;
use super::report::{LATE, Report};
use explained::{Explained, TOO_MANY};
use reads::Reads;
use rows::{Rows, is_txn};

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
        ClosedPredicate::make(params, Assumptions::default(), Initial::from_params(params))
    },
};

impl Transactional for RowObjects {
    const MODEL: Model = Model {
        name: NAME,
        decides: "searches for rows are isolated from transactions that write some, as the required level demands",
        anomalies: &levels::ROW_ANOMALIES,
        // Without what searches miss.
        bytes: 2_000,
        known: Known {
            names: &["txn"],
            certain: &["missed-own-write", "internal", "future-read"],
            before: &[],
        },
        fit: |op| if is_txn(op) { Fit::Known } else { Fit::other(op) },
        examine,
        proofs: None,
    };
}

fn examine(
    history: &History,
    _: Assumptions,
    initial: &Initial,
    limits: &Limits,
    report: &mut Report<'_>,
) -> Result<Standing, String> {
    let rows = Rows::new(history, initial)?;
    let reads = Reads::new(&rows, limits)?;
    report.stat("transactions", rows.txns.len());
    for fault in &reads.faults {
        report.anomaly(fault.name, || {
            let txns = [fault.txn].into_iter().chain(fault.writer);
            let ops: Vec<Op<'_>> = txns.map(|txn| rows.txns[txn as usize].op).collect();
            anomaly(fault.name, Some(&rows.key(fault.key).into()), &ops, reads.because(fault))
        });
    }
    if initial.is_nil() && !rows.has_initial {
        report.advise("invented-value", || initial::hint(reads.unwritten()));
    }
    if reads.is_empty() && !report.is_violated() {
        return Err("no transaction depends on another one, so nothing was tested".to_owned());
    }
    let explained = Explained::new(&rows, &reads, limits).map_err(|_| LATE.to_owned())?;
    for (name, refutation) in explained.cycles() {
        report.anomaly(name, || refutation.explain(name, &reads, &limits.stop));
    }
    let mut standing = Standing::with_searches(report.names());
    standing.allow_by_cycles(|level| (!explained.allows(level)).then_some(TOO_MANY));
    let decide = |view| views::decide(view, &reads, &explained, &limits.stop);
    super::views::judge(&mut standing, report, decide);
    Ok(standing)
}

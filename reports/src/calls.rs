//! The calls between services behind an anomaly, as a sequence diagram.
//!
//! [`named_operations`] leads from the output of a check to operations, [`diagram`] from those to
//! rows that are stored with the anomaly, and [`lines`] prints the rows.

mod index;
mod named;
mod rows;
mod select;
mod sheet;
mod svg;
mod terminal;
#[cfg(test)]
mod tests;
mod trial;

use danso_vocab::Anomaly;
use danso_vocab::codec::call_row::CallRow;
use danso_vocab::point::LoggedCall;
use danso_vocab::scenario::Scenario;

use crate::Record;

pub use named::named_operations;
pub(crate) use svg::figure;
pub use terminal::lines;

/// The rows that explain an anomaly, in the order of time; none if no call is connected to it.
///
/// If a fault at a call is the likely cause, only its rows have [`CallRow::fault`]; other faults
/// appear in remarks. An event with a receiver is a message that is held on its way.
pub fn diagram(record: &Record<'_>, log: &[LoggedCall], anomaly: &Anomaly) -> Vec<CallRow> {
    // The judge reports damaged notes.
    let scenarios = Scenario::from_history(record.history).unwrap_or_default();
    if let Some(scenario) = Scenario::of_anomaly(&scenarios, record.history, anomaly)
        && let Some((ops, own)) = scenario.concurrent(record.history).zip(scenario.trial.as_ref())
    {
        return trial::rows(record, log, ops, own.held.as_ref().map(|it| it.number));
    }
    let index = index::Index::new(record.history, log);
    rows::build(record, &index, &select::select(&index, anomaly))
}

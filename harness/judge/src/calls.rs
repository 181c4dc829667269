//! The calls between services behind an anomaly, as a sequence diagram.
//!
//! [`named_operations`] leads from the output of a check to operations, and [`diagram`] from those to
//! rows that are stored with the anomaly.

mod clients;
mod index;
mod named;
mod rows;
mod saga;
mod select;
mod trial;
mod waiting;

use danso_record::{Anomaly, Record};
use danso_vocab::evidence::CallRow;
use danso_vocab::point::LoggedCall;
use danso_vocab::scenario::Scenario;

pub use named::named_operations;
pub use waiting::waiting;

/// What a client has done that may explain an anomaly, if a fault has reached its connection.
pub fn mistake_of_client(
    record: &Record<'_>,
    log: &[LoggedCall],
    anomaly: &Anomaly,
) -> Option<String> {
    if !index::has_faults_at_clients(&record.timeline) {
        return None;
    }
    let index = index::Index::new(record, log);
    let mut mistakes = clients::mistakes(record, &index);
    let suspect = *select::select(&index, &mistakes, anomaly).ops.first()?;
    Some(mistakes.remove(&suspect)? + clients::caveat(&index, suspect))
}

/// The rows that explain an anomaly, in the order of time; none if no call is connected to it.
///
/// If a fault at a call is the likely cause, only its rows have [`CallRow::fault`]; other faults
/// appear in remarks. An event with a receiver is a message that is held on its way.
pub fn diagram(record: &Record<'_>, log: &[LoggedCall], anomaly: &Anomaly) -> Vec<CallRow> {
    // The judge reports damaged notes.
    let scenarios = Scenario::from_history(record.history).unwrap_or_default();
    if let Some(scenario) = anomaly.trial(&scenarios, record.history)
        && let Some((ops, own)) = scenario.concurrent(record.history).zip(scenario.trial.as_ref())
    {
        return trial::rows(record, log, ops, own.held.as_ref());
    }
    let index = index::Index::new(record, log);
    if let Some(of_saga) = saga::select(record, &index, anomaly) {
        return rows::build(record, &index, &of_saga);
    }
    let mistakes = clients::mistakes(record, &index);
    rows::build(record, &index, &select::select(&index, &mistakes, anomaly))
}

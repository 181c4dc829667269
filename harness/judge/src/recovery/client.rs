//! A client that did not recover from a fault at its connection, although the system serves a new one.

use danso_record::notes::{DamagedNote, Recorded, ReopenedClient};
use danso_record::{Anomaly, Evidence};
use danso_vocab::plan::Rules;
use danso_vocab::{Op, Time};

use super::{Accusation, Reservation, anomaly};
use crate::case::Case;
use crate::errors::quoted;

/// That of the first such client, preferably one whose error is an outage.
pub(super) fn accusation(case: Case<'_>, rules: Rules) -> Result<Option<Accusation>, DamagedNote> {
    let all = ReopenedClient::all(case.history)?;
    let Some((.., client)) = all.into_iter().min_by_key(|(.., client)| !client.is_outage) else {
        return Ok(None);
    };
    let failed = case.history.ops().find(|op| op.inv_time() == Time(client.failed_ns));
    let because = format!(
        "a client did not recover from a fault at its connection: its {} still failed at \
         expect.deadline = {:?} after healing{}, but a new client got an answer",
        failed.map_or("operation", Op::f),
        rules.deadline,
        quoted(failed.into_iter())
    );
    let legend = Evidence::Text(format!(
        "a new client in its place got an answer at {}",
        Time(client.answered_ns)
    ));
    let ops = Vec::from_iter(failed.map(Op::id));
    Ok(Some(Accusation {
        anomaly: Anomaly { ops, ..anomaly(because).with(legend) },
        reservation: (!client.is_outage).then_some(Reservation::MayBeRefusal),
    }))
}

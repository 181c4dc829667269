//! A client that did not recover from a fault at its connection, although the system serves a new one.

use danso_record::anomaly::NO_RECOVERY;
use danso_record::notes::{DamagedNote, Recorded, ReopenedClient};
use danso_record::{Anomaly, Evidence};
use danso_vocab::stored::Rules;
use danso_vocab::{Op, Time};

use super::Failure;
use super::errors::MAY_BE_REFUSAL;
use crate::case::Case;
use crate::errors::quoted;

/// That of the first such client, preferably one whose error is an outage.
pub(super) fn failure(case: Case<'_>, rules: Rules) -> Result<Option<Failure>, DamagedNote> {
    let all = ReopenedClient::all(case.history)?;
    let Some((.., client)) = all.into_iter().min_by_key(|(.., client)| !client.is_outage) else {
        return Ok(None);
    };
    let invoked_at = |ns| case.history.ops().find(|op| op.inv_time() == Time(ns));
    let failed = invoked_at(client.failed_ns);
    let because = format!(
        "a client did not recover from a fault at its connection: its {} still failed at \
         expect.deadline = {:?} after healing{}, but a new client got an answer",
        failed.map_or("operation", Op::f),
        rules.deadline,
        quoted(failed.into_iter())
    );
    let legend = Evidence::Text("a new client made the closing operations in its place".to_owned());
    let ops = failed.into_iter().chain(invoked_at(client.answered_ns)).map(Op::id).collect();
    Ok(Some(Failure {
        anomaly: Anomaly { ops, ..Anomaly::new(NO_RECOVERY, because, vec![legend]) },
        doubt: (!client.is_outage).then_some(MAY_BE_REFUSAL),
    }))
}

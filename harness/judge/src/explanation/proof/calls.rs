//! The steps of the calls between services.

use danso_record::evidence::CLIENTS;
use danso_record::explanation::{ExplanationStep, StepKind};
use danso_record::{Record, inert};
use danso_vocab::evidence::{CallRow, RowKind};

use super::{MAX_STEPS, Proof};

fn has_client(row: &CallRow) -> bool {
    row.from.starts_with("client") || row.to.starts_with("client")
}

/// Whether it is a message of a client, and not the invocation or the completion of its operation.
fn is_message_of_client(record: &Record<'_>, row: &CallRow) -> bool {
    let op = row.op.and_then(|id| record.history.op(id));
    [&row.from, &row.to].into_iter().any(|party| party == CLIENTS)
        && op.is_some_and(|op| op.inv_time() != row.time && op.res_time() != Some(row.time))
}

/// Whether a diagram has messages of clients.
pub(super) fn have_clients(record: &Record<'_>, rows: &[CallRow]) -> bool {
    rows.iter().any(|row| is_message_of_client(record, row))
}

impl Proof {
    /// Adds the calls between services. A client's single call is its operation, so those of a client are
    /// added only if one was lost or there were several.
    pub(super) fn add_calls(&mut self, record: &Record<'_>, rows: &[CallRow]) {
        let names = record.names();
        let messages = Vec::from_iter(rows.iter().filter(|row| is_message_of_client(record, row)));
        let is_one_of_several = |row: &CallRow| {
            is_message_of_client(record, row)
                && messages.iter().filter(|other| other.op == row.op).count() > 1
        };
        let calls = rows.iter().filter(|row| {
            row.kind != RowKind::Event && (!has_client(row) || is_one_of_several(row))
        });
        // Replicas call each other all the time, so a guess says little about their calls.
        let is_telling = |row: &&CallRow| {
            row.fault.is_some()
                || row.op.is_some() && !row.is_guess
                || row.from.split('/').next() != row.to.split('/').next()
        };
        for row in calls.filter(is_telling).take(MAX_STEPS) {
            let verb = if row.kind == RowKind::Request { "calls" } else { "answers" };
            let mut text = format!("{verb} {}: {}", row.to, inert::brief(&row.text, 80));
            let remark = if row.remark.is_empty() && row.is_lost { "lost" } else { &row.remark };
            if !remark.is_empty() {
                text += &format!(" ({remark})");
            }
            let step = ExplanationStep {
                kind: StepKind::Call,
                time_ns: Some(row.time.0),
                node: Some(names.of_party(&row.from)),
                text: inert::brief(text, 240),
                op: row.op.filter(|_| !row.is_guess).map(|op| op.0),
                fault: row.fault.map(|id| id.0),
                ..ExplanationStep::default()
            };
            let at = self.steps.iter().position(|other| other.time_ns > step.time_ns);
            self.steps.insert(at.unwrap_or(self.steps.len()), step);
        }
    }
}

//! The steps of the calls between services.

use danso_record::explanation::{ExplanationStep, StepKind};
use danso_record::{NodeNames, inert};
use danso_vocab::codec::call_row::{CallRow, RowKind};

use super::{MAX_STEPS, Proof};

impl Proof {
    /// Adds the calls between services, apart from those of clients, which are the operations.
    pub(super) fn add_calls(&mut self, names: &NodeNames, rows: &[CallRow]) {
        let is_client = |party: &str| party.starts_with("client");
        let calls = rows.iter().filter(|row| {
            row.kind != RowKind::Event && !is_client(&row.from) && !is_client(&row.to)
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

//! [`Proof`]: the events that show an anomaly, before faults and logs are added.

mod calls;
mod end;
mod failure;
mod observations;
mod saga;

use std::collections::BTreeSet;

use danso_record::anomaly::{CHECK_VIOLATED, OPEN_SAGA, is_final_outage};
use danso_record::evidence::MAX_SAGA_REMARKS;
use danso_record::explanation::ExplanationStep;
use danso_record::suspects::{self, Occurrence};
use danso_record::{Anomaly, Evidence, Record, inert};
use danso_vocab::{Op, Time};

pub use self::failure::fatal_line;

/// The most operations or rows, those of a check, and the most lines of a check.
const MAX_STEPS: usize = 40;
const MAX_EXAMPLES: usize = 3;
const MAX_OUTPUT: usize = 6;

#[derive(Default)]
pub(super) struct Proof {
    /// The beginning of the headline, if it says more than the name of the anomaly and its places.
    pub(super) title: Option<String>,
    pub(super) steps: Vec<ExplanationStep>,
    pub(super) notes: Vec<String>,
    pub(super) occurrence: Occurrence,
}

fn period(op: Op<'_>) -> (Time, Time) {
    (op.inv_time(), op.res_time().unwrap_or(op.inv_time()))
}

impl Proof {
    pub(super) fn new(record: &Record<'_>, anomaly: &Anomaly) -> Proof {
        let mut proof = Proof::default();
        if let Some(failure) = &anomaly.failure {
            proof.add_failure(record, anomaly, failure);
            proof.notes.extend(anomaly.advice().map(|line| inert::brief(line, 300)));
            return proof;
        }
        let is_check = anomaly.name == CHECK_VIOLATED;
        let calls = anomaly.call_rows();
        let mut ids = anomaly.ops.clone();
        if is_check {
            // Each operation that a check names is an example of its own.
            let drawn: BTreeSet<_> = calls.iter().filter_map(|row| row.op).collect();
            ids.retain(|id| drawn.is_empty() || drawn.contains(id));
            ids.truncate(MAX_EXAMPLES);
        }
        let ops: Vec<Op<'_>> =
            ids.iter().filter_map(|id| record.history.op(*id)).take(MAX_STEPS).collect();

        let rows = anomaly.saga_rows();
        if rows.is_empty() {
            proof.add_operations(record, anomaly, &ops);
            if is_check || is_final_outage(anomaly) || ops.is_empty() {
                proof.add_end(record, anomaly, &ops);
            }
        } else {
            proof.add_rows(record, &rows, &ops);
        }
        proof.occurrence.direct = suspects::at_call(anomaly).map(|at_call| at_call.fault);
        proof.add_calls(record, &calls);
        let omitted = ids.len().saturating_sub(MAX_STEPS);
        if omitted > 0 {
            proof.notes.push(format!("Further operations in results.json: {omitted}."));
        }
        let has_facts = !is_check || calls.is_empty();
        if has_facts {
            proof.add_facts(anomaly);
        }
        let advice = anomaly.advice().map(|line| inert::brief(line.trim(), 300));
        if calls::have_clients(record, &calls) || OPEN_SAGA.contains(&&*anomaly.name) {
            // It names the likely cause, and a terminal may have no room for the last notes.
            proof.notes.splice(..0, advice);
        } else if has_facts {
            proof.notes.extend(advice);
        }
        proof
    }

    /// Adds the evidence that the steps do not repeat: output, and facts that limit the verdict.
    fn add_facts(&mut self, anomaly: &Anomaly) {
        let facts = anomaly
            .evidence
            .iter()
            .filter(|line| matches!(line, Evidence::Output(..) | Evidence::Text(_)));
        let mut lines: Vec<_> = facts.map(Evidence::to_string).collect();
        if lines.len() > MAX_SAGA_REMARKS && !anomaly.saga_rows().is_empty() {
            lines.clear();
        }

        lines.truncate(MAX_OUTPUT);
        self.notes.extend(lines.iter().map(|line| inert::brief(line.trim(), 300)));
    }
}

//! The steps of the rows of a saga.

use danso_record::explanation::{ExplanationStep, StepKind};
use danso_record::suspects::{CRASHES, SAGA_MARGIN};
use danso_record::{Record, inert};
use danso_vocab::evidence::{RowResult, SagaRow};
use danso_vocab::{Op, Time};

use super::{MAX_STEPS, Proof, period};

impl Proof {
    /// Adds the rows of a saga, which these operations have read.
    pub(super) fn add_rows(&mut self, record: &Record<'_>, rows: &[SagaRow], ops: &[Op<'_>]) {
        let time = |row: &SagaRow| record.time_of(row);
        for (_, row) in
            rows.iter().enumerate().filter(|(at, row)| *at < MAX_STEPS || !row.problem.is_empty())
        {
            let is_plain = matches!(
                row.result,
                RowResult::Done | RowResult::Missing | RowResult::Requested | RowResult::Reported
            );
            let place = if record.plan.is_none() {
                row.place.rsplit('/').next().unwrap_or_default()
            } else {
                ""
            };
            let details = [if is_plain { "" } else { row.result.word() }, &row.amounts, place];
            let details =
                details.into_iter().filter(|it| !it.is_empty()).collect::<Vec<_>>().join(", ");
            let mut text = row.step.clone();
            if !details.is_empty() {
                text += &format!(" ({details})");
            }
            let wrong = !row.problem.is_empty();
            let doubt = if row.result == RowResult::Failed { "may have taken effect" } else { "" };
            let mut source = vec![row.place.as_str(), &row.time, doubt];
            source.retain(|part| !part.is_empty());
            let node = record.names().of_party(&row.service);
            if wrong
                && row.op.is_none()
                && !self.occurrence.places.contains(&node)
                && !node.is_empty()
            {
                self.occurrence.places.push(node.clone());
            }
            self.steps.push(ExplanationStep {
                kind: StepKind::Effect,
                time_ns: time(row).map(|time| time.0),
                node: Some(node),
                text: inert::brief(text, 240),
                op: row.op.map(|op| op.0),
                label: inert::brief(&row.problem, 160),
                wrong,
                source: inert::brief(source.join(", "), 300),
                ..ExplanationStep::default()
            });
        }
        // A row without a time stays before the rows that follow it; what never happened comes last.
        let has_missing = rows.iter().any(|row| row.result == RowResult::Missing);
        let mut next = u64::MAX;
        let ranked = self.steps.drain(..).rev().map(|step| {
            next = next.min(step.time_ns.unwrap_or(next));
            (step.time_ns.unwrap_or(if step.wrong && has_missing { u64::MAX } else { next }), step)
        });
        let mut ranked: Vec<_> = ranked.collect();
        ranked.reverse();
        ranked.sort_by_key(|(time, _)| *time);
        self.steps = ranked.into_iter().map(|(_, step)| step).collect();
        // The rows have times of another clock, which cannot be compared with those of the faults.
        if rows.iter().all(|row| !row.time.is_empty() && time(row).is_none()) {
            return;
        }
        let marked = || rows.iter().filter(|row| !row.problem.is_empty());
        // A row that is missing or has no time shows only when the effects are read.
        let end = match marked().map(time).collect::<Option<Vec<_>>>() {
            Some(times) if !times.is_empty() => times.into_iter().max(),
            _ => ops.iter().map(|op| period(*op).1).max(),
        };
        self.occurrence.wrong = end.map(|end| (end, end));
        self.occurrence.previous = rows.iter().filter_map(time).min().or(Some(Time::ZERO));
        // A client may ask for the outcome much later.
        let last =
            rows.iter().filter(|row| row.result != RowResult::Reported).filter_map(time).max();
        // A saga that has only stopped may have waited until a restart made a service forget it.
        let has_stopped = marked().all(|row| time(row).is_none());
        let restarts = record.windows.iter().filter(|fault| {
            has_stopped && Some(fault.stop) >= last && CRASHES.contains(&&*fault.kind)
        });
        let places = &self.occurrence.places;
        let restart = restarts.min_by_key(|fault| {
            !fault.nodes.iter().any(|node| places.contains(&fault.names.name(*node)))
        });
        let until =
            last.map(|last| (last + SAGA_MARGIN).max(restart.map_or(last, |fault| fault.start)));
        self.occurrence.focus = self.occurrence.previous.zip(until);
    }
}

//! Builds the anomalies: descriptions, explanations and pictures.

use danso_checkers_common::index::{OptionIdx, Row};
use danso_vocab::{Anomaly, Op, OpId, Value};

use super::super::case::{SagaState, steps};
use super::super::evidence::{EffectIdx, EffectKind, RecordIdx};
use super::super::figure::Highlight;
use super::super::picture::{JournalEvent, Picture};
use super::super::precedence::{Event, Precedence};
use super::super::tally::AnomalyTally;
use super::Judge;

impl<'h> Judge<'_, 'h> {
    pub(super) fn report(
        &self,
        tally: &mut AnomalyTally,
        name: &'static str,
        case: &SagaState,
        because: String,
    ) {
        self.report_highlighted(tally, name, case, because, &Highlight::None);
    }

    /// Reports an anomaly with the violation highlighted in its picture.
    pub(super) fn report_highlighted(
        &self,
        tally: &mut AnomalyTally,
        name: &'static str,
        case: &SagaState,
        because: String,
        highlight: &Highlight,
    ) {
        tally.add(name, || {
            let mut picture = self.picture(case, &self.precedence(case));
            if let Highlight::Again(again, after) = highlight {
                picture.again(again, *after);
            }
            Anomaly {
                name: name.into(),
                key: Some(Value::from(self.evidence.sagas[case.saga])),
                ops: self.reads(case),
                because,
                explain: self.explain(case, &picture),
                figure: picture.figure(highlight),
            }
        });
    }

    /// The order, and the reads that showed the effects and decisions.
    pub(super) fn reads(&self, case: &SagaState) -> Vec<OpId> {
        let order = self.evidence.orders[case.saga].row;
        let effects = self.effects.of(case.saga).iter();
        let effects = effects.map(|at| self.evidence.effects.row[*at]);
        let records = self.records.of(case.saga).iter();
        let records = records.map(|at| self.evidence.decisions.row[*at]);
        let mut rows: Vec<Row> = effects.chain(records).collect();
        rows.sort_unstable();
        rows.dedup();
        rows.retain(|row| order != *row);
        order.get().into_iter().chain(rows).map(|row| self.row(row).id()).collect()
    }

    pub(super) fn explain(&self, case: &SagaState, picture: &Picture) -> Vec<String> {
        let order = self.evidence.orders[case.saga];
        let order = match order.row.get() {
            None => format!("no client ordered {}", self.saga(case)),
            Some(row) => format!("ordered by {}", self.row(row)),
        };
        let mut lines = vec![order];
        lines.extend(picture.lines());
        lines
    }

    pub(super) fn picture(&self, case: &SagaState, precedence: &Precedence<'_>) -> Picture {
        let label = |event| self.words(event);
        let decider = &self.definition.decider;
        Picture::new(self.history, self.evidence, case.saga, precedence, &label, decider)
    }

    pub(super) fn precedence(&self, case: &SagaState) -> Precedence<'_> {
        let known = (self.windows, self.timestamps);
        Precedence::new(case, known, &self.needs, &self.journal, self.retriable)
    }

    pub(super) fn words(&self, event: Event) -> String {
        match event {
            Event::Apply(i) => self.name(i.into()).to_owned(),
            Event::Compensate(i) => self.definition.steps[usize::from(i)].undo.to_string(),
            Event::Null(i) => {
                format!("{} (nothing to compensate)", self.definition.steps[usize::from(i)].undo)
            }
            Event::Begin => "begin".to_owned(),
            Event::Commit => "decide commit".to_owned(),
            Event::Abort => "decide abort".to_owned(),
        }
    }

    /// A repetition of an event of a step, which is the effect `at`.
    pub(super) fn again(&self, event: Event, step: usize, at: EffectIdx) -> JournalEvent {
        JournalEvent {
            event,
            words: format!("{} again", self.words(event)),
            journal: self.definition.steps[step].service.to_string(),
            position: self.position(step, at),
            read: self.row(self.evidence.effects.row[at]).id(),
        }
    }

    /// The first compensation of a step, or the first one that found nothing to compensate.
    pub(super) fn compensation(&self, case: &SagaState, step: usize) -> Event {
        let first = |act: EffectKind| case.first[act as usize][step];
        if first(EffectKind::Compensate) < first(EffectKind::Null) {
            Event::Compensate(step as u8)
        } else {
            Event::Null(step as u8)
        }
    }

    pub(super) fn committed_by(&self, case: &SagaState) -> String {
        let is_answered = self.evidence.orders[case.saga].committed;
        let record =
            if is_answered { OptionIdx::NONE } else { case.end_committed.min(case.commit) };
        format!("committed{}", self.source_of_outcome(case, record))
    }

    pub(super) fn aborted_by(&self, case: &SagaState) -> String {
        format!("aborted{}", self.source_of_outcome(case, case.abort.min(case.end_aborted)))
    }

    /// In parentheses: this record of the decider, or else the client's order.
    fn source_of_outcome(&self, case: &SagaState, record: OptionIdx<RecordIdx>) -> String {
        match (record.get(), self.evidence.orders[case.saga].row.get()) {
            (Some(record), _) => {
                format!(" (record {} of {})", record.raw(), self.definition.decider)
            }
            (None, Some(order)) => format!(" (as {} returned)", self.row(order).id()),
            (None, None) => String::new(),
        }
    }

    pub(super) fn progress(&self, case: &SagaState) -> String {
        let list = |mask: u32| steps(mask).map(|i| self.name(i)).collect::<Vec<_>>().join(", ");
        let done = if case.applied() == 0 { "nothing".to_owned() } else { list(case.applied()) };
        match case.compensated() {
            0 => format!("{done} applied, nothing compensated"),
            compensated => format!("{done} applied, {} compensated", list(compensated)),
        }
    }

    pub(super) fn position(&self, step: usize, at: EffectIdx) -> u32 {
        self.evidence.journals[self.journal[step]].position(at)
    }

    pub(super) fn name(&self, step: usize) -> &str {
        &self.definition.steps[step].name
    }

    pub(super) fn saga(&self, case: &SagaState) -> &'h str {
        self.evidence.sagas[case.saga]
    }

    pub(super) fn row(&self, row: Row) -> Op<'h> {
        row.op(self.history)
    }
}

//! The verdict on each saga, from its masks and windows.

mod explain;
mod order;

use danso_checkers_common::rows::Rows;
use danso_vocab::{History, Op};

use super::case::{SagaState, steps};
use super::definition::{Definition, StepKind};
use super::evidence::{EffectIdx, EffectKind, Evidence, JournalIdx, RecordIdx, SagaIdx};
use super::figure::{Highlight, Missing};
use super::precedence::Event;
use super::tally::AnomalyTally;
use super::timestamps::Timestamps;
use super::windows::Windows;

/// Statistics collected while judging.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Statistics {
    pub(super) committed: u64,
    pub(super) aborted: u64,
    /// Sagas of which neither a commit nor an abort is known.
    pub(super) open: u64,
    pub(super) compensations: u64,
    pub(super) null_compensations: u64,
    /// Sagas that ended too late for missing effects to be judged.
    pub(super) unsettled: u64,
    /// Sagas in which the order of some steps is unknown, and that of some compensations.
    pub(super) unordered_steps: u64,
    pub(super) unordered_compensations: u64,
}

/// Judges sagas one by one.
pub(super) struct Judge<'a, 'h> {
    pub(super) history: &'h History,
    pub(super) definition: &'h Definition,
    pub(super) evidence: &'a Evidence<'h>,
    pub(super) effects: &'a Rows<EffectIdx, SagaIdx>,
    pub(super) records: &'a Rows<RecordIdx, SagaIdx>,
    pub(super) windows: &'a Windows,
    timestamps: &'a Timestamps,
    needs: Vec<u32>,
    /// The journal of each step.
    journal: Vec<JournalIdx>,
    pivots: u32,
    retriable: u32,
    all: u32,
    pub(super) stats: Statistics,
}

impl<'a, 'h> Judge<'a, 'h> {
    pub(super) fn new(
        history: &'h History,
        definition: &'h Definition,
        evidence: &'a Evidence<'h>,
        effects: &'a Rows<EffectIdx, SagaIdx>,
        records: &'a Rows<RecordIdx, SagaIdx>,
        windows: &'a Windows,
        timestamps: &'a Timestamps,
    ) -> Judge<'a, 'h> {
        let journal = |step: &super::definition::SagaStep| {
            evidence.journals.position(|j| j.service == step.service).unwrap_or_default()
        };
        Judge {
            history,
            definition,
            evidence,
            effects,
            records,
            windows,
            timestamps,
            needs: definition.predecessors(),
            journal: definition.steps.iter().map(journal).collect(),
            pivots: definition.of_kind(StepKind::Pivot),
            retriable: definition.of_kind(StepKind::Retriable),
            all: (1 << definition.steps.len()) - 1,
            stats: Statistics::default(),
        }
    }

    /// Judges one saga. O(e²) for its e effects of different kinds, usually a dozen.
    pub(super) fn judge(&mut self, saga: SagaIdx, tally: &mut AnomalyTally) {
        let case = SagaState::new(
            saga,
            &self.evidence.effects,
            self.effects.of(saga),
            &self.evidence.decisions,
            self.records.of(saga),
        );
        let order = self.evidence.orders[saga];
        let past_pivot = case.applied() & self.pivots != 0;
        let committed = case.commits() || order.committed;
        let aborted = case.aborts() || order.aborted;
        self.stats.compensations += u64::from(case.compensated().count_ones());
        self.stats.null_compensations +=
            u64::from(case.has[EffectKind::Null as usize].count_ones());
        self.stats.committed += u64::from(committed);
        self.stats.aborted += u64::from(aborted && !committed);
        self.stats.open += u64::from(!committed && !aborted);

        self.repeated(&case, tally);
        if committed && aborted {
            self.split_decision(&case, tally);
        }
        if (committed || past_pivot) && case.compensated() != 0 {
            for i in steps(case.compensated()) {
                let because = format!(
                    "{} was compensated in saga {}, which {}",
                    self.name(i),
                    self.saga(&case),
                    if committed {
                        self.committed_by(&case)
                    } else {
                        "had passed its pivot".to_owned()
                    }
                );
                self.report(tally, "compensated-after-commit", &case, because);
            }
        }
        for i in steps(case.compensated() & !case.applied()) {
            let because = format!(
                "{} was compensated in saga {}, but it had never been applied",
                self.name(i),
                self.saga(&case)
            );
            self.report(tally, "orphan-compensation", &case, because);
        }
        if past_pivot && case.aborts() {
            let because = format!(
                "saga {} was aborted after its pivot, {}",
                self.saga(&case),
                self.progress(&case)
            );
            self.report(tally, "split-decision", &case, because);
        }
        if committed {
            self.missing_steps(&case, tally);
        } else if aborted {
            self.missing_compensations(&case, tally);
            self.missing_predecessors(&case, tally);
        }
        self.incomplete(&case, tally);
        let [steps, compensations] = self.order(&case, tally);
        self.stats.unordered_steps += u64::from(steps);
        self.stats.unordered_compensations += u64::from(compensations);
    }

    /// Reports effects applied twice, or applied after they were compensated.
    fn repeated(&self, case: &SagaState, tally: &mut AnomalyTally) {
        let keys = |one: EffectIdx, two: EffectIdx| {
            let effects = &self.evidence.effects;
            match (effects.key[one], effects.key[two]) {
                (Some(a), Some(b)) if a == b => format!("both with the idempotency key {a}"),
                (Some(a), Some(b)) => format!("with the idempotency keys {a} and {b}"),
                _ => "without idempotency keys".to_owned(),
            }
        };
        type Make = fn(u8) -> Event;
        let kinds: [(EffectKind, &str, Make); 2] = [
            (EffectKind::Apply, "applied", Event::Apply),
            (EffectKind::Compensate, "compensated", Event::Compensate),
        ];
        for (act, word, event) in kinds {
            for (i, first) in case.firsts(act) {
                let Some(again) = case.again[act as usize][i].get() else { continue };
                let because = format!(
                    "{} was {word} twice in saga {}: positions {} and {} of the journal of {}, {}",
                    self.name(i),
                    self.saga(case),
                    self.position(i, first),
                    self.position(i, again),
                    self.definition.steps[i].service,
                    keys(first, again)
                );
                let event = event(i as u8);
                let highlight = Highlight::Again(self.again(event, i, again), event);
                self.report_highlighted(tally, "double-effect", case, because, &highlight);
            }
        }
        for i in steps(case.late) {
            let Some(late) = case.too_late[i].get() else { continue };
            let because = format!(
                "{} was applied in saga {} after it had been compensated there: position {} of \
                 the journal of {}",
                self.name(i),
                self.saga(case),
                self.position(i, late),
                self.definition.steps[i].service
            );
            let (done, compensated) = (Event::Apply(i as u8), self.compensation(case, i));
            let highlight = match case.first[EffectKind::Apply as usize][i] == late {
                true => Highlight::Forbidden(compensated, done),
                false => Highlight::Again(self.again(done, i, late), compensated),
            };
            self.report_highlighted(tally, "orphan-step", case, because, &highlight);
        }
    }

    fn split_decision(&self, case: &SagaState, tally: &mut AnomalyTally) {
        let order = self.evidence.orders[case.saga];
        let mut claims = Vec::new();
        if order.committed {
            claims.push("a client received the outcome committed".to_owned());
        }
        if order.aborted {
            claims.push("a client received the outcome aborted".to_owned());
        }
        let at = |at: RecordIdx, what: &str| {
            format!("{} {what} (record {})", self.definition.decider, at.raw())
        };
        let records = [
            (case.commit, "decided to commit"),
            (case.abort, "decided to abort"),
            (case.end_committed, "ended it as committed"),
            (case.end_aborted, "ended it as aborted"),
        ];
        claims.extend(records.iter().filter_map(|(record, what)| Some(at(record.get()?, what))));
        let because =
            format!("saga {} was decided both ways: {}", self.saga(case), claims.join(", "));
        self.report(tally, "split-decision", case, because);
    }

    /// Reports steps without an effect in a saga that committed.
    fn missing_steps(&mut self, case: &SagaState, tally: &mut AnomalyTally) {
        let missing = self.all & !case.applied();
        let (settled, late) = self.split_settled(case, missing);
        self.stats.unsettled += u64::from(late != 0);
        for i in steps(settled) {
            let because = format!(
                "saga {} {}, but {} has no effect of {}",
                self.saga(case),
                self.committed_by(case),
                self.definition.steps[i].service,
                self.name(i)
            );
            let highlight = Highlight::Missing(Missing {
                words: self.name(i).to_owned(),
                place: self.definition.steps[i].service.to_string(),
                after: Vec::new(),
                before: vec![Event::Commit],
                why: "a committed saga has all its steps",
            });
            self.report_highlighted(tally, "lost-step", case, because, &highlight);
        }
    }

    /// Reports steps that were not compensated in a saga that aborted.
    fn missing_compensations(&mut self, case: &SagaState, tally: &mut AnomalyTally) {
        let missing = case.applied() & !case.compensated() & !case.late;
        let (settled, late) = self.split_settled(case, missing);
        self.stats.unsettled += u64::from(late != 0);
        for i in steps(settled) {
            let null = case.first[EffectKind::Null as usize][i];
            let why = match null.get() {
                None => "was never compensated",
                _ => "was not compensated: its compensation had no effect",
            };
            let because = format!(
                "saga {} {}, but its {} {why}",
                self.saga(case),
                self.aborted_by(case),
                self.name(i)
            );
            let highlight = Highlight::Missing(Missing {
                words: self.words(Event::Compensate(i as u8)),
                place: self.definition.steps[i].service.to_string(),
                after: vec![Event::Abort, Event::Apply(i as u8)],
                before: Vec::new(),
                why: "an aborted saga is compensated",
            });
            self.report_highlighted(tally, "missing-compensation", case, because, &highlight);
        }
    }

    /// Reports steps that were applied without another step that they need.
    fn missing_predecessors(&self, case: &SagaState, tally: &mut AnomalyTally) {
        for j in steps(case.applied()) {
            for i in steps(self.needs[j] & !case.applied()).filter(|i| self.settled(case, *i)) {
                let because = format!(
                    "{} was applied in saga {} without {}, which it needs",
                    self.name(j),
                    self.saga(case),
                    self.name(i)
                );
                self.report(tally, "wrong-step-order", case, because);
            }
        }
    }

    /// Reports sagas that are neither complete nor compensated although there was enough time;
    /// and sagas that no client ordered.
    fn incomplete(&mut self, case: &SagaState, tally: &mut AnomalyTally) {
        let decisions = &self.evidence.decisions;
        let order = self.evidence.orders[case.saga];
        let (applied, open) = (case.applied(), case.applied() & !case.compensated());
        if decisions.asked {
            let Some(end) = decisions.end else { return };
            let end = self.row(end);
            if case.decided_anything() {
                if case.ended().is_some() {
                    return;
                }
                // The time limit starts when a read first showed the saga.
                let records = self.records.of(case.saga);
                let seen = records.iter().map(|r| self.row(decisions.row[*r]));
                let seen = seen.filter_map(Op::res_time).min();
                if seen.is_some_and(|seen| seen + self.definition.recovery <= end.inv_time()) {
                    let because = format!(
                        "saga {} was begun and never ended: {} after it was seen open, {} has no \
                         record of its end ({})",
                        self.saga(case),
                        danso_vocab::time::human(self.definition.recovery),
                        self.definition.decider,
                        self.progress(case)
                    );
                    self.report(tally, "incomplete-saga", case, because);
                } else {
                    self.stats.unsettled += 1;
                }
                return;
            }
            // An effect comes after the beginning of its saga, and the decider recorded that
            // beginning.
            let read = self
                .effects
                .of(case.saga)
                .iter()
                .map(|at| self.row(self.evidence.effects.row[*at]).res_rank());
            let read_before = read.min().is_some_and(|rank| rank < end.inv_rank());
            if applied == 0 || !read_before {
                return;
            }
            let partial = open != 0 && open != self.all;
            let (name, why) = match order.row.get() {
                None => ("orphan-step", "has effects without an order"),
                _ if order.aborted => return, // already reported if any effect remains
                _ if partial => ("incomplete-saga", "is neither completed nor compensated"),
                _ => ("orphan-step", "has effects"),
            };
            let because = format!(
                "saga {} {why}, and {} has no record of it ({})",
                self.saga(case),
                self.definition.decider,
                self.progress(case)
            );
            self.report(tally, name, case, because);
        } else if order.row.is_none() && open != 0 {
            let because =
                format!("no client ordered saga {}, but {}", self.saga(case), self.progress(case));
            self.report(tally, "orphan-step", case, because);
        } else if !order.committed && !order.aborted && open != 0 && open != self.all {
            self.abandoned(case, tally);
        }
    }

    /// Without a decider's journal, only the elapsed time shows that a saga was abandoned.
    fn abandoned(&mut self, case: &SagaState, tally: &mut AnomalyTally) {
        let read = self.effects.of(case.saga).iter();
        let read = read.map(|at| self.row(self.evidence.effects.row[*at]));
        let seen = read.filter_map(Op::res_time).min();
        let ends = self.evidence.journals.iter().map(|j| j.end.map(|end| self.row(end).inv_time()));
        let asked = ends.min().flatten();
        if seen.zip(asked).is_some_and(|(s, a)| s + self.definition.recovery <= a) {
            let because = format!(
                "saga {} is neither completed nor compensated {} after that was first seen ({})",
                self.saga(case),
                danso_vocab::time::human(self.definition.recovery),
                self.progress(case)
            );
            self.report(tally, "incomplete-saga", case, because);
        } else {
            self.stats.unsettled += 1;
        }
    }

    /// Splits these steps into those whose journal was read after the saga's end, and the others.
    fn split_settled(&self, case: &SagaState, missing: u32) -> (u32, u32) {
        let settled =
            steps(missing).filter(|i| self.settled(case, *i)).fold(0, |mask, i| mask | 1 << i);
        (settled, missing & !settled)
    }

    /// Whether the journal of step `i` was read, to its end, after the saga had ended.
    fn settled(&self, case: &SagaState, i: usize) -> bool {
        let journal = &self.evidence.journals[self.journal[i]];
        let Some(read) = journal.end.map(|end| self.row(end)) else { return false };
        let order = self.evidence.orders[case.saga];
        let decisions = &self.evidence.decisions;
        let ended = case.ended().map(|at| self.row(decisions.row[at]));
        if ended.is_some_and(|op| op.res_rank() < read.inv_rank()) {
            return true;
        }
        if case.decided_anything() && ended.is_none() {
            return false; // at most incomplete, which is reported separately
        }
        let answer = order.row.get().map(|row| self.row(row));
        if order.committed && answer.is_some_and(|op| op.res_rank() < read.inv_rank()) {
            return true;
        }
        // A client may receive the answer before the last compensation.
        let answered = answer.filter(|_| order.aborted).and_then(Op::res_time);
        answered.is_some_and(|known| known + self.definition.recovery <= read.inv_time())
    }
}

//! [`Case`]: the effects of one saga as sets of steps, and the effects that it still lacks.

use danso_vocab::{OpId, Value};

use super::log::{Attempt, Claim, Effect, EffectIdx, Log, Place, Saga, SagaIdx};
use super::verdict::Remarks;
use crate::saga::table::{Action, SagaOutcome, SagaTable, StepKind, members};

/// By when an effect must have happened.
#[derive(Clone, Copy)]
pub(super) enum Due {
    /// Before this effect.
    Before(Action),
    /// Before the outcome is reported.
    BeforeOutcome,
    /// Because of the outcome, but an application may report that first.
    WithOutcome,
    /// When the time for recovery is over.
    AfterRecovery,
}

/// An effect that a saga lacks.
#[derive(Clone, Copy)]
pub(super) struct Gap {
    pub(super) anomaly: &'static str,
    pub(super) action: Action,
    pub(super) due: Due,
}

/// Whether the evidence proves that something did not happen in time.
pub(super) enum Proof {
    Yes,
    /// The evidence ends while the saga is in progress.
    TooEarly,
    /// It is undecided, for this reason.
    No(String),
}

/// What a run or some files show, and what follows if they do not show something.
pub(super) trait Coverage {
    fn log(&self) -> &Log;

    /// Whether the effect is missing, and not only missing from the evidence.
    fn proves(&self, case: &Case<'_>, gap: Gap) -> Proof;

    /// Whether a saga that was reported as open has exceeded its time.
    fn proves_stuck(&self, case: &Case<'_>, open: &Claim) -> Proof;

    /// When the time for recovery ends, as the end of a sentence.
    fn deadline(&self) -> String;

    /// Whether every saga must have a `start`.
    fn has_starts(&self) -> bool;

    /// A place for people.
    fn show(&self, place: Place) -> String;

    /// The state of the service of this step, if it was read while its effects did not change.
    fn state(&self, step: usize) -> Result<(&Value, OpId), String>;

    /// What it does not show.
    fn remarks(&self) -> Remarks;

    /// Advice for the reader of an anomaly that rests on timestamps alone, or on this gap.
    fn caveat(&self, case: &Case<'_>, gap: Option<Gap>) -> Option<String>;
}

/// One saga.
pub(super) struct Case<'a> {
    pub(super) table: &'a SagaTable,
    pub(super) log: &'a Log,
    pub(super) saga: &'a Saga,
    pub(super) effects: &'a [EffectIdx],
    pub(super) applied: u32,
    /// The steps with a compensation, even if they were never applied.
    pub(super) compensations: u32,
    /// The steps with a failed attempt, and those with one of their compensation.
    attempted: [u32; 2],
    /// The earliest proven effect of each action, in order of time.
    pub(super) firsts: Vec<&'a Effect>,
}

impl<'a> Case<'a> {
    pub(super) fn new(
        table: &'a SagaTable,
        log: &'a Log,
        saga: SagaIdx,
        effects: &'a [EffectIdx],
    ) -> Case<'a> {
        let (mut proven, mut attempted, mut firsts) = ([0; 2], [0; 2], Vec::<&Effect>::new());
        for effect in effects.iter().map(|at| &log.effects[*at]) {
            let masks = match effect.attempt {
                Attempt::Done => &mut proven,
                Attempt::Failed => &mut attempted,
                Attempt::Refused => continue,
            };
            masks[usize::from(effect.action.is_undo)] |= effect.action.mask();
            match firsts.iter_mut().find(|first| first.action == effect.action) {
                _ if !effect.is_proven() => {}
                Some(first) if effect.time < first.time => *first = effect,
                Some(_) => {}
                None => firsts.push(effect),
            }
        }
        firsts.sort_by_key(|effect| (effect.time, effect.action.is_undo, effect.action.step));
        let [applied, compensations] = proven;
        Case {
            table,
            log,
            saga: &log.sagas[saga],
            effects,
            applied,
            compensations,
            attempted,
            firsts,
        }
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &'a Effect> + use<'a> {
        let log = self.log;
        self.effects.iter().map(move |at| &log.effects[*at])
    }

    pub(super) fn first(&self, action: Action) -> Option<&'a Effect> {
        self.firsts.iter().copied().find(|effect| effect.action == action)
    }

    /// The steps that were applied and compensated.
    pub(super) fn compensated(&self) -> u32 {
        self.applied & self.compensations
    }

    pub(super) fn was_attempted(&self, action: Action) -> bool {
        self.attempted[usize::from(action.is_undo)] & action.mask() != 0
    }

    /// The steps that only have failed attempts, and no compensation although they could.
    pub(super) fn unproven(&self) -> u32 {
        let reversible = self.table.mask(|step| step.undo.is_some());
        self.attempted[0] & reversible & !self.applied & !self.compensations
    }

    pub(super) fn pivots(&self) -> u32 {
        self.applied & self.table.mask(|step| step.kind == StepKind::Pivot)
    }

    /// The steps that a commit needs and that were not applied.
    fn lacking(&self) -> u32 {
        self.table.mask(|step| !step.optional) & !self.applied
    }

    /// The steps that an abort must compensate and that are not compensated.
    fn in_force(&self) -> u32 {
        self.applied & self.table.mask(|step| step.undo.is_some()) & !self.compensations
    }

    /// Whether its effects are those of a committed saga.
    pub(super) fn is_complete(&self) -> bool {
        self.applied != 0 && self.lacking() == 0 && self.compensated() == 0
    }

    /// The effects that it lacks, given its outcome.
    pub(super) fn gaps(&self, outcome: Option<SagaOutcome>) -> Vec<Gap> {
        let (steps, mut gaps) = (&self.table.steps, Vec::new());
        let mut add = |anomaly, action, due| gaps.push(Gap { anomaly, action, due });
        if outcome == Some(SagaOutcome::Committed) {
            for i in members(self.lacking()) {
                let may_follow = steps[i].kind == StepKind::Retriable;
                let due = if may_follow { Due::WithOutcome } else { Due::BeforeOutcome };
                add("lost-step", Action::forward(i), due);
            }
            return gaps;
        }
        let mut skipped = 0;
        for i in members(self.lacking()) {
            if let Some(j) = members(self.applied).find(|j| steps[*j].needs & 1 << i != 0) {
                skipped |= 1 << i;
                add("wrong-step-order", Action::forward(i), Due::Before(Action::forward(j)));
            }
        }
        let is_aborted = outcome == Some(SagaOutcome::Aborted);
        // An optional step that fails may be compensated while the saga continues.
        let is_aborting = self.compensated() != 0
            || self.compensations & self.table.mask(|step| !step.optional) != 0;
        if self.pivots() == 0 && (is_aborted || is_aborting) {
            for j in members(self.in_force()) {
                let due = match members(steps[j].needs & self.compensated()).last() {
                    Some(i) => Due::Before(Action::undo(i)),
                    None if is_aborted => Due::WithOutcome,
                    None => Due::AfterRecovery,
                };
                add("missing-compensation", Action::undo(j), due);
            }
        } else if !is_aborted
            && self.in_force() | self.pivots() != 0
            && let Some(next) = members(self.lacking() & !skipped).next()
        {
            add("incomplete-saga", Action::forward(next), Due::AfterRecovery);
        }
        gaps
    }

    /// Whether later effects can change its verdict. Those of a committed saga may only show later.
    pub(super) fn is_unfinished(&self, outcome: Option<SagaOutcome>) -> bool {
        let gaps = self.gaps(outcome);
        let is_decided = gaps.iter().any(|gap| matches!(gap.due, Due::Before(_)));
        outcome == Some(SagaOutcome::Open) || !gaps.is_empty() && !is_decided
    }

    /// The outcome that was reported; a commit if there are both.
    pub(super) fn claim(&self) -> Option<(SagaOutcome, &'a Claim)> {
        let committed = self.saga.committed.as_deref().map(|it| (SagaOutcome::Committed, it));
        committed.or(self.saga.aborted.as_deref().map(|it| (SagaOutcome::Aborted, it)))
    }
}

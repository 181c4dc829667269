//! [`Case`]: the effects of one saga as sets of steps, and the effects that it still lacks.

use danso_vocab::evidence::SagaRow;
use danso_vocab::{OpId, Value};

use super::verdict::Remarks;
use crate::effects::clock::Interval;
use crate::effects::log::{
    Attempt, Claim, Effect, EffectIdx, Log, Place, Saga, SagaIdx, Uncertainty,
};
use crate::effects::resolution::OUTCOMES;
use crate::judge::precedence::{Edge, Event};
use crate::table::{Action, SagaOutcome, SagaTable, StepKind, members};

/// By when an effect must have happened.
#[derive(Clone, Copy)]
pub(crate) enum Due {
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
pub(crate) struct Gap {
    pub(crate) anomaly: &'static str,
    pub(crate) action: Action,
    pub(crate) due: Due,
}

impl Gap {
    /// That of a step which has only its compensation.
    pub(crate) fn of_compensation(step: usize) -> Gap {
        let (action, due) = (Action::forward(step), Due::Before(Action::undo(step)));
        Gap { anomaly: "orphan-compensation", action, due }
    }

    /// The compensation that needs this step, if that is why it is missing.
    pub(crate) fn compensation(self) -> Option<Action> {
        match self.due {
            Due::Before(next) if next.is_undo && !self.action.is_undo => Some(next),
            _ => None,
        }
    }
}

/// Whether the evidence proves that something did not happen in time.
pub(crate) enum Proof {
    Yes,
    /// The evidence ends while the saga is in progress.
    TooEarly,
    /// The saga may have rows outside an export that is declared to be a window.
    Cut,
    /// It is undecided, for this reason.
    No(String),
}

/// What a run or some files show, and what follows if they do not show something.
pub(crate) trait Coverage {
    fn log(&self) -> &Log;

    /// Whether the effect is missing, and not only missing from the evidence.
    fn proves(&self, case: &Case<'_>, gap: Gap) -> Proof;

    /// Whether a saga that was reported as open has exceeded its time.
    fn proves_stuck(&self, case: &Case<'_>, open: &Claim) -> Proof;

    /// Whether a complete saga does not have this optional effect, which the evidence lacks.
    fn proves_absent(&self, _: &Case<'_>, _: Action) -> Proof {
        Proof::Yes
    }

    /// The steps whose first rows may repeat rows outside the evidence, and what follows if that matters.
    fn may_repeat(&self, _: &Case<'_>) -> Option<(u32, Proof)> {
        None
    }

    /// When the time for recovery ends, as the end of a sentence.
    fn deadline(&self) -> String;

    /// What to try if a saga has only exceeded its time, and may still end.
    fn advice(&self, _: &Case<'_>) -> Option<String> {
        None
    }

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

/// What journals prove about one saga beyond its effects.
pub(crate) trait Journal {
    /// The service that records the decisions.
    fn decider(&self) -> &str;

    /// The first of each kind of decision, and of the compensations that found nothing to compensate.
    fn events(&self) -> &[(Event, Place)];

    /// The evidence that one entry came before another, if there is any.
    fn observed(&self, a: Place, b: Place) -> Option<Edge>;

    /// Whether only timestamps can show that one entry came before another.
    fn needs_timestamps(&self, a: Place, b: Place) -> bool;

    /// The idempotency key of an entry.
    fn key(&self, entry: Place) -> Option<&str>;

    /// All entries of the saga, for reports.
    fn rows(&self) -> Vec<(Place, SagaRow)>;
}

/// One saga.
#[derive(Clone)]
pub(crate) struct Case<'a> {
    pub(crate) table: &'a SagaTable,
    pub(crate) log: &'a Log,
    pub(crate) saga: &'a Saga,
    pub(crate) effects: &'a [EffectIdx],
    pub(crate) applied: u32,
    /// The steps with a compensation, even if they were never applied.
    pub(crate) compensations: u32,
    /// The steps with a failed attempt, and those with one of their compensation.
    attempted: [u32; 2],
    /// The earliest proven effect of each action, in order of time; then the attempts that a reading
    /// takes for effects.
    pub(crate) firsts: Vec<&'a Effect>,
    /// In a reading, the earliest failed attempt of each action whose later rows may be repetitions.
    retried: Vec<&'a Effect>,
    /// The steps that may have taken effect before their first rows.
    pub(crate) may_repeat: u32,
    /// Whether the clocks may have their suspected resolutions.
    pub(crate) may_be_rounded: bool,
    pub(crate) journal: Option<&'a dyn Journal>,
    /// In a projection, the first and last effects of the whole saga.
    bounds: &'a [EffectIdx],
    /// In a projection, whether a step that a commit needs was compensated for some item.
    pub(crate) is_aborting: bool,
}

impl<'a> Case<'a> {
    pub(crate) fn new(
        table: &'a SagaTable,
        log: &'a Log,
        saga: SagaIdx,
        effects: &'a [EffectIdx],
    ) -> Case<'a> {
        Case::from_effects(table, log, &log.sagas[saga], effects)
    }

    /// This saga with only these effects. `bounds` has the first and last ones of the whole.
    pub(crate) fn projection(&self, effects: &'a [EffectIdx], bounds: &'a [EffectIdx]) -> Case<'a> {
        Case { bounds, ..Case::from_effects(self.table, self.log, self.saga, effects) }
    }

    fn from_effects(
        table: &'a SagaTable,
        log: &'a Log,
        saga: &'a Saga,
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
            saga,
            effects,
            applied,
            compensations,
            attempted,
            firsts,
            retried: Vec::new(),
            may_repeat: 0,
            may_be_rounded: false,
            journal: None,
            bounds: &[],
            is_aborting: false,
        }
    }

    fn first_failure(&self, action: Action) -> Option<&'a Effect> {
        let failed = self.all().filter(|it| it.action == action && it.attempt == Attempt::Failed);
        failed.min_by_key(|effect| effect.time)
    }

    /// This saga, if failed attempts may have taken effect before a retry that was recognized.
    pub(crate) fn reading(&self) -> Case<'a> {
        let table = self.table;
        let actions = self.firsts.iter().map(|effect| effect.action);
        let actions =
            actions.filter(|it| table.steps[it.step()].idempotent || table.effect.id.is_some());
        Case { retried: actions.filter_map(|it| self.first_failure(it)).collect(), ..self.clone() }
    }

    /// Takes a failed attempt for the effect of this action, if it has no other.
    pub(crate) fn assume(&mut self, action: Action) {
        if self.first(action).is_none()
            && let Some(failed) = self.first_failure(action)
        {
            *if action.is_undo { &mut self.compensations } else { &mut self.applied } |=
                action.mask();
            self.firsts.push(failed);
        }
    }

    /// Whether timestamps prove that `a` took effect before `b`. A failed attempt may take effect at
    /// any later time.
    pub(crate) fn precedes(&self, a: &Effect, b: &Effect) -> bool {
        a.is_proven() && self.follows(b, (a.action.step(), a.time))
    }

    fn follows(&self, effect: &Effect, moment: (usize, Option<Interval>)) -> bool {
        let failed = self.retried.iter().copied().filter(|it| it.action == effect.action);
        let is_later = |it: &Effect| {
            self.log.clock.precedes(moment, (it.action.step(), it.time), self.may_be_rounded)
        };
        self.may_repeat & effect.action.mask() == 0 && failed.chain([effect]).all(is_later)
    }

    /// Whether timestamps prove that an effect came before an outcome, and whether after it.
    pub(crate) fn order_with(&self, effect: &Effect, claim: &Claim) -> [bool; 2] {
        let (own, outcome) = ((effect.action.step(), effect.time), (OUTCOMES, claim.time));
        [self.log.clock.precedes(own, outcome, self.may_be_rounded), self.follows(effect, outcome)]
    }

    /// Its timestamps, with their sources.
    pub(crate) fn moments(&self) -> impl Iterator<Item = (usize, Interval)> + use<'a> {
        self.all().chain(self.bounds()).filter_map(Effect::moment).chain(self.saga.moments())
    }

    fn bounds(&self) -> impl Iterator<Item = &'a Effect> + use<'a> {
        let log = self.log;
        self.bounds.iter().map(move |at| &log.effects[*at])
    }

    /// Whether the step `j` must be compensated before the step `i`. It need not if the saga may have
    /// continued with `j` after it compensated an optional `i`.
    pub(crate) fn is_compensated_first(&self, j: usize, i: usize) -> bool {
        let both = || self.first(Action::forward(j)).zip(self.first(Action::undo(i)));
        self.table.steps[j].needs & 1 << i != 0
            && (!self.table.steps[i].optional || both().is_some_and(|(a, b)| self.precedes(a, b)))
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &'a Effect> + use<'a> {
        let log = self.log;
        self.effects.iter().map(move |at| &log.effects[*at])
    }

    pub(crate) fn first(&self, action: Action) -> Option<&'a Effect> {
        self.firsts.iter().copied().find(|effect| effect.action == action)
    }

    /// The steps that were applied and compensated. A journal says itself which compensations had no effect.
    pub(crate) fn compensated(&self) -> u32 {
        if self.journal.is_some() { self.compensations } else { self.applied & self.compensations }
    }

    pub(crate) fn was_attempted(&self, action: Action) -> bool {
        self.attempted[usize::from(action.is_undo)] & action.mask() != 0
    }

    /// The failed steps, and the failed compensations, that a finished saga must not have had.
    pub(crate) fn unproven(&self) -> [u32; 2] {
        if self.is_complete() {
            return [0, self.attempted[1] & self.mandatory()];
        }
        let lasting = self.table.mask(|step| step.undo.is_some()) | self.irrevocable();
        [self.attempted[0] & lasting & !self.applied & !self.compensations, 0]
    }

    /// A step that timed out in a saga that did not complete, and whose compensation is missing.
    pub(crate) fn uncompensated_timeout(&self) -> Option<&'a Effect> {
        let refused = self.all().filter(|it| it.action.is_undo && it.attempt == Attempt::Refused);
        let steps = refused.fold(self.unproven()[0], |steps, it| steps & !it.action.mask())
            & self.table.mask(|step| step.undo.is_some());
        self.all().find(|it| {
            it.is_uncertain(Uncertainty::Timeout)
                && !it.action.is_undo
                && steps & it.action.mask() != 0
        })
    }

    /// The steps after which a saga must complete: pivots, and retriable steps without a compensation,
    /// unless a step that may still fail needs them.
    fn irrevocable(&self) -> u32 {
        let fallible = self.table.steps.iter().filter(|step| step.kind != StepKind::Retriable);
        let early = fallible.fold(0, |mask, step| mask | step.needs);
        self.table.mask(|step| step.kind == StepKind::Pivot)
            | self.table.mask(|step| step.kind == StepKind::Retriable && step.undo.is_none())
                & !early
    }

    /// The applied steps after which it must complete.
    pub(crate) fn pivots(&self) -> u32 {
        self.applied & self.irrevocable()
    }

    pub(crate) fn mandatory(&self) -> u32 {
        self.table.mask(|step| !step.optional)
    }

    /// The steps that a commit needs and that were not applied.
    fn lacking(&self) -> u32 {
        self.mandatory() & !self.applied
    }

    /// The steps that an abort must compensate and that are not compensated.
    fn in_force(&self) -> u32 {
        self.applied & self.table.mask(|step| step.undo.is_some()) & !self.compensations
    }

    /// Whether its effects are those of a committed saga.
    pub(crate) fn is_complete(&self) -> bool {
        let kept = self.applied & !self.compensations;
        kept != 0 && self.mandatory() & !kept == 0
    }

    /// The effects that it lacks, given its outcome.
    pub(crate) fn gaps(&self, outcome: Option<SagaOutcome>) -> Vec<Gap> {
        let mut gaps = self.gaps_of_outcome(outcome);
        let unmatched = members(self.compensations & !self.applied);
        for gap in unmatched.filter(|_| self.table.has_only_effects()).map(Gap::of_compensation) {
            if gaps.iter().all(|other| other.action != gap.action) {
                gaps.push(gap);
            }
        }
        gaps
    }

    fn gaps_of_outcome(&self, outcome: Option<SagaOutcome>) -> Vec<Gap> {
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
        let is_refused_undo = |it: &Effect| {
            it.action.is_undo && it.attempt == Attempt::Refused && !steps[it.action.step()].optional
        };
        let is_aborting = self.compensations & self.mandatory() != 0
            || self.is_aborting
            || self.lacking() & !self.attempted[0] != 0 && self.all().any(is_refused_undo);
        if self.pivots() == 0 && (is_aborted || is_aborting) {
            for j in members(self.in_force()) {
                let later =
                    members(self.compensated()).filter(|i| self.is_compensated_first(j, *i));
                let due = match later.last() {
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
    pub(crate) fn is_unfinished(&self, outcome: Option<SagaOutcome>) -> bool {
        let gaps = self.gaps(outcome);
        let is_decided = gaps.iter().any(|gap| matches!(gap.due, Due::Before(_)));
        outcome == Some(SagaOutcome::Open)
            || (!gaps.is_empty() || self.uncompensated_timeout().is_some()) && !is_decided
    }

    /// The report that it has not ended, unless it has. In a journal, the end follows the decision.
    pub(crate) fn open(&self) -> Option<&'a Claim> {
        let has_ended =
            self.saga.ended.is_some() || self.claim().is_some() && self.journal.is_none();
        self.saga.open.as_deref().filter(|_| !has_ended)
    }

    /// The outcome that was reported; a commit if there are both.
    pub(crate) fn claim(&self) -> Option<(SagaOutcome, &'a Claim)> {
        let committed = self.saga.committed.as_deref().map(|it| (SagaOutcome::Committed, it));
        committed.or(self.saga.aborted.as_deref().map(|it| (SagaOutcome::Aborted, it)))
    }
}

//! [`Conventions`]: when an application writes its outcomes and repeats its rows, as files show it.

use std::collections::{BTreeMap, BTreeSet};

use crate::effects::log::{Attempt, Effect, Log};
use crate::effects::resolution::OUTCOMES;
use crate::judge::case::Case;
use crate::table::SagaTable;

#[derive(Default)]
pub(super) struct Conventions {
    /// Whether some saga certainly has an effect after its outcome, and whether it may have.
    pub(super) acts_after_outcome: bool,
    may_act_after_abort: bool,
    compensates_before_abort: bool,
    /// Whether some saga repeats a row after it has continued with another.
    pub(super) repeats_late: bool,
    /// Whether some saga has a refusal after an attempt that may have succeeded.
    pub(super) refuses_repeats: bool,
    /// The longest time between two rows of a saga.
    pub(super) longest_pause: Option<i128>,
    /// The words for `open` that come before a first step, and those that come after any step.
    leading: BTreeSet<Box<str>>,
    following: BTreeSet<Box<str>>,
}

impl Conventions {
    pub(super) fn of(table: &SagaTable, log: &Log) -> Conventions {
        let (mut conventions, effects) = (Conventions::default(), log.by_saga());
        let mut times = Vec::new();
        for saga in log.sagas.indices() {
            let case = Case::new(table, log, saga, effects.of(saga));
            case.all().for_each(|effect| conventions.observe(&case, effect));
            conventions.refuses_repeats |= refuses_a_repeat(&case);
            times.clear();
            times.extend(case.moments().map(|(_, time)| time.start));
            times.sort_unstable();
            let pause = times.windows(2).map(|pair| pair[1] - pair[0]).max();
            conventions.longest_pause = conventions.longest_pause.max(pause);
        }
        conventions
    }

    fn observe(&mut self, case: &Case<'_>, effect: &Effect) {
        let (clock, saga, action) = (&case.log.clock, case.saga, effect.action);
        let Some(time) = effect.time else { return };
        let (step, own) = (&case.table.steps[action.step()], (action.step(), effect.time));
        if let Some(reported) = case.claim().and_then(|(_, claim)| claim.time) {
            let outcome = (OUTCOMES, Some(reported));
            self.acts_after_outcome |= clock.precedes(outcome, own, false);
            if saga.committed.is_none() {
                self.may_act_after_abort |= time.start > reported.end;
                self.compensates_before_abort |= action.is_undo
                    && !step.optional
                    && case.applied & action.mask() != 0
                    && clock.precedes(own, outcome, true);
            }
        }
        if let Some(open) = saga.open.as_deref().filter(|open| open.time.is_some()) {
            let is_first_step = !action.is_undo && step.needs == 0;
            if clock.precedes(own, (OUTCOMES, open.time), true) {
                self.following.insert(open.word.clone());
            } else if is_first_step && clock.precedes((OUTCOMES, open.time), own, true) {
                self.leading.insert(open.word.clone());
            }
        }
        if let Some(first) = case.first(action).filter(|_| effect.is_proven()) {
            self.repeats_late |=
                case.firsts.iter().any(|other| first.time < other.time && other.time < effect.time);
        }
    }

    /// Whether the application compensates first, and then reports the abort.
    pub(super) fn abort_is_last(&self) -> bool {
        self.compensates_before_abort && !self.may_act_after_abort
    }

    /// Whether this word for `open` marks the beginning of a saga.
    pub(super) fn is_beginning(&self, word: &str) -> bool {
        self.leading.contains(word) && !self.following.contains(word)
    }
}

fn refuses_a_repeat(case: &Case<'_>) -> bool {
    let mut earliest = BTreeMap::new();
    let key = |effect: &Effect| (effect.action.step(), effect.action.is_undo);
    for effect in case.all().filter(|it| it.attempt != Attempt::Refused) {
        let time = earliest.entry(key(effect)).or_insert(effect.time);
        *time = effect.time.min(*time);
    }
    let mut refusals = case.all().filter(|it| it.attempt == Attempt::Refused);
    refusals.any(|it| earliest.get(&key(it)).is_some_and(|time| *time <= it.time))
}

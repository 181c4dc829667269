//! [`Window`]: whether a row that an export lacks could lie before its beginning or after its end.
//!
//! An export may be cut at any two instants, or at any two timestamps. A missing row is known to lie
//! between them if two things hold:
//!
//! - It must follow a row that the export has, or the export begins more than `recovery` before the saga.
//! - It must precede a row that the export has, or the export ends more than `recovery` after the saga.
//!
//! Each of those rows must be so far from the cut that skew and rounding cannot move the missing one
//! past it. Unless the table declares a window, [`Conventions`] add to what "must" happen.
//!
//! Without `export`, these assumptions hold unless the files contradict them:
//!
//! - A saga begins with a word for `open`, or with its first step, even a refused or idempotent one.
//! - Compensations precede the row of the abort, if they do so in other sagas.
//! - Without `recovery`, a saga with an outcome has ended 30 s after its last row.
//! - Files without timestamps have all earlier rows of each step or outcome that they show.
//!
//! Sequence numbers measure no time. In a declared window, a service without rows is allowed a
//! resolution of a minute.

use super::conventions::Conventions;
use crate::effects::clock::{Interval, duration};
use crate::effects::log::{Attempt, Claim, Log};
use crate::effects::resolution::OUTCOMES;
use crate::judge::case::{Case, Due, Gap, Proof};
use crate::judge::precedence::Event;
use crate::table::{Action, Export, SagaTable, members};

const BEGINS_EARLIER: &str = "the saga may have begun before the first row";
const ENDS_LATER: &str = "the saga may continue after the last row";
const SET_RECOVERY: &str = "set `recovery` to the longest pause that a saga may make";
const SETTINGS: &str = "set export = \"complete\" if the files have only whole sagas, or export = \
                        \"window\" to leave out those that may be cut";

pub(super) struct Window {
    export: Option<Export>,
    /// The time in which all rows are present, if timestamps can be used. Spans may have been selected
    /// by their starts or by their ends.
    covered: Option<Interval>,
    conventions: Conventions,
}

/// The source and the timestamp of a row.
type Moment = (usize, Interval);

fn moment(claim: &Claim) -> Option<Moment> {
    Some((OUTCOMES, claim.time?))
}

fn event(action: Action) -> Event {
    if action.is_undo { Event::Compensate(action.step) } else { Event::Apply(action.step) }
}

impl Window {
    pub(super) fn new(table: &SagaTable, log: &Log) -> Window {
        let times = log.moments().map(|(_, it)| Interval { start: it.end, end: it.start });
        let covered = times.reduce(Interval::hull);
        Window {
            export: table.export,
            covered: covered.filter(|_| log.clock.is_usable()),
            conventions: Conventions::of(table, log),
        }
    }

    /// Whether the export would show this effect.
    pub(super) fn proves(&self, case: &Case<'_>, gap: Gap) -> Proof {
        let missing = || format!("{} is missing", case.table.name(gap.action));
        let is_in_progress = case.saga.ended.is_none()
            && match gap.due {
                Due::Before(_) | Due::BeforeOutcome => false,
                Due::WithOutcome => self.conventions.acts_after_outcome,
                Due::AfterRecovery => true,
            };
        if self.is_whole(case) || self.is_untimed() && !is_in_progress {
            return Proof::Yes;
        }
        if !self.has_successor(case, gap) {
            match self.is_overdue(case) {
                Proof::Yes => {}
                Proof::TooEarly if !is_in_progress => return self.cut(&missing(), ENDS_LATER),
                proof => return proof,
            }
        }
        // A saga without an outcome could also lack its compensations.
        let is_stuck = matches!(gap.due, Due::AfterRecovery) && !gap.action.is_undo;
        let is_inside = self.has_beginning(case)
            || self.has_predecessor(case, gap.action, true)
                && (!is_stuck || self.has_later_rows(case));
        match is_inside {
            true => Proof::Yes,
            false if self.begins_late(case) => {
                Proof::No(format!("{}, but {BEGINS_EARLIER}; {SET_RECOVERY}", missing()))
            }
            false => self.cut(&missing(), BEGINS_EARLIER),
        }
    }

    /// Whether the export would show the outcome of an open saga.
    pub(super) fn proves_stuck(&self, case: &Case<'_>) -> Proof {
        match self.is_overdue(case) {
            _ if self.is_whole(case) => Proof::Yes,
            Proof::Yes if !self.has_later_rows(case) => {
                self.cut("its outcome is missing", BEGINS_EARLIER)
            }
            proof => proof,
        }
    }

    /// The steps whose first row in the export may repeat one before it, and what follows if that matters.
    pub(super) fn may_repeat(&self, case: &Case<'_>) -> Option<(u32, Proof)> {
        let steps = self.repeated_steps(case);
        let proof =
            || self.cut("its rows are in the wrong order unless one is repeated", BEGINS_EARLIER);
        (steps != 0).then(|| (steps, proof()))
    }

    /// What a proof that this effect is missing assumes, although the table does not declare it.
    pub(super) fn assumption(&self, case: &Case<'_>, gap: Gap) -> Option<String> {
        let what = if self.is_whole(case) || self.is_declared() {
            return None;
        } else if self.is_untimed() {
            "that files without timestamps have whole sagas; if not, set export = \"window\"".into()
        } else if !self.has_beginning(case) && !self.has_predecessor(case, gap.action, false) {
            "that no attempt before the first row succeeded; if one may have, set export = \"window\""
                .into()
        } else if case.table.recovery.is_some() && matches!(self.is_overdue(case), Proof::Yes) {
            return None;
        } else if !self.has_successor(case, gap) {
            let recovery = duration(case.table.recovery());
            format!(
                "that a saga with an outcome pauses for at most {recovery}; if not, set `recovery`"
            )
        } else if matches!(gap.due, Due::WithOutcome) && case.saga.ended.is_none() {
            "that no compensation follows the outcome, as none does in these files; if one may, \
             set export = \"window\""
                .into()
        } else {
            return None;
        };
        Some(format!("this assumes {what}"))
    }

    /// Whether the files are known to have all rows of a saga.
    pub(super) fn is_whole(&self, case: &Case<'_>) -> bool {
        case.saga.is_whole || self.export == Some(Export::Complete)
    }

    fn is_declared(&self) -> bool {
        self.export == Some(Export::Window)
    }

    fn is_untimed(&self) -> bool {
        self.covered.is_none() && !self.is_declared()
    }

    fn cut(&self, what: &str, why: &str) -> Proof {
        match self.is_declared() {
            true => Proof::Cut,
            false => Proof::No(format!("{what}, but {why}; {SETTINGS}")),
        }
    }

    /// Whether a saga would pause for too long between two timestamps.
    fn exceeds_recovery(case: &Case<'_>, from: Option<i128>, to: Option<i128>) -> bool {
        let clock = &case.log.clock;
        let limit = case.table.recovery().as_nanos() as i128 + clock.error();
        clock.has_unit() && from.zip(to).is_some_and(|(from, to)| to - from > limit)
    }

    fn is_overdue(&self, case: &Case<'_>) -> Proof {
        let (last, recovery) = (case.moments().map(|(_, it)| it.end).max(), case.table.recovery());
        let lacks_unit = self.covered.is_some() && !case.log.clock.has_unit();
        if lacks_unit && case.table.recovery.is_some() && !self.is_declared() {
            let why = "`recovery` needs the unit of the timestamps; set `unit` in `effect`";
            return Proof::No(format!("it is unfinished, but {why}, or else {SETTINGS}"));
        }
        if !Self::exceeds_recovery(case, last, self.covered.map(|all| all.end)) {
            return Proof::TooEarly;
        }
        let has_ended = case.claim().is_some()
            && !self.is_declared()
            && !self.conventions.acts_after_outcome
            && self.conventions.longest_pause.is_some_and(|it| it <= recovery.as_nanos() as i128);
        match case.table.recovery.is_some() || has_ended {
            true => Proof::Yes,
            false => Proof::No(format!(
                "it is unfinished {} after its last row; {SET_RECOVERY}",
                duration(recovery)
            )),
        }
    }

    /// Whether the export has every row of `source` that follows this moment, up to its own end.
    fn covers_after(&self, case: &Case<'_>, (own, time): Moment, source: usize) -> bool {
        self.covered.is_some_and(|all| time.end - case.log.clock.overlap(own, source) >= all.start)
    }

    /// The same for the rows of all sources.
    fn covers_all_after(&self, case: &Case<'_>, moment: Moment) -> bool {
        let mut sources = (0..case.table.steps.len()).chain([OUTCOMES]);
        sources.all(|source| self.covers_after(case, moment, source))
    }

    /// Whether no row that follows those of a saga can have a timestamp before the export.
    fn has_later_rows(&self, case: &Case<'_>) -> bool {
        case.moments().all(|moment| self.covers_all_after(case, moment))
    }

    fn begins_late(&self, case: &Case<'_>) -> bool {
        let first = case.moments().map(|(_, time)| time.start).min();
        Self::exceeds_recovery(case, self.covered.map(|all| all.start), first)
    }

    /// Whether a saga has no row before the export.
    fn has_beginning(&self, case: &Case<'_>) -> bool {
        let start = self.covered.map(|all| all.start);
        let marker = case.saga.open.as_deref().filter(|it| self.conventions.is_beginning(&it.word));
        let marker = marker.filter(|_| !self.is_declared()).and_then(moment);
        // No sequence number is less than 0.
        start == Some(0) && !case.log.clock.has_unit()
            || case.table.recovery.is_some() && self.begins_late(case)
            || marker.is_some_and(|marker| self.covers_all_after(case, marker))
    }

    fn repeated_steps(&self, case: &Case<'_>) -> u32 {
        let table = case.table;
        let steps = table.mask(|step| step.idempotent || table.effect.id.is_some());
        if steps == 0 || self.is_whole(case) || self.is_untimed() || self.has_beginning(case) {
            return 0;
        }
        let begins_with_first_step = case.firsts.first().is_some_and(|first| {
            !first.action.is_undo && table.steps[first.action.step()].needs == 0
        });
        let may_be_late = self.is_declared() || self.conventions.repeats_late;
        if may_be_late || !begins_with_first_step { steps } else { 0 }
    }

    fn has_predecessor(&self, case: &Case<'_>, missing: Action, or_refusal: bool) -> bool {
        let repeated = self.repeated_steps(case);
        case.all().any(|it| {
            let is_earlier = match it.attempt {
                Attempt::Done => case.required(case.event(it.action), event(missing)).is_some(),
                Attempt::Refused => {
                    or_refusal
                        && it.action == missing
                        && !self.is_declared()
                        && !self.conventions.refuses_repeats
                        && !case.log.unseen.retries.contains(&it.place.span)
                }
                Attempt::Failed => false,
            };
            let covers = |time| self.covers_after(case, (it.action.step(), time), missing.step());
            let is_first = case.first(it.action).is_none_or(|first| std::ptr::eq(first, it));
            is_earlier
                && is_first
                && it.action.mask() & repeated == 0
                && it.time.is_some_and(covers)
        })
    }

    fn has_successor(&self, case: &Case<'_>, gap: Gap) -> bool {
        let (saga, missing) = (case.saga, gap.action);
        let needing = case.table.mask(|step| !missing.is_undo && step.needs & missing.mask() != 0);
        let (action, outcome) = match gap.due {
            Due::Before(action) => (Some(action), &None),
            Due::BeforeOutcome => (None, &saga.committed),
            Due::WithOutcome if self.conventions.abort_is_last() && !self.is_declared() => {
                (None, &saga.aborted)
            }
            Due::WithOutcome | Due::AfterRecovery => (None, &None),
        };
        let effects = members(needing).map(Action::forward).chain(action);
        let effects = effects.filter_map(|action| case.first(action)).filter(|it| it.is_proven());
        let effects = effects.filter_map(|it| Some((it.action.step(), it.time?)));
        let claims = [outcome, &saga.ended].into_iter().flatten().filter_map(|claim| moment(claim));
        effects.chain(claims).any(|(source, time)| {
            let latest = time.start + case.log.clock.overlap(missing.step(), source);
            self.covered.is_some_and(|all| latest <= all.end)
        })
    }
}

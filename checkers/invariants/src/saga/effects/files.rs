//! [`Files`]: what the rows and spans of files prove.
//!
//! Files are taken to show all effects up to their last timestamp. There are exceptions, in which a
//! missing effect is not an anomaly:
//!
//! - A service has no rows at all: its file may not have been given.
//! - A file is not in order of time, and may have lost its end: its last line is incomplete, or it has
//!   one service after another and the last one ends before the saga does. Each service exports its
//!   spans in batches, so with spans this holds for any service.
//! - A saga lacks its first steps, and may have begun before the files do.

use std::time::Duration;

use danso_checkers_common::brief::brief;
use danso_vocab::{OpId, Value};

use super::case::{Case, Coverage, Due, Gap, Proof};
use super::clock::{Interval, duration};
use super::log::{Claim, Log, Place};
use super::verdict::Remarks;
use crate::saga::table::{SagaTable, members};

/// What was learnt about the files while they were read.
pub(super) struct Sources {
    pub(super) names: Vec<String>,
    pub(super) span_ids: Vec<String>,
    /// The steps whose last rows may be missing, and those of which any row may be.
    pub(super) may_end_early: u32,
    pub(super) incomplete: u32,
    pub(super) remarks: Remarks,
}

/// The evidence in all files.
pub(super) struct Files {
    log: Log,
    names: Vec<String>,
    span_ids: Vec<String>,
    recovery: Duration,
    /// The first and the last timestamp, if they can be used.
    extent: Option<Interval>,
    /// For each step, the last timestamp of its service.
    ends: Vec<Option<i128>>,
    /// The steps whose service has rows.
    with_rows: u32,
    may_end_early: u32,
    incomplete: u32,
    /// Whether some saga has an effect after its outcome.
    reports_early: bool,
    remarks: Remarks,
}

impl Files {
    pub(super) fn new(
        table: &SagaTable,
        log: Log,
        extent: Option<Interval>,
        sources: Sources,
    ) -> Files {
        let Sources { names, span_ids, may_end_early, incomplete, remarks } = sources;
        let service: Vec<u32> =
            table.steps.iter().map(|it| table.steps_of(it.service.as_deref())).collect();
        let mut ends = vec![None; table.steps.len()];
        let mut reports_early = false;
        for effect in &log.effects {
            let end = &mut ends[effect.action.step()];
            *end = effect.time.map(|time| time.end).max(*end);
            let saga = &log.sagas[effect.saga];
            let reported = saga.committed.as_ref().or(saga.aborted.as_ref()).and_then(|it| it.time);
            reports_early |=
                effect.time.zip(reported).is_some_and(|(time, it)| time.start > it.end);
        }
        let ends = service.iter().map(|steps| members(*steps).filter_map(|i| ends[i]).max());
        let ends = ends.collect();
        let seen = log.seen[0] | log.seen[1];
        let with_rows = members(seen).fold(0, |mask, step| mask | service[step]);
        Files {
            recovery: table.recovery(),
            extent: extent.filter(|_| log.clock.is_usable()),
            log,
            names,
            span_ids,
            ends,
            with_rows,
            may_end_early,
            incomplete,
            reports_early,
            remarks,
        }
    }

    /// The timestamps of a saga.
    fn times<'a>(case: &Case<'a>) -> impl Iterator<Item = Interval> + use<'a> {
        let saga = case.saga;
        let claims = [&saga.open, &saga.committed, &saga.aborted].into_iter().flatten();
        case.all().map(|effect| effect.time).chain(claims.map(|claim| claim.time)).flatten()
    }

    fn last(case: &Case<'_>) -> Option<i128> {
        Self::times(case).map(|time| time.end).max()
    }

    /// Whether more than the time for recovery passes between two timestamps.
    fn exceeds_recovery(&self, from: Option<i128>, to: Option<i128>) -> bool {
        let limit = self.recovery.as_nanos() as i128 + self.log.clock.skew();
        self.log.clock.has_unit() && from.zip(to).is_some_and(|(from, to)| to - from > limit)
    }

    fn is_overdue(&self, case: &Case<'_>) -> Proof {
        if case.saga.is_whole || case.saga.ended.is_some() {
            return Proof::Yes;
        }
        match self.exceeds_recovery(Self::last(case), self.extent.map(|all| all.end)) {
            false => Proof::TooEarly,
            true if case.table.recovery.is_some() => Proof::Yes,
            true => Proof::No(format!(
                "it is unfinished {}; set `recovery` to the longest pause that a saga may make",
                self.deadline()
            )),
        }
    }

    /// Whether the service of a step has no row after those of the saga.
    fn ends_before(&self, case: &Case<'_>, step: usize) -> bool {
        self.ends[step] <= Self::last(case)
    }

    fn may_begin_earlier(&self, case: &Case<'_>) -> bool {
        let roots = case.table.mask(|step| step.needs == 0);
        let first = Self::times(case).map(|time| time.start).min();
        let start = self.extent.map(|all| all.start);
        // The files would have to show an earlier moment of the saga to rule that out.
        start.is_some()
            && case.saga.open.is_none()
            && !case.all().any(|effect| !effect.action.is_undo && effect.action.mask() & roots != 0)
            && if self.log.clock.has_unit() {
                !self.exceeds_recovery(start, first)
            } else {
                first <= start
            }
    }
}

impl Coverage for Files {
    fn log(&self) -> &Log {
        &self.log
    }

    fn proves(&self, case: &Case<'_>, gap: Gap) -> Proof {
        let (step, name) = (gap.action.step(), case.table.name(gap.action));
        let proof = match gap.due {
            Due::Before(_) | Due::BeforeOutcome => Proof::Yes,
            Due::WithOutcome if !self.reports_early => Proof::Yes,
            Due::WithOutcome | Due::AfterRecovery => self.is_overdue(case),
        };
        let service = case.table.steps[step].service.as_deref().unwrap_or("its service");
        let why = match gap.action.mask() {
            mask if self.with_rows & mask == 0 => format!("there is no row of {service} at all"),
            _ if !matches!(proof, Proof::Yes) => return proof,
            mask if self.incomplete & mask != 0 => "the files are incomplete".to_owned(),
            mask if self.may_end_early & mask != 0 && self.ends_before(case, step) => {
                format!("the rows of {service} may end early")
            }
            _ if !gap.action.is_undo && self.may_begin_earlier(case) => {
                "the saga may have begun before the first row".to_owned()
            }
            _ => return proof,
        };
        Proof::No(format!("{name} is missing, but {why}"))
    }

    fn proves_stuck(&self, case: &Case<'_>, _: &Claim) -> Proof {
        match self.is_overdue(case) {
            Proof::Yes if self.incomplete != 0 => Proof::TooEarly,
            proof => proof,
        }
    }

    fn deadline(&self) -> String {
        format!("{} after its last row", duration(self.recovery))
    }

    fn has_starts(&self) -> bool {
        false
    }

    fn show(&self, place: Place) -> String {
        let name = self.names.get(place.file as usize).map_or("", String::as_str);
        match place.span.checked_sub(1).and_then(|at| self.span_ids.get(at as usize)) {
            Some(id) => format!("span {} in {name}:{}", brief(id), place.line),
            None => format!("{name}:{}", place.line),
        }
    }

    fn state(&self, _: usize) -> Result<(&Value, OpId), String> {
        Err("files do not show the state of the services".to_owned())
    }

    fn remarks(&self) -> Remarks {
        self.remarks.clone()
    }

    fn caveat(&self, case: &Case<'_>, gap: Option<Gap>) -> Option<String> {
        match gap {
            None if case.table.max_skew.is_some() => None,
            None => Some("this assumes one clock; if the clocks of the services differ, declare max-skew".into()),
            Some(gap) => (self.extent.is_some() && self.ends_before(case, gap.action.step())).then(|| {
                let name = case.table.name(gap.action);
                format!("this assumes that the files are complete; the service of {name} has no later row")
            }),
        }
    }
}

//! [`Files`]: what the rows and spans of files prove.
//!
//! Files are taken to show all effects between their timestamps. There are exceptions, in which a
//! missing effect is not an anomaly:
//!
//! - A service has no rows at all: its file may not have been given.
//! - A file is not in order of time, and may have lost its end: its last line is incomplete, or it has
//!   one service after another and the last one ends before the saga does. Each service exports its
//!   spans in batches, so with spans this holds for any service.
//! - The effect may lie before the beginning of the files, or after their end (`window.rs`).

use std::time::Duration;

use danso_checkers_common::brief::brief;
use danso_vocab::{OpId, Value};

use super::window::Window;
use crate::effects::clock::{Interval, duration};
use crate::effects::log::{Claim, Log, Place};
use crate::judge::case::{Case, Coverage, Due, Gap, Proof};
use crate::judge::verdict::Remarks;
use crate::table::{Action, Export, SagaTable, StepKind, members};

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
pub(crate) struct Files {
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
    window: Window,
    remarks: Remarks,
}

impl Files {
    pub(super) fn new(
        table: &SagaTable,
        mut log: Log,
        extent: Option<Interval>,
        sources: Sources,
    ) -> Files {
        let Sources { names, span_ids, may_end_early, incomplete, remarks } = sources;
        let service: Vec<u32> =
            table.steps.iter().map(|it| table.steps_of(it.service.as_deref())).collect();
        let mut ends = vec![None; table.steps.len()];
        for effect in &log.effects {
            let end = &mut ends[effect.action.step()];
            *end = effect.time.map(|time| time.end).max(*end);
        }
        let ends = service.iter().map(|steps| members(*steps).filter_map(|i| ends[i]).max());
        let ends = ends.collect();
        let seen = log.seen[0] | log.seen[1];
        let with_rows = members(seen).fold(0, |mask, step| mask | service[step]);
        log.measure_clock(table);
        Files {
            window: Window::new(table, &log),
            recovery: table.recovery(),
            extent: extent.filter(|_| log.clock.is_usable()),
            log,
            names,
            span_ids,
            ends,
            with_rows,
            may_end_early,
            incomplete,
            remarks,
        }
    }

    /// Why a saga may have this action, or any if that is `None`, although the files do not show it.
    fn unseen(&self, case: &Case<'_>, action: Option<Action>) -> Option<&'static str> {
        let (unseen, times) = (&self.log.unseen, case.moments().map(|(_, time)| time));
        let may_belong = !case.saga.is_whole && unseen.may_belong(case.table, times, action);
        unseen
            .part(&case.saga.id)
            .or(may_belong.then_some("a span without a saga may belong to it"))
    }

    /// Whether the service of a step has no row after those of the saga.
    fn ends_before(&self, case: &Case<'_>, step: usize) -> bool {
        self.ends[step] <= case.moments().map(|(_, time)| time.end).max()
    }
}

impl Coverage for Files {
    fn log(&self) -> &Log {
        &self.log
    }

    fn proves(&self, case: &Case<'_>, gap: Gap) -> Proof {
        let (step, name) = (gap.action.step(), case.table.name(gap.action));
        let proof = self.window.proves(case, gap);
        // Any effect shows that a saga is not stuck.
        let action = (!matches!(gap.due, Due::AfterRecovery)).then_some(gap.action);
        if let (Some(why), Proof::Yes | Proof::No(_)) = (self.unseen(case, action), &proof) {
            return Proof::No(format!("{name} is missing, but {why}"));
        }
        let is_complete = case.table.export == Some(Export::Complete);
        let service = case.table.steps[step].service.as_deref().unwrap_or("its service");
        let why = match gap.action.mask() {
            mask if self.with_rows & mask == 0 && !is_complete && !case.saga.is_whole => {
                format!("there is no row of {service} at all")
            }
            _ if !matches!(proof, Proof::Yes) => return proof,
            mask if self.incomplete & mask != 0 => "the files are incomplete".to_owned(),
            _ if is_complete => return proof,
            mask if self.may_end_early & mask != 0 && self.ends_before(case, step) => {
                format!("the rows of {service} may end early")
            }
            _ => return proof,
        };
        Proof::No(format!("{name} is missing, but {why}"))
    }

    fn proves_stuck(&self, case: &Case<'_>, _: &Claim) -> Proof {
        match self.window.proves_stuck(case) {
            Proof::Yes if self.incomplete != 0 || self.unseen(case, None).is_some() => {
                Proof::TooEarly
            }
            proof => proof,
        }
    }

    fn proves_absent(&self, case: &Case<'_>, action: Action) -> Proof {
        let may_follow = case.table.steps[action.step()].kind == StepKind::Retriable;
        let due = if may_follow { Due::WithOutcome } else { Due::BeforeOutcome };
        self.proves(case, Gap { anomaly: "conservation-violated", action, due })
    }

    fn may_repeat(&self, case: &Case<'_>) -> Option<(u32, Proof)> {
        self.window.may_repeat(case)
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
            Some(_) if self.window.is_whole(case) => None,
            Some(gap) if let Some(assumption) = self.window.assumption(case, gap) => Some(assumption),
            Some(gap) => (self.extent.is_some() && self.ends_before(case, gap.action.step())).then(|| {
                let name = case.table.name(gap.action);
                format!("this assumes that the files are complete; the service of {name} has no later row")
            }),
        }
    }
}

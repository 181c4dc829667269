//! [`RecordedEffects`]: the evidence in files, as rows or spans.
//!
//! Files are taken to show all effects up to their last timestamp. There are exceptions, in which a
//! missing effect is not an anomaly:
//!
//! - A service has no rows at all: its file may not have been given.
//! - A file is not in order of time, and may have lost its end: its last line is incomplete, or it has
//!   one service after another and the last one ends before the saga does. Each service exports its
//!   spans in batches, so with spans this holds for any service.
//! - A saga lacks its first steps, and may have begun before the files do.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_checkers_common::brief::{brief, joined};
use danso_vocab::history::{HistoryBuilder, IllFormed};
use danso_vocab::{History, OpId, Outcome, Process, Time, Value};

use super::case::{Case, Coverage, Due, Gap, Proof};
use super::clock::{Interval, duration};
use super::log::{self, Claim, Log, Place, SagaIdx};
use super::spans::{Span, Spans};
use super::verdict::{Remarks, counted};
use crate::saga::table::{Action, SagaOutcome, SagaTable, members};

/// The number of unknown outcomes that are listed.
const MAX_WORDS: usize = 3;

/// The order of the rows of a file.
#[derive(Default)]
struct File {
    name: String,
    /// Whether a row is earlier than the one before it, and the time of the last one.
    is_unsorted: bool,
    last_time: Option<i128>,
    /// The steps of the service of the last row, and of all rows.
    last_service: u32,
    services: u32,
    /// Whether the rows of a service are interrupted by those of another.
    is_interleaved: bool,
    has_spans: bool,
    /// Why its first row without a step is not used, the number of those, and that of all rows.
    first_unused: Option<(u32, String)>,
    unused: u64,
    rows: u64,
}

/// Collects the rows and spans of files.
pub struct RecordedEffects {
    table: SagaTable,
    /// For each step, all steps of its service.
    service: Vec<u32>,
    log: Log,
    spans: Spans,
    outcomes: Vec<(SagaIdx, SagaOutcome, Claim)>,
    unknown_words: BTreeSet<String>,
    file: File,
    names: Vec<String>,
    /// The steps whose last rows may be missing, and those of which any row may be.
    may_end_early: u32,
    incomplete: u32,
    /// The steps with one batch of spans. Others may follow if the traces are incomplete.
    in_one_batch: u32,
    remarks: Remarks,
}

impl RecordedEffects {
    /// No effects yet.
    pub fn new(table: SagaTable) -> RecordedEffects {
        RecordedEffects {
            service: table.steps.iter().map(|it| table.steps_of(it.service.as_deref())).collect(),
            spans: Spans::new(&table),
            table,
            log: Log::default(),
            outcomes: Vec::new(),
            unknown_words: BTreeSet::new(),
            file: File::default(),
            names: Vec::new(),
            may_end_early: 0,
            incomplete: 0,
            in_one_batch: 0,
            remarks: Remarks::default(),
        }
    }

    /// Begins a file.
    pub fn begin_file(&mut self, name: &str) {
        self.names.push(name.to_owned());
        self.file = File { name: name.to_owned(), ..File::default() };
    }

    /// The names of the columns with the step, the outcome, the saga and the timestamp.
    pub fn columns(&self) -> [String; 4] {
        let fields = &self.table.effect;
        [&fields.step, &fields.outcome, &fields.saga, &fields.at].map(|field| field.name())
    }

    fn place(&self, line: usize) -> Place {
        let file = self.names.len().saturating_sub(1) as u32;
        Place { file, line: u32::try_from(line).unwrap_or(u32::MAX), ..Place::default() }
    }

    /// Adds a row, which begins in this line.
    ///
    /// # Errors
    /// If it has a step or an outcome, but no saga.
    pub fn row(&mut self, row: &Value, line: usize) -> Result<(), String> {
        let (table, fields, place) = (&self.table, &self.table.effect, self.place(line));
        let (name, named) = (fields.step.text(row), fields.outcome.text(row));
        let action = name.as_deref().and_then(|name| table.action(name));
        let mut words = named.iter().chain(name.iter().filter(|_| action.is_none()));
        let outcome = words.find_map(|word| Some((*table.outcomes.get(&**word)?, word)));
        self.file.rows += 1;
        if outcome.is_none() && self.unknown_words.len() < MAX_WORDS {
            self.unknown_words.extend(named.as_ref().map(|word| format!("`{}`", brief(word))));
        }
        if action.is_none() && outcome.is_none() {
            match &name {
                Some(name) => self.log.ignore(name),
                None => {
                    self.file.unused += 1;
                    let why = || (place.line, log::lacks(row, "step", &fields.step));
                    self.file.first_unused.get_or_insert_with(why);
                }
            }
            return Ok(());
        }
        let id = fields.saga.text(row).ok_or_else(|| log::lacks(row, "saga", &fields.saga))?;
        let (saga, time) = (self.log.saga(&id), self.log.time(table, row, action));
        if let Some((outcome, word)) = outcome {
            // In the row of a step, the timestamp is not that of the outcome.
            let time = time.filter(|_| action.is_none());
            self.outcomes.push((saga, outcome, Claim { word: (&**word).into(), place, time }));
        }
        if let Some(action) = action {
            self.log.add(
                log::effect(table, row, saga, action, time, place),
                log::effect_id(table, row),
            );
            self.observe(action, time);
        }
        Ok(())
    }

    /// Adds a span of the document that begins in this line.
    pub fn span(&mut self, span: Span, line: usize) {
        self.file.has_spans = true;
        if let Some((action, time)) = self.spans.add(span, self.place(line), &mut self.log) {
            self.observe(action, time);
        }
    }

    fn observe(&mut self, action: Action, time: Option<Interval>) {
        let (file, service, time) =
            (&mut self.file, self.service[action.step()], time.map(|it| it.end));
        file.is_unsorted |= time.is_none() || time < file.last_time;
        file.is_interleaved |= service != file.last_service && file.services & service != 0;
        (file.last_time, file.last_service) = (time, service);
        file.services |= service;
    }

    /// Ends a file. `is_document` says that its syntax shows it to be complete, `torn` is its last
    /// line if that is incomplete.
    ///
    /// # Errors
    /// If no row has a step: the line of the first, and what to do.
    pub fn end_file(
        &mut self,
        is_document: bool,
        torn: Option<usize>,
    ) -> Result<(), (usize, String)> {
        let file = std::mem::take(&mut self.file);
        if let Some((line, why)) = file.first_unused {
            if file.unused == file.rows {
                return Err((line as usize, why));
            }
            let rows = counted(file.unused, "row");
            self.remarks.note(format!("ignored {rows} of {} without a step", file.name));
        }
        if let Some(line) = torn {
            self.remarks.doubts.push(format!("{} ends early, within line {line}", file.name));
        }
        if torn.is_some()
            && (file.is_unsorted
                || self.names.len() > 1
                || file.services != self.table.mask(|_| true))
        {
            self.incomplete = u32::MAX;
        } else if is_document || !file.is_unsorted || file.last_time.is_none() {
            return Ok(());
        } else if !file.is_interleaved && file.services != file.last_service {
            self.may_end_early |= file.last_service;
            self.in_one_batch |= if file.has_spans { file.services } else { 0 };
        } else if file.is_interleaved && file.has_spans {
            // Each service exports its spans in batches.
            self.may_end_early |= file.services;
        }
        Ok(())
    }

    pub(super) fn into_parts(self) -> Result<(SagaTable, History, Files), IllFormed> {
        let RecordedEffects { table, mut log, mut remarks, mut outcomes, .. } = self;
        let doubts = remarks.doubts.len();
        let span_ids = self.spans.ids();
        let batches = if self.spans.lack_parents() { self.in_one_batch } else { 0 };
        outcomes.extend(self.spans.finish(&mut log, &mut remarks));
        // A span without a saga may be any effect that is missing.
        let incomplete = if remarks.doubts.len() > doubts { u32::MAX } else { self.incomplete };
        log.clock.finish(table.max_skew.unwrap_or(Duration::ZERO));
        let has_outcomes = outcomes.iter().any(|(_, outcome, _)| *outcome != SagaOutcome::Open);
        let times = log.effects.iter().map(|it| it.time).chain(outcomes.iter().map(|it| it.2.time));
        let extent = times
            .flatten()
            .reduce(|a, b| Interval { start: a.start.min(b.start), end: a.end.max(b.end) });
        for (saga, outcome, claim) in outcomes {
            let saga = &mut log.sagas[saga];
            match outcome {
                SagaOutcome::Committed => _ = saga.committed.get_or_insert_with(|| claim.into()),
                SagaOutcome::Aborted => _ = saga.aborted.get_or_insert_with(|| claim.into()),
                // Rows that only mark beginnings do not show that a saga has not ended.
                SagaOutcome::Open => saga.open = has_outcomes.then(|| claim.into()),
            }
        }
        if !self.unknown_words.is_empty() {
            let (words, field) = (joined(&self.unknown_words, "and"), &table.effect.outcome);
            remarks.note(format!("ignored {words} in `{field}`, which `outcomes` does not define"));
        }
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
        let ends = self.service.iter().map(|steps| members(*steps).filter_map(|i| ends[i]).max());
        let ends = ends.collect();
        let seen = log.seen[0] | log.seen[1];
        let with_rows = members(seen).fold(0, |mask, step| mask | self.service[step]);
        let history = illustrate(&table, &mut log, extent)?;
        let files = Files {
            recovery: table.recovery(),
            extent: extent.filter(|_| log.clock.is_usable()),
            log,
            names: self.names,
            span_ids,
            ends,
            with_rows,
            may_end_early: self.may_end_early | batches,
            incomplete,
            reports_early,
            remarks,
        };
        Ok((table, history, files))
    }
}

/// A history for reports: each effect and outcome is an operation of the process of its service. Gives
/// the places of the log their operations.
fn illustrate(
    table: &SagaTable,
    log: &mut Log,
    extent: Option<Interval>,
) -> Result<History, IllFormed> {
    let services = table.services();
    let process = |service: Option<&str>| services.iter().position(|it| *it == service);
    let ids: Vec<_> = log.sagas.iter().map(|saga| saga.id.clone()).collect();
    let mut events = Vec::new();
    for effect in &mut log.effects {
        let process = process(table.steps[effect.action.step()].service.as_deref());
        let call = (table.name(effect.action), effect.saga, effect.is_proven.then_some(""));
        events.push((effect.time, process.unwrap_or_default(), call, &mut effect.place));
    }
    for (at, saga) in log.sagas.iter_mut_enumerated() {
        for claim in [&mut saga.open, &mut saga.committed, &mut saga.aborted].into_iter().flatten()
        {
            let Claim { word, place, time } = &mut **claim;
            let time = time.or(extent.map(|all| Interval { start: all.end, ..all }));
            events.push((time, services.len(), ("outcome", at, Some(&**word)), place));
        }
    }
    events.sort_by_key(|(time, _, _, place)| (time.map(|it| it.start), place.file, place.line));
    let mut builder = HistoryBuilder::new();
    let origin = extent.filter(|_| log.clock.has_unit()).map(|all| all.start);
    if origin.is_none() {
        builder.untimed();
    }
    for (time, process, (f, saga, result), place) in events {
        let since = time.zip(origin).map_or(0, |(time, origin)| time.start - origin);
        // Half the range leaves room for the arithmetic of reports.
        let time = Time(since.clamp(0, i128::from(i64::MAX)) as u64);
        let (process, key) = (Process(process as u32), Value::from(&*ids[saga.index()]));
        place.op = builder.invoke(time, process, None, f, Some(key), Value::Nil)?.0;
        let outcome = match result {
            Some("") => Outcome::Ok(Value::Nil),
            Some(word) => Outcome::Ok(word.into()),
            None => Outcome::Fail("no proven effect".into()),
        };
        builder.complete(time, process, None, outcome)?;
    }
    Ok(builder.finish())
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

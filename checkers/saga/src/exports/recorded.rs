//! [`RecordedEffects`]: collects the rows and spans of files.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_checkers_common::brief::brief;
use danso_import::history::RowSink;
use danso_import::history::words::plain;
use danso_vocab::history::IllFormed;
use danso_vocab::words::{counted, joined};
use danso_vocab::{History, Value};

use super::failed_outcomes;
use super::files::{Files, Sources};
use super::illustration::illustrate;
use super::spans::{Span, Spans, TraceSpan};
use super::workflows::{Histories, WorkflowRun};
use crate::effects::attempt::{self, Attempt};
use crate::effects::clock::Interval;
use crate::effects::log::{self, Claim, Defect, Log, Place, SagaIdx};
use crate::effects::rows;
use crate::judge::verdict::Remarks;
use crate::review::{Origin, review};
use crate::table::{Action, Reported, SagaTable};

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
    histories: Histories,
    outcomes: Vec<(SagaIdx, Reported, Claim)>,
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
            histories: Histories::new(&table),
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
        match rows::with_enclosed(row, &self.table.effect) {
            Some(rows) => rows.iter().try_for_each(|row| self.single_row(row, line)),
            None => self.single_row(row, line),
        }
    }

    fn single_row(&mut self, row: &Value, line: usize) -> Result<(), String> {
        let (table, fields, place) = (&self.table, &self.table.effect, self.place(line));
        let (name, named) = (fields.step.text(row), fields.outcome.text(row));
        self.log.reading.has_outcome_field |= named.is_some();
        let named = named.filter(|_| !fields.ignores(&fields.outcome));
        let action =
            name.as_deref().and_then(|name| table.action(name)).map(|it| fields.action(row, it));
        let mut words = named.iter().chain(name.iter().filter(|_| action.is_none()));
        let outcome = words.find_map(|word| Some((*table.outcomes.get(&**word)?, word)));
        self.file.rows += 1;
        for word in named
            .iter()
            .chain(name.iter().filter(|_| action.is_none()))
            .filter(|_| outcome.is_none())
        {
            let (letters, reading) = (plain(word), &mut self.log.reading);
            if table.outcomes.keys().any(|known| log::is_near(&letters, known))
                || name.is_none() && reading.defects.len() < log::MAX_DEFECTS
            {
                let id = fields.saga.text(row).unwrap_or_default();
                reading.defect(Defect::Outcome(word.to_string()), &id, word, place);
            }
        }
        let is_status = || fields.condition_fields().any(|field| field.is(&fields.outcome));
        if outcome.is_none()
            && named.is_some()
            && self.unknown_words.len() < MAX_WORDS
            && !is_status()
        {
            self.unknown_words.extend(named.as_ref().map(|word| format!("`{}`", brief(word))));
        }
        if action.is_none() && outcome.is_none() {
            match &name {
                Some(name) => self.log.ignore_row(table, row, name, place),
                None => {
                    self.log.skip_row(table, row, place);
                    self.file.unused += 1;
                    let why = || (place.line, log::lacks(row, "step", &fields.step));
                    self.file.first_unused.get_or_insert_with(why);
                }
            }
            return Ok(());
        }
        let (saga, time) = self.log.add_row(table, row, action, place)?;
        if let Some((outcome, word)) = outcome {
            // In the row of a step, the timestamp is not that of the outcome.
            let time = time.filter(|_| action.is_none());
            let outcome = (saga, outcome, Claim { word: (&**word).into(), place, time });
            let has_status = || attempt::failure(fields, row).is_none_or(|(_, it)| !it.is_empty());
            match Attempt::from_row(fields, row) {
                Attempt::Done => self.outcomes.push(outcome),
                _ if action.is_some() || is_status() || !has_status() => {
                    self.outcomes.push(outcome)
                }
                attempt => self.log.reading.failed_outcomes.push((outcome, attempt)),
            }
        }
        if let Some(action) = action {
            self.observe(action, time);
        }
        Ok(())
    }

    /// Adds a span of the document that begins in this line.
    pub fn span(&mut self, span: Span, line: usize) {
        self.trace_span(span.into(), line);
    }

    /// Adds the history of a workflow.
    pub fn workflow_run(&mut self, run: WorkflowRun) {
        self.histories.add(run, &self.file.name, self.place(0).file, &mut self.log);
    }

    /// Notes that the file has a line of text between its spans.
    pub fn ignore_line(&mut self) {
        self.remarks.note("ignored lines of text between the spans".to_owned());
    }

    /// Adds a span with its links and events, which begins in this line.
    pub fn trace_span(&mut self, span: TraceSpan, line: usize) {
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
            self.spans.is_torn |= file.has_spans;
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

    pub(crate) fn into_parts(mut self) -> Result<(SagaTable, History, Files), IllFormed> {
        let RecordedEffects { table, mut log, mut remarks, mut outcomes, .. } = self;
        let span_ids = self.spans.ids();
        let batches = if self.spans.lack_parents() { self.in_one_batch } else { 0 };
        outcomes.extend(self.spans.finish(&mut log, &mut remarks));
        outcomes.extend(self.histories.finish(&mut log, &mut remarks));
        failed_outcomes::merge(&mut outcomes, &mut log, &mut remarks);
        log.settle(outcomes.iter_mut().map(|(.., claim)| &mut claim.time));
        log.clock.finish(table.max_skew.unwrap_or(Duration::ZERO));
        let has_outcomes = outcomes.iter().any(|(_, outcome, _)| *outcome != Reported::Open);
        let times = log.effects.iter().map(|it| it.time).chain(outcomes.iter().map(|it| it.2.time));
        let extent = times.flatten().reduce(Interval::hull);
        for (saga, outcome, claim) in outcomes {
            let saga = &mut log.sagas[saga];
            match outcome {
                Reported::Committed => _ = saga.committed.get_or_insert_with(|| claim.into()),
                Reported::Aborted => _ = saga.aborted.get_or_insert_with(|| claim.into()),
                Reported::Ended => _ = saga.ended.get_or_insert_with(|| claim.into()),
                // Rows that only mark beginnings do not show that a saga has not ended.
                Reported::Open => saga.open = has_outcomes.then(|| claim.into()),
            }
        }
        if !self.unknown_words.is_empty() {
            let (words, field) = (joined(&self.unknown_words, "and"), &table.effect.outcome);
            remarks.note(format!("ignored {words} in `{field}`, which `outcomes` does not define"));
        }
        let name = |place: Place| self.names.get(place.file as usize).map_or("", String::as_str);
        let show = |place: Place| format!("{}:{}", name(place), place.line);
        review(&table, &mut log, Origin::Files, &show, &mut remarks);
        let history = illustrate(&table, &mut log, extent)?;
        let (may_end_early, incomplete) = (self.may_end_early | batches, self.incomplete);
        let sources = Sources { names: self.names, span_ids, may_end_early, incomplete, remarks };
        let files = Files::new(&table, log, extent, sources);
        Ok((table, history, files))
    }
}

impl RowSink for RecordedEffects {
    fn uses_names(&self) -> bool {
        !self.table.effect.step.is_position()
    }

    fn is_heading(&self, cell: &str) -> bool {
        let fields = &self.table.effect;
        self.uses_names() && (fields.step.is_in_column(cell) || fields.outcome.is_in_column(cell))
    }

    fn is_known_value(&self, cell: &str) -> bool {
        self.table.action(cell).is_some() || self.table.outcomes.contains_key(cell)
    }

    fn is_row(&self, object: &Value) -> bool {
        self.table.effect.saga.get(object).is_some()
    }

    fn add_row(&mut self, row: &Value, line: usize) -> Result<(), String> {
        self.row(row, line)
    }
}

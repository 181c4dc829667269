//! [`Spans`]: when operations began and ended, from two of start, end and latency.

use danso_vocab::Status;
use danso_vocab::time::parse_duration;
use rustc_hash::FxHashMap;

use super::cell::brief;
use super::column::Column;
use super::record::{Record, RecordError};
use super::row::{LateError, NONE, OPEN};
use super::stamp::{Commas, Stamps, thousands, unit_name};
use super::store::RecordStore;
use crate::history::fields::{FieldId, Fields, Role, option};
use crate::history::{ReadOptions, TimeUnit};

/// A latency. It replaces the end only if no record of the file has one, since a timeout may have a
/// latency but no end.
struct Latency {
    /// The row of the file.
    row: usize,
    count: f64,
    /// Nanoseconds in its unit, if the field or the user names one.
    unit: Option<u64>,
    /// Whether it counts back from the end.
    backward: bool,
    /// Whether a field says that the operation succeeded.
    succeeded: bool,
}

/// The times of one file.
#[derive(Default)]
pub(super) struct Spans {
    stamps: Stamps,
    /// The unit of `--time-unit`.
    named: Option<TimeUnit>,
    /// Whether records need no times, since only the order within each client counts.
    optional: bool,
    latencies: Vec<Latency>,
    /// The field that has them.
    field: Option<FieldId>,
    /// The first latency that cannot be read: its line and the reason.
    unreadable: Option<(u32, String)>,
    /// Whether some record has a field for its end.
    has_end: bool,
    /// Whether one has the end 0 and a later start.
    has_zero: bool,
    /// The line of [`Stamps::grouped`].
    grouped: Option<u32>,
}

impl Spans {
    pub(super) fn new(options: &ReadOptions, commas: Commas) -> Spans {
        let (named, optional) = (options.time_unit, options.process_order);
        Spans { stamps: Stamps::new(named, commas), named, optional, ..Spans::default() }
    }

    /// Start and end of the next row. With a latency, both are the one time that the record has.
    ///
    /// # Errors
    /// If it has no start, or a time cannot be read.
    pub(super) fn read(
        &mut self,
        record: &Record<'_>,
        line: u32,
        store: &mut RecordStore,
        fields: &mut Fields,
    ) -> Result<(u64, u64), RecordError> {
        if self.optional && !record.has(Column::Start) && !record.has(Column::End) {
            self.has_end = true;
            let row = store.current().len() as u64;
            return Ok((2 * row, 2 * row + 1));
        }
        let mut start = self.time(record, Column::Start)?;
        if let Some(factor) = self.stamps.rescale() {
            store.rescale(factor);
        }
        let is_zero = |text: &str| {
            text.bytes().all(|b| b"0.,".contains(&b)) || text.starts_with("1970-01-01T00:00:00")
        };
        let end = match record.get(Column::End).text().as_deref().map(str::trim) {
            // No time, as Jepsen writes it.
            Some("-1" | "") => OPEN,
            Some(text) if start != 0 && is_zero(text) => {
                self.has_zero = true;
                OPEN
            }
            _ => self.time(record, Column::End)?,
        };
        if let Some(factor) = self.stamps.rescale() {
            store.rescale(factor);
            start = start.saturating_mul(factor);
        }
        self.has_end |= record.has(Column::End);
        if self.stamps.grouped.is_some() {
            self.grouped.get_or_insert(line);
        }
        let backward = !record.has(Column::Start) && end != OPEN;
        if record.has(Column::Latency) {
            let row = store.current().len();
            if backward || !self.has_end && start != OPEN {
                self.field = Some(record.entry(Column::Latency).id);
                match self.latency(record) {
                    Ok(Some((count, unit))) => {
                        self.latencies.push(Latency {
                            row,
                            count,
                            unit,
                            backward,
                            succeeded: false,
                        });
                        return Ok(if backward { (end, end) } else { (start, start) });
                    }
                    Ok(None) => {}
                    Err(message) if backward => {
                        return Err(RecordError::at(Column::Latency, message));
                    }
                    Err(message) => _ = self.unreadable.get_or_insert((line, message)),
                }
            } else {
                fields.harmless(record.entry(Column::Latency).id);
            }
        }
        if start == OPEN {
            let mut message =
                "this operation has no start: add when it was called, as `start`".to_owned();
            if !record.has(Column::Start) {
                let hint = fields.suggest(Role::Start);
                if hint.is_empty() && !record.has(Column::End) {
                    message += "; without a clock, add --order process";
                }
                message += &hint;
                if !hint.is_empty() && record.has(Column::Latency) && !record.has(Column::End) {
                    message += ", or the role `end` if it is when the operation ended";
                }
            }
            return Err(RecordError::at(Column::Start, message));
        }
        Ok((start, end))
    }

    /// Records that a field states the success of the next row.
    pub(super) fn succeeded(&mut self, row: usize) {
        if let Some(latency) = self.latencies.last_mut().filter(|latency| latency.row == row) {
            latency.succeeded = true;
        }
    }

    fn time(&mut self, record: &Record<'_>, column: Column) -> Result<u64, RecordError> {
        let Some(text) = record.get(column).text() else { return Ok(OPEN) };
        let time = self.stamps.read(&text, record.entry(column).unit);
        time.map_err(|message| RecordError::at(column, message))
    }

    /// The latency and its unit; `None` if the operation never ended.
    fn latency(&mut self, record: &Record<'_>) -> Result<Option<(f64, Option<u64>)>, String> {
        let Some(text) = record.get(Column::Latency).text() else { return Ok(None) };
        let text = text.trim();
        if text.is_empty() || text == "-1" {
            return Ok(None);
        }
        let wrong = || {
            format!(
                "`{}` is not a latency: expected a number, or one with a unit as in 1.5ms",
                brief(text)
            )
        };
        if text.ends_with(char::is_alphabetic) || text.contains(':') {
            let nanos = parse_duration(text).map_err(|_| wrong())?.as_nanos();
            return Ok(Some((nanos as f64, Some(1))));
        }
        self.stamps.number(text)?;
        let count = text.replace(',', ".").parse().ok().filter(|count: &f64| *count >= 0.0);
        let unit = record.entry(Column::Latency).unit.or(self.named);
        Ok(Some((count.ok_or_else(wrong)?, unit.map(TimeUnit::nanos))))
    }

    /// Ends the current file: all its times are in ns then. Returns notices for the user.
    ///
    /// # Errors
    /// If times are ambiguous or missing, or an operation ended before it began.
    pub(super) fn settle(
        &mut self,
        store: &mut RecordStore,
        fields: &mut Fields,
    ) -> Result<Vec<String>, LateError> {
        if let (Some(text), Some(line)) = (&self.stamps.grouped, self.grouped) {
            return Err(store.fault(line, thousands(text)));
        }
        let mut notices = Vec::new();
        if self.has_zero {
            for row in store.current().iter_mut().filter(|row| row.end == 0) {
                (row.end, row.status, row.ret) = (OPEN, Status::Info, NONE);
            }
        }
        let (factor, notice) = store.close(&self.stamps)?;
        notices.extend(notice);
        if self.stamps.local {
            notices.push("dates without a time zone are read as UTC".to_owned());
        }
        if self.has_zero {
            notices.push("an end of 0 means that the operation never ended".to_owned());
        }
        if self.has_end {
            self.without_ends(store, fields)?;
        } else if let Some((line, message)) = self.unreadable.take() {
            return Err(store.fault(line, message));
        } else if self.field.is_none()
            && let Some(line) = store.current().first().map(|row| row.line)
            && let hint = fields.suggest_any(Role::End)
            && (!hint.is_empty() || store.current().len() > 1)
        {
            let message = format!(
                "no operation has an end: add when it ended, as `end`, or how long it took, as `latency`{hint}"
            );
            return Err(store.fault(line, message));
        }
        notices.extend(self.apply(store, factor, fields)?);
        Ok(notices)
    }

    /// In a file with ends, an operation that only has a latency did not end.
    fn without_ends(
        &mut self,
        store: &mut RecordStore,
        fields: &mut Fields,
    ) -> Result<(), LateError> {
        for latency in self.latencies.iter().filter(|latency| !latency.backward) {
            self.field.inspect(|id| fields.harmless(*id));
            let row = &mut store.current()[latency.row];
            if latency.succeeded {
                let line = row.line;
                return Err(store.fault(line, NO_END.to_owned()));
            }
            if row.status == Status::Ok {
                (row.status, row.ret) = (Status::Info, NONE);
            }
            if row.status == Status::Info {
                row.end = OPEN;
            }
        }
        self.latencies.retain(|latency| latency.backward);
        Ok(())
    }

    /// Computes the missing times from the latencies.
    fn apply(
        &self,
        store: &mut RecordStore,
        factor: u64,
        fields: &Fields,
    ) -> Result<Option<String>, LateError> {
        let Some(id) = self.field.filter(|_| !self.latencies.is_empty()) else { return Ok(None) };
        let (path, usual) = (fields.path(id), self.stamps.unit(factor));
        let fix = option(path, "latency_ms");
        let mut nanos = Vec::with_capacity(self.latencies.len());
        for latency in &self.latencies {
            // There are no fractions of nanoseconds.
            let usual = usual.filter(|unit| *unit > 1 || latency.count.fract() == 0.0);
            let Some(unit) = latency.unit.or(usual) else {
                let line = store.current()[latency.row].line;
                return Err(store.fault(
                    line,
                    format!("the unit of `{path}` is not known: name it, as in {fix}"),
                ));
            };
            nanos.push((latency.count * unit as f64).round() as u64);
        }
        let rows = store.current();
        // A latency of 3 ms after a time in µs may have been 3.999 ms.
        let unit = self.latencies[0].unit.or(usual).unwrap_or(1);
        let step = resolution(nanos.iter().copied(), unit);
        let slack = step - resolution(rows.iter().map(|row| row.start), step);
        // Unless its client had moved on by then.
        let mut marks: FxHashMap<u32, Vec<u64>> = FxHashMap::default();
        for row in rows.iter().filter(|row| slack > 0 && row.client != NONE) {
            marks.entry(row.client).or_default().push(row.start);
        }
        marks.values_mut().for_each(|times| times.sort_unstable());
        for (latency, nanos) in self.latencies.iter().zip(nanos) {
            let row = &mut rows[latency.row];
            let times = marks.get(&row.client).map_or(&[][..], Vec::as_slice);
            if latency.backward {
                let start = row.end.saturating_sub(nanos);
                let before =
                    times[..times.partition_point(|time| *time <= start && *time < row.end)].last();
                row.start = start.saturating_sub(slack).max(before.copied().unwrap_or(0));
            } else {
                let end = row.start.saturating_add(nanos).min(OPEN - 1);
                let next =
                    times.get(times.partition_point(|time| *time < end || *time <= row.start));
                row.end = end.saturating_add(slack).min(next.copied().unwrap_or(OPEN - 1));
            }
        }
        let assumed = usual.filter(|_| self.latencies[0].unit.is_none());
        Ok(assumed.map(|unit| {
            format!(
                "`{path}` is read as {}, like the times; {fix} names another unit",
                unit_name(unit)
            )
        }))
    }
}

/// The message for an operation that cannot have succeeded.
pub(super) const NO_END: &str = "this operation has the outcome ok, but no end: add when it ended, or leave the outcome empty if it is not known";

/// The greatest power of ten up to `limit` that divides all these numbers.
fn resolution(numbers: impl Iterator<Item = u64>, limit: u64) -> u64 {
    numbers.fold(limit, |mut step, number| {
        while step > 1 && number % step != 0 {
            step /= 10;
        }
        step
    })
}

//! [`RecordStore`]: complete operations in rows, until all are read and can be sorted by time.

use std::time::Duration;

use danso_vocab::history::Interner;
use danso_vocab::reading::{Datum, Token, Tokens, Values};
use danso_vocab::time::human;
use danso_vocab::{History, Note, Time, Value};
use rustc_hash::FxHashSet;

use super::row::{LateError, NONE, OPEN, Row};
use super::stamp::{Stamps, is_date};

/// One file of a history.
#[derive(Debug, Default)]
pub(super) struct Source {
    /// Its clients by name. The ids of later files follow.
    clients: Interner<String>,
    first_client: u32,
    first_row: usize,
    /// Whether its times are dates; `None` without times.
    dates: Option<bool>,
}

/// All operations of all files.
pub(super) struct RecordStore {
    pub(super) rows: Vec<Row>,
    pub(super) notes: Vec<(u64, Note)>,
    pub(super) values: Values,
    pub(super) fs: Interner<String>,
    pub(super) reasons: Interner<String>,
    pub(super) sources: Vec<Source>,
}

impl RecordStore {
    pub(super) fn new() -> RecordStore {
        RecordStore {
            rows: Vec::new(),
            notes: Vec::new(),
            values: Values::default(),
            fs: Interner::default(),
            reasons: Interner::default(),
            sources: Vec::new(),
        }
    }

    /// Starts another file: the rows that follow belong to it.
    pub(super) fn open(&mut self) {
        let first_client = self.sources.last().map_or(0, Source::next_client);
        let first_row = self.rows.len();
        self.sources.push(Source { first_client, first_row, ..Source::default() });
    }

    /// The id of a value; [`NONE`] if there are too many.
    pub(super) fn value(&mut self, datum: Datum<'_, '_>) -> u32 {
        self.values.intern(datum).unwrap_or(NONE)
    }

    /// The id of the name of an operation.
    pub(super) fn f(&mut self, name: &str) -> u32 {
        self.fs.intern_ref(name).unwrap_or(NONE)
    }

    /// The id of a client of the current file.
    pub(super) fn client(&mut self, name: &str) -> u32 {
        let Some(source) = self.sources.last_mut() else { return NONE };
        source.clients.intern_ref(name).map_or(NONE, |id| id.saturating_add(source.first_client))
    }

    /// Multiplies the times of the current file.
    pub(super) fn rescale(&mut self, factor: u64) {
        let first = self.sources.last().map_or(0, |source| source.first_row);
        for row in &mut self.rows[first..] {
            for time in [&mut row.start, &mut row.end] {
                if *time != OPEN {
                    *time = time.saturating_mul(factor).min(OPEN - 1);
                }
            }
        }
    }

    /// The rows of the current file.
    pub(super) fn current(&mut self) -> &mut [Row] {
        let first = self.sources.last().map_or(0, |source| source.first_row);
        &mut self.rows[first..]
    }

    /// An error in a line of the current file.
    pub(super) fn fault(&self, line: u32, message: String) -> LateError {
        LateError { source: self.sources.len().saturating_sub(1), line, message }
    }

    /// The value with this id, if it is `""`, `0` or `false`.
    pub(super) fn zero(&self, id: u32) -> Option<Value> {
        let value = (id != NONE && !self.values.is_transaction(id)).then(|| self.values.get(id))?;
        let zero = matches!(*value, Value::Int(0) | Value::Bool(false)) || value.str() == Some("");
        zero.then(|| value.into_owned())
    }

    /// The id of nil.
    pub(super) fn nil(&mut self) -> u32 {
        self.value(Datum::Lent(Tokens::NIL))
    }

    /// The id of the reason why an operation did not succeed.
    pub(super) fn reason(&mut self, reason: &str) -> u32 {
        self.reasons.intern_ref(reason).unwrap_or(NONE)
    }

    /// Ends the current file: converts its times to ns. Returns the factor, and a notice for the
    /// user.
    ///
    /// # Errors
    /// If an operation ended before it began.
    pub(super) fn close(&mut self, stamps: &Stamps) -> Result<(u64, Option<String>), LateError> {
        let index = self.sources.len().saturating_sub(1);
        let first = self.sources.last().map_or(0, |source| source.first_row);
        let times = || {
            let times = self.rows[first..].iter().flat_map(|row| [row.start, row.end]);
            times.filter(|time| *time != OPEN)
        };
        let (Some(least), Some(greatest)) = (times().min(), times().max()) else {
            return Ok((1, None));
        };
        let (scale, notice) = stamps.finish(least, greatest);
        if scale != 1 {
            self.rescale(scale);
        }
        self.dates(least.saturating_mul(scale), greatest.saturating_mul(scale))
            .map_err(|message| LateError { source: index, line: 1, message })?;
        for row in &self.rows[first..] {
            if row.end < row.start {
                let by = human(Duration::from_nanos(row.start - row.end));
                let message = format!(
                    "this operation ends {by} before it starts: correct the times, or leave the end empty if it is not known"
                );
                return Err(LateError { source: index, line: row.line, message });
            }
        }
        Ok((scale, notice))
    }

    /// Records whether the times of the current file are dates.
    fn dates(&mut self, least: u64, greatest: u64) -> Result<(), String> {
        let Some(source) = self.sources.last_mut() else { return Ok(()) };
        source.dates = Some(is_date(least));
        match is_date(least) == is_date(greatest) {
            true => Ok(()),
            false => {
                Err("some times are dates and others are not: use the same clock for all"
                    .to_owned())
            }
        }
    }

    /// Adds all operations of a history that was recorded event by event.
    ///
    /// # Errors
    /// If it has no times.
    pub(super) fn add(&mut self, history: &History) -> Result<(), String> {
        if history.end() == Time::ZERO && !history.is_empty() {
            return Err("its events have no times, so they cannot be merged with those of other files: add `time` to every event".to_owned());
        }
        self.open();
        let first = history.ops().map(|op| op.inv_time().0).min();
        for op in history.ops() {
            let reason = op.reason().map(|reason| self.reasons.intern_ref(reason));
            let (arg, ret) = op.copies();
            let ret = match ret {
                Some(ret) => self.value(Datum::Given(ret)),
                None => reason.flatten().unwrap_or(NONE),
            };
            let row = Row {
                start: op.inv_time().0,
                end: op.res_time().map_or(OPEN, |time| time.0),
                client: self.client(&op.process().0.to_string()),
                f: self.fs.intern_ref(op.f()).unwrap_or(NONE),
                key: op.key().map_or(NONE, |key| self.value(Datum::Given(key.into_owned()))),
                arg: self.value(Datum::Given(arg)),
                ret,
                line: op.id().0,
                node: op.node().map_or(0, |node| node.0),
                status: op.status(),
                marks: op.marks(),
            };
            self.rows.push(row);
        }
        self.notes.extend(history.notes().map(|(_, time, note)| (time.0, note.clone())));
        first.map_or(Ok(()), |first| self.dates(first, history.end().0))
    }

    /// Compares the files.
    ///
    /// # Errors
    /// If they use different clocks.
    pub(super) fn compare(&self, notices: &mut Vec<String>) -> Result<(), LateError> {
        let mut dates = self.sources.iter().enumerate().filter_map(|(at, s)| Some((at, s.dates?)));
        if let Some((_, first)) = dates.next()
            && let Some((source, other)) = dates.find(|(_, dates)| *dates != first)
        {
            let (this, that) = if other { ("dates", "are not") } else { ("no dates", "are") };
            let message = format!(
                "the times of this file are {this} and those of the file before {that}: merged files must use the same clock"
            );
            return Err(LateError { source, line: 1, message });
        }
        self.same_names(notices);
        Ok(())
    }

    /// Adds a notice about clients of several files that have the same name.
    fn same_names(&self, notices: &mut Vec<String>) {
        let mut seen = FxHashSet::default();
        let names = self.sources.iter().flat_map(|source| source.clients.iter());
        let twice: FxHashSet<&String> = names.filter(|name| !seen.insert(*name)).collect();
        if let Some(example) = twice.iter().min() {
            notices.push(format!(
                "{} process ids, such as {example}, are in several files: each file's clients are processes of their own",
                twice.len()
            ));
        }
    }

    /// The clients of all files: id and name.
    pub(super) fn clients(&self) -> impl Iterator<Item = (u32, &str)> {
        self.sources.iter().flat_map(|source| {
            (source.first_client..).zip(source.clients.iter().map(String::as_str))
        })
    }

    /// The file that a row belongs to.
    pub(super) fn source_of(&self, row: usize) -> usize {
        self.sources.partition_point(|source| source.first_row <= row).saturating_sub(1)
    }

    /// The value with this id, in the form that a builder takes.
    pub(super) fn token(&self, id: u32) -> Token<'_> {
        use std::borrow::Cow;
        if self.values.is_transaction(id) {
            return Token::Owned(self.values.copy(id));
        }
        match self.values.get(id) {
            Cow::Owned(Value::Int(int)) => Token::Int(int),
            Cow::Owned(other) => Token::Owned(other),
            Cow::Borrowed(Value::Nil) => Token::Nil,
            Cow::Borrowed(Value::Bool(b)) => Token::Bool(*b),
            Cow::Borrowed(Value::Int(int)) => Token::Int(*int),
            Cow::Borrowed(Value::Str(text)) => Token::Str(text),
            Cow::Borrowed(other) => Token::Owned(other.clone()),
        }
    }
}

impl Source {
    fn next_client(&self) -> u32 {
        self.first_client.saturating_add(self.clients.len() as u32)
    }
}

/// A value as [`Tokens`] of one token.
pub(super) fn lent<'t, 'a>(token: &'t Token<'a>) -> Datum<'t, 'a> {
    Datum::Lent(Tokens(std::slice::from_ref(token)))
}

//! [`EventLoader`]: from rows of any format to a history.

use std::borrow::Cow;

use danso_vocab::codec::{FORMAT, ReadError};
use danso_vocab::event::note;
use danso_vocab::reading::{Begin, Datum, End, Part, ShortEvent, Tokens, brief};
use danso_vocab::{FaultId, History, Marks, NodeId, Note, Process, Time, Value};

use super::assemble::Assembler;
use super::fields::Fields;
use super::meaning::{EventSource, EventType, bare, index, split, unknown_type, who};
use super::order::{Disorder, OrderKey, Steps, Unordered};
use super::refusal::RowError;
use super::repair::{First, Remark};
use super::roles;
use super::row::{Field, Row};
use super::time::Clock;
use super::unused::Unused;
use super::{Order, ReadOptions, Tail, TimeUnit};

/// Builds the history.
pub(super) struct EventLoader<'f> {
    pub(super) unused: Unused<'f>,
    pub(super) assembler: Assembler,
    options: ReadOptions,
    /// Whether a completion repeats the argument of its operation, as in Jepsen's files.
    repeats: bool,
    /// Whether danso itself wrote the file.
    native: bool,
    clock: Clock,
    steps: Steps,
    /// Where lines and timestamps first contradict each other.
    contradiction: First,
    /// Whether clients' events have timestamps, by the first of them.
    timed: Option<bool>,
    /// Whether some event of a client lacks a timestamp, or its process.
    untimed: bool,
    ambiguous_completion: bool,
}

/// A history as read from its file.
pub(super) struct Finished {
    pub(super) history: History,
    pub(super) notices: Vec<String>,
    pub(super) disorder: Option<Disorder>,
    /// Whether danso itself wrote the file.
    pub(super) native: bool,
}

impl<'f> EventLoader<'f> {
    pub(super) fn new(mut options: ReadOptions, repeats: bool, fields: &'f mut Fields) -> Self {
        let mut assembler = Assembler::new(options.lenient, repeats);
        if options.independent.is_none() {
            assembler.builder.expect_pairs();
        }
        if options.process_order {
            (options.order, options.time_unit) = (Some(Order::Lines), Some(TimeUnit::Nanos));
            assembler.invocations_are_optional = true;
        }
        EventLoader {
            unused: Unused::new(fields),
            assembler,
            clock: Clock::new(options.time_unit),
            options,
            repeats,
            native: false,
            steps: Steps::default(),
            contradiction: First::default(),
            timed: None,
            untimed: false,
            ambiguous_completion: false,
        }
    }

    pub(super) fn torn_tail(&self) -> bool {
        self.options.tail == Tail::Torn
    }

    pub(super) fn remark(&mut self, remark: Remark, at: usize) {
        self.assembler.remarks.add(remark, at);
    }

    /// Converts positions in the current block to lines, before the block is discarded.
    pub(super) fn settle(&mut self, line: impl Fn(usize) -> usize) {
        self.contradiction.settle(&line);
        self.assembler.remarks.settle(line);
    }

    /// Whether timestamps show that lines are not in order of time.
    pub(super) fn steps_back(&self) -> bool {
        self.steps.is_back()
    }

    /// The history; `refused` is the first event that cannot follow the ones before it.
    ///
    /// # Errors
    /// That event, if no other order makes a history.
    pub(super) fn finish(self, refused: Option<ReadError>) -> Result<Finished, ReadError> {
        let order = self.options.order;
        // Notes alone have timestamps, too.
        let timed = self.timed != Some(false) && !self.untimed;
        if order == Some(Order::Time) && !timed && self.timed.is_some() {
            let message = "events have no timestamps, or some have none: leave out --order time";
            return Err(ReadError::whole(message.to_owned()));
        }
        let (mut assembler, steps, line) = match refused {
            None => (self.assembler, self.steps, self.contradiction.line()),
            Some(refused) => {
                let (remarks, unnumbered) = (self.assembler.remarks, self.assembler.unnumbered);
                let events = Unordered::new(self.assembler.builder.into_scattered());
                let fresh = |lenient| Assembler::new(lenient, self.repeats);
                let by_index =
                    !unnumbered && order != Some(Order::Time) && events.is_in_other_order();
                let by_time = timed && self.steps.is_back();
                let orders =
                    [by_index.then_some(OrderKey::Index), by_time.then_some(OrderKey::Time)];
                let mut found = orders.into_iter().flatten();
                let found = found.find_map(|by| events.assemble(by, fresh(false)).ok());
                let repaired = || {
                    let by = if by_index { OrderKey::Index } else { OrderKey::Line };
                    self.options.lenient.then(|| events.assemble(by, fresh(true)).ok()).flatten()
                };
                let (mut assembler, steps) = found.or_else(repaired).ok_or(refused)?;
                assembler.remarks.merge(remarks);
                assembler.unnumbered = unnumbered;
                (assembler, steps, None)
            }
        };
        let back = order == Some(Order::Time) && steps.is_back();
        if back {
            assembler.remark(Remark::Sorted);
        }
        if order == Some(Order::Lines) {
            assembler.builder.untimed();
        }
        let (mut notices, numbered) = (assembler.remarks.notices(), !assembler.unnumbered);
        let mut history = assembler.builder.finish();
        if back {
            history = history.by_time().map_err(|error| {
                ReadError::whole(format!(
                    "this is not a history in the order of timestamps, where {error}; leave out --order time"
                ))
            })?;
        }
        let least = history.ops().map(|op| op.inv_time().0).min().unwrap_or(0);
        let unit = self.clock.finish(least, steps.latest().max(least));
        let disorder = (timed && order.is_none())
            .then(|| steps.disorder(&history, numbered, unit, line))
            .flatten();
        if timed && unit != 1 {
            history.retime(|time| time.saturating_mul(unit));
        }
        notices.extend(self.unused.close(&history)?);
        Ok(Finished { history, notices, disorder, native: self.native })
    }

    /// Adds the event at byte `at` of the current block.
    pub(super) fn take(&mut self, row: &Row<'_>, at: usize) -> Result<(), RowError> {
        if self.unused.fields.is_empty() {
            return self.event(row, at);
        }
        let row = roles::apply(row, self.unused.fields)?;
        self.event(&row, at)
    }

    fn event(&mut self, row: &Row<'_>, at: usize) -> Result<(), RowError> {
        self.assembler.at = at;
        if let Some(format) = row.get(Field::Format) {
            self.format(format)?;
        }
        let index = index(row)?;
        self.assembler.unnumbered |= index.is_none();
        let time = self.time(row)?;
        let who = who(row)?;
        if !matches!(who, EventSource::Nemesis) {
            self.untimed |= time.is_none();
            self.ambiguous_completion |= matches!(who, EventSource::Unnamed);
        }
        let (timed, numbered) = (!self.untimed, !self.assembler.unnumbered);
        self.assembler.sortable = (timed || numbered)
            && !self.ambiguous_completion
            && self.options.order != Some(Order::Lines);
        if let Some(index) = index {
            self.assembler.index(index, self.options.order == Some(Order::Lines))?;
        }
        let process = match who {
            EventSource::Nemesis => {
                if let Some(time) = time {
                    self.steps.see(time, None);
                }
                return self.note(row, Time(time.unwrap_or(0)));
            }
            EventSource::Client(process) => Some(process),
            EventSource::Unnamed => {
                self.remark(Remark::NoProcess, at);
                None
            }
        };
        if time.is_none() {
            self.assembler.builder.untimed();
        }
        if *self.timed.get_or_insert(time.is_some()) != time.is_some() {
            self.remark(Remark::NoTime, at);
        }
        self.client(row, Time(time.unwrap_or(0)), process)
    }

    /// Adds the same event as [`EventLoader::take`], if there is nothing to remark or to repair.
    /// Otherwise returns false and changes nothing.
    #[inline]
    pub(super) fn take_short(&mut self, event: &ShortEvent) -> bool {
        let plain = self.options.rename.is_empty()
            && self.unused.fields.is_empty()
            && self.options.independent != Some(true)
            && !self.options.process_order;
        let Some(time) = self.clock.int(event.time).filter(|time| *time >= self.steps.latest())
        else {
            return false;
        };
        if !plain || self.timed != Some(true) || !self.assembler.take_short(Time(time), event) {
            return false;
        }
        self.steps.see(time, Some(if event.completes { Part::End } else { Part::Begin }));
        true
    }

    fn format(&mut self, format: Tokens<'_, '_>) -> Result<(), RowError> {
        if format.int() != Some(i64::from(FORMAT)) {
            let format = format.value();
            return Err(RowError::at(
                Field::Format,
                format!(
                    "format {format} is not known here (this danso reads format {FORMAT}): use the danso that wrote it"
                ),
            ));
        }
        self.native = true;
        Ok(())
    }

    fn note(&mut self, row: &Row<'_>, time: Time) -> Result<(), RowError> {
        if row.value(Field::Type).str().and_then(EventType::read).is_none() {
            if !self.options.lenient {
                return Err(unknown_type(row));
            }
            self.assembler.remark(Remark::StrangeNote);
            return Ok(());
        }
        let f = row.value(Field::F).str().map_or("info", bare);
        if f == note::HISTORY && row.get(Field::Format).is_some() {
            return Ok(());
        }
        let mut nodes = Vec::new();
        if let Some(Value::List(names)) = row.get(Field::Nodes).map(Tokens::value) {
            for name in &names {
                nodes.extend(self.node(Field::Nodes, name)?);
            }
        }
        let fault = row.value(Field::Fault).int().and_then(|id| u32::try_from(id).ok());
        let note = Note {
            f: f.to_owned().into(),
            fault: fault.map(FaultId),
            nodes,
            value: row.value(Field::Value).value(),
        };
        self.assembler
            .builder
            .note(time, note)
            .map_err(|e| RowError::at(Field::Process, e.to_string()))
    }

    /// The node of this name. In files of other tools, whose nodes may have any name, only danso's
    /// names are recognized.
    fn node(&self, field: Field, name: &Value) -> Result<Option<NodeId>, RowError> {
        let node = match name {
            Value::Str(name) => name.parse(),
            Value::Int(number) => format!("n{number}").parse(),
            other => Err(format!("invalid node `{other}`: expected n1, n2, …")),
        };
        match node {
            Ok(node) => Ok(Some(node)),
            Err(_) if !self.native => Ok(None),
            Err(message) => Err(RowError::at(field, message)),
        }
    }

    fn client(&mut self, row: &Row<'_>, time: Time, process: Option<u32>) -> Result<(), RowError> {
        let f = match row.get(Field::F) {
            Some(f) => match f.str() {
                Some(f) => bare(f),
                None => {
                    let f = brief(&f.value());
                    return Err(RowError::at(Field::F, format!("f is `{f}`, but must be a word")));
                }
            },
            None if self.native => {
                return Err(RowError::at(Field::F, "f is missing: name the operation"));
            }
            None => {
                self.assembler.remark(Remark::NoF);
                "txn"
            }
        };
        let renamed = self.options.rename.iter().find(|(from, _)| bare(from) == f);
        let renamed = renamed.map(|(_, to)| to.clone());
        let f = renamed.as_deref().map_or(f, bare);
        let kind = row.value(Field::Type).str().and_then(EventType::read);
        let part = match kind {
            Some(EventType::Invoke) => Some(Part::Begin),
            Some(EventType::Ok | EventType::Fail) => Some(Part::End),
            _ => None,
        };
        let has_extras = row.has_extras();
        self.assembler.marks = if has_extras { row.marks() } else { Marks::NONE };
        if has_extras && !self.native {
            self.unused.add(row, f, kind, process, self.assembler.at);
        }
        if self.steps.see(time.0, part) {
            self.contradiction.note(self.assembler.at);
        }
        if kind == Some(EventType::Invoke) {
            let node = match row.get(Field::Node) {
                Some(node) => match node.str().and_then(|name| name.parse().ok()) {
                    Some(node) => Some(node),
                    None => self.node(Field::Node, &node.value())?,
                },
                None => None,
            };
            let (key, arg) = split(&self.options, row)?;
            let call = Begin { process: Process(0), node, f, key, arg };
            return self.assembler.begin(time, process, call);
        }
        if let Some(process) = process.filter(|_| self.native)
            && let Some(node) = row.get(Field::Node)
            && let Some(node) = node.str().and_then(|name| name.parse::<NodeId>().ok())
        {
            self.assembler.answered_by(process, node);
        }
        let reason = || match row.get(Field::Error) {
            None => Cow::Borrowed(""),
            Some(error) => match error.str() {
                Some(text) => text.into(),
                None => error.value().to_string().into(),
            },
        };
        let whole = || split(&self.options, row);
        let reason = match kind {
            // For a write, an empty result is a complete one.
            Some(EventType::Ok) if f != "read" && row.get(Field::Value).is_none() => {
                let key = row.get(Field::Key).map(Datum::Lent);
                let end = End::Ok(Datum::Lent(Tokens::NIL));
                return self.assembler.end(time, process, f, key, end, whole);
            }
            Some(EventType::Ok) => {
                let (key, value) = whole()?;
                return self.assembler.end(time, process, f, key, End::Ok(value), whole);
            }
            Some(EventType::Fail | EventType::Info) => reason(),
            _ => return Err(unknown_type(row)),
        };
        // What a client tried to store may appear only here. Old logs have the reason in its place.
        let stored = row.get(Field::Value).filter(|value| match value.str() {
            None => true,
            text => row.get(Field::Error).is_some_and(|error| error.str() != text),
        });
        if !self.native
            && !self.options.verbatim
            && stored.is_some()
            && let Ok((_, value)) = whole()
        {
            self.assembler.learn(process, &value);
        }
        let end = match kind {
            Some(EventType::Fail) => End::Fail(&reason),
            _ => End::Info(&reason),
        };
        self.assembler.end(time, process, f, None, end, whole)
    }

    /// The timestamp of an event. `None` if it has none; Jepsen writes -1 then.
    fn time(&mut self, row: &Row<'_>) -> Result<Option<u64>, RowError> {
        if self.options.process_order {
            // Merging files sorts events by time, which must keep those of a process in order.
            return Ok(Some(self.steps.latest() + 1));
        }
        let Some(time) = row.get(Field::Time) else { return Ok(None) };
        let read = match time.int() {
            Some(-1) => return Ok(None),
            Some(count) => self.clock.int(count),
            None => match time.str() {
                Some("" | "-1") => return Ok(None),
                Some(text) => self.clock.text(text),
                None => None,
            },
        };
        if let Some(factor) = self.clock.rescale() {
            self.assembler.builder.rescale(factor);
            self.steps.rescale(factor);
        }
        match read {
            Some(time) => Ok(Some(time)),
            None => {
                let message = format!(
                    "time {} is not a timestamp: write a number, as in 1500000 or 0.0015, or a date, as in 2026-11-21T21:54:11.123Z",
                    brief(&time.value())
                );
                Err(RowError::at(Field::Time, message))
            }
        }
    }
}

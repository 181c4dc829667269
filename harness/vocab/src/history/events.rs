//! The events of a [`History`], to be put in another order.

use rustc_hash::FxHashMap;

use super::token::Datum;
use super::{Begin, End, History, HistoryBuilder, IllFormed, Marks, NONE, Status};
use crate::{Note, Process, Time};

/// An event of a history.
#[doc(hidden)]
#[derive(Clone, Copy, Debug)]
pub struct Moment {
    pub time: u64,
    /// Its place in the file.
    pub index: u32,
    row: u32,
    pub part: Part,
}

/// What part of an operation an event is.
#[doc(hidden)]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Part {
    Begin,
    End,
    /// A completion without an invocation.
    Alone,
    /// None: `row` counts notes.
    Note,
}

/// The content of an event.
#[doc(hidden)]
pub enum EventBody<'h> {
    Begin(Begin<'h, Datum<'static, 'static>>),
    End(Begin<'h, Datum<'static, 'static>>, End<'h, Datum<'static, 'static>>),
    Alone(Begin<'h, Datum<'static, 'static>>, End<'h, Datum<'static, 'static>>),
    Note(&'h Note),
}

/// The numbers in the file of events whose order is not yet determined.
#[doc(hidden)]
#[derive(Debug, Default)]
pub struct Scattered {
    /// The position of the first of them. Events before it have their own number as their position.
    first: u32,
    names: Vec<u32>,
    /// The position of the next event.
    pub(super) next: Option<u32>,
    /// By row, the arguments that earlier completions without a result contained.
    pub(super) learned: FxHashMap<u32, u32>,
}

impl Scattered {
    /// Begins with an event that has the number `first`.
    pub(super) fn from(first: u32) -> Scattered {
        Scattered { first, next: Some(first), ..Scattered::default() }
    }

    /// Adds one event.
    pub(super) fn add(&mut self) {
        self.names.push(self.next.take().unwrap_or(NONE));
    }

    /// The number in the file of the event at this position.
    pub fn number(&self, place: u32) -> Option<u32> {
        let Some(at) = place.checked_sub(self.first) else { return Some(place) };
        self.names.get(at as usize).copied().filter(|name| *name != NONE)
    }
}

impl History {
    /// All events, in the order of the file.
    #[doc(hidden)]
    pub fn moments(&self) -> Vec<Moment> {
        let mut moments = Vec::with_capacity(2 * self.len() + self.notes.len());
        for row in 0..self.len() {
            let at = row as u32;
            let (begin, end) = (self.events[row].inv_index, self.events[row].res_index);
            if !self.is_alone(row) && begin != NONE {
                let time = self.events[row].inv_time;
                moments.push(Moment { time, index: begin, row: at, part: Part::Begin });
            }
            if end != NONE {
                let part = if self.is_alone(row) { Part::Alone } else { Part::End };
                moments.push(Moment { time: self.events[row].res_time, index: end, row: at, part });
            }
        }
        let notes = (0..).zip(&self.notes);
        moments.extend(notes.map(|(row, (index, time, _))| Moment {
            time: time.0,
            index: *index,
            row,
            part: Part::Note,
        }));
        moments.sort_unstable_by_key(|moment| moment.index);
        moments
    }

    /// The content of the event at one of the [`History::moments`].
    #[doc(hidden)]
    pub fn body(&self, moment: &Moment) -> EventBody<'_> {
        let row = moment.row as usize;
        if moment.part == Part::Note {
            return EventBody::Note(&self.notes[row].2);
        }
        let op = self.row(row);
        let given = |id| Datum::Given(self.values.copy(id));
        let call = Begin {
            process: op.process(),
            node: op.node(),
            f: op.f(),
            key: Some(self.rows[row].key).filter(|id| *id != NONE).map(given),
            arg: given(self.rows[row].arg),
        };
        if moment.part == Part::Begin {
            return EventBody::Begin(call);
        }
        let end = match op.status() {
            Status::Ok => End::Ok(given(self.rows[row].ret)),
            Status::Fail => End::Fail(op.reason().unwrap_or_default()),
            Status::Info => End::Info(op.reason().unwrap_or_default()),
        };
        match moment.part {
            // Only a completion without an invocation has a key of its own to compare.
            Part::End if self.events[row].inv_index != NONE => {
                EventBody::End(Begin { key: None, ..call }, end)
            }
            Part::End => EventBody::End(call, end),
            _ => EventBody::Alone(call, end),
        }
    }

    /// The argument that a completion without a result contains. That of the invocation on an
    /// earlier line does not count, since the two may belong to different operations.
    #[doc(hidden)]
    pub fn completion_arg(
        &self,
        moment: &Moment,
        scattered: &Scattered,
    ) -> Option<Datum<'static, 'static>> {
        let row = moment.row as usize;
        let value = if moment.part == Part::End && self.events[row].inv_index != NONE {
            scattered.learned.get(&moment.row).map(|id| self.values.copy(*id))
        } else {
            // Old logs have the reason in place of the value, but never a list.
            Some(self.values.copy(self.rows[row].arg)).filter(|value| value.list().is_some())
        };
        value.map(Datum::Given)
    }

    /// The flags of the operation of one of the [`History::moments`].
    #[doc(hidden)]
    pub fn marks(&self, moment: &Moment) -> Marks {
        if moment.part == Part::Note { Marks::NONE } else { self.rows[moment.row as usize].marks }
    }

    /// Puts events in the order of their timestamps.
    #[doc(hidden)]
    pub fn sort_by_time(&self, moments: &mut [Moment]) {
        moments.sort_by_key(|moment| moment.time);
        // A process that completes an operation and invokes the next within one tick of the clock
        // does both at the same time, and lines may have them in either order.
        let mut open = FxHashMap::<Process, bool>::default();
        for run in moments.chunk_by_mut(|a, b| a.time == b.time) {
            if run.len() > 1 {
                run.sort_by_key(|m| {
                    (m.part != Part::Note).then(|| self.row(m.row as usize).process())
                });
            }
            let process =
                |m: &Moment| (m.part != Part::Note).then(|| self.row(m.row as usize).process());
            for own in run.chunk_by_mut(|a, b| process(a) == process(b)) {
                let Some(process) = process(&own[0]) else { continue };
                let open = open.entry(process).or_default();
                alternate(own, *open);
                if let Some(last) = own.iter().rfind(|m| m.part != Part::Alone) {
                    *open = last.part == Part::Begin;
                }
            }
        }
    }

    /// These operations in the order of their timestamps: events get new numbers, and those with
    /// equal timestamps are concurrent.
    ///
    /// # Errors
    /// If a process then has two open operations, or completes one that it has not invoked; also if
    /// completions belong to other operations than before whose arguments were taken from them.
    pub fn by_time(&self) -> Result<History, IllFormed> {
        let mut moments = self.moments();
        self.sort_by_time(&mut moments);
        let mut builder = HistoryBuilder::new();
        let (mut open, mut regrouped) = (FxHashMap::default(), false);
        for moment in &moments {
            let time = Time(moment.time);
            match self.body(moment) {
                EventBody::Begin(call) => {
                    open.insert(call.process, moment.row);
                    builder.begin(time, call).map(drop)?;
                }
                EventBody::End(call, end) => {
                    let Begin { process, f, .. } = call;
                    regrouped |= open.get(&process) != Some(&moment.row);
                    if self.completed && regrouped {
                        return Err(IllFormed::NotOpen { process, f: f.to_owned() });
                    }
                    builder.end(time, process, Some(f), None, end)?;
                }
                EventBody::Alone(call, end) => builder.end_alone(time, call, end)?,
                EventBody::Note(note) => builder.note(time, note.clone())?,
            }
            // In this order a completion may belong to another operation than before.
            if moment.part != Part::End {
                builder.mark(self.marks(moment));
            }
        }
        let mut history = builder.finish();
        history.is_verbatim = self.is_verbatim;
        if regrouped {
            history.adopt_again();
        }
        Ok(history)
    }

    /// Whether an operation begins while another is open that ends later.
    #[doc(hidden)]
    pub fn overlaps(&self) -> bool {
        let mut ended = 0;
        self.ops().any(|op| {
            let overlaps = op.res_rank() != History::NEVER && op.inv_rank() < ended;
            if op.res_rank() != History::NEVER {
                ended = ended.max(op.res_rank());
            }
            overlaps
        })
    }
}

/// Orders the events of one process at one time so that invocations and completions alternate.
fn alternate(events: &mut [Moment], mut open: bool) {
    let begins = |moment: &Moment| moment.part == Part::Begin;
    let turns = (0..).zip(events.iter()).all(|(i, m)| begins(m) == ((i % 2 == 0) != open));
    if turns {
        return;
    }
    let (first, then): (Vec<Moment>, Vec<Moment>) = events.iter().partition(|m| begins(m));
    let (mut first, mut then) = (first.into_iter().peekable(), then.into_iter().peekable());
    for event in events {
        let next = match (first.peek().is_some(), then.peek().is_some()) {
            (true, true) if open => then.next(),
            (true, _) => first.next(),
            (false, _) => then.next(),
        };
        if let Some(next) = next {
            open = begins(&next);
            *event = next;
        }
    }
}

//! The order of events: that of their lines, of their indices or of their timestamps.
//!
//! If all timestamps are equal or missing, only the lines count.

use std::time::Duration;

use danso_vocab::reading::{End, EventBody, Moment, Part, Scattered};
use danso_vocab::{History, Time};

use super::assemble::Assembler;
use super::refusal::RowError;
use super::repair::Remark;

/// Real recorders write events in an order that differs from that of their timestamps by less.
const MAX_JITTER: Duration = Duration::from_millis(100);

/// Lines and timestamps of a history contradict each other: of two operations, one precedes the
/// other in one order, and is concurrent with it or later in the other.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Disorder {
    /// The first line that is too late or too early, if known.
    pub line: Option<usize>,
    /// The number of such lines.
    pub lines: u64,
    /// The greatest step back in time from one line to a later one.
    pub step: Duration,
    /// Whether lines are more reliable than timestamps: a recorder numbered them, operations
    /// overlap, and steps back are as small as those of real recorders.
    pub numbered: bool,
}

/// Compares timestamps with the order in which events are read.
#[derive(Debug, Default)]
pub(super) struct Steps {
    latest: u64,
    /// The latest invocation and the latest completion.
    begun: u64,
    ended: u64,
    /// Whether a timestamp is smaller than an earlier one.
    back: bool,
    contradictions: u64,
    greatest: u64,
}

impl Steps {
    /// Adds the next event; a completion without an outcome does not count. Returns whether lines
    /// and timestamps disagree about which operations are concurrent.
    #[inline]
    pub(super) fn see(&mut self, time: u64, part: Option<Part>) -> bool {
        if time < self.latest {
            return self.step_back(time, part);
        }
        self.latest = time;
        match part {
            Some(Part::Begin) => self.begun = time,
            Some(Part::End) => self.ended = time,
            _ => {}
        }
        false
    }

    #[cold]
    fn step_back(&mut self, time: u64, part: Option<Part>) -> bool {
        self.back = true;
        let (contradicts, step) = match part {
            Some(Part::Begin) => (time <= self.ended, self.ended.saturating_sub(time)),
            Some(Part::End) => (time < self.begun, self.begun.saturating_sub(time)),
            _ => (false, 0),
        };
        match part {
            Some(Part::Begin) => self.begun = self.begun.max(time),
            Some(Part::End) => self.ended = self.ended.max(time),
            _ => {}
        }
        if contradicts {
            self.contradictions += 1;
            self.greatest = self.greatest.max(step);
        }
        contradicts
    }

    pub(super) fn rescale(&mut self, factor: u64) {
        for time in [&mut self.latest, &mut self.begun, &mut self.ended, &mut self.greatest] {
            *time = time.saturating_mul(factor);
        }
    }

    pub(super) fn latest(&self) -> u64 {
        self.latest
    }

    pub(super) fn is_back(&self) -> bool {
        self.back
    }

    /// The contradiction, if there is any; `unit` is that of the timestamps, in nanoseconds.
    pub(super) fn disorder(
        &self,
        history: &History,
        indexed: bool,
        unit: u64,
        line: Option<usize>,
    ) -> Option<Disorder> {
        let step = Duration::from_nanos(self.greatest.saturating_mul(unit));
        // A program that writes one client after the other, or each operation when it is over,
        // numbers lines too; but then no operation overlaps another.
        let numbered = indexed && step <= MAX_JITTER && history.overlaps();
        let lines = self.contradictions;
        (lines > 0).then_some(Disorder { line, lines, step, numbered })
    }
}

/// Events that are not a history in the order of their lines.
pub(super) struct Unordered {
    events: History,
    numbers: Scattered,
    moments: Vec<Moment>,
}

/// What may determine their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OrderKey {
    Line,
    Index,
    Time,
}

impl Unordered {
    pub(super) fn new((events, numbers): (History, Scattered)) -> Unordered {
        let moments = events.moments();
        Unordered { events, numbers, moments }
    }

    fn number(&self, moment: &Moment) -> Option<u32> {
        self.numbers.number(moment.index)
    }

    /// Whether the file numbers events, each differently, but in another order than that of lines.
    pub(super) fn is_in_other_order(&self) -> bool {
        let numbers = self.moments.iter().map(|moment| self.number(moment));
        let Some(mut numbers) = numbers.collect::<Option<Vec<u32>>>() else { return false };
        let sorted = numbers.is_sorted();
        numbers.sort_unstable();
        !sorted && numbers.windows(2).all(|pair| pair[0] < pair[1])
    }

    /// Builds the history in some order. Also returns how its timestamps follow each other.
    ///
    /// # Errors
    /// If the events are not a history in that order.
    pub(super) fn assemble(
        &self,
        by: OrderKey,
        mut assembler: Assembler,
    ) -> Result<(Assembler, Steps), RowError> {
        let mut moments = self.moments.clone();
        match by {
            OrderKey::Line => {}
            OrderKey::Index => moments.sort_unstable_by_key(|moment| self.number(moment)),
            OrderKey::Time => self.events.sort_by_time(&mut moments),
        }
        let mut steps = Steps::default();
        for moment in &moments {
            assembler.at = moment.index as usize;
            assembler.marks = self.events.marks(moment);
            if by != OrderKey::Time
                && let Some(number) = self.number(moment)
            {
                assembler.index(number, false)?;
            }
            let time = Time(moment.time);
            match self.events.body(moment) {
                EventBody::Begin(call) => {
                    steps.see(moment.time, Some(Part::Begin));
                    assembler.begin(time, Some(call.process.0), call)?;
                }
                EventBody::End(call, end) | EventBody::Alone(call, end) => {
                    let known = !matches!(end, End::Info(_));
                    steps.see(moment.time, known.then_some(Part::End));
                    let process = Some(call.process.0);
                    let (key, value) = match &end {
                        End::Ok(value) => (call.key.clone(), value.clone()),
                        _ => (None, call.arg.clone()),
                    };
                    if !matches!(end, End::Ok(_))
                        && let Some(arg) = self.events.completion_arg(moment, &self.numbers)
                    {
                        assembler.learn(process, &arg);
                    }
                    let whole = || Ok((call.key.clone(), value));
                    assembler.end(time, process, call.f, key, end, whole)?;
                }
                EventBody::Note(note) => {
                    let noted = assembler.builder.note(time, note.clone());
                    noted.map_err(|error| RowError::whole(error.to_string()))?;
                }
            }
        }
        assembler.remarks.count_events();
        match by {
            OrderKey::Line => {}
            OrderKey::Index => assembler.remark(Remark::ByIndex),
            OrderKey::Time => assembler.remark(Remark::ByTime),
        }
        Ok((assembler, steps))
    }
}

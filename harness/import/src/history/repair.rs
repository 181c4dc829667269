//! [`Remarks`]: what was repaired, assumed or left out, reported once for each kind.

/// A property of an input that its user should know. The order is that of the notices.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Remark {
    /// Repaired: a process continued after an `info`.
    Reused,
    /// Repaired: a process invoked an operation while it had one open.
    Second,
    /// Repaired: a process completed an operation after its `info`.
    Late,
    /// Repaired or assumed: a completion without an invocation.
    Alone,
    /// Repaired: indices that do not increase.
    Renumbered,
    /// Read: lines in another order than their indices.
    ByIndex,
    /// Read: lines in an impossible order, unlike that of their timestamps.
    ByTime,
    /// Read: events sorted by time on request.
    Sorted,
    /// Repaired: an event of the harness of an unknown type.
    StrangeNote,
    /// Assumed: operations without f.
    NoF,
    /// Assumed: operations without process.
    NoProcess,
    /// Assumed: some events have timestamps and some have none.
    NoTime,
    /// Left out: lines of a log that are not operations.
    OtherLine,
    /// Left out: further lines of the text of an error.
    ErrorLine,
    /// Left out: comments.
    Comment,
    /// The last line is not terminated.
    OpenLine,
}

impl Remark {
    const ALL: [Remark; 16] = [
        Remark::Reused,
        Remark::Second,
        Remark::Late,
        Remark::Alone,
        Remark::Renumbered,
        Remark::ByIndex,
        Remark::ByTime,
        Remark::Sorted,
        Remark::StrangeNote,
        Remark::NoF,
        Remark::NoProcess,
        Remark::NoTime,
        Remark::OtherLine,
        Remark::ErrorLine,
        Remark::Comment,
        Remark::OpenLine,
    ];

    /// What happened and why it is safe.
    fn says(self) -> &'static str {
        match self {
            Remark::Reused => {
                "operations of a process that had an `info` were given to a new process: the unknown operation stays open, real-time order is untouched, and only checks of sessions see one session as two"
            }
            Remark::Second => {
                "operations begun while their process had one open were given to a new process, and the open one left with an unknown outcome, its end taken to be missing: that allows more orders and forbids none, so it may hide an anomaly but cannot invent one"
            }
            Remark::Late => {
                "ends of operations that had ended as `info` were dropped: the operation stays unknown, which allows more orders and forbids none, so it may hide an anomaly but cannot invent one"
            }
            Remark::Alone => {
                "ends without an invocation were taken for operations of their own, invoked right after the previous end of their process, or before everything else: that is the earliest they can have begun, so it may hide an anomaly but cannot invent one"
            }
            Remark::Renumbered => {
                "indices that did not grow were replaced: the order of the lines was taken for the order of events, which is so wherever lines are written as things happen"
            }
            Remark::ByIndex => {
                "the lines are not in the order of their indices; events were sorted by index"
            }
            Remark::ByTime => {
                "no history has its events in the order of these lines; they were sorted by time and numbered in that order"
            }
            Remark::Sorted => "events were sorted by time and numbered in that order",
            Remark::StrangeNote => {
                "events that are no client's and of unknown type were dropped: no check looks at them"
            }
            Remark::NoF => "events without f were taken for transactions (`txn`)",
            Remark::NoProcess => {
                "events without process were taken for one process an operation: no order within a session is assumed"
            }
            Remark::NoTime => {
                "events have no time though others have: the order of lines alone counts"
            }
            Remark::OtherLine => "other lines of the log were left out",
            Remark::ErrorLine => {
                "lines that are not events were taken for further lines of the error before them"
            }
            Remark::Comment => "comment lines were left out",
            Remark::OpenLine => {
                "the last line does not end with a line break: if it was cut off, that cannot be detected"
            }
        }
    }
}

/// The number of remarks of each kind, and the first position.
#[derive(Debug, Default)]
pub(super) struct Remarks {
    counts: [u64; Remark::ALL.len()],
    first: [First; Remark::ALL.len()],
}

/// Where something was first noticed.
#[derive(Clone, Copy, Debug, Default)]
pub(super) enum First {
    #[default]
    Never,
    /// At this byte of the current block.
    Byte(usize),
    Line(usize),
    /// At this event, counted from 0.
    Event(usize),
}

impl First {
    pub(super) fn note(&mut self, at: usize) {
        if matches!(self, First::Never) {
            *self = First::Byte(at);
        }
    }

    pub(super) fn settle(&mut self, line: impl Fn(usize) -> usize) {
        if let First::Byte(at) = *self {
            *self = First::Line(line(at));
        }
    }

    pub(super) fn line(self) -> Option<usize> {
        match self {
            First::Line(line) => Some(line),
            First::Never | First::Byte(_) | First::Event(_) => None,
        }
    }
}

impl Remarks {
    pub(super) fn add(&mut self, remark: Remark, at: usize) {
        self.counts[remark as usize] += 1;
        self.first[remark as usize].note(at);
    }

    /// Positions are those of events, not of bytes.
    pub(super) fn count_events(&mut self) {
        for first in &mut self.first {
            if let First::Byte(at) = *first {
                *first = First::Event(at);
            }
        }
    }

    /// Adds the remarks from another reading of the same events.
    pub(super) fn merge(&mut self, others: Remarks) {
        for (at, count) in others.counts.into_iter().enumerate().filter(|(_, count)| *count > 0) {
            self.counts[at] = count;
            self.first[at] = others.first[at];
        }
    }

    /// Converts positions in the current block to lines, before the block is discarded.
    pub(super) fn settle(&mut self, line: impl Fn(usize) -> usize) {
        for first in &mut self.first {
            first.settle(&line);
        }
    }

    /// The notices.
    pub(super) fn notices(&self) -> Vec<String> {
        let mut notices = Vec::new();
        for remark in Remark::ALL {
            let count = self.counts[remark as usize];
            if count == 0 {
                continue;
            }
            notices.push(match self.first[remark as usize] {
                // These concern the file as a whole.
                _ if matches!(remark, Remark::ByIndex | Remark::ByTime | Remark::Sorted) => {
                    remark.says().to_owned()
                }
                First::Line(line) => format!("{count}×, first in line {line}: {}", remark.says()),
                First::Event(event) => {
                    format!("{count}×, first at event {event}: {}", remark.says())
                }
                First::Never | First::Byte(_) => format!("{count}×: {}", remark.says()),
            });
        }
        notices
    }
}

//! [`Series`]: errors that mix with answers.
//!
//! An error after an answer is a *relapse*, and the number of answers before it is its *gap*. A series
//! has ended once a clean stretch is ten times as long as its longest gap. Until the deadline, it belongs
//! to the recovery from a fault. Several relapses after that have no cause.

use std::time::Duration;

use danso_vocab::Time;

use crate::attempt::{Attempt, Readings, Reply, Terms};

/// A clean stretch of this length ends any series.
pub const MAX_CLEAN_TIME: Duration = Duration::from_secs(30);
/// Otherwise it must be this many times as long as the longest gap.
const GAP_FACTOR: u64 = 10;
/// And it needs an answer for each error, up to this many, since a broken pool has answers too.
const IN_A_ROW: u64 = 5;
/// A timeout after this many answers is an occasional one, as on any busy machine, and no relapse.
const OCCASIONAL_GAP: u64 = 10;
/// Relapses count at most once in this time, so that one election is not many.
const RELAPSE_INTERVAL: Duration = Duration::from_millis(500);
/// Without a fault, errors may go on for this long.
const SHORT_OUTAGE: Duration = Duration::from_secs(5);
/// This many relapses without a cause show that errors keep recurring.
const LATE_RELAPSES: u32 = 5;
/// After this many relapses that the next faults have cut short, the system gets time to fail again.
const SUSPICIOUS_RELAPSES: u32 = 3;

/// See the [module](self).
#[derive(Clone, Copy, Debug)]
pub(crate) struct Series {
    /// From the invocation of the first error until the end of the last.
    pub(crate) span: (Time, Time),
    /// The readings of the clock at these two moments.
    began: Duration,
    last_error: Duration,
    errors: u64,
    /// The number of all answers when the last error was invoked, and of those since it ended.
    answers_before: u64,
    clean: u64,
    longest_gap: u64,
    relapses: u32,
    late_relapses: u32,
    last_relapse: Option<Time>,
}

impl Series {
    /// Adds an error that was invoked after this many answers. Returns the earlier series if the error
    /// begins a new one.
    pub(crate) fn add_error(
        series: &mut Option<Series>,
        attempt: Attempt,
        answers_before: u64,
        readings: Readings,
        terms: Terms,
    ) -> Option<Series> {
        let ended = series.take_if(|series| {
            let gap = answers_before.saturating_sub(series.answers_before);
            readings.invoked.saturating_sub(series.last_error) >= MAX_CLEAN_TIME
                || attempt.reply == Reply::Timeout && gap >= OCCASIONAL_GAP
        });
        let series = series.get_or_insert(Series {
            span: (attempt.invoked, attempt.ended),
            began: readings.invoked,
            last_error: readings.ended,
            errors: 0,
            answers_before,
            clean: 0,
            longest_gap: 0,
            relapses: 0,
            late_relapses: 0,
            last_relapse: None,
        });
        if answers_before > series.answers_before {
            series.longest_gap = series.longest_gap.max(answers_before - series.answers_before);
            series.answers_before = answers_before;
            series.add_relapse(attempt, readings, terms);
        }
        (series.span.1, series.last_error) = (attempt.ended, readings.ended);
        (series.errors, series.clean) = (series.errors + 1, 0);
        ended
    }

    fn add_relapse(&mut self, attempt: Attempt, readings: Readings, terms: Terms) {
        if self.last_relapse.is_some_and(|last| attempt.invoked - last < RELAPSE_INTERVAL) {
            return;
        }
        self.last_relapse = Some(attempt.invoked);
        self.relapses += 1;
        let allowed = if terms.has_cause { terms.deadline } else { SHORT_OUTAGE };
        let is_late = terms.ready.is_some() && readings.invoked >= self.began + allowed;
        self.late_relapses += u32::from(is_late);
    }

    pub(crate) fn add_answer(&mut self) {
        self.clean += 1;
    }

    pub(crate) fn keeps_recurring(self) -> bool {
        self.late_relapses >= LATE_RELAPSES
    }

    /// Whether the answers since its last error show that the operation works, at least for now.
    pub(crate) fn has_paused(self) -> bool {
        self.clean >= self.errors.min(IN_A_ROW)
    }

    /// Whether its gaps ask for a longer clean stretch than it has at this reading of the clock. Without a
    /// cause, one relapse is only a second short outage.
    pub(crate) fn may_continue(self, now: Duration, terms: Terms) -> bool {
        self.relapses > u32::from(!terms.has_cause)
            && is_too_short(
                self.clean,
                now.saturating_sub(self.last_error),
                self.longest_gap,
                terms,
            )
    }

    /// What the next period must still disprove, if this one ends now.
    pub(crate) fn suspicion(self, now: Duration, terms: Terms) -> Option<Suspicion> {
        let suspicion = Suspicion { gap: self.longest_gap, relapses: self.relapses };
        self.may_continue(now, terms).then_some(suspicion)
    }
}

/// The series of earlier periods that may not have ended, since no clean stretch has followed them.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Suspicion {
    gap: u64,
    relapses: u32,
}

impl Suspicion {
    pub(crate) fn and(self, other: Suspicion) -> Suspicion {
        Suspicion { gap: self.gap.max(other.gap), relapses: self.relapses + other.relapses }
    }

    /// Whether it remains after so many answers in this time.
    pub(crate) fn remains(self, answers: u64, time: Duration, terms: Terms) -> bool {
        is_too_short(answers, time, self.gap, terms)
    }

    pub(crate) fn is_strong(self) -> bool {
        self.relapses >= SUSPICIOUS_RELAPSES
    }
}

/// Whether so many answers in this time do not show that errors with this gap have ended.
fn is_too_short(answers: u64, time: Duration, gap: u64, terms: Terms) -> bool {
    answers < GAP_FACTOR * gap && time < terms.deadline.clamp(SHORT_OUTAGE, MAX_CLEAN_TIME)
}

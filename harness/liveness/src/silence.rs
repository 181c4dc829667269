//! [`Silence`]: the errors of an obligation since its last answer.

use std::time::Duration;

use danso_vocab::Time;

use crate::attempt::{Attempt, Readings, Terms};
use crate::obligations::Shortfall;

/// This many errors that began after the deadline show that an operation still fails then.
pub const LATE_ERRORS: u64 = 3;

/// Errors in a row.
#[derive(Clone, Copy, Debug)]
struct Streak {
    /// The reading of the clock from which its deadline counts.
    began: Duration,
    /// The number of its errors that began after that deadline.
    late: u64,
}

impl Streak {
    /// One that begins with this attempt. The reply before it may have ended later than that began.
    fn new(readings: Readings) -> Streak {
        Streak { began: readings.invoked.max(readings.previous), late: 0 }
    }

    fn add(&mut self, readings: Readings, terms: Terms) {
        let is_late = terms.ready.is_some() && readings.invoked >= self.began + terms.deadline;
        self.late += u64::from(is_late);
    }
}

/// See the [module](self).
#[derive(Clone, Copy, Debug)]
pub(crate) struct Silence {
    /// From the invocation of the first error until the end of the last.
    pub(crate) span: (Time, Time),
    pub(crate) errors: u64,
    all: Streak,
    /// The errors since the last one that may be a refusal.
    outages: Option<Streak>,
    /// Whether any such streak has missed the deadline.
    is_proven: bool,
}

impl Silence {
    /// Adds an error to the silence of an obligation, or begins one.
    pub(crate) fn add(
        silence: &mut Option<Silence>,
        attempt: Attempt,
        readings: Readings,
        terms: Terms,
    ) {
        let silence = silence.get_or_insert(Silence {
            span: (attempt.invoked, attempt.ended),
            errors: 0,
            all: Streak::new(readings),
            outages: None,
            is_proven: false,
        });
        silence.span.1 = attempt.ended;
        silence.errors += 1;
        silence.all.add(readings, terms);
        if attempt.reply.is_outage() {
            let outages = silence.outages.get_or_insert(Streak::new(readings));
            outages.add(readings, terms);
            silence.is_proven |= outages.late >= LATE_ERRORS;
        } else {
            silence.outages = None;
        }
    }

    /// How long it has lasted at this reading of the clock.
    pub(crate) fn lasted(self, now: Duration) -> Duration {
        now.saturating_sub(self.all.began)
    }

    /// Whether further errors would not change its shortfall.
    pub(crate) fn is_conclusive(self) -> bool {
        self.is_proven || self.all.late >= LATE_ERRORS && self.outages.is_none()
    }

    /// `None` while it is within the deadline.
    pub(crate) fn shortfall(self) -> Option<Shortfall> {
        match self.all.late {
            _ if self.is_proven => Some(Shortfall::Outage),
            0 => None,
            LATE_ERRORS.. => Some(Shortfall::Errors),
            _ => Some(Shortfall::Late),
        }
    }
}

//! [`Due`]: when the next wait or timer of a node ends.

/// A wait may end late by this part of its length, so that one step of the clocks ends several waits.
const LATENESS_DIVISOR: i64 = 16;
/// But never by more than a scheduler may delay a thread, which could change the order of timeouts.
const MAX_LATENESS_NS: i64 = 5_000_000;

/// Readings of the monotonic clock of the run, which includes the skipped time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Due {
    /// When the supervisor must act next.
    pub(super) earliest: i64,
    /// Up to when time may be skipped.
    pub(super) latest: i64,
}

impl Due {
    pub(super) const NEVER: Due = Due { earliest: i64::MAX, latest: i64::MAX };
    /// No time may be skipped, since a wait keeps the true time.
    pub(super) const HELD: Due = Due { earliest: i64::MAX, latest: 0 };

    /// The end of a wait of this length.
    pub(super) fn at(reading: i64, length: i64) -> Due {
        let lateness = (length / LATENESS_DIVISOR).clamp(0, MAX_LATENESS_NS);
        Due { earliest: reading, latest: reading.saturating_add(lateness) }
    }

    /// That of both.
    pub(super) fn and(self, other: Due) -> Due {
        Due { earliest: self.earliest.min(other.earliest), latest: self.latest.min(other.latest) }
    }

    pub(super) fn is_held(self) -> bool {
        self.latest == Due::HELD.latest
    }
}

//! [`Deadline`]: a reading of a node's clock, and the true time at which the clock reaches it.

use super::calls::Timeout;
use crate::clock::line::Line;
use crate::clock::page::Page;
use crate::clock::skew::{RATE_ONE, WALL, base, now};

/// A wait of this many nanoseconds, a year, outlasts every run. It also keeps the arithmetic in range.
pub(super) const ENDLESS_NS: i64 = 365 * 86_400 * 1_000_000_000;

/// See the [module](self).
#[derive(Clone, Copy, Debug)]
pub(super) struct Deadline {
    pub(super) clock: usize,
    pub(super) reading: i64,
    /// The reading of the true clock at which the kernel ends the wait.
    pub(super) native: i64,
}

impl Deadline {
    /// As in the kernel, a relative timeout counts on the monotonic clock.
    pub(super) fn new(timeout: Timeout, page: &Page) -> Deadline {
        if timeout.is_absolute {
            let reading = timeout.nanos;
            return Deadline { clock: timeout.clock as usize, reading, native: reading };
        }
        let clock = libc::CLOCK_MONOTONIC as usize;
        let now = now(libc::CLOCK_MONOTONIC);
        let reading = page.line(clock).at(now + page.skipped()).saturating_add(timeout.nanos);
        Deadline { clock, reading, native: now.saturating_add(timeout.nanos) }
    }

    pub(super) fn is_wall(self) -> bool {
        WALL.contains(&self.clock)
    }

    /// The parameters of its clock, and the reading of the run: the true one, and the skipped time.
    pub(super) fn read(self, page: &Page) -> (Line, i64) {
        (page.line(self.clock), now(base(self.clock)) + page.skipped())
    }

    /// The reading of the run's monotonic clock at which it is reached, unless a fault changes that.
    pub(super) fn reached_at(self, page: &Page) -> i64 {
        let (line, now) = self.read(page);
        self.distance(&line, now) + run_time(page)
    }

    /// The next deadline of a timer with this interval, after those that it has missed.
    pub(super) fn repeated(self, interval: i64, page: &Page) -> Deadline {
        let (line, now) = self.read(page);
        let missed = (line.at(now) - self.reading).max(0) / interval;
        Deadline {
            reading: self.reading.saturating_add((missed + 1).saturating_mul(interval)),
            ..self
        }
    }

    /// The nanoseconds by which its clock has yet to advance.
    pub(super) fn rest(self, page: &Page) -> i64 {
        let (line, now) = self.read(page);
        self.reading.saturating_sub(line.at(now)).max(0)
    }

    /// The true nanoseconds from `now` until a clock with these parameters first reaches it.
    pub(super) fn distance(self, line: &Line, now: i64) -> i64 {
        let steady = Line { strobe_every: 0, ..*line };
        let plain = first_reaching(&steady, self.reading, now);
        if line.strobe_every <= 0 {
            return plain - now;
        }
        let (from, every) = (line.strobe_from, line.strobe_every);
        let in_phase = |t: i64, has_jumped: bool| match (t - from).div_euclid(every) {
            ..0 if has_jumped => from,
            interval if interval < 0 || (interval % 2 == 0) == has_jumped => t,
            interval => from.saturating_add((interval + 1).saturating_mul(every)),
        };
        let jumped = first_reaching(&steady, self.reading.saturating_sub(line.strobe_by), now);
        in_phase(plain, false).min(in_phase(jumped, true)) - now
    }
}

/// The reading of the run's monotonic clock, in a process with the true clocks.
pub(super) fn run_time(page: &Page) -> i64 {
    now(libc::CLOCK_MONOTONIC) + page.skipped()
}

/// The first true time from `now` on at which a clock without a strobe has at least this reading.
fn first_reaching(line: &Line, reading: i64, now: i64) -> i64 {
    let (mut t, never) = (now, now + ENDLESS_NS);
    // The rate is constant up to each of these times.
    for end in [line.anchor, line.anchor.saturating_add(line.slew_for), never] {
        let (end, missing) = (end.clamp(t, never), reading.saturating_sub(line.at(t)));
        if missing <= 0 {
            break;
        }
        let speed = i128::from(RATE_ONE + line.slope(t));
        let needed =
            (speed > 0).then(|| (i128::from(missing) * i128::from(RATE_ONE) + speed - 1) / speed);
        t += needed.unwrap_or(i128::MAX).min((end - t).into()) as i64;
    }
    t
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_distance_is_that_of_a_search_step_by_step(
            rates in [-1..3_i64, -1..3_i64, 0..2_i64], anchor in 900..1_100_i64, slew_for in 0..100_i64,
            offset in -200..200_i64, strobe_every in 0..20_i64, strobe_by in -100..100_i64,
            reading in 700..1_400_i64,
        ) {
            let [rate, before, slew] = rates.map(|rate| rate * RATE_ONE);
            let line = Line {
                anchor, offset, rate, before, slew, slew_for,
                strobe_from: anchor, strobe_every, strobe_by, ..Line::default()
            };
            let distance = Deadline { clock: 0, reading, native: 0 }.distance(&line, 1_000);
            let searched = (0..3_000).find(|later| line.at(1_000 + later) >= reading);
            prop_assert_eq!(distance, searched.unwrap_or(ENDLESS_NS));
        }
    }
}

//! [`Clock`]: converts the timestamps of any tool to nanoseconds.
//!
//! They are whole numbers or fractions, as numbers or as text, since the start of the test or since
//! 1970, in any unit; or dates. Some of that shows only when all timestamps have been read, so
//! readers keep what [`Clock::int`] and [`Clock::text`] return and convert it at the end:
//!
//! ```text
//! let mut clock = Clock::new(options.time_unit);
//! let time = clock.int(count)?;           // or `clock.text("0.5")?`
//! let factor = clock.rescale();           // multiplies everything read before `time`; mostly None
//! let factor = clock.finish(least, greatest);
//! ```
//!
//! Without a given unit, fractions are seconds, the unit of a Unix timestamp follows from its
//! number of digits, and other whole numbers are nanoseconds.

use super::{TimeUnit, WrittenTime};

/// Reads the timestamps of one history.
#[derive(Debug, Default)]
pub(super) struct Clock {
    /// Nanoseconds per unit, once known. Until then whole numbers are returned unchanged.
    pub(super) scale: Option<u64>,
    rescale: Option<u64>,
    /// Whether there was a whole number with a decimal point. Data frames write all numbers of a
    /// column like this if one is missing.
    pub(super) pointed: bool,
}

impl Clock {
    pub(super) fn new(unit: Option<TimeUnit>) -> Clock {
        Clock { scale: unit.map(TimeUnit::nanos), ..Clock::default() }
    }

    /// Reads a whole number. `None` if it is negative or too large.
    #[inline]
    pub(super) fn int(&self, count: i64) -> Option<u64> {
        u64::try_from(count).ok()?.checked_mul(self.scale.unwrap_or(1))
    }

    /// Reads a number with or without a fraction or unit (`12`, `0.5`, `1.5ms`), or a date.
    pub(super) fn text(&mut self, text: &str) -> Option<u64> {
        let text = text.trim();
        if let Ok(count) = text.parse() {
            return self.int(count);
        }
        self.written(WrittenTime::parse(text)?)
    }

    /// Converts a timestamp that is not a plain integer.
    pub(super) fn written(&mut self, time: WrittenTime) -> Option<u64> {
        let time = match time {
            WrittenTime::Number(number, None) if self.scale.is_none() && number.fraction == 0 => {
                self.pointed = true;
                return Some(number.whole);
            }
            WrittenTime::Number(number, None) => {
                let scale = *self.scale.get_or_insert_with(|| {
                    let unit =
                        TimeUnit::from_unix_time(number.whole).unwrap_or(TimeUnit::Seconds).nanos();
                    self.rescale = Some(unit);
                    unit
                });
                return number.times(scale);
            }
            // Both determine the unit, so there is nothing left to detect.
            WrittenTime::Number(number, Some(unit)) => number.times(unit.nanos())?,
            WrittenTime::Date { nanos, .. } => nanos,
            WrittenTime::Unset => return None,
        };
        self.scale.get_or_insert(1);
        Some(time)
    }

    /// The factor for everything read before the last timestamp. The first fraction shows that the
    /// whole numbers before it were not nanoseconds.
    pub(super) fn rescale(&mut self) -> Option<u64> {
        self.rescale.take()
    }

    /// The factor for everything read, given the least and the greatest value.
    pub(super) fn finish(&self, least: u64, greatest: u64) -> u64 {
        let unit = TimeUnit::from_unix_time(least)
            .filter(|unit| Some(*unit) == TimeUnit::from_unix_time(greatest));
        match unit {
            _ if self.scale.is_some() => 1,
            // As nanoseconds these would be some seconds or minutes after the start, which is what
            // they are if they differ by more than days in the greater unit.
            Some(TimeUnit::Seconds) if greatest - least > 1_000_000 => 1,
            Some(TimeUnit::Millis) if greatest - least > 1_000_000_000 => 1,
            Some(unit) => unit.nanos(),
            // No test takes less than a millisecond, or 11 days.
            None if self.pointed && greatest < 1_000_000 => TimeUnit::Seconds.nanos(),
            None => 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads timestamps as a reader of histories does.
    fn read(unit: Option<TimeUnit>, texts: &[&str]) -> Vec<u64> {
        let mut clock = Clock::new(unit);
        let mut times: Vec<u64> = Vec::new();
        for text in texts {
            let time = clock.text(text).unwrap_or_else(|| panic!("{text}"));
            if let Some(factor) = clock.rescale() {
                times.iter_mut().for_each(|time| *time *= factor);
            }
            times.push(time);
        }
        let least = *times.iter().min().unwrap();
        let factor = clock.finish(least, *times.iter().max().unwrap());
        let dated = TimeUnit::from_unix_time(least * factor) == Some(TimeUnit::Nanos);
        times.into_iter().map(|time| (time - if dated { least } else { 0 }) * factor).collect()
    }

    #[test]
    fn units_are_detected() {
        let cases: [(&[&str], [u64; 2]); 16] = [
            (&["0", "1500"], [0, 1500]),
            (&["0", "1.5"], [0, 1_500_000_000]),
            (&["0.0", "1.5"], [0, 1_500_000_000]),
            (&["1.0", "2.0"], [1_000_000_000, 2_000_000_000]),
            (&["0.0", "2000000.0"], [0, 2_000_000]),
            (&["1765000000.0", "1765000002.0"], [0, 2_000_000_000]),
            (&["2", "2.25"], [2_000_000_000, 2_250_000_000]),
            (&["1.5ms", "20 us"], [1_500_000, 20_000]),
            (&["1765000000", "1765000002"], [0, 2_000_000_000]),
            (&["1765000000.25", "1765000001"], [0, 750_000_000]),
            (&["1765000000123", "1765000000125"], [0, 2_000_000]),
            (&["1765000000123.5", "1765000000125"], [0, 1_500_000]),
            (&["1765000000123456", "1765000000123458"], [0, 2000]),
            (&["1765000000123456789", "1765000000123456790"], [0, 1]),
            (&["2026-11-21T21:54:11.5Z", "2026-11-21 21:54:12"], [0, 500_000_000]),
            // Jepsen's: 1.5 s and 90 s after the start.
            (&["1500000000", "90000000000"], [1_500_000_000, 90_000_000_000]),
        ];
        for (texts, want) in cases {
            assert_eq!(read(None, texts), want, "{texts:?}");
        }
        assert_eq!(read(Some(TimeUnit::Millis), &["1", "2.5"]), [1_000_000, 2_500_000]);
        for text in
            ["", ".", "soon", "-5", "1.2.3", "inf", "5 parsecs", "1,500ms", "2026-13-01T00:00:00Z"]
        {
            assert_eq!(Clock::default().text(text), None, "{text}");
        }
    }
}

//! [`Time`]: nanoseconds since the start of the run, from one monotonic clock.

pub(crate) mod nanos;

use std::fmt;
use std::ops::{Add, Sub};
use std::time::Duration;

use jiff::SignedDuration;
use serde::{Deserialize, Serialize};

/// An instant of the run, in ns since its start. Only the recorder creates new ones.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize,
)]
pub struct Time(pub u64);

impl Time {
    /// The start of the run.
    pub const ZERO: Time = Time(0);

    /// Seconds since the start, for plots and people.
    pub fn secs(self) -> f64 {
        self.0 as f64 / 1e9
    }

    /// The time passed since the start of the run.
    pub fn since_start(self) -> Duration {
        Duration::from_nanos(self.0)
    }
}

impl From<Duration> for Time {
    fn from(d: Duration) -> Self {
        Time(u64::try_from(d.as_nanos()).unwrap_or(u64::MAX))
    }
}

impl Add<Duration> for Time {
    type Output = Time;

    fn add(self, d: Duration) -> Time {
        Time(self.0.saturating_add(Time::from(d).0))
    }
}

impl Sub for Time {
    type Output = Duration;

    /// The span from `earlier` to `self`; zero if `earlier` is later.
    fn sub(self, earlier: Time) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }
}

impl fmt::Display for Time {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{:.3} s", self.secs())
    }
}

/// The duration that users write with its unit, as in `30s`, `500ms` or `1m 30s`; also `1:30:00` and
/// ISO 8601's `PT1M30S`.
///
/// # Errors
/// If it is not one, or negative: the text, and how to write it.
pub fn parse_duration(text: &str) -> Result<Duration, String> {
    if has_ambiguous_comma(text) {
        return Err(format!(
            "`{text}` is ambiguous: leave out the comma if it separates thousands, or write a decimal point"
        ));
    }
    // Keyboards have two letters mu.
    let mut written = text.trim().replace('\u{3bc}', "\u{b5}");
    // Programs print floats with more decimals than the nine that jiff reads.
    if let Some(first) = written.rfind('.').map(|point| point + 1) {
        let decimals = digits(&written[first..]);
        written.replace_range(first + decimals.min(9)..first + decimals, "");
    }
    // 1:99:99 is more likely a mistake than 2:40:39.
    let below_60 = |part: &str| {
        let whole = part.split(['.', ',']).next().unwrap_or_default();
        whole.parse::<u8>().is_ok_and(|whole| whole < 60)
    };
    written
        .parse::<SignedDuration>()
        .ok()
        .filter(|_| written.split(':').skip(1).all(below_60))
        .and_then(|duration| Duration::try_from(duration).ok())
        .ok_or_else(|| format!("`{text}` is not a time: write 30s, 500ms or 1m 30s"))
}

/// Whether a comma may separate thousands as well as decimals: `1,500`, but not `0,500` or `1,5`.
#[doc(hidden)]
pub fn has_ambiguous_comma(text: &str) -> bool {
    text.match_indices(',').any(|(at, _)| {
        let before = text[..at].trim_end_matches(|c: char| c.is_ascii_digit());
        let whole = &text[before.len()..at];
        let may_be_thousands = (1..=3).contains(&whole.len()) && !whole.starts_with('0');
        may_be_thousands && !before.ends_with(':') && digits(&text[at + 1..]) == 3
    })
}

/// The number of digits that a text begins with.
#[doc(hidden)]
pub fn digits(text: &str) -> usize {
    text.bytes().take_while(u8::is_ascii_digit).count()
}

/// A duration for people: `850 ns`, `1.2 ms`, `3.400 s`.
pub fn human(d: Duration) -> String {
    let ns = d.as_nanos();
    match ns {
        0..1_000 => format!("{ns} ns"),
        1_000..1_000_000 => format!("{:.1} µs", ns as f64 / 1e3),
        1_000_000..1_000_000_000 => format!("{:.1} ms", ns as f64 / 1e6),
        _ => format!("{:.3} s", d.as_secs_f64()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arithmetic_saturates() {
        assert_eq!(Time(5) - Time(9), Duration::ZERO);
        assert_eq!(Time(u64::MAX) + Duration::from_secs(1), Time(u64::MAX));
    }

    #[test]
    fn durations_are_read_with_their_unit() {
        for (text, ms) in [
            ("30s", 30_000),
            ("500ms", 500),
            (" 1m 30s ", 90_000),
            ("2m", 120_000),
            ("1.5s", 1_500),
            ("1,5 sec", 1_500),
            ("0.5 h", 1_800_000),
            ("2 minutes, 5 seconds", 125_000),
            ("1h30m", 5_400_000),
            ("1:30:00.5", 5_400_500),
            ("PT1M30.5S", 90_500),
            ("+5s", 5_000),
            ("0s", 0),
            ("0,500s", 500),
            ("0:00:01,500", 1_500),
            ("100:0:0", 360_000_000),
            ("2000\u{3bc}s", 2),
            ("2000 \u{b5}secs", 2),
            ("1.500000000000s", 1_500),
        ] {
            assert_eq!(parse_duration(text), Ok(Duration::from_millis(ms)), "{text}");
        }
        for text in
            ["", "5", "-5s", "3 parsecs", "5s 5m", "5s 5s", "s", "1..5s", "1d", "PT", "5s,", "1:30"]
        {
            assert!(parse_duration(text).unwrap_err().contains("write 30s"), "{text}");
        }
    }

    #[test]
    fn doubtful_durations_are_rejected() {
        for text in ["1:99:99", "0:60:00", "0:00:60.5", "1.5s 2m", "1.5s 2s", "1.5.5s", "5s ago"] {
            assert!(parse_duration(text).unwrap_err().contains("write 30s"), "{text}");
        }
        // Only the last unit may have a fraction.
        for text in ["1.5m 10s", "1.5 hours, 0.5 min", "pt1.5m10s"] {
            assert!(parse_duration(text).unwrap_err().contains("write 30s"), "{text}");
        }
        for text in ["1,500ms", "12,000 s", "1m 1,500ms", "1,000,000ns"] {
            assert!(parse_duration(text).unwrap_err().contains("ambiguous"), "{text}");
        }
    }

    #[test]
    fn spans_read_well() {
        assert_eq!(human(Duration::from_nanos(850)), "850 ns");
        assert_eq!(human(Duration::from_micros(1200)), "1.2 ms");
        assert_eq!(human(Duration::from_millis(3400)), "3.400 s");
    }
}

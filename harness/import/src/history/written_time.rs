//! [`WrittenTime`]: one timestamp, in any notation that histories and the rows of sagas may use.

use danso_vocab::Timestamp;
use danso_vocab::reading::{digits, has_ambiguous_comma};

use super::TimeUnit;

const SECOND: u64 = 1_000_000_000;
const DAY: u64 = 24 * 60 * 60 * SECOND;
/// Seconds since 1970 of the years in which histories are recorded: 2014 to 2042. No test lasts
/// that long, so a number in this range is not a time since the start.
const PLAUSIBLE_UNIX_SECONDS: std::ops::Range<u64> = 1_400_000_000..2_300_000_000;
/// What Go, .NET, MySQL, SQL Server, spreadsheets and zones west of Greenwich make of no time.
const UNSET_DATES: [&str; 7] = [
    "0001-01-01",
    "0000-00-00",
    "1753-01-01",
    "1899-12-30",
    "1900-01-01",
    "1969-12-31",
    "9999-12-31",
];

impl TimeUnit {
    /// Nanoseconds in one.
    pub fn nanos(self) -> u64 {
        match self {
            TimeUnit::Seconds => SECOND,
            TimeUnit::Millis => 1_000_000,
            TimeUnit::Micros => 1_000,
            TimeUnit::Nanos => 1,
        }
    }

    /// As in `ms`.
    pub fn symbol(self) -> &'static str {
        match self {
            TimeUnit::Seconds => "s",
            TimeUnit::Millis => "ms",
            TimeUnit::Micros => "us",
            TimeUnit::Nanos => "ns",
        }
    }

    /// The unit in which a number is a Unix time from 2014 to 2042, if there is one.
    pub fn from_unix_time(count: u64) -> Option<TimeUnit> {
        [TimeUnit::Seconds, TimeUnit::Millis, TimeUnit::Micros, TimeUnit::Nanos]
            .into_iter()
            .find(|unit| PLAUSIBLE_UNIX_SECONDS.contains(&(count / (SECOND / unit.nanos()))))
    }
}

/// A timestamp as a file has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum WrittenTime {
    /// A number, and the unit that follows it.
    Number(Decimal, Option<TimeUnit>),
    /// A date.
    Date {
        /// Nanoseconds since 1970.
        nanos: u64,
        /// The nanoseconds that its last digit stands for; see [`Decimal::resolution`].
        resolution: u64,
        /// Whether it names its time zone. If not, it is read as UTC.
        has_zone: bool,
    },
    /// A date that stands for no time, such as `0001-01-01`.
    Unset,
}

impl WrittenTime {
    /// Reads `12`, `0.5`, `1.5ms` or a date. A date whose day and month could be swapped is `None`.
    pub fn parse(text: &str) -> Option<WrittenTime> {
        let text = text.trim();
        if let Some(number) = Decimal::parse(text) {
            return Some(WrittenTime::Number(number, None));
        }
        let with_unit = || {
            let (number, unit) = text.split_at(text.find(char::is_alphabetic)?);
            let parsed = Decimal::parse(number.trim_end()).filter(|_| !has_ambiguous_comma(number));
            Some(WrittenTime::Number(parsed?, Some(unit.parse().ok()?)))
        };
        // With an offset to the east, this day begins before 1970.
        let mut unset = UNSET_DATES.iter().chain(&["1970-01-01"]);
        date(text)
            .or_else(with_unit)
            .or_else(|| unset.any(|day| text.starts_with(day)).then_some(WrittenTime::Unset))
            .or_else(|| date(&from_spreadsheet(text)?))
    }
}

/// A number with a fraction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Decimal {
    /// Its whole part.
    pub whole: u64,
    /// Its fraction in billionths.
    pub fraction: u64,
    /// The number of digits after its point.
    pub decimals: usize,
}

impl Decimal {
    fn parse(text: &str) -> Option<Decimal> {
        if text.contains(['e', 'E']) {
            // Printed in full, it has no exponent.
            let number: f64 = text.parse().ok()?;
            return Decimal::parse(&number.to_string()).filter(|_| number.is_finite());
        }
        let (whole, rest) = text.split_at(digits(text));
        let fraction = if rest.is_empty() { rest } else { rest.strip_prefix(['.', ','])? };
        let decimals = fraction.len();
        if digits(fraction) < decimals || whole.len() + decimals == 0 {
            return None;
        }
        let padded = fraction.bytes().chain(std::iter::repeat(b'0')).take(9);
        Some(Decimal {
            whole: if whole.is_empty() { 0 } else { whole.parse().ok()? },
            fraction: padded.fold(0, |sum, digit| sum * 10 + u64::from(digit - b'0')),
            decimals,
        })
    }

    /// Its nanoseconds, given those of its unit; `None` if they are too many.
    pub fn times(self, unit: u64) -> Option<u64> {
        let fraction = self.fraction * (unit / SECOND) + self.fraction * (unit % SECOND) / SECOND;
        self.whole.checked_mul(unit)?.checked_add(fraction)
    }

    /// The nanoseconds that its last digit stands for. Programs leave out zeros at the end of a
    /// fraction, so a fraction counts as at least three digits.
    pub fn resolution(self, unit: u64) -> u64 {
        resolution(unit, self.decimals)
    }
}

fn resolution(unit: u64, decimals: usize) -> u64 {
    match decimals {
        0 => unit,
        _ => (unit / 10_u64.pow(decimals.clamp(3, 9) as u32)).max(1),
    }
}

fn date(text: &str) -> Option<WrittenTime> {
    let new = |time: Timestamp, resolution, has_zone| {
        let nanos = time.since_1970().as_nanos().try_into().ok()?;
        Some(WrittenTime::Date { nanos, resolution, has_zone })
    };
    let Some((time, rest)) = Timestamp::read(text) else {
        return new(text.parse().ok()?, DAY, false);
    };
    let read = &text[..text.len() - rest.len()];
    let time_of_day = read.rsplit(['T', 't', ' ']).next()?;
    let zone = time_of_day.find(['Z', 'z', '+', '-']);
    let clock = &time_of_day[..zone.unwrap_or(time_of_day.len())];
    let resolution = match clock.split_once(['.', ',']) {
        Some((_, fraction)) => resolution(SECOND, fraction.len()),
        None if clock.len() <= "00:00".len() => 60 * SECOND,
        None => SECOND,
    };
    match rest {
        "" => new(time, resolution, zone.is_some()),
        " UTC" | " GMT" | " Z" => new(time, resolution, true),
        _ if rest.starts_with('[') && rest.ends_with(']') => new(time, resolution, zone.is_some()),
        // Go and SQL Server write a space before the offset; Go adds the name of the zone.
        _ if rest.starts_with(" +") || rest.starts_with(" -") => {
            let offset = rest.split_whitespace().next()?;
            new(format!("{read}{offset}").parse().ok()?, resolution, true)
        }
        _ => None,
    }
}

/// `3/22/2026 9:00:00 PM`, `22.03.2026 21:00:00` or `2026-03-22 9:00:00` in the notation of SQL.
fn from_spreadsheet(text: &str) -> Option<String> {
    let (day, time) = text.split_once(' ')?;
    let parts = day.trim_end_matches(',').split(['/', '.', '-']).map(|part| part.parse().ok());
    let [year, month, day]: [u16; 3] = match parts.collect::<Option<Vec<u16>>>()?[..] {
        [year @ 1970..=9999, month, day] => [year, month, day],
        [a, b, year @ 1970..=9999] if day.contains('.') || a > 12 || a == b => [year, b, a],
        [month, day @ 13..=31, year @ 1970..=9999] => [year, month, day],
        _ => return None,
    };
    let (hour, rest) = time.trim_start().split_once(':')?;
    let hour: u8 = hour.parse().ok()?;
    let (hour, rest) = match rest.split_once(char::is_whitespace) {
        Some((rest, "AM" | "am")) if hour <= 12 => (hour % 12, rest),
        Some((rest, "PM" | "pm")) if hour <= 12 => (hour % 12 + 12, rest),
        _ => (hour, rest),
    };
    Some(format!("{year}-{month:02}-{day:02} {hour:02}:{rest}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_have_a_resolution() {
        for (text, resolution, has_zone) in [
            ("2026-03-22T21:00:00.000000Z", 1_000, true),
            ("2026-03-22 22:00:00.0 +0100 CET m=+0.001", 1_000_000, true),
            ("2026-03-22 21:00:00 UTC", SECOND, true),
            ("2026-03-22 16:00-05:00", 60 * SECOND, true),
            ("3/22/2026 9:00:00 PM", SECOND, false),
            ("22/03/2026 21:00", 60 * SECOND, false),
            ("22.3.2026 21:00:00,000", 1_000_000, false),
        ] {
            let wanted = WrittenTime::Date { nanos: 1_774_213_200 * SECOND, resolution, has_zone };
            assert_eq!(WrittenTime::parse(text), Some(wanted), "{text}");
        }
        for text in ["3/4/2026 9:00:00", "3/22/26 9:00", "2026-03-22 21:00:00 CST", "00:01.2"] {
            assert_eq!(WrittenTime::parse(text), None, "{text}");
        }
        for text in ["0001-01-01 00:00:00 +0000 UTC", "0000-00-00 00:00:00", "9999-12-31"] {
            assert_eq!(WrittenTime::parse(text), Some(WrittenTime::Unset), "{text}");
        }
    }
}

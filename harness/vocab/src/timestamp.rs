//! [`Timestamp`]: dates with a time of day, as people and programs write them.

use std::fmt;
use std::ops::Sub;
use std::str::FromStr;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use jiff::civil::{Date, Time};
use jiff::fmt::strtime::BrokenDownTime;
use jiff::tz::Offset;

use crate::time::digits;

/// A date with a time of day, in UTC; none is before 1970.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Timestamp(Duration);

impl Timestamp {
    /// The time since the start of 1970.
    pub fn since_1970(self) -> Duration {
        self.0
    }

    /// As in `2026-11-21`.
    pub fn date(self) -> String {
        self.formatted("%Y-%m-%d")
    }

    /// As in `21:54:11`.
    pub fn time_of_day(self) -> String {
        self.formatted("%H:%M:%S")
    }

    /// As in `20261121T215411Z`, for names of files.
    pub fn compact(self) -> String {
        self.formatted("%Y%m%dT%H%M%SZ")
    }

    /// Reads the timestamp at the start of a text: `2026-11-21T21:54:11.123Z`, `2026/11/21
    /// 21:54:11`, `20261121T215411Z`, `21 Nov 2026 21:54:11.123`. One without a time zone counts as
    /// UTC, and a leap second as the last nanosecond of its minute. Also returns the rest of the text.
    pub fn read(text: &str) -> Option<(Timestamp, &str)> {
        let (date, rest) = date(text)?;
        let is_compact = digits(text) == 8 && !rest.starts_with(' ');
        let (time, rest) = time_of_day(rest.strip_prefix(['T', 't', ' '])?, is_compact)?;
        let (offset, rest) = offset(rest)?;
        let utc = offset.to_timestamp(date.to_datetime(time)).ok()?;
        Some((Timestamp(utc.as_duration().try_into().ok()?), rest))
    }

    fn formatted(self, format: &str) -> String {
        let since_1970 = self.0.try_into().ok();
        let time = since_1970.and_then(|since| jiff::Timestamp::from_duration(since).ok());
        time.unwrap_or(jiff::Timestamp::MAX).strftime(format).to_string()
    }
}

impl From<SystemTime> for Timestamp {
    fn from(time: SystemTime) -> Timestamp {
        Timestamp(time.duration_since(UNIX_EPOCH).unwrap_or_default())
    }
}

impl Sub<Duration> for Timestamp {
    type Output = Timestamp;

    fn sub(self, earlier: Duration) -> Timestamp {
        Timestamp(self.0.saturating_sub(earlier))
    }
}

/// As in `2026-11-21T21:54:11Z`; the precision is the number of decimals.
impl fmt::Display for Timestamp {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match out.precision().unwrap_or(0).min(9) {
            0 => out.write_str(&self.formatted("%Y-%m-%dT%H:%M:%SZ")),
            digits => out.write_str(&self.formatted(&format!("%Y-%m-%dT%H:%M:%S%.{digits}fZ"))),
        }
    }
}

impl FromStr for Timestamp {
    type Err = ();

    /// Reads a text that contains nothing else, except for the name of the time zone that some
    /// programs add in brackets. The time of day may be left out.
    fn from_str(text: &str) -> Result<Timestamp, ()> {
        let (time, rest) = Timestamp::read(text)
            .or_else(|| Some((Timestamp::read(&format!("{text}T00:00"))?.0, "")))
            .ok_or(())?;
        let named = rest.starts_with('[') && rest.ends_with(']');
        if rest.is_empty() || named { Ok(time) } else { Err(()) }
    }
}

/// What a text begins with in the notation of `strptime`, and the rest.
fn prefix<'t>(format: &str, text: &'t str) -> Option<(BrokenDownTime, &'t str)> {
    let (parsed, len) = BrokenDownTime::parse_prefix(format, text).ok()?;
    Some((parsed, text.get(len..)?))
}

fn date(text: &str) -> Option<(Date, &str)> {
    let format = match digits(text) {
        4 if text[4..].starts_with('/') => "%Y/%m/%d",
        4 => "%Y-%m-%d",
        8 => "%Y%m%d",
        1 | 2 => "%d %b %Y",
        _ => return None,
    };
    let (date, rest) = prefix(format, text)?;
    Some((date.to_date().ok()?, rest))
}

/// Seconds are optional. Only a compact date may have a time without colons.
fn time_of_day(text: &str, is_compact: bool) -> Option<(Time, &str)> {
    let format = match digits(text) {
        2 if text.get(5..6) == Some(":") && digits(text.get(6..)?) == 2 => "%H:%M:%S",
        2 if text.get(5..6) != Some(":") && digits(text.get(3..)?) == 2 => "%H:%M",
        6 if is_compact => "%H%M%S",
        4 if is_compact => "%H%M",
        _ => return None,
    };
    let (time, mut rest) = prefix(format, text)?;
    // jiff reads a leap second as 59, which would put it before most of that second.
    let is_leap = text[..text.len() - rest.len()].ends_with("60");
    let mut nanos = 0;
    // Programs also write a comma, and more than nine decimals.
    if let Some(decimals) = rest.strip_prefix(['.', ',']) {
        let count = digits(decimals);
        if count > 0 {
            nanos = prefix("%f", &decimals[..count.min(9)])?.0.subsec_nanosecond()?;
        }
        rest = &decimals[count..];
    }
    let nanos = if is_leap { 999_999_999 } else { nanos };
    Some((time.to_time().ok()?.with().subsec_nanosecond(nanos).build().ok()?, rest))
}

/// UTC if the text does not begin with an offset; `None` if it begins with an impossible one.
fn offset(text: &str) -> Option<(Offset, &str)> {
    if let Some(rest) = text.strip_prefix(['Z', 'z']) {
        return Some((Offset::UTC, rest));
    }
    let format = match text.strip_prefix(['+', '-']).map(digits) {
        Some(2) => "%:::z",
        Some(4) => "%z",
        _ => return Some((Offset::UTC, text)),
    };
    let (parsed, rest) = prefix(format, text)?;
    // jiff allows 25:59, RFC 3339 only 23:59.
    let offset = parsed.offset().filter(|offset| offset.seconds().abs() < 24 * 60 * 60)?;
    Some((offset, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_day_is_written_and_read() {
        const DAY: u64 = 24 * 60 * 60;
        let mut last = String::new();
        for day in (0..2000).chain(198_000..200_000) {
            let time = Timestamp(Duration::new(day * DAY + day % DAY, 123_000_000));
            let text = format!("{time:.3}");
            assert_eq!(text.parse(), Ok(time), "{text}");
            assert_eq!(
                time.compact().parse(),
                Ok(Timestamp(Duration::from_secs(time.0.as_secs())))
            );
            assert!(time.date() > last, "{text} follows {last}");
            last = time.date();
        }
        assert_eq!(last, "2517-07-31");
        let known = Timestamp(Duration::new(1_795_298_051, 123_456_789));
        assert_eq!(format!("{known:.6}"), "2026-11-21T21:54:11.123456Z");
        assert_eq!(known.compact(), "20261121T215411Z");
        assert_eq!(Timestamp(Duration::from_secs(951_782_400)).date(), "2000-02-29");
    }

    #[test]
    fn times_are_read_as_programs_write_them() {
        let wanted = Timestamp(Duration::new(1_795_298_051, 0));
        for text in [
            "2026-11-21T21:54:11Z",
            "2026-11-21t21:54:11z",
            "2026-11-21 21:54:11",
            "2026-11-21 21:54:11,000",
            "2026-11-21T22:54:11+01:00",
            "2026-11-21T22:54:11+01:00[Europe/Berlin]",
            "2026-11-21T16:54:11.000-0500",
            "2026/11/21 21:54:11",
            "20261121T215411Z",
            "20261121 21:54:11",
            "21 Nov 2026 21:54:11",
            "2026-11-21 22:54:11+01",
            "2026-11-22T03:24:11+0530",
            "2026-11-21T21:54:11.000000000000-00:00",
            "20261121T225411.0+01",
        ] {
            assert_eq!(text.parse(), Ok(wanted), "{text}");
        }
        let minute: Timestamp = "2026-11-21 21:54".parse().unwrap();
        assert_eq!(wanted.since_1970() - minute.since_1970(), Duration::from_secs(11));
        let leap: Timestamp = "2016-12-31T23:59:60Z".parse().unwrap();
        assert_eq!(format!("{leap:.9}"), "2016-12-31T23:59:59.999999999Z");
        assert_eq!("2016-12-31T23:59:60.2Z".parse(), Ok(leap));
        assert_eq!("20261121T2154".parse(), Ok(minute));
        assert_eq!(
            Timestamp::read("1 Jan 1970 00:00:01,5 - up"),
            Some((Timestamp(Duration::from_millis(1500)), " - up"))
        );
        assert_eq!("2026-11-21".parse::<Timestamp>().unwrap().time_of_day(), "00:00:00");
    }

    #[test]
    fn invalid_dates_are_rejected() {
        for text in [
            "",
            "2026",
            "2026-13-01T00:00:00Z",
            "2026-02-29",
            "2026-11-21T24:00:00Z",
            "2026-11-21T21:60:00Z",
            "2026-11-21T21:54:11 today",
            "2026-11-21T",
            "2026-11-21T21:54:99Z",
            "2026-11-21T21:54:61Z",
            "2026-11-21T21:54:11+99:99",
            "2026-11-21T21:54:11+24:00",
            "2026-11-21T21:54:11+0160",
            "2026-11-21 215411",
            "1969-12-31T23:59:59Z",
            "1970-01-01T00:00:00+01:00",
            "é2026-11-21",
        ] {
            assert_eq!(text.parse::<Timestamp>(), Err(()), "{text}");
        }
    }
}

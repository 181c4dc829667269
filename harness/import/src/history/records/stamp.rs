//! Times of records. [`Clock`] reads them like those of events; this module handles the notations
//! of spreadsheets and Go, and rejects what would have to be guessed.

use super::cell::brief;
use super::row::OPEN;
use crate::history::fields::words::lacks_digits;
use crate::history::time::Clock;
use crate::history::{TimeUnit, WrittenTime};

/// What a comma in a number is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Commas {
    /// It cannot be known.
    #[default]
    Ambiguous,
    /// A decimal point, as in files separated by semicolons.
    Decimal,
    /// A decimal point if some number shows it, as `12,5` does and `12,500` does not.
    Detected,
}

/// Reads the times of one file.
#[derive(Debug, Default)]
pub(super) struct Stamps {
    clock: Clock,
    /// Whether the user named the unit.
    named: bool,
    commas: Commas,
    /// The first number with a comma, as long as all such commas may separate thousands.
    pub(super) grouped: Option<String>,
    /// The unit in the name of a column.
    column: Option<TimeUnit>,
    /// There was a date, or a number followed by its unit.
    spelled: bool,
    /// There was a decimal comma, and a decimal point.
    comma: bool,
    point: bool,
    /// There was a whole number without a unit.
    whole: bool,
    /// There was a date without a time zone.
    pub(super) local: bool,
}

const EXPECTED: &str = "expected a number or a date such as 2026-11-21T21:54:11.123Z";

impl Stamps {
    pub(super) fn new(unit: Option<TimeUnit>, commas: Commas) -> Stamps {
        let (clock, named) = (Clock::new(unit), unit.is_some());
        Stamps { clock, named, commas, ..Stamps::default() }
    }

    /// Reads a time; `unit` is the one in the name of the column. [`OPEN`] means never: Porcupine
    /// writes the greatest integer, Go its zero time.
    ///
    /// # Errors
    /// With what is wrong and what to do.
    pub(super) fn read(&mut self, text: &str, unit: Option<TimeUnit>) -> Result<u64, String> {
        let text = text.trim();
        let wrong = |why: &str| Err(format!("`{}` is not a time: {why}", brief(text)));
        let whole = text.bytes().all(|b| b.is_ascii_digit()) && !text.is_empty();
        if whole
            && matches!(text.parse::<u64>(), Ok(time) if time == u64::MAX || time == i64::MAX as u64)
        {
            return Ok(OPEN);
        }
        let time = if let Some(unit) =
            unit.filter(|_| !self.named && !text.contains(':') && !text.ends_with('s'))
        {
            self.column = Some(unit);
            let unit = unit.symbol();
            self.number(text)?;
            self.clock.text(&format!("{}{unit}", text.replace(',', ".")))
        } else if whole {
            self.whole = true;
            self.clock.text(text)
        } else if text.contains(':') {
            match WrittenTime::parse(text) {
                Some(WrittenTime::Unset) => return Ok(OPEN),
                // Without seconds, all operations of a minute would be concurrent.
                Some(date @ WrittenTime::Date { resolution, has_zone, .. })
                    if resolution <= TimeUnit::Seconds.nanos() =>
                {
                    self.local |= !has_zone;
                    self.spelled = true;
                    self.clock.written(date)
                }
                _ => None,
            }
        } else {
            self.number(text)?;
            self.spelled |= text.ends_with('s');
            self.clock.text(&text.replace(',', "."))
        };
        match time {
            Some(time) => Ok(time),
            None if text.starts_with('-') => wrong("it is negative"),
            None => wrong(EXPECTED),
        }
    }

    /// Rejects numbers that are rounded, or have separators between thousands.
    pub(super) fn number(&mut self, text: &str) -> Result<(), String> {
        let mantissa = text.split(['e', 'E']).next().unwrap_or_default();
        if lacks_digits(text) {
            return Err(format!(
                "`{}` is a rounded time: format the column as a number without exponent, and export the file again",
                brief(text)
            ));
        }
        let groups = mantissa.split(['.', ',', '\'', ' ', '\u{a0}', '\u{202f}']).count();
        if let Some((whole, rest)) = mantissa.split_once(',')
            && self.commas == Commas::Detected
        {
            if whole.len() > 3 || whole.starts_with('0') || rest.len() != 3 {
                self.grouped = None;
            } else if !self.comma {
                self.grouped = Some(text.to_owned());
            }
        }
        self.comma |= mantissa.contains(',');
        self.point |= mantissa.contains('.');
        let numeric = !text.contains(|c: char| c.is_alphabetic() || c == '/');
        let ambiguous =
            mantissa.contains(',') && self.commas == Commas::Ambiguous || self.comma && self.point;
        if numeric && (groups > 2 || ambiguous) {
            return Err(thousands(text));
        }
        Ok(())
    }

    /// The factor for all times read before the last one.
    pub(super) fn rescale(&mut self) -> Option<u64> {
        self.clock.rescale()
    }

    /// The nanoseconds that 1 stands for in the file, given the factor of [`Stamps::finish`]. `None`
    /// if its times are not plain numbers.
    pub(super) fn unit(&self, factor: u64) -> Option<u64> {
        match self.column {
            Some(unit) => Some(unit.nanos()),
            None if self.spelled && !self.named => None,
            None => Some(self.clock.scale.unwrap_or(factor)),
        }
    }

    /// Nanoseconds per unit read, given the least and the greatest time; and a notice for the user.
    pub(super) fn finish(&self, least: u64, greatest: u64) -> (u64, Option<String>) {
        let scale = self.clock.finish(least, greatest);
        if self.named || !(self.whole || self.clock.pointed) {
            return (scale, None);
        }
        let unit = unit_name(self.clock.scale.unwrap_or(scale));
        let since = if is_date(least.saturating_mul(scale)) { " since 1970" } else { "" };
        (scale, Some(format!("times are read as {unit}{since}; --time-unit overrides")))
    }
}

/// The message for a number whose commas or points may separate thousands.
pub(super) fn thousands(text: &str) -> String {
    format!(
        "`{}` may have separators between thousands: write it without them and with a decimal point",
        brief(text)
    )
}

/// The name of a unit, given its nanoseconds.
pub(super) fn unit_name(nanos: u64) -> &'static str {
    match nanos {
        1 => "nanoseconds",
        1_000 => "microseconds",
        1_000_000 => "milliseconds",
        _ => "seconds",
    }
}

/// Whether a time in ns counts from 1970.
pub(super) fn is_date(ns: u64) -> bool {
    TimeUnit::from_unix_time(ns) == Some(TimeUnit::Nanos)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_rounded_or_ambiguous_is_refused() {
        for (text, why) in [
            ("1.76E+18", "rounded"),
            ("1.76e18", "rounded"),
            ("1,234", "thousands"),
            ("1,234,567", "thousands"),
            ("1.234.567", "thousands"),
            ("1 234", "expected"),
            ("21.11.2026 21:54", "expected"),
            ("11/12/2026 21:54:11", "expected"),
            ("11/12/2026", "expected"),
            ("2026-11-21 21:54", "expected"),
            ("54:11.1", "expected"),
            ("soon", "expected"),
            ("true", "expected"),
            ("", "expected"),
            ("-5", "negative"),
        ] {
            let error = Stamps::default().read(text, None).unwrap_err();
            assert!(error.contains(why), "{text}: {error}");
        }
        let mut german = Stamps::new(None, Commas::Decimal);
        assert_eq!(german.read("12,5", None), Ok(12_500_000_000));
        assert!(german.read("1.250", None).unwrap_err().contains("thousands"));
    }

    #[test]
    fn units_may_be_in_the_name_of_the_column() {
        let mut stamps = Stamps::default();
        assert_eq!(stamps.read("7", Some(TimeUnit::Millis)), Ok(7_000_000));
        assert_eq!(stamps.read("7.5", Some(TimeUnit::Micros)), Ok(7_500));
        assert_eq!(Stamps::default().read("5e-7", None), Ok(500));
        assert_eq!(stamps.read("9223372036854775807", None), Ok(OPEN));
        assert_eq!(stamps.read("0001-01-01T00:00:00Z", None), Ok(OPEN));
    }
}

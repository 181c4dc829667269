//! [`Moment`]: the timestamp of an effect on one scale, whatever its unit.

use danso_import::history::{TimeUnit, WrittenTime, words};
use danso_vocab::Value;

use crate::table::scalar;

const SECOND: i128 = 1_000_000_000;
const DAY: i128 = 24 * 60 * 60 * SECOND;
/// The start of 1970 in the days of spreadsheets and in Julian days, in halves.
const DAY_ORIGINS: [i128; 2] = [2 * 25_569, 2 * 2_440_587 + 1];
/// The years from 2000 to 2099, in ns since 1970.
const THIS_CENTURY: std::ops::Range<i128> = 946_684_800 * SECOND..4_102_444_800 * SECOND;

/// A timestamp.
#[derive(Clone, Copy)]
pub(crate) struct Moment {
    /// In ns, or in billionths of a unit that is not known.
    pub(crate) time: i128,
    pub(crate) resolution: i128,
    /// In ns; 1 for a date.
    pub(crate) unit: Option<i128>,
    /// Whether it is a number with a fraction.
    pub(crate) has_fraction: bool,
}

impl Moment {
    /// `unit` is that of numbers, in ns, if it was declared.
    pub(crate) fn read(value: &Value, unit: Option<i128>) -> Option<Moment> {
        let text = scalar(value)?;
        let (sign, text) = text.strip_prefix('-').map_or((1, &*text), |digits| (-1, digits));
        match WrittenTime::parse(text)? {
            WrittenTime::Date { nanos, resolution, .. } if sign > 0 => {
                let (time, resolution) = (nanos.into(), resolution.into());
                Some(Moment { time, resolution, unit: Some(1), has_fraction: false })
            }
            // A comma may separate thousands.
            WrittenTime::Number(number, own)
                if !text.contains(',') && !words::lacks_digits(text) =>
            {
                let nanos = |unit: TimeUnit| i128::from(unit.nanos());
                let unit =
                    own.map(nanos).or(unit).or(TimeUnit::from_unix_time(number.whole).map(nanos));
                let scale = unit.unwrap_or(SECOND);
                let time = sign
                    * (i128::from(number.whole) * scale
                        + i128::from(number.fraction) * scale / SECOND);
                Some(Moment {
                    time: date_of_days(time).filter(|_| scale == DAY).unwrap_or(time),
                    resolution: unit.map_or(1, |unit| number.resolution(unit as u64).into()),
                    unit,
                    has_fraction: number.decimals > 0,
                })
            }
            _ => None,
        }
    }

    /// Whether it is a date of this century.
    pub(crate) fn is_date(&self) -> bool {
        self.unit.is_some() && THIS_CENTURY.contains(&self.time)
    }

    /// Whether it has no unit, and would be a date if it counted days.
    pub(crate) fn may_count_days(&self) -> bool {
        self.unit.is_none() && date_of_days(self.time * (DAY / SECOND)).is_some()
    }
}

/// The date of this century that is this many ns after an origin of days.
fn date_of_days(time: i128) -> Option<i128> {
    DAY_ORIGINS.iter().map(|halves| time - halves * DAY / 2).find(|it| THIS_CENTURY.contains(it))
}

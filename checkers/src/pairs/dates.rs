//! A date is compared if it is a constant in the serial runs, or always as far from the time of its scenario.
//! A time of day counts as the nearest date that has it.

use std::collections::BTreeMap;
use std::time::{Duration, UNIX_EPOCH};

use danso_vocab::{Time, Timestamp};

use super::observation::{Observation, Step};
use super::pattern::Difference;
use super::times::Moment;

/// The coarsest resolution of the dates that are recognized, in seconds.
const RESOLUTION: f64 = 1.0;
const DAY: f64 = 86_400.0;
const UNITS: [(f64, &str); 4] = [(DAY, "d"), (3_600.0, "h"), (60.0, "min"), (1.0, "s")];

/// A date in one scenario, in seconds.
#[derive(Clone, Copy, Debug)]
struct Date {
    written: Moment,
    since_1970: f64,
    /// The bounds of its distance from the moment at which it was computed.
    distance: (f64, f64),
    is_within_run: bool,
}

impl Date {
    fn new(written: Moment, run: &Observation) -> Date {
        let clock = run.scenario.clock.unwrap_or_default();
        let origin = clock.origin_ms as f64 / 1e3;
        let mut since_1970 = written.seconds;
        if !written.has_date {
            since_1970 += ((origin - written.seconds) / DAY).round() * DAY;
        }
        let time = since_1970 - origin;
        let distance =
            (time - run.ended.secs() - RESOLUTION, time - Time(clock.created).secs() + RESOLUTION);
        Date {
            written,
            since_1970,
            distance,
            is_within_run: time >= -RESOLUTION && distance.0 <= 0.0,
        }
    }

    /// `2027-01-02T03:04:05Z`, or `03:04:05`.
    fn absolute(&self) -> String {
        if !self.written.has_date {
            let seconds = self.written.seconds as u64;
            return format!("{:02}:{:02}:{:02}", seconds / 3_600, seconds / 60 % 60, seconds % 60);
        }
        let since = Duration::try_from_secs_f64(self.since_1970).unwrap_or_default();
        Timestamp::from(UNIX_EPOCH + since).to_string()
    }

    /// `now + 30 d`, in the largest unit of which it may be a multiple.
    fn relative(&self) -> String {
        let (least, most) = self.distance;
        let in_unit = |(seconds, unit): (f64, &'static str)| {
            let count = (least.midpoint(most) / seconds).round();
            (least..=most).contains(&(count * seconds)).then_some((count, unit))
        };
        match UNITS.into_iter().find_map(in_unit) {
            Some((count, unit)) if count > 0.0 => format!("now + {count} {unit}"),
            Some((count, unit)) if count < 0.0 => format!("now - {} {unit}", -count),
            _ => "now".to_owned(),
        }
    }

    fn equals(&self, other: &Date) -> bool {
        (self.since_1970 - other.since_1970).abs() <= RESOLUTION
    }

    fn is_as_far_as(&self, other: &Date) -> bool {
        self.distance.0 <= other.distance.1 && other.distance.0 <= self.distance.1
    }
}

/// The same date in each run of an order.
#[derive(Debug)]
struct Samples {
    dates: Vec<Date>,
    is_constant: bool,
    is_relative: bool,
}

impl Samples {
    fn new(dates: Vec<Date>) -> Samples {
        let least = dates.iter().map(|it| it.distance.0).fold(f64::MIN, f64::max);
        Samples {
            is_constant: dates.iter().all(|it| it.equals(&dates[0])),
            is_relative: dates.iter().all(|it| least <= it.distance.1),
            dates,
        }
    }

    fn is_current(&self) -> bool {
        self.dates.iter().all(|it| it.is_within_run)
    }

    fn is_stable(&self) -> bool {
        self.is_constant || self.is_relative || self.is_current()
    }

    /// If they rule out a date: the expected one and that one, in words.
    fn mismatch(&self, date: &Date) -> Option<[String; 2]> {
        let allows = |it: &Date| {
            it.is_within_run && date.is_within_run
                || it.equals(date)
                || self.is_relative && it.is_as_far_as(date)
        };
        let is_fixed = self.dates.iter().all(|it| it.since_1970 == self.dates[0].since_1970);
        let words = if is_fixed && !self.is_current() { Date::absolute } else { Date::relative };
        (self.is_stable() && !self.dates.iter().any(allows))
            .then(|| [&self.dates[0], date].map(words))
    }
}

/// What is done with the dates of a field, from the most trustworthy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Treatment {
    Compared,
    CurrentTime,
    Ignored,
}

/// The fields that have equally many dates in all runs of one order.
#[derive(Debug, Default)]
pub(super) struct DateFields(BTreeMap<String, Vec<Samples>>);

impl DateFields {
    pub(super) fn new(runs: &[&Observation]) -> DateFields {
        let all: Vec<_> = runs.iter().map(|run| run.dates(|_| true)).collect();
        let agreed = all.first().into_iter().flatten().filter_map(|(path, first)| {
            let lists: Vec<_> = all
                .iter()
                .map(|it| it.get(path).filter(|it| it.len() == first.len()))
                .collect::<Option<_>>()?;
            let samples = |at| {
                Samples::new(
                    lists.iter().zip(runs).map(|(list, run)| Date::new(list[at], run)).collect(),
                )
            };
            Some(((*path).to_owned(), (0..first.len()).map(samples).collect()))
        });
        DateFields(agreed.collect())
    }

    /// `None` if it is not one of them.
    pub(super) fn treatment(&self, path: &str) -> Option<Treatment> {
        let treatment = |it: &Samples| match () {
            () if it.is_current() => Treatment::CurrentTime,
            () if it.is_stable() => Treatment::Compared,
            () => Treatment::Ignored,
        };
        self.0.get(path)?.iter().map(treatment).max()
    }

    /// The fields in which a trial has as many dates, but other ones.
    pub(super) fn differences(
        &self,
        trial: &Observation,
        counts: impl Fn(&Step) -> bool,
    ) -> Vec<Difference> {
        let differing = trial.dates(counts).into_iter().filter_map(|(path, dates)| {
            let all = self.0.get(path).filter(|all| all.len() == dates.len())?;
            all.iter().zip(dates).find_map(|(samples, date)| {
                let [expected, observed] = samples.mismatch(&Date::new(date, trial))?;
                Some(Difference::new(path.to_owned(), expected, observed))
            })
        });
        differing.collect()
    }
}

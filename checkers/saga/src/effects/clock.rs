//! [`Clock`]: whether timestamps prove that one effect came before another.
//!
//! They do if they differ by the skew of the clocks plus their resolution (`resolution.rs`).

use std::time::Duration;

use danso_import::history::TimeUnit;
use danso_vocab::time::human;
use danso_vocab::{Timestamp, Value};

use super::resolution::{Resolutions, SOURCES, Values};
use crate::effects::moment::Moment;
use crate::table::{Export, SagaTable, members};

const SECOND: i128 = 1_000_000_000;
const MILLISECOND: i128 = 1_000_000;
/// JSON does not distinguish `3.0` from `3`. Among numbers with fractions, fewer whole seconds than
/// these do not show that a service has a coarse clock.
const MIN_WHOLE_SECONDS: u32 = 8;

/// The first and the last moment at which an effect may have happened: in ns since 1970, or in
/// billionths of the unit of a counter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Interval {
    pub(crate) start: i128,
    pub(crate) end: i128,
}

impl Interval {
    /// From the earlier start to the later end.
    pub(crate) fn hull(self, other: Interval) -> Interval {
        Interval { start: self.start.min(other.start), end: self.end.max(other.end) }
    }

    /// The moments that both have.
    pub(crate) fn intersection(self, other: Interval) -> Option<Interval> {
        let (start, end) = (self.start.max(other.start), self.end.min(other.end));
        (start <= end).then_some(Interval { start, end })
    }

    /// With this much more at each end.
    pub(crate) fn widened(self, by: i128) -> Interval {
        Interval { start: self.start - by, end: self.end + by }
    }
}

/// What is known about the timestamps of one step.
#[derive(Clone, Copy, Default)]
struct StepClock {
    /// The finest resolution of any of them.
    resolution: Option<i128>,
    whole_seconds: u32,
}

/// The timestamps that were read, and how far they can be trusted.
#[derive(Clone, Default)]
pub(crate) struct Clock {
    steps: [StepClock; SagaTable::MAX_STEPS],
    outcomes: StepClock,
    /// The resolutions that the timestamps show, and the coarser ones that they may have.
    known: Resolutions,
    suspected: Resolutions,
    /// Whether equal suspected resolutions may really differ.
    is_cautious: bool,
    /// The same for timestamps that are not dates of this century, and whether any is one.
    undated: [StepClock; SagaTable::MAX_STEPS],
    undated_outcomes: StepClock,
    has_calendar: bool,
    /// Whether one of them cannot count days.
    excludes_days: bool,
    has_dates: bool,
    has_counters: bool,
    has_fractions: bool,
    skew: i128,
    /// Whether some stand for several true times, because of clock faults.
    pub(crate) is_ambiguous: bool,
    /// Why they cannot be compared.
    defect: Option<String>,
}

impl Clock {
    /// The clock of timestamps that were read before. Only those with a unit have a skew.
    pub(crate) fn stored(skew: Option<i128>, resolutions: Resolutions) -> Clock {
        Clock {
            known: resolutions,
            suspected: resolutions,
            has_dates: skew.is_some(),
            has_counters: skew.is_none(),
            skew: skew.unwrap_or(0).max(0),
            ..Clock::default()
        }
    }

    /// The coarsest resolution that a source may have.
    pub(crate) fn resolution(&self, source: usize) -> i128 {
        self.suspected.0[source]
    }

    /// Reads a timestamp of this step. `unit` is that of numbers, in ns, if it was declared.
    /// Also returns whether it is a date.
    pub(crate) fn read(
        &mut self,
        value: &Value,
        step: Option<usize>,
        unit: Option<i128>,
    ) -> Option<(Interval, bool)> {
        let moment = Moment::read(value, unit)?;
        let (Moment { time, resolution, unit, has_fraction }, is_date) = (moment, moment.is_date());
        self.has_fractions |= has_fraction;
        self.has_dates |= unit.is_some();
        self.has_counters |= unit.is_none();
        self.has_calendar |= is_date;
        self.excludes_days |= !moment.may_count_days();
        let step = match step {
            None if is_date => &mut self.outcomes,
            None => &mut self.undated_outcomes,
            Some(step) if is_date => &mut self.steps[step],
            Some(step) => &mut self.undated[step],
        };
        step.whole_seconds += u32::from(value.int().is_some() && unit == Some(SECOND));
        step.resolution = Some(step.resolution.map_or(resolution, |it| it.min(resolution)));
        Some((Interval { start: time, end: time }, is_date))
    }

    /// Whether timestamps that are not dates cannot be compared with the rest. If so, they no longer
    /// count.
    pub(crate) fn keep_only_dates(&mut self) -> bool {
        let is_dated = self.has_calendar || self.has_dates && self.has_counters;
        self.has_counters &= !is_dated;
        for (step, undated) in self
            .steps
            .iter_mut()
            .zip(self.undated)
            .chain([(&mut self.outcomes, self.undated_outcomes)])
        {
            if !is_dated && undated.resolution.is_some() {
                *step = undated;
            }
        }
        is_dated
    }

    /// Whether the timestamps are numbers whose unit is not known.
    pub(crate) fn has_counters(&self) -> bool {
        self.has_counters
    }

    /// Whether they are dates of this century.
    pub(crate) fn has_calendar(&self) -> bool {
        self.has_calendar
    }

    pub(crate) fn may_count_days(&self) -> bool {
        self.has_fractions && !self.excludes_days
    }

    /// The time of a span. One that begins when another ends comes after it.
    pub(crate) fn span(&mut self, start: u64, end: u64) -> Option<Interval> {
        self.has_dates = true;
        let interval =
            Interval { start: start.into(), end: end.saturating_sub(1).max(start).into() };
        (start > 0 && end >= start).then_some(interval)
    }

    /// Keeps timestamps from ordering effects.
    pub(crate) fn distrust(&mut self, why: impl FnOnce() -> String) {
        self.defect.get_or_insert_with(why);
    }

    /// Ends reading. Clocks may differ by `skew`.
    pub(crate) fn finish(&mut self, skew: Duration) {
        self.skew = skew.as_nanos() as i128;
        if self.has_counters && self.skew > 0 && !self.has_unit() {
            self.distrust(|| "max-skew needs their unit; set effect.unit".into());
        }
        for step in &mut self.steps {
            if self.has_fractions && (1..MIN_WHOLE_SECONDS).contains(&step.whole_seconds) {
                step.resolution = step.resolution.min(Some(MILLISECOND));
            }
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        !self.has_dates && !self.has_counters && self.defect.is_none()
    }

    /// Whether there are timestamps that a setting would make usable.
    pub(crate) fn is_distrusted(&self) -> bool {
        self.defect.is_some()
    }

    pub(crate) fn is_usable(&self) -> bool {
        self.defect.is_none() && !self.is_empty()
    }

    /// Whether differences are in ns. Counters with fractions are taken to count seconds.
    pub(crate) fn has_unit(&self) -> bool {
        self.defect.is_none() && (self.has_dates || self.has_fractions)
    }

    pub(crate) fn skew(&self) -> i128 {
        self.skew
    }

    /// Derives the resolutions from all timestamps, after [`Clock::finish`].
    pub(crate) fn measure(
        &mut self,
        table: &SagaTable,
        values: &[Values; SOURCES],
        has_ties: bool,
    ) {
        if !self.has_unit() {
            return;
        }
        let written = |source| self.steps.get(source).unwrap_or(&self.outcomes).resolution;
        let written = Resolutions(std::array::from_fn(|source| written(source).unwrap_or(0)));
        self.is_cautious = table.export == Some(Export::Window);
        self.known = written.shared(values, has_ties);
        self.suspected = match self.is_cautious {
            true => self.known.possible(values),
            false => self.known.suspected(values),
        };
        // A step without rows has the clock of its service, which may have none between two ticks.
        let unseen = if self.is_cautious { 60 * SECOND } else { 0 };
        let Resolutions(measured) = self.suspected;
        for (i, step) in table.steps.iter().enumerate().filter(|(i, _)| measured[*i] == 0) {
            let others = members(table.steps_of(step.service.as_deref())).map(|it| measured[it]);
            self.suspected.0[i] = others.filter(|it| *it > 0).max().unwrap_or(unseen);
        }
        if self.is_cautious {
            self.known = self.suspected;
        }
    }

    /// Whether the first row certainly came before the second; each is a source and a timestamp. With
    /// `may_be_rounded`, also if the clocks have their suspected resolutions.
    pub(crate) fn precedes(
        &self,
        a: (usize, Option<Interval>),
        b: (usize, Option<Interval>),
        may_be_rounded: bool,
    ) -> bool {
        let resolutions = if may_be_rounded { &self.suspected } else { &self.known };
        let gap = a.1.zip(b.1).filter(|_| self.defect.is_none()).map(|(a, b)| b.start - a.end);
        gap.is_some_and(|gap| gap >= resolutions.gap(a.0, b.0, self.skew))
    }

    /// The most by which a timestamp of one source may exceed that of a later event of another.
    pub(crate) fn overlap(&self, earlier: usize, later: usize) -> i128 {
        match self.is_cautious {
            true => self.error(),
            false => self.suspected.overlap(earlier, later, self.skew),
        }
    }

    /// The most by which the difference of two timestamps may be wrong.
    pub(crate) fn error(&self) -> i128 {
        self.skew + (self.suspected.coarsest() - 1).max(0) * 3 / 2
    }

    /// The coarsest resolution that a clock is only suspected to have.
    pub(crate) fn suspected_resolution(&self) -> Option<i128> {
        let both = self.suspected.0.into_iter().zip(self.known.0);
        both.filter(|(suspected, known)| *known > 0 && suspected > known).map(|(it, _)| it).max()
    }

    /// Why some effects have no known order.
    pub(crate) fn why_unordered(&self, table: &SagaTable) -> String {
        match &self.defect {
            _ if self.is_empty() => format!("the rows have no timestamps in `{}`", table.effect.at),
            Some(why) => format!("timestamps were not used, since {why}"),
            None if self.skew > 0 => {
                format!(
                    "their timestamps differ by less than max-skew = {} plus their resolution",
                    length(self.skew)
                )
            }
            None if self.is_ambiguous => "clock faults make their timestamps ambiguous".to_owned(),
            None => "their timestamps are equal, too coarse or missing, or overlap".to_owned(),
        }
    }

    /// What would show the order, as the end of a sentence. A defect has its own advice.
    pub(crate) fn order_advice(&self) -> &'static str {
        match self.defect {
            _ if self.is_empty() => {
                "; record the time of each effect, and name its field in `effect.at`"
            }
            Some(_) => "",
            None if self.skew > 0 => "; lower max-skew if the clocks allow it",
            None => "; record finer timestamps",
        }
    }

    /// A timestamp for people.
    pub(crate) fn show(&self, time: i128) -> String {
        match u64::try_from(time) {
            Ok(ns) if TimeUnit::from_unix_time(ns) == Some(TimeUnit::Nanos) && self.has_dates => {
                format!("{:.6}", Timestamp::from(std::time::UNIX_EPOCH + Duration::from_nanos(ns)))
            }
            _ => number(time),
        }
    }
}

/// A number of ns as a duration for people.
pub(crate) fn length(ns: i128) -> String {
    duration(Duration::from_nanos(u64::try_from(ns).unwrap_or(u64::MAX)))
}

/// A duration for people, without a fraction of zeros.
pub(crate) fn duration(time: Duration) -> String {
    human(time).replace(".000 ", " ").replace(".0 ", " ")
}

/// A number in billionths, without needless zeros.
pub(crate) fn number(billionths: i128) -> String {
    let (sign, size) = (if billionths < 0 { "-" } else { "" }, billionths.abs());
    let text = format!("{sign}{}.{:09}", size / SECOND, size % SECOND);
    text.trim_end_matches('0').trim_end_matches('.').to_owned()
}

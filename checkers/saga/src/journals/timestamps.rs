//! The order of effects at different services, by their timestamps (`at`).
//!
//! A timestamp is a date or a number. Numbers that count seconds, milliseconds, microseconds or
//! nanoseconds since 1970 may be mixed with each other and with dates; other numbers are taken to have
//! one unit and one origin. Timestamps are used only if nothing suggests that clocks disagree.
//!
//! Clock faults suggest that, and so do timestamps that go back within a journal, or that
//! contradict `after` and `done`.

use danso_vocab::{History, Note, Value};
use index_vec::IndexVec;

use super::evidence::{EffectIdx, SagaEvidence};
use super::windows::Windows;
use crate::effects::moment::Moment;

const BILLION: i128 = 1_000_000_000;

/// A timestamp in ns since 1970, or in billionths of an unknown unit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct ClockReading {
    time: i128,
    is_absolute: bool,
}

impl ClockReading {
    fn parse(value: &Value) -> Option<ClockReading> {
        let Moment { time, unit, .. } = Moment::read(value, None)?;
        Some(ClockReading { time, is_absolute: unit.is_some() })
    }
}

/// The timestamps of all effects, in a common unit: the coarsest resolution of any service.
#[derive(Default)]
pub(super) struct Timestamps {
    /// Empty if they cannot be used.
    ticks: IndexVec<EffectIdx, Option<i128>>,
    /// Why there are some that cannot be used.
    pub(super) unusable: Option<String>,
}

impl Timestamps {
    /// O(n) for n effects and records.
    pub(super) fn new(
        history: &History,
        evidence: &SagaEvidence<'_>,
        windows: &Windows,
    ) -> Timestamps {
        if evidence.effects.at.iter().all(Option::is_none) {
            return Timestamps::default();
        }
        match ticks(history, evidence, windows) {
            Ok(ticks) => Timestamps { ticks, unusable: None },
            Err(why) => Timestamps { ticks: IndexVec::new(), unusable: Some(why) },
        }
    }

    /// The time of an effect, if it is known.
    pub(super) fn get(&self, effect: EffectIdx) -> Option<i128> {
        *self.ticks.get(effect)?
    }
}

/// Whether a note is about a fault of clocks, in danso's words or in Jepsen's.
pub(crate) fn is_about_clocks(note: &Note) -> bool {
    ["clock", "bump", "strobe", "skew"].iter().any(|word| note.f.contains(word))
}

/// Whether the history has such a note.
pub(crate) fn has_clock_faults(history: &History) -> bool {
    history.notes().any(|(_, _, note)| is_about_clocks(note))
}

fn ticks(
    history: &History,
    evidence: &SagaEvidence<'_>,
    windows: &Windows,
) -> Result<IndexVec<EffectIdx, Option<i128>>, String> {
    if has_clock_faults(history) {
        return Err("the history has clock faults".to_owned());
    }
    let parse = |at: &Value| {
        ClockReading::parse(at).ok_or_else(|| format!("{at} is neither a number nor a date"))
    };
    let readings = evidence.effects.at.iter().map(|at| at.map(parse).transpose());
    let readings: IndexVec<EffectIdx, Option<ClockReading>> = readings.collect::<Result<_, _>>()?;
    let has = |kind: bool| readings.iter().flatten().any(|reading| reading.is_absolute == kind);
    if has(true) && has(false) {
        return Err("only some of them count from 1970".to_owned());
    }
    let mut resolution = 1;
    for journal in &evidence.journals {
        let times: Vec<i128> =
            readings[journal.range.clone()].iter().flatten().map(|it| it.time).collect();
        if !times.is_sorted() {
            return Err(format!("they go back in the journal of {}", journal.service));
        }
        let divides = |unit: &i128| !times.is_empty() && times.iter().all(|time| time % unit == 0);
        resolution =
            resolution.max([BILLION, 1_000_000, 1_000].into_iter().find(divides).unwrap_or(1));
    }
    let ticks: IndexVec<_, _> =
        readings.iter().map(|it| it.map(|it| it.time / resolution)).collect();
    // By number of the decider's records: the latest effect that these confirm.
    let mut confirmed = vec![None; evidence.decisions.saga.len() + 1];
    for (tick, high) in ticks.iter().zip(&windows.high) {
        let Some(high) = high.get() else { continue };
        confirmed[high.index() + 1] = confirmed[high.index() + 1].max(*tick);
    }
    for count in 1..confirmed.len() {
        confirmed[count] = confirmed[count].max(confirmed[count - 1]);
    }
    let before = |low: u32| confirmed[(low as usize).min(confirmed.len() - 1)];
    if ticks.iter().zip(&windows.low).any(|(tick, low)| tick.is_some() && *tick < before(*low)) {
        return Err("they contradict `after` and `done`".to_owned());
    }
    Ok(ticks)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn units_and_dates_can_be_mixed() {
        let want = Some(ClockReading { time: 1_700_000_000_250_000_000, is_absolute: true });
        for value in [
            Value::from("1700000000.25"),
            1_700_000_000_250.into(),
            1_700_000_000_250_000.into(),
            1_700_000_000_250_000_000.into(),
            "2023-11-14T23:13:20.25+01:00".into(),
        ] {
            assert_eq!(ClockReading::parse(&value), want, "{value}");
        }
        let relative = ClockReading { time: 12_500_000_000, is_absolute: false };
        assert_eq!(ClockReading::parse(&"12.5".into()), Some(relative));
        for value in [Value::from("soon"), "1.x".into(), "".into(), true.into()] {
            assert_eq!(ClockReading::parse(&value), None, "{value}");
        }
    }
}

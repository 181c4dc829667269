//! [`Resolutions`]: how far rounding may have moved the timestamps of each step.
//!
//! The digits of a timestamp give its resolution, but an export may pad them with zeros. So the values
//! count too: if all are multiples of a second, the clock may count seconds. Clocks with the same
//! resolution are taken to round in the same direction.
//!
//! If clocks round differently, or tick in fractions such as 1/64 s, the user must add a tick to
//! `max-skew`. If only the timestamps of some steps look rounded, an order that depends on them is
//! unknown.

use crate::table::SagaTable;

/// The source of the timestamps of outcomes. Each step is a source too, by its position.
pub(crate) const OUTCOMES: usize = SagaTable::MAX_STEPS;
pub(crate) const SOURCES: usize = OUTCOMES + 1;

const SECOND: i128 = 1_000_000_000;
/// A source is not suspected of rounding if chance explains its values once in fewer files than these.
const MIN_ODDS: i128 = 100;

/// The resolutions that clocks usually have, in ns, from the finest.
fn usual() -> impl Iterator<Item = i128> {
    (0..=9).map(|digits| 10_i128.pow(digits)).chain([60, 3_600, 86_400].map(|it| it * SECOND))
}

fn gcd(a: i128, b: i128) -> i128 {
    if b == 0 { a.abs() } else { gcd(b, a % b) }
}

/// The timestamps of one source.
#[derive(Clone, Copy, Default)]
pub(crate) struct Values {
    /// Their greatest common divisor.
    divisor: i128,
    count: u32,
}

impl Values {
    pub(crate) fn add(&mut self, time: i128) {
        self.divisor = gcd(time, self.divisor);
        self.count = self.count.saturating_add(1);
    }
}

/// The resolution of each source, in ns; 0 if it has no timestamps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Resolutions(pub(crate) [i128; SOURCES]);

impl Default for Resolutions {
    fn default() -> Resolutions {
        Resolutions([0; SOURCES])
    }
}

impl Resolutions {
    /// These resolutions, raised to the one that all values share. An unusual one, such as 5 s, needs
    /// `has_ties`: two effects of a saga with the same timestamp.
    pub(crate) fn shared(self, values: &[Values; SOURCES], has_ties: bool) -> Resolutions {
        let divisor = values.iter().fold(0, |all, it| gcd(all, it.divisor));
        let usual = usual().filter(|it| divisor % it == 0 && divisor > 0).last().unwrap_or(1);
        self.raised(
            values,
            |_, _| if has_ties { usual.max(gcd(divisor, 60 * SECOND)) } else { usual },
        )
    }

    /// These resolutions, raised for each source whose values are rounder than chance explains.
    pub(crate) fn suspected(self, values: &[Values; SOURCES]) -> Resolutions {
        self.raised(values, |known, values| {
            let mut resolution = known;
            for coarser in usual().filter(|it| *it > known && values.divisor % it == 0) {
                // A single row on the hour, as examples have it, says nothing about its clock.
                let samples = values.count - u32::from(coarser > SECOND);
                if (coarser / known).saturating_pow(samples) >= MIN_ODDS {
                    resolution = coarser;
                }
            }
            resolution
        })
    }

    /// The coarsest resolutions, up to a day, that the values allow.
    pub(crate) fn possible(self, values: &[Values; SOURCES]) -> Resolutions {
        self.raised(values, |_, values| gcd(values.divisor, 86_400 * SECOND))
    }

    fn raised(
        mut self,
        values: &[Values; SOURCES],
        to: impl Fn(i128, Values) -> i128,
    ) -> Resolutions {
        for (own, values) in self.0.iter_mut().zip(values).filter(|(_, it)| it.count > 0) {
            *own = to((*own).max(1), *values).max(*own);
        }
        self
    }

    /// The least difference that proves that a timestamp of the source `a` is before one of `b`, on
    /// clocks that differ by up to `skew`.
    pub(crate) fn gap(&self, a: usize, b: usize, skew: i128) -> i128 {
        let [a, b] = [a, b].map(|source| self.0[source].max(1));
        // One clock may truncate, and the other round to the nearest value.
        skew + if a == b { a } else { b.max(a + b / 2) }
    }

    /// The most by which a timestamp of `earlier` may exceed that of a later event of `later`.
    pub(crate) fn overlap(&self, earlier: usize, later: usize, skew: i128) -> i128 {
        match [self.0[earlier], self.0[later]] {
            [a, b] if a == b || a == 0 || b == 0 => {
                let tick = a.max(b).max(1);
                (skew + tick - 1) / tick * tick
            }
            _ => self.gap(later, earlier, skew),
        }
    }

    pub(crate) fn coarsest(&self) -> i128 {
        self.0.into_iter().max().unwrap_or_default()
    }
}

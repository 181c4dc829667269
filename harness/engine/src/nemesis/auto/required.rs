//! The faults that a generated schedule must have, and that are placed before all others: an outage
//! that outlasts `schedule.failover`, and one of each named kind that chance has left out.
//!
//! The outage lasts 1.5 times the failover, or as little as 1.1 times in a short load. A load
//! without a given time lasts at least 2.5 times the failover. If the outage does not fit, the run
//! is `unknown`. So it is if a named kind is left out, unless its weight is 0 or the schedule is a
//! swarm.

use std::time::Duration;

use danso_record::fault_kind::is_outage;
use danso_vocab::{Injection, Rng};

use super::super::Nemesis;
use super::super::style::Style;
use super::times::between;
use super::{MAX_REDRAWS, Planner, step};

/// The load that has time for an outage that outlasts the failover, and for other faults after it.
/// `None` if these kinds need no such outage.
pub fn load_for_failover<'k>(
    style: &Style,
    mut kinds: impl Iterator<Item = &'k str>,
) -> Option<Duration> {
    let failover = style.failover_to_outlast()?;
    let calm = style.phases.map(|phases| phases.calm).unwrap_or_default();
    let load = Duration::from_secs((calm + failover * 5 / 2).as_secs_f64().ceil() as u64);
    kinds.any(|kind| is_outage(kind) && style.weights.get(kind) != Some(&0)).then_some(load)
}

impl Planner<'_> {
    /// Adds an outage of the leader that lasts longer than `failover`, if one fits. It begins early,
    /// so that slow restarts cannot postpone it beyond the load. If it `is_crowded`, it is as short
    /// as possible.
    pub(super) fn outlast(
        &self,
        failover: Duration,
        is_crowded: bool,
        rng: &mut Rng,
        placed: &mut Vec<Injection>,
    ) -> Result<(), String> {
        let mut kinds = self.kinds.to_vec();
        kinds.retain(|kind| is_outage(kind.kind()));
        let Some(kind) = rng.pick(&kinds) else { return Ok(()) };
        let fault = self.fault(kind, "primaries".into(), rng)?;
        let from = between(rng, self.times.first);
        let tenths: &[u32] = if is_crowded { &[11] } else { &[15, 13, 11] };
        for tenths in tenths {
            let outage = step(Duration::ZERO, failover * *tenths / 10, fault.clone());
            if self.place(vec![outage], from, placed).is_some() {
                break;
            }
        }
        Ok(())
    }

    /// Adds a fault of this kind, if one fits. Later attempts are shorter, unless the user sets `lasts`.
    pub(super) fn include(
        &self,
        kind: &'static Nemesis,
        rng: &mut Rng,
        placed: &mut Vec<Injection>,
    ) -> Result<(), String> {
        for attempt in 1..=MAX_REDRAWS {
            let mut steps = self.any(kind, rng)?;
            for step in &mut steps {
                step.lasts = self.style.lasts.map_or(step.lasts / attempt, |(least, _)| least);
            }
            if self.place(steps, self.times.first.0, placed).is_some() {
                break;
            }
        }
        Ok(())
    }
}

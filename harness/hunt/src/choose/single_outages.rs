//! [`SingleOutages`]: runs with one partition, pause or kill of one role, and no other fault. So no
//! restart repairs the damage before the checks see it, and long timers of the system expire.
//!
//! These runs mostly wait, so they have no share of the scheduler: they run beside the others, as
//! `run/waiting.rs` allows. One begins only if even a system that never recovers gets its verdict
//! within the budget. The targets take turns. Each begins with its longest outage, which would not
//! fit later, and continues from its shortest one.

use std::cmp::Reverse;
use std::time::Duration;

use danso_record::hunt::{Hunt, SingleOutage};
use danso_vocab::{Plan, Rng};

use super::strategy::EndedRun;
use crate::experiment::Purpose;
use crate::experiment::run_kind::RunKind;
use crate::keep::corpus::Corpus;
use crate::keep::focus::identity;
use crate::system::HuntedSystem;
use crate::system::outage::Outage;

/// An outage, and what has become of it in this hunt.
struct Entry {
    outage: Outage,
    has_begun: bool,
    /// Whether it took effect in a run that was decided.
    is_tried: bool,
}

impl Entry {
    /// Its name in a corpus.
    fn name(&self) -> String {
        format!("{} for {}ms", self.outage.target, self.outage.injection.lasts.as_millis())
    }

    /// The time of its run if the system never recovers.
    fn longest_time(&self, system: &HuntedSystem) -> Duration {
        system.start() + system.true_time(self.outage.load, self.outage.deadline)
    }
}

/// See the [module](self).
#[derive(Default)]
pub(crate) struct SingleOutages(Vec<Entry>);

impl SingleOutages {
    /// # Errors
    /// If no plan can be drawn.
    pub(crate) fn new(system: &HuntedSystem) -> anyhow::Result<SingleOutages> {
        let entry = |outage| Entry { outage, has_begun: false, is_tried: false };
        Ok(SingleOutages(system.outages()?.into_iter().map(entry).collect()))
    }

    /// The next run that ends within `left`, and whose start and load take at most `allowance`.
    ///
    /// # Errors
    /// If no plan can be drawn.
    pub(crate) fn propose(
        &mut self,
        (left, allowance): (Duration, Duration),
        system: &HuntedSystem,
        corpus: &Corpus,
        rng: &Rng,
    ) -> anyhow::Result<Option<(Plan, Purpose)>> {
        let fits = |entry: &Entry| {
            entry.longest_time(system) <= left
                && system.start() + system.true_time(entry.outage.load, Duration::ZERO) <= allowance
        };
        let open = (0..self.0.len()).filter(|at| !self.0[*at].has_begun && fits(&self.0[*at]));
        let Some(next) = open.min_by_key(|at| self.rank(*at, corpus)) else { return Ok(None) };
        let entry = &mut self.0[next];
        entry.has_begun = true;
        let plan = system.plan_outage(&entry.outage, &rng.split(&entry.name()))?;
        let purpose =
            Purpose { kind: RunKind::SingleOutage, outage: Some(next), ..Purpose::default() };
        Ok(Some((plan, purpose)))
    }

    /// The outages of other shards come last, and before them those that earlier hunts have tried.
    fn rank(&self, position: usize, corpus: &Corpus) -> impl Ord + use<> {
        let entry = &self.0[position];
        let name = entry.name();
        let is_foreign = !corpus.crash_points.focus.is_own(|| identity(&[&name]));
        let earlier_runs = corpus.outages.get(&name).copied().unwrap_or_default();
        let has_target = |other: &Entry| other.outage.target == entry.outage.target;
        let turn = self.0.iter().filter(|other| other.has_begun && has_target(other)).count();
        let target = self.0.iter().position(has_target);
        let longest_first = (turn == 0).then_some(Reverse(entry.outage.injection.lasts));
        (is_foreign, earlier_runs, turn, target, longest_first, position)
    }

    /// Adds what a run of any strategy showed.
    pub(crate) fn learn(&mut self, run: &EndedRun<'_>, corpus: &mut Corpus) {
        if let Some(position) = run.purpose.outage
            && !run.faults.is_empty()
        {
            let entry = &mut self.0[position];
            entry.is_tried = true;
            *corpus.outages.entry(entry.name()).or_default() += 1;
        }
    }

    /// Adds the outages to the results. The rest takes at least as long as the longest that has not begun.
    pub(crate) fn report(&self, system: &HuntedSystem, hunt: &mut Hunt) {
        let reported = |entry: &Entry| SingleOutage {
            target: entry.outage.target.clone(),
            length: entry.outage.injection.lasts,
            is_tried: entry.is_tried,
        };
        hunt.outages.0 = self.0.iter().map(reported).collect();
        let open = self.0.iter().filter(|entry| !entry.has_begun);
        hunt.rest = open.map(|entry| entry.longest_time(system)).fold(hunt.rest, Duration::max);
    }
}

#[cfg(test)]
mod tests;

//! Confirms the smallest plan with the deadline of the test, and chooses the result.

use std::path::{Path, PathBuf};
use std::time::Duration;

use danso_vocab::Plan;

use super::Runner;
use crate::run::repeat::{Attempt, Frequency};
use crate::run::stored;
use crate::shrink::deadline::{self, Deadline};
use crate::shrink::schedule::described;
use crate::shrink::settings::Relevance;
use crate::shrink::summary::ShrinkSummary;

/// The maximum number of steps that are reverted.
const MAX_REVERTED_STEPS: usize = 5;

/// A plan, and its runs with the deadline of the test.
#[derive(Clone)]
pub(in crate::shrink) struct Confirmed {
    pub(in crate::shrink) plan: Plan,
    /// `None` if there was no time to count.
    pub(in crate::shrink) rate: Option<Frequency>,
    /// A run folder in which the anomaly recurred.
    pub(in crate::shrink) folder: Option<PathBuf>,
}

impl Confirmed {
    fn untried(plan: Plan) -> Confirmed {
        Confirmed { plan, rate: None, folder: None }
    }
}

/// The result of shrinking.
pub(in crate::shrink) struct Shrunk {
    pub(in crate::shrink) confirmed: Confirmed,
    /// The run folder that best shows the anomaly.
    pub(in crate::shrink) witness: PathBuf,
    pub(in crate::shrink) relevance: Relevance,
    pub(in crate::shrink) summary: ShrinkSummary,
}

impl Runner<'_> {
    /// Runs a plan once with the deadline of the test. If the anomaly is gone, the shortened deadline
    /// has misled the search, which continues without it.
    pub(super) fn verify(&mut self, plan: &Plan) -> anyhow::Result<bool> {
        let confirmed = self.count(Confirmed::untried(plan.clone()), 1)?;
        if confirmed.folder.is_some() {
            self.verified = Some(confirmed);
            return Ok(true);
        }
        self.observer.message("deadline    that of the test from now on: it made a difference");
        self.short_deadline = None;
        Ok(false)
    }

    /// How often the smallest plan shows the anomaly, and a run in which it did. If that is too
    /// rare for a test, the last steps are reverted.
    pub(in crate::shrink) fn confirm(
        &mut self,
        smallest: Plan,
        times: u32,
    ) -> anyhow::Result<Confirmed> {
        let mut best = Confirmed::untried(smallest.clone());
        let mut candidate = smallest;
        for _ in 0..=MAX_REVERTED_STEPS {
            let earlier = self.verified.clone().filter(|verified| verified.plan == candidate);
            let mut confirmed = earlier.unwrap_or_else(|| Confirmed::untried(candidate));
            let has_result = best.folder.is_some() || self.verified.is_some();
            if self.may_confirm(&confirmed.plan, has_result) {
                confirmed = self.count(confirmed, times)?;
            }
            let Some(rate) = confirmed.rate else { break };
            let plan = confirmed.plan.clone();
            self.observer.message(&format!("recurs in   {rate}: {}", described(&plan)));
            if self.is_unproven(&best) || best.rate.is_none_or(|it| it.share() < rate.share()) {
                best = confirmed;
            }
            if rate.found * 2 >= rate.of {
                break;
            }
            let before = self.step_before(&plan, rate);
            self.too_rare.push(plan);
            let Some(before) = before else { break };
            self.observer.message("that is too rare for a test: going back to a larger plan");
            candidate = before;
        }
        Ok(best)
    }

    /// Whether the shortened deadline may have caused all recurrences of a plan.
    fn is_unproven(&self, confirmed: &Confirmed) -> bool {
        confirmed.folder.is_none() && self.uncertain.contains(&confirmed.plan)
    }

    /// Whether a run with the deadline of the test may begin. If there is a result already, it must
    /// also end within the time limit.
    fn may_confirm(&self, plan: &Plan, has_result: bool) -> bool {
        let time = if has_result { deadline::least_time(plan, self.wait) } else { Duration::ZERO };
        self.interrupt.raised().is_none() && self.limits.has_time(time)
    }

    /// The plan to confirm in place of one that is too rare. If the anomaly never recurred, every step
    /// that was tried only with a shortened deadline is in doubt.
    fn step_before(&mut self, plan: &Plan, rate: Frequency) -> Option<Plan> {
        if let Some(position) = self.accepted.iter().position(|(earlier, _)| earlier == plan) {
            self.accepted.truncate(position);
        }
        if rate.found == 0 {
            while self.accepted.pop_if(|(_, is_certain)| !*is_certain).is_some() {}
        }
        Some(self.accepted.last()?.0.clone())
    }

    /// Runs a plan with the deadline of the test, until it has had this many runs.
    fn count(&mut self, mut confirmed: Confirmed, times: u32) -> anyhow::Result<Confirmed> {
        let mut rate = confirmed.rate.unwrap_or(Frequency { found: 0, of: 0 });
        let earlier = rate.of;
        self.confirmations += 1;
        let out = self.out.join(format!("confirmed-{}", self.confirmations));
        let shown = |attempt: &Attempt| {
            let word = if self.is_hit(attempt) { "recurred" } else { "gone" };
            let number = earlier + attempt.number;
            self.observer.message(&format!("  confirming, run {number} of {times}: {word}"));
        };
        let repeat = self.repeat(&confirmed.plan, times.saturating_sub(earlier), &out);
        let attempts = repeat.run(shown, |attempt| !self.limits.has_time(attempt.ended.took))?;
        self.keep_others(&attempts, Deadline::Real);
        for attempt in attempts.iter().filter(|attempt| attempt.ended.judgement.is_some()) {
            let is_hit = self.is_hit(attempt);
            // A run that was stopped may not have reached its anomaly.
            rate.of += u32::from(is_hit || self.interrupt.raised().is_none());
            rate.found += u32::from(is_hit);
            if is_hit && confirmed.folder.is_none() {
                confirmed.folder.clone_from(&attempt.ended.folder);
            }
        }
        confirmed.rate = (rate.of > 0).then_some(rate);
        Ok(confirmed)
    }

    /// Chooses the plan of the test. `plan` is that of `run`.
    pub(in crate::shrink) fn conclude(
        mut self,
        run: &Path,
        plan: Plan,
        mut confirmed: Confirmed,
        mut relevance: Relevance,
    ) -> anyhow::Result<Shrunk> {
        let mut last_recurrence = self.recurred.take();
        if self.is_unproven(&confirmed) {
            self.observer.message(
                "no run with the deadline of the test confirmed it: keeping a larger plan",
            );
            relevance = Relevance::new(&plan);
            confirmed = self.verified.take().unwrap_or_else(|| Confirmed::untried(plan.clone()));
            last_recurrence = None;
        }
        let is_whole = confirmed.plan == plan;
        // If a single run is all the evidence, the faults that it did not reach played no part.
        if is_whole && confirmed.rate.is_none_or(|rate| rate.of <= 1) {
            remove_unreached_faults(
                &mut confirmed.plan,
                confirmed.folder.as_deref().unwrap_or(run),
            )?;
        }
        relevance.disregard(&self.too_rare);
        let witness = match (&confirmed.folder, last_recurrence) {
            (Some(folder), _) => folder.clone(),
            (None, Some(folder)) if !is_whole => folder,
            _ => run.to_owned(),
        };
        let summary = ShrinkSummary {
            rate: confirmed.rate,
            is_whole,
            others: self.others,
            ..ShrinkSummary::default()
        };
        Ok(Shrunk { confirmed, witness, relevance, summary })
    }
}

/// Removes the faults that follow the last one that began in this run, if all have fixed times.
fn remove_unreached_faults(plan: &mut Plan, run: &Path) -> anyhow::Result<()> {
    let injections = &mut plan.schedule.injections;
    if let (_, Some(judgement)) = stored::read(run)?
        && let Some(last) = judgement.faults.iter().rposition(|fault| fault.start.is_some())
        && injections.iter().all(|injection| injection.fault.trigger.is_timed())
    {
        injections.truncate(last + 1);
    }
    Ok(())
}

//! Runs the plans that may become a test. The search has a shortened deadline and two thirds of the
//! time. Only runs with the deadline of the test confirm a plan.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use danso_runner::check::load;
use danso_runner::run::child::ChildResult;
use danso_runner::run::repeat::{Frequency, in_parallel};
use danso_runner::run::stored;
use danso_runner::shrink::deadline::{self, Deadline};
use danso_runner::shrink::others::OtherRuns;
use danso_runner::shrink::regression::Shown;
use danso_runner::shrink::schedule::Recurrence;
use danso_vocab::Plan;

use super::{Effort, Regression, unrecorded};
use crate::experiment::Observation;
use crate::keep::answers::CheckAnswers;
use crate::keep::reproducer::SideRun;
use crate::run;

/// No runs yet.
pub(super) const UNTRIED: Frequency = Frequency { found: 0, of: 0 };
/// One run, which has shown the anomaly.
pub(super) const ONCE: Frequency = Frequency { found: 1, of: 1 };

/// What the runs of one [`Effort`] have shown.
#[derive(Default)]
pub(crate) struct Reruns {
    count: u32,
    /// The deadline of the search, unless it is that of the test.
    pub(super) short_deadline: Option<Duration>,
    witnesses: Vec<Witness>,
    pub(super) others: OtherRuns,
}

/// A plan with which the anomaly has recurred under the deadline of the test, and the folder of its
/// first such run.
#[derive(Clone)]
pub(super) struct Witness {
    plan: Plan,
    pub(super) folder: PathBuf,
    pub(super) shown: Shown,
}

/// What one run has shown.
#[derive(Default)]
pub(super) struct Rerun {
    pub(super) has_recurred: bool,
    /// The names of the anomalies of the finding that it has.
    pub(super) names: BTreeSet<String>,
    pub(super) observed: Observation,
}

impl Effort<'_> {
    pub(super) fn witness(&self, plan: &Plan) -> Option<Witness> {
        self.reruns.borrow().witnesses.iter().find(|it| it.plan == *plan).cloned()
    }

    /// One recurrence if this plan has had one with the deadline of the test.
    pub(super) fn known_rate(&self, plan: &Plan) -> Frequency {
        if self.witness(plan).is_some() { ONCE } else { UNTRIED }
    }

    pub(super) fn has_short_deadline(&self) -> bool {
        self.reruns.borrow().short_deadline.is_some()
    }

    /// Whether the rest of the time is for the confirmation.
    pub(super) fn is_search_over(&self) -> bool {
        Instant::now() >= self.search_end || self.is_over()
    }

    /// Whether the search may run this plan, so that the confirmation can still begin afterwards.
    pub(super) fn may_try(&self, plan: &Plan) -> bool {
        let wait = self.reruns.borrow().short_deadline.unwrap_or_default();
        !self.is_search_over() && Instant::now() + deadline::least_time(plan, wait) < self.deadline
    }

    fn recurrence(&self, has_recurred: bool) -> Recurrence {
        if has_recurred {
            Recurrence::Recurs
        } else if self.launcher.interrupt.raised().is_some() {
            Recurrence::Over
        } else {
            Recurrence::Gone
        }
    }
}

impl Regression {
    /// Runs a plan once, as a step of the search.
    pub(super) fn probe(&self, plan: &Plan, effort: &Effort<'_>) -> anyhow::Result<Recurrence> {
        let recurring = self.first_recurring(std::slice::from_ref(plan), effort)?;
        if recurring.is_none() && !effort.may_try(plan) {
            return Ok(Recurrence::Over);
        }
        Ok(effort.recurrence(recurring.is_some()))
    }

    /// The position of the first plan with which the anomaly recurs, as a step of the search.
    pub(super) fn first_recurring(
        &self,
        plans: &[Plan],
        effort: &Effort<'_>,
    ) -> anyhow::Result<Option<usize>> {
        for batch in Vec::from_iter(0..plans.len()).chunks(effort.clusters) {
            let batch = Vec::from_iter(batch.iter().filter(|at| effort.may_try(&plans[**at])));
            let tried = Vec::from_iter(batch.iter().map(|at| &plans[**at]));
            let reruns = self.run_all(&tried, self.live, Deadline::Shortened, effort)?;
            if let Some(position) = reruns.iter().position(|rerun| rerun.has_recurred) {
                return Ok(Some(*batch[position]));
            }
        }
        Ok(None)
    }

    /// Runs a plan once, with the deadline of the test.
    pub(super) fn recurs(&self, plan: &Plan, effort: &Effort<'_>) -> anyhow::Result<Recurrence> {
        if effort.is_over() {
            return Ok(Recurrence::Over);
        }
        Ok(effort.recurrence(self.run_once(plan, self.live, Deadline::Real, effort)?.has_recurred))
    }

    /// Runs a plan until `rate` has `times` runs, or two of them have not shown the anomaly.
    pub(super) fn count(
        &self,
        plan: &Plan,
        rate: Frequency,
        times: u32,
        effort: &Effort<'_>,
    ) -> anyhow::Result<Frequency> {
        self.count_until(2, plan, rate, times, effort)
    }

    /// The same for any number of runs without the anomaly.
    pub(super) fn count_until(
        &self,
        misses: u32,
        plan: &Plan,
        mut rate: Frequency,
        times: u32,
        effort: &Effort<'_>,
    ) -> anyhow::Result<Frequency> {
        while rate.of < times && rate.of < rate.found + misses && !effort.is_over() {
            let batch = vec![plan; effort.clusters.min((times - rate.of) as usize)];
            for rerun in self.run_all(&batch, self.live, Deadline::Real, effort)? {
                let recurrence = effort.recurrence(rerun.has_recurred);
                rate.found += u32::from(recurrence == Recurrence::Recurs);
                rate.of += u32::from(recurrence != Recurrence::Over);
            }
        }
        Ok(rate)
    }

    pub(super) fn run_once(
        &self,
        plan: &Plan,
        live: bool,
        deadline: Deadline,
        effort: &Effort<'_>,
    ) -> anyhow::Result<Rerun> {
        Ok(self.run_all(&[plan], live, deadline, effort)?.pop().unwrap_or_default())
    }

    /// Runs these plans at once.
    fn run_all(
        &self,
        plans: &[&Plan],
        live: bool,
        deadline: Deadline,
        effort: &Effort<'_>,
    ) -> anyhow::Result<Vec<Rerun>> {
        let reruns = &mut *effort.reruns.borrow_mut();
        let short = if deadline == Deadline::Shortened { reruns.short_deadline } else { None };
        let deadline = if short.is_some() { Deadline::Shortened } else { Deadline::Real };
        let numbers = (reruns.count..).take(plans.len());
        let outs = Vec::from_iter(numbers.map(|number| effort.out.join(number.to_string())));
        reruns.count += plans.len() as u32;
        let launcher = effort.launcher;
        let results = in_parallel(plans.iter().zip(&outs), |(plan, out)| {
            run::run_plan(&deadline::with_deadline(&unrecorded(plan), short), live, out, launcher)
        })?;
        let mut all = Vec::new();
        for ((plan, out), ended) in plans.iter().zip(&outs).zip(results) {
            let (rerun, is_kept) = self.add_result(plan, ended, deadline, reruns)?;
            if !is_kept {
                std::fs::remove_dir_all(out)?;
            }
            all.push(rerun);
        }
        Ok(all)
    }

    /// What a run has shown, and whether its folder is still needed.
    fn add_result(
        &self,
        plan: &Plan,
        ended: ChildResult,
        deadline: Deadline,
        reruns: &mut Reruns,
    ) -> anyhow::Result<(Rerun, bool)> {
        let (Some(judgement), Some(folder)) = (&ended.judgement, ended.folder) else {
            return Ok((Rerun::default(), false));
        };
        let own = judgement.anomalies().filter(|anomaly| self.anomalies.includes(anomaly));
        let is_other_bug = self.answers.differ(&CheckAnswers::new(judgement, self.purpose.kind));
        let rerun = Rerun {
            has_recurred: self.sought.is_shown_by(judgement) && !is_other_bug,
            names: own.map(|anomaly| anomaly.name.to_string()).collect(),
            observed: run::observation(&load::load_run(&folder)?.history, plan, judgement)?,
        };
        let mut is_kept = reruns.others.add(&folder, judgement, deadline, &self.sought);
        if rerun.has_recurred && deadline == Deadline::Real {
            let shown = Shown::new(plan, judgement);
            match reruns.witnesses.iter_mut().find(|it| it.plan == *plan) {
                Some(witness) => witness.shown.add(shown),
                None => {
                    reruns.witnesses.push(Witness { plan: plan.clone(), folder, shown });
                    is_kept = true;
                }
            }
        }
        Ok((rerun, is_kept))
    }

    /// The runs that have shown other anomalies. If a shortened deadline may have caused those of a
    /// run, it is first repeated with the deadline of the test.
    pub(super) fn side_runs(&self, effort: &Effort<'_>) -> anyhow::Result<Vec<SideRun>> {
        let real_plan = |folder: &PathBuf| {
            let (plan, _) = stored::read(folder)?;
            anyhow::Ok(deadline::with_deadline(&plan, Some(deadline::of_plan(&self.plan))))
        };
        let mut unrepeated = BTreeSet::new();
        let others = effort.reruns.borrow().others.clone();
        for other in others.0.iter().filter(|it| !it.doubtful.is_subset(&self.of_run)) {
            if effort.is_over() {
                unrepeated.insert(&other.folder);
            } else {
                self.run_once(&real_plan(&other.folder)?, false, Deadline::Real, effort)?;
            }
        }
        let mut runs = Vec::new();
        for other in effort.reruns.take().others.0 {
            if !other.certain.is_empty() || unrepeated.contains(&other.folder) {
                let plan = real_plan(&other.folder)?;
                let purpose = self.purpose.of_rerun(&plan);
                runs.push(SideRun {
                    folder: other.folder,
                    deadline: other.deadline,
                    plan,
                    purpose,
                });
            }
        }
        Ok(runs)
    }
}

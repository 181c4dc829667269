//! [`Tallies`]: what the runs of a hunt have tested, apart from their anomalies.

use std::collections::{BTreeMap, BTreeSet};

use danso_record::actions::FailedActions;
use danso_record::hunt::{Hunt, Lifetimes, Undecided};
use danso_record::judgement::{Cause, Doubt};
use danso_record::template::template;
use danso_runner::common::error::ERROR_LABEL;
use danso_vocab::results::FaultReport;
use danso_vocab::{Value, Verdict, Waiver};

use super::doubts::Doubts;
use super::requirements::Requirements;
use super::runs::{FailedRun, JudgedRun, RunLabel};
use crate::run::sometimes::Sometimes;
use crate::run::verdict::RunVerdict;

/// After this many failures, and no history, the hunt ends.
const MAX_FAILED_RUNS: u32 = 3;
/// How many kinds of reasons of undecided runs are listed; the last entry counts all further ones.
const MAX_REASONS: usize = 6;
/// Reasons are of one kind if this many characters are equal, apart from numbers.
const REASON_PREFIX: usize = 40;

/// See the [module](self).
#[derive(Default)]
pub(super) struct Tallies {
    pub(super) runs: Lifetimes,
    pub(super) modes: ModeTallies,
    pub(super) doubts: Doubts,
    /// The command that repeats the smallest run with the doubt that rules out `valid`.
    pub(super) reproduce_doubt: Option<String>,
    pub(super) undecided: Vec<Undecided>,
    pub(super) sometimes: Sometimes,
    /// How many faults of each kind took effect in runs that were decided.
    pub(super) tried_faults: BTreeMap<String, u32>,
    /// The values of settings that no valid run has had.
    pub(super) untried_settings: BTreeSet<(String, Value)>,
    untried_at_roles: BTreeSet<String>,
    actions: FailedActions,
    waivers: BTreeSet<Waiver>,
    /// Why the system first failed in a run without faults, if it did.
    without_faults: Option<String>,
}

impl Tallies {
    pub(super) fn new(requirements: &Requirements) -> Tallies {
        Tallies {
            modes: ModeTallies::new(requirements.modes.clone()),
            untried_settings: requirements.settings.clone(),
            untried_at_roles: requirements.faults_at_roles.clone(),
            ..Tallies::default()
        }
    }

    pub(super) fn add_run(&mut self, verdict: Verdict) {
        match verdict {
            Verdict::Valid => self.runs.valid += 1,
            Verdict::Unknown => self.runs.unknown += 1,
            Verdict::Invalid => self.runs.invalid += 1,
        }
    }

    /// Adds what a run of the search has tested. `verdict` is the one without known bugs.
    pub(super) fn add_coverage(
        &mut self,
        run: &JudgedRun,
        verdict: &RunVerdict,
        reason: &str,
        has_only_pairs: bool,
    ) {
        let JudgedRun { plan, purpose, judgement, .. } = run;
        if run.is_valid() || run.is_invalid() {
            self.add_faults(run);
        }
        if has_only_pairs && run.is_valid() && self.doubts.of_pairs.is_none() {
            self.doubts.of_pairs = judgement.findings.first().map(|first| first.reason.clone());
        }
        let has_experiment =
            purpose.has_pairs() || judgement.faults.iter().any(FaultReport::took_effect);
        if let RunVerdict::Valid(tested) = verdict
            && has_experiment
        {
            self.doubts.tested = Some(*tested);
            self.doubts.has_tried_writing_call |= purpose.has_hit_writing_call(&run.observed);
            let choice = plan.settings.choice.clone();
            self.untried_settings.retain(|(name, value)| choice.get(name) != Some(value));
        }
        let has_system_failed = matches!(
            verdict,
            RunVerdict::Invalid | RunVerdict::Unknown(Doubt { cause: Cause::System, .. })
        );
        if has_system_failed && plan.schedule.injections.is_empty() && !purpose.has_pairs() {
            self.without_faults.get_or_insert(format!("in run {}, {reason}", run.id.number()));
        }
        if !matches!(verdict, RunVerdict::Unknown(Doubt { cause: Cause::Missed, .. })) {
            self.modes.count(&plan.name, verdict.plain(), reason);
        }
        self.doubts.has_writing_calls |= run.has_writing_call;
        self.sometimes.add(&run.sometimes);
        self.actions.count(plan, &judgement.faults);
        self.waivers.extend(plan.inspection.waivers.iter().cloned());
    }

    fn add_faults(&mut self, run: &JudgedRun) {
        for kind in &run.effective_faults {
            *self.tried_faults.entry(kind.clone()).or_default() += 1;
        }
        self.untried_at_roles.retain(|fault| !run.faults_at_roles.contains(fault));
    }

    /// Adds the reason of a run that is `unknown`. Returns whether the results refer to that run.
    pub(super) fn add_undecided(&mut self, reason: &str, run: Option<&RunLabel>) -> bool {
        count_undecided(&mut self.undecided, reason, run.map(|label| label.name.clone()))
    }

    /// Rules out `valid` because of a run whose `no-recovery` did not recur.
    pub(super) fn add_unconfirmed(&mut self, run: &JudgedRun, reason: &str) {
        self.doubts.object(format!("in run {}, {reason}", run.id.number()));
        self.reproduce_doubt.get_or_insert(run.label.replay.clone());
        self.add_undecided(reason, Some(&run.label));
    }

    /// Counts a run without a history. Returns its error.
    pub(super) fn add_failure(&mut self, run: &FailedRun) -> String {
        let lines = || run.output.lines().rev().filter(|line| !line.is_empty());
        let error = lines().find_map(|line| line.strip_prefix(ERROR_LABEL)).or(lines().next());
        let error = error.unwrap_or("the run printed nothing").trim_start();
        self.runs.failed += 1;
        self.add_undecided(error, None);
        self.modes.count(&run.mode, Verdict::Unknown, error);
        error.to_owned()
    }

    /// Whether further runs are pointless after one that has failed.
    pub(super) fn cannot_run(&self, is_usage_error: bool) -> bool {
        let failed = self.runs.failed;
        failed == self.runs.total() && (is_usage_error || failed >= MAX_FAILED_RUNS)
    }

    pub(super) fn report(&self, requirements: &Requirements, hunt: &mut Hunt) {
        let allowed = requirements.allowed_faults.iter();
        let untried = allowed.filter(|kind| !self.tried_faults.contains_key(*kind));
        hunt.untried_faults = untried.chain(&self.untried_at_roles).cloned().collect();
        hunt.tried_faults = self.tried_faults.clone();
        hunt.lifetimes = self.runs;
        hunt.undecided = self.undecided.clone();
        hunt.reproduce_doubt = self.reproduce_doubt.clone();
        hunt.without_faults = self.without_faults.clone();
        hunt.failed_actions = self.actions.errors();
        hunt.waivers = self.waivers.clone();
    }
}

/// Counts a run that is `unknown` or has failed. Returns whether its folder is to be kept.
fn count_undecided(all: &mut Vec<Undecided>, reason: &str, folder: Option<String>) -> bool {
    let kind = |reason: &str| template(reason).chars().take(REASON_PREFIX).collect::<String>();
    let known = all.iter().position(|runs| kind(&runs.reason) == kind(reason));
    if let Some(i) = known.or((all.len() > MAX_REASONS).then_some(MAX_REASONS)) {
        all[i].times += 1;
        return false;
    }
    let is_listed = all.len() < MAX_REASONS;
    let reason = if is_listed { reason } else { "other reasons" }.to_owned();
    let folder = folder.filter(|_| is_listed);
    let is_kept = folder.is_some();
    all.push(Undecided { reason, times: 1, folder });
    is_kept
}

/// The runs of each mode, by the name of their plans.
#[derive(Debug, Default)]
pub(super) struct ModeTallies(BTreeMap<String, Tally>);

#[derive(Debug, Default)]
struct Tally {
    valid: u32,
    /// The last reason of one that was not valid; `None` if there was none.
    otherwise: Option<String>,
}

impl ModeTallies {
    /// The tallies of a hunt that is to test these modes.
    pub(super) fn new(names: Vec<String>) -> ModeTallies {
        ModeTallies(names.into_iter().map(|name| (name, Tally::default())).collect())
    }

    pub(super) fn count(&mut self, mode: &str, verdict: Verdict, reason: &str) {
        let tally = self.0.entry(mode.to_owned()).or_default();
        match verdict {
            Verdict::Valid => tally.valid += 1,
            Verdict::Unknown | Verdict::Invalid => tally.otherwise = Some(reason.to_owned()),
        }
    }

    /// A mode that has run without testing anything, and why.
    pub(super) fn untested(&self) -> Option<(&str, &str)> {
        let mut untested = self.0.iter().filter(|(_, tally)| tally.valid == 0);
        untested.find_map(|(mode, tally)| Some((mode.as_str(), tally.otherwise.as_deref()?)))
    }

    /// The reason of a late run that was not valid.
    pub(super) fn last_objection(&self) -> Option<&str> {
        self.0.values().filter_map(|tally| tally.otherwise.as_deref()).next_back()
    }

    /// The end of a reason, which names the modes without a valid run; empty if there are none.
    pub(super) fn not_checked(&self) -> String {
        let untested = self.0.iter().filter(|(_, tally)| tally.valid == 0);
        let names = untested.map(|(mode, tally)| match tally.otherwise {
            Some(_) => format!("{mode} (no valid run)"),
            None => format!("{mode} (no complete run)"),
        });
        let names = names.collect::<Vec<_>>().join(", ");
        if names.is_empty() { names } else { format!("; not checked: {names}") }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_run_of_each_reason_is_kept_up_to_a_limit() {
        let mut all = Vec::new();
        let reasons = ["n1 is down", "n2 is down", "a", "b", "c", "d", "e", "f", "g", "a"];
        let kept =
            reasons.iter().filter(|why| count_undecided(&mut all, why, Some("1".to_owned())));
        assert_eq!(kept.count(), MAX_REASONS);
        assert_eq!(all.iter().map(|runs| runs.times).collect::<Vec<_>>(), [2, 2, 1, 1, 1, 1, 2]);
    }
}

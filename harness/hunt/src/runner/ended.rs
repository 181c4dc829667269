//! Counts a run of a hunt that is over.

use std::path::Path;

use danso_record::hunt::Growth;
use danso_record::judgement::{Cause, Doubt};
use danso_record::template::template;
use danso_runner::common::error::{ERROR_LABEL, usage};
use danso_runner::run::repeat::anomalies;
use danso_vocab::Verdict;
use danso_vocab::stored::RunOptions;

use super::anomalies::InvalidRun;
use super::recovery::{Unconfirmed, lacks_recovery};
use super::{HuntState, remove, replay};
use crate::assess::outcome;
use crate::choose::required::Required;
use crate::choose::strategy::EndedRun;
use crate::experiment::purpose::Proposal;
use crate::experiment::{Observation, Purpose};
use crate::keep::narrow::DoubtfulRun;
use crate::keep::symptoms;
use crate::run::verdict::RunVerdict;
use crate::run::{HuntRun, RunOutcome};
use crate::system::named;

/// After this many failures, and no history, the hunt ends.
const MAX_FAILED_RUNS: u32 = 3;

/// The most runs whose warnings are printed.
const MAX_WARNINGS: usize = 10;

impl HuntState<'_> {
    pub(super) fn ended(&mut self, number: u32, mut whole: HuntRun) -> anyhow::Result<()> {
        self.hunt.took = self.since.elapsed();
        let out = self.folder_of(number);
        let invalid = whole.seen.as_ref().is_some_and(|seen| seen.verdict == RunVerdict::Invalid);
        if self.stop_runs.raised().is_some() && !invalid {
            // It was cut short, and says nothing.
            return remove(&out);
        }
        let coverage = whole
            .seen
            .as_mut()
            .map(|it| (std::mem::take(&mut it.observed), std::mem::take(&mut it.sometimes)));
        let HuntRun { plan, purpose, ended, seen } = &whole;
        let names = ended.judgement.as_ref().map(anomalies).unwrap_or_default();
        let nothing = Observation::default();
        let points = seen.as_ref().map_or(&nothing, |seen| &seen.points);
        let live = self.search.is_live(plan);
        let is_valid = seen.as_ref().is_some_and(|it| matches!(it.verdict, RunVerdict::Valid(_)));
        let decided = ended.judgement.as_ref().filter(|_| is_valid || invalid);
        let faults =
            decided.map(|it| named::effective(&self.search.system, plan, it)).unwrap_or_default();
        self.search.learn(EndedRun {
            plan,
            purpose,
            took: ended.took,
            is_valid,
            observed: points,
            pairs: seen.as_ref().map_or(&[], |it| &it.pairs),
            anomalies: &names,
            faults: &faults,
        })?;
        if let Some(judgement) = decided {
            self.untried_at_roles =
                &self.untried_at_roles - &named::at_roles(&self.search.system, plan, judgement);
        }
        faults.into_iter().for_each(|kind| *self.hunt.tried_faults.entry(kind).or_default() += 1);
        if is_valid && self.search.pairs.is_only_strategy && self.doubts.of_pairs.is_none() {
            self.doubts.of_pairs = decided.and_then(|it| Some(it.findings.first()?.reason.clone()));
        }
        let Some((RunOutcome { verdict, reason, .. }, (observed, sometimes))) =
            seen.as_ref().zip(coverage)
        else {
            return self.failed(&plan.name, &ended.output, ended.code, &out);
        };
        let run = InvalidRun::new(number, &whole).map(|run| InvalidRun { live, ..run });
        let mut identities = run.map(|it| symptoms::identities(it.judgement)).unwrap_or_default();
        let verdict = run.map_or(Ok(verdict.clone()), |run| self.tolerate(run, &mut identities))?;
        let reason = match &verdict {
            RunVerdict::Unknown(doubt) if invalid => {
                format!("beside a known bug, {}", doubt.reason)
            }
            // Its reason has the errors of the clients, which do not say why a node is down.
            RunVerdict::Unknown(_)
                if let Some(why) = ended.judgement.as_ref().and_then(symptoms::failed_start) =>
            {
                format!("{why}; {reason}")
            }
            _ => reason.clone(),
        };
        let has_failed = matches!(
            verdict,
            RunVerdict::Invalid | RunVerdict::Unknown(Doubt { cause: Cause::System, .. })
        );
        if has_failed && plan.schedule.injections.is_empty() && !purpose.has_pairs() {
            self.hunt.without_faults.get_or_insert(format!("in run {number}, {reason}"));
        }
        let was_settled = self.doubts.is_settled();
        if self.doubts.add(number, verdict.clone(), &reason, purpose.is_repetition) {
            let purpose = Purpose { is_repetition: true, ..purpose.clone() };
            self.search.required.push(Required::Repetition(Box::new(Proposal {
                plan: plan.clone(),
                live,
                purpose,
            })));
        }
        let rules_out_valid = !was_settled && self.doubts.is_settled();
        if let RunVerdict::Unknown(doubt) = &verdict
            && rules_out_valid
            && !invalid
            && let Some((judgement, folder)) = ended.judgement.as_ref().zip(ended.folder.clone())
        {
            let plans = (plan, self.search.system.with_own_clients(plan));
            let run =
                DoubtfulRun::new(doubt.rule.clone(), folder, plans, (purpose, points), judgement);
            self.explain_doubt(&run)?;
            self.doubtful = Some(run).filter(|_| !self.options.shrink.is_zero());
        }
        if let RunVerdict::Valid(tested) = verdict
            && (purpose.has_pairs()
                || ended
                    .judgement
                    .iter()
                    .flat_map(|it| &it.faults)
                    .any(|fault| fault.took_effect()))
        {
            self.doubts.tested = Some(tested);
            let choice = RunOptions::from_plan(plan).settings.choice;
            self.untried.retain(|(name, value)| choice.get(name) != Some(value));
            self.doubts.has_tried_writing_call |= purpose.has_hit_writing_call(points);
        }
        self.doubts.has_writing_calls |=
            self.search.calls.can_hit_writing_call(&self.search.corpus.crash_points, points);
        self.search.require_writing_call(self.doubts.lacks_writing_call());
        if !matches!(verdict, RunVerdict::Unknown(Doubt { cause: Cause::Missed, .. })) {
            self.modes.count(&plan.name, verdict.plain(), &reason);
        }
        let verdict = verdict.plain();
        self.has_leader |= points.has_leader();
        self.sometimes.add(sometimes);
        ended.judgement.iter().for_each(|judgement| self.actions.count(plan, judgement));
        let is_unconfirmed = identities.iter().any(lacks_recovery) && !self.is_confirmed(plan);
        identities.retain(|it| !is_unconfirmed || !lacks_recovery(it));
        let has_other_anomalies = !identities.is_empty();
        match verdict {
            _ if is_unconfirmed && !has_other_anomalies => self.hunt.lifetimes.unknown += 1,
            Verdict::Valid => self.hunt.lifetimes.valid += 1,
            Verdict::Unknown => self.hunt.lifetimes.unknown += 1,
            Verdict::Invalid => self.hunt.lifetimes.invalid += 1,
        }
        if self.search.learn_coverage(plan, purpose, observed) > 0 {
            let behaviours = self.search.corpus.points.len();
            self.hunt.growth.push(Growth { after: self.hunt.took, behaviours });
        }
        if let Some(store) = self.store {
            store.write(&self.search.corpus)?;
        }
        let warnings = ended.judgement.as_ref().and_then(|it| it.facts().warnings);
        if let Some(warnings) = warnings
            .filter(|it| self.warnings.len() < MAX_WARNINGS && self.warnings.insert(template(it)))
        {
            self.observer.message(&format!("warning     run {number}: {warnings}"));
        }
        let is_kept = match run.filter(|_| verdict == Verdict::Invalid) {
            Some(run) => self.found(run, identities)?,
            None if verdict == Verdict::Unknown => {
                let folder = ended.folder.as_deref().map(|folder| self.relative(folder));
                outcome::count_undecided(&mut self.hunt.undecided, &reason, folder)
            }
            None => false,
        };
        if self.doubts.is_settled() || !self.found.is_empty() {
            self.search.required.settle_verdict();
        }
        if is_unconfirmed {
            self.unconfirmed.push_back(Unconfirmed { number, run: whole, has_other_anomalies });
        } else if !is_kept && !rules_out_valid {
            remove(&out)?;
        }
        self.write()
    }

    /// Adds what is known about the cause of the doubt that rules out `valid`.
    pub(super) fn explain_doubt(&mut self, doubtful: &DoubtfulRun) -> anyhow::Result<()> {
        self.doubts.cause = Some(doubtful.cause());
        self.hunt.reproduce_doubt = Some(replay(&doubtful.folder));
        for run in doubtful.invalid.iter().filter_map(|run| InvalidRun::new(0, run)) {
            self.hunt.lifetimes.invalid += 1;
            self.add_others(run)?;
        }
        Ok(())
    }

    /// A run without a history.
    fn failed(
        &mut self,
        mode: &str,
        output: &str,
        code: Option<i32>,
        out: &Path,
    ) -> anyhow::Result<()> {
        let lines = || output.lines().rev().filter(|line| !line.is_empty());
        let error =
            lines().find_map(|line| line.strip_prefix(ERROR_LABEL)).or_else(|| lines().next());
        let error = error.unwrap_or("the run printed nothing").trim_start().to_owned();
        self.hunt.lifetimes.failed += 1;
        outcome::count_undecided(&mut self.hunt.undecided, &error, None);
        self.modes.count(mode, Verdict::Unknown, &error);
        let counts = self.hunt.lifetimes;
        if counts.failed == counts.total()
            && (code == Some(254) || counts.failed >= MAX_FAILED_RUNS)
        {
            return Err(match code {
                Some(254) => usage(error),
                _ => anyhow::anyhow!("{error}; see {}", out.display()),
            });
        }
        remove(out)?;
        self.write()
    }
}

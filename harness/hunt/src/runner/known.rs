//! Runs the tests of known bugs, and recognizes their anomalies in other runs.

use std::collections::{BTreeMap, BTreeSet};

use danso_engine::record::progress::Interrupt;
use danso_engine::record::run_dir::RunDir;
use danso_judge::expectation::reached_points;
use danso_judge::plan::pairs;
use danso_record::Symptom;
use danso_record::notes::inspection::CheckResult;
use danso_runner::check::{calls, load};
use danso_runner::shrink::regression::Shown;
use danso_vocab::Verdict;
use danso_vocab::compact::btree_set;

use super::anomalies::InvalidRun;
use super::{HuntState, remove};
use crate::attribution::Exposure;
use crate::experiment::Purpose;
use crate::recorded::BugCause;
use crate::run::{self, HuntRun};
use crate::scheduler::Strategy;
use crate::search::Proposal;
use crate::symptoms;
use crate::verdict::RunVerdict;

/// A bug is no longer reproduced after this many runs of its test without an anomaly.
const TRIES: u32 = 2;

impl HuntState<'_> {
    /// Finds out which of the known bugs are still there.
    ///
    /// # Errors
    /// If danso cannot start itself, or the results cannot be stored.
    pub(super) fn reproduce_known(&mut self, interrupt: &Interrupt) -> anyhow::Result<()> {
        for i in 0..self.known.len() {
            let bug = &self.known[i];
            self.observer.message(&format!(
                "known bug   running {}, {}",
                bug.file.display(),
                bug.cause
            ));
            for attempt in (1..=TRIES).take_while(|_| interrupt.raised().is_none()) {
                if self.run_known(i, attempt, interrupt)? == Verdict::Invalid {
                    break;
                }
            }
        }
        self.write()
    }

    fn run_known(
        &mut self,
        i: usize,
        attempt: u32,
        interrupt: &Interrupt,
    ) -> anyhow::Result<Verdict> {
        let (bug, out) =
            (self.known[i].clone(), self.run_dir.root().join(format!("k{}-{attempt}", i + 1)));
        let strategy =
            if pairs::list(&bug.plan).is_some() { Strategy::Pairs } else { Strategy::Replay };
        let mut proposal = Proposal {
            plan: bug.plan,
            live: false,
            purpose: Purpose { strategy, ..Purpose::default() },
        };
        // A rehearsal would end the run at the first anomaly.
        proposal.plan.expect.verdict = Verdict::Invalid;
        let HuntRun { plan, purpose, ended, seen } = run::run(proposal, &out, interrupt)?;
        let (Some(seen), Some(judgement), Some(folder)) = (seen, &ended.judgement, &ended.folder)
        else {
            self.hunt.known_bugs[i].reason = format!(
                "its test failed to run: {}",
                ended.output.lines().last().unwrap_or_default()
            );
            return Ok(Verdict::Unknown);
        };
        let has_cause = !matches!(bug.cause, BugCause::Point(_))
            || !reached_points(&plan, judgement).is_empty();
        let symptoms = Shown::new(&plan, judgement).symptoms;
        let (own, mut others): (BTreeSet<_>, BTreeSet<_>) =
            symptoms.into_iter().partition(|it| has_cause && bug.symptoms.contains(it));
        self.hunt.known_bugs[i].reason = match (own.first(), judgement.verdict) {
            (Some(identity), _) => {
                self.count_known(i, &identity.name);
                String::new()
            }
            (None, Verdict::Valid) => "if it is fixed, set expect.verdict = \"valid\"".to_owned(),
            (None, verdict) => format!("its test is {verdict}: {}", judgement.reason),
        };
        // Another known bug may show in this run too.
        others.retain(|symptom| {
            !self.known.iter().any(|it| {
                let is_present = has_cause && it.cause == bug.cause
                    || it.cause == BugCause::Faults(BTreeSet::new());
                is_present && it.symptoms.contains(symptom)
            })
        });
        let run = InvalidRun {
            number: 0,
            plan: &plan,
            live: false,
            judgement,
            folder,
            purpose: &purpose,
            observed: &seen.points,
        };
        self.hunt.lifetimes.invalid += u32::from(!others.is_empty());
        let mut identities = symptoms::identities(judgement);
        keep(&mut identities, &others);
        if others.is_empty() || !self.add(run, identities)? {
            remove(&out)?;
        }
        Ok(judgement.verdict)
    }

    /// Counts a run that has shown a known bug as the anomaly `name`. Later runs avoid its cause.
    fn count_known(&mut self, i: usize, name: &str) {
        self.hunt.known_bugs[i].times += 1;
        match &self.known[i].cause {
            BugCause::Point(point) => {
                _ = self.search.corpus.crash_points.focus.add_known(point, None)
            }
            BugCause::Pair(pair) => {
                _ = self.search.pairs.add_anomaly(&self.known[i].plan, pair, name)
            }
            BugCause::Faults(_) | BugCause::Undetermined => {}
        }
    }

    /// The known bugs that can explain a symptom. Faults without a point are in many runs, so
    /// their test must have shown that they suffice.
    fn candidates(&self, symptom: &Symptom) -> Vec<usize> {
        let fits = |i: &usize| {
            self.known[*i].symptoms.contains(symptom)
                && (self.hunt.known_bugs[*i].times > 0
                    || !matches!(self.known[*i].cause, BugCause::Faults(_)))
        };
        (0..self.known.len()).filter(fits).collect()
    }

    /// Says once why an anomaly that looks like a known bug counts as new.
    fn warn_of_cut_output(&mut self, symptom: &Symptom) {
        let warning = format!(
            "warning     `{symptom}` counts as new, because its check printed more than danso \
             records: print at most {} short lines (see `danso help known-bugs`)",
            CheckResult::MAX_OUTPUT_LINES
        );
        if self.warnings.insert(warning.clone()) {
            self.observer.message(&warning);
        }
    }

    /// Removes the anomalies of known bugs from those of a run. Returns its verdict without them.
    ///
    /// # Errors
    /// If its folder cannot be read.
    pub(super) fn tolerate(
        &mut self,
        run: InvalidRun<'_>,
        identities: &mut BTreeSet<Symptom>,
    ) -> anyhow::Result<RunVerdict> {
        if self.known.is_empty() {
            return Ok(RunVerdict::Invalid);
        }
        let InvalidRun { plan, judgement, folder, purpose, observed, .. } = run;
        let history = &load::load_run(folder)?.history;
        let log = calls::read(&RunDir::open(folder))?.unwrap_or_default();
        let exposure = Exposure::new(history, plan, judgement, &log, purpose.injected(observed));
        let mut shown = BTreeMap::new();
        let mut new = BTreeSet::new();
        for anomaly in judgement.anomalies() {
            let symptom = Symptom::new(anomaly);
            let candidates = self.candidates(&symptom);
            let causes: Vec<_> = candidates.iter().map(|i| &self.known[*i].cause).collect();
            let evidence = purpose.evidence(observed, &btree_set([anomaly.name.to_string()]));
            let attributed = exposure.attribute(anomaly, evidence.as_ref(), &causes);
            if attributed.is_empty() && anomaly.is_output_cut && !candidates.is_empty() {
                self.warn_of_cut_output(&symptom);
            }
            if attributed.is_empty() {
                new.insert(symptom);
            }
            shown.extend(attributed.into_iter().map(|i| (candidates[i], &anomaly.name)));
        }
        shown.into_iter().for_each(|(i, name)| self.count_known(i, name));
        keep(identities, &new);
        Ok(if new.is_empty() {
            RunVerdict::without_anomalies(judgement)
        } else {
            RunVerdict::Invalid
        })
    }
}

/// Keeps the identities that have these symptoms.
fn keep(identities: &mut BTreeSet<Symptom>, symptoms: &BTreeSet<Symptom>) {
    identities.retain(|own| {
        symptoms.iter().any(|symptom| symptom.without_message() == own.without_message())
    });
}

//! Runs the tests of known bugs, and recognizes their anomalies in other runs.

use std::collections::{BTreeMap, BTreeSet};

use danso_engine::record::progress::Interrupt;
use danso_engine::record::run_dir::RunDir;
use danso_judge::FinalVerdict;
use danso_judge::expectation::reached_points;
use danso_judge::plan::pairs;
use danso_runner::check::{calls, load, record};
use danso_runner::shrink::regression::Shown;
use danso_vocab::Verdict;
use danso_vocab::scenario::Pair;

use super::anomalies::InvalidRun;
use super::{HuntState, remove};
use crate::attribution::Exposure;
use crate::experiment::Purpose;
use crate::finding::{self, name_of, without_message};
use crate::recorded::BugCause;
use crate::scheduler::Strategy;
use crate::search::Proposal;
use crate::trial::{self, Trial};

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
        let Trial { plan, purpose, ended, seen } = trial::run(proposal, &out, interrupt)?;
        let (Some(seen), Some(results), Some(folder)) = (seen, &ended.results, &ended.folder)
        else {
            self.hunt.known_bugs[i].reason = format!(
                "its test failed to run: {}",
                ended.output.lines().last().unwrap_or_default()
            );
            return Ok(Verdict::Unknown);
        };
        let has_cause =
            !matches!(bug.cause, BugCause::Point(_)) || !reached_points(&plan, results).is_empty();
        let symptoms = Shown::read(folder)?.symptoms;
        let (own, mut others): (BTreeSet<_>, BTreeSet<_>) =
            symptoms.into_iter().partition(|it| has_cause && bug.symptoms.contains(it));
        self.hunt.known_bugs[i].reason = match (own.first(), results.verdict) {
            (Some(identity), _) => {
                self.count_known(i, name_of(identity));
                String::new()
            }
            (None, Verdict::Valid) => "if it is fixed, set expect.verdict = \"valid\"".to_owned(),
            (None, verdict) => format!("its test is {verdict}: {}", results.reason),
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
            results,
            folder,
            purpose: &purpose,
            observed: &seen.points,
        };
        self.hunt.lifetimes.invalid += u32::from(!others.is_empty());
        let mut identities = finding::identities(results, &seen.subjects);
        keep(&mut identities, &others);
        if others.is_empty() || !self.add(run, identities)? {
            remove(&out)?;
        }
        Ok(results.verdict)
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
    fn candidates(&self, symptom: &str) -> Vec<usize> {
        let fits = |i: &usize| {
            self.known[*i].symptoms.contains(symptom)
                && (self.hunt.known_bugs[*i].times > 0
                    || !matches!(self.known[*i].cause, BugCause::Faults(_)))
        };
        (0..self.known.len()).filter(fits).collect()
    }

    /// Removes the anomalies of known bugs from those of a run. Returns its verdict without them.
    ///
    /// # Errors
    /// If its folder cannot be read.
    pub(super) fn tolerate(
        &mut self,
        run: InvalidRun<'_>,
        identities: &mut BTreeSet<String>,
    ) -> anyhow::Result<FinalVerdict> {
        if self.known.is_empty() {
            return Ok(FinalVerdict::Invalid);
        }
        let InvalidRun { plan, results, folder, purpose, observed, .. } = run;
        let history = &load::load_run(folder)?.history;
        let log = calls::read(&RunDir::open(folder))?.unwrap_or_default();
        let exposure = Exposure::new(history, (plan, results), &log, purpose.injected(observed));
        let explanations = record::stored_explanations(folder);
        let (mut shown, mut new) = (BTreeMap::new(), BTreeSet::new());
        for (position, (symptom, anomaly)) in
            danso_judge::symptoms(history, plan, results).into_iter().enumerate()
        {
            let candidates = self.candidates(&symptom);
            let causes: Vec<_> = candidates.iter().map(|i| &self.known[*i].cause).collect();
            let pair: Option<Pair> = explanations
                .iter()
                .find(|it| it.anomaly == position)
                .and_then(|it| it.pair.clone());
            let evidence = purpose.evidence(observed, &[anomaly.name.to_string()].into());
            let attributed = match pair.map(BugCause::Pair) {
                Some(pair) => causes.iter().position(|it| **it == pair).into_iter().collect(),
                None => exposure.attribute(anomaly, evidence.as_ref(), &causes),
            };
            new.extend(attributed.is_empty().then_some(symptom));
            shown.extend(attributed.into_iter().map(|i| (candidates[i], &anomaly.name)));
        }
        shown.into_iter().for_each(|(i, name)| self.count_known(i, name));
        keep(identities, &new);
        Ok(if new.is_empty() {
            danso_judge::without_anomalies(history, plan, results)
        } else {
            FinalVerdict::Invalid
        })
    }
}

/// Keeps the identities that have these symptoms.
fn keep(identities: &mut BTreeSet<String>, symptoms: &BTreeSet<String>) {
    identities.retain(|own| symptoms.iter().any(|it| without_message(it) == without_message(own)));
}

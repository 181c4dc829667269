//! Runs the tests of known bugs, and tolerates their anomalies in other runs. That needs proof: the
//! test has shown its bug in this hunt, with the same system, and the anomaly has the same cause.

use std::collections::{BTreeMap, BTreeSet};

use danso_engine::nemesis::Trigger;
use danso_engine::record::run_dir::RunDir;
use danso_judge::expectation::reached_points;
use danso_judge::plan::pairs;
use danso_record::judgement::{Cause, Doubt};
use danso_record::notes::inspection::CheckResult;
use danso_record::{Judgement, Symptom};
use danso_runner::check::{calls, load};
use danso_runner::shrink::regression::Shown;
use danso_runner::shrink::sequence::{without_faults, without_points};
use danso_vocab::compact::{CompactCollect, btree_set};
use danso_vocab::point::Point;
use danso_vocab::{NodeId, Plan, Verdict};

use super::anomalies::InvalidRun;
use super::{HuntState, remove};
use crate::assess::attribution::{Attribution, Exposure, Rerun};
use crate::experiment::Purpose;
use crate::experiment::purpose::Proposal;
use crate::experiment::run_kind::RunKind;
use crate::experiment::site::PointAction;
use crate::keep::recorded::{BugCause, RecordedBug, difference};
use crate::keep::symptoms;
use crate::run::verdict::RunVerdict;
use crate::run::{self, HuntRun};

/// How often a test may fail to show its bug, and a rerun to test anything.
const TRIES: u32 = 2;
/// An anomaly that needs more reruns than these counts as new.
const MAX_RERUNS: usize = 12;

/// What the tests of known bugs and the reruns have shown.
#[derive(Default)]
pub(super) struct Proofs {
    /// The number of these runs.
    runs: u32,
    /// A known bug, a plan of its test, and whether that has shown it.
    reproductions: Vec<(usize, Plan, bool)>,
    /// The plan of a rerun, and its symptoms; `None` if it tested nothing.
    reruns: Vec<(Plan, Option<BTreeSet<Symptom>>)>,
}

impl Proofs {
    /// Whether the test of a bug shows it in the system of this plan, if that has been decided.
    fn is_reproduced(&self, bug: usize, plan: &Plan) -> Option<bool> {
        let mut own = self.reproductions.iter().filter(|(i, ..)| *i == bug);
        own.find(|(_, test, _)| difference(test, plan).is_none()).map(|(.., is_shown)| *is_shown)
    }
}

impl HuntState<'_> {
    /// Finds out which of the known bugs are still there.
    ///
    /// # Errors
    /// If danso cannot start itself, or the results cannot be stored.
    pub(super) fn reproduce_known(&mut self) -> anyhow::Result<()> {
        for i in 0..self.known.len() {
            self.reproduce(i, self.known[i].plan.clone())?;
        }
        // An unreliable test gets another chance once its anomaly has occurred.
        self.proofs.reproductions.retain(|(.., is_shown)| *is_shown);
        self.write()
    }

    /// Whether this plan of its test shows a known bug.
    fn reproduce(&mut self, i: usize, plan: Plan) -> anyhow::Result<bool> {
        if let Some(is_shown) = self.proofs.is_reproduced(i, &plan) {
            return Ok(is_shown);
        }
        let bug = self.known[i].clone();
        self.observer.message(&format!(
            "known bug   running {}, {}",
            bug.file.display(),
            bug.cause
        ));
        let has_cause = |judgement: &Judgement| {
            !matches!(bug.cause, BugCause::Point(_)) || !reached_points(&plan, judgement).is_empty()
        };
        // The run is also a test of the other bugs with this cause.
        let alike = self.known.iter().filter(|other| {
            other.cause == bug.cause && difference(&other.plan, &bug.plan).is_none()
        });
        let expected = alike.flat_map(|other| other.symptoms.clone()).collect_set();
        let mut shown = None;
        for _ in 0..TRIES {
            let ran = self.run_aside(&plan, &|symptom, judgement| {
                has_cause(judgement) && expected.contains(symptom)
            })?;
            if let Ok(judgement) = &ran
                && has_cause(judgement)
            {
                shown = Shown::new(&plan, judgement)
                    .symptoms
                    .intersection(&bug.symptoms)
                    .next()
                    .cloned();
            }
            self.hunt.known_bugs[i].reason = match ran {
                _ if shown.is_some() => String::new(),
                Ok(Judgement { verdict: Verdict::Valid, .. }) => {
                    "if it is fixed, set expect.verdict = \"valid\"".to_owned()
                }
                Ok(Judgement { verdict, reason, .. }) => format!("its test is {verdict}: {reason}"),
                Err(why) => format!("its test failed to run: {why}"),
            };
            if let Some(symptom) = &shown {
                self.count_known(i, &symptom.name);
                break;
            }
        }
        self.proofs.reproductions.push((i, plan, shown.is_some()));
        Ok(shown.is_some())
    }

    /// Runs a plan outside the search, and records unexpected anomalies as new bugs. The inner error
    /// says why the run has no judgement.
    fn run_aside(
        &mut self,
        plan: &Plan,
        is_expected: &dyn Fn(&Symptom, &Judgement) -> bool,
    ) -> anyhow::Result<Result<Judgement, String>> {
        if let Some(reason) = self.launcher.interrupt.raised() {
            return Ok(Err(reason));
        }
        self.proofs.runs += 1;
        let out = self.run_dir.root().join(format!("k{}", self.proofs.runs));
        let kind = if pairs::list(plan).is_some() { RunKind::Pairs } else { RunKind::Replay };
        let purpose = Purpose { kind, ..Purpose::default() };
        let proposal = Proposal { plan: plan.clone(), live: false, purpose };
        let HuntRun { purpose, ended, seen, .. } = run::run(proposal, &out, self.launcher)?;
        let (Some(seen), Some(judgement), Some(folder)) = (seen, ended.judgement, &ended.folder)
        else {
            return Ok(Err(ended.output.lines().last().unwrap_or_default().to_owned()));
        };
        let mut others = Shown::new(plan, &judgement).symptoms;
        others.retain(|symptom| !is_expected(symptom, &judgement));
        for (i, bug) in self.known.iter().enumerate() {
            if bug.cause == BugCause::Faults(BTreeSet::new())
                && self.proofs.is_reproduced(i, plan) == Some(true)
            {
                others.retain(|symptom| !bug.symptoms.contains(symptom));
            }
        }
        if let Some(Doubt { cause: Cause::Evidence, reason, .. }) = judgement.worst_doubt() {
            self.doubts.object(format!("in a run for a known bug, {reason}"));
        }
        let run = InvalidRun {
            number: 0,
            plan,
            live: false,
            judgement: &judgement,
            folder,
            purpose: &purpose,
            observed: &seen.points,
        };
        self.hunt.lifetimes.invalid += u32::from(!others.is_empty());
        let mut identities = symptoms::identities(&judgement);
        keep(&mut identities, &others);
        if others.is_empty() || !self.add(run, identities)? {
            remove(&out)?;
        }
        Ok(Ok(judgement))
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

    /// The known bugs whose tests show a symptom in the system of this plan, with their positions.
    fn candidates(
        &mut self,
        symptom: &Symptom,
        run: &Plan,
    ) -> anyhow::Result<Vec<(usize, RecordedBug)>> {
        let mut candidates = Vec::new();
        let mut reasons = Vec::new();
        for i in 0..self.known.len() {
            if !self.known[i].symptoms.contains(symptom) {
                continue;
            }
            let bug = RecordedBug { plan: self.known[i].plan_for(run)?, ..self.known[i].clone() };
            let file = bug.file.display();
            if let Some(key) = difference(&bug.plan, run) {
                reasons.push(format!("{file} has another `{key}` than its run"));
            } else if self.reproduce(i, bug.plan.clone())? {
                candidates.push((i, bug));
            } else {
                reasons.push(format!("{file} does not reproduce it"));
            }
        }
        if candidates.is_empty() && !reasons.is_empty() {
            self.warn_of_new(symptom, &reasons.join(", and "));
        }
        Ok(candidates)
    }

    /// Says once why an anomaly that looks like a known bug counts as new.
    fn warn_of_new(&mut self, symptom: &Symptom, why: &str) {
        let warning = format!(
            "warning     `{symptom}` counts as new, because {why} (see `danso help known-bugs`)"
        );
        if self.warnings.insert(warning.clone()) {
            self.observer.message(&warning);
        }
    }

    /// Performs the reruns of an attribution. Returns why they do not confirm it.
    fn objection(
        &mut self,
        symptom: &Symptom,
        attribution: &Attribution,
        bugs: &[&RecordedBug],
        run: &Plan,
    ) -> anyhow::Result<Option<String>> {
        if attribution.reruns.len() > MAX_RERUNS {
            return Ok(Some("too many other calls may have caused it".to_owned()));
        }
        for rerun in &attribution.reruns {
            let (plan, words) = planned(rerun, bugs, run);
            match self.rerun(plan, &words)? {
                Some(shown) if !shown.contains(symptom) => {}
                Some(_) => return Ok(Some(format!("it also occurs {words}"))),
                // An interrupted hunt is not valid anyway.
                None if self.launcher.interrupt.raised().is_some() => {}
                None => return Ok(Some(format!("it could not be tested {words}"))),
            }
        }
        Ok(None)
    }

    /// The symptoms of a rerun; `None` if it tested nothing.
    fn rerun(&mut self, plan: Plan, words: &str) -> anyhow::Result<Option<BTreeSet<Symptom>>> {
        if let Some((_, shown)) = self.proofs.reruns.iter().find(|(done, _)| *done == plan) {
            return Ok(shown.clone());
        }
        self.observer.message(&format!("known bug   confirming its cause by a run {words}"));
        let listed = self.known.iter().flat_map(|bug| bug.symptoms.clone()).collect_set();
        let mut shown = None;
        for _ in 0..TRIES {
            if let Ok(judgement) = self.run_aside(&plan, &|symptom, _| listed.contains(symptom))?
                && RunVerdict::new(&judgement).plain() != Verdict::Unknown
            {
                shown = Some(Shown::new(&plan, &judgement).symptoms);
                break;
            }
        }
        self.proofs.reruns.push((plan, shown.clone()));
        Ok(shown)
    }

    /// Removes the anomalies of known bugs from those of a run. Returns its verdict without them.
    ///
    /// # Errors
    /// If its folder cannot be read, or danso cannot start itself.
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
            let candidates = self.candidates(&symptom, plan)?;
            if candidates.is_empty() || new.contains(&symptom) {
                new.insert(symptom);
                continue;
            }
            let bugs: Vec<_> = candidates.iter().map(|(_, bug)| bug).collect();
            let evidence = purpose.evidence(observed, &btree_set([anomaly.name.to_string()]));
            let attribution = exposure.attribute(anomaly, evidence.as_ref(), &bugs);
            let objection = match &attribution {
                Some(attribution) => self.objection(&symptom, attribution, &bugs, plan)?,
                None if anomaly.is_output_cut => Some(format!(
                    "its check printed more than danso records: print at most {} short lines",
                    CheckResult::MAX_OUTPUT_LINES
                )),
                None => Some("it does not have the cause of a known bug".to_owned()),
            };
            if let Some(why) = objection {
                self.warn_of_new(&symptom, &why);
                new.insert(symptom);
            } else if let Some(Attribution { bugs, .. }) = attribution {
                shown.extend(bugs.into_iter().map(|i| (candidates[i].0, &anomaly.name)));
            }
        }
        shown.into_iter().for_each(|(i, name)| self.count_known(i, name));
        keep(identities, &new);
        Ok(if new.is_empty() {
            RunVerdict::without_anomalies(judgement, history)
        } else {
            RunVerdict::Invalid
        })
    }
}

/// The plan of a rerun, and how it differs.
fn planned(rerun: &Rerun, bugs: &[&RecordedBug], run: &Plan) -> (Plan, String) {
    match rerun {
        Rerun::AtCall(bug, call) => {
            (aimed_at(bugs[*bug], call), format!("with faults at `{call}`"))
        }
        Rerun::WithoutKinds(kinds) => (
            without_faults(run.clone(), |injection| kinds.contains(&*injection.fault.kind)),
            format!("without {}", Vec::from_iter(kinds.iter().cloned()).join(" and ")),
        ),
        Rerun::WithoutPoints(points) => {
            let is_known = |name: String| {
                name.parse().is_ok_and(|own: Point| points.iter().any(|it| own.matches(it)))
            };
            (without_points(run.clone(), is_known), "without the known points".to_owned())
        }
    }
}

/// The test of a bug, with another call in place of its point.
fn aimed_at(bug: &RecordedBug, call: &Point) -> Plan {
    let mut plan = bug.plan.clone();
    let nodes: Vec<_> = NodeId::all(plan.target.nodes()).iter().map(ToString::to_string).collect();
    for injection in &mut plan.schedule.injections {
        let mut trigger = Trigger::from_fault(&injection.fault);
        let Some(at) = &mut trigger.point else { continue };
        if at.point.parse().is_ok_and(|point| BugCause::Point(point) == bug.cause) {
            at.point = call.to_string();
            at.reached_by = Some(nodes.clone().into());
            trigger.store(&mut injection.fault);
        }
        // A kill would also interrupt the known call of other clients.
        if injection.fault.kind == PointAction::Kill.kind() {
            plan.load.streams.truncate(1);
        }
    }
    plan
}

/// Keeps the identities that have these symptoms.
fn keep(identities: &mut BTreeSet<Symptom>, symptoms: &BTreeSet<Symptom>) {
    identities.retain(|own| {
        symptoms.iter().any(|symptom| symptom.without_message() == own.without_message())
    });
}

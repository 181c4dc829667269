//! [`KnownBugs`]: tolerates the anomalies of known bugs. That needs proof: the test of the bug has
//! shown it in this hunt, with the same system, and the anomaly has the same cause.
//!
//! Where a proof needs a run, the result is a [`Question`]. Answers are kept, so the same call gets
//! further the next time.

mod plans;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use danso_judge::expectation::reached_points;
use danso_judge::plan::pairs;
use danso_record::hunt::KnownBug;
use danso_record::notes::inspection::CheckResult;
use danso_record::{Anomaly, Judgement, Symptom};
use danso_vocab::{Plan, Verdict};

use super::attribution::{Attribution, Exposure};
use super::events::Action;
use super::requirements::KnownTest;
use super::runs::JudgedRun;
use crate::experiment::Purpose;
use crate::experiment::purpose::Proposal;
use crate::experiment::run_kind::RunKind;
use crate::keep::configuration::Configuration;
use crate::keep::recorded::BugCause;
use crate::run::verdict::RunVerdict;

/// An anomaly that needs more reruns than these counts as new.
const MAX_RERUNS: usize = 12;

/// What only a run can tell.
pub(super) enum Question {
    /// Does this test show its bug?
    IsReproduced(Box<KnownTest>),
    /// Which symptoms does this plan show? `difference` says how it was changed from that of `run`.
    Symptoms { plan: Box<Plan>, difference: String, run: Rc<JudgedRun> },
}

impl Question {
    /// The run that answers it.
    pub(super) fn proposal(&self) -> Proposal {
        let plan = match self {
            Question::IsReproduced(test) => &test.plan,
            Question::Symptoms { plan, .. } => &**plan,
        };
        let kind = if pairs::list(plan).is_some() { RunKind::Pairs } else { RunKind::Replay };
        let purpose = match self {
            Question::Symptoms { run, .. } if run.purpose.has_experiments() => {
                run.purpose.of_rerun(plan)
            }
            _ => Purpose { kind, ..Purpose::default() },
        };
        Proposal { plan: plan.clone(), live: false, purpose }
    }
}

/// A run without the anomalies of known bugs.
pub(super) struct Unexplained {
    pub(super) verdict: RunVerdict,
    /// The identities of its other anomalies.
    pub(super) anomalies: BTreeSet<Symptom>,
    /// The known bugs that it has shown, each with the name of its anomaly.
    pub(super) tolerated: BTreeMap<usize, String>,
}

/// What one anomaly is.
enum AnomalyKind {
    /// It is caused by these known bugs.
    Known(Vec<usize>),
    /// With the reason, if it looks like a known bug.
    New(Option<String>),
}

/// Whether the test of a bug has shown it with a configuration.
struct Reproduction {
    bug: usize,
    configuration: Configuration,
    is_shown: bool,
}

/// See the [module](self).
pub(super) struct KnownBugs {
    tests: Vec<KnownTest>,
    results: Vec<KnownBug>,
    reproductions: Vec<Reproduction>,
    /// The plan of a rerun, and its symptoms; `None` if it tested nothing.
    reruns: Vec<(Plan, Option<BTreeSet<Symptom>>)>,
    /// Those that were shown.
    warnings: BTreeSet<String>,
}

impl KnownBugs {
    pub(super) fn new(tests: Vec<KnownTest>) -> KnownBugs {
        let result = |test: &KnownTest| KnownBug {
            test: test.name.clone(),
            anomalies: test.symptoms.iter().cloned().collect(),
            cause: test.cause.to_string(),
            times: 0,
            reason: "its test has not run".to_owned(),
        };
        KnownBugs {
            results: tests.iter().map(result).collect(),
            tests,
            reproductions: Vec::new(),
            reruns: Vec::new(),
            warnings: BTreeSet::new(),
        }
    }

    pub(super) fn results(&self) -> Vec<KnownBug> {
        self.results.clone()
    }

    /// Counts a run that has shown a bug.
    pub(super) fn count(&mut self, bug: usize) {
        self.results[bug].times += 1;
    }

    /// Whether the test of a bug shows it with this configuration, if that has been decided.
    fn is_reproduced(&self, bug: usize, configuration: &Configuration) -> Option<bool> {
        let is_same = |earlier: &&Reproduction| {
            earlier.bug == bug && earlier.configuration.matches(configuration)
        };
        Some(self.reproductions.iter().find(is_same)?.is_shown)
    }

    /// Whether a test shows its bug, unless that has been decided.
    pub(super) fn question_about(&self, test: &KnownTest) -> Option<Question> {
        let is_open = self.is_reproduced(test.bug, &test.configuration).is_none();
        is_open.then(|| Question::IsReproduced(Box::new(test.clone())))
    }

    pub(super) fn forget_failed_reproductions(&mut self) {
        self.reproductions.retain(|reproduction| reproduction.is_shown);
    }

    /// The line that announces the runs for a question.
    pub(super) fn announcement(&self, question: &Question) -> String {
        match question {
            Question::IsReproduced(test) => {
                format!("known bug   running {}, {}", test.name, test.cause)
            }
            Question::Symptoms { difference, .. } => {
                format!("known bug   confirming its cause by a run {difference}")
            }
        }
    }

    /// The symptoms of a run for a question that are not those of known bugs.
    pub(super) fn unexpected(&self, question: &Question, run: &JudgedRun) -> BTreeSet<Symptom> {
        let is_expected = |other: &&KnownTest| {
            let shows_in_every_run = other.cause == BugCause::Faults(BTreeSet::new())
                && self.is_reproduced(other.bug, &run.configuration) == Some(true);
            match question {
                Question::Symptoms { .. } => true,
                // The run is also a test of the other bugs with this cause.
                Question::IsReproduced(test) => {
                    let has_same_cause = other.cause == test.cause
                        && other.configuration.matches(&self.tests[test.bug].configuration);
                    shows_in_every_run || has_same_cause && has_cause(test, &run.judgement)
                }
            }
        };
        let mut unexpected = listed_symptoms(&run.judgement);
        for test in self.tests.iter().filter(is_expected) {
            unexpected.retain(|symptom| !test.symptoms.contains(symptom));
        }
        unexpected
    }

    /// The identities of the anomalies of a run for a question that look like known bugs, but may have
    /// other causes. Those of the run that raised the question are decided with that run.
    pub(super) fn unattributed(&self, question: &Question, run: &JudgedRun) -> BTreeSet<Symptom> {
        let Question::Symptoms { run: original, .. } = question else { return BTreeSet::new() };
        let decided = &listed_symptoms(&original.judgement) | &self.unexpected(question, run);
        let others = run.judgement.anomalies().filter(|it| !decided.contains(&Symptom::new(it)));
        others.map(Symptom::exact).collect()
    }

    /// The symptoms with which a run answers a question; `None` if another run may do better. The
    /// error says why the run has no judgement.
    pub(super) fn shown(
        &mut self,
        question: &Question,
        result: Result<&Judgement, &str>,
    ) -> Option<BTreeSet<Symptom>> {
        let Question::IsReproduced(test) = question else {
            let judgement = result.ok()?;
            let is_decided = RunVerdict::new(judgement).plain() != Verdict::Unknown;
            return is_decided.then(|| listed_symptoms(judgement));
        };
        let shown = match result {
            Ok(judgement) if has_cause(test, judgement) => {
                &listed_symptoms(judgement) & &test.symptoms
            }
            _ => BTreeSet::new(),
        };
        self.results[test.bug].reason = match result {
            _ if !shown.is_empty() => String::new(),
            Ok(Judgement { verdict: Verdict::Valid, .. }) => {
                "if it is fixed, set expect.verdict = \"valid\"".to_owned()
            }
            Ok(Judgement { verdict, reason, .. }) => format!("its test is {verdict}: {reason}"),
            Err(why) => format!("its test failed to run: {why}"),
        };
        (!shown.is_empty()).then_some(shown)
    }

    /// Keeps what the last run for a question has [`shown`](Self::shown).
    pub(super) fn add_answer(&mut self, question: Question, shown: Option<BTreeSet<Symptom>>) {
        match question {
            Question::IsReproduced(test) => {
                let KnownTest { bug, configuration, .. } = *test;
                let is_shown = shown.is_some();
                self.reproductions.push(Reproduction { bug, configuration, is_shown });
            }
            Question::Symptoms { plan, .. } => self.reruns.push((*plan, shown)),
        }
    }

    /// Removes those of known bugs from these anomalies of a run.
    ///
    /// # Errors
    /// If a question must be answered first.
    pub(super) fn tolerate(
        &mut self,
        run: &Rc<JudgedRun>,
        identities: &BTreeSet<Symptom>,
        is_interrupted: bool,
        actions: &mut Vec<Action>,
    ) -> Result<Unexplained, Question> {
        let JudgedRun { plan, judgement, purpose, observed, history, calls, .. } = &**run;
        let mut unexplained = Unexplained {
            verdict: run.verdict(),
            anomalies: BTreeSet::new(),
            tolerated: BTreeMap::new(),
        };
        if !run.is_invalid() {
            return Ok(unexplained);
        }
        unexplained.anomalies.clone_from(identities);
        if self.tests.is_empty() {
            return Ok(unexplained);
        }
        let exposure = Exposure::new(history, plan, judgement, calls, purpose.injected(observed));
        let mut new = BTreeSet::new();
        for anomaly in judgement.anomalies().filter(|it| identities.contains(&Symptom::exact(it))) {
            let symptom = Symptom::new(anomaly);
            if new.contains(&symptom) {
                continue;
            }
            match self.classify(anomaly, run, &exposure, is_interrupted)? {
                AnomalyKind::Known(bugs) => {
                    let named = bugs.into_iter().map(|bug| (bug, anomaly.name.to_string()));
                    unexplained.tolerated.extend(named);
                }
                AnomalyKind::New(objection) => {
                    if let Some(objection) = objection {
                        self.warn(&symptom, &objection, actions);
                    }
                    new.insert(symptom);
                }
            }
        }
        keep_identities(&mut unexplained.anomalies, &new);
        if new.is_empty() {
            unexplained.verdict = RunVerdict::without_anomalies(judgement, history);
        }
        Ok(unexplained)
    }

    fn classify(
        &self,
        anomaly: &Anomaly,
        run: &Rc<JudgedRun>,
        exposure: &Exposure<'_>,
        is_interrupted: bool,
    ) -> Result<AnomalyKind, Question> {
        let symptom = Symptom::new(anomaly);
        let mut candidates = Vec::new();
        let mut objections = Vec::new();
        for test in run.known_tests.iter().filter(|test| test.symptoms.contains(&symptom)) {
            match self.objection_to_test(test, run)? {
                Some(objection) => objections.push(objection),
                None => candidates.push(test),
            }
        }
        if candidates.is_empty() {
            let objection = (!objections.is_empty()).then(|| objections.join(", and "));
            return Ok(AnomalyKind::New(objection));
        }
        let evidence =
            run.purpose.evidence(&run.observed, &BTreeSet::from([anomaly.name.to_string()]));
        let Some(attribution) = exposure.attribute(anomaly, evidence.as_ref(), &candidates) else {
            return Ok(AnomalyKind::New(Some(why_unattributed(anomaly))));
        };
        let objection =
            self.objection_of_reruns(&symptom, &attribution, &candidates, run, is_interrupted)?;
        if objection.is_some() {
            return Ok(AnomalyKind::New(objection));
        }
        let bugs = attribution.bugs.into_iter().map(|position| candidates[position].bug);
        Ok(AnomalyKind::Known(bugs.collect()))
    }

    /// Why a test does not show its bug in the system of a run.
    fn objection_to_test(
        &self,
        test: &KnownTest,
        run: &JudgedRun,
    ) -> Result<Option<String>, Question> {
        let name = &test.name;
        if let Some(key) = test.configuration.difference(&run.configuration) {
            return Ok(Some(format!("{name} has another `{key}` than its run")));
        }
        match self.is_reproduced(test.bug, &test.configuration) {
            Some(true) => Ok(None),
            Some(false) => Ok(Some(format!("{name} does not reproduce it"))),
            None => Err(Question::IsReproduced(Box::new(test.clone()))),
        }
    }

    /// Why the reruns of an attribution do not confirm it.
    fn objection_of_reruns(
        &self,
        symptom: &Symptom,
        attribution: &Attribution,
        candidates: &[&KnownTest],
        run: &Rc<JudgedRun>,
        is_interrupted: bool,
    ) -> Result<Option<String>, Question> {
        if attribution.reruns.len() > MAX_RERUNS {
            return Ok(Some("too many other calls may have caused it".to_owned()));
        }
        for rerun in &attribution.reruns {
            let (plan, difference) = plans::planned(rerun, candidates, &run.plan);
            let Some((_, shown)) = self.reruns.iter().find(|(earlier, _)| *earlier == plan) else {
                let (plan, run) = (Box::new(plan), Rc::clone(run));
                return Err(Question::Symptoms { plan, difference, run });
            };
            match shown {
                Some(shown) if !shown.contains(symptom) => {}
                Some(_) => return Ok(Some(format!("it also occurs {difference}"))),
                // An interrupted hunt is not valid anyway.
                None if is_interrupted => {}
                None => return Ok(Some(format!("it could not be tested {difference}"))),
            }
        }
        Ok(None)
    }

    /// Says once why an anomaly that looks like a known bug counts as new.
    fn warn(&mut self, symptom: &Symptom, why: &str, actions: &mut Vec<Action>) {
        let warning = format!(
            "warning     `{symptom}` counts as new, because {why} (see `danso help known-bugs`)"
        );
        if self.warnings.insert(warning.clone()) {
            actions.push(Action::Say(warning));
        }
    }
}

/// Whether a run of a test has had the fault that causes its bug.
fn has_cause(test: &KnownTest, judgement: &Judgement) -> bool {
    !matches!(test.cause, BugCause::Point(_)) || !reached_points(&test.plan, judgement).is_empty()
}

/// The symptoms of a run, as `expect.finding` lists them.
fn listed_symptoms(judgement: &Judgement) -> BTreeSet<Symptom> {
    judgement.anomalies().map(Symptom::new).collect()
}

fn why_unattributed(anomaly: &Anomaly) -> String {
    if anomaly.is_output_cut {
        format!(
            "its check printed more than danso records: print at most {} short lines",
            CheckResult::MAX_OUTPUT_LINES
        )
    } else {
        "it does not have the cause of a known bug".to_owned()
    }
}

/// Keeps the identities that have these symptoms.
pub(super) fn keep_identities(identities: &mut BTreeSet<Symptom>, symptoms: &BTreeSet<Symptom>) {
    identities.retain(|identity| {
        symptoms.iter().any(|symptom| symptom.without_message() == identity.without_message())
    });
}

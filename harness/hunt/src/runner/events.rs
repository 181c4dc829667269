//! Turns what the workers return into events, and teaches the search what each run has shown.

use std::path::Path;
use std::rc::Rc;

use danso_engine::record::run_dir::RunDir;
use danso_record::hunt::Growth;
use danso_record::template::template;
use danso_record::{Judgement, Symptom};
use danso_runner::check::{calls, load};
use danso_runner::run::repeat::anomalies;
use danso_runner::run::stored;
use danso_vocab::{History, Plan};

use super::{HuntState, replay};
use crate::assess::{
    Event, FailedRun, FinishedRun, JudgedRun, KnownTest, RunId, RunLabel, WrittenTest,
};
use crate::choose::strategy::EndedRun;
use crate::experiment::Observation;
use crate::keep::configuration::Configuration;
use crate::keep::narrow::DoubtfulRun;
use crate::keep::recorded::RecordedBug;
use crate::keep::regression;
use crate::keep::reproducer::{Reproducer, SideRun};
use crate::run::verdict::RunVerdict;
use crate::run::{self, HuntRun};
use crate::system::named;

/// The most runs whose warnings are printed.
const MAX_WARNINGS: usize = 10;

/// The exit code of a run that rejects its test.
const USAGE_ERROR: i32 = 254;

/// The test of the known bug at this position, with one of its plans.
pub(super) fn known_test(position: usize, bug: &RecordedBug, plan: Plan) -> KnownTest {
    KnownTest {
        bug: position,
        name: bug.file.to_string_lossy().into_owned(),
        configuration: Configuration::from_plan(&plan),
        plan,
        symptoms: bug.symptoms.clone(),
        cause: bug.cause.clone(),
    }
}

impl HuntState<'_> {
    /// A run of the search has ended.
    pub(super) fn end_run(&mut self, number: u32, mut run: HuntRun) -> anyhow::Result<()> {
        self.hunt.took = self.since.elapsed();
        // The search changes this once it has learned of an anomaly.
        let is_live = self.search.is_live(&run.plan);
        self.forward_interruption()?;
        if !self.assessor.is_cut_short(run.verdict() == Some(&RunVerdict::Invalid)) {
            self.teach_search(&mut run)?;
            self.show_warnings(number, &run);
        }
        let run = self.finished(RunId::Numbered(number), run, is_live)?;
        self.submit(Event::RunEnded(run))
    }

    fn teach_search(&mut self, run: &mut HuntRun) -> anyhow::Result<()> {
        let is_valid = matches!(run.verdict(), Some(RunVerdict::Valid(_)));
        let is_decided = is_valid || run.verdict() == Some(&RunVerdict::Invalid);
        let HuntRun { plan, purpose, ended, seen } = run;
        let faults = match &ended.judgement {
            Some(judgement) if is_decided => named::effective(&self.search.system, plan, judgement),
            _ => Vec::new(),
        };
        let nothing = Observation::default();
        self.search.learn(EndedRun {
            plan,
            purpose,
            took: ended.took,
            is_valid,
            observed: seen.as_ref().map_or(&nothing, |outcome| &outcome.points),
            pairs: seen.as_ref().map_or(&[], |outcome| &outcome.pairs),
            anomalies: &ended.judgement.as_ref().map(anomalies).unwrap_or_default(),
            faults: &faults,
        })?;
        let Some(outcome) = seen else { return Ok(()) };
        self.has_leader |= outcome.points.has_leader();
        let coverage = std::mem::take(&mut outcome.observed);
        if self.search.learn_coverage(plan, purpose, coverage) > 0 {
            let behaviours = self.search.corpus.points.len();
            self.hunt.growth.push(Growth { after: self.hunt.took, behaviours });
        }
        if let Some(store) = self.store {
            store.write(&self.search.corpus)?;
        }
        Ok(())
    }

    fn show_warnings(&mut self, number: u32, run: &HuntRun) {
        let judgement = run.ended.judgement.as_ref();
        if let Some(warnings) =
            judgement.filter(|it| !it.warnings.is_empty()).map(|it| it.warnings.join("; "))
            && self.warnings.len() < MAX_WARNINGS
            && self.warnings.insert(template(&warnings))
        {
            self.observer.message(&format!("warning     run {number}: {warnings}"));
        }
    }

    /// Adds all that the verdict needs from the folder of a run and from the hunted system.
    ///
    /// # Errors
    /// If its folder cannot be read, or the test of a known bug cannot be planned like it.
    pub(super) fn finished(
        &self,
        id: RunId,
        run: HuntRun,
        is_live: bool,
    ) -> anyhow::Result<FinishedRun> {
        let HuntRun { plan, purpose, ended, seen } = run;
        let (Some(outcome), Some(judgement), Some(folder)) = (seen, ended.judgement, ended.folder)
        else {
            let is_usage_error = ended.code == Some(USAGE_ERROR);
            let run = FailedRun { id, mode: plan.name, output: ended.output, is_usage_error };
            return Ok(FinishedRun::Failed(run));
        };
        let system = &self.search.system;
        let tally = &self.search.corpus.crash_points;
        let mut run = JudgedRun {
            id,
            label: self.label(&folder),
            ended_after: self.hunt.took,
            with_own_clients: system.with_own_clients(&plan),
            configuration: Configuration::from_plan(&plan),
            purpose,
            is_live,
            sometimes: outcome.sometimes,
            effective_faults: named::effective(system, &plan, &judgement),
            faults_at_roles: named::at_roles(system, &plan, &judgement),
            has_writing_call: self.search.calls.can_hit_writing_call(tally, &outcome.points),
            known_tests: Vec::new(),
            history: History::default(),
            calls: Vec::new(),
            observed: outcome.points,
            judgement,
            plan,
        };
        if run.is_invalid() && !self.known.is_empty() {
            run.known_tests = self.known_tests(&run.plan, &run.judgement)?;
            run.history = load::load_run(&folder)?.history;
            run.calls = calls::read(&RunDir::open(&folder))?.unwrap_or_default();
        }
        Ok(FinishedRun::Judged(Rc::new(run)))
    }

    /// The tests of the known bugs that have a symptom of a run, planned with its settings.
    fn known_tests(&self, plan: &Plan, judgement: &Judgement) -> anyhow::Result<Vec<KnownTest>> {
        let mut tests = Vec::new();
        for (position, bug) in self.known.iter().enumerate() {
            if judgement.anomalies().any(|anomaly| bug.symptoms.contains(&Symptom::new(anomaly))) {
                tests.push(known_test(position, bug, bug.plan_for(plan)?));
            }
        }
        Ok(tests)
    }

    fn label(&self, folder: &Path) -> RunLabel {
        let name = folder.strip_prefix(self.run_dir.root()).unwrap_or(folder);
        RunLabel { name: name.to_string_lossy().into_owned(), replay: replay(folder) }
    }

    /// What is known about the cause of the doubt that rules out `valid`.
    pub(super) fn doubt_explained(&self, doubtful: &mut DoubtfulRun) -> anyhow::Result<Event> {
        let mut invalid_runs = Vec::new();
        for run in std::mem::take(&mut doubtful.invalid) {
            invalid_runs.extend(self.finished(RunId::ForDoubt, run, false)?.judged().cloned());
        }
        let replay = replay(&doubtful.folder);
        Ok(Event::DoubtExplained { cause: doubtful.cause(), replay, invalid_runs })
    }

    /// The work on the test of a finding has ended.
    pub(super) fn end_test(&mut self, finding: usize, test: Reproducer) -> anyhow::Result<()> {
        self.hunt.took = self.since.elapsed();
        let is_reliable = test.is_old || regression::is_reliable(test.rate);
        self.tests.end(finding, test.file.clone(), is_reliable);
        let witness = match &test.run {
            Some(folder) => Some((self.label(folder), stored::judged(folder)?.1)),
            None => None,
        };
        let mut side_runs = Vec::new();
        for SideRun { folder, deadline, plan, purpose } in test.side_runs.iter().cloned() {
            let (number, _) = self.next();
            let run = run::read(&folder, plan, purpose)?;
            let run = self.finished(RunId::Numbered(number), run, false)?;
            side_runs.extend(run.judged().map(|run| (Rc::clone(run), deadline)));
            if test.run.as_ref() != Some(&folder) {
                self.tests.side_runs.insert(number, folder);
            }
        }
        let text = |file: &Path| file.to_string_lossy().into_owned();
        let proof = test.history.as_ref();
        self.submit(Event::TestWritten(Box::new(WrittenTest {
            finding,
            name: test.file.as_deref().map(text),
            is_old: test.is_old,
            is_whole: test.is_whole,
            is_reliable,
            has_recurred: test.rate.is_some_and(|rate| rate.found > 0),
            recurrence: test.recurrence(),
            witness,
            proof: proof.and_then(|file| file.strip_prefix(self.run_dir.root()).ok()).map(text),
            settings: test.settings,
            cause: test.cause,
            state: test.state,
            unshown: test.unshown,
            side_runs,
        })))
    }
}

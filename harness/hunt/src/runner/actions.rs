//! Submits events to the assessor, and performs the actions that it returns.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Context;
use danso_judge::plan::pairs;
use danso_record::Symptom;
use danso_record::anomaly::NO_RECOVERY;
use danso_record::hunt::{Found, NEW_TESTS};
use danso_runner::common::error::usage;
use danso_runner::common::files::folder_name;
use danso_runner::shrink::deadline::{self, Deadline};
use danso_runner::shrink::sought::{Sought, identity};
use danso_vocab::Name;
use danso_vocab::scenario::Pair;

use super::{HuntState, REFRESH_INTERVAL};
use crate::assess::{Action, Event, JudgedRun, RunId};
use crate::choose::required::Required;
use crate::experiment::purpose::Proposal;
use crate::experiment::{Suspect, chain};
use crate::keep::answers::CheckAnswers;
use crate::keep::narrow::DoubtfulRun;
use crate::keep::regression::Regression;
use crate::keep::reproducer::free_file;
use crate::keep::symptoms::{self, names_of};
use crate::{run, tests_folder};

impl HuntState<'_> {
    /// Handles an event and all that follow from it, and stores the results.
    ///
    /// # Errors
    /// If no cluster can be run, or the results cannot be stored.
    pub(super) fn submit(&mut self, event: Event) -> anyhow::Result<()> {
        self.forward_interruption()?;
        self.handle(event)?;
        self.write()
    }

    pub(super) fn forward_interruption(&mut self) -> anyhow::Result<()> {
        match self.launcher.interrupt.raised() {
            Some(reason) => self.handle(Event::Interrupted(reason)),
            None => Ok(()),
        }
    }

    fn handle(&mut self, event: Event) -> anyhow::Result<()> {
        for action in self.assessor.handle(event) {
            self.perform(action)?;
        }
        Ok(())
    }

    fn perform(&mut self, action: Action) -> anyhow::Result<()> {
        let search = &mut self.search;
        match action {
            Action::RunForKnownBug(proposal) => self.run_for_known_bug(*proposal)?,
            Action::RunAlone(proposal) => self.run_alone(*proposal)?,
            Action::Repeat(proposal) => search.required.push(Required::Repetition(proposal)),
            Action::RequireWritingCall(is_needed) => search.require_writing_call(is_needed),
            Action::SettleVerdict => search.required.settle_verdict(),
            Action::StopSearch => self.stop_runs.raise("the hunt has found its anomaly"),
            Action::Abort { error, is_usage_error: true, .. } => return Err(usage(error)),
            Action::Abort { run, error, .. } => {
                anyhow::bail!("{error}; see {}", self.folder_of(run).display())
            }
            Action::AvoidPoint(point) => {
                search.corpus.crash_points.focus.add_known(&point, None);
            }
            Action::SeparatePoint(strategy, point) => search.separate(strategy, &point),
            Action::ClosePair { test, pair, anomaly } => {
                search.pairs.add_anomaly(&test, &pair, anomaly);
            }
            Action::ConfirmCause { cause, anomalies } => {
                let (experiment, plan) = &*cause;
                search.corpus.crash_points.confirm(experiment, plan, &anomalies);
            }
            Action::AddFinding { found, pair, run } => self.add_finding(&found, pair, &run)?,
            Action::ImproveTest { finding, anomalies, run } => {
                self.request_test(finding, self.regression(finding, &anomalies, &run));
            }
            Action::PublishTest(finding) => self.publish_test(finding)?,
            Action::RemoveTest(finding) => {
                std::fs::remove_file(self.written_test(finding)?)?;
                self.tests.end(finding, None, true);
            }
            Action::ExplainDoubt { rule, run } => self.explain_doubt(rule, &run)?,
            Action::Discard(run) => {
                let side_run = self.tests.side_runs.remove(&run.number());
                remove(&side_run.unwrap_or_else(|| self.folder_of(run)))?;
            }
            Action::Say(line) => self.observer.message(&line),
        }
        Ok(())
    }

    fn run_for_known_bug(&mut self, proposal: Proposal) -> anyhow::Result<()> {
        self.write()?;
        self.runs_for_known_bugs += 1;
        let id = RunId::ForKnownBug(self.runs_for_known_bugs);
        let run = run::run(proposal, &self.folder_of(id), self.launcher)?;
        self.submit(Event::RerunEnded(self.finished(id, run, false)?))
    }

    fn run_alone(&mut self, proposal: Proposal) -> anyhow::Result<()> {
        self.write()?;
        let (number, folder) = self.next();
        let launcher = self.launcher;
        let run = std::thread::scope(|scope| {
            let thread = scope.spawn(|| run::run(proposal, &folder, launcher));
            while !thread.is_finished() {
                self.tick(1, 0);
                std::thread::sleep(REFRESH_INTERVAL);
            }
            thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        })?;
        self.submit(Event::RerunEnded(self.finished(RunId::Numbered(number), run, false)?))
    }

    /// The folder with the history of a run.
    fn run_folder(&self, run: &JudgedRun) -> PathBuf {
        self.run_dir.root().join(&run.label.name)
    }

    fn add_finding(
        &mut self,
        found: &Found,
        pair: Option<Pair>,
        run: &JudgedRun,
    ) -> anyhow::Result<()> {
        self.observer.found(found);
        let subject = match &pair {
            Some(pair) => pair.join("-"),
            None => found.anomalies.first().context("a finding has an anomaly")?.name.clone(),
        };
        let finding = self.tests.add(self.free_test(&subject));
        let mut regression = self.regression(finding, &found.anomalies, run);
        regression.run = Some(self.run_folder(run));
        if let Some(pair) = pair {
            regression.plan = pairs::only(&run.plan, &[pair], 1);
        } else if !self.options.shrink.is_zero() {
            let search = &self.search;
            let tally = &search.corpus.crash_points;
            regression.at_calls =
                search.calls.narrow(&search.system, tally, &run.plan, &found.diagram)?;
        }
        self.request_test(finding, regression);
        Ok(())
    }

    /// A new file for the test of this subject.
    fn free_test(&self, subject: &str) -> PathBuf {
        let stem = folder_name(&format!("{}-{subject}", self.hunt.name), "hunt");
        let folder = tests_folder(self.options, self.run_dir);
        free_file(&folder, &stem, &self.tests.files(), self.options.shard)
    }

    /// The work that makes a test of these anomalies of a run.
    fn regression(&self, finding: usize, anomalies: &[Symptom], run: &JudgedRun) -> Regression {
        let system = &self.search.system;
        let names = names_of(anomalies);
        // A violation could end a run before its node has crashed, or has failed to recover.
        let shows_live =
            |anomaly: &Symptom| anomaly.detail.is_none() && anomaly.name != NO_RECOVERY;
        let mode = system.mode_of(&run.plan);
        let judgement = &run.judgement;
        let identities: BTreeSet<_> = anomalies.iter().cloned().collect();
        let own = judgement.anomalies().filter(|it| identities.contains(&Symptom::exact(it)));
        let sought = symptoms::sought(judgement, &identities);
        let mut immediate = deadline::certain_anomalies(judgement, Deadline::Shortened);
        let wait = if immediate.any(|anomaly| sought.includes(anomaly)) {
            Duration::ZERO
        } else {
            deadline::of_plan(&run.plan)
        };
        Regression {
            run: None,
            plan: run.plan.clone(),
            purpose: run.purpose.clone(),
            has_recurred: run.purpose.confirms_no_recovery && names.contains(NO_RECOVERY),
            run_time: deadline::least_time(&run.plan, wait),
            anomalies: Sought::new(own),
            sought,
            answers: CheckAnswers::new(judgement, run.purpose.kind),
            of_run: judgement.anomalies().map(identity).collect(),
            live: run.is_live && anomalies.iter().all(shows_live),
            suspects: suspects(run, anomalies),
            at_calls: Vec::new(),
            names,
            symptoms: anomalies.iter().map(Symptom::without_message).collect(),
            base: mode.and_then(|mode| system.spec(mode).files().into_iter().next()),
            test: self.tests.file(finding).to_owned(),
        }
    }

    fn request_test(&mut self, finding: usize, regression: Regression) {
        if !self.options.shrink.is_zero() {
            self.tests.request(finding, regression);
        }
    }

    fn written_test(&self, finding: usize) -> anyhow::Result<&Path> {
        self.tests.written(finding).context("the test of a finding has not been written")
    }

    fn publish_test(&self, finding: usize) -> anyhow::Result<()> {
        let file = self.written_test(finding)?;
        let copies = self.run_dir.root().join(NEW_TESTS);
        std::fs::create_dir_all(&copies)?;
        std::fs::copy(file, copies.join(file.file_name().unwrap_or_default()))?;
        Ok(())
    }

    /// Answers with what the run itself shows, and leaves the search for a smaller one to a worker.
    fn explain_doubt(&mut self, rule: Name, run: &JudgedRun) -> anyhow::Result<()> {
        let mut doubtful = DoubtfulRun::new(
            rule,
            self.run_folder(run),
            (&run.plan, run.with_own_clients.clone()),
            (&run.purpose, &run.observed),
            &run.judgement,
        );
        self.submit(self.doubt_explained(&mut doubtful)?)?;
        if !self.options.shrink.is_zero() {
            self.doubtful = Some(doubtful);
        }
        Ok(())
    }
}

/// The sequences that may have caused these anomalies, in the order in which they are run alone. If the
/// history points to none, the longest fault comes first, because it has outlasted most timers.
fn suspects(run: &JudgedRun, anomalies: &[Symptom]) -> Vec<Suspect> {
    let observed = run.observed.about(anomalies);
    let names = names_of(anomalies);
    let mut suspects = run.purpose.suspects(&observed, &names);
    if !observed.is_dated(&names) {
        suspects.sort_by_key(|suspect| {
            let faults = run.plan.schedule.injections.iter();
            let own =
                faults.filter(|it| chain::sequence_of(&it.fault).as_ref() == Some(&suspect.name));
            let was_missed = run.purpose.has_experiments() && suspect.experiment.is_none();
            (!suspect.has_evidence, was_missed, Reverse(own.map(|it| it.lasts).max()))
        });
    }
    suspects
}

/// Removes the folder of a run that is no longer needed.
fn remove(folder: &Path) -> anyhow::Result<()> {
    match std::fs::remove_dir_all(folder) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(anyhow::anyhow!("{}: cannot be removed: {error}", folder.display()))
        }
        _ => Ok(()),
    }
}

//! [`Assessor`]: turns the events of a hunt into its verdict, and into actions.
//!
//! Events become tasks, which are done in order. A task that needs the result of a rerun requests
//! it, and is done again once that has ended. So at most one rerun is in progress.

use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;

use danso_record::Symptom;
use danso_record::hunt::Hunt;
use danso_record::judgement::{Cause, Doubt};
use danso_vocab::Verdict;

use super::events::{Action, Event, SearchEnd, WrittenTest};
use super::findings::Findings;
use super::known::{KnownBugs, Question, Unexplained, keep_identities};
use super::recovery::{Recovery, Unconfirmed, lacks_recovery};
use super::requirements::{KnownTest, Requirements};
use super::runs::{FailedRun, FinishedRun, JudgedRun};
use super::side_runs::SideAnomalies;
use super::tallies::Tallies;
use super::verdict::{self, Account};
use crate::experiment::Purpose;
use crate::experiment::purpose::Proposal;
use crate::keep::symptoms;
use crate::run::verdict::RunVerdict;

/// How often the test of a known bug may fail to show it, and a rerun to test anything.
const MAX_ATTEMPTS: u32 = 2;

/// Work that waits for its turn.
enum Task {
    /// Finds out whether a known bug is still there.
    Reproduce(Box<KnownTest>),
    /// Gives the tests that did not show their bugs another chance, for when their anomalies occur.
    ForgetFailedReproductions,
    /// Counts a run of the search.
    Count(FinishedRun),
    /// Adds the anomalies of a rerun, apart from `no-recovery`.
    AddAnomalies(Rc<JudgedRun>),
    /// Adds those that a run has shown besides the one that it was made for.
    AddSideAnomalies(SideAnomalies),
    /// The three steps that make `no-recovery` a finding.
    RepeatUnchanged(Unconfirmed),
    RepeatWithOwnClients(Unconfirmed),
    AddNoRecovery(Unconfirmed),
}

/// What the rerun in progress is for.
enum PendingRerun {
    KnownBug { question: Question, attempt: u32 },
    Unchanged(Unconfirmed),
    WithOwnClients(Unconfirmed),
}

/// See the [module](self).
pub(crate) struct Assessor {
    requirements: Requirements,
    tasks: VecDeque<Task>,
    rerun: Option<PendingRerun>,
    known: KnownBugs,
    recovery: Recovery,
    findings: Findings,
    tallies: Tallies,
    /// Why the hunt was stopped, if it was.
    interruption: Option<String>,
    end: Option<SearchEnd>,
    /// Those that the current event has caused.
    actions: Vec<Action>,
}

impl Assessor {
    pub(crate) fn new(requirements: Requirements) -> Assessor {
        Assessor {
            tasks: VecDeque::new(),
            rerun: None,
            known: KnownBugs::new(requirements.known_tests.clone()),
            recovery: Recovery::default(),
            findings: Findings::new(&requirements),
            tallies: Tallies::new(&requirements),
            interruption: None,
            end: None,
            actions: Vec::new(),
            requirements,
        }
    }

    /// Adds an event. Returns what is to be done, in order; a request for a rerun comes last.
    pub(crate) fn handle(&mut self, event: Event) -> Vec<Action> {
        match event {
            Event::Started => {
                let tests = self.requirements.known_tests.iter().cloned().map(Box::new);
                self.tasks.extend(tests.map(Task::Reproduce));
                self.tasks.push_back(Task::ForgetFailedReproductions);
            }
            Event::RunEnded(run) if self.is_cut_short(run.is_invalid()) => {
                self.actions.push(Action::Discard(run.id()));
            }
            Event::RunEnded(run) => self.tasks.push_back(Task::Count(run)),
            Event::RerunEnded(run) => match self.rerun.take() {
                Some(rerun) => self.end_rerun(rerun, Some(run)),
                None => self.tasks.push_back(Task::Count(run)),
            },
            Event::Idle => self.tasks.extend(self.recovery.take_all().map(Task::RepeatUnchanged)),
            Event::DoubtExplained { cause, replay, invalid_runs } => {
                self.tallies.doubts.cause = Some(cause);
                self.tallies.reproduce_doubt = Some(replay);
                self.tallies.runs.invalid += invalid_runs.len() as u32;
                self.tasks.extend(invalid_runs.into_iter().map(Task::AddAnomalies));
            }
            Event::TestWritten(test) => self.add_test(*test),
            Event::Interrupted(reason) => {
                self.interruption.get_or_insert(reason);
            }
            Event::SearchEnded(end) => self.end_search(end),
        }
        self.work();
        std::mem::take(&mut self.actions)
    }

    /// Whether a run of the search that ends now says nothing, because it was stopped.
    pub(crate) fn is_cut_short(&self, has_anomalies: bool) -> bool {
        self.is_stopping() && !has_anomalies
    }

    /// Whether a run is to be repeated once no other one is in progress.
    pub(crate) fn awaits_idle(&self) -> bool {
        self.recovery.is_waiting()
    }

    pub(crate) fn has_findings(&self) -> bool {
        !self.findings.is_empty()
    }

    /// The finding at which the hunt is to end, once it is found.
    pub(crate) fn goal(&self) -> Option<usize> {
        self.findings.goal()
    }

    /// Adds its counts and its findings to the results.
    pub(crate) fn report(&self, hunt: &mut Hunt) {
        self.tallies.report(&self.requirements, hunt);
        hunt.known_bugs = self.known.results();
        hunt.found = self.findings.grouped();
        self.recovery.add_needed_clients(&mut hunt.found);
    }

    /// The verdict so far, and its reason. Of `results`, it only uses what was not tried.
    pub(crate) fn verdict(&self, results: &Hunt) -> (Verdict, String) {
        let account = Account {
            requirements: &self.requirements,
            tallies: &self.tallies,
            found: &self.findings.grouped(),
            unchecked: &results.unchecked(),
            interruption: self.interruption.as_deref(),
        };
        verdict::decide(&account, self.end.as_ref(), &results.untried())
    }

    fn is_stopping(&self) -> bool {
        self.interruption.is_some() || self.goal().is_some()
    }

    /// What is still open is decided without further reruns, as after an interruption.
    fn end_search(&mut self, end: SearchEnd) {
        self.end = Some(end);
        if self.rerun.is_none() && !self.awaits_idle() {
            return;
        }
        self.interruption.get_or_insert("a rerun has not ended".to_owned());
        if let Some(rerun) = self.rerun.take() {
            self.end_rerun(rerun, None);
        }
        self.work();
        self.tasks.extend(self.recovery.take_all().map(Task::RepeatUnchanged));
    }

    /// Does tasks until one waits for a rerun.
    fn work(&mut self) {
        while self.rerun.is_none()
            && let Some(task) = self.tasks.pop_front()
        {
            match task {
                Task::Reproduce(test) => {
                    if let Some(question) = self.known.question_about(&test) {
                        self.ask(question);
                    }
                }
                Task::ForgetFailedReproductions => self.known.forget_failed_reproductions(),
                Task::Count(FinishedRun::Failed(run)) => self.count_failure(&run),
                Task::Count(FinishedRun::Judged(ref run)) => match self.tolerate(run) {
                    Ok(unexplained) => self.count(run, unexplained),
                    Err(question) => self.postpone(task, question),
                },
                Task::AddAnomalies(ref run) => match self.tolerate(run) {
                    Ok(Unexplained { mut anomalies, .. }) => {
                        anomalies.retain(|anomaly| !lacks_recovery(anomaly));
                        self.findings.add_run(run, anomalies, &mut self.actions);
                    }
                    Err(question) => self.postpone(task, question),
                },
                Task::AddSideAnomalies(mut side) => {
                    side.anomalies.retain(|own| !self.findings.has_anomaly(|it| it == own));
                    match self.tolerate_some(&side.run, &side.anomalies) {
                        Ok(Unexplained { anomalies, .. }) => {
                            self.add_side_anomalies(SideAnomalies { anomalies, ..side });
                        }
                        Err(question) => self.postpone(Task::AddSideAnomalies(side), question),
                    }
                }
                Task::RepeatUnchanged(unconfirmed) => self.repeat_unchanged(unconfirmed),
                Task::RepeatWithOwnClients(unconfirmed) => {
                    self.repeat_with_own_clients(unconfirmed);
                }
                Task::AddNoRecovery(unconfirmed) => self.add_no_recovery(unconfirmed),
            }
        }
    }

    fn tolerate(&mut self, run: &Rc<JudgedRun>) -> Result<Unexplained, Question> {
        self.tolerate_some(run, &symptoms::identities(&run.judgement))
    }

    fn tolerate_some(
        &mut self,
        run: &Rc<JudgedRun>,
        identities: &BTreeSet<Symptom>,
    ) -> Result<Unexplained, Question> {
        let is_interrupted = self.interruption.is_some();
        let unexplained =
            self.known.tolerate(run, identities, is_interrupted, &mut self.actions)?;
        for (bug, anomaly) in &unexplained.tolerated {
            self.count_known_bug(*bug, anomaly);
        }
        Ok(unexplained)
    }

    /// Counts a run that has shown a known bug. Later runs avoid its cause.
    fn count_known_bug(&mut self, bug: usize, anomaly: &str) {
        self.known.count(bug);
        self.findings.avoid(&self.requirements.known_tests[bug], anomaly, &mut self.actions);
    }

    fn postpone(&mut self, task: Task, question: Question) {
        self.tasks.push_front(task);
        self.ask(question);
    }

    /// Counts a run of the search, after the anomalies of known bugs were removed from it.
    fn count(&mut self, run: &Rc<JudgedRun>, unexplained: Unexplained) {
        let Unexplained { verdict, mut anomalies, .. } = unexplained;
        let reason = reason_in_hunt(run, &verdict);
        let rules_out_valid = self.add_doubt(run, &verdict, &reason);
        self.tallies.add_coverage(run, &verdict, &reason, self.requirements.has_only_pairs);
        self.actions.push(Action::RequireWritingCall(self.tallies.doubts.lacks_writing_call()));

        let is_unconfirmed = anomalies.iter().any(lacks_recovery) && !self.is_confirmed(run);
        if is_unconfirmed {
            anomalies.retain(|anomaly| !lacks_recovery(anomaly));
        }
        let counts_as_unknown = is_unconfirmed && anomalies.is_empty();
        self.tallies.add_run(if counts_as_unknown { Verdict::Unknown } else { verdict.plain() });

        let is_in_results = match verdict {
            RunVerdict::Invalid => self.findings.add_run(run, anomalies, &mut self.actions),
            RunVerdict::Unknown(_) => self.tallies.add_undecided(&reason, Some(&run.label)),
            RunVerdict::Valid(_) => false,
        };
        if self.tallies.doubts.is_settled() || self.has_findings() {
            self.actions.push(Action::SettleVerdict);
        }
        if is_unconfirmed {
            self.recovery.wait(Unconfirmed::new(Rc::clone(run), counts_as_unknown));
        } else if !is_in_results && !rules_out_valid {
            self.actions.push(Action::Discard(run.id));
        }
    }

    /// Adds the doubt of a run, if it has one. Returns whether it is the first that rules out `valid`.
    fn add_doubt(&mut self, run: &Rc<JudgedRun>, verdict: &RunVerdict, reason: &str) -> bool {
        let doubts = &mut self.tallies.doubts;
        let was_settled = doubts.is_settled();
        if doubts.add(run.id.number(), verdict.clone(), reason, run.purpose.is_repetition) {
            let purpose = Purpose { is_repetition: true, ..run.purpose.clone() };
            let repetition = Proposal { plan: run.plan.clone(), live: run.is_live, purpose };
            self.actions.push(Action::Repeat(Box::new(repetition)));
        }
        let rules_out_valid = !was_settled && doubts.is_settled();
        // Smaller runs would show the known bug of an invalid run, and not tell about its doubt.
        if let RunVerdict::Unknown(doubt) = verdict
            && rules_out_valid
            && !run.is_invalid()
        {
            let rule = doubt.rule.clone();
            self.actions.push(Action::ExplainDoubt { rule, run: Rc::clone(run) });
        }
        rules_out_valid
    }

    fn count_failure(&mut self, run: &FailedRun) {
        let error = self.tallies.add_failure(run);
        let FailedRun { id, is_usage_error, .. } = *run;
        if self.tallies.cannot_run(is_usage_error) {
            self.actions.push(Action::Abort { run: id, error, is_usage_error });
        } else {
            self.actions.push(Action::Discard(id));
        }
    }

    /// Begins the reruns that answer a question about a known bug.
    fn ask(&mut self, question: Question) {
        self.actions.push(Action::Say(self.known.announcement(&question)));
        self.run_for_known_bug(question, 1);
    }

    fn run_for_known_bug(&mut self, question: Question, attempt: u32) {
        let proposal = Box::new(question.proposal());
        let rerun = PendingRerun::KnownBug { question, attempt };
        if self.interruption.is_some() {
            return self.end_rerun(rerun, None);
        }
        self.rerun = Some(rerun);
        self.actions.push(Action::RunForKnownBug(proposal));
    }

    /// `run` is `None` if the hunt was stopped before it.
    fn end_rerun(&mut self, rerun: PendingRerun, run: Option<FinishedRun>) {
        match rerun {
            PendingRerun::KnownBug { question, attempt } => self.answer(question, attempt, run),
            PendingRerun::Unchanged(mut unconfirmed) => {
                if self.recovery.add_unchanged(&mut unconfirmed, run.as_ref()) {
                    self.tasks.push_front(Task::RepeatWithOwnClients(unconfirmed));
                } else {
                    self.tallies.add_unconfirmed(&unconfirmed.run, &unconfirmed.doubt());
                    self.actions.push(Action::SettleVerdict);
                }
                self.count_run_alone(run);
            }
            PendingRerun::WithOwnClients(mut unconfirmed) => {
                self.recovery.add_with_own_clients(&mut unconfirmed, run.as_ref());
                self.tasks.push_front(Task::AddNoRecovery(unconfirmed));
                self.count_run_alone(run);
            }
        }
    }

    fn answer(&mut self, question: Question, attempt: u32, run: Option<FinishedRun>) {
        let result = match &run {
            Some(FinishedRun::Judged(run)) => {
                self.add_unexpected(&question, run);
                Ok(&run.judgement)
            }
            Some(FinishedRun::Failed(run)) => Err(run.output.lines().last().unwrap_or_default()),
            None => Err(self.interruption.as_deref().unwrap_or_default()),
        };
        let shown = self.known.shown(&question, result);
        if shown.is_none() && attempt < MAX_ATTEMPTS {
            return self.run_for_known_bug(question, attempt + 1);
        }
        if let Question::IsReproduced(test) = &question
            && let Some(symptom) = shown.iter().flatten().next()
        {
            self.count_known_bug(test.bug, &symptom.name);
        }
        self.known.add_answer(question, shown);
    }

    /// Adds what a run for a known bug has shown besides that bug.
    fn add_unexpected(&mut self, question: &Question, run: &Rc<JudgedRun>) {
        if let Some(Doubt { cause: Cause::Evidence, reason, .. }) = run.judgement.worst_doubt() {
            self.tallies.doubts.object(format!("in a run for a known bug, {reason}"));
        }
        let unexpected = self.known.unexpected(question, run);
        let mut is_in_results = false;
        if !unexpected.is_empty() {
            self.tallies.add_run(Verdict::Invalid);
            let mut anomalies = symptoms::identities(&run.judgement);
            keep_identities(&mut anomalies, &unexpected);
            is_in_results = self.findings.add(run, anomalies, &mut self.actions);
        }
        let (anomalies, run) = (self.known.unattributed(question, run), Rc::clone(run));
        if !anomalies.is_empty() {
            let side = SideAnomalies { run, anomalies, finding: None, is_in_results };
            self.tasks.push_back(Task::AddSideAnomalies(side));
        } else if !is_in_results {
            self.actions.push(Action::Discard(run.id));
        }
    }

    fn add_test(&mut self, mut test: WrittenTest) {
        let (finding, side_runs) = (test.finding, std::mem::take(&mut test.side_runs));
        self.findings.add_test(test, &mut self.actions);
        for (run, deadline) in side_runs {
            let (side, mut doubtful) = SideAnomalies::of_test(finding, run, deadline);
            doubtful.retain(|own| !self.findings.has_anomaly(|it| it == own));
            self.actions.extend(doubtful.iter().map(|anomaly| {
                Action::Say(format!(
                    "note        `{anomaly}` occurred only with a shortened deadline, so it is not a finding"
                ))
            }));
            self.tasks.push_back(Task::AddSideAnomalies(side));
        }
    }

    /// Adds the anomalies of such a run that neither a finding has, nor a known bug explains.
    fn add_side_anomalies(&mut self, side: SideAnomalies) {
        let SideAnomalies { run, anomalies, finding, is_in_results } = side;
        let (unrecovered, others): (BTreeSet<_>, BTreeSet<_>) =
            anomalies.into_iter().partition(lacks_recovery);
        let is_new = self.findings.add_side_run(&run, others, finding, &mut self.actions);
        if is_new {
            self.actions.push(Action::SettleVerdict);
        }
        let needs_repetition = !unrecovered.is_empty() && !self.awaits_idle();
        if !is_in_results && (is_new || needs_repetition) {
            self.tallies.add_run(Verdict::Invalid);
        }
        if needs_repetition {
            self.recovery.wait(Unconfirmed::new(run, false));
        } else if !is_in_results && !is_new {
            self.actions.push(Action::Discard(run.id));
        }
    }

    /// Whether a run alone has shown `no-recovery` with clients like those of this run.
    fn is_confirmed(&self, run: &JudgedRun) -> bool {
        self.findings.has_anomaly(lacks_recovery) && self.recovery.has_enough_clients(run)
    }

    fn repeat_unchanged(&mut self, unconfirmed: Unconfirmed) {
        if self.is_confirmed(&unconfirmed.run) {
            return self.add_no_recovery(unconfirmed);
        }
        let request = unconfirmed.repetition(&unconfirmed.run.plan, "unchanged");
        self.run_alone(request, PendingRerun::Unchanged(unconfirmed));
    }

    fn repeat_with_own_clients(&mut self, unconfirmed: Unconfirmed) {
        let Some(plan) = &unconfirmed.run.with_own_clients else {
            return self.add_no_recovery(unconfirmed);
        };
        let request = unconfirmed.repetition(plan, "with the clients of the test");
        self.run_alone(request, PendingRerun::WithOwnClients(unconfirmed));
    }

    fn run_alone(&mut self, (announcement, proposal): (String, Proposal), rerun: PendingRerun) {
        if self.is_stopping() {
            return self.end_rerun(rerun, None);
        }
        self.rerun = Some(rerun);
        self.actions.push(Action::Say(announcement));
        self.actions.push(Action::RunAlone(Box::new(proposal)));
    }

    fn count_run_alone(&mut self, run: Option<FinishedRun>) {
        let Some(run) = run else { return };
        match run.judged() {
            Some(run) => self.tallies.add_run(run.verdict().plain()),
            None => self.tallies.runs.failed += 1,
        }
        match run {
            FinishedRun::Judged(run) if run.is_invalid() => {
                self.tasks.push_front(Task::AddAnomalies(run));
            }
            _ => self.actions.push(Action::Discard(run.id())),
        }
    }

    fn add_no_recovery(&mut self, unconfirmed: Unconfirmed) {
        if unconfirmed.counts_as_unknown {
            self.tallies.runs.unknown -= 1;
            self.tallies.runs.invalid += 1;
        }
        for run in unconfirmed.witnesses() {
            let (anomalies, others): (BTreeSet<_>, BTreeSet<_>) =
                symptoms::identities(&run.judgement).into_iter().partition(lacks_recovery);
            let is_in_results = self.findings.add(run, anomalies, &mut self.actions);
            if !is_in_results && others.is_empty() {
                self.actions.push(Action::Discard(run.id));
            }
        }
        self.actions.push(Action::SettleVerdict);
    }
}

/// Why a run has this verdict in its hunt.
fn reason_in_hunt(run: &JudgedRun, verdict: &RunVerdict) -> String {
    let reason = &run.judgement.reason;
    let RunVerdict::Unknown(doubt) = verdict else { return reason.clone() };
    if run.is_invalid() {
        return format!("beside a known bug, {}", doubt.reason);
    }
    // Its reason has the errors of the clients, which do not say why a node is down.
    match symptoms::failed_start(&run.judgement) {
        Some(failed_start) => format!("{failed_start}; {reason}"),
        None => reason.clone(),
    }
}

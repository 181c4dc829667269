//! Runs the runs of a hunt, several at once, and beside them makes a test of each new anomaly.

mod anomalies;
mod known;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use danso_engine::record::progress::Interrupt;
use danso_engine::record::run_dir::RunDir;
use danso_record::judgement::{Cause, Doubt};
use danso_record::template::template;
use danso_reports::hunt::{Found, Growth, Hunt, html, write};
use danso_runner::common::error::{ERROR_LABEL, usage};
use danso_runner::common::files::write_whole;
use danso_runner::run::repeat::anomalies;
use danso_vocab::stored::{Promise, RunOptions};
use danso_vocab::{Value, Verdict};

use self::anomalies::InvalidRun;
use super::bugs::FoundBugs;
use super::doubts::Doubts;
use super::experiment::Observation;
use super::jobs::JobLimiter;
use super::outcome::{self, ActionTallies, ModeTallies};
use super::recorded::RecordedBug;
use super::regression::Effort;
use super::reproducer::Reproducer;
use super::run::{self, HuntRun, RunOutcome};
use super::search::{PlanSearch, Proposal};
use super::sometimes::Sometimes;
use super::store::CorpusStore;
use super::{HuntObserver, HuntOptions, PreparedHunt, combinations, tests_folder};
use crate::symptoms;
use crate::verdict::RunVerdict;

/// How often the screen is refreshed.
const REFRESH_INTERVAL: Duration = Duration::from_millis(200);
/// After this many failures, and no history, the hunt ends.
const MAX_FAILED_RUNS: u32 = 3;
/// No run starts in less time than this.
const LEAST_TIME: Duration = Duration::from_secs(5);

/// The most runs whose warnings are printed.
const MAX_WARNINGS: usize = 10;

/// The messages of the threads.
enum WorkerEvent {
    /// A run is over; its number.
    Ended(u32, Box<HuntRun>),
    /// The search for a smaller test is over; the number of the anomaly.
    Shrunk(usize, Box<Reproducer>),
    /// danso cannot go on: the reason.
    Broken(anyhow::Error),
}

/// Runs runs until the budget is spent. Returns the results.
///
/// # Errors
/// If no cluster can be run, or the results cannot be stored.
pub(crate) fn run(
    prepared: PreparedHunt,
    interrupt: &Interrupt,
    observer: &mut dyn HuntObserver,
) -> anyhow::Result<Hunt> {
    let PreparedHunt { options, run_dir, search, store, hunt, known } = prepared;
    let (options, run_dir, store) = (&options, &run_dir, store.as_ref());
    let recorded =
        [known.clone(), RecordedBug::in_folder(&tests_folder(options, run_dir), &search.system)]
            .concat();
    let modes = ModeTallies::new(search.system.mode_names());
    let mut doubts = Doubts::default();
    doubts.assumed = Some(search.system.spec(0).rules).filter(|it| it.promise == Promise::Hunt);
    let untried = search.system.varied_settings();
    let mut state = HuntState {
        doubts,
        options,
        run_dir,
        store,
        search,
        hunt,
        observer,
        since: Instant::now(),
        known,
        recorded,
        interrupt,
        proofs: known::Proofs::default(),
        efforts: 0,
        begun: 0,
        has_late_run: false,
        untried,
        modes,
        sometimes: Sometimes::default(),
        actions: ActionTallies::default(),
        bugs: FoundBugs::default(),
        found: Vec::new(),
        has_leader: false,
        goal: None,
        stop_runs: Interrupt::default(),
        warnings: BTreeSet::new(),
    };
    state.announce();
    state.write()?;
    state.reproduce_known()?;
    state.since = Instant::now();
    let (sender, receiver) = mpsc::channel();
    let is_alone = state.search.system.is_shared() || state.search.pairs.is_only_strategy;
    let mut jobs = JobLimiter::new(options.jobs.or(is_alone.then_some(1)));
    let (mut broken, stop_runs) = (None, state.stop_runs.clone());
    std::thread::scope(|scope| {
        // Each test that is being made counts as running.
        let (mut running, mut shrinking) = (0, 0);
        loop {
            if let Some(reason) = interrupt.raised() {
                stop_runs.raise(&reason);
            }
            let limit = jobs.limit(running);
            // Tests get half of the clusters while the search goes on.
            let for_tests = if state.goes_on() { (limit / 2).max(1) } else { limit };
            while running < limit
                && shrinking < for_tests
                && broken.is_none()
                && interrupt.raised().is_none()
                && let Some((i, regression)) = state.bugs.next(state.goal)
            {
                let (sender, effort) = (sender.clone(), state.effort(i, limit, interrupt));
                scope.spawn(move || {
                    // The receiver outlives all threads.
                    let _ = sender.send(match regression.make(&effort) {
                        Ok(smallest) => WorkerEvent::Shrunk(i, Box::new(smallest)),
                        Err(error) => WorkerEvent::Broken(error),
                    });
                });
                (running, shrinking) = (running + 1, shrinking + 1);
            }
            while running < limit && broken.is_none() && state.goes_on() {
                let (number, out) = state.next();
                let proposal = match state.proposal(number) {
                    Ok(proposal) => proposal,
                    Err(error) => {
                        broken = Some(error);
                        break;
                    }
                };
                let (sender, stop_runs) = (sender.clone(), &stop_runs);
                scope.spawn(move || {
                    let event = match run::run(proposal, &out, stop_runs) {
                        Ok(run) => WorkerEvent::Ended(number, Box::new(run)),
                        Err(error) => WorkerEvent::Broken(error),
                    };
                    let _ = sender.send(event);
                });
                running += 1;
            }
            if running == 0 {
                break;
            }
            let done = match receiver.recv_timeout(REFRESH_INTERVAL) {
                Ok(WorkerEvent::Ended(number, run)) => {
                    running -= 1;
                    state.ended(number, *run)
                }
                Ok(WorkerEvent::Shrunk(i, smallest)) => {
                    (running, shrinking) = (running - 1, shrinking - 1);
                    state.shrunk(i, *smallest)
                }
                Ok(WorkerEvent::Broken(error)) => {
                    running -= 1;
                    Err(error)
                }
                Err(_) => {
                    state.tick(running, shrinking);
                    Ok(())
                }
            };
            if let Err(error) = done {
                // There is no point in clusters whose results cannot be stored.
                interrupt.raise("the hunt cannot go on");
                broken = broken.take().or(Some(error));
            }
        }
    });
    match broken {
        Some(error) => Err(error),
        None => state.finish(interrupt),
    }
}

/// A hunt that is running.
struct HuntState<'a> {
    options: &'a HuntOptions,
    run_dir: &'a RunDir,
    store: Option<&'a CorpusStore>,
    search: PlanSearch,
    hunt: Hunt,
    observer: &'a mut dyn HuntObserver,
    /// The bugs to tolerate, and all that had a test before this hunt.
    known: Vec<RecordedBug>,
    recorded: Vec<RecordedBug>,
    proofs: known::Proofs,
    interrupt: &'a Interrupt,
    /// How often work on a test has begun.
    efforts: u32,
    since: Instant,
    /// The number of runs that have started.
    begun: u32,
    /// Whether one besides the first has started at the end of the budget.
    has_late_run: bool,
    /// The values of settings that no valid run has had.
    untried: BTreeSet<(String, Value)>,
    modes: ModeTallies,
    doubts: Doubts,
    sometimes: Sometimes,
    actions: ActionTallies,
    bugs: FoundBugs,
    /// The anomalies before they are grouped.
    found: Vec<Found>,
    has_leader: bool,
    /// The index of the anomaly at which the hunt is to end, once it is found.
    goal: Option<usize>,
    /// Ends the runs of the search, but not those that make tests.
    stop_runs: Interrupt,
    /// The warnings that were printed, without their numbers: most runs have the same.
    warnings: BTreeSet<String>,
}

impl HuntState<'_> {
    fn announce(&self) {
        let (system, options) = (&self.search.system, self.options);
        if self.search.pairs.is_only_strategy {
            system
                .left_out
                .iter()
                .for_each(|why| self.observer.message(&format!("left out: {why}")));
            let (Hunt { name, seed, .. }, budget) = (&self.hunt, options.budget);
            return self.observer.message(&format!(
                "hunt in {name}: seed {seed}, {budget:?}, pairs of operations, no faults"
            ));
        }
        let jobs =
            options.jobs.map_or("as many clusters as fit".to_owned(), |n| format!("{n} at once"));
        let guide = if options.guided { "guided" } else { "random" };
        let modes = match system.modes() {
            1 => String::new(),
            n => format!(" in {n} modes"),
        } + &options.shard.map(|it| format!(", shard {it}")).unwrap_or_default();
        self.observer.message(&format!(
            "hunt in {}{modes}: seed {}, {:?}, {guide}, {jobs}, loads of {:?}",
            self.hunt.name,
            self.hunt.seed,
            options.budget,
            system.load()
        ));
        system.left_out.iter().for_each(|mode| self.observer.message(&format!("left out: {mode}")));
        if let Some(why) = &self.search.enumeration.unavailable {
            self.observer.message(&format!("left out: crash points: {why}"));
        }
        if let Some(why) =
            self.search.calls.unavailable.as_ref().filter(|_| system.may_have_calls())
        {
            self.observer.message(&format!("left out: calls between services: {why}"));
        }
        if self.hunt.known > 0 {
            let (known, kept) = (self.hunt.known, self.search.corpus.kept.len());
            self.observer
                .message(&format!("corpus      {kept} schedules, {known} coverage points"));
        }
    }

    /// The rest of the budget.
    fn left(&self) -> Duration {
        self.options.budget.saturating_sub(self.since.elapsed())
    }

    /// Whether another run starts.
    fn goes_on(&self) -> bool {
        // The verdict depends on a repetition and on one run at calls, so these may exceed the budget.
        let lacks_calls = self.search.needs_run_at_calls() && !self.has_late_run;
        let is_needed = (self.doubts.is_waiting() || lacks_calls) && self.found.is_empty();
        let is_first = self.begun as usize == self.search.runs_without_faults();
        (is_first || self.left() > LEAST_TIME || is_needed)
            && !self.search.is_exhausted()
            && self.stop_runs.raised().is_none()
    }

    /// The run with this number.
    fn proposal(&mut self, number: u32) -> anyhow::Result<Proposal> {
        let repetition = if self.found.is_empty() { self.doubts.next(number) } else { None };
        repetition.map_or_else(|| self.search.next_run(self.left()), Ok)
    }

    /// The limits of the work on a test, if `clusters` run at once. Most of the time is left for
    /// other anomalies, unless the hunt has what it was to find.
    fn effort<'i>(&mut self, i: usize, clusters: usize, interrupt: &'i Interrupt) -> Effort<'i> {
        let (left, waiting) = (self.left(), self.bugs.waiting() as u32);
        let time = match self.goal {
            Some(goal) if goal == i => left,
            Some(_) => Duration::ZERO,
            None if !self.options.until.is_empty() && self.goes_on() => Duration::ZERO,
            None if clusters == 1 && self.goes_on() => left / (2 + waiting),
            None => left * 2 / (2 + waiting),
        };
        self.efforts += 1;
        let (out, deadline) =
            (self.run_dir.root().join(format!("s{}", self.efforts)), Instant::now() + time);
        let budget = self.options.shrink.min(time / 3);
        Effort {
            out,
            budget,
            deadline,
            interrupt,
            recorded: self.recorded.clone(),
            witnesses: Default::default(),
        }
    }

    /// The number of the next run, and a folder for it. The name is short: the folders of
    /// nodes are deep below it, and the path of a Unix socket has at most 107 bytes.
    fn next(&mut self) -> (u32, PathBuf) {
        self.has_late_run |= self.begun > 0 && self.left() <= LEAST_TIME;
        self.begun += 1;
        (self.begun, self.run_dir.root().join(self.begun.to_string()))
    }

    fn ended(&mut self, number: u32, run: HuntRun) -> anyhow::Result<()> {
        self.hunt.took = self.since.elapsed();
        let out = self.run_dir.root().join(number.to_string());
        let invalid = run.seen.as_ref().is_some_and(|seen| seen.verdict == RunVerdict::Invalid);
        if self.stop_runs.raised().is_some() && !invalid {
            // It was cut short, and says nothing.
            return remove(&out);
        }
        let HuntRun { plan, purpose, ended, seen } = run;
        let names = ended.judgement.as_ref().map(anomalies).unwrap_or_default();
        let nothing = Observation::default();
        let points = seen.as_ref().map_or(&nothing, |seen| &seen.points);
        let live = self.search.is_live(&plan);
        if !self.doubts.is_repetition(number) {
            self.search.learn_points((&plan, &purpose), points, &names, ended.took)?;
        }
        if purpose.has_pairs() {
            let is_valid =
                seen.as_ref().is_some_and(|it| matches!(it.verdict, RunVerdict::Valid(_)));
            self.search.pairs.learn(&plan, seen.as_ref().map_or(&[], |it| &it.pairs), is_valid);
            if is_valid && self.search.pairs.is_only_strategy && self.doubts.of_pairs.is_none() {
                self.doubts.of_pairs = ended
                    .judgement
                    .as_ref()
                    .and_then(|it| Some(it.findings.first()?.reason.clone()));
            }
        }
        let Some(RunOutcome { verdict, reason, observed, points, sometimes, .. }) = seen else {
            return self.failed(&plan.name, &ended.output, ended.code, &out);
        };
        let judgement = ended.judgement.as_ref().filter(|_| invalid);
        let mut identities = judgement.map(symptoms::identities).unwrap_or_default();
        let run = judgement.zip(ended.folder.as_deref()).map(|(judgement, folder)| InvalidRun {
            number,
            plan: &plan,
            live,
            judgement,
            folder,
            purpose: &purpose,
            observed: &points,
        });
        let verdict = run.map_or(Ok(verdict), |run| self.tolerate(run, &mut identities))?;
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
            _ => reason,
        };
        let has_failed = matches!(
            verdict,
            RunVerdict::Invalid | RunVerdict::Unknown(Doubt { cause: Cause::System, .. })
        );
        if has_failed && plan.schedule.injections.is_empty() && !purpose.has_pairs() {
            self.hunt.without_faults.get_or_insert(format!("in run {number}, {reason}"));
        }
        let again = || Proposal { plan: plan.clone(), live, purpose: purpose.clone() };
        self.doubts.add(number, verdict.clone(), &reason, again);
        if let RunVerdict::Valid(tested) = verdict
            && (purpose.has_pairs()
                || ended
                    .judgement
                    .iter()
                    .flat_map(|it| &it.faults)
                    .any(|fault| fault.took_effect()))
        {
            self.doubts.tested = Some(tested);
            let choice = RunOptions::from_plan(&plan).settings.choice;
            self.untried.retain(|(name, value)| choice.get(name) != Some(value));
            self.doubts.has_tried_writing_call |= purpose.has_hit_writing_call(&points);
        }
        self.doubts.has_writing_calls |=
            self.search.calls.can_hit_writing_call(&self.search.corpus.crash_points, &points);
        self.search.lacks_writing_call = self.doubts.lacks_writing_call()
            && verdict != RunVerdict::Invalid
            && self.found.is_empty();
        if !matches!(verdict, RunVerdict::Unknown(Doubt { cause: Cause::Missed, .. })) {
            self.modes.count(&plan.name, verdict.plain(), &reason);
        }
        let verdict = verdict.plain();
        self.has_leader |= points.has_leader();
        self.sometimes.add(sometimes);
        ended.judgement.iter().for_each(|judgement| self.actions.count(&plan, judgement));
        match verdict {
            Verdict::Valid => self.hunt.lifetimes.valid += 1,
            Verdict::Unknown => self.hunt.lifetimes.unknown += 1,
            Verdict::Invalid => self.hunt.lifetimes.invalid += 1,
        }
        if self.search.learn(&plan, &purpose, observed) > 0 {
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
        if !is_kept {
            remove(&out)?;
        }
        self.write()
    }

    /// A run folder as the results name it.
    fn relative(&self, folder: &Path) -> String {
        folder.strip_prefix(self.run_dir.root()).unwrap_or(folder).to_string_lossy().into_owned()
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

    fn tick(&mut self, running: usize, shrinking: usize) {
        self.hunt.took = self.since.elapsed();
        let doing = match shrinking {
            0 => format!("{running} running"),
            _ if running == shrinking => "looking for the smallest test".to_owned(),
            _ => format!("{running} running, {shrinking} of them to make a test"),
        };
        self.observer.tick(&self.hunt, &doing);
    }

    fn finish(mut self, interrupt: &Interrupt) -> anyhow::Result<Hunt> {
        self.hunt.took = self.since.elapsed();
        self.hunt.over = true;
        self.doubts.lacks_pairs = self.search.pairs.has_incomplete();
        let interrupted = interrupt.raised();
        (self.hunt.verdict, self.hunt.reason) =
            outcome::verdict(&self.hunt, &self.modes, &self.doubts, interrupted.as_deref());
        if self.hunt.verdict == Verdict::Valid
            && let Some(why) = self.sometimes.never_held().or(self.search.system.unmet.clone())
        {
            (self.hunt.verdict, self.hunt.reason) = (Verdict::Unknown, why);
        }
        if self.hunt.verdict == Verdict::Valid && !self.untried.is_empty() {
            let all: Vec<_> =
                self.untried.iter().map(|(name, it)| format!("{name} = {it}")).collect();
            self.hunt.reason += &format!("; settings not tried yet: {}", all.join(", "));
        }
        self.write()?;
        write_whole(
            &self.run_dir.root().join("sites.tsv"),
            self.search.enumeration.sites().as_bytes(),
        )?;
        Ok(self.hunt)
    }

    /// Writes report.html and hunt.json: they are complete at any time.
    fn write(&mut self) -> anyhow::Result<()> {
        self.hunt.found = self.bugs.grouped(&self.found, self.goal);
        if !self.hunt.found.iter().all(|found| self.doubts.is_only_assumed(found)) {
            self.hunt.verdict = Verdict::Invalid;
        }
        let tried = &self.search.corpus.combinations;
        self.hunt.faults = combinations::table(&self.search.system, tried, self.has_leader);
        self.hunt.crash_points = self.search.enumeration.report(&self.search.corpus.crash_points);
        if self.search.system.may_have_calls() {
            self.hunt.calls = self.search.calls.report(&self.search.corpus.crash_points);
        }
        self.hunt.pairs = self.search.pairs.report();
        self.hunt.strategies = self.search.scheduler.times();
        self.hunt.failed_actions = self.actions.never_succeeded();
        let root = self.run_dir.root();
        write_whole(&root.join("report.html"), html(&self.hunt).as_bytes())?;
        write_whole(&root.join("hunt.json"), &write(&self.hunt))
    }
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

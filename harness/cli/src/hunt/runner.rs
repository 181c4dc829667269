//! Runs the runs of a hunt, several at once, and makes a small test of each new anomaly while
//! nothing else is running.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::PathBuf;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use danso_engine::progress::Interrupt;
use danso_engine::run_dir::RunDir;
use danso_reports::hunt::{FaultCoverage, Found, Growth, Hunt, html, write};
use danso_vocab::Verdict;

use super::faults::FaultRole;
use super::finding::{self, Reproducer, free_file};
use super::jobs::JobLimiter;
use super::outcome::{self, ModeTallies};
use super::search::PlanSearch;
use super::sometimes::Sometimes;
use super::store::CorpusStore;
use super::trial::{self, Trial, TrialResult};
use super::{HuntObserver, HuntOptions, tests_folder};
use crate::check::record::WARNINGS;
use crate::common::error::usage;
use crate::common::files::{folder_name, write_whole};
use crate::common::shell;

/// How often the screen is refreshed.
const REFRESH_INTERVAL: Duration = Duration::from_millis(200);
/// After this many failures, and no history, the hunt ends.
const MAX_FAILED_RUNS: u32 = 3;

/// The messages of the threads.
enum WorkerEvent {
    /// A run is over; its number.
    Ended(u32, Box<Trial>),
    /// The search for a smaller test is over; the number of the anomaly.
    Shrunk(usize, Reproducer),
    /// danso cannot go on: the reason.
    Broken(anyhow::Error),
}

/// Runs runs until the budget is spent. Returns the results.
///
/// # Errors
/// If no cluster can be run, or the results cannot be stored.
pub(super) fn run(
    options: &HuntOptions,
    run_dir: &RunDir,
    search: PlanSearch,
    store: Option<&CorpusStore>,
    hunt: Hunt,
    interrupt: &Interrupt,
    observer: &mut dyn HuntObserver,
) -> anyhow::Result<Hunt> {
    let mut state = HuntState {
        options,
        run_dir,
        store,
        search,
        hunt,
        observer,
        since: Instant::now(),
        begun: 0,
        took: Duration::ZERO,
        modes: ModeTallies::default(),
        sometimes: Sometimes::default(),
        known: BTreeMap::new(),
        to_shrink: VecDeque::new(),
        has_warned: false,
    };
    state.announce();
    state.write()?;
    let (sender, receiver) = mpsc::channel();
    let mut jobs = JobLimiter::new(options.jobs);
    let mut broken = None;
    std::thread::scope(|scope| {
        let (mut running, mut shrinking) = (0, false);
        loop {
            if running == 0
                && broken.is_none()
                && interrupt.raised().is_none()
                && let Some(i) = state.to_shrink.pop_front()
            {
                let (sender, run, test) = (sender.clone(), state.run_folder(i), state.test_file(i));
                let out = run_dir.root().join(format!("s{}", i + 1));
                let deadline = state.since + options.budget;
                scope.spawn(move || {
                    let shrunk =
                        finding::shrink(&run, &test, &out, options.shrink, deadline, interrupt);
                    // The receiver outlives all threads.
                    let _ = sender.send(match shrunk {
                        Ok(smallest) => WorkerEvent::Shrunk(i, smallest),
                        Err(error) => WorkerEvent::Broken(error),
                    });
                });
                (running, shrinking) = (1, true);
            }
            while !shrinking && broken.is_none() && state.goes_on(interrupt) && jobs.allow(running)
            {
                let (number, out) = state.next();
                let proposal = match state.search.propose() {
                    Ok(proposal) => proposal,
                    Err(error) => {
                        broken = Some(error);
                        break;
                    }
                };
                let sender = sender.clone();
                scope.spawn(move || {
                    let event = match trial::run(proposal, &out, interrupt) {
                        Ok(trial) => WorkerEvent::Ended(number, Box::new(trial)),
                        Err(error) => WorkerEvent::Broken(error),
                    };
                    let _ = sender.send(event);
                });
                running += 1;
                jobs.started();
            }
            if running == 0 {
                break;
            }
            let done = match receiver.recv_timeout(REFRESH_INTERVAL) {
                Ok(WorkerEvent::Ended(number, trial)) => {
                    running -= 1;
                    state.ended(number, *trial, interrupt)
                }
                Ok(WorkerEvent::Shrunk(i, smallest)) => {
                    (running, shrinking) = (0, false);
                    state.shrunk(i, smallest)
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
    since: Instant,
    /// The number of runs that have started.
    begun: u32,
    /// How long the last one took.
    took: Duration,
    modes: ModeTallies,
    sometimes: Sometimes,
    /// The anomalies by identity: their places in `hunt.found`.
    known: BTreeMap<String, usize>,
    /// Anomalies without a small test yet.
    to_shrink: VecDeque<usize>,
    /// Whether the warnings of a run were printed: the others usually have the same.
    has_warned: bool,
}

impl HuntState<'_> {
    fn announce(&self) {
        let (system, options) = (&self.search.system, self.options);
        let jobs =
            options.jobs.map_or("as many clusters as fit".to_owned(), |n| format!("{n} at once"));
        let guide = if options.guided { "guided" } else { "random" };
        let modes = match system.modes() {
            1 => String::new(),
            n => format!(" in {n} modes"),
        };
        self.observer.message(&format!(
            "hunt in {}{modes}: seed {}, {:?}, {guide}, {jobs}, loads of {:?}",
            self.hunt.name,
            self.hunt.seed,
            options.budget,
            system.load()
        ));
        system.left_out.iter().for_each(|mode| self.observer.message(&format!("left out: {mode}")));
        if self.hunt.known > 0 {
            let (known, kept) = (self.hunt.known, self.search.corpus.kept.len());
            self.observer
                .message(&format!("corpus      {kept} schedules, {known} coverage points"));
        }
    }

    /// Whether another run starts.
    fn goes_on(&self, interrupt: &Interrupt) -> bool {
        let over = self.options.until_found && !self.hunt.found.is_empty();
        let fits = self.begun == 0 || self.since.elapsed() + self.took < self.options.budget;
        fits && !over && self.to_shrink.is_empty() && interrupt.raised().is_none()
    }

    /// The number of the next trial, and a folder for it. The name is short: the folders of
    /// nodes are deep below it, and the path of a Unix socket has at most 107 bytes.
    fn next(&mut self) -> (u32, PathBuf) {
        self.begun += 1;
        (self.begun, self.run_dir.root().join(self.begun.to_string()))
    }

    fn ended(&mut self, number: u32, trial: Trial, interrupt: &Interrupt) -> anyhow::Result<()> {
        self.hunt.took = self.since.elapsed();
        let out = self.run_dir.root().join(number.to_string());
        let invalid = trial.seen.as_ref().is_some_and(|seen| seen.verdict == Verdict::Invalid);
        if interrupt.raised().is_some() && !invalid {
            // It was cut short, and says nothing.
            return remove(&out);
        }
        self.took = trial.ended.took;
        let Trial { plan, ended, seen } = trial;
        let Some(TrialResult { verdict, reason, observed, sometimes }) = seen else {
            return self.failed(&plan.name, &ended.output, ended.code, &out);
        };
        self.modes.count(&plan.name, verdict, &reason);
        self.sometimes.add(sometimes);
        match verdict {
            Verdict::Valid => self.hunt.lifetimes.valid += 1,
            Verdict::Unknown => self.hunt.lifetimes.unknown += 1,
            Verdict::Invalid => self.hunt.lifetimes.invalid += 1,
        }
        if self.search.learn(&plan, observed) > 0 {
            let behaviours = self.search.corpus.points.len();
            self.hunt.growth.push(Growth { after: self.hunt.took, behaviours });
        }
        if let Some(store) = self.store {
            store.write(&self.search.corpus)?;
        }
        let warnings = ended.results.as_ref().and_then(|results| results.environment.get(WARNINGS));
        if let Some(warnings) = warnings.filter(|_| !self.has_warned) {
            self.observer.message(&format!("warning     run {number}: {warnings}"));
            self.has_warned = true;
        }
        let results = ended.results.as_ref().filter(|_| verdict == Verdict::Invalid);
        let identities = results.map(finding::identities).unwrap_or_default();
        let folder = ended.folder.filter(|_| !identities.is_empty());
        let new = self.recognise(identities);
        match folder.filter(|_| !new.is_empty()) {
            Some(folder) => self.found(number, new, reason, folder),
            None => remove(&out)?,
        }
        self.write()
    }

    /// Counts known anomalies; returns the others.
    fn recognise(&mut self, identities: BTreeSet<String>) -> Vec<String> {
        let known: BTreeSet<usize> =
            identities.iter().filter_map(|name| self.known.get(name)).copied().collect();
        known.into_iter().for_each(|i| self.hunt.found[i].times += 1);
        identities.into_iter().filter(|name| !self.known.contains_key(name)).collect()
    }

    fn found(&mut self, number: u32, new: Vec<String>, reason: String, folder: PathBuf) {
        let i = self.hunt.found.len();
        self.known.extend(new.iter().map(|name| (name.clone(), i)));
        let shown = folder.to_string_lossy();
        let found = Found {
            anomalies: new,
            reason,
            after: self.hunt.took,
            lifetime: number,
            times: 1,
            reproduce: shell::quote(["danso", "replay", &shown]),
            folder: Some(
                folder
                    .strip_prefix(self.run_dir.root())
                    .unwrap_or(&folder)
                    .to_string_lossy()
                    .into_owned(),
            ),
            ..Found::default()
        };
        self.observer.found(&found);
        self.hunt.found.push(found);
        if !self.options.shrink.is_zero() {
            self.to_shrink.push_back(i);
        }
    }

    /// A run without a history.
    fn failed(
        &mut self,
        mode: &str,
        output: &str,
        code: Option<i32>,
        out: &std::path::Path,
    ) -> anyhow::Result<()> {
        let lines = || output.lines().rev().filter(|line| !line.is_empty());
        let error =
            lines().find_map(|line| line.strip_prefix("error: ")).or_else(|| lines().next());
        let error = error.unwrap_or("the run printed nothing").to_owned();
        self.hunt.lifetimes.failed += 1;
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

    fn run_folder(&self, i: usize) -> PathBuf {
        self.run_dir.root().join(self.hunt.found[i].folder.as_deref().unwrap_or_default())
    }

    fn test_file(&self, i: usize) -> PathBuf {
        let name = self.hunt.found[i].anomalies.first().map_or("anomaly", |name| name);
        let name = name.split(':').next().unwrap_or(name);
        let stem = folder_name(&format!("{}-{name}", self.hunt.name), "hunt");
        free_file(&tests_folder(self.options, self.run_dir), &stem)
    }

    fn shrunk(&mut self, i: usize, smallest: Reproducer) -> anyhow::Result<()> {
        self.hunt.took = self.since.elapsed();
        let found = &mut self.hunt.found[i];
        found.recurs = smallest.words;
        let inside = |file: &PathBuf| Some(file.strip_prefix(self.run_dir.root()).ok()?.to_owned());
        let history = smallest.history.as_ref().and_then(inside);
        found.history = history.map(|file| file.to_string_lossy().into_owned());
        if let Some(file) = smallest.file {
            let file = file.to_string_lossy().into_owned();
            found.reproduce = shell::quote(["danso", "run", &file]);
            let recurs = Some(&*found.recurs).filter(|recurs| !recurs.is_empty());
            let recurs = recurs.unwrap_or("no time was left to confirm it");
            self.observer.message(&format!("test        {file}: {recurs}"));
            found.test = Some(file);
        } else {
            self.observer.message(&format!("no test     {}", found.recurs));
        }
        remove(&self.run_dir.root().join(format!("s{}", i + 1)))?;
        self.write()
    }

    fn tick(&mut self, running: usize, shrinking: bool) {
        self.hunt.took = self.since.elapsed();
        let doing = match shrinking {
            true => "looking for the smallest test".to_owned(),
            false => format!("{running} running"),
        };
        self.observer.tick(&self.hunt, &doing);
    }

    fn finish(mut self, interrupt: &Interrupt) -> anyhow::Result<Hunt> {
        self.hunt.took = self.since.elapsed();
        self.hunt.over = true;
        let interrupted = interrupt.raised();
        (self.hunt.verdict, self.hunt.reason) =
            outcome::verdict(&self.hunt, &self.modes, interrupted.as_deref());
        if self.hunt.verdict == Verdict::Valid
            && let Some(why) = self.sometimes.never_held()
        {
            (self.hunt.verdict, self.hunt.reason) = (Verdict::Unknown, why);
        }
        self.write()?;
        Ok(self.hunt)
    }

    /// Writes report.html and hunt.json: they are complete at any time.
    fn write(&mut self) -> anyhow::Result<()> {
        if !self.hunt.found.is_empty() {
            self.hunt.verdict = Verdict::Invalid;
        }
        let tried = &self.search.corpus.combinations;
        let kinds: BTreeSet<&String> =
            self.search.system.kinds.iter().chain(tried.keys().map(|(kind, _)| kind)).collect();
        let row = |kind: &&String| FaultCoverage {
            kind: (*kind).clone(),
            lifetimes: FaultRole::ALL
                .map(|role| tried.get(&((*kind).clone(), role)).copied().unwrap_or_default())
                .into(),
        };
        self.hunt.faults = kinds.iter().map(row).collect();
        let root = self.run_dir.root();
        write_whole(&root.join("report.html"), html(&self.hunt).as_bytes())?;
        write_whole(&root.join("hunt.json"), &write(&self.hunt))
    }
}

/// Removes the folder of a run that is no longer needed.
fn remove(folder: &std::path::Path) -> anyhow::Result<()> {
    match std::fs::remove_dir_all(folder) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(anyhow::anyhow!("{}: cannot be removed: {error}", folder.display()))
        }
        _ => Ok(()),
    }
}

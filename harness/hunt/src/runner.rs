//! Runs the runs of a hunt, several at once, and beside them makes a test of each new anomaly.
//!
//! With `--until NAME`, the tests of other anomalies are neither shrunk nor confirmed.

mod anomalies;
mod combinations;
mod ended;
mod known;
mod recovery;
mod workers;

use std::collections::{BTreeSet, VecDeque};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use danso_engine::record::progress::Interrupt;
use danso_engine::record::run_dir::RunDir;
use danso_record::hunt::{Condition, Found, Hunt};
use danso_reports::hunt::{html, write};
use danso_runner::common::files::write_whole;
use danso_runner::common::shell;
use danso_vocab::stored::Promise;
use danso_vocab::{Value, Verdict};

use crate::assess::doubts::Doubts;
use crate::assess::outcome::{self, ActionTallies, ModeTallies};
use crate::choose::search::{LEAST_TIME, PlanSearch};
use crate::keep::bugs::FoundBugs;
use crate::keep::narrow::DoubtfulRun;
use crate::keep::recorded::RecordedBug;
use crate::keep::regression::Effort;
use crate::keep::store::CorpusStore;
use crate::run::Launcher;
use crate::run::initial_data::InitialData;
use crate::run::sometimes::Sometimes;
use crate::system::named;
use crate::{HuntObserver, HuntOptions, PreparedHunt, tests_folder};

/// How often the screen is refreshed.
const REFRESH_INTERVAL: Duration = Duration::from_millis(200);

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
    let initial_data = &InitialData::create(run_dir.root(), search.system.uses_servers())?;
    let mut state = HuntState {
        untried_at_roles: named::at_all_roles(&search.system),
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
        launcher: Launcher { interrupt, initial_data },
        unconfirmed: VecDeque::new(),
        needed_clients: None,
        doubtful: None,
        proofs: known::Proofs::default(),
        efforts: 0,
        begun: 0,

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
    let searched = workers::search(&mut state);
    initial_data.remove()?;
    searched?;
    state.finish(interrupt)
}

/// The command that repeats the run in this folder.
fn replay(folder: &Path) -> String {
    shell::quote(["danso", "replay", &folder.to_string_lossy()])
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
    launcher: Launcher<'a>,
    unconfirmed: VecDeque<recovery::Unconfirmed>,
    /// Set if `no-recovery` has shown only with more clients than the test has.
    needed_clients: Option<Condition>,
    /// The run that rules out `valid`, until the search for its cause begins.
    doubtful: Option<DoubtfulRun>,
    /// How often work on a test has begun.
    efforts: u32,
    since: Instant,
    /// The number of runs that have started.
    begun: u32,

    /// The values of settings that no valid run has had.
    untried: BTreeSet<(String, Value)>,
    untried_at_roles: BTreeSet<String>,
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

impl<'a> HuntState<'a> {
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
        let is_first = self.begun as usize == self.search.runs_without_faults();
        (is_first || self.left() > LEAST_TIME || self.search.required.decides_verdict())
            && !self.search.pairs.is_exhausted()
            && self.stop_runs.raised().is_none()
    }

    /// The limits of the work on a test, if `clusters` run at once. Most of the time is left for
    /// other anomalies, unless the hunt has what it was to find.
    fn effort(&mut self, i: Option<usize>, clusters: usize) -> Effort<'a> {
        let (left, waiting) = (self.left(), self.bugs.waiting() as u32);
        let time = match self.goal {
            Some(goal) if Some(goal) == i => left,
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
            launcher: self.launcher,
            recorded: self.recorded.clone(),
            witnesses: Default::default(),
        }
    }

    /// The number of the next run, and a folder for it. The name is short: the folders of
    /// nodes are deep below it, and the path of a Unix socket has at most 107 bytes.
    fn next(&mut self) -> (u32, PathBuf) {
        self.begun += 1;
        (self.begun, self.folder_of(self.begun))
    }

    fn folder_of(&self, number: u32) -> PathBuf {
        self.run_dir.root().join(number.to_string())
    }

    /// A run folder as the results name it.
    fn relative(&self, folder: &Path) -> String {
        folder.strip_prefix(self.run_dir.root()).unwrap_or(folder).to_string_lossy().into_owned()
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
        self.search.report(&mut self.hunt);
        self.doubts.lacks_pairs = self.search.pairs.has_incomplete();
        let interrupted = interrupt.raised();
        (self.hunt.verdict, self.hunt.reason) =
            outcome::verdict(&self.hunt, &self.modes, &self.doubts, interrupted.as_deref());
        if self.hunt.verdict == Verdict::Valid
            && let Some(why) = self
                .sometimes
                .never_held()
                .or(self.search.system.unmet.clone())
                .or(named::lacking(&self.search.system, &self.hunt))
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
        for found in self
            .hunt
            .found
            .iter_mut()
            .filter(|it| it.anomalies.iter().all(recovery::lacks_recovery))
        {
            found.needs.extend(self.needed_clients.clone());
        }
        if !self.hunt.found.iter().all(|found| self.doubts.is_only_assumed(found)) {
            self.hunt.verdict = Verdict::Invalid;
        }
        let tried = &self.search.corpus.combinations;
        self.hunt.faults = combinations::table(&self.search.system, tried, self.has_leader);
        let untried = self
            .search
            .system
            .kinds
            .iter()
            .filter(|kind| !self.hunt.tried_faults.contains_key(*kind));
        self.hunt.untried_faults = untried.chain(&self.untried_at_roles).cloned().collect();
        self.search.report(&mut self.hunt);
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

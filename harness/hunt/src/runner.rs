//! Runs the runs of a hunt, several at once, and beside them makes a test of each new anomaly. It
//! decides nothing about the verdict: `events` reports to the [`Assessor`], and `actions` performs what that returns.
//!
//! With `--until NAME`, the tests of other anomalies are neither shrunk nor confirmed.

mod actions;
mod combinations;
mod events;
mod reductions;
mod workers;

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use danso_engine::record::progress::Interrupt;
use danso_engine::record::run_dir::RunDir;
use danso_record::hunt::Hunt;
use danso_reports::hunt::{html, write};
use danso_runner::common::files::write_whole;
use danso_runner::common::shell;
use danso_vocab::plan::Promise;

use crate::assess::{Assessor, Event, Goal, Requirements, RunId, SearchEnd};
use crate::choose::search::{LEAST_TIME, PlanSearch};
use crate::keep::narrow::DoubtfulRun;
use crate::keep::queue::TestQueue;
use crate::keep::recorded::RecordedBug;
use crate::keep::store::CorpusStore;
use crate::run::Launcher;
use crate::run::initial_data::InitialData;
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
    let initial_data = &InitialData::create(run_dir.root(), search.system.uses_servers())?;
    let mut state = HuntState {
        assessor: Assessor::new(requirements(options, &search, &known)),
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
        tests: TestQueue::default(),
        doubtful: None,
        efforts: 0,
        begun: 0,
        runs_for_known_bugs: 0,
        has_leader: false,
        stop_runs: Interrupt::default(),
        warnings: BTreeSet::new(),
    };
    state.announce();
    state.submit(Event::Started)?;
    // The tests of known bugs do not count against the budget.
    state.since = Instant::now();
    let searched = workers::search(&mut state);
    initial_data.remove()?;
    searched?;
    state.finish()
}

/// What the test and the options ask of a hunt.
fn requirements(options: &HuntOptions, search: &PlanSearch, known: &[RecordedBug]) -> Requirements {
    let system = &search.system;
    let rules = system.spec(0).rules;
    let known_test = |(position, bug): (usize, &RecordedBug)| {
        events::known_test(position, bug, bug.plan.clone())
    };
    Requirements {
        modes: system.mode_names(),
        allowed_faults: system.kinds.clone(),
        named_faults: system.named.clone(),
        faults_at_roles: named::at_all_roles(system),
        settings: system.varied_settings(),
        pairs: search.pairs.all(),
        has_only_pairs: search.pairs.is_only_strategy,
        assumed_recovery: (rules.promise == Promise::Hunt).then_some(rules),
        impossible_outage: system.unmet.clone(),
        hidden_calls: system.hidden_calls(),
        known_tests: known.iter().enumerate().map(known_test).collect(),
        goal: Goal { is_any_anomaly: options.until_found, names: options.until.clone() },
    }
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
    assessor: Assessor,
    launcher: Launcher<'a>,
    tests: TestQueue,
    /// The run that rules out `valid`, until the search for its cause begins.
    doubtful: Option<DoubtfulRun>,
    /// How often work on a test has begun.
    efforts: u32,
    since: Instant,
    /// The number of runs that have started, apart from those for known bugs.
    begun: u32,
    runs_for_known_bugs: u32,
    has_leader: bool,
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
                "hunt in {name}: seed {seed}, budget {budget:?}, pairs of operations, no faults"
            ));
        }
        let jobs = options.jobs.map(|jobs| format!(", {jobs} at once")).unwrap_or_default();
        let guide = if options.guided { "" } else { ", random faults only" };
        let modes = match system.modes() {
            1 => String::new(),
            n => format!(" in {n} modes"),
        } + &options.shard.map(|it| format!(", shard {it}")).unwrap_or_default();
        self.observer.message(&format!(
            "hunt in {}{modes}: seed {}, budget {:?}, runs of {:?}{jobs}{guide}",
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

    /// The number of the next run, and a folder for it.
    fn next(&mut self) -> (u32, PathBuf) {
        self.begun += 1;
        (self.begun, self.folder_of(RunId::Numbered(self.begun)))
    }

    /// The name is short: the folders of nodes are deep below it, and the path of a Unix socket has
    /// at most 107 bytes.
    fn folder_of(&self, run: RunId) -> PathBuf {
        let name = match run {
            RunId::ForKnownBug(number) => format!("k{number}"),
            RunId::Numbered(_) | RunId::ForDoubt => run.number().to_string(),
        };
        self.run_dir.root().join(name)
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

    fn finish(mut self) -> anyhow::Result<Hunt> {
        self.hunt.took = self.since.elapsed();
        self.hunt.over = true;
        self.submit(Event::SearchEnded(SearchEnd {
            took: self.hunt.took,
            start_time: self.search.system.start(),
            load_time: self.search.system.load(),
            lacks_pairs: self.search.pairs.has_incomplete(),
        }))?;
        let sites = self.search.enumeration.sites();
        write_whole(&self.run_dir.root().join("sites.tsv"), sites.as_bytes())?;
        Ok(self.hunt)
    }

    /// Writes report.html and hunt.json: they are complete at any time.
    fn write(&mut self) -> anyhow::Result<()> {
        self.assessor.report(&mut self.hunt);
        self.search.report(&mut self.hunt);
        let tried = &self.search.corpus.combinations;
        self.hunt.faults = combinations::table(&self.search.system, tried, self.has_leader);
        (self.hunt.verdict, self.hunt.reason) = self.assessor.verdict(&self.hunt);
        let root = self.run_dir.root();
        write_whole(&root.join("report.html"), html(&self.hunt).as_bytes())?;
        write_whole(&root.join("hunt.json"), &write(&self.hunt))
    }
}

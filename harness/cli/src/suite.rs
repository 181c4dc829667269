//! `danso suite`: runs many tests in separate processes, and writes the results again after each.

mod cases;
mod file;
pub(crate) mod former_names;
mod hunts;
mod matrix;
pub(crate) mod merge;
mod outcome;
mod policy;
mod queue;
mod runner;
mod selection;
mod sources;
mod store;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use danso_engine::record::progress::Interrupt;
use danso_record::shard::Shard;
use danso_reports::suite::{Outcome, State, Suite, Test};
use danso_runner::common::clock::now;
use danso_runner::common::shell;
use danso_runner::plan::folder::SkippedPath;
use danso_runner::plan::planner;

use self::cases::TestCase;
use self::selection::Selection;
use self::store::SuiteStore;

/// How to run a suite.
pub(crate) struct SuiteOptions {
    /// A suite file, or folders of test files and names of targets.
    pub(crate) sources: Vec<PathBuf>,
    pub(crate) jobs: usize,
    pub(crate) timeout: Option<Duration>,
    pub(crate) retries: u32,
    pub(crate) fail_fast: bool,
    pub(crate) unknown_passes: bool,
    pub(crate) budget: Option<Duration>,
    pub(crate) seed: Option<u64>,
    pub(crate) filter: Option<String>,
    pub(crate) shard: Option<Shard>,
    /// The time in which to hunt in the tests, in place of running them.
    pub(crate) hunt: Option<Duration>,
    /// The corpus of the hunts that name none.
    pub(crate) corpus: Option<PathBuf>,
    /// Whether the tests are only listed.
    pub(crate) is_listing: bool,
    pub(crate) out: PathBuf,
    pub(crate) junit: Option<PathBuf>,
    /// Whether to keep the run folders of tests that passed.
    pub(crate) keep_passed: bool,
    /// Whether to delete the data folders of the nodes after a valid run.
    pub(crate) discard_data: bool,
    /// The arguments of danso that repeat the suite.
    pub(crate) command_line: Vec<String>,
}

/// Receives the progress of a suite.
pub(crate) trait SuiteObserver {
    /// The suite has started.
    fn started(&mut self, suite: &Suite, options: &SuiteOptions);

    /// A test has started.
    fn begun(&mut self, test: &Test);

    /// A run of a test has warnings.
    fn warned(&mut self, test: &Test, warnings: &str);

    /// A test is over.
    fn ended(&mut self, test: &Test);

    /// Called regularly while no test starts or ends. `running` has the starts of tests by index.
    fn tick(&mut self, suite: &Suite, running: &BTreeMap<usize, Instant>);
}

/// A suite as read from its file, or made of folders and targets.
pub(crate) struct PlannedSuite {
    pub(crate) name: String,
    pub(crate) seed: u64,
    /// What the folder contains besides tests, and the tests that are not hunted.
    pub(crate) skipped: Vec<SkippedPath>,
    cases: Vec<TestCase>,
    shard: Option<Shard>,
}

impl PlannedSuite {
    /// Reads the suite file or searches the folders, and plans the tests that are to run.
    ///
    /// # Errors
    /// If the file is invalid, or a test that it names cannot be run.
    pub(crate) fn new(options: &SuiteOptions) -> anyhow::Result<PlannedSuite> {
        let (read, mut skipped) = sources::read(&options.sources, &options.out)?;
        let seed = planner::seed_or_random(options.seed.or(read.file.seed))?;
        let stem = options.sources[0].file_stem().unwrap_or_default();
        let name = read.file.name.clone().unwrap_or(stem.to_string_lossy().into_owned());
        let mut selection = Selection::new(options, options.seed.or(read.file.seed));
        let mut cases = matrix::cases(&read, seed, &mut selection)?;
        skipped.append(&mut selection.skipped);
        let shard = selection.finish(&mut cases)?;
        Ok(PlannedSuite { name, seed, skipped, cases, shard })
    }

    /// The records of the tests before their first runs.
    pub(crate) fn tests(&self) -> Vec<Test> {
        self.cases.iter().map(test).collect()
    }

    /// Runs the tests. Returns the results and the folder of the suite.
    ///
    /// # Errors
    /// If danso cannot start itself, or the folder cannot be written.
    pub(crate) fn run(
        self,
        options: &SuiteOptions,
        interrupt: &Interrupt,
        observer: &mut dyn SuiteObserver,
    ) -> anyhow::Result<(Suite, PathBuf)> {
        let previous = store::previous(&options.out, &self.name);
        let store =
            SuiteStore::create(&options.out, &self.name, self.shard, options.junit.clone())?;
        let suite = runner::run(options, self, previous.as_ref(), &store, interrupt, observer)?;
        Ok((suite, store.root().to_owned()))
    }
}

/// The record of a suite before its first run.
fn record(options: &SuiteOptions, planned: &PlannedSuite) -> Suite {
    let file = match &options.sources[..] {
        [path] if path.exists() => Some(path.to_string_lossy().into_owned()),
        _ => None,
    };
    Suite {
        name: planned.name.clone(),
        file,
        seed: planned.seed,
        reproduce: shell::danso_with_seed(&options.command_line, planned.seed),
        started: now().to_string(),
        took: Duration::ZERO,
        state: State::Running,
        unknown_passes: options.unknown_passes,
        shard: planned.shard,
        tests: planned.tests(),
    }
}

/// The record of a test before its first run.
fn test(case: &TestCase) -> Test {
    let is_skipped = case.skipped.is_some() && !case.is_beyond_machine;
    Test {
        name: case.name.clone(),
        target: case.target.clone(),
        workload: case.workload.clone(),
        faults: case.faults.clone(),
        seed: case.seed,
        file: case.file(),
        reproduce: case.reproduce(),
        expected: case.expected.clone(),
        chosen: None,
        outcome: if is_skipped { Outcome::Skipped } else { Outcome::NotRun },
        reason: case.skipped.clone().unwrap_or_default(),
        tries: Vec::new(),
    }
}

#[cfg(test)]
mod tests;

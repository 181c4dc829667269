//! `danso hunt`: searches for anomalies without a schedule made by hand. It makes many runs of a
//! few seconds each, with different faults and loads. Schedules that show new coverage are kept
//! and changed, as a coverage-guided fuzzer does with its inputs. Other runs try every action
//! at every point that the nodes reach.
//!
//! `runner/workers.rs` starts the runs, each a `danso run` of a plan in its own process. The engine
//! is not involved: everything is read from run folders. The results are a [`Hunt`].
//!
//! | module | job |
//! | --- | --- |
//! | `system/` | has the tests and their settings, and draws plans |
//! | `choose/` | `search.rs` asks the strategies for the runs in the queue of `required.rs`, such as those of the first pass, and then in the order that `scheduler.rs` derives from its table of shares. `single_outages.rs` proposes the runs that wait beside these |
//! | `experiment/` | what the strategies share: `sequence.rs` turns an experiment into injections, and `observe.rs` reads what became of it |
//! | `run/` | performs a run; `jobs.rs` and `waiting.rs` decide how many at once; `verdict.rs` counts it by its stored judgement |
//! | `assess/` | decides the verdict, in pure code: findings, known bugs, doubts, and the faults that the test names |
//! | `keep/` | the corpus, in which `tally.rs` counts what was tried; a test of each finding (`regression.rs`); the cause of a doubt (`narrow.rs`). `recorded.rs` reads regression tests as bugs, and `focus.rs` gives their points separate runs |
//! | `runner/` | reports events to `assess/`, and performs its actions |
//! | [`shards`] | merges the results of shards |
//!
//! | in `choose/strategy/` | proposes |
//! | --- | --- |
//! | `each_fault.rs` | a turn for each kind of fault at each role |
//! | `random/` | a new schedule (`novelty.rs`), or a mutation of one that the corpus keeps for its coverage points |
//! | `points/` | a survey, which provokes situations (`setup.rs`); a chain of the experiments that `priority.rs` values most; a replay |
//! | `calls/` | faults at calls between services |
//! | `pairs.rs` | the pairs of operations with the fewest runs |
//! | `replicas.rs` | a rotating majority, restarts while cut off, or actions over slow links |
//! | `slow_restarts.rs` | a restart with a slow disk |
//! | `dependencies.rs` | a fault of a service while its caller recovers from a kill |
//!
//! `tests.rs` simulates the choice of runs, and `assess/tests/` the verdict.

mod assess;
mod choose;
mod experiment;
mod keep;
mod run;
mod runner;
pub mod shards;
mod system;
#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};
use std::time::Duration;

use danso_engine::record::progress::Interrupt;
use danso_engine::record::run_dir::RunDir;
use danso_record::hunt::{Found, Hunt};
use danso_record::shard::Shard;
use danso_runner::common::clock::now;
use danso_runner::common::error::usage;
use danso_runner::common::files::folder_name;
use danso_runner::common::shell;
use danso_runner::plan::options::TestOptions;
use danso_runner::plan::planner;
use danso_runner::plan::spec::{definition, is_test_file};

use self::choose::search::PlanSearch;
use self::experiment::conditions;
use self::experiment::faults::FaultRole;
use self::keep::corpus::Corpus;
use self::keep::recorded::RecordedBug;
use self::keep::store::CorpusStore;
use self::system::HuntedSystem;

/// How to hunt.
pub struct HuntOptions {
    /// The test, and the flags that change it.
    pub test: TestOptions,
    /// When no further cluster is started.
    pub budget: Duration,
    /// How many clusters run at once; `None` adapts to the machine.
    pub jobs: Option<usize>,
    /// Where schedules are kept between hunts.
    pub corpus: Option<PathBuf>,
    /// The regression tests of the bugs to tolerate, or folders of them.
    pub known: Vec<PathBuf>,
    /// The part of the experiments that comes first.
    pub shard: Option<Shard>,
    /// Whether schedules that showed new coverage are changed, or all are drawn anew.
    pub guided: bool,
    /// Whether to end at the first anomaly.
    pub until_found: bool,
    /// The hunt ends at the first anomaly with one of these names.
    pub until: Vec<String>,
    /// Time to look for a smaller test of each anomaly.
    pub shrink: Duration,
    /// The parent of the folder of the hunt.
    pub out: PathBuf,
    /// The arguments of danso that repeat the hunt.
    pub command_line: Vec<String>,
}

/// Receives the progress of a hunt.
pub trait HuntObserver {
    /// A line about the hunt.
    fn message(&self, line: &str);

    /// A new anomaly was found.
    fn found(&self, found: &Found);

    /// Called regularly; `doing` is what is running.
    fn tick(&mut self, hunt: &Hunt, doing: &str);
}

/// A hunt that is ready to start.
pub struct PreparedHunt {
    options: HuntOptions,
    run_dir: RunDir,
    search: PlanSearch,
    store: Option<CorpusStore>,
    hunt: Hunt,
    known: Vec<RecordedBug>,
}

impl PreparedHunt {
    /// Plans the first runs, opens the corpus and creates the folder of the hunt.
    ///
    /// # Errors
    /// If the options are invalid, or this machine cannot run the test.
    pub fn new(options: HuntOptions) -> anyhow::Result<PreparedHunt> {
        let mut system = HuntedSystem::new(&options.test)?;
        let (known, left_out) = RecordedBug::known(&options.known, &system, &options.out)?;
        system.left_out.extend(left_out);
        let until = system.resolve_anomalies(&options.until)?;
        let options = HuntOptions { until, ..options };
        let seed = planner::seed_or_random(options.test.seed)?;
        let name = folder_name(&system.name, "hunt");
        let (store, mut corpus) = match &options.corpus {
            Some(folder) => CorpusStore::open(folder, &name, options.shard.is_some())
                .map(|(store, corpus)| (Some(store), corpus))?,
            None => (None, Corpus::default()),
        };
        system.left_out.extend(store.iter().flat_map(|store| store.left_out.clone()));
        corpus.crash_points.focus.shard = options.shard;
        let stamp = now().compact()
            + &options.shard.map(|it| format!("-s{}", it.index)).unwrap_or_default();
        let run_dir =
            RunDir::create(&options.out, &name, &format!("{stamp}-{seed}")).map_err(|e| {
                let out = options.out.display();
                usage(format!("--out {out}: {e}; name a folder that can be written"))
            })?;
        let excluded = (0..system.modes()).flat_map(|mode| system.spec(mode).exclusions());
        let excluded = conditions::described(&excluded.copied().collect());
        let hunt = Hunt {
            shard: options
                .shard
                .map(|shard| shard.of(&[definition(&options.test), options.guided.to_string()])),
            excluded: excluded.into_iter().map(|condition| condition.exclude).collect(),
            name: system.name.clone(),
            seed,
            reproduce: shell::danso_with_seed(&options.command_line, seed),
            started: now().to_string(),
            known: corpus.points.len(),
            roles: FaultRole::ALL.map(|role| role.word().to_owned()).into(),
            verdict: danso_vocab::Verdict::Unknown,
            ..Hunt::default()
        };
        let mut search = PlanSearch::new(system, corpus, options.guided, seed, options.budget);
        search.add_single_outages()?;
        search.has_known_bugs = !known.is_empty();
        Ok(PreparedHunt { options, run_dir, search, store, hunt, known })
    }

    /// Runs the hunt. Returns its results and its folder.
    ///
    /// # Errors
    /// If no cluster can be run, or the results cannot be stored.
    pub fn run(
        self,
        interrupt: &Interrupt,
        observer: &mut dyn HuntObserver,
    ) -> anyhow::Result<(Hunt, PathBuf)> {
        let folder = self.run_dir.root().to_owned();
        Ok((runner::run(self, interrupt, observer)?, folder))
    }
}

/// Where tests of anomalies are written: beside the user's test file, because the paths in it are
/// relative to its folder, otherwise in the folder of the hunt.
fn tests_folder(options: &HuntOptions, run_dir: &RunDir) -> PathBuf {
    let test = Path::new(&options.test.test);
    let folder = test.parent().filter(|_| is_test_file(&options.test.test));
    folder.map_or_else(|| run_dir.root().to_owned(), Path::to_owned)
}

//! [`TestCase`]: one run of a suite.

use std::collections::BTreeSet;
use std::time::Duration;

use danso_reports::suite::without_seed;
use danso_runner::common::shell;
use danso_runner::plan::is_plan_file;
use danso_runner::plan::options::TestOptions;
use danso_runner::plan::spec::is_test_file;
use danso_vocab::Rng;

/// One run of a suite.
#[derive(Clone, Default)]
pub(super) struct TestCase {
    pub(super) name: String,
    /// The target, or the test file's name.
    pub(super) target: String,
    pub(super) workload: String,
    /// The kinds of faults, as in `partition+kill`.
    pub(super) faults: String,
    pub(super) seed: u64,
    pub(super) args: TestOptions,
    pub(super) expected: String,
    /// How much longer than usual its closing phase may take.
    pub(super) extra_closing_time: Duration,
    /// Its timeout, if the file gives one.
    pub(super) timeout: Option<Duration>,
    /// The budget, if it is a hunt and not a run.
    pub(super) hunt: Option<Duration>,
    /// The other options of a hunt.
    pub(super) corpus: Option<std::path::PathBuf>,
    pub(super) known: Vec<String>,
    pub(super) shard: Option<danso_record::shard::Shard>,
    /// The duration of its load.
    pub(super) load: Duration,
    /// The kinds of faults that were drawn.
    pub(super) kinds: BTreeSet<String>,
    /// Its combination: cases of one combination differ in their seeds.
    pub(super) arm: usize,
    /// Why it cannot be run.
    pub(super) skipped: Option<String>,
    /// Whether another machine could run it. Then the suite does not pass.
    pub(super) is_beyond_machine: bool,
}

impl TestCase {
    /// The test file, if it comes from one.
    pub(super) fn file(&self) -> Option<String> {
        is_test_file(&self.args.test).then(|| self.args.test.clone())
    }

    /// The arguments of [`TestCase::command`].
    pub(super) fn words(&self) -> Vec<String> {
        let mut words = words(&self.args);
        words.extend(self.hunt.map(|budget| format!("--budget={}ms", budget.as_millis())));
        words.extend(self.corpus.iter().map(|folder| format!("--corpus={}", folder.display())));
        words.extend(self.known.iter().map(|path| format!("--known={path}")));
        words.extend(self.shard.map(|shard| format!("--shard={shard}")));
        words
    }

    /// The command of danso that runs it.
    pub(super) fn command(&self) -> &'static str {
        if self.hunt.is_some() { "hunt" } else { "run" }
    }

    /// The command that runs it alone.
    pub(super) fn reproduce(&self) -> String {
        let words = self.words();
        shell::quote(["danso", self.command()].into_iter().chain(words.iter().map(String::as_str)))
    }

    /// This case with another seed. A plan is repeated as it is.
    pub(super) fn with_seed(&self, seed: u64) -> TestCase {
        let mut case = self.clone();
        if is_plan_file(&case.args.test) {
            case.name = format!("{}/again-{seed}", case.name);
            return case;
        }
        case.name = format!("{}/seed-{seed}", without_seed(&case.name, case.seed));
        case.seed = seed;
        case.args.seed = Some(seed);
        case
    }
}

/// The seed drawn as number `i` from the suite's.
pub(super) fn drawn_seed(suite: u64, i: u32) -> u64 {
    // Short enough to read aloud.
    Rng::new(suite).split(&format!("seed-{i}")).seed() >> 32
}

/// The command-line form of these arguments of `danso run`.
fn words(args: &TestOptions) -> Vec<String> {
    let mut words = vec![args.test.clone()];
    let mut add = |flag: &str, value: Option<String>| {
        words.extend(value.map(|value| [format!("--{flag}"), value]).into_iter().flatten());
    };
    add("workload", args.workload.clone());
    add("faults", args.faults.clone());
    add("time", args.time.clone());
    add("seed", args.seed.map(|n| n.to_string()));
    add("nodes", args.nodes.map(|n| n.to_string()));
    add("processes", args.processes.map(|n| n.to_string()));
    add("rate", args.rate.map(|n| n.to_string()));
    add("bug", args.bug.clone());
    add("network", args.network.clone());
    add("ip", args.ip.clone());
    for set in &args.set {
        add("set", Some(set.clone()));
    }
    for param in &args.params {
        add("param", Some(param.clone()));
    }
    words
}

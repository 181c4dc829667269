//! [`Test`]: a run started by a program, such as a `#[test]`.

mod binary;
mod report;
mod subject;

use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use danso_engine::record::progress::Interrupt;
use danso_engine::target::{Client, Member};
use danso_runner::check::budget::Budget;
use danso_runner::common::error::usage;
use danso_runner::common::observer::Silent;
use danso_runner::common::shell;
use danso_runner::plan::options::TestOptions;
use danso_runner::plan::parts::Parts;
use danso_runner::plan::planner::{self, Overrides};
use danso_runner::plan::spec::Spec;
use danso_runner::run::launch::Launch;
use danso_sandbox::network::{self, Choice};
use danso_vocab::{NodeId, Plan, Process};

pub use self::report::Report;
pub use self::subject::{Load, Subject};

/// The environment variable with the seed for tests that do not set one.
const SEED: &str = "DANSO_SEED";

/// A test of a system: the equivalent of `danso run` in Rust, with the same defaults.
///
/// ```no_run
/// # use std::time::Duration;
/// let test = danso::Test::new("raft-kv", "register").time(Duration::from_secs(10));
/// test.faults("kill,pause").run().unwrap().assert_valid();
/// ```
///
/// Tests may run at the same time. In a process with several threads, such as that of every
/// `#[test]`, the network `switch` requires root, otherwise `proxy` is used: [`Report::network`]
/// returns which it was, and a fault that it does not support is rejected before anything starts.
#[derive(Clone)]
#[must_use = "it does nothing until run"]
pub struct Test {
    options: TestOptions,
    own: Overrides,
    out: PathBuf,
}

impl Test {
    /// A test of this target under this workload. The target is a bundled one's name, the path of
    /// a test file or an `Arc` of your own; the workload a name or your own.
    pub fn new(target: impl Into<Subject>, workload: impl Into<Load>) -> Test {
        let (subject, load) = (target.into(), workload.into());
        let mut test = Test::from_file(subject.name);
        test.options.workload = Some(load.name.to_owned());
        test.own = Overrides { target: subject.own, workload: load.own, connect: None };
        test
    }

    /// The test in this file, with the workload that the file names or describes.
    pub fn from_file(file: impl AsRef<Path>) -> Test {
        let test = file.as_ref().to_string_lossy().into_owned();
        let out = binary::built_in().unwrap_or_default().join("danso-runs");
        Test {
            options: TestOptions { test, ..TestOptions::default() },
            own: Overrides::default(),
            out,
        }
    }

    /// Your own clients in place of the target's. A test file then needs no `[client]`. `connect`
    /// must be cheap and without I/O: a connection is opened at the first call.
    pub fn client<C: Client + 'static>(
        mut self,
        connect: impl Fn(&[Member], NodeId, Process) -> C + Send + Sync + 'static,
    ) -> Test {
        self.own.connect =
            Some(Arc::new(move |all, node, process| Box::new(connect(all, node, process))));
        self
    }

    /// The kinds of faults, as in `"kill,partition"`; or `auto` (the default), `swarm`, `none`.
    pub fn faults(mut self, kinds: &str) -> Test {
        self.options.faults = Some(kinds.to_owned());
        self
    }

    /// The duration of the load; 30 seconds by default.
    pub fn time(mut self, time: Duration) -> Test {
        self.options.time = Some(format!("{}ns", time.as_nanos()));
        self
    }

    /// Operations per second, all clients together; full speed by default.
    pub fn rate(mut self, rate: u32) -> Test {
        self.options.rate = Some(rate);
        self
    }

    /// The seed of every random choice. By default it is that of `DANSO_SEED`, or drawn.
    pub fn seed(mut self, seed: u64) -> Test {
        self.options.seed = Some(seed);
        self
    }

    /// Cluster size; by default that of the target, 3 for one of your own.
    pub fn nodes(mut self, nodes: u16) -> Test {
        self.options.nodes = Some(nodes);
        self
    }

    /// The number of concurrent clients; 10 by default.
    pub fn processes(mut self, processes: u32) -> Test {
        self.options.processes = Some(processes);
        self
    }

    /// A planted bug of a bundled target, to verify that danso finds it.
    pub fn bug(mut self, bug: &str) -> Test {
        self.options.bug = Some(bug.to_owned());
        self
    }

    /// Any other setting, as `danso run --set`: `.set("params.keys", 4)`.
    pub fn set(mut self, path: &str, value: impl Display) -> Test {
        self.options.set.push(format!("{path}={value}"));
        self
    }

    /// How nodes are connected: `auto` (the default), `switch`, `nft`, `proxy` or `none`.
    pub fn network(mut self, backend: &str) -> Test {
        self.options.network = Some(backend.to_owned());
        self
    }

    /// The parent of run folders; by default `danso-runs`, in cargo's `target` if cargo has built
    /// this program.
    pub fn out(mut self, folder: impl AsRef<Path>) -> Test {
        folder.as_ref().clone_into(&mut self.out);
        self
    }

    /// Runs the test and checks the history.
    ///
    /// # Errors
    /// If it cannot be run: a wrong name or setting, no danso binary, a system that does not start.
    /// One line, with the fix. The verdict is not an error, but part of the report.
    pub fn run(self) -> Result<Report, Error> {
        self.launch().map_err(Error)
    }

    fn launch(self) -> anyhow::Result<Report> {
        let budget = Budget::with_defaults(&Silent);
        let spec = Spec::from_options(&self.options)?;
        let seed = match (spec.seed, std::env::var(SEED)) {
            (Some(seed), _) => seed,
            (None, Ok(seed)) => seed
                .parse()
                .map_err(|_| usage(format!("{SEED} is `{seed}`, but must be a number")))?,
            (None, Err(_)) => planner::seed_or_random(None)?,
        };
        let exe = binary::find()?;
        danso_sandbox::internal::set_binary(exe.clone());
        let mut plan = planner::draw_with(&spec, &self.own, seed)?;
        let name = format!("{} under {}", plan.name, plan.workload.name);
        if let Some(name) = this_test() {
            plan.name = name.replace("::", "-");
        }
        if plan.rules.idle_time == danso_vocab::plan::IdleTime::Skipped {
            let why = "skip-idle would change the clocks of all tests in this process: start `danso run` instead";
            return Err(usage(why));
        }
        let parts = Parts::with(&plan, &self.own)?;
        let choice: Choice = plan.network.parse().map_err(usage)?;
        if parts.target.has_images() {
            danso_sandbox::container::ids::enter().map_err(usage)?;
        }
        let prepared = network::prepare(choice).map_err(usage)?;
        let mut ended = Launch {
            places: spec.places_of_operations(&plan),
            test_file: None,
            plan: &plan,
            parts: &parts,
            exe: &exe,
            out: &self.out,
            budget: &budget,
            pcap: false,
            traffic: false,
            live_check: None,
            interrupt: Interrupt::default(),
            reproduce: reproduce(&plan, spec.seed.is_some()),
            observer: &Silent,
        }
        .run(&prepared)?;
        ended.ensure_complete()?;
        Ok(Report::new(name, seed, ended, prepared.backend.word(), prepared.notes))
    }
}

/// The name of the `#[test]` that this thread runs.
fn this_test() -> Option<String> {
    std::thread::current().name().filter(|name| *name != "main").map(str::to_owned)
}

/// The command that reproduces the run; `fixed` if the program itself sets the seed.
fn reproduce(plan: &Plan, fixed: bool) -> String {
    let mut words = Vec::new();
    if let Some(test) = this_test() {
        words.extend(["cargo".to_owned(), "test".to_owned()]);
        if let Ok(package) = std::env::var("CARGO_PKG_NAME") {
            words.extend(["-p".to_owned(), package]);
        }
        words.extend([test, "--".to_owned(), "--exact".to_owned()]);
    } else {
        words.extend(std::env::args());
    }
    let command = shell::quote(words.iter().map(String::as_str));
    if fixed { command } else { format!("{SEED}={} {command}", plan.seed) }
}

/// Why a test could not be run.
pub struct Error(anyhow::Error);

impl Display for Error {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(out, "{:#}", self.0)
    }
}

/// As [`Display`]: it is what `unwrap` prints.
impl std::fmt::Debug for Error {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        Display::fmt(self, out)
    }
}

impl std::error::Error for Error {}

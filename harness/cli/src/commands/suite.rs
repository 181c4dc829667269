//! `danso suite`: runs many tests, each in its own process.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};

use crate::exit::{Exit, usage};
use crate::spec::duration;
use crate::suite::{self, Options};

pub(crate) const EXAMPLES: &str = "\
Examples:
  danso suite ci/suites/smoke.toml --list           what would be run
  danso suite ci/suites/smoke.toml --jobs 2 --junit junit.xml
  danso suite ci/suites/smoke.toml --filter raft-kv --retries 3
  danso suite ci/suites/matrix.toml --budget 10m    spends the time where it teaches most

Exit codes: 0 every test did what it was to do; 1 one did not; 2 one came to no answer, or not all
were run; 254 bad usage or bad input; 255 a run failed before it could be judged.";

/// What decides a suite.
#[derive(Args)]
pub(crate) struct SuiteArgs {
    /// The suite file.
    #[arg(value_name = "FILE.toml")]
    file: PathBuf,
    /// Concurrent tests. They share the machine, so more of them make `unknown` more likely.
    #[arg(long, value_name = "N", default_value_t = 1)]
    jobs: usize,
    /// Time limit of tests without `timeout` in the file. Default: three times the load plus
    /// three minutes. A test that takes longer is stopped cleanly.
    #[arg(long, value_name = "TIME")]
    timeout: Option<String>,
    /// Repeat a failed test this many times with the same seed to measure how often it fails. It
    /// still counts as failed.
    #[arg(long, value_name = "N", default_value_t = 0)]
    retries: u32,
    /// Start no more tests after a failure.
    #[arg(long)]
    fail_fast: bool,
    /// How to count a test whose verdict is unknown.
    #[arg(long, value_enum, default_value = "fail")]
    unknown: Unknown,
    /// Choose tests and further seeds until this time has passed.
    #[arg(long, value_name = "TIME")]
    budget: Option<String>,
    /// Seed from which missing seeds are derived. Default: the one in the file, or a random one,
    /// which is printed.
    #[arg(long, value_name = "N")]
    seed: Option<u64>,
    /// Only tests with this text in their name.
    #[arg(long, value_name = "TEXT")]
    filter: Option<String>,
    /// Folder for suite folders.
    #[arg(long, value_name = "DIR", default_value = "danso-suites")]
    out: PathBuf,
    /// Also write junit.xml to this file.
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// Which run folders to keep. `failed` deletes those of tests that passed.
    #[arg(long, value_enum, default_value = "all")]
    keep: Keep,
    /// Delete the data folders of the nodes after each valid run.
    #[arg(long)]
    discard_data: bool,
    /// List the tests without running them.
    #[arg(long)]
    list: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Unknown {
    /// A failure.
    Fail,
    /// A success.
    Pass,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Keep {
    /// All.
    All,
    /// Those of tests that did not pass.
    Failed,
}

/// Runs a suite.
pub(crate) fn suite(args: &SuiteArgs) -> anyhow::Result<Exit> {
    let time = |name: &str, given: &Option<String>| -> anyhow::Result<Option<Duration>> {
        given.as_deref().map(|text| duration(name, text)).transpose().map_err(usage)
    };
    if args.jobs == 0 {
        return Err(usage("--jobs 0 runs nothing: say at least 1"));
    }
    let options = Options {
        file: args.file.clone(),
        jobs: args.jobs,
        timeout: time("--timeout", &args.timeout)?,
        retries: args.retries,
        fail_fast: args.fail_fast,
        unknown_passes: args.unknown == Unknown::Pass,
        budget: time("--budget", &args.budget)?,
        seed: args.seed,
        filter: args.filter.clone(),
        out: args.out.clone(),
        junit: args.junit.clone(),
        keep_passed: args.keep == Keep::All,
        discard_data: args.discard_data,
    };
    if args.list { suite::list(&options) } else { suite::run(&options) }
}

//! `danso suite`: runs many tests, each in its own process.

use std::path::{Path, PathBuf};
use std::time::Duration;

use clap::{Args, ValueEnum};
use danso_reports::suite::{Outcome, Suite, Test};
use danso_runner::common::error::usage;
use danso_runner::plan::spec::duration;
use danso_runner::run::outcome::verdict_of_suite;
use danso_vocab::words::counted;

use crate::commands::exit::Exit;
use crate::commands::{command_line, signals};
use crate::suite::{PlannedSuite, SuiteOptions};
use crate::terminal::suite::SuiteScreen;
use crate::terminal::{self, github, json, say};

pub(crate) const EXAMPLES: &str = "\
Examples:
  danso suite tests                                 every test file in this folder and below it
  danso suite raft-kv quorum-kv queue saga          each target under its default faults
  danso suite ci/suites/smoke.toml --list           what would be run
  danso suite ci/suites/smoke.toml --jobs 2 --junit junit.xml
  danso suite ci/suites/smoke.toml --filter raft-kv --retries 3
  danso suite tests --hunt 30m --corpus danso-corpus --shard 1/4
  danso suite ci/suites/matrix.toml --budget 10m    selects the most informative tests

Exit codes: 0 every test had its expected result; 1 one did not; 2 one was unknown, or not all
were run; 254 bad usage or bad input; 255 a run failed before it could be judged.";

/// What decides a suite.
#[derive(Args)]
pub(crate) struct SuiteArgs {
    /// A suite file; or folders in which to find test files, and names of targets (see `danso list
    /// targets`). A name that is also a path means the path.
    #[arg(value_name = "FILE.toml|FOLDER|TARGET", required = true)]
    sources: Vec<PathBuf>,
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
    /// Run part I of N of the tests, and of the experiments of each hunt. `danso report` merges the results.
    #[arg(long, value_name = "I/N")]
    shard: Option<danso_record::shard::Shard>,
    /// Hunt in the tests instead of running them, for this time in all. Regression tests that expect
    /// `invalid` are the known bugs.
    #[arg(long, value_name = "TIME", conflicts_with = "budget")]
    hunt: Option<String>,
    /// Corpus of the hunts that have none in the suite file.
    #[arg(long, value_name = "DIR")]
    corpus: Option<PathBuf>,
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
    /// Print results as JSON; all other output goes to stderr (see `danso help json`).
    #[arg(long)]
    pub(crate) json: bool,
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
    let options = SuiteOptions {
        sources: args.sources.clone(),
        jobs: args.jobs,
        timeout: time("--timeout", &args.timeout)?,
        retries: args.retries,
        fail_fast: args.fail_fast,
        unknown_passes: args.unknown == Unknown::Pass,
        budget: time("--budget", &args.budget)?,
        seed: args.seed,
        filter: args.filter.clone(),
        shard: args.shard,
        hunt: time("--hunt", &args.hunt)?,
        corpus: args.corpus.clone(),
        is_listing: args.list,
        out: args.out.clone(),
        junit: args.junit.clone(),
        keep_passed: args.keep == Keep::All,
        discard_data: args.discard_data,
        command_line: command_line(),
    };
    if options.hunt == Some(Duration::ZERO) {
        return Err(usage("--hunt 0s tests nothing: give it at least some seconds"));
    }
    let planned = PlannedSuite::new(&options)?;
    for skipped in &planned.skipped {
        say!("skipped {}: {}", skipped.path, skipped.reason);
    }
    if args.list {
        if args.json {
            list_as_json(&planned)?
        } else {
            list(&planned)
        }
        return Ok(Exit::Valid);
    }
    let (suite, folder) = planned.run(&options, &signals::listen()?, &mut SuiteScreen::new())?;
    conclude(&suite, &folder, args.json)
}

/// Prints the results of a suite, and returns its exit.
pub(super) fn conclude(suite: &Suite, folder: &Path, as_json: bool) -> anyhow::Result<Exit> {
    terminal::suite::summary(suite, folder);
    github::report(suite)?;
    if as_json {
        json::print_stored(&danso_reports::suite::write(suite), folder)?;
    }
    Ok(exit(suite))
}

/// Shows the tests without running them.
fn list(planned: &PlannedSuite) {
    let tests = planned.tests();
    say!("suite {}: {}, seed {}", planned.name, counted(tests.len(), "test"), planned.seed);
    for test in tests {
        say!("{}", test.name);
        if let Some(obstacle) = test.obstacle() {
            say!("    {}: {obstacle}", test.outcome.word());
        } else {
            say!("    {}", test.reproduce);
            say!("    expects {}", test.expected);
        }
    }
}

fn list_as_json(planned: &PlannedSuite) -> anyhow::Result<()> {
    let entry = |test: &Test| {
        serde_json::json!({
            "name": test.name,
            "seed": test.seed,
            "reproduce": test.reproduce,
            "expected": test.expected,
            "skipped": test.obstacle(),
        })
    };
    let tests: Vec<_> = planned.tests().iter().map(entry).collect();
    json::print(&serde_json::json!({
        "name": planned.name,
        "seed": planned.seed,
        "tests": tests,
        "skipped": planned.skipped,
    }))
}

/// The exit of a suite.
fn exit(suite: &Suite) -> Exit {
    if suite.count(Outcome::Error) > 0 {
        return Exit::Internal;
    }
    Exit::from_verdict(verdict_of_suite(suite))
}

#[cfg(test)]
mod tests {
    use danso_reports::suite::State;

    use super::*;

    #[test]
    fn the_exit_is_that_of_the_worst_test() {
        let of = |outcomes: &[Outcome], state: State, unknown_passes: bool| {
            let test = |outcome: &Outcome| Test { outcome: *outcome, ..Test::default() };
            let tests = outcomes.iter().map(test).collect();
            exit(&Suite { tests, state, unknown_passes, ..Suite::default() })
        };
        use Outcome::{Error, Failed, NotRun, Passed, Skipped, Unknown};
        let ended = |outcomes: &[Outcome]| of(outcomes, State::Ended, false);
        assert_eq!(ended(&[Passed, Skipped]), Exit::Valid);
        assert_eq!(ended(&[Passed, NotRun]), Exit::Unknown);
        assert_eq!(ended(&[Passed, Unknown]), Exit::Unknown);
        assert_eq!(ended(&[Failed, Unknown]), Exit::Invalid);
        assert_eq!(ended(&[Failed, Error]), Exit::Internal);
        assert_eq!(ended(&[Skipped, Skipped]), Exit::Unknown, "nothing was run");
        assert_eq!(ended(&[]), Exit::Unknown);
        assert_eq!(of(&[Passed, Unknown], State::Ended, true), Exit::Valid);
        let cut = || State::CutShort("SIGINT".to_owned());
        assert_eq!(of(&[Passed, NotRun], cut(), true), Exit::Unknown);
        assert_eq!(of(&[Failed, NotRun], cut(), false), Exit::Invalid);
    }
}

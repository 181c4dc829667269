//! `danso hunt`: searches for anomalies without a schedule made by hand.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, ValueEnum};
use danso_hunt::{HuntOptions, PreparedHunt};
use danso_runner::common::error::usage;
use danso_runner::plan::spec::duration;

use crate::commands::args::TestArgs;
use crate::commands::exit::Exit;
use crate::commands::{command_line, signals};
use crate::terminal::hunt::HuntScreen;
use crate::terminal::{self, json};

/// Examples of `--help`.
pub(crate) const EXAMPLES: &str = "\
Examples:
  danso hunt raft-kv                        ten minutes, all modes of the target
  danso hunt raft-kv --bug stale-read --budget 1m --until-found
  danso hunt my-system.toml --budget 1h --corpus hunts/corpus
  danso hunt my-system.toml --known . --shard 1/4
  danso hunt etcd --until node-crashed      until a node does not start after a crash

Each run takes some seconds, with faults and a load of its own. Ctrl-C ends the hunt.
Exit codes: 0 no anomaly, 1 an anomaly was found, 2 unknown: interrupted, or too little was tested.";

/// Where to hunt, and for how long.
#[derive(Args)]
pub(crate) struct HuntArgs {
    /// After this time, start only the runs that the verdict needs, and none to shrink an anomaly.
    #[arg(long, value_name = "TIME", default_value = "10m")]
    budget: String,
    /// Clusters that run at once. Default: as many as processors and memory allow.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..))]
    jobs: Option<u16>,
    /// Keep schedules that showed new coverage in this folder, and continue with those in it.
    #[arg(long, value_name = "DIR")]
    corpus: Option<PathBuf>,
    /// Tolerate the bug of this regression test, or of each test in this folder that expects `invalid`.
    /// Can be repeated. These tests run before the budget begins.
    #[arg(long, value_name = "FILE.toml|FOLDER")]
    known: Vec<PathBuf>,
    /// Begin with part I of N of the experiments. `danso report` merges the results.
    #[arg(long, value_name = "I/N")]
    shard: Option<danso_record::shard::Shard>,
    /// How schedules are chosen.
    #[arg(long, value_enum, default_value = "coverage")]
    guide: Guide,
    /// End at the first anomaly.
    #[arg(long)]
    until_found: bool,
    /// End at the first anomaly with one of these names; others are reported meanwhile.
    #[arg(long, value_name = "ANOMALY", value_delimiter = ',', conflicts_with = "until_found")]
    until: Vec<String>,
    /// Time to look for the smallest test of each anomaly, at most a third of the remaining
    /// budget; 0s for none.
    #[arg(long, value_name = "TIME", default_value = "2m")]
    shrink: String,
    /// Folder for hunts.
    #[arg(long, value_name = "DIR", default_value = "danso-hunts")]
    out: PathBuf,
    /// Print results as JSON; all other output goes to stderr (see `danso help json`).
    #[arg(long)]
    pub(crate) json: bool,
    #[command(flatten, next_help_heading = "The test")]
    test: TestArgs,
}

#[derive(Clone, Copy, PartialEq, Eq, ValueEnum)]
enum Guide {
    /// Change schedules that showed new coverage, and try faults at every crash point.
    Coverage,
    /// Draw every schedule anew.
    Random,
}

/// Runs a hunt.
pub(crate) fn hunt(args: HuntArgs) -> anyhow::Result<Exit> {
    let time = |name: &str, text: &str| -> anyhow::Result<Duration> {
        duration(name, text).map_err(usage)
    };
    let budget = time("--budget", &args.budget)?;
    if budget.is_zero() {
        return Err(usage("--budget 0s tests nothing: give it at least some seconds"));
    }
    let prepared = PreparedHunt::new(HuntOptions {
        budget,
        shrink: time("--shrink", &args.shrink)?.min(budget / 2),
        jobs: args.jobs.map(usize::from),
        corpus: args.corpus,
        known: args.known,
        shard: args.shard,
        guided: args.guide == Guide::Coverage,
        until_found: args.until_found,
        until: args.until,
        out: args.out,
        test: args.test.options(),
        command_line: command_line(),
    })?;
    // Only now: the network is chosen while the process has a single thread.
    let interrupt = signals::listen()?;
    let (hunt, folder) = prepared.run(&interrupt, &mut HuntScreen::new(budget))?;
    terminal::hunt::summary(&hunt, &folder);
    if args.json {
        json::print_stored(&danso_reports::hunt::write(&hunt), &folder)?;
    }
    Ok(Exit::from_verdict(hunt.verdict))
}

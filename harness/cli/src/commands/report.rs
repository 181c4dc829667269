//! `danso report`: the report of a run folder, written again, or one report of many shards.

use std::path::{Path, PathBuf};

use anyhow::Context;
use clap::Args;
use danso_runner::check::budget::Budget;
use danso_runner::check::program::Trust;
use danso_runner::check::record;
use danso_runner::check::{load, recheck_run};
use danso_runner::common::files::write_whole;
use danso_runner::common::shell;
use danso_vocab::Verdict;

use crate::commands::command_line;
use crate::commands::exit::Exit;
use crate::suite::merge::Shards;
use crate::terminal::{self, Terminal, say};

/// Examples of `--help`.
pub(crate) const EXAMPLES: &str = "\
Examples:
  danso report danso-runs/latest            write its report.html again
  danso report shard-1 shard-2 --junit junit.xml

Exit codes: 0 for a run folder. For suites and hunts as `danso suite`; 2 also if a shard is missing,
unfinished or does not match the others.";

#[derive(Args)]
pub(crate) struct ReportArgs {
    /// One run folder; or the folders of suites and hunts, or folders that contain them.
    #[arg(value_name = "FOLDER", default_value = "danso-runs/latest")]
    folders: Vec<PathBuf>,
    /// Folder for the merged report and the new tests.
    #[arg(long, value_name = "DIR", default_value = "danso-report")]
    out: PathBuf,
    /// Also write the merged junit.xml to this file.
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
    /// If the run has no results yet, start its model, if that is a program. It can do whatever you can.
    #[arg(long)]
    trust: bool,
}

/// Writes the report of a run, or merges suites and hunts.
pub(crate) fn report(args: &ReportArgs) -> anyhow::Result<Exit> {
    let shards = Shards::find(&args.folders)?;
    if let [run] = &args.folders[..]
        && shards.is_empty()
    {
        return of_run(run, args);
    }
    let merged = shards.merge(&args.out, args.junit.as_deref(), shell::danso(&command_line()))?;
    for test in merged.suite.tests.iter().filter(|it| !merged.suite.is_bad(it.outcome)) {
        terminal::print(&terminal::suite::line(test));
    }
    merged.new_tests.iter().for_each(|file| say!("new test    {}", file.display()));
    super::suite::conclude(&merged.suite, &args.out, false)
}

/// Writes `report.html` again; checks first if there are no results yet.
fn of_run(run: &Path, args: &ReportArgs) -> anyhow::Result<Exit> {
    let loaded = load::load_run(run)?;
    for notice in &loaded.notices {
        say!("note: {notice}");
    }
    let mut judgement = match &loaded.judgement {
        Some(judgement) => {
            if let Some(release) = judgement.other_release() {
                say!("note: {}, the stored verdict of danso {release}", judgement.verdict);
            }
            judgement.clone()
        }
        None => {
            let budget = Budget::with_defaults(&Terminal);
            let judgement = recheck_run(&loaded, &budget, Trust::from_flag(args.trust))?;
            if judgement.verdict == Verdict::Unknown {
                say!("note: the verdict is unknown: {}", judgement.reason);
            }
            judgement
        }
    };
    let run_dir = loaded.run_dir.as_ref().context("a run folder has a place")?;
    record::explain(&loaded, &mut judgement);
    let html = record::html(&loaded, &judgement);
    write_whole(&run_dir.report(), html.as_bytes())?;
    say!("report: {}", run_dir.report().display());
    Ok(Exit::Valid)
}

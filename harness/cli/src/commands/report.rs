//! `danso report`: the report of a run folder, written again.

use std::path::PathBuf;

use anyhow::Context;
use clap::Args;
use danso_vocab::Verdict;

use crate::check::budget::Budget;
use crate::check::program::Trust;
use crate::check::record::html;
use crate::check::{load, recheck_run};
use crate::commands::exit::Exit;
use crate::common::files::write_whole;
use crate::terminal::{Terminal, say};

#[derive(Args)]
pub(crate) struct ReportArgs {
    /// The run folder.
    #[arg(value_name = "RUN", default_value = "danso-runs/latest")]
    run: PathBuf,
    /// If the run has no results yet, start its model, if that is a program. It can do whatever you can.
    #[arg(long)]
    trust: bool,
}

/// Writes `report.html` again; checks first if there are no results yet.
pub(crate) fn report(args: &ReportArgs) -> anyhow::Result<Exit> {
    let loaded = load::load_run(&args.run)?;
    for notice in &loaded.notices {
        say!("note: {notice}");
    }
    let results = match &loaded.results {
        Some(results) => results.clone(),
        None => {
            let budget = Budget::with_defaults(&Terminal);
            let results = recheck_run(&loaded, &budget, Trust::from_flag(args.trust))?;
            if results.verdict == Verdict::Unknown {
                say!("note: the verdict is unknown: {}", results.reason);
            }
            results
        }
    };
    let run_dir = loaded.run_dir.as_ref().context("a run folder has a place")?;
    let html = html(&loaded, &results)?;
    write_whole(&run_dir.report(), html.as_bytes())?;
    say!("report: {}", run_dir.report().display());
    Ok(Exit::Valid)
}

//! `danso compare`: two runs side by side.

use std::fs::File;
use std::path::{Path, PathBuf};

use clap::Args;
use danso_reports::browse::{Comparison, Measured, Run, Side};
use danso_runner::check::load::{self, Loaded};
use danso_runner::check::record;
use danso_runner::run::run_lock;

use crate::commands::exit::Exit;
use crate::serve;
use crate::terminal::escape;

/// Which runs.
#[derive(Args)]
pub(crate) struct CompareArgs {
    /// The run folder of one run.
    #[arg(value_name = "RUN")]
    one: PathBuf,
    /// The run folder of the other run.
    #[arg(value_name = "RUN")]
    other: PathBuf,
    /// Print everything that was measured, as JSON.
    #[arg(long)]
    json: bool,
}

pub(crate) const EXAMPLES: &str = "\
Examples:
  danso compare danso-runs/raft-kv/20260105T101500Z-7 danso-runs/latest
  danso compare before after --json         any two run folders

`danso serve` shows the same in a browser.
Exit codes: 0 the runs were compared, whatever their verdicts; 254 bad usage or bad input.";

/// Prints what differs between two runs.
pub(crate) fn compare(args: &CompareArgs) -> anyhow::Result<Exit> {
    let (one, other) = (load::load_run(&args.one)?, load::load_run(&args.other)?);
    let runs = [summary(&args.one, &one)?, summary(&args.other, &other)?];
    let comparison = Comparison { sides: [side(&runs[0], &one), side(&runs[1], &other)] };
    match args.json {
        true => println!("{:#}", comparison.json()),
        false => println!("{}", escape::lines(&comparison.text())),
    }
    Ok(Exit::Valid)
}

fn summary(path: &Path, loaded: &Loaded) -> anyhow::Result<Run> {
    let folder = path.canonicalize()?;
    let leaf = folder.file_name().unwrap_or_default().to_string_lossy();
    let began = serve::began(&leaf, &folder.join("plan.json").metadata()?);
    let plan = loaded.plan.clone().ok_or_else(|| "it has no plan".to_owned());
    let judgement = loaded.judgement.clone().map(Ok);
    let run = Run::new(path.display().to_string(), began, &plan, judgement.as_ref());
    let lasted = Some(loaded.history.end().since_start());
    match judgement {
        Some(_) => Ok(Run { lasted, ..run }),
        None => Ok(run.unfinished(run_lock::is_held(&File::open(folder)?)?, lasted)),
    }
}

fn side<'a>(run: &'a Run, loaded: &Loaded) -> Side<'a> {
    let judgement = loaded.judgement.clone().unwrap_or_default();
    let measured = Measured::new(&record::record(loaded, &judgement));
    let plan = loaded.plan.clone().ok_or_else(|| "it has no plan".to_owned());
    Side::new(run, plan, judgement, Ok(measured))
}

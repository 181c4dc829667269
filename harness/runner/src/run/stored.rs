//! The plans of earlier runs, read to run them again.

use std::path::{Path, PathBuf};

use danso_record::Judgement;
use danso_vocab::plan::Observation;
use danso_vocab::{Plan, codec};

use crate::check::load;
use crate::common::clock::now;
use crate::common::error::usage;
use crate::plan::parts::Parts;

/// The plan of a run folder, or a plan.json, and its results, if they are known.
pub fn read(run: &Path) -> anyhow::Result<(Plan, Option<Judgement>)> {
    let read = |file: &Path, fix: &str| {
        std::fs::read(file).map_err(|e| usage(format!("{}: {e}; {fix}", file.display())))
    };
    let file = match run.is_dir() {
        true => run.join("plan.json"),
        false => run.to_owned(),
    };
    const FIX: &str = "name a run folder, or its plan.json (a test file is for `danso run`)";
    let bytes = read(&file, FIX)?;
    let place = |e: codec::ReadError| usage(format!("{}: {e}; {FIX}", file.display()));
    let plan = danso_migrate::plan(&bytes).map_err(place)?;
    let file = run.join("results.json");
    if !file.is_file() {
        return Ok((plan, None));
    }
    let bytes = read(&file, "make it readable, or remove it")?;
    let judgement =
        danso_migrate::results(&bytes).map_err(|error| usage(error.in_file(&file.display())))?;
    Ok((plan, Some(judgement)))
}

/// The plan and the judgement of a run that has ended. Only that of an earlier release needs its history;
/// without a readable one, it stays incomplete.
///
/// # Errors
/// If one of them cannot be read.
pub fn judged(run: &Path) -> anyhow::Result<(Plan, Judgement)> {
    let (plan, Some(mut judgement)) = read(run)? else {
        return Err(usage(format!(
            "{}: it has no results.json; name a run that has ended",
            run.display()
        )));
    };
    if danso_migrate::is_incomplete(&judgement)
        && let Ok(loaded) = load::load_run(run)
    {
        danso_migrate::complete(&loaded.history, &plan, &mut judgement);
    }
    Ok((plan, judgement))
}

/// The note for a plan whose release had other rules.
pub fn rules_note(plan: &Plan) -> Option<&'static str> {
    (plan.observations != Observation::all()).then_some(
        "note: the plan is from an earlier release, and runs by today's rules: it can take longer, and \
         fail where it passed",
    )
}

/// Fails if this danso cannot run a plan.
pub fn ensure_runnable(plan: &Plan, run: &Path) -> anyhow::Result<()> {
    let parts = Parts::new(plan).map_err(|e| e.context(run.display().to_string()))?;
    parts.target.fits().map_err(usage)
}

/// A new folder below `out` for the runs that the command `command` makes of a plan.
pub fn repeats_folder(out: &Path, command: &str, plan: &Plan) -> PathBuf {
    let stamp = now().compact();
    out.join(format!("{command}-{stamp}-{}", plan.seed))
}

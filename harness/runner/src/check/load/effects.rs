//! `--saga`: reads the recorded effects of sagas from rows, traces and workflow histories.

mod excerpt;
mod flags;
mod traces;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use danso_checkers::saga::{RecordedEffects, SagaTable, TableChecker};
use danso_import::history::{self, Decoded, RowsEnd};
use danso_vocab::codec::ReadError;
use danso_vocab::{History, Stop, Value};
use danso_workloads::saga::{NAME, SHARED_CLOCK, SHARED_DATA};

use super::limits::{self, Input};
use super::{
    LoadOptions, Loaded, from_file, from_history, load_within, merge, place, read_plan, run_dir,
};
use crate::check::budget::Budget;
use crate::common::error::usage;

/// The number of bytes that suffices to detect a format.
const DETECTION_BYTES: usize = 64 << 10;
/// The parameters of a run's saga that describe the run, and not the saga.
const RUN_PARAMS: [&str; 2] = [SHARED_CLOCK, SHARED_DATA];

/// The keys of `[saga]` in a TOML file, or in the plan of a run folder.
///
/// # Errors
/// If it cannot be read, or has no such table.
pub fn keys(path: &str) -> anyhow::Result<BTreeMap<String, Value>> {
    if !Path::new(path).is_dir() {
        return crate::plan::spec::saga::read(path);
    }
    let workload = read_plan(&run_dir(Path::new(path)))?.workload;
    if workload.name != NAME {
        return Err(usage(format!(
            "--saga {path}: this run has no [saga]; name a file that has one"
        )));
    }
    Ok(workload.params)
}

/// Loads files of effects, a history of a saga or its run folder, with the checker for the saga that
/// these keys of `[saga]` define.
///
/// # Errors
/// If a file cannot be read: its name, the line and the fix.
pub fn load(
    path: &Path,
    options: &LoadOptions,
    keys: &BTreeMap<String, Value>,
    budget: &Budget,
) -> anyhow::Result<(Loaded, TableChecker)> {
    let mut keys = flags::apply(keys, &options.read)?;
    if path.is_dir() && !options.merge {
        let loaded = load_within(path, options, budget)?;
        let params = loaded.plan.iter().flat_map(danso_judge::plan::saga::params);
        keys.extend(params.filter(|(name, _)| RUN_PARAMS.contains(&name.as_str())));
        return Ok((loaded, TableChecker::for_runs(table(&keys)?)));
    }
    let (paths, table) = ([&[path.to_owned()], options.more.as_slice()].concat(), table(&keys)?);
    match limits::within(budget, |stop| read_files(&paths, &table, stop))? {
        Ok(read) => Ok(read),
        Err(limit) => {
            let empty = from_history(merge::name(&paths), History::default());
            Ok((Loaded { unread: Some(limit), ..empty }, TableChecker::for_runs(table)))
        }
    }
}

/// Reads the keys of `[saga]`.
pub fn table(keys: &BTreeMap<String, Value>) -> anyhow::Result<SagaTable> {
    SagaTable::parse(keys).map_err(|error| usage(error.at("saga").to_string()))
}

fn read_files(
    paths: &[PathBuf],
    table: &SagaTable,
    stop: &Stop,
) -> anyhow::Result<(Loaded, TableChecker)> {
    let (name, (mut files, notices)) = (merge::name(paths), merge::files(paths)?);
    // A file that is named twice would repeat all its effects.
    let mut seen = std::collections::BTreeSet::new();
    files.retain(|path| seen.insert(path.canonicalize().unwrap_or_else(|_| path.clone())));
    let mut effects = RecordedEffects::new(table.clone());
    for path in &files {
        let failed = |error: ReadError| usage(place(path, &error));
        let input =
            Input::open(path, stop).map_err(|e| usage(format!("{}: {e}", path.display())))?;
        let mut input = Decoded::open(input, stop).map_err(failed)?;
        let start = input.peek(DETECTION_BYTES).map_err(failed)?.trim_ascii_start();
        if files.len() == 1 && is_history(start) {
            let loaded = history::read(input, &history::Options::default()).map_err(failed)?;
            return Ok((from_file(name, loaded), TableChecker::for_runs(table.clone())));
        }
        if excerpt::is_excerpt(start) {
            if files.len() > 1 {
                return Err(usage(format!(
                    "{}: a shrunk saga cannot be merged; check it alone",
                    path.display()
                )));
            }
            let (history, checker) = excerpt::read(&mut input, table).map_err(failed)?;
            return Ok((from_history(name, history), checker));
        }
        let format = traces::detect(&start[..start.len().min(DETECTION_BYTES)]);
        effects.begin_file(&path.display().to_string());
        let end = match format {
            Some(format) => traces::read(format, &mut input, &mut effects),
            None => input.read_rows(&mut effects),
        };
        let RowsEnd { is_document, torn, .. } = end.map_err(failed)?;
        let ended = effects.end_file(is_document, torn);
        ended.map_err(|(line, message)| failed(ReadError { line, column: 1, message }))?;
    }
    let (history, checker) =
        TableChecker::for_files(effects).map_err(|error| usage(format!("{name}: {error}")))?;
    Ok((Loaded { notices, ..from_history(name, history) }, checker))
}

/// Whether a file begins with an event of a history, and not with a row.
fn is_history(start: &[u8]) -> bool {
    let line = start.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let event = danso_vocab::codec::json::from_slice(line).unwrap_or_default();
    ["process", "type", "f"].iter().all(|field| event.get(field).is_some())
}

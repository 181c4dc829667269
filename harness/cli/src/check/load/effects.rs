//! `--saga`: reads the recorded effects of sagas from rows, traces and workflow histories.

mod flags;
mod traces;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use danso_checkers::saga::{RecordedEffects, SagaTable};
use danso_vocab::codec::ReadError;
use danso_vocab::codec::history::{self, Decoded, RowsEnd};
use danso_vocab::{Checker, History, Stop, Value};
use danso_workloads::saga::{SHARED_CLOCK, SHARED_DATA};

use super::limits::{self, Input};
use super::{LoadOptions, Loaded, from_file, from_history, load_within, merge, place};
use crate::check::budget::Budget;
use crate::common::error::usage;

/// The number of bytes that suffices to detect a format.
const DETECTION_BYTES: usize = 64 << 10;
/// The parameters of a run's saga that describe the run, and not the saga.
const RUN_PARAMS: [&str; 2] = [SHARED_CLOCK, SHARED_DATA];

/// Loads files of effects, a history of a saga or its run folder, with the checker for the saga that
/// these keys of `[saga]` define.
///
/// # Errors
/// If a file cannot be read: its name, the line and the fix.
pub(crate) fn load(
    path: &Path,
    options: &LoadOptions,
    keys: &BTreeMap<String, Value>,
    budget: &Budget,
) -> anyhow::Result<(Loaded, Box<dyn Checker>)> {
    let mut keys = flags::apply(keys, &options.read)?;
    if path.is_dir() && !options.merge {
        let loaded = load_within(path, options, budget)?;
        let params = loaded.plan.iter().flat_map(crate::plan::saga::params);
        keys.extend(params.filter(|(name, _)| RUN_PARAMS.contains(&name.as_str())));
        return Ok((loaded, table(&keys)?.checker()));
    }
    let (paths, table) = ([&[path.to_owned()], options.more.as_slice()].concat(), table(&keys)?);
    match limits::within(budget, |stop| read_files(&paths, &table, stop))? {
        Ok(read) => Ok(read),
        Err(limit) => {
            let empty = from_history(merge::name(&paths), History::default());
            Ok((Loaded { unread: Some(limit), ..empty }, table.checker()))
        }
    }
}

fn table(keys: &BTreeMap<String, Value>) -> anyhow::Result<SagaTable> {
    SagaTable::parse(keys).map_err(|error| usage(error.to_string()))
}

fn read_files(
    paths: &[PathBuf],
    table: &SagaTable,
    stop: &Stop,
) -> anyhow::Result<(Loaded, Box<dyn Checker>)> {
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
            return Ok((from_file(name, loaded), table.clone().checker()));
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
    let (history, checker) = effects.finish().map_err(|error| usage(format!("{name}: {error}")))?;
    Ok((Loaded { notices, ..from_history(name, history) }, checker))
}

/// Whether a file begins with an event of a history, and not with a row.
fn is_history(start: &[u8]) -> bool {
    let line = start.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let event = danso_vocab::codec::json::from_slice(line).unwrap_or_default();
    ["process", "type", "f"].iter().all(|field| event.get(field).is_some())
}

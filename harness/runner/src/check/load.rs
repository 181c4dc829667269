//! Loads histories and run folders.

pub mod effects;
mod jepsen_store;
mod limits;
mod log_time;
mod logs;
mod merge;
mod traffic;

use std::path::{Path, PathBuf};

use danso_engine::record::run_dir::RunDir;
use danso_import::history::{self, Disorder, Format, Options, ReadOptions, Tail};
use danso_record::judgement::{Cause, Doubt};
use danso_record::{Finding, Judgement};
use danso_vocab::codec::ReadError;
use danso_vocab::error_code::is_failed_comparison;
use danso_vocab::{History, Plan, Stop, Verdict};
use limits::Input;

use crate::check::budget::Budget;
use crate::common::error::usage;

pub use logs::{logs, read_log};
pub use traffic::messages;

/// How to read histories that danso did not record.
#[derive(Clone, Default)]
pub struct LoadOptions {
    /// The format, and the meaning of its fields.
    pub read: ReadOptions,
    /// Whether a compare-and-set that failed because of a mismatch has observed another value.
    pub strict_fail: bool,
    /// Whether several files are one history.
    pub merge: bool,
    /// The files after the first one.
    pub more: Vec<PathBuf>,
}

/// A history and, if it came from a run, the data that belongs to it.
pub struct Loaded {
    /// Its name in messages.
    pub name: String,
    /// Its operations and notes.
    pub history: History,
    /// The format it was written in.
    pub format: Format,
    /// The plan of its run.
    pub plan: Option<Plan>,
    /// What its run has stored as `results.json`.
    pub judgement: Option<Judgement>,
    /// The folder of its run.
    pub run_dir: Option<RunDir>,
    /// Notices from reading it.
    pub notices: Vec<String>,
    /// Where the order of lines, which the history uses, contradicts that of timestamps.
    pub disorder: Option<Disorder>,
    /// The limit that ended reading, if one did. The history is then empty.
    pub unread: Option<String>,
}

impl Loaded {
    /// The verdict `unknown`, if a limit ended reading.
    pub fn judgement_if_unread(&self) -> Option<Judgement> {
        let reason = self.unread.clone()?;
        Some(Judgement {
            verdict: Verdict::Unknown,
            findings: vec![Finding::unknown("reading", reason.clone())],
            // No rule has seen the history, so it may have doubts of any cause.
            doubts: vec![Doubt { cause: Cause::Evidence, ..Doubt::undecided(&reason) }],
            reason,
            seed: self.plan.as_ref().map(|plan| plan.seed),
            ..Judgement::default()
        })
    }
}

/// Loads a run folder, a store folder, a history file, or `-`; `options` apply to files.
fn read_path(path: &Path, options: &ReadOptions) -> anyhow::Result<Loaded> {
    if !path.is_dir() {
        return load_file(path, options);
    }
    match jepsen_store::history(path) {
        Some(file) => load_file(&file, options),
        None => read_run(path, &options.stop),
    }
}

/// Loads a history as the options say.
///
/// # Errors
/// If it cannot be read or is not a history: file, line, column and the fix.
pub fn load_as(path: &Path, load: &LoadOptions) -> anyhow::Result<Loaded> {
    read_as(path, load, &Stop::new())
}

/// Loads like [`load_as`], but gives up at the limits; see [`Loaded::unread`].
///
/// # Errors
/// As [`load_as`].
pub fn load_within(path: &Path, load: &LoadOptions, budget: &Budget) -> anyhow::Result<Loaded> {
    let limit = match limits::within(budget, |stop| read_as(path, load, stop))? {
        Ok(loaded) => return Ok(loaded),
        Err(limit) => limit,
    };
    let mut loaded = match path.join("plan.json").exists() {
        true => without_history(path)?,
        false => from_history(path.display().to_string(), History::default()),
    };
    loaded.unread = Some(limit);
    Ok(loaded)
}

fn read_as(path: &Path, load: &LoadOptions, stop: &Stop) -> anyhow::Result<Loaded> {
    let mut options = load.read.clone();
    options.stop = stop.clone();
    let mut loaded = if load.merge {
        let paths = [&[path.to_owned()], load.more.as_slice()].concat();
        from_file(merge::name(&paths), merge::read(&paths, &options)?)
    } else if load.more.is_empty() {
        read_path(path, &options)?
    } else {
        let files = load.more.len() + 1;
        return Err(usage(format!(
            "expected one history, got {files} files: add --merge to read them as one"
        )));
    };
    if options.process_order && loaded.history.has_real_time() {
        loaded.history = loaded.history.without_real_time();
    }
    if load.strict_fail {
        let refused = loaded.history.failed_as_observed("cas", "mismatch", is_failed_comparison);
        let notice = format!("{refused} refused cas count as having seen another value");
        loaded.notices.push(notice);
    }
    Ok(loaded)
}

fn load_file(path: &Path, options: &ReadOptions) -> anyhow::Result<Loaded> {
    let name = path.display().to_string();
    let input = Input::open(path, &options.stop).map_err(|e| usage(format!("{name}: {e}")))?;
    let loaded = history::read_with(input, options).map_err(|e| usage(place(path, &e)))?;
    Ok(from_file(name, loaded))
}

/// A history that does not come from a run.
fn from_file(name: String, loaded: history::Loaded) -> Loaded {
    let history::Loaded { history, format, notices, disorder, .. } = loaded;
    Loaded { format, notices, disorder, ..from_history(name, history) }
}

/// A history in danso's own format, without anything that belongs to it.
pub fn from_history(name: String, history: History) -> Loaded {
    Loaded {
        name,
        history,
        format: Format::Jsonl,
        plan: None,
        judgement: None,
        run_dir: None,
        notices: Vec::new(),
        disorder: None,
        unread: None,
    }
}

/// Loads a run folder.
///
/// # Errors
/// If it has no readable history or plan.
pub fn load_run(path: &Path) -> anyhow::Result<Loaded> {
    read_run(path, &Stop::new())
}

fn read_run(path: &Path, stop: &Stop) -> anyhow::Result<Loaded> {
    let mut run = without_history(path)?;
    let file = run_dir(path).history();
    // A killed recorder leaves at most one truncated line, in danso's own format.
    let mut options = ReadOptions::from(Options {
        format: Some(Format::Jsonl),
        tail: Tail::Torn,
        independent: Some(false),
        lenient: false,
    });
    options.stop = stop.clone();
    let input = Input::open(&file, stop).map_err(|e| usage(format!("{}: {e}", file.display())))?;
    let loaded = history::read_with(input, &options).map_err(|e| usage(place(&file, &e)))?;
    let mut notices = loaded.notices;
    if loaded.torn_bytes > 0 {
        notices.push(format!(
            "the recorder was stopped while writing: {} bytes of an incomplete last line are left out",
            loaded.torn_bytes
        ));
    }
    if let (Some(plan), Some(judgement)) = (&run.plan, &mut run.judgement) {
        danso_migrate::complete(&loaded.history, plan, judgement);
    }
    // There is no disorder: only the recorder writes and timestamps events.
    Ok(Loaded { history: loaded.history, notices, ..run })
}

fn run_dir(path: &Path) -> RunDir {
    RunDir::open(path.canonicalize().unwrap_or_else(|_| path.to_owned()))
}

/// Loads everything in a run folder except its history.
fn without_history(path: &Path) -> anyhow::Result<Loaded> {
    if !path.join("plan.json").exists() {
        return Err(usage(no_run(path)));
    }
    let run_dir = run_dir(path);
    let plan = read_plan(&run_dir)?;
    let judgement = match std::fs::read(run_dir.results()) {
        Ok(bytes) => Some(
            danso_migrate::results(&bytes)
                .map_err(|error| usage(error.in_file(&run_dir.results().display())))?,
        ),
        Err(_) => None,
    };
    let empty = from_history(path.display().to_string(), History::default());
    Ok(Loaded { plan: Some(plan), judgement, run_dir: Some(run_dir), ..empty })
}

fn read_plan(run_dir: &RunDir) -> anyhow::Result<Plan> {
    let plan = std::fs::read(run_dir.plan())
        .map_err(|e| usage(format!("{}: {e}; is this a run folder?", run_dir.plan().display())))?;
    danso_migrate::plan(&plan).map_err(|e| usage(place(&run_dir.plan(), &e)))
}

/// Why this is not a run folder, and what to do with it instead.
fn no_run(path: &Path) -> String {
    let name = path.display();
    if let Err(error) = path.metadata() {
        return format!("{name}: {error}");
    }
    if path.is_file() {
        return format!(
            "{name}: not a run folder; for a history write `danso check {name} --report FILE.html`"
        );
    }
    let fix = match jepsen_store::history(path) {
        Some(file) => format!("did you mean `danso check {} --report FILE.html`?", file.display()),
        None => "name a history, or add --merge to read all in this folder as one".to_owned(),
    };
    format!("{name}: not a run folder: it has no plan.json; {fix}")
}

fn place(path: &Path, error: &ReadError) -> String {
    format!("{}:{}:{}: {}", path.display(), error.line, error.column, error.message)
}

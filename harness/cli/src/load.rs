//! Loads histories and run folders.

mod logs;
mod merge;
mod stamp;

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::Context;
use danso_engine::site::Site;
use danso_vocab::codec::history::{self, Disorder, Format, Options, ReadOptions, Tail};
use danso_vocab::codec::{self, ReadError};
use danso_vocab::{History, Plan, Results};

use crate::args::ReadArgs;
use crate::exit::usage;

pub(crate) use logs::{TIME_ZERO, logs, read_log};

/// A history and, if it came from a run, the data that belongs to it.
pub(crate) struct Loaded {
    /// Its name in messages.
    pub(crate) name: String,
    pub(crate) history: History,
    /// The format it was written in.
    pub(crate) format: Format,
    pub(crate) plan: Option<Plan>,
    pub(crate) results: Option<Results>,
    pub(crate) site: Option<Site>,
    /// Notices from reading it.
    pub(crate) notices: Vec<String>,
    /// Where the order of lines, which the history uses, contradicts that of timestamps.
    pub(crate) disorder: Option<Disorder>,
}

/// Loads a run folder, a history file, or `-`; `options` apply to files.
///
/// # Errors
/// If it cannot be read or is not a history: file, line, column and the fix.
pub(crate) fn load(path: &Path, options: &ReadOptions) -> anyhow::Result<Loaded> {
    if path.is_dir() { load_run(path) } else { load_file(path, options) }
}

/// Loads the same as [`load`], with the options from the arguments.
///
/// # Errors
/// As [`load`].
pub(crate) fn load_as(path: &Path, args: &ReadArgs) -> anyhow::Result<Loaded> {
    let options = args.options();
    let mut loaded = if args.merge {
        let paths = [&[path.to_owned()], args.more.as_slice()].concat();
        of_file(merge::name(&paths), merge::read(&paths, &options)?)
    } else if args.more.is_empty() {
        load(path, &options)?
    } else {
        let files = args.more.len() + 1;
        return Err(usage(format!(
            "expected one history, got {files} files: add --merge to read them as one"
        )));
    };
    if args.strict_fail {
        let refused = loaded.history.failed_as_observed("cas", "mismatch", is_mismatch);
        let notice = format!("{refused} refused cas count as having seen another value");
        loaded.notices.push(notice);
    }
    Ok(loaded)
}

/// Whether a compare-and-set that failed for this reason has observed another value. Without a
/// reason, as Jepsen records it, it has.
fn is_mismatch(reason: &str) -> bool {
    let words = ["mismatch", "precondition", "did-not-succeed", "compare", "not-equal"];
    reason.is_empty() || words.iter().any(|word| reason.contains(word))
}

fn load_file(path: &Path, options: &ReadOptions) -> anyhow::Result<Loaded> {
    let name = path.display().to_string();
    let input: Box<dyn Read> = if name == "-" {
        Box::new(std::io::stdin().lock())
    } else {
        Box::new(File::open(path).map_err(|e| usage(format!("{name}: {e}")))?)
    };
    let loaded = history::read_with(input, options).map_err(|e| usage(place(path, &e)))?;
    Ok(of_file(name, loaded))
}

/// A history that does not come from a run.
fn of_file(name: String, loaded: history::Loaded) -> Loaded {
    let history::Loaded { history, format, notices, disorder, .. } = loaded;
    Loaded { name, history, format, plan: None, results: None, site: None, notices, disorder }
}

/// Loads a run folder.
///
/// # Errors
/// If it has no readable history or plan.
pub(crate) fn load_run(path: &Path) -> anyhow::Result<Loaded> {
    if !path.join("plan.json").exists() {
        return Err(usage(no_run(path)));
    }
    let site = Site::open(path.canonicalize().unwrap_or_else(|_| path.to_owned()));
    let read = |file: PathBuf| {
        std::fs::read(&file)
            .map_err(|e| usage(format!("{}: {e}; is this a run folder?", file.display())))
    };
    let plan =
        codec::plan::read(&read(site.plan())?).map_err(|e| usage(place(&site.plan(), &e)))?;
    // A killed recorder leaves at most one truncated line, in danso's own format.
    let options = Options {
        format: Some(Format::Jsonl),
        tail: Tail::Torn,
        independent: Some(false),
        lenient: false,
    };
    let recorded = File::open(site.history())
        .map_err(|e| usage(format!("{}: {e}", site.history().display())))?;
    let loaded =
        history::read(recorded, &options).map_err(|e| usage(place(&site.history(), &e)))?;
    let mut notices = loaded.notices;
    if loaded.torn_bytes > 0 {
        notices.push(format!(
            "the recorder was stopped while writing: {} bytes of an incomplete last line are left out",
            loaded.torn_bytes
        ));
    }
    let results = match std::fs::read(site.results()) {
        Ok(bytes) => {
            Some(codec::results::read(&bytes).map_err(|e| usage(place(&site.results(), &e)))?)
        }
        Err(_) => None,
    };
    Ok(Loaded {
        name: path.display().to_string(),
        history: loaded.history,
        format: loaded.format,
        plan: Some(plan),
        results,
        site: Some(site),
        notices,
        // Only the recorder writes and timestamps events.
        disorder: None,
    })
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
    const HISTORIES: [&str; 4] = ["history.edn", "history.jsonl", "history.json", "history.txt"];
    let found = HISTORIES.iter().map(|name| path.join(name)).find(|file| file.is_file());
    let fix = match found {
        Some(file) => format!("did you mean {}?", file.display()),
        None => "name a history, or add --merge to read all in this folder as one".to_owned(),
    };
    format!("{name}: not a run folder: it has no plan.json; {fix}")
}

/// Writes a file so that it exists completely or not at all.
///
/// # Errors
/// If it cannot be written; the incomplete file is removed.
pub(crate) fn write_whole(path: &Path, bytes: &[u8]) -> anyhow::Result<()> {
    let fresh = path.with_extension("new");
    let written = std::fs::write(&fresh, bytes).and_then(|()| std::fs::rename(&fresh, path));
    if written.is_err() {
        // Half a file is worse than none; a failure to remove it is reported below.
        let _ = std::fs::remove_file(&fresh);
    }
    written.with_context(|| format!("{} cannot be written", path.display()))
}

fn place(path: &Path, error: &ReadError) -> String {
    format!("{}:{}:{}: {}", path.display(), error.line, error.column, error.message)
}

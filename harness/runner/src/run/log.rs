//! `danso.log`: the log of danso's actions. A process has a single log; runs that execute in it at
//! the same time each keep a copy of all its lines.

use std::fs::File;
use std::io::{self, Write};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use anyhow::Context;
use danso_engine::record::run_dir::RunDir;
use danso_sandbox::redact;
use tracing_subscriber::filter::{LevelFilter, Targets};
use tracing_subscriber::fmt;
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

use crate::common::observer::Observer;

/// The logs being written, by number.
static OPEN: Mutex<Vec<(u64, File)>> = Mutex::new(Vec::new());

fn open() -> MutexGuard<'static, Vec<(u64, File)>> {
    OPEN.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A log being written, until dropped.
pub(crate) struct Log(u64);

impl Drop for Log {
    fn drop(&mut self) {
        open().retain(|(number, _)| *number != self.0);
    }
}

/// Starts a run's log.
///
/// # Errors
/// If it cannot be created.
pub(crate) fn start(run_dir: &RunDir, observer: &dyn Observer) -> anyhow::Result<Log> {
    static SUBSCRIBED: OnceLock<bool> = OnceLock::new();
    let mut file = File::create(run_dir.log())
        .with_context(|| format!("{} cannot be made", run_dir.log().display()))?;
    let mut ignored = None;
    let ours = SUBSCRIBED.get_or_init(|| {
        let filter = filter().unwrap_or_else(|note| {
            observer.notice(&note);
            ignored = Some(note);
            default_filter()
        });
        let lines = fmt::layer().with_ansi(false).with_writer(|| Copies);
        tracing_subscriber::registry().with(lines).with(filter).try_init().is_ok()
    });
    if let Some(note) = ignored {
        writeln!(file, "{note}")?;
    }
    if !ours {
        writeln!(file, "the program that runs danso collects its log itself: it has these lines")?;
    }
    let mut logs = open();
    let number = logs.last().map_or(0, |(number, _)| number + 1);
    logs.push((number, file));
    Ok(Log(number))
}

/// What is logged: `DANSO_LOG`, as in `debug` or `danso_sandbox=trace,info`.
///
/// # Errors
/// A note for the user if the variable cannot be parsed.
fn filter() -> Result<Targets, String> {
    let Ok(wanted) = std::env::var("DANSO_LOG") else { return Ok(default_filter()) };
    wanted.parse().map_err(|error| {
        format!("note: DANSO_LOG={wanted}: {error}; write a level, as in DANSO_LOG=debug")
    })
}

fn default_filter() -> Targets {
    Targets::new().with_default(LevelFilter::INFO)
}

/// Writes to all open logs, without secrets.
struct Copies;

impl Write for Copies {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(line);
        let text = redact::text(&text);
        let write = |(_, file): &mut (u64, File)| file.write_all(text.as_bytes()).err();
        let failed = open().iter_mut().filter_map(write).last();
        failed.map_or(Ok(line.len()), Err)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

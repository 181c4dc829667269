//! Output for people: progress while an operation takes time, the summary at its end. Colour and
//! moving lines only on a terminal.

use std::io::IsTerminal;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use danso_engine::progress::Monitor;
use danso_engine::task;
use danso_vocab::codec::json;
use danso_vocab::{Plan, Progress, Results, Value};

use crate::load::Loaded;
use crate::status_line::StatusLine;
use crate::terminal::{self, say};
use crate::{judge, record};

/// How often a terminal is refreshed.
const TICK: Duration = Duration::from_millis(250);
/// How often a line is printed if the output is not a terminal.
const LINE: Duration = Duration::from_secs(5);

/// Prints an error and what to do next.
pub(crate) fn error(error: &anyhow::Error) {
    let red = std::io::stderr().is_terminal();
    let (on, off) = if red { ("\u{1b}[1;31m", "\u{1b}[0m") } else { ("", "") };
    eprintln!("{on}error:{off} {}", terminal::message(&format!("{error:#}")));
}

/// How long checking may take before its progress is shown.
const SOON: Duration = Duration::from_secs(2);

/// Shows progress until dropped.
pub(crate) struct Live {
    stop: Option<mpsc::Sender<()>>,
    thread: Option<std::thread::JoinHandle<()>>,
}

impl Live {
    /// Shows the progress of a run.
    pub(crate) fn new(monitor: Arc<Monitor>) -> Live {
        let mut last = (Duration::ZERO, 0);
        Live::showing(move |elapsed| Some(running(&monitor, elapsed, &mut last)))
    }

    /// Shows the progress of checking, if it takes long enough.
    pub(crate) fn checking(progress: Progress) -> Live {
        Live::showing(move |elapsed| (elapsed >= SOON).then(|| checked(&progress, elapsed)))
    }

    /// Shows the number of finished runs, out of the maximum.
    pub(crate) fn runs(done: Arc<AtomicU32>, of: u32) -> Live {
        Live::showing(move |elapsed| {
            let (seconds, done) = (elapsed.as_secs_f64(), done.load(Ordering::Relaxed));
            let line = || format!("{seconds:>5.1} s  {done} of at most {of} runs done");
            (elapsed >= SOON).then(line)
        })
    }

    fn showing(line: impl FnMut(Duration) -> Option<String> + Send + 'static) -> Live {
        let (stop, stopped) = mpsc::channel();
        let show = move || show(line, &stopped);
        let thread = task::spawn_thread("display", show).ok();
        Live { stop: Some(stop), thread }
    }
}

impl Drop for Live {
    fn drop(&mut self) {
        self.stop = None;
        if let Some(thread) = self.thread.take() {
            // A failure of the display is not reported.
            let _ = thread.join();
        }
    }
}

fn show(mut line: impl FnMut(Duration) -> Option<String>, stopped: &mpsc::Receiver<()>) {
    let start = Instant::now();
    let mut status = StatusLine::new(LINE);
    while stopped.recv_timeout(TICK) == Err(mpsc::RecvTimeoutError::Timeout) {
        if !status.is_due() {
            continue;
        }
        if let Some(line) = line(start.elapsed()) {
            status.show(|| line);
        }
    }
}

/// The progress of a run. `last` is the time of the previous call, and the number of operations
/// then.
fn running(monitor: &Monitor, elapsed: Duration, last: &mut (Duration, u64)) -> String {
    let counts = monitor.counts();
    let rate = (counts.total() - last.1) as f64 / (elapsed - last.0).as_secs_f64();
    *last = (elapsed, counts.total());
    let active = monitor.active();
    let faults =
        if active.is_empty() { String::new() } else { format!("  ! {}", active.join(", ")) };
    format!(
        "{:>5.1} s  {:<8}  {rate:>6.0} ops/s  {} ok  {} fail  {} info{faults}",
        elapsed.as_secs_f64(),
        monitor.phase(),
        counts.ok,
        counts.fail,
        counts.info,
    )
}

/// The progress of checking.
fn checked(progress: &Progress, elapsed: Duration) -> String {
    let [objects, decided, visited] = progress.read();
    let of =
        if objects > 1 { format!("{decided} of {objects} keys decided, ") } else { String::new() };
    format!("{:>5.1} s  checking  {of}{visited} configurations visited", elapsed.as_secs_f64())
}

/// The plan as one line.
pub(crate) fn headline(plan: &Plan) -> String {
    let bug = match plan.target.options.get("bug").and_then(|b| b.str()) {
        Some(bug) => format!(" --bug {bug}"),
        None => String::new(),
    };
    let rate = plan.load.rate.map_or("full speed".to_owned(), |r| format!("{r} ops/s"));
    format!(
        "seed {}: {} of {}{bug}, {} doing {} at {rate} for {:?}, {}",
        plan.seed,
        count(plan.target.nodes().into(), "node"),
        plan.system(),
        count(plan.load.workers() as usize, "client"),
        plan.workload.name,
        plan.load.time,
        count(plan.schedule.injections.len(), "fault"),
    )
}

/// A number of things: `1 node`, `3 nodes`.
pub(crate) fn count(number: usize, thing: &str) -> String {
    if number == 1 { format!("1 {thing}") } else { format!("{number} {thing}s") }
}

/// Prints the most important results.
pub(crate) fn print_summary(loaded: &Loaded, results: &Results) {
    let record = record::record(loaded, results, &[]);
    println!("{}", terminal::lines(&danso_reports::text(&record)));
    let expected = loaded.plan.as_ref().and_then(|plan| judge::expectation::outcome(plan, results));
    if let Some(words) = expected {
        say!("expected    {words}");
    }
    if let Some(advice) = judge::advice(results) {
        println!("{advice}");
    }
}

/// Measures how long `work` takes.
pub(crate) fn timed<T>(work: impl FnOnce() -> T) -> (T, Duration) {
    let since = Instant::now();
    (work(), since.elapsed())
}

/// A value in the notation of a test file, in one line.
pub(crate) fn as_toml(value: &Value) -> String {
    let bare = |c: char| c.is_ascii_alphanumeric() || "_-".contains(c);
    match value {
        Value::Map(map) => {
            let entries = map.iter().map(|(name, value)| {
                let bare = !name.is_empty() && name.chars().all(bare);
                let name = if bare { name.clone() } else { as_toml(&name.as_str().into()) };
                format!("{name} = {}", as_toml(value))
            });
            format!("{{ {} }}", entries.collect::<Vec<_>>().join(", "))
        }
        Value::List(list) => {
            format!("[{}]", list.iter().map(as_toml).collect::<Vec<_>>().join(", "))
        }
        other => json::to_string(other),
    }
}

/// Quotes arguments so that a shell reads them back the same.
pub(crate) fn shell<'a>(words: impl IntoIterator<Item = &'a str>) -> String {
    let quote = |word: &str| {
        let plain = |c: char| c.is_ascii_alphanumeric() || "-_./=,:@%+".contains(c);
        if !word.is_empty() && word.chars().all(plain) {
            word.to_owned()
        } else {
            format!("'{}'", word.replace('\'', r"'\''"))
        }
    };
    words.into_iter().map(quote).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_can_be_pasted() {
        assert_eq!(shell(["danso", "run", "a b", "it's", ""]), r"danso run 'a b' 'it'\''s' ''");
        assert_eq!(shell(["--set", "params.keys=4"]), "--set params.keys=4");
    }
}

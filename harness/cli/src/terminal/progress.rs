//! [`ProgressDisplay`]: the progress of work that takes time, on stderr.

use std::sync::atomic::Ordering;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use danso_engine::record::progress::Monitor;
use danso_runner::common::observer::Activity;
use danso_sandbox::task;
use danso_vocab::Progress;

use crate::terminal::status_line::{StatusLine, time_left};

/// How often a terminal is refreshed.
const REFRESH_INTERVAL: Duration = Duration::from_millis(250);
/// How often a line is printed if the output is not a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(5);

/// How long checking may take before its progress is shown.
const SHOW_AFTER: Duration = Duration::from_secs(2);

/// Shows progress until dropped.
pub(super) struct ProgressDisplay {
    stop: Option<mpsc::Sender<()>>,
    thread: Option<std::thread::JoinHandle<()>>,
}

impl ProgressDisplay {
    /// Shows the progress of a run at once, and that of other work if it takes long enough.
    pub(super) fn new(activity: Activity) -> ProgressDisplay {
        match activity {
            Activity::Running(monitor, load) => {
                ProgressDisplay::showing(move |elapsed| Some(running(&monitor, elapsed, load)))
            }
            Activity::Checking(progress) => ProgressDisplay::showing(move |elapsed| {
                (elapsed >= SHOW_AFTER).then(|| checked(&progress, elapsed))
            }),
            Activity::Repeating { done, total } => ProgressDisplay::showing(move |elapsed| {
                let (seconds, done) = (elapsed.as_secs_f64(), done.load(Ordering::Relaxed));
                let line = || format!("{seconds:>5.1} s  {done} of at most {total} runs done");
                (elapsed >= SHOW_AFTER).then(line)
            }),
        }
    }

    fn showing(line: impl FnMut(Duration) -> Option<String> + Send + 'static) -> ProgressDisplay {
        let (stop, stopped) = mpsc::channel();
        let show = move || show(line, &stopped);
        let thread = task::spawn_thread("display", show).ok();
        ProgressDisplay { stop: Some(stop), thread }
    }
}

impl Drop for ProgressDisplay {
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
    let mut status = StatusLine::new(LINE_INTERVAL);
    while stopped.recv_timeout(REFRESH_INTERVAL) == Err(mpsc::RecvTimeoutError::Timeout) {
        if !status.is_due() {
            continue;
        }
        if let Some(line) = line(start.elapsed()) {
            status.show(|| line);
        }
    }
}

/// The progress of a run whose load has this length.
fn running(monitor: &Monitor, elapsed: Duration, load: Duration) -> String {
    let (counts, phase) = (monitor.counts(), monitor.phase());
    let left = load.checked_sub(monitor.time_in_phase()).filter(|_| phase == "load");
    let left = left.map(|left| format!(", {}", time_left(left))).unwrap_or_default();
    let active = monitor.active();
    let faults =
        if active.is_empty() { String::new() } else { format!("  ! {}", active.join(", ")) };
    let detail = monitor.crash().or_else(|| monitor.detail());
    let detail = detail.map(|detail| format!("  {detail}")).unwrap_or_default();
    format!(
        "{:>5.1} s  {phase}{left}  {} ok  {} failed  {} unknown{faults}{detail}",
        elapsed.as_secs_f64(),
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

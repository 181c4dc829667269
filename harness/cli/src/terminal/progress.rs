//! [`ProgressDisplay`]: the progress of work that takes time, on stderr.

use std::io::{PipeReader, PipeWriter};
use std::os::fd::AsFd;
use std::sync::atomic::Ordering;
use std::time::Duration;

use danso_engine::record::progress::Monitor;
use danso_record::notes::roughly;
use danso_runner::common::observer::Activity;
use danso_sandbox::clock::skipping::{skipped, spawn_unfiltered, true_now};
use danso_vocab::Progress;
use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, poll};

use crate::terminal::status_line::{StatusLine, time_left};

/// How often a terminal is refreshed.
const REFRESH_MILLIS: u8 = 250;
/// How often a line is printed if the output is not a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(5);

/// How long checking may take before its progress is shown.
const SHOW_AFTER: Duration = Duration::from_secs(2);

/// Shows progress until dropped.
pub(super) struct ProgressDisplay {
    stop: Option<PipeWriter>,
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
        // Unlike a channel, a pipe has a timeout in true time if the run skips time.
        let Ok((stopped, stop)) = std::io::pipe() else {
            return ProgressDisplay { stop: None, thread: None };
        };
        let show = move || show(line, &stopped);
        let thread = spawn_unfiltered("display", show).ok();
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

fn show(mut line: impl FnMut(Duration) -> Option<String>, stopped: &PipeReader) {
    let start = true_now();
    let mut status = StatusLine::new(LINE_INTERVAL);
    let mut stopped = [PollFd::new(stopped.as_fd(), PollFlags::POLLIN)];
    while matches!(poll(&mut stopped, REFRESH_MILLIS), Ok(0) | Err(Errno::EINTR)) {
        if !status.is_due() {
            continue;
        }
        if let Some(line) = line(true_now() - start) {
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
    let skipped = match skipped() {
        Duration::ZERO => String::new(),
        time => format!("  {} skipped", roughly(time)),
    };
    format!(
        "{:>5.1} s  {phase}{left}{skipped}  {} ok  {} failed  {} unknown{faults}{detail}",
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

//! [`StatusLine`]: the last line of a terminal, which shows the progress of a long command.

use std::io::IsTerminal;
use std::time::{Duration, Instant};

use danso_sandbox::clock::skipping::true_now;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

use crate::terminal::{escape, say_on_stderr};

/// In a pipe, the time between two lines doubles up to this.
const MAX_PAUSE: Duration = Duration::from_secs(60);

/// `1:15 left`
pub(super) fn time_left(left: Duration) -> String {
    let seconds = left.as_millis().div_ceil(1000);
    format!("{}:{:02} left", seconds / 60, seconds % 60)
}

/// A line that is updated in place. Where stderr is not a terminal, it becomes a new line now and
/// then.
pub(crate) struct StatusLine {
    bar: ProgressBar,
    moving: bool,
    /// The time between two lines if stderr is not a terminal.
    pause: Duration,
    printed: Instant,
}

impl StatusLine {
    pub(crate) fn new(pause: Duration) -> StatusLine {
        let moving = std::io::stderr().is_terminal();
        let target =
            if moving { ProgressDrawTarget::stderr() } else { ProgressDrawTarget::hidden() };
        let bar = ProgressBar::with_draw_target(None, target);
        if let Ok(style) = ProgressStyle::with_template("{spinner} {wide_msg}") {
            bar.set_style(style);
        }
        StatusLine { bar, moving, pause, printed: true_now() }
    }

    /// Whether [`StatusLine::show`] would show a text now.
    pub(crate) fn is_due(&self) -> bool {
        self.moving || true_now() - self.printed >= self.pause
    }

    /// Shows the progress if it is due.
    pub(crate) fn show(&mut self, text: impl FnOnce() -> String) {
        if !self.is_due() {
            return;
        }
        if self.moving {
            self.bar.set_message(escape::line(text()));
            self.bar.tick();
        } else {
            say_on_stderr!("{}", text());
            self.printed = true_now();
            self.pause = (self.pause * 2).min(MAX_PAUSE).max(self.pause);
        }
    }

    /// Prints a line above the progress.
    pub(crate) fn print(&self, line: &str) {
        self.bar.suspend(|| super::print(line));
    }

    /// Postpones the next line: the output just said something.
    pub(crate) fn postpone(&mut self) {
        self.printed = true_now();
    }
}

impl Drop for StatusLine {
    fn drop(&mut self) {
        self.bar.finish_and_clear();
    }
}

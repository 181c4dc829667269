//! Output for people. Colours appear only on a terminal, and not if `NO_COLOR` is set.

pub(crate) mod escape;
pub(crate) mod github;
pub(crate) mod hunt;
pub(crate) mod json;
pub(crate) mod markdown;
pub(crate) mod points;
mod progress;
mod status_line;
pub(crate) mod suite;
pub(crate) mod summary;
pub(crate) mod table;

use std::any::Any;
use std::io::IsTerminal;
use std::sync::atomic::{AtomicBool, Ordering};

use console::{Style, style};

/// Whether stdout is reserved for a JSON document.
static STDOUT_IS_RESERVED: AtomicBool = AtomicBool::new(false);

/// Whether `--verbose` was given.
static IS_VERBOSE: AtomicBool = AtomicBool::new(false);

/// Prints details from now on, if the flag or `DANSO_VERBOSE` asks for them.
pub(crate) fn init_verbosity(flag: bool) {
    let variable = std::env::var_os("DANSO_VERBOSE").is_some_and(|it| !it.is_empty() && it != "0");
    IS_VERBOSE.store(flag || variable, Ordering::Relaxed);
}

pub(crate) fn is_verbose() -> bool {
    IS_VERBOSE.load(Ordering::Relaxed)
}

/// Whether [`print`] writes to a terminal.
fn prints_to_terminal() -> bool {
    match STDOUT_IS_RESERVED.load(Ordering::Relaxed) {
        true => std::io::stderr().is_terminal(),
        false => std::io::stdout().is_terminal(),
    }
}

/// Lets `NO_COLOR` override `CLICOLOR_FORCE`, as it does in clap's help.
pub(crate) fn init_colours() {
    if std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty()) {
        console::set_colors_enabled(false);
        console::set_colors_enabled_stderr(false);
    }
}

/// Sends all further output for people to stderr.
pub(crate) fn reserve_stdout() {
    STDOUT_IS_RESERVED.store(true, Ordering::Relaxed);
}

/// Prints escaped text and a newline: to stdout, unless that is reserved.
pub(crate) fn print(text: &str) {
    if STDOUT_IS_RESERVED.load(Ordering::Relaxed) {
        eprintln!("{text}")
    } else {
        println!("{text}")
    }
}

/// An empty style for text that goes to [`print`].
fn plain_style() -> Style {
    if STDOUT_IS_RESERVED.load(Ordering::Relaxed) {
        Style::new().for_stderr()
    } else {
        Style::new()
    }
}

use danso_runner::common::error::ERROR_LABEL;
use danso_runner::common::observer::{Activity, Observer};

/// Like `println!` through [`print`], for one line that may contain foreign text.
macro_rules! say {
    ($($argument:tt)*) => {
        $crate::terminal::print(&$crate::terminal::escape::line(format_args!($($argument)*)))
    };
}

/// Like `eprintln!`, for one line that may contain foreign text.
macro_rules! say_on_stderr {
    ($($argument:tt)*) => {
        eprintln!("{}", $crate::terminal::escape::line(format_args!($($argument)*)))
    };
}

pub(crate) use {say, say_on_stderr};

/// Prints an error and what to do next.
pub(crate) fn error(error: &anyhow::Error) {
    let label = style(ERROR_LABEL).for_stderr().red().bold();
    eprintln!("{label} {}", escape::message(&format!("{error:#}")));
}

/// The observer that prints.
pub(crate) struct Terminal;

impl Observer for Terminal {
    fn message(&self, line: &str) {
        say!("{line}");
    }

    fn detail(&self, line: &str) {
        if is_verbose() {
            say!("{line}");
        }
    }

    fn notice(&self, line: &str) {
        say_on_stderr!("{line}");
    }

    fn begin(&self, activity: Activity) -> Box<dyn Any> {
        Box::new(progress::ProgressDisplay::new(activity))
    }
}

//! Output for people. Colours appear only on a terminal, and not if `NO_COLOR` is set.

pub(crate) mod escape;
pub(crate) mod github;
pub(crate) mod hunt;
pub(crate) mod markdown;
mod progress;
mod status_line;
pub(crate) mod suite;
pub(crate) mod summary;

use std::any::Any;

use console::style;

use crate::common::observer::{Activity, Observer};

/// Like `println!`, for one line that may contain foreign text.
macro_rules! say {
    ($($argument:tt)*) => {
        println!("{}", $crate::terminal::escape::line(format_args!($($argument)*)))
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
    let label = style("error:").for_stderr().red().bold();
    eprintln!("{label} {}", escape::message(&format!("{error:#}")));
}

/// The observer that prints.
pub(crate) struct Terminal;

impl Observer for Terminal {
    fn message(&self, line: &str) {
        say!("{line}");
    }

    fn notice(&self, line: &str) {
        say_on_stderr!("{line}");
    }

    fn begin(&self, activity: Activity) -> Box<dyn Any> {
        Box::new(progress::Live::new(activity))
    }
}

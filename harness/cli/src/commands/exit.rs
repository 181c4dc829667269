//! Exit codes: 0 valid, 1 invalid, 2 unknown, 254 bad usage or input, 255 internal.

use std::process::ExitCode;

use danso_runner::common::error::{ERROR_LABEL, is_usage};
use danso_vocab::Verdict;

/// The exit of danso. Ordered: for several histories the worst counts, and an unknown never hides
/// an anomaly.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Exit {
    /// Every requested guarantee holds.
    Valid,
    /// Something could not be decided.
    Unknown,
    /// An anomaly was found.
    Invalid,
    /// Bad usage or bad input.
    Usage,
    /// The environment or danso itself failed.
    Internal,
}

impl Exit {
    /// The exit of a verdict.
    pub(crate) fn from_verdict(verdict: Verdict) -> Exit {
        match verdict {
            Verdict::Valid => Exit::Valid,
            Verdict::Unknown => Exit::Unknown,
            Verdict::Invalid => Exit::Invalid,
        }
    }

    /// The exit for an error.
    pub(crate) fn from_error(error: &anyhow::Error) -> Exit {
        if is_usage(error) { Exit::Usage } else { Exit::Internal }
    }

    /// The exit code for the shell.
    pub(crate) fn code(self) -> ExitCode {
        ExitCode::from(match self {
            Exit::Valid => 0,
            Exit::Invalid => 1,
            Exit::Unknown => 2,
            Exit::Usage => 254,
            Exit::Internal => 255,
        })
    }
}

/// clap exits with 2 on bad usage, which would mean `unknown`.
pub(crate) fn from_clap(error: &clap::Error) -> ExitCode {
    // A closed stderr cannot be handled.
    let _ = error.print();
    if error.use_stderr() { Exit::Usage.code() } else { ExitCode::SUCCESS }
}

/// The exit status that a shell reports for a process killed by SIGPIPE: 128 and its number.
const KILLED_BY_SIGPIPE: i32 = 141;

/// Ends the process once output fails. Printing panics then, which looks like a defect but is not
/// one: either the reader of the output has exited, as in `danso check … | head`, and no message is
/// needed; or the disk is full.
pub(crate) fn on_failed_output() {
    let default_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        let message = panic.payload().downcast_ref::<String>();
        let failed = message.filter(|message| message.starts_with("failed printing to std"));
        if failed.is_some_and(|message| message.contains("Broken pipe")) {
            std::process::exit(KILLED_BY_SIGPIPE);
        }
        if let Some(message) = failed {
            use std::io::Write as _;
            // If stderr is on the same full disk, nothing can be reported.
            let _ = writeln!(
                std::io::stderr(),
                "{ERROR_LABEL} {message}; free some space and try again"
            );
            std::process::exit(255);
        }
        default_hook(panic);
    }));
}

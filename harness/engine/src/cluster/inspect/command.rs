//! Runs the shell command of a check, until it ends or the run is interrupted.

use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use danso_sandbox::shell::{Command, Failure, Output};
use danso_vocab::time::human;

use crate::record::progress::Interrupt;

/// The number of bytes that are kept of the beginning of standard output.
const MAX_OUTPUT_BYTES: usize = 1 << 20;
/// A shell reports a signal as this plus its number.
pub(super) const SIGNALED: i32 = 128;

/// Where commands run.
pub(crate) struct Shell<'a> {
    /// Variables that are added to the environment.
    pub(crate) env: &'a [(&'static str, PathBuf)],
    pub(crate) interrupt: &'a Interrupt,
}

/// How a command ended.
#[derive(Clone, Debug)]
pub(super) struct Finished {
    /// Its exit status, or why it has none.
    pub(super) status: Result<i32, String>,
    pub(super) stdout: String,
    /// Whether it printed more than `stdout` has.
    pub(super) is_cut: bool,
    pub(super) stderr: String,
}

impl Finished {
    /// A command that has no result, for this reason.
    pub(super) fn failed(why: String) -> Finished {
        Finished { status: Err(why), stdout: String::new(), is_cut: false, stderr: String::new() }
    }
}

/// Why a check ended at its timeout.
pub(super) fn timed_out(limit: Duration) -> String {
    format!("it did not end within {}: raise its `timeout`", human(limit))
}

/// Why a check ended early.
pub(super) const INTERRUPTED: &str = "the run was interrupted";

impl Shell<'_> {
    /// Runs a command in `dir`, for at most `limit`.
    pub(super) async fn run(&self, line: &str, dir: &Path, limit: Duration) -> Finished {
        let command = Command::line(line).dir(dir).timeout(limit).max_output(MAX_OUTPUT_BYTES);
        let command =
            self.env.iter().fold(command, |command, (name, path)| command.env(name, path));
        let Output { status, stdout, is_cut, stderr } = tokio::select! {
            output = command.output_grace(Duration::ZERO).output() => output,
            () = self.interrupt.wait() => return Finished::failed(INTERRUPTED.to_owned()),
        };
        let status = match status {
            Ok(status) => Ok(status.code().unwrap_or(SIGNALED + status.signal().unwrap_or(0))),
            Err(Failure::TimedOut(_)) => Err(timed_out(limit)),
            Err(failure) => Err(format!("it {failure}")),
        };
        Finished { status, stdout: String::from_utf8_lossy(&stdout).into_owned(), is_cut, stderr }
    }
}

//! Runs the shell command of a check. Unlike [`crate::shell::run`] it keeps both outputs and the
//! exit status apart.
//!
//! The parent of the shell is `danso internal check`, a subreaper. It kills all its descendants
//! when the shell ends, or when its standard input closes: at the timeout, or because the
//! controller was killed.

use std::io::{self, Read};
use std::os::unix::process::{CommandExt, ExitStatusExt};
use std::path::Path;
use std::process::{ExitCode, Stdio};
use std::time::Duration;

use danso_vocab::time::human;
use nix::sys::prctl::set_child_subreaper;
use nix::sys::signal::Signal;
use nix::unistd::getpid;
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::process::Command;

use crate::internal::tools::{Args, WORD, print_error};
use crate::process::tree;
use crate::progress::Interrupt;
use crate::tmp::View;

/// The number of bytes that are kept of the beginning of standard output, and of the end of
/// standard error.
pub(super) const MAX_OUTPUT_BYTES: usize = 1 << 20;
/// How long the processes of a command may take to end after they were killed.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);
/// The exit status of the helper if it fails itself, as that of `env` and `timeout`.
const HELPER_FAILED: u8 = 125;
/// A shell reports a signal as this plus its number.
pub(super) const SIGNALED: i32 = 128;

/// Where commands run.
pub(crate) struct Shell<'a> {
    /// The danso binary.
    pub(crate) exe: &'a Path,
    /// Variables that are added to the environment.
    pub(crate) env: &'a [(&'static str, std::path::PathBuf)],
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

/// Like [`crate::shell::run`], but no process that the command starts outlives it or the controller.
/// `exe` is the danso binary.
///
/// # Errors
/// If it fails, or takes longer than `limit`.
pub async fn run_command(
    exe: &Path,
    command: &str,
    dir: &Path,
    limit: Duration,
) -> Result<String, String> {
    let shell = Shell { exe, env: &[], interrupt: &Interrupt::default() };
    let Finished { status, stdout, stderr, .. } = shell.run(command, dir, limit).await;
    let output = stdout.trim();
    match status? {
        0 => Ok(output.to_owned()),
        code => Err(format!("exit status {code}: {} {output}", stderr.trim())),
    }
}

impl Shell<'_> {
    /// Runs a command in `dir`, for at most `limit`.
    pub(super) async fn run(&self, command: &str, dir: &Path, limit: Duration) -> Finished {
        let run = async {
            let view = View::open().await?;
            let finished = self.run_in(&view, command, dir, limit).await;
            view.close().await?;
            finished
        };
        run.await.unwrap_or_else(|error: io::Error| {
            Finished::failed(format!("it cannot be run in {}: {error}", dir.display()))
        })
    }

    async fn run_in(
        &self,
        view: &View,
        command: &str,
        dir: &Path,
        limit: Duration,
    ) -> io::Result<Finished> {
        let mut helper = Command::new(self.exe);
        helper.args([WORD, "check", command]).envs(self.env.iter().cloned()).current_dir(dir);
        helper.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        // A terminal's Ctrl-C is for the controller only.
        helper.process_group(0);
        if let Some(namespace) = &view.namespace {
            namespace.enter_before(helper.as_std_mut());
        }
        let mut child = helper.spawn()?;
        let (stdin, stdout, stderr) =
            (child.stdin.take(), child.stdout.take(), child.stderr.take());
        let status = async {
            let why = tokio::select! {
                status = child.wait() => {
                    return status.map(|s| s.code().ok_or_else(|| format!("it ended with {s}")));
                }
                () = tokio::time::sleep(limit) => timed_out(limit),
                () = self.interrupt.wait() => INTERRUPTED.to_owned(),
            };
            drop(stdin);
            child.wait().await.map(|_| Err(why))
        };
        let all = async { tokio::try_join!(status, read(stdout, true), read(stderr, false)) };
        let ended = tokio::time::timeout(limit.saturating_add(KILL_TIMEOUT), all).await;
        let ended = ended.map_err(|_| io::Error::other("its processes cannot be killed"))?;
        let (status, (stdout, is_cut), (stderr, _)) = ended?;
        Ok(Finished { status, stdout, is_cut, stderr })
    }
}

/// Reads a pipe to its end. Returns its beginning or its end, and whether there was more.
async fn read(pipe: Option<impl AsyncRead + Unpin>, beginning: bool) -> io::Result<(String, bool)> {
    let mut pipe = pipe.ok_or(io::ErrorKind::BrokenPipe)?;
    let (mut kept, mut is_cut) = (Vec::new(), false);
    let mut chunk = vec![0; 1 << 16];
    loop {
        let length = pipe.read(&mut chunk).await?;
        if length == 0 {
            return Ok((String::from_utf8_lossy(&kept).into_owned(), is_cut));
        }
        kept.extend_from_slice(&chunk[..length]);
        if kept.len() > MAX_OUTPUT_BYTES {
            is_cut = true;
            match beginning {
                true => kept.truncate(MAX_OUTPUT_BYTES),
                false => drop(kept.drain(..MAX_OUTPUT_BYTES / 2)),
            }
        }
    }
}

/// `danso internal check COMMAND`
pub(crate) fn helper(args: Args) -> ExitCode {
    let run = || -> io::Result<i32> {
        let [command] = &args[..] else { return Err(io::Error::other("expected one command")) };
        set_child_subreaper(true)?;
        let mut shell = std::process::Command::new("/bin/sh");
        // In a group of its own, so that `kill 0` does not end this process.
        let mut shell =
            shell.arg("-c").arg(command).stdin(Stdio::null()).process_group(0).spawn()?;
        crate::task::spawn_thread("controller", || {
            // No data is written: an error means the same as the end of the input.
            let _closed = io::stdin().read_to_end(&mut Vec::new());
            kill_descendants();
        })?;
        let status = shell.wait()?;
        Ok(status.code().unwrap_or_else(|| SIGNALED + status.signal().unwrap_or_default()))
    };
    let status = run();
    kill_descendants();
    ExitCode::from(match status {
        Ok(status) => u8::try_from(status).unwrap_or(HELPER_FAILED),
        Err(error) => {
            print_error(&format!("check: {error}"));
            HELPER_FAILED
        }
    })
}

/// Kills the descendants of this process until it has none.
fn kill_descendants() {
    // A process whose parent has just ended can be missed once, while it is adopted.
    let mut quiet_rounds = 0;
    while quiet_rounds < 2 {
        let mut alive = tree::below(getpid());
        alive.retain(|pid| tree::is_alive(*pid));
        let killed = alive.iter().filter(|pid| tree::signal(**pid, Signal::SIGKILL).is_ok());
        quiet_rounds = if killed.count() == 0 { quiet_rounds + 1 } else { 0 };
        std::thread::sleep(Duration::from_millis(1));
    }
}

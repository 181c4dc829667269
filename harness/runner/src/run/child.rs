//! Runs danso in processes of their own, for commands that run many clusters.
//!
//! Its nodes, namespaces and faults end with it; it receives SIGTERM when this process ends.

use std::ffi::OsStr;
use std::fs::File;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};

use anyhow::Context;
use danso_engine::record::progress::Interrupt;
use danso_record::Judgement;
use danso_vocab::{Plan, codec};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

/// How long a child may take to heal and to write its report after SIGINT.
const GRACE_PERIOD: Duration = Duration::from_secs(30);
/// The polling interval.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The variables by which a GitHub runner identifies itself and takes the summary. Runs that danso
/// starts itself do not inherit them: their output goes to files, and their parent reports for
/// them.
const GITHUB_VARIABLES: [&str; 2] = ["GITHUB_ACTIONS", "GITHUB_STEP_SUMMARY"];

/// What to run.
pub struct ChildSpec<'a> {
    /// The arguments after `danso run`, without `--out`.
    pub args: &'a [String],
    /// A folder for this child only: it contains the run folder and the child's output.
    pub out: &'a Path,
    /// The time after which it gets SIGINT.
    pub timeout: Option<Duration>,
}

/// How a child ended.
#[derive(Debug)]
pub struct ChildResult {
    /// Its exit code; `None` if it was killed.
    pub code: Option<i32>,
    /// Why it was interrupted: it exceeded its timeout, or this process was interrupted.
    pub cut: Option<&'static str>,
    /// Its run folder, if it created one.
    pub folder: Option<PathBuf>,
    /// Its results, if it has any.
    pub judgement: Option<Judgement>,
    /// Its last line of output: the reason, if it has no results.
    pub output: String,
    /// How long it took.
    pub took: Duration,
}

/// Runs a child until it ends.
///
/// # Errors
/// If it cannot be started, or its folder cannot be written.
pub fn run(spec: &ChildSpec<'_>, interrupt: &Interrupt) -> anyhow::Result<ChildResult> {
    run_with(spec, &[], interrupt)
}

/// Like [`run`], with further variables.
///
/// # Errors
/// As [`run`].
pub fn run_with(
    spec: &ChildSpec<'_>,
    variables: &[(&str, &Path)],
    interrupt: &Interrupt,
) -> anyhow::Result<ChildResult> {
    let unwritable = || format!("{}: name a folder that can be written", spec.out.display());
    std::fs::create_dir_all(spec.out).with_context(unwritable)?;
    let printed = spec.out.join("printed.txt");
    let since = Instant::now();
    let words = [OsStr::new("run")].into_iter().chain(spec.args.iter().map(OsStr::new));
    let words = words.chain([OsStr::new("--out"), spec.out.as_os_str()]);
    let (status, cut) = command_with(words, variables, &printed, spec.timeout, interrupt)?;
    Ok(ended(spec.out, &printed, status, cut, since.elapsed()))
}

/// Runs any command of danso until it ends; its output goes to the file `printed`. It gets SIGINT
/// after `timeout`, and when this process is interrupted. Returns how it ended, and the reason for
/// the signal.
///
/// # Errors
/// If it cannot be started, or `printed` cannot be written.
pub fn command<'a>(
    words: impl IntoIterator<Item = &'a OsStr>,
    printed: &Path,
    timeout: Option<Duration>,
    interrupt: &Interrupt,
) -> anyhow::Result<(ExitStatus, Option<&'static str>)> {
    command_with(words, &[], printed, timeout, interrupt)
}

fn command_with<'a>(
    words: impl IntoIterator<Item = &'a OsStr>,
    variables: &[(&str, &Path)],
    printed: &Path,
    timeout: Option<Duration>,
    interrupt: &Interrupt,
) -> anyhow::Result<(ExitStatus, Option<&'static str>)> {
    let unwritable = || format!("{}: name a folder that can be written", printed.display());
    let output = File::create(printed).with_context(unwritable)?;
    let errors = output.try_clone().with_context(unwritable)?;
    let exe = std::env::current_exe().context("where is the danso binary?")?;
    let since = Instant::now();
    let mut command = Command::new(exe);
    command.args(words).stdin(Stdio::null()).stdout(output).stderr(errors);
    command.envs(variables.iter().copied());
    for variable in GITHUB_VARIABLES {
        command.env_remove(variable);
    }
    // Its output goes to a file, which is parsed.
    command.env_remove("CLICOLOR_FORCE");
    // A Ctrl-C at the terminal goes to this process only, which forwards it once.
    command.process_group(0);
    let parent = nix::unistd::getpid();
    // SAFETY: between fork and exec only system calls are made, and nothing is allocated.
    unsafe {
        command.pre_exec(move || {
            nix::sys::prctl::set_pdeathsig(Signal::SIGTERM)?;
            match nix::unistd::getppid() == parent {
                true => Ok(()),
                false => Err(nix::errno::Errno::ESRCH.into()),
            }
        });
    }
    let mut child = command.spawn().context("danso cannot start itself")?;
    let pid = Pid::from_raw(i32::try_from(child.id())?);
    let mut cut = None;
    let mut signalled = None;
    let status = loop {
        if let Some(status) = child.try_wait()? {
            break status;
        }
        let late = timeout.is_some_and(|timeout| since.elapsed() > timeout);
        if cut.is_none() && (late || interrupt.raised().is_some()) {
            cut = Some(if late { "timeout" } else { "interrupted" });
            signalled = Some(Instant::now());
            // The child may just have ended.
            let _ = kill(pid, Signal::SIGINT);
        }
        if signalled.is_some_and(|signalled: Instant| signalled.elapsed() > GRACE_PERIOD) {
            child.kill()?;
        }
        std::thread::sleep(POLL_INTERVAL);
    };
    Ok((status, cut))
}

fn ended(
    out: &Path,
    printed: &Path,
    status: ExitStatus,
    cut: Option<&'static str>,
    took: Duration,
) -> ChildResult {
    let folder = out.join("latest").canonicalize().ok();
    let judgement = folder.as_ref().and_then(|folder| {
        let bytes = std::fs::read(folder.join("results.json")).ok()?;
        danso_migrate::results(&bytes).ok()
    });
    let output = std::fs::read(printed).unwrap_or_default();
    let output = String::from_utf8_lossy(&output).trim_end().to_owned();
    ChildResult { code: status.code(), cut, folder, judgement, output, took }
}

/// Writes a plan for `danso run` to take.
///
/// # Errors
/// If it cannot be written.
pub fn write_plan(plan: &Plan, file: &Path) -> anyhow::Result<()> {
    if let Some(folder) = file.parent() {
        std::fs::create_dir_all(folder).with_context(|| folder.display().to_string())?;
    }
    std::fs::write(file, codec::plan::write(plan)).with_context(|| file.display().to_string())
}

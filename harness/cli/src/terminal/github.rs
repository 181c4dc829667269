//! Support for GitHub Actions steps: annotations, the step's summary, and protection against
//! workflow commands in the output of a target.

use std::fs::OpenOptions;
use std::io::Write;
use std::sync::{Mutex, PoisonError};

use anyhow::Context;
use danso_reports::github;
use danso_reports::suite::Suite;

/// A summary is limited to one mebibyte; a longer one is rejected as a whole.
const MAX_SUMMARY_BYTES: usize = 900 << 10;

fn is_on_runner() -> bool {
    std::env::var_os("GITHUB_ACTIONS").is_some_and(|v| v == "true")
}

/// Where to print the commands that stop and resume workflow commands.
#[derive(Clone, Copy)]
pub(crate) enum Stream {
    Stdout,
    /// For commands whose standard output may be read by programs.
    Stderr,
}

/// While workflow commands are stopped: the token that resumes them, and where to print it.
static STOPPED: Mutex<Option<(String, Stream)>> = Mutex::new(None);

fn print_command(command: &str, stream: Stream) {
    match stream {
        Stream::Stdout => println!("{command}"),
        Stream::Stderr => eprintln!("{command}"),
    }
}

/// If a GitHub runner executes this process, it ignores workflow commands in the output from now
/// on, until [`resume_commands`].
///
/// # Errors
/// If the machine has no randomness: the token that resumes them must be unpredictable.
pub(crate) fn stop_commands(stream: Stream) -> anyhow::Result<()> {
    if !is_on_runner() {
        return Ok(());
    }
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes)
        .map_err(|e| anyhow::anyhow!("cannot draw an unpredictable word: {e}"))?;
    let token: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    print_command(&format!("::stop-commands::{token}"), stream);
    *STOPPED.lock().unwrap_or_else(PoisonError::into_inner) = Some((token, stream));
    Ok(())
}

/// Ends the effect of [`stop_commands`], if that is in force.
pub(crate) fn resume_commands() {
    let stopped = STOPPED.lock().unwrap_or_else(PoisonError::into_inner).take();
    if let Some((token, stream)) = stopped {
        print_command(&format!("::{token}::"), stream);
    }
}

/// Prints annotations and adds to the step's summary, if a GitHub runner executes this process.
/// Workflow commands are resumed for that, so no foreign text may be printed afterwards.
///
/// # Errors
/// If the summary cannot be written.
pub(crate) fn report(suite: &Suite) -> anyhow::Result<()> {
    if !is_on_runner() {
        return Ok(());
    }
    resume_commands();
    github::annotations(suite).lines().for_each(super::print);
    let Some(file) = std::env::var_os("GITHUB_STEP_SUMMARY").filter(|file| !file.is_empty()) else {
        return Ok(());
    };
    let mut text = github::summary(suite);
    let mut end = text.len().min(MAX_SUMMARY_BYTES);
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    text.truncate(end);
    text.push('\n');
    let shown = std::path::Path::new(&file).display().to_string();
    let file = OpenOptions::new().append(true).create(true).open(&file);
    let written = file.and_then(|mut file| file.write_all(text.as_bytes()));
    written.with_context(|| format!("{shown}: the step's summary cannot be written"))
}

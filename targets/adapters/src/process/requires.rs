//! `[[target.requires]]`: software that a test needs, and the commands that install it.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read, Seek};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use danso_vocab::Value;
use nix::sys::memfd::{MFdFlags, memfd_create};
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;

use super::config::RequirementConfig;
use crate::ConfigError;
use crate::template::Template;

/// How long a check may take.
const TIMEOUT: Duration = Duration::from_secs(120);
/// How often its exit is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The number of bytes of its standard error that are read.
const MAX_ERROR_BYTES: u64 = 16 << 10;

/// The checks that have succeeded, with their folders. A hunt builds its target for each setting.
static SUCCEEDED: Mutex<BTreeSet<(PathBuf, String)>> = Mutex::new(BTreeSet::new());

/// Software that a test needs.
#[derive(Clone)]
pub(super) struct Requirement {
    what: String,
    check: String,
    install: String,
}

/// Reads the entries of a test file in the folder `dir`.
///
/// # Errors
/// If a command has another placeholder than `{dir}`.
pub(super) fn build(
    entries: &[RequirementConfig],
    dir: &Path,
) -> Result<Vec<Requirement>, ConfigError> {
    let known = |name: &str| match name {
        "dir" => Ok(()),
        _ => Err(format!("there is no `{{{name}}}` before nodes exist; there is only `{{dir}}`")),
    };
    let dir = |_: &str| Ok(Value::Str(dir.to_string_lossy().into_owned()));
    let read = |(i, entry): (usize, &RequirementConfig)| {
        let fill = |text: &str, key: &str| {
            let filled = Template::new(text, &known).and_then(|text| text.fill(None, &dir));
            filled.map_err(|why| ConfigError::new(why).at(key).at(&i.to_string()).at("requires"))
        };
        let (check, install) = (fill(&entry.check, "check")?, fill(&entry.install, "install")?);
        Ok(Requirement { what: entry.what.clone(), check, install })
    };
    entries.iter().enumerate().map(read).collect()
}

/// Runs the checks in `dir`.
///
/// # Errors
/// One line: all that is missing, and the commands that install it.
pub(super) fn check(requirements: &[Requirement], dir: &Path) -> Result<(), String> {
    let (mut missing, mut commands) = (Vec::new(), Vec::new());
    let mut succeeded = SUCCEEDED.lock().unwrap_or_else(PoisonError::into_inner);
    for Requirement { what, check, install } in requirements {
        let key = (dir.to_owned(), check.clone());
        if succeeded.contains(&key) {
            continue;
        }
        match run(check, dir).map_err(|error| format!("target.requires: `{check}`: {error}"))? {
            None => drop(succeeded.insert(key)),
            Some(why) => {
                missing.push(format!("{what} is not installed ({why})"));
                if !commands.contains(&install.as_str()) {
                    commands.push(install.as_str());
                }
            }
        }
    }
    if missing.is_empty() {
        return Ok(());
    }
    Err(format!("{}; to install, run: {}", missing.join("; "), commands.join(" && ")))
}

/// Runs a check, and returns the reason if it fails. It starts no thread, because a rootless
/// network is created later, and needs a process without threads.
fn run(check: &str, dir: &Path) -> io::Result<Option<String>> {
    let mut errors = File::from(memfd_create("errors", MFdFlags::MFD_CLOEXEC)?);
    let mut shell = Command::new("/bin/sh");
    shell.args(["-c", check]).current_dir(dir).process_group(0);
    shell.stdin(Stdio::null()).stdout(Stdio::null()).stderr(errors.try_clone()?);
    let mut shell = tokio::process::Command::from(shell);
    danso_engine::shell::ends_with_thread(&mut shell);
    let mut child = shell.as_std_mut().spawn()?;
    let deadline = Instant::now() + TIMEOUT;
    let status = loop {
        if let Some(status) = child.try_wait()? {
            break status;
        }
        if Instant::now() >= deadline {
            killpg(Pid::from_raw(child.id().cast_signed()), Signal::SIGKILL)?;
            child.wait()?;
            return Err(io::Error::other(format!("it takes longer than {TIMEOUT:?}")));
        }
        std::thread::sleep(POLL_INTERVAL);
    };
    if status.success() {
        return Ok(None);
    }
    let mut said = Vec::new();
    errors.rewind()?;
    errors.take(MAX_ERROR_BYTES).read_to_end(&mut said)?;
    let said = String::from_utf8_lossy(&said);
    let last = said.lines().map(str::trim).rfind(|line| !line.is_empty());
    Ok(Some(last.map_or_else(|| format!("`{check}` failed"), |line| format!("{line:.200}"))))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(what: &str, check: &str, install: &str) -> RequirementConfig {
        let [what, check, install] = [what, check, install].map(str::to_owned);
        RequirementConfig { what, check, install }
    }

    #[test]
    fn all_that_is_missing_is_named_with_each_command_once() {
        let folder = tempfile::tempdir().unwrap();
        let dir = folder.path();
        let entries = [
            entry("the server", "echo first >&2; echo last >&2; test -e server", "{dir}/install"),
            entry("the shell", "true", "never"),
            entry("the driver", "test -e server", "{dir}/install"),
        ];
        let requirements = build(&entries, dir).unwrap();
        let expected = format!(
            "the server is not installed (last); the driver is not installed (`test -e server` \
             failed); to install, run: {}/install",
            dir.display()
        );
        assert_eq!(check(&requirements, dir), Err(expected));
        std::fs::write(dir.join("server"), "").unwrap();
        assert_eq!(check(&requirements, dir), Ok(()));
    }

    #[test]
    fn a_check_that_has_succeeded_is_not_repeated() {
        let folder = tempfile::tempdir().unwrap();
        let requirements = build(&[entry("it", "mkdir once", "never")], folder.path()).unwrap();
        for _ in 0..2 {
            assert_eq!(check(&requirements, folder.path()), Ok(()));
        }
    }

    #[test]
    fn commands_cannot_name_nodes() {
        let Err(error) = build(&[entry("it", "ping {ip}", "")], Path::new(".")) else { panic!() };
        assert!(error.to_string().contains("there is no `{ip}` before nodes exist"), "{error}");
    }
}

//! `[[target.requires]]`: software that a test needs, and the commands that install it.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use danso_engine::target::script::{CommandTemplate, Place};
use danso_sandbox::redact;
use danso_sandbox::shell::{Command, Failure};
use danso_vocab::Value;

use super::config::RequirementConfig;
use crate::ConfigError;

/// How long a check may take.
const TIMEOUT: Duration = Duration::from_secs(120);

/// The checks that have succeeded, with their folders. A hunt builds its target for each setting.
static SUCCEEDED: Mutex<BTreeSet<(PathBuf, String)>> = Mutex::new(BTreeSet::new());

/// Software that a test needs.
#[derive(Clone)]
pub(super) struct Requirement {
    what: String,
    /// `check` before it was filled in.
    pub(super) template: CommandTemplate,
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
        let fill = |text: &str, key: &str, place| {
            let wrong = |why| ConfigError::new(why).at(key).at(&i.to_string()).at("requires");
            let template = CommandTemplate::parse_line(text, place, &known).checked();
            let template = template.map_err(|problem| wrong(problem.why))?;
            template.fill_line(&dir).map(|line| (line, template)).map_err(wrong)
        };
        let (check, template) = fill(&entry.check, "check", Place::Usual)?;
        let (install, _) = fill(&entry.install, "install", Place::Stored)?;
        Ok(Requirement { what: entry.what.clone(), template, check, install })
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
    for Requirement { what, template, check, install } in requirements {
        let key = (dir.to_owned(), check.clone());
        if succeeded.contains(&key) {
            continue;
        }
        match run(check, dir)
            .map_err(|why| format!("target.requires: `{}` {why}", template.label()))?
        {
            None => drop(succeeded.insert(key)),
            Some(why) => {
                missing.push(format!("{what} is not installed ({})", redact::text(&why)));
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
fn run(check: &str, dir: &Path) -> Result<Option<String>, Failure> {
    let command = Command::line(check).dir(dir).timeout(TIMEOUT).output_grace(Duration::ZERO);
    let output = command.blocking_output();
    if output.status?.success() {
        return Ok(None);
    }
    let last = output.stderr.lines().map(str::trim).rfind(|line| !line.is_empty());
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

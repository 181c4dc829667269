//! Finds the `danso` binary: it starts and supervises nodes, so that none outlives a test.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use danso_runner::common::error::usage;

/// The environment variable with its path.
const VARIABLE: &str = "DANSO_BIN";
const NAME: &str = "danso";
const INSTALL: &str = "cargo install --locked --path harness/cli";

/// The danso binary: the value of `DANSO_BIN`, or beside the running program (cargo puts tests and
/// examples into folders of `target/debug`), or in `PATH`.
///
/// # Errors
/// If there is none, or one of another version.
pub(super) fn find() -> anyhow::Result<PathBuf> {
    let path = match std::env::var_os(VARIABLE) {
        Some(path) => PathBuf::from(path),
        None => {
            let found = beside().or_else(in_path);
            found.ok_or_else(|| {
                usage(format!(
                    "no danso binary beside this program or in PATH, which starts the nodes: run \
                     `{INSTALL}` in a checkout of danso, or set {VARIABLE} to its path"
                ))
            })?
        }
    };
    suits(&path)?;
    Ok(path)
}

fn beside() -> Option<PathBuf> {
    let program = std::env::current_exe().ok()?;
    let folders = program.ancestors().skip(1).take(2);
    folders.map(|folder| folder.join(NAME)).find(|path| path.is_file())
}

/// Cargo's build folder, `target` as a rule, if it has built this program.
pub(super) fn built_in() -> Option<PathBuf> {
    let program = std::env::current_exe().ok()?;
    let folder = program.parent()?;
    let cargos = folder.ends_with("deps") || folder.ends_with("examples");
    cargos.then(|| folder.ancestors().nth(2).map(Path::to_owned))?
}

fn in_path() -> Option<PathBuf> {
    let path = std::env::var_os("PATH")?;
    std::env::split_paths(&path).map(|folder| folder.join(NAME)).find(|path| path.is_file())
}

/// Fails unless it is a danso of this library's version: they exchange messages.
fn suits(path: &Path) -> anyhow::Result<()> {
    let ours = env!("CARGO_PKG_VERSION");
    let mut asked = Command::new(path);
    asked.arg("--version").stdin(Stdio::null()).stderr(Stdio::null());
    let output = asked.output().map_err(|e| {
        usage(format!("{}: {e}; set {VARIABLE} to the path of danso", path.display()))
    })?;
    let output = String::from_utf8_lossy(&output.stdout);
    if output.trim() == format!("{NAME} {ours}") {
        return Ok(());
    }
    let line = output.lines().next().unwrap_or_default().trim();
    let is = if line.starts_with(&format!("{NAME} ")) { line } else { "not danso" };
    Err(usage(format!(
        "{} is {is}, but this is the library danso {ours}: run `{INSTALL}` in a checkout of that \
         version, or set {VARIABLE} to the path of its binary",
        path.display()
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_programs_than_danso_are_refused() {
        let refused = |path: &str| suits(Path::new(path)).unwrap_err().to_string();
        assert!(refused("/nonexistent/danso").contains("DANSO_BIN"));
        let output = refused("/bin/true");
        assert!(output.contains("/bin/true is not danso"), "{output}");
        assert!(output.contains("cargo install --locked --path"), "{output}");
    }
}

//! A folder that is removed even if this process is killed.

use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use crate::{Context, Error, sys};

/// The start of the name of everything temporary in the cache.
pub(crate) const PREFIX: &str = "tmp-";

/// A path in `parent` that no other process uses, in any PID namespace.
pub(crate) fn unique_path(parent: &Path) -> Result<PathBuf, Error> {
    let source = "/proc/sys/kernel/random/uuid";
    let uuid = std::fs::read_to_string(source).context(source)?;
    Ok(parent.join(format!("{PREFIX}{}", uuid.trim())))
}

/// Removes a folder with its content, unless that has already happened.
pub(crate) fn remove(path: &Path) -> Result<(), Error> {
    match std::fs::remove_dir_all(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other.context(format_args!("cannot remove {}", path.display())),
    }
}

/// Calls `work` with an unused path in `parent`, and removes the folder that it leaves there.
pub(crate) fn with_path<T>(
    parent: &Path,
    work: impl FnOnce(&Path) -> Result<T, Error>,
) -> Result<T, Error> {
    let path = unique_path(parent)?;
    // `read` fails if the pipe is closed without a line, which means that this process has ended.
    let script = r#"read -r line || command -p rm -rf -- "$1""#;
    let mut command = Command::new("/bin/sh");
    command.args(["-c", script, "danso-unpack"]).arg(&path).env_clear().current_dir("/");
    command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
    let mut watcher = sys::in_new_session(&mut command).spawn().context("cannot start /bin/sh")?;
    let mut pipe = watcher.stdin.take().expect("stdin is a pipe");

    let result = work(&path);
    let removed = remove(&path);
    let notified = pipe.write_all(b"\n");
    drop(pipe);
    let ended = watcher.wait().and(notified).context("the process that removes temporary files");
    match (result, removed.and(ended)) {
        (Err(first), Err(second)) => Err(Error(format!("{first}; {second}"))),
        (result, cleanup) => cleanup.and(result),
    }
}

//! [`largest`]: finds what a node has written outside of its volumes, where no disk fault acts.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use super::WRITABLE;

/// Folders whose files need not survive a power failure.
const TRANSIENT: [&str; 7] =
    ["tmp", "run", "var/tmp", "var/run", "var/log", "var/cache", "var/lock"];

/// The largest file that the node with this folder has changed in its writable layer since `time`,
/// by its path inside. The node must not run.
pub(crate) fn largest(folder: &Path, time: SystemTime) -> io::Result<Option<PathBuf>> {
    let upper = folder.join(WRITABLE).join("image/upper");
    let (mut todo, mut largest) = (Vec::from_iter(upper.is_dir().then(PathBuf::new)), None);
    while let Some(next) = todo.pop() {
        for entry in fs::read_dir(upper.join(&next))? {
            let entry = entry?;
            let (path, is) = (next.join(entry.file_name()), entry.metadata()?);
            if TRANSIENT.iter().any(|it| path == Path::new(it)) || path.ends_with("__pycache__") {
                continue;
            }
            if is.is_dir() {
                todo.push(path);
            } else if is.is_file() && is.len() > 0 && is.modified()? >= time {
                largest = largest.max(Some((is.len(), path)));
            }
        }
    }
    Ok(largest.map(|(_, path)| Path::new("/").join(path)))
}

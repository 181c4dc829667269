//! Finds the files that a node has written, to determine whether its data is on its disk. The node
//! may run, so a file that disappears during the search is not an error.

mod closed;

use std::fs::{self, Metadata};
use std::io;
use std::ops::ControlFlow;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use nix::unistd::Pid;

pub use self::closed::ClosedFiles;
use crate::{owner, procfs};

/// Folders that hold no data, according to the Filesystem Hierarchy Standard. `/tmp` is not among
/// them, because many sample configurations keep data there.
const SYSTEM_FOLDERS: [&str; 9] =
    ["/dev", "/etc", "/proc", "/run", "/sys", "/var/cache", "/var/lock", "/var/log", "/var/run"];
/// How the names of the folders begin that language runtimes write on their own.
const RUNTIME_FOLDERS: [&str; 4] = ["__pycache__", "hsperfdata_", ".npm", "node-compile-cache"];
/// Extensions of files that a program creates at every start.
const RUNTIME_FILES: [&str; 3] = ["pid", "lock", "so"];

/// The size of a file, and its path as the node sees it.
pub type Written = (u64, PathBuf);

/// Whether this may be data that was written since `time`.
fn is_new_data(path: &Path, file: &Metadata, time: SystemTime) -> bool {
    file.is_file()
        && file.modified().is_ok_and(|modified| modified >= time)
        && !SYSTEM_FOLDERS.iter().any(|folder| path.starts_with(folder))
        && !is_of_runtime(path)
        && !path.extension().is_some_and(|ending| RUNTIME_FILES.iter().any(|it| ending == *it))
}

/// Whether this is in a folder that a language runtime writes on its own.
pub(crate) fn is_of_runtime(path: &Path) -> bool {
    let of_runtime = |name: &str| RUNTIME_FOLDERS.iter().any(|start| name.starts_with(start));
    path.iter().filter_map(|name| name.to_str()).any(of_runtime)
}

/// Visits `root` and all below it, which the node sees at `seen`. Returns whether `visit` ended it.
pub(crate) fn walk(
    root: &Path,
    seen: &Path,
    mut visit: impl FnMut(&Path, &Metadata) -> ControlFlow<()>,
) -> io::Result<bool> {
    let mut todo = vec![(root.to_owned(), seen.to_owned())];
    while let Some((path, seen)) = todo.pop() {
        let visited = path.symlink_metadata().and_then(|file| {
            if file.is_dir() {
                for entry in fs::read_dir(&path)? {
                    let name = entry?.file_name();
                    todo.push((path.join(&name), seen.join(name)));
                }
            }
            Ok(visit(&seen, &file))
        });
        match visited {
            Ok(ControlFlow::Break(())) => return Ok(true),
            Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    Ok(false)
}

/// Whether data was written below `root` since `time`.
pub fn any_below(root: &Path, time: SystemTime) -> io::Result<bool> {
    walk(root, Path::new(""), |path, file| match is_new_data(path, file, time) {
        true => ControlFlow::Break(()),
        false => ControlFlow::Continue(()),
    })
}

/// The data that was written since `time` at or below `root`, which the node sees at `seen`.
pub fn below(root: &Path, seen: &Path, time: SystemTime) -> io::Result<Vec<Written>> {
    let mut found = Vec::new();
    walk(root, seen, |path, file| {
        found.extend(is_new_data(path, file, time).then(|| (file.len(), path.to_owned())));
        ControlFlow::Continue(())
    })?;
    Ok(found)
}

/// The files that a process has open for writing, except its output, with their paths. Empty if it
/// has ended.
///
/// # Errors
/// If it may not be inspected.
pub fn open_for_writing(pid: Pid) -> io::Result<Vec<(PathBuf, Metadata)>> {
    owner::inspect(pid, || {
        let mut found = Vec::new();
        for (link, target) in procfs::descriptors(pid)? {
            let is_output = link.ends_with("1") || link.ends_with("2");
            // The mode of the link is the access mode of the descriptor.
            let is_writable =
                link.symlink_metadata().is_ok_and(|it| it.mode() & libc::S_IWUSR != 0);
            if is_writable
                && !is_output
                && let Ok(file) = link.metadata()
            {
                found.push((target, file));
            }
        }
        Ok(found)
    })
}

/// The data that was written since `time` to files that a process still has open.
///
/// # Errors
/// If it may not be inspected.
pub fn by_process(pid: Pid, time: SystemTime) -> io::Result<Vec<Written>> {
    let mut open = open_for_writing(pid)?;
    open.retain(|(path, file)| file.nlink() > 0 && is_new_data(path, file, time));
    Ok(open.into_iter().map(|(path, file)| (file.len(), path)).collect())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn old_files_and_those_of_runtimes_are_not_data() {
        let dir = tempfile::tempdir().unwrap();
        let at = |seconds| SystemTime::UNIX_EPOCH + Duration::from_secs(seconds);
        for (name, time) in [
            ("tmp/kafka-logs/0.log", 3),
            ("tmp/hsperfdata_root/7", 3),
            ("tmp/server.pid", 3),
            ("var/log/server", 3),
            ("srv/old", 1),
        ] {
            let path = dir.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::File::create(path).unwrap().set_modified(at(time)).unwrap();
        }
        let found = below(dir.path(), Path::new("/"), at(2)).unwrap();
        assert_eq!(found, [(0, PathBuf::from("/tmp/kafka-logs/0.log"))]);
        assert!(any_below(dir.path(), at(2)).unwrap() && !any_below(dir.path(), at(4)).unwrap());
    }
}

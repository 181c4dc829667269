//! Operations on the files of layers.

use std::collections::VecDeque;
use std::fs::{self, File, FileType, Metadata};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, lchown, symlink};
use std::path::{Path, PathBuf};

/// How many entries of one layer are searched for sockets and named pipes.
const MAX_ENTRIES: usize = 10_000;

/// The absolute `path` as a path below `base`.
pub(super) fn below(base: impl AsRef<Path>, path: &Path) -> PathBuf {
    base.as_ref().join(path.strip_prefix("/").unwrap_or(path))
}

/// Adds a path to an error.
pub(super) fn at<E: Into<io::Error>>(path: &Path) -> impl FnOnce(E) -> io::Error {
    move |error| {
        let error = error.into();
        io::Error::new(error.kind(), format!("{}: {error}", path.display()))
    }
}

/// Whether an error only says that another process has removed the file.
pub(super) fn unless_removed(result: io::Result<()>) -> io::Result<()> {
    match result {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        result => result,
    }
}

/// The first [`MAX_ENTRIES`] readable entries below `root`, breadth first, relative to it. Paths
/// for which `skip` is true are left out, with their contents.
pub(super) fn walk(root: &Path, skip: impl Fn(&Path) -> bool) -> Vec<(PathBuf, FileType)> {
    let mut found = Vec::new();
    let mut folders = VecDeque::from([PathBuf::new()]);
    while let Some(folder) = folders.pop_front() {
        for entry in fs::read_dir(root.join(&folder)).into_iter().flatten().flatten() {
            let Some(kind) = entry.file_type().ok().filter(|_| !skip(&entry.path())) else {
                continue;
            };
            let path = folder.join(entry.file_name());
            if kind.is_dir() {
                folders.push_back(path.clone());
            }
            found.push((path, kind));
            if found.len() == MAX_ENTRIES {
                return found;
            }
        }
    }
    found
}

/// Gives `path` the owner in `like`, as far as this process may.
fn set_owner(path: &Path, like: &Metadata) -> io::Result<()> {
    match lchown(path, Some(like.uid()), Some(like.gid())) {
        // A user namespace maps only one user.
        Err(e) if matches!(e.kind(), ErrorKind::InvalidInput | ErrorKind::PermissionDenied) => {
            Ok(())
        }
        changed => changed,
    }
}

/// Creates a folder with the owner and mode in `like`.
pub(super) fn create_folder(path: &Path, like: &Metadata) -> io::Result<()> {
    fs::create_dir(path)?;
    set_owner(path, like)?;
    fs::set_permissions(path, like.permissions())
}

/// Creates `folder` and its parents below `to` as they are below `from`, without their contents.
pub(super) fn mirror_folders(from: &Path, to: &Path, folder: &Path) -> io::Result<()> {
    let mut path = PathBuf::new();
    for name in folder.components() {
        path.push(name);
        if !to.join(&path).exists() {
            create_folder(&to.join(&path), &from.join(&path).metadata()?)?;
        }
    }
    Ok(())
}

/// Copies a regular file with its owner and mode. Does not follow a symbolic link at `to`.
pub(super) fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    let mut source = File::open(from)?;
    let like = source.metadata()?;
    let mut options = File::options();
    options.write(true).create(true).truncate(true).mode(0o600).custom_flags(libc::O_NOFOLLOW);
    let mut copy = options.open(to)?;
    io::copy(&mut source, &mut copy)?;
    set_owner(to, &like)?;
    // Only the owner of a file may set its mode, even the same one.
    if copy.metadata()?.mode() != like.mode() {
        copy.set_permissions(like.permissions())?;
    }
    Ok(())
}

/// Creates a symbolic link. It gets the owner of its folder, or `fs.protected_symlinks` would keep
/// other users from following it.
pub(super) fn link(target: &Path, path: &Path) -> io::Result<()> {
    symlink(target, path)?;
    path.parent().map_or(Ok(()), |folder| set_owner(path, &folder.metadata()?))
}

/// Makes the socket or named pipe at `path` below `from` usable below the layer `to`. An overlay
/// gives such a file an inode of its own, which the other end does not know. A symbolic link to
/// the same path below `real` reaches it, and can be replaced like the file itself.
pub(super) fn link_special(from: &Path, to: &Path, real: &Path, path: &Path) -> io::Result<()> {
    if to.join(path).symlink_metadata().is_ok() {
        return Ok(());
    }
    let folders = mirror_folders(from, to, path.parent().unwrap_or(Path::new("")));
    unless_removed(folders.and_then(|()| link(&real.join(path), &to.join(path))))
}

/// Removes a file or a folder with its contents, if it exists.
pub(super) fn remove(path: &Path) -> io::Result<()> {
    let removed = path.symlink_metadata().and_then(|file| match file.is_dir() {
        true => fs::remove_dir_all(path),
        false => fs::remove_file(path),
    });
    unless_removed(removed).map_err(at(path))
}

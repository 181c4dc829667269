//! Copies files with their owners and modes.

use std::fs::{self, Metadata};
use std::io;
use std::os::unix::fs::{MetadataExt, lchown, symlink};
use std::path::Path;

/// Gives `path` the owner and the mode of another file.
pub(super) fn attributes(of: &Metadata, path: &Path) -> io::Result<()> {
    lchown(path, Some(of.uid()), Some(of.gid()))?;
    if of.is_symlink() { Ok(()) } else { fs::set_permissions(path, of.permissions()) }
}

/// Copies a regular file, a symbolic link, or a folder without its contents. Ignores anything else.
pub(super) fn entry(from: &Path, is: &Metadata, to: &Path) -> io::Result<()> {
    if is.is_dir() {
        fs::create_dir(to)?;
    } else if is.is_symlink() {
        symlink(fs::read_link(from)?, to)?;
    } else if is.is_file() {
        fs::copy(from, to)?;
        fs::File::open(to)?.set_modified(is.modified()?)?;
    } else {
        return Ok(());
    }
    attributes(is, to)
}

/// Copies the folders, regular files and symbolic links in `from` to the empty folder `to`.
pub(super) fn folder(from: &Path, to: &Path) -> io::Result<()> {
    attributes(&from.metadata()?, to)?;
    let mut todo = vec![(from.to_owned(), to.to_owned())];
    while let Some((from, to)) = todo.pop() {
        for entry in fs::read_dir(from)? {
            let entry = entry?;
            let (is, copy) = (entry.metadata()?, to.join(entry.file_name()));
            self::entry(&entry.path(), &is, &copy)?;
            todo.extend(is.is_dir().then(|| (entry.path(), copy)));
        }
    }
    Ok(())
}

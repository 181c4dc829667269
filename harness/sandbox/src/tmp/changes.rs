//! [`Changes`]: applies what a command for the whole cluster has changed in its overlay. A file of
//! a node is changed in that node, every other file on the machine.

use std::ffi::{CString, OsStr};
use std::fs::{self, Metadata};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::{Path, PathBuf};

use super::files::{self, at, remove};
use crate::helper::tools::print_error;

/// One path in the folders of a node or of the machine.
#[derive(Clone)]
pub(super) struct Destination {
    /// Where it is changed.
    pub(super) path: PathBuf,
    /// For a node, the path in its upper layer, which has only the node's own files.
    pub(super) upper: Option<PathBuf>,
}

impl Destination {
    fn join(&self, name: &OsStr) -> Destination {
        let upper = self.upper.as_ref().map(|upper| upper.join(name));
        Destination { path: self.path.join(name), upper }
    }

    /// The file, if this node or the machine has one of its own.
    fn own(&self) -> Option<Metadata> {
        let file = self.upper.as_ref().unwrap_or(&self.path).symlink_metadata();
        file.ok().filter(|file| !is_whiteout(file))
    }
}

/// See the [module](self).
#[derive(Default)]
pub(super) struct Changes {
    /// Removed last, so that a file that was moved is not lost if its copy fails.
    removed: Vec<PathBuf>,
}

impl Changes {
    /// Copies the contents of the folder `upper`. `folders` are the same folder of those nodes that
    /// have it, in the order of their layers, and then of the machine if it has it.
    pub(super) fn copy(&mut self, upper: &Path, folders: &[Destination]) -> io::Result<()> {
        let machine = folders.last().filter(|folder| folder.upper.is_none());
        let Some(default) = machine.or(folders.first()) else { return Ok(()) };
        for entry in fs::read_dir(upper)? {
            let entry = entry?;
            let (name, file) = (entry.file_name(), entry.metadata()?);
            let mut owners: Vec<_> = folders.iter().map(|folder| folder.join(&name)).collect();
            owners.retain(|owner| owner.own().is_some());
            if is_whiteout(&file) {
                self.removed.extend(owners.into_iter().map(|owner| owner.path));
                continue;
            }
            let to = owners.first().cloned().unwrap_or_else(|| default.join(&name));
            if file.is_dir() {
                owners.retain(|owner| owner.own().is_some_and(|own| own.is_dir()));
                if owners.is_empty() {
                    remove(&to.path)?;
                    files::create_folder(&to.path, &file).map_err(at(&to.path))?;
                    owners.push(to);
                } else if is_opaque(&entry.path()) {
                    self.remove_others(&entry.path(), &owners)?;
                }
                self.copy(&entry.path(), &owners)?;
            } else {
                replace(&entry.path(), &file, &to.path).map_err(at(&to.path))?;
            }
        }
        Ok(())
    }

    /// Removes the earlier contents of a folder that the command has removed and created again.
    fn remove_others(&mut self, upper: &Path, folders: &[Destination]) -> io::Result<()> {
        for folder in folders {
            for entry in fs::read_dir(folder.upper.as_ref().unwrap_or(&folder.path))? {
                let name = entry?.file_name();
                if upper.join(&name).symlink_metadata().is_err() {
                    self.removed.push(folder.path.join(name));
                }
            }
        }
        Ok(())
    }

    /// Removes what the command has removed.
    pub(super) fn finish(self) -> io::Result<()> {
        self.removed.iter().try_for_each(|path| remove(path))
    }
}

/// Copies something other than a folder.
fn replace(from: &Path, file: &Metadata, to: &Path) -> io::Result<()> {
    // Processes that have a regular file open see its new contents.
    if !(file.is_file() && to.symlink_metadata().is_ok_and(|old| old.is_file())) {
        remove(to)?;
    }
    if file.is_file() {
        files::copy_file(from, to)
    } else if file.is_symlink() {
        files::link(&fs::read_link(from)?, to)
    } else if file.file_type().is_fifo() {
        nix::unistd::mkfifo(to, nix::sys::stat::Mode::empty())?;
        fs::set_permissions(to, file.permissions())
    } else {
        print_error(&format!("{} is a socket or device, and cannot be copied", to.display()));
        Ok(())
    }
}

/// Whether a file of an upper layer says that the file of this name was removed.
fn is_whiteout(file: &Metadata) -> bool {
    file.file_type().is_char_device() && file.rdev() == 0
}

/// Whether a folder of an upper layer hides the folders of this name in the lower layers.
fn is_opaque(folder: &Path) -> bool {
    let Ok(path) = CString::new(folder.as_os_str().as_bytes()) else { return false };
    [c"trusted.overlay.opaque", c"user.overlay.opaque"].iter().any(|name| {
        let mut value = 0_u8;
        // SAFETY: both strings end with a zero byte, and the kernel writes at most the one byte.
        let length =
            unsafe { libc::lgetxattr(path.as_ptr(), name.as_ptr(), (&raw mut value).cast(), 1) };
        length == 1 && value == b'y'
    })
}

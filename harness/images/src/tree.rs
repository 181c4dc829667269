//! Writes the files of a layer as a lower directory of overlayfs, and nothing outside of it.
//!
//! Every path is opened one component at a time, without following symbolic links.

use std::collections::BTreeSet;
use std::ffi::{CString, OsStr};
use std::fs::File;
use std::io::{self, BufWriter, Read, Write};
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::fcntl::{AtFlags, OFlag, openat};
use nix::sys::stat::{
    FchmodatFlags, Mode, SFlag, UtimensatFlags, fchmod, fchmodat, fstat, fstatat, futimens,
    mkdirat, mknodat, utimensat,
};
use nix::sys::time::TimeSpec;
use nix::unistd::{UnlinkatFlags, fchownat, linkat, symlinkat, unlinkat};

use crate::limits::{self, Amount};
use crate::{Hash, compression, sys};

pub(crate) struct Attributes {
    pub(crate) uid: u32,
    pub(crate) gid: u32,
    pub(crate) mode: u32,
    pub(crate) modified: TimeSpec,
    pub(crate) extended: Vec<(CString, Vec<u8>)>,
}

pub(crate) enum Kind<'a> {
    Folder,
    File {
        size: u64,
        content: &'a mut dyn Read,
    },
    Symlink(&'a [u8]),
    HardLink(&'a [u8]),
    Fifo,
    /// Not created.
    Device,
}

pub(crate) struct Tree {
    path: PathBuf,
    root: OwnedFd,
    allowed: Amount,
    /// The digests of the paths of devices, whose hard links are dropped too.
    devices: BTreeSet<Hash>,
    pub(crate) used: Amount,
    /// Whether the root has an opaque whiteout.
    pub(crate) is_opaque: bool,
}

const FOLDER: OFlag = OFlag::O_DIRECTORY.union(OFlag::O_NOFOLLOW).union(OFlag::O_CLOEXEC);
/// The mode of a folder that the layer does not list.
const IMPLIED: Mode = Mode::from_bits_truncate(0o755);

impl Tree {
    pub(crate) fn new(path: &Path, allowed: Amount) -> io::Result<Tree> {
        let root = OwnedFd::from(File::open(path)?);
        fchmod(&root, IMPLIED)?;
        let (path, devices, used) = (path.to_owned(), BTreeSet::new(), Amount::default());
        Ok(Tree { path, root, allowed, devices, used, is_opaque: false })
    }

    pub(crate) fn add(&mut self, path: &[u8], kind: Kind, with: &Attributes) -> io::Result<()> {
        let parts = components(path)?;
        self.count(if let Kind::File { size, .. } = kind { size } else { 0 })?;
        let Some((&name, folders)) = parts.split_last() else {
            return match kind {
                Kind::Folder => apply(&self.root, OsStr::new("."), Some(&self.root), with),
                _ => Err(io::Error::other("the root of a layer must be a folder")),
            };
        };
        let is_device = match kind {
            Kind::HardLink(target) => self.devices.contains(&digest(&components(target)?)),
            _ => matches!(kind, Kind::Device),
        };
        let hidden = name.as_bytes().strip_prefix(b".wh.");
        if is_device && hidden.is_none() {
            self.devices.insert(digest(&parts));
            return Ok(());
        } else if !self.devices.is_empty() {
            self.devices.remove(&digest(&parts));
        }
        let parent = self.open_folder(folders, true)?;
        keeping_time(&parent, || match hidden {
            Some(b".wh..opq") => {
                self.is_opaque |= folders.is_empty();
                make_opaque(&parent)
            }
            // Other names with this prefix are internal files of aufs.
            Some(hidden) if hidden.starts_with(b".wh.") => Ok(()),
            Some(b"" | b"." | b"..") => Err(io::Error::other("invalid whiteout")),
            Some(hidden) => whiteout(&parent, OsStr::from_bytes(hidden)),
            None => self.create(&parent, &parts, kind, with),
        })
    }

    fn count(&mut self, bytes: u64) -> io::Result<()> {
        self.allowed.subtract(Amount { bytes, files: 1 })?;
        self.used = Amount { bytes: self.used.bytes + bytes, files: self.used.files + 1 };
        Ok(())
    }

    fn open_folder(&mut self, parts: &[&OsStr], may_create: bool) -> io::Result<OwnedFd> {
        let mut folder = self.root.try_clone()?;
        for &part in parts {
            folder = match openat(&folder, part, FOLDER, Mode::empty()) {
                Ok(next) => next,
                Err(Errno::ENOENT | Errno::ENOTDIR | Errno::ELOOP) => {
                    let found = file_type(&folder, part)?;
                    if !may_create || found.is_some_and(|found| found != SFlag::S_IFCHR) {
                        let is_link = found == Some(SFlag::S_IFLNK);
                        let what = if is_link { "a symbolic link" } else { "not a folder" };
                        return Err(io::Error::other(format!("{part:?} is {what}")));
                    }
                    self.count(0)?;
                    let next = keeping_time(&folder, || make_folder(&folder, part, found))?;
                    std::os::unix::fs::fchown(&next, Some(0), Some(0))?;
                    fchmod(&next, IMPLIED)?;
                    next
                }
                Err(error) => return Err(error.into()),
            };
        }
        Ok(folder)
    }

    /// Creates the last of `parts` in `parent`. It replaces an earlier entry with its name.
    fn create(
        &mut self,
        parent: &OwnedFd,
        parts: &[&OsStr],
        kind: Kind,
        with: &Attributes,
    ) -> io::Result<()> {
        let name = parts[parts.len() - 1];
        let found = file_type(parent, name)?;
        match found {
            _ if matches!(kind, Kind::Folder) => {}
            // `open_folder` has found no symbolic link in this path, and the removal follows none.
            Some(SFlag::S_IFDIR) => {
                std::fs::remove_dir_all(self.path.join(parts.iter().collect::<PathBuf>()))?;
            }
            Some(_) => unlinkat(parent, name, UnlinkatFlags::NoRemoveDir)?,
            None => {}
        }
        match kind {
            Kind::Folder => apply(parent, name, Some(&make_folder(parent, name, found)?), with),
            Kind::File { size, content } => {
                let flags = OFlag::O_WRONLY | OFlag::O_CREAT | OFlag::O_EXCL | OFlag::O_CLOEXEC;
                let file = File::from(openat(parent, name, flags, Mode::S_IRUSR | Mode::S_IWUSR)?);
                let mut writer = BufWriter::with_capacity(compression::BUFFER, &file);
                if io::copy(&mut content.take(size), &mut writer)? != size {
                    return Err(io::Error::other("the layer is truncated; save the image again"));
                }
                writer.flush()?;
                drop(writer);
                apply(parent, name, Some(&file.into()), with)
            }
            Kind::Symlink(target) => {
                symlinkat(target, parent, name)?;
                set_owner(parent, name, with)?;
                set_time(parent, name, with)
            }
            Kind::HardLink(target) => {
                let target = components(target)?;
                let missing = || io::Error::other("its target is not a file of this layer");
                let (&file, folders) = target.split_last().ok_or_else(missing)?;
                let folder = self.open_folder(folders, false)?;
                match file_type(&folder, file)? {
                    None | Some(SFlag::S_IFDIR | SFlag::S_IFCHR) => Err(missing()),
                    Some(_) => Ok(linkat(&folder, file, parent, name, AtFlags::empty())?),
                }
            }
            Kind::Fifo => {
                mknodat(parent, name, SFlag::S_IFIFO, Mode::empty(), 0)?;
                apply(parent, name, None, with)
            }
            Kind::Device => Ok(()),
        }
    }
}

/// The components of a path in a layer. An absolute path starts at the layer's root.
fn components(path: &[u8]) -> io::Result<Vec<&OsStr>> {
    let parts = path.split(|byte| *byte == b'/').filter(|part| !matches!(*part, b"" | b"."));
    let parts: Vec<_> = parts.map(OsStr::from_bytes).collect();
    if parts.iter().any(|part| *part == "..") {
        return Err(io::Error::other("a path in a layer must not contain .."));
    }
    if parts.len() > limits::DEPTH {
        return Err(io::Error::other(format!("the path has over {} components", limits::DEPTH)));
    }
    Ok(parts)
}

fn digest(parts: &[&OsStr]) -> Hash {
    Hash::from_content(parts.join(OsStr::new("/")).as_bytes())
}

/// The type of a file, if it exists. All character devices in a layer are whiteouts.
fn file_type(parent: &OwnedFd, name: &OsStr) -> io::Result<Option<SFlag>> {
    match fstatat(parent, name, AtFlags::AT_SYMLINK_NOFOLLOW) {
        Err(Errno::ENOENT) => Ok(None),
        other => Ok(Some(SFlag::from_bits_truncate(other?.st_mode & libc::S_IFMT))),
    }
}

/// Changes the content of a folder, but not its modification time.
fn keeping_time<T>(folder: &OwnedFd, change: impl FnOnce() -> io::Result<T>) -> io::Result<T> {
    let before = fstat(folder)?;
    let result = change()?;
    let time = TimeSpec::new(before.st_mtime, before.st_mtime_nsec);
    futimens(folder, &time, &time)?;
    Ok(result)
}

/// Opens the folder `name`, which replaces any other type of file that was `found`.
fn make_folder(parent: &OwnedFd, name: &OsStr, found: Option<SFlag>) -> io::Result<OwnedFd> {
    let replaces = found.is_some_and(|found| found != SFlag::S_IFDIR);
    if replaces {
        unlinkat(parent, name, UnlinkatFlags::NoRemoveDir)?;
    }
    if found != Some(SFlag::S_IFDIR) {
        mkdirat(parent, name, Mode::S_IRWXU)?;
    }
    let folder = openat(parent, name, FOLDER, Mode::empty())?;
    if replaces {
        make_opaque(&folder)?;
    }
    Ok(folder)
}

fn make_opaque(folder: &OwnedFd) -> io::Result<()> {
    sys::set_attribute(folder, c"user.overlay.opaque", b"y").map_err(needs_file_system)
}

/// Hides `name` of the lower layers. A file of this layer with that name remains.
fn whiteout(parent: &OwnedFd, name: &OsStr) -> io::Result<()> {
    match file_type(parent, name)? {
        None => mknodat(parent, name, SFlag::S_IFCHR, Mode::empty(), 0)
            .map_err(|error| needs_file_system(error.into())),
        Some(SFlag::S_IFDIR) => make_opaque(&openat(parent, name, FOLDER, Mode::empty())?),
        Some(_) => Ok(()),
    }
}

fn needs_file_system(error: io::Error) -> io::Error {
    match error.raw_os_error() {
        Some(libc::EPERM | libc::EOPNOTSUPP) => io::Error::other(format!(
            "{error}; set XDG_CACHE_HOME to a folder on ext4, XFS or Btrfs"
        )),
        _ => error,
    }
}

/// Sets the attributes of `name`, which is not a symbolic link. Only files and folders are `open`.
fn apply(
    parent: &OwnedFd,
    name: &OsStr,
    open: Option<&OwnedFd>,
    with: &Attributes,
) -> io::Result<()> {
    // First, since a change of the owner clears setuid and capabilities.
    set_owner(parent, name, with)?;
    fchmodat(parent, name, Mode::from_bits_truncate(with.mode), FchmodatFlags::FollowSymlink)?;
    if let Some(file) = open {
        for (key, value) in &with.extended {
            sys::set_attribute(file, key, value).map_err(|error| {
                io::Error::other(format!("attribute {key:?}: {}", needs_file_system(error)))
            })?;
        }
    }
    set_time(parent, name, with)
}

fn set_owner(parent: &OwnedFd, name: &OsStr, with: &Attributes) -> io::Result<()> {
    let Attributes { uid, gid, .. } = *with;
    match fchownat(parent, name, Some(uid.into()), Some(gid.into()), AtFlags::AT_SYMLINK_NOFOLLOW) {
        Err(Errno::EINVAL) => Err(io::Error::other(format!(
            "its owner {uid}:{gid} is outside the ids of this user namespace; run danso as root"
        ))),
        other => Ok(other?),
    }
}

fn set_time(parent: &OwnedFd, name: &OsStr, with: &Attributes) -> io::Result<()> {
    Ok(utimensat(parent, name, &with.modified, &with.modified, UtimensatFlags::NoFollowSymlink)?)
}

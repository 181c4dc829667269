//! [`Detached`]: a mount that is made outside of a root directory, and attached inside of it.

use std::ffi::CString;
use std::fs::{self, File};
use std::io;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, FromRawFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use nix::errno::Errno;
use nix::mount::{MsFlags, mount};
use nix::sys::stat::{Mode, SFlag, mknod};

use super::{about, copy};

/// No set-user-ID programs, and no devices.
pub(super) const FILES: u64 = libc::MOUNT_ATTR_NOSUID | libc::MOUNT_ATTR_NODEV;
pub(super) const READ_ONLY: u64 = libc::MOUNT_ATTR_RDONLY;

/// See the [module](self).
pub(super) struct Detached(File);

impl Detached {
    /// A bind mount of `path` with these attributes. A symbolic link at its end is not followed.
    pub(super) fn new(path: &Path, attributes: u64) -> io::Result<Detached> {
        let name = CString::new(path.as_os_str().as_bytes())?;
        let flags =
            libc::OPEN_TREE_CLONE | (libc::O_CLOEXEC | libc::AT_SYMLINK_NOFOLLOW).cast_unsigned();
        // SAFETY: the name is a live C string.
        let fd =
            unsafe { libc::syscall(libc::SYS_open_tree, libc::AT_FDCWD, name.as_ptr(), flags) };
        let fd = Errno::result(fd).map_err(about(path.display()))?;
        // SAFETY: the kernel has just created this descriptor, and nothing else owns it.
        let fd = unsafe { OwnedFd::from_raw_fd(fd as i32) };
        let change =
            libc::mount_attr { attr_set: attributes, attr_clr: 0, propagation: 0, userns_fd: 0 };
        let (raw, empty, size) = (fd.as_raw_fd(), c"".as_ptr(), size_of_val(&change));
        // SAFETY: the kernel only reads the structure, which has this size.
        let set = unsafe {
            libc::syscall(
                libc::SYS_mount_setattr,
                raw,
                empty,
                libc::AT_EMPTY_PATH,
                &raw const change,
                size,
            )
        };
        Errno::result(set).map_err(about("set the attributes of a mount (Linux 5.12)"))?;
        Ok(Detached(fd.into()))
    }

    /// Mounts it at `path`, which is created if it does not exist.
    pub(super) fn attach(self, path: &Path) -> io::Result<()> {
        let attach = || -> io::Result<()> {
            if self.0.metadata()?.is_dir() {
                fs::create_dir_all(path)?;
            } else if !path.exists() {
                path.parent().map_or(Ok(()), fs::create_dir_all)?;
                if path.is_symlink() {
                    fs::remove_file(path)?;
                }
                File::create(path)?;
            }
            let name = CString::new(path.as_os_str().as_bytes())?;
            let flags = libc::MOVE_MOUNT_F_EMPTY_PATH | libc::MOVE_MOUNT_T_SYMLINKS;
            let (from, empty) = (self.0.as_raw_fd(), c"".as_ptr());
            // SAFETY: both names are live C strings.
            let moved = unsafe {
                libc::syscall(
                    libc::SYS_move_mount,
                    from,
                    empty,
                    libc::AT_FDCWD,
                    name.as_ptr(),
                    flags,
                )
            };
            Ok(Errno::result(moved).map(drop)?)
        };
        attach().map_err(about(format!("mount {}", path.display())))
    }
}

impl AsFd for Detached {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

/// Mounts an empty tmpfs at `path`, which is created if it does not exist.
pub(super) fn tmpfs(path: &Path, options: &str) -> io::Result<()> {
    fs::create_dir_all(path).map_err(about(path.display()))?;
    let flags = MsFlags::MS_NOSUID | MsFlags::MS_NODEV;
    mount(Some("tmpfs"), path, Some("tmpfs"), flags, Some(options)).map_err(about(path.display()))
}

/// Mounts an overlay of `layers` whose changes are kept in `folder`, and returns its path. It
/// does not show the path `hidden` of the top layer.
pub(super) fn overlay(
    layers: &[PathBuf],
    folder: &Path,
    hidden: Option<&Path>,
) -> io::Result<PathBuf> {
    let [upper, work, merged] = ["upper", "work", "merged"].map(|name| folder.join(name));
    let top = layers.first().ok_or_else(|| io::Error::other("the image has no layers"))?;
    if !upper.exists() {
        fs::create_dir_all(&upper)?;
        copy::attributes(&top.metadata().map_err(about(top.display()))?, &upper)?;
        fs::create_dir(&merged)?;
        hidden.map_or(Ok(()), |path| whiteout(top, &upper, path))?;
    }
    // A volatile mount leaves a mark there that prevents the next one.
    if work.exists() {
        fs::remove_dir_all(&work)?;
    }
    fs::create_dir(&work)?;
    // Descriptors have short names without commas or colons.
    let open = |path: &PathBuf| File::open(path).map_err(about(path.display()));
    let name = |file: &File| format!("/proc/self/fd/{}", file.as_raw_fd());
    let lower = layers.iter().map(open).collect::<io::Result<Vec<_>>>()?;
    let lower_names: Vec<_> = lower.iter().map(name).collect();
    let (upper, work) = (open(&upper)?, open(&work)?);
    // Without `volatile`, the end of a node would sync the file system of the run folder.
    let options = format!(
        "userxattr,volatile,index=off,lowerdir={},upperdir={},workdir={}",
        lower_names.join(":"),
        name(&upper),
        name(&work),
    );
    let mounted =
        mount(Some("overlay"), &merged, Some("overlay"), MsFlags::MS_NODEV, Some(&*options));
    mounted.map_err(about(
        "mount an overlay, which needs Linux 5.12, and --out and the cache on a local file system",
    ))?;
    Ok(merged)
}

/// Marks `path` of the layer `lower` as removed in the empty layer `upper`.
fn whiteout(lower: &Path, upper: &Path, path: &Path) -> io::Result<()> {
    for folder in path.ancestors().skip(1) {
        fs::create_dir_all(upper.join(folder))?;
        copy::attributes(&lower.join(folder).metadata()?, &upper.join(folder))?;
    }
    Ok(mknod(&upper.join(path), SFlag::S_IFCHR, Mode::empty(), 0)?)
}

/// Lets no descriptor but the first three reach the next program.
pub(super) fn close_on_exec() -> io::Result<()> {
    // SAFETY: this only sets a flag of descriptors.
    let set =
        unsafe { libc::syscall(libc::SYS_close_range, 3, u32::MAX, libc::CLOSE_RANGE_CLOEXEC) };
    Ok(Errno::result(set).map(drop)?)
}

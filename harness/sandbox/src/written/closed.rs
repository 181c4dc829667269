//! [`ClosedFiles`]: the files that a node has written and closed, from fanotify(7). A mark on a mount
//! reports only access through that mount, and so only processes in the node's mount namespace.

use std::collections::BTreeSet;
use std::ffi::CString;
use std::fs::{self, File};
use std::io::{self, Read};
use std::mem::offset_of;
use std::os::fd::{AsRawFd, FromRawFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use libc::fanotify_event_metadata as Event;
use nix::errno::Errno;
use nix::unistd::Pid;

use super::{Written, is_new_data};

/// The mounts of these folders are watched.
const FOLDERS: [&str; 7] = ["/", "/home", "/opt", "/srv", "/tmp", "/var/lib", "/var/tmp"];
/// The length of the kernel's queue, and the most paths that are kept.
const MAX_EVENTS: usize = 16_384;

/// The files that a node has written and closed.
pub struct ClosedFiles {
    events: File,
    paths: BTreeSet<PathBuf>,
}

impl ClosedFiles {
    /// Watches the mount namespace of `pid`, including the mounts of `more` folders.
    ///
    /// # Errors
    /// Without `CAP_SYS_ADMIN`, or if that namespace is also this process's.
    pub fn watch(pid: Pid, more: &[PathBuf]) -> io::Result<ClosedFiles> {
        if fs::read_link(format!("/proc/{pid}/ns/mnt"))? == fs::read_link("/proc/self/ns/mnt")? {
            return Err(io::Error::other("it has no mount namespace of its own"));
        }
        let open = (libc::O_RDONLY | libc::O_CLOEXEC | libc::O_NONBLOCK).cast_unsigned();
        // SAFETY: this call takes numbers only.
        let fd = Errno::result(unsafe {
            libc::fanotify_init(libc::FAN_CLOEXEC | libc::FAN_NONBLOCK, open)
        })?;
        // SAFETY: the kernel has just created this descriptor, and nothing else owns it.
        let events = unsafe { File::from_raw_fd(fd) };
        let root = format!("/proc/{pid}/root");
        let folders = FOLDERS.iter().map(Path::new).chain(more.iter().map(PathBuf::as_path));
        // A symbolic link could lead out of the namespace.
        for folder in folders.filter_map(|folder| folder.canonicalize().ok()) {
            let path = CString::new([root.as_bytes(), folder.as_os_str().as_bytes()].concat())?;
            let flags = libc::FAN_MARK_ADD | libc::FAN_MARK_MOUNT;
            // SAFETY: the path is a live C string.
            Errno::result(unsafe {
                libc::fanotify_mark(fd, flags, libc::FAN_CLOSE_WRITE, libc::AT_FDCWD, path.as_ptr())
            })?;
        }
        Ok(ClosedFiles { events, paths: BTreeSet::new() })
    }

    /// Those that still exist, and have data that was written since `time`.
    pub fn written(&mut self, time: SystemTime) -> Vec<Written> {
        for _ in self.paths.len()..MAX_EVENTS {
            match self.next_path() {
                Ok(path) => self.paths.extend(path),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                // The file was removed or replaced.
                Err(_) => {}
            }
        }
        let written = |path: &PathBuf| {
            let file = path.metadata().ok()?;
            is_new_data(path, &file, time).then(|| (file.len(), path.clone()))
        };
        self.paths.iter().filter_map(written).collect()
    }

    /// The file of the next event, if this process sees it at the same path.
    fn next_path(&mut self) -> io::Result<Option<PathBuf>> {
        let mut event = [0; size_of::<Event>()];
        self.events.read_exact(&mut event)?;
        let fd = event[offset_of!(Event, fd)..].first_chunk().map(|fd| i32::from_ne_bytes(*fd));
        // An overflow of the queue has no descriptor.
        let Some(fd) = fd.filter(|fd| *fd >= 0) else { return Ok(None) };
        // SAFETY: the kernel has created this descriptor for the event, and nothing else owns it.
        let file = unsafe { File::from_raw_fd(fd) };
        let path = fs::read_link(format!("/proc/self/fd/{}", file.as_raw_fd()))?;
        let [theirs, ours] = [file.metadata()?, path.metadata()?].map(|it| (it.dev(), it.ino()));
        Ok((theirs == ours).then_some(path))
    }
}

//! [`MountNamespace`]: a mount namespace of a helper process, which other processes can enter.

use std::ffi::CString;
use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use nix::fcntl::{OFlag, open};
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::stat::Mode;
use nix::unistd::{chdir, fchdir, getegid, geteuid};

/// Keeps the namespace and its mounts as long as it exists.
#[derive(Clone, Debug)]
pub struct MountNamespace {
    mounts: Arc<OwnedFd>,
    /// The user namespace that owns it, if that is not the controller's.
    users: Option<Arc<OwnedFd>>,
}

impl MountNamespace {
    /// Opens the namespace `/proc/PID/FILE`, which belongs to the user namespace of that process.
    pub(crate) fn open(pid: i32, file: &str) -> io::Result<MountNamespace> {
        let mounts = Arc::new(File::open(format!("/proc/{pid}/{file}"))?.into());
        let users = format!("/proc/{pid}/ns/user");
        if std::fs::read_link(&users)? == std::fs::read_link("/proc/self/ns/user")? {
            return Ok(MountNamespace { mounts, users: None });
        }
        Ok(MountNamespace { mounts, users: Some(Arc::new(File::open(users)?.into())) })
    }

    /// Its descriptor.
    pub fn mounts(&self) -> RawFd {
        self.mounts.as_raw_fd()
    }

    /// The descriptor of the user namespace that a process must enter first, if any.
    pub fn users(&self) -> Option<RawFd> {
        self.users.as_ref().map(AsRawFd::as_raw_fd)
    }

    /// Makes `command` start in this namespace, with the working directory it would have outside.
    pub(crate) fn enter_before(&self, command: &mut Command) {
        let dir = std::path::absolute(command.get_current_dir().unwrap_or(Path::new("."))).ok();
        let dir = dir.and_then(|dir| CString::new(dir.into_os_string().into_vec()).ok());
        let MountNamespace { mounts, users } = self.clone();
        let enter = move || {
            let outside = open(c".", OFlag::O_PATH | OFlag::O_CLOEXEC, Mode::empty());
            if let Some(users) = &users {
                setns(users, CloneFlags::CLONE_NEWUSER)?;
            }
            // This changes the working directory to the root.
            setns(&mounts, CloneFlags::CLONE_NEWNS)?;
            match (&dir, outside) {
                (Some(dir), _) if chdir(dir.as_c_str()).is_ok() => Ok(()),
                // Its path leads through a folder that this user may not enter.
                (_, Ok(outside)) => Ok(fchdir(outside)?),
                // The user may not enter the directory itself, so no relative path worked before.
                (_, Err(_)) => Ok(()),
            }
        };
        // SAFETY: between fork and exec only open, setns, chdir, fchdir and close are called, which
        // are async-signal-safe; nothing allocates, no lock is taken.
        unsafe { command.pre_exec(enter) };
    }
}

/// Moves this process into a new mount namespace: mounts of the machine still propagate into it,
/// its own mounts do not propagate out. With `or_user` it creates a user namespace too if that is
/// necessary.
pub(crate) fn create(or_user: bool) -> io::Result<()> {
    match unshare(CloneFlags::CLONE_NEWNS) {
        Err(_) if or_user => {
            let (user, group) = (geteuid(), getegid());
            unshare(CloneFlags::CLONE_NEWUSER | CloneFlags::CLONE_NEWNS)?;
            std::fs::write("/proc/self/setgroups", "deny")?;
            std::fs::write("/proc/self/uid_map", format!("{user} {user} 1"))?;
            std::fs::write("/proc/self/gid_map", format!("{group} {group} 1"))?;
        }
        created => created?,
    }
    let none: Option<&str> = None;
    Ok(mount(none, "/", none, MsFlags::MS_REC | MsFlags::MS_SLAVE, none)?)
}

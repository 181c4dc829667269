//! Inspects the processes of other users. The root of a container usually lacks `CAP_SYS_PTRACE` and
//! `CAP_SYS_RESOURCE`. Without them, the kernel demands the user and the group of the process, so a
//! thread assumes those. It keeps its effective user, and with it its other capabilities.
//!
//! That fails for a process that has changed its user and not yet started another program.

use std::os::unix::fs::MetadataExt;
use std::{fs, io, thread};

use nix::errno::Errno;
use nix::sys::prctl::{get_pdeathsig, set_dumpable, set_pdeathsig};
use nix::unistd::{Pid, geteuid};

use crate::{Unavailable, caps};

/// The user and the group of a process.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Owner {
    pub(crate) user: u32,
    pub(crate) group: u32,
}

impl Owner {
    /// `None` if the process has ended.
    pub(crate) fn of(pid: Pid) -> Option<Owner> {
        let folder = fs::metadata(format!("/proc/{pid}")).ok()?;
        Some(Owner { user: folder.uid(), group: folder.gid() })
    }

    /// Makes them the real IDs of the calling thread, which suffices for ptrace and prlimit.
    pub(crate) fn assume(self) -> nix::Result<()> {
        for (call, id) in [(libc::SYS_setresgid, self.group), (libc::SYS_setresuid, self.user)] {
            // SAFETY: all arguments are numbers. The C library's functions would change all threads.
            Errno::result(unsafe { libc::syscall(call, id, u32::MAX, u32::MAX) })?;
        }
        Ok(())
    }

    /// Also makes them its IDs for files, which /proc demands.
    pub(crate) fn assume_for_files(self) -> nix::Result<()> {
        self.assume()?;
        let death_signal = get_pdeathsig()?;
        for (call, id) in [(libc::SYS_setfsgid, self.group), (libc::SYS_setfsuid, self.user)] {
            // SAFETY: as above. These calls report no error.
            unsafe { libc::syscall(call, id) };
        }
        // The kernel has reset both.
        set_pdeathsig(death_signal)?;
        set_dumpable(true)
    }
}

/// Whether this process is root, but may not trace the processes of other users.
pub(crate) fn is_restricted_root() -> bool {
    geteuid().is_root() && !caps::has(caps::SYS_PTRACE)
}

/// Calls `work` on a thread of its own, whose IDs `work` may change.
pub(crate) fn on_own_thread<T: Send>(work: impl FnOnce() -> io::Result<T> + Send) -> io::Result<T> {
    thread::scope(|scope| {
        let thread = thread::Builder::new().spawn_scoped(scope, work)?;
        thread.join().unwrap_or_else(|_| Err(io::Error::other("a thread panicked")))
    })
}

/// Calls `work`, which reads the files of a process in /proc, with the IDs that this needs.
pub(crate) fn inspect<T: Send>(
    pid: Pid,
    work: impl FnOnce() -> io::Result<T> + Send,
) -> io::Result<T> {
    match Owner::of(pid) {
        Some(owner) if is_restricted_root() && (owner.user, owner.group) != (0, 0) => {
            on_own_thread(|| {
                owner.assume_for_files()?;
                work()
            })
        }
        _ => work(),
    }
}

/// Whether danso can inspect a program that changes its user itself.
///
/// # Errors
/// The obstacle, and how to avoid it.
pub fn probe_change_of_user() -> Result<(), Unavailable> {
    if !is_restricted_root() {
        return Ok(());
    }
    Err(Unavailable::new(
        "without CAP_SYS_PTRACE, danso cannot inspect a program after it has changed its user",
        "let danso start it as that user, with the key `user`, or add the capability (in a \
         container: --cap-add SYS_PTRACE)",
    ))
}

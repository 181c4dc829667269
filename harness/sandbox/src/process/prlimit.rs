//! The resource limits of another process.

use std::os::unix::fs::MetadataExt;
use std::{fs, io, thread};

use nix::errno::Errno;
use nix::unistd::Pid;

/// Prevents a core dump of a process. With a limit of 1, the kernel does not pipe one to a program either.
pub(super) fn forbid_core_dump(pid: Pid) -> io::Result<()> {
    let Some(old) = prlimit(pid, libc::RLIMIT_CORE, None)? else { return Ok(()) };
    let limit = libc::rlimit { rlim_cur: old.rlim_max.min(1), ..old };
    prlimit(pid, libc::RLIMIT_CORE, Some(limit)).map(drop)
}

/// Returns the previous limit; `None` if the process is gone.
pub(super) fn prlimit(
    pid: Pid,
    resource: libc::__rlimit_resource_t,
    new: Option<libc::rlimit>,
) -> io::Result<Option<libc::rlimit>> {
    let call = move || {
        let mut old = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
        let new = new.as_ref().map_or(std::ptr::null(), std::ptr::from_ref);
        // SAFETY: both are live values of the type that the kernel expects, or null.
        let done = unsafe { libc::prlimit(pid.as_raw(), resource, new, &mut old) };
        Errno::result(done).map(|_| old)
    };
    let done = match call() {
        Err(Errno::EPERM) => as_owner(pid, call),
        done => done,
    };
    match done {
        Err(Errno::ESRCH) => Ok(None),
        done => Ok(Some(done?)),
    }
}

/// Calls `work` on a thread with the real user and group of a process. The root of a container
/// usually lacks `CAP_SYS_RESOURCE`, without which the kernel demands that.
fn as_owner<T: Send>(pid: Pid, work: impl FnOnce() -> nix::Result<T> + Send) -> nix::Result<T> {
    let owner = fs::metadata(format!("/proc/{pid}")).map_err(|_| Errno::ESRCH)?;
    let changed = || {
        for (call, id) in [(libc::SYS_setresgid, owner.gid()), (libc::SYS_setresuid, owner.uid())] {
            // SAFETY: all arguments are numbers. The C library's functions would change all threads.
            Errno::result(unsafe { libc::syscall(call, id, u32::MAX, u32::MAX) })?;
        }
        work()
    };
    thread::scope(|scope| {
        let thread = thread::Builder::new().spawn_scoped(scope, changed);
        thread.map_err(|_| Errno::EAGAIN)?.join().unwrap_or(Err(Errno::ECANCELED))
    })
}

//! The resource limits of another process.

use std::io;

use nix::errno::Errno;
use nix::unistd::Pid;

use crate::owner::{self, Owner};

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
        Err(Errno::EPERM) => owner::on_own_thread(|| {
            Owner::of(pid).ok_or(Errno::ESRCH)?.assume()?;
            Ok(call()?)
        }),
        done => done.map_err(io::Error::from),
    };
    match done {
        Err(error) if error.raw_os_error() == Some(libc::ESRCH) => Ok(None),
        done => done.map(Some),
    }
}

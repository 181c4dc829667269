//! The calls of a tracer that nix does not offer in this form.

use std::io;

use nix::errno::Errno;
use nix::unistd::Pid;

/// The signal of a stop at a system call, with `PTRACE_O_TRACESYSGOOD`.
pub(crate) const SYSCALL_STOP: i32 = libc::SIGTRAP | 0x80;
/// Requests that libc does not define on all platforms.
pub(crate) const LISTEN: libc::c_uint = 0x4208;
const GET_SYSCALL_INFO: libc::c_uint = 0x420e;

/// Waits until a tracee or a child of this thread has stopped or ended, and returns its id.
pub(crate) fn wait_for_event() -> io::Result<u32> {
    let flags = libc::WEXITED | libc::WNOWAIT | libc::__WALL | libc::__WNOTHREAD;
    loop {
        // SAFETY: all zero is a valid `siginfo_t`, and the kernel fills in the status of a child.
        let (result, pid) = unsafe {
            let mut info: libc::siginfo_t = std::mem::zeroed();
            (libc::waitid(libc::P_ALL, 0, &raw mut info, flags), info.si_pid())
        };
        match Errno::result(result) {
            Ok(_) => return Ok(pid.cast_unsigned()),
            Err(Errno::EINTR) => {}
            Err(errno) => return Err(errno.into()),
        }
    }
}

/// A tracee of this thread that has stopped or ended, and its wait status, which nix cannot represent for
/// real-time signals. `__WCLONE` leaves out the sentinel.
pub(crate) fn take_event() -> Option<(Pid, i32)> {
    let mut status = 0;
    let flags = libc::WNOHANG | libc::__WCLONE | libc::__WNOTHREAD;
    // SAFETY: the status is a live integer.
    let pid = unsafe { libc::waitpid(-1, &raw mut status, flags) };
    (pid > 0).then(|| (Pid::from_raw(pid), status))
}

/// The result of the call at which a thread has stopped; `None` at its entry.
pub(crate) fn call_result(thread: Pid) -> nix::Result<Option<i64>> {
    /// The beginning of `struct ptrace_syscall_info`.
    #[derive(Default)]
    #[repr(C)]
    struct SyscallInfo {
        op: u8,
        _arch: u32,
        _pointers: [u64; 2],
        result: i64,
    }
    const EXIT: u8 = 2;
    let mut info = SyscallInfo::default();
    request(
        GET_SYSCALL_INFO,
        thread,
        size_of::<SyscallInfo>(),
        (&raw mut info).expose_provenance(),
    )?;
    Ok((info.op == EXIT).then_some(info.result))
}

pub(crate) fn request(
    request: libc::c_uint,
    thread: Pid,
    address: usize,
    data: usize,
) -> nix::Result<()> {
    // SAFETY: the requests of this crate take numbers, or a live buffer with its size.
    Errno::result(unsafe { libc::ptrace(request as _, thread.as_raw(), address, data) }).map(drop)
}

/// The wait status of a child or a traced thread, if it has a new one. nix cannot represent real-time
/// signals.
pub(crate) fn status_of(pid: Pid) -> nix::Result<Option<i32>> {
    Ok(take_status(pid.as_raw())?.map(|(_, status)| status))
}

/// Any child or traced thread that has a new wait status, and that status.
pub(crate) fn next_status() -> nix::Result<Option<(Pid, i32)>> {
    take_status(-1)
}

fn take_status(pid: libc::pid_t) -> nix::Result<Option<(Pid, i32)>> {
    let mut status = 0;
    // SAFETY: the kernel writes one number.
    let found = unsafe { libc::waitpid(pid, &raw mut status, libc::WNOHANG | libc::__WALL) };
    Ok((Errno::result(found)? > 0).then(|| (Pid::from_raw(found), status)))
}

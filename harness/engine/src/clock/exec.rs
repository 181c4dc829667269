//! [`ExecFollower`]: intercepts every later `execve` in a process tree, without tracing anything
//! else.
//!
//! A seccomp filter, inherited by all descendants, notifies us of `execve` and of no other call.
//! The follower seizes the calling thread, lets the call proceed, and patches and releases the new
//! program when the call ends: the process is traced for a fifth of a millisecond. If the follower
//! exits, every later `execve` of the tree fails with ENOSYS: it must run as long as the node.

use std::collections::VecDeque;
use std::io;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, FromRawFd, OwnedFd};
use std::path::PathBuf;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::ptrace::{self, Options};
use nix::sys::wait::{Id, WaitPidFlag, WaitStatus, waitid, waitpid};
use nix::unistd::Pid;

use super::arch::AUDIT_ARCH;
use super::patch::{Method, detach, patch};
use super::tracee::{PatchError, process_of, stop};

/// The seccomp filter that selects the calls to report.
#[derive(Debug)]
pub(super) struct Filter {
    program: Vec<libc::sock_filter>,
}

impl Filter {
    pub(super) fn new() -> Filter {
        let statement = |code, k| libc::sock_filter { code, jt: 0, jf: 0, k };
        let jump = |k, jt, jf| libc::sock_filter { code: EQUAL, jt, jf, k };
        let program = vec![
            statement(LOAD, ARCH_AT),
            jump(AUDIT_ARCH, 1, 0),
            statement(RETURN, libc::SECCOMP_RET_ALLOW),
            statement(LOAD, NUMBER_AT),
            jump(libc::SYS_execve as u32, 1, 0),
            jump(libc::SYS_execveat as u32, 0, 1),
            statement(RETURN, libc::SECCOMP_RET_USER_NOTIF),
            statement(RETURN, libc::SECCOMP_RET_ALLOW),
        ];
        Filter { program }
    }

    /// Installs the filter in this process permanently. Makes async-signal-safe calls only.
    pub(super) fn install(&self) -> io::Result<OwnedFd> {
        match self.listener() {
            Err(error) if error.raw_os_error() == Some(libc::EACCES) => {
                // Without privileges, the kernel requires that the process can never gain any.
                // SAFETY: this sets a flag of this process.
                if unsafe { libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) } < 0 {
                    return Err(io::Error::last_os_error());
                }
                self.listener()
            }
            result => result,
        }
    }

    fn listener(&self) -> io::Result<OwnedFd> {
        let program = libc::sock_fprog {
            len: self.program.len() as u16,
            filter: self.program.as_ptr().cast_mut(),
        };
        // A signal must not cancel a notification that was already received, because the caller is
        // being seized by then. Kernels before 5.19 do not support this flag and return EINVAL.
        let flags = libc::SECCOMP_FILTER_FLAG_NEW_LISTENER | WAIT_KILLABLE_RECV;
        // SAFETY: the kernel reads the program, which is valid until the call returns.
        let fd = unsafe {
            libc::syscall(
                libc::SYS_seccomp,
                libc::SECCOMP_SET_MODE_FILTER,
                flags,
                &raw const program,
            )
        };
        if fd < 0 {
            return Err(io::Error::last_os_error());
        }
        // SAFETY: the kernel has just created this descriptor, and nothing else owns it.
        Ok(unsafe { OwnedFd::from_raw_fd(fd as i32) })
    }
}

const LOAD: u16 = (libc::BPF_LD | libc::BPF_W | libc::BPF_ABS) as u16;
const EQUAL: u16 = (libc::BPF_JMP | libc::BPF_JEQ | libc::BPF_K) as u16;
const RETURN: u16 = (libc::BPF_RET | libc::BPF_K) as u16;
/// Offsets in `struct seccomp_data`, the input of a filter.
const NUMBER_AT: u32 = 0;
const ARCH_AT: u32 = 4;
const WAIT_KILLABLE_RECV: libc::c_ulong = 1 << 5;

/// The result of one `execve`.
#[derive(Debug)]
pub struct ExecResult {
    /// The calling process.
    pub pid: Pid,
    /// How the new program was patched; `None` if the call failed and the old program continues.
    pub result: Result<Option<Method>, PatchError>,
}

/// See the [module](self).
#[derive(Debug)]
pub struct ExecFollower {
    listener: OwnedFd,
    page: PathBuf,
    best: Method,
    /// Calls handled while waiting for a particular one, and not yet returned by
    /// [`ExecFollower::handle`].
    met: VecDeque<ExecResult>,
}

impl AsFd for ExecFollower {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.listener.as_fd()
    }
}

impl ExecFollower {
    pub(super) fn new(listener: OwnedFd, page: PathBuf, best: Method) -> ExecFollower {
        ExecFollower { listener, page, best, met: VecDeque::new() }
    }

    /// Handles one `execve`. To be called when the listener is readable, always on the same thread.
    /// Returns `None` if no call was pending. Takes about 0.2 ms in addition to the call.
    ///
    /// # Errors
    /// `UnexpectedEof` if no process is left in the tree. Otherwise the listener has failed, and
    /// every later `execve` of the tree fails.
    pub fn handle(&mut self) -> io::Result<Option<ExecResult>> {
        if let Some(met) = self.met.pop_front() {
            return Ok(Some(met));
        }
        self.handle_next()
    }

    fn handle_next(&mut self) -> io::Result<Option<ExecResult>> {
        // Some kernels block forever in the receive call if no process is left.
        let mut ready = [PollFd::new(self.listener.as_fd(), PollFlags::POLLIN)];
        match poll(&mut ready, PollTimeout::ZERO) {
            Ok(0) | Err(Errno::EINTR) => return Ok(None),
            Ok(_) => {}
            Err(error) => return Err(error.into()),
        }
        if ready[0].revents().is_some_and(|r| !r.contains(PollFlags::POLLIN)) {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let mut reported = Notification::default();
        if let Err(error) = ioctl(self.listener.as_fd(), NOTIF_RECV, &mut reported) {
            // The caller was killed before the notification was received.
            let vanished = matches!(error, Errno::ENOENT | Errno::EINTR | Errno::EAGAIN);
            return if vanished { Ok(None) } else { Err(error.into()) };
        }
        let thread = Pid::from_raw(reported.pid.cast_signed());
        let options = Options::PTRACE_O_TRACEEXEC | Options::PTRACE_O_TRACESYSGOOD;
        let process = process_of(thread);
        let seized = ptrace::seize(thread, options).and_then(|()| ptrace::interrupt(thread));
        let mut answer =
            NotificationResponse { id: reported.id, value: 0, error: 0, flags: FLAG_CONTINUE };
        let answered = ioctl(self.listener.as_fd(), NOTIF_SEND, &mut answer);
        if let Err(error) = seized {
            let result = Err(PatchError::new(process, "tracing a program about to start", error));
            return Ok(Some(ExecResult { pid: process, result }));
        }
        if let Err(error) = answered
            && error != Errno::ENOENT
        {
            let _ = ptrace::detach(thread, None);
            return Err(error.into());
        }
        let result = self.patch_after_exec(thread, process);
        Ok(Some(ExecResult { pid: process, result }))
    }

    /// Waits for the end of the `execve` of a seized thread, then patches the new program.
    fn patch_after_exec(&self, thread: Pid, process: Pid) -> Result<Option<Method>, PatchError> {
        // If a thread other than the main thread calls `execve` and it succeeds, the thread takes
        // over the process ID of the main thread.
        let (pid, status) =
            if thread == process { (thread, stop(thread)?) } else { either(thread, process)? };
        match status {
            WaitStatus::PtraceEvent(_, _, libc::PTRACE_EVENT_EXEC) => {}
            // The call failed, and the thread stopped before it returned to the program.
            WaitStatus::Stopped(_, signal) => {
                let gone = ptrace::detach(pid, Some(signal));
                return gone
                    .map(|()| None)
                    .map_err(|e| PatchError::new(pid, "detaching from it", e));
            }
            _ => {
                let gone = ptrace::detach(pid, None);
                return gone
                    .map(|()| None)
                    .map_err(|e| PatchError::new(pid, "detaching from it", e));
            }
        }
        // The process is still inside the call, whose result would overwrite our registers:
        // continue to the end of the call.
        ptrace::syscall(pid, None).map_err(|e| PatchError::new(pid, "the end of execve", e))?;
        stop(pid)?;
        let patched = patch(pid, &self.page, self.best);
        detach(pid, &patched)?;
        patched.map(Some)
    }
}

/// Waits until one of the two stops.
fn either(thread: Pid, process: Pid) -> Result<(Pid, WaitStatus), PatchError> {
    let flags = WaitPidFlag::__WALL | WaitPidFlag::WNOHANG | WaitPidFlag::WSTOPPED;
    loop {
        let mut known = false;
        for pid in [thread, process] {
            match waitpid(pid, Some(flags)) {
                Ok(WaitStatus::StillAlive) | Err(Errno::EINTR) => known = true,
                Ok(WaitStatus::Exited(..) | WaitStatus::Signaled(..)) => {
                    return Err(PatchError::Gone(pid));
                }
                Ok(status) => return Ok((pid, status)),
                Err(_) => {}
            }
        }
        if !known {
            return Err(PatchError::Gone(process));
        }
        std::thread::sleep(std::time::Duration::from_micros(50));
    }
}

/// Waits for the first successful `execve` of `pid` and handles it.
pub(super) fn first(follower: &mut ExecFollower, pid: Pid) -> Result<Method, PatchError> {
    loop {
        let mut ready = [PollFd::new(follower.listener.as_fd(), PollFlags::POLLIN)];
        match poll(&mut ready, PollTimeout::from(20_u8)) {
            Ok(0) | Err(Errno::EINTR) => {
                // The process may have exited before it called `execve`. `WNOWAIT` leaves its exit
                // status for the parent.
                let ended = WaitPidFlag::WEXITED | WaitPidFlag::WNOHANG | WaitPidFlag::WNOWAIT;
                match waitid(Id::Pid(pid), ended) {
                    Ok(WaitStatus::StillAlive) | Err(Errno::EINTR) => continue,
                    _ => return Err(PatchError::Gone(pid)),
                }
            }
            Ok(_) => {}
            Err(error) => return Err(PatchError::new(pid, "its listener", error)),
        }
        let met = match follower.handle_next() {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                return Err(PatchError::Gone(pid));
            }
            met => met.map_err(PatchError::io("its listener"))?,
        };
        match met {
            Some(ExecResult { pid: who, result }) if who == pid => {
                // `execvp` tries each directory of PATH: after a failure, either the next attempt
                // or the exit of the process follows.
                if let Some(method) = result? {
                    return Ok(method);
                }
            }
            Some(other) => follower.met.push_back(other),
            None => {}
        }
    }
}

#[repr(C)]
#[derive(Default)]
struct Notification {
    id: u64,
    pid: u32,
    flags: u32,
    number: i32,
    arch: u32,
    instruction: u64,
    args: [u64; 6],
}

#[repr(C)]
struct NotificationResponse {
    id: u64,
    value: i64,
    error: i32,
    flags: u32,
}

/// `SECCOMP_USER_NOTIF_FLAG_CONTINUE`.
const FLAG_CONTINUE: u32 = 1;
const NOTIF_RECV: libc::Ioctl = request(0, size_of::<Notification>());
const NOTIF_SEND: libc::Ioctl = request(1, size_of::<NotificationResponse>());

/// `_IOWR('!', number, size)`.
const fn request(number: u32, size: usize) -> libc::Ioctl {
    (3 << 30 | (size as u32) << 16 | (b'!' as u32) << 8 | number) as libc::Ioctl
}

fn ioctl<T>(fd: BorrowedFd<'_>, request: libc::Ioctl, argument: &mut T) -> Result<(), Errno> {
    // SAFETY: the request encodes the size of its argument, which is valid until the call returns.
    match unsafe { libc::ioctl(fd.as_raw_fd(), request, std::ptr::from_mut(argument)) } {
        0.. => Ok(()),
        _ => Err(Errno::last()),
    }
}

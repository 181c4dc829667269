//! Whether points can be recorded on this machine: determined by stopping a call of a child process
//! and reading its path.

use std::io;
use std::os::fd::{AsFd, AsRawFd};
use std::os::unix::net::UnixStream;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::waitpid;
use nix::unistd::{ForkResult, Pid, fork};

use super::caller::Caller;
use super::calls::{Operand, rules};
use crate::Unavailable;
use crate::seccomp::{Filter, Listener, handover, unfiltered};

/// How long the child may take to make its call, in milliseconds.
const TIMEOUT_MS: u16 = 20_000;

/// Whether nodes on this machine can be stopped at points.
///
/// # Errors
/// The obstacle, and how to remove it.
pub fn probe() -> Result<(), Unavailable> {
    if !unfiltered::has_filter() {
        return try_call();
    }
    let trial =
        unfiltered::spawn_unfiltered("trial", try_call).map_err(|it| no_notifications(&it))?;
    trial.join().unwrap_or_else(|_| Err(no_notifications(&io::Error::other("the trial panicked"))))
}

fn try_call() -> Result<(), Unavailable> {
    let (child, socket) = start_child().map_err(|error| no_notifications(&error))?;
    let result = inspect_call(&socket);
    // It may have exited already.
    let _ = kill(child, Signal::SIGKILL);
    while waitpid(child, None) == Err(Errno::EINTR) {}
    result
}

/// Whether there are also `send` points, for which the sockets of nodes must be inspected.
///
/// # Errors
/// The obstacle, and how to remove it.
pub fn probe_sockets() -> Result<(), Unavailable> {
    probe()?;
    let copied = UnixStream::pair().and_then(|(socket, _)| {
        let args = [socket.as_raw_fd().cast_unsigned().into(); 6];
        Caller { thread: Pid::this(), args }.duplicate(0)
    });
    copied.map(drop).map_err(|error| {
        Unavailable::new(
            format!("the sockets of nodes cannot be inspected: {error}"),
            "allow the system call pidfd_getfd (in a container: --cap-add SYS_PTRACE)",
        )
    })
}

/// Starts a child that sends its listener to the socket, and then makes a call that is stopped.
fn start_child() -> io::Result<(Pid, UnixStream)> {
    let filter = Filter::new(&rules());
    let (theirs, ours) = UnixStream::pair()?;
    // SAFETY: the child makes async-signal-safe calls only.
    match unsafe { fork() }? {
        ForkResult::Child => {
            // If danso is killed, the listener in this socket must close, or the call never returns.
            drop(ours);
            let sent = handover::install_and_send(&filter, &theirs);
            // SAFETY: the path is a constant, and the descriptor is invalid, so nothing is removed.
            unsafe {
                libc::unlinkat(-1, c"point".as_ptr(), 0);
                libc::_exit(i32::from(sent.is_err()))
            }
        }
        ForkResult::Parent { child } => Ok((child, ours)),
    }
}

fn inspect_call(socket: &UnixStream) -> Result<(), Unavailable> {
    let receive = || {
        let (errno, listener) = handover::receive(socket.as_fd())?;
        let listener = Listener::new(listener.ok_or(io::Error::from_raw_os_error(errno))?);
        loop {
            let mut ready = [PollFd::new(listener.as_fd(), PollFlags::POLLIN)];
            if poll(&mut ready, PollTimeout::from(TIMEOUT_MS)) == Ok(0) {
                return Err(io::Error::from(io::ErrorKind::TimedOut));
            }
            if let Some(call) = listener.receive()? {
                return Ok((listener, call));
            }
        }
    };
    let (_listener, call) = receive().map_err(|error| no_notifications(&error))?;
    let caller = Caller { thread: call.thread(), args: call.args };
    caller.file(Operand::Path(1)).map(drop).map_err(|error| {
        Unavailable::new(
            format!("the paths in the system calls of nodes cannot be read: {error}"),
            "set kernel.yama.ptrace_scope below 2, or give danso CAP_SYS_PTRACE (in a container: \
             --cap-add SYS_PTRACE)",
        )
    })
}

fn no_notifications(error: &io::Error) -> Unavailable {
    let fix = match error.raw_os_error() {
        Some(libc::EBUSY) => {
            "another program already intercepts the system calls of danso, as some containers and \
             sandboxes do: run danso outside it"
        }
        Some(libc::EINVAL | libc::ENOSYS) => {
            "use Linux 5.19 or later with seccomp, on x86-64 or aarch64"
        }
        _ => "allow the system call seccomp (in a container: --security-opt seccomp=unconfined)",
    };
    Unavailable::new(format!("seccomp notifications are not available: {error}"), fix)
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::time::Duration;

    use nix::sys::wait::WaitStatus;

    use super::*;

    #[test]
    fn the_child_exits_if_its_listener_is_never_received() {
        danso_testing::require!(probe().is_ok(), "seccomp notifications");
        let (child, socket) = start_child().unwrap();
        let mut sent = [PollFd::new(socket.as_fd(), PollFlags::POLLIN)];
        while poll(&mut sent, PollTimeout::from(TIMEOUT_MS)) == Err(Errno::EINTR) {}
        drop(socket);
        let (sender, exited) = mpsc::channel();
        std::thread::spawn(move || sender.send(waitpid(child, None)));
        let status = exited.recv_timeout(Duration::from_millis(TIMEOUT_MS.into()));
        if status.is_err() {
            kill(child, Signal::SIGKILL).unwrap();
        }
        assert_eq!(status, Ok(Ok(WaitStatus::Exited(child, 0))));
    }
}

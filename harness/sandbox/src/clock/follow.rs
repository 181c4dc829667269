//! [`follow`]: the loop of a process that only serves an [`ExecFollower`].

use std::io;
use std::os::fd::AsFd;
use std::process::ExitCode;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, ppoll};
use nix::sys::signal::{SigSet, Signal};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::sys::time::TimeSpec;
use nix::unistd::Pid;

use super::exec::{ExecFollower, ExecResult};
use crate::helper::tools::print_error;
use crate::ptrace::next_status;

/// Handles calls until `child` has ended, or with `until_last` all processes that have the filter. Returns
/// the exit code of the child.
pub(super) fn follow(
    mut follower: ExecFollower,
    child: Option<Pid>,
    until_last: bool,
) -> io::Result<ExitCode> {
    let mask = SigSet::from(Signal::SIGCHLD);
    mask.thread_block()?;
    let statuses = SignalFd::with_flags(&mask, SfdFlags::SFD_NONBLOCK)?;
    let mut code = if child.is_some() { None } else { Some(ExitCode::SUCCESS) };
    let mut has_status = true;
    loop {
        if has_status {
            statuses.read_signal()?;
            while let Ok(Some((pid, status))) = next_status() {
                follower.notice(pid, status);
                if Some(pid) == child && !libc::WIFSTOPPED(status) {
                    code = Some(exit_code(status));
                }
            }
        }
        if let Some(code) = code
            && !until_last
        {
            return Ok(code);
        }
        let timeout = follower.attend().map(TimeSpec::from);
        let mut ready =
            [statuses.as_fd(), follower.as_fd()].map(|fd| PollFd::new(fd, PollFlags::POLLIN));
        match ppoll(&mut ready, timeout, None) {
            Ok(_) | Err(Errno::EINTR) => {}
            Err(errno) => return Err(errno.into()),
        }
        has_status = ready[0].any() == Some(true);
        if ready[1].any() != Some(true) {
            continue;
        }
        match follower.handle() {
            Ok(Some(ExecResult { pid, result: Err(error) })) => {
                print_error(&format!("clocked: {pid} has true clocks: {error}"));
            }
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => match code {
                Some(code) => return Ok(code),
                None => has_status = true,
            },
            Err(error) => return Err(error),
        }
    }
}

fn exit_code(status: i32) -> ExitCode {
    let code = if libc::WIFEXITED(status) {
        libc::WEXITSTATUS(status)
    } else {
        128 + libc::WTERMSIG(status)
    };
    ExitCode::from(code as u8)
}

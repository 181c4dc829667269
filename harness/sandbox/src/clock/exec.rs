//! [`ExecFollower`]: intercepts every later `execve` in a process tree, without tracing anything
//! else.
//!
//! A seccomp filter, inherited by all descendants, notifies us of `execve`.
//! The follower seizes the calling thread, lets the call proceed, and patches and releases the new
//! program when the call ends: the process is traced for a fifth of a millisecond. If the follower
//! exits, every later `execve` of the tree fails with ENOSYS: it must run as long as the node.
//! The same filter reports timed waits, which the follower passes to its translator.
//!
//! The notifications need Linux 5.5, and are not available if another program uses them already.
//! Then only the first program of a node has its clock, and a fault has no effect while any other
//! runs.

use std::collections::VecDeque;
use std::io;
use std::os::fd::{AsFd, BorrowedFd};
use std::path::PathBuf;
use std::time::Duration;

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::ptrace::{self, Options};
use nix::sys::wait::{Id, WaitPidFlag, WaitStatus, waitid, waitpid};
use nix::unistd::Pid;

use super::error::PatchError;
use super::patch::{Method, detach, patch};
use super::tracee::{process_of, stop};
use super::waits::Translator;
use crate::seccomp::{Listener, Notification, Rule};

/// How long a follower waits for the first call before it looks whether its child has ended.
const POLL_MILLIS: u8 = 20;

/// The calls to report.
pub(super) const RULES: [Rule; 2] = [
    Rule { number: libc::SYS_execve, conditions: &[] },
    Rule { number: libc::SYS_execveat, conditions: &[] },
];

/// Whether a stopped call is one that [`ExecFollower::follow`] handles.
pub(crate) fn is_exec(call: &Notification) -> bool {
    RULES.iter().any(|rule| rule.number == call.number())
}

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
    listener: Listener,
    page: PathBuf,
    best: Method,
    /// Whether a signal cancels a stopped call, as before Linux 5.19.
    is_interruptible: bool,
    /// Calls handled while waiting for a particular one, and not yet returned by
    /// [`ExecFollower::handle`].
    met: VecDeque<ExecResult>,
    translator: Translator,
}

impl AsFd for ExecFollower {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.listener.as_fd()
    }
}

impl ExecFollower {
    pub(super) fn new(
        listener: Listener,
        page: PathBuf,
        best: Method,
        is_interruptible: bool,
        translator: Translator,
    ) -> ExecFollower {
        ExecFollower { listener, page, best, is_interruptible, met: VecDeque::new(), translator }
    }

    /// Handles one call. To be called when the listener is readable, always on the same thread.
    /// Returns `None` unless it was an `execve`. Takes about 0.2 ms in addition to the call.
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
        match self.listener.receive()? {
            None => Ok(None),
            Some(call) if self.translate(&call)? => Ok(None),
            Some(call) if is_exec(&call) => self.follow(&call).map(Some),
            Some(call) => self.listener.resume(call.id).map(|()| None),
        }
    }

    /// Answers a stopped call if it is a timed wait. Returns whether it has. It must see each call first.
    pub(crate) fn translate(&mut self, call: &Notification) -> io::Result<bool> {
        self.translator.handle(&self.listener, call)
    }

    /// Ends the waits that are due. Returns when to call it again, unless something happens before.
    pub(crate) fn attend(&mut self) -> Option<Duration> {
        self.translator.attend(&self.listener)
    }

    /// Must get every wait status that this process receives, since it traces threads that wait.
    pub(crate) fn notice(&mut self, thread: Pid, status: i32) {
        self.translator.notice(thread, status);
    }

    /// As [`Listener::lower_latency`].
    pub(super) fn lower_latency(&self) {
        self.listener.lower_latency();
    }

    /// Lets a stopped `execve` proceed, and patches the new program.
    pub(crate) fn follow(&mut self, call: &Notification) -> io::Result<ExecResult> {
        let thread = call.thread();
        let options = Options::PTRACE_O_TRACEEXEC
            | Options::PTRACE_O_TRACESYSGOOD
            | Options::PTRACE_O_TRACEVFORK;
        let process = process_of(thread);
        self.translator.release(process);
        // The interrupt stops the thread if its call fails. It must not cancel the call.
        let mut seized = ptrace::seize(thread, options);
        if !self.is_interruptible {
            seized = seized.and_then(|()| ptrace::interrupt(thread));
        }
        let answered = self.listener.resume(call.id);
        if self.is_interruptible {
            seized = seized.and_then(|()| match ptrace::interrupt(thread) {
                // It has ended, or has the ID of its process by now.
                Err(Errno::ESRCH) => Ok(()),
                result => result,
            });
        }
        if let Err(error) = seized {
            let result = Err(PatchError::new(process, "tracing a program about to start", error));
            return Ok(ExecResult { pid: process, result });
        }
        if let Err(error) = answered {
            let _ = ptrace::detach(thread, None);
            return Err(error);
        }
        Ok(ExecResult { pid: process, result: self.patch_after_exec(thread, process) })
    }

    /// Waits for the end of the `execve` of a seized thread, then patches the new program.
    fn patch_after_exec(&self, thread: Pid, process: Pid) -> Result<Option<Method>, PatchError> {
        // If a thread other than the main thread calls `execve` and it succeeds, the thread takes
        // over the process ID of the main thread.
        let (pid, status) =
            if thread == process { (thread, stop(thread)?) } else { either(thread, process)? };
        if let WaitStatus::PtraceEvent(_, _, libc::PTRACE_EVENT_VFORK) = status {
            // The call failed, and the thread ran on before a late interrupt. Without this stop it
            // would wait for its child, whose `execve` waits for the follower.
            release_child(pid);
        }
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

/// Detaches from the child that `parent` has just created. Each step fails only if one of the two
/// was killed.
fn release_child(parent: Pid) {
    if let Ok(child) = ptrace::getevent(parent).map(|pid| Pid::from_raw(pid as i32))
        && stop(child).is_ok()
    {
        let _ = ptrace::detach(child, None);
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
        std::thread::sleep(Duration::from_micros(50));
    }
}

/// Waits for the first successful `execve` of `pid` and handles it.
pub(super) fn first(follower: &mut ExecFollower, pid: Pid) -> Result<Method, PatchError> {
    loop {
        let mut ready = [PollFd::new(follower.listener.as_fd(), PollFlags::POLLIN)];
        match poll(&mut ready, PollTimeout::from(POLL_MILLIS)) {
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

//! The init process: parent of a node's main process and of all its orphans. One loop handles all
//! events: signals, the controller's end, stopped system calls.

use std::io;
use std::os::fd::AsFd;
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::poll::{PollFd, PollFlags, ppoll};
use nix::sys::signal::Signal;
use nix::sys::time::TimeSpec;
use nix::sys::wait::{Id, WaitPidFlag, WaitStatus, waitid, waitpid};
use nix::unistd::{ForkResult, Pid, Uid, fork, getpid, setuid};

use super::intercept::{Interceptor, InterceptorFiles};
use super::launch::launch;
use super::{Signals, is_readable};
use crate::process::event::{EventSender, LaunchError, SupervisorEvent};
use crate::process::launch_spec::LaunchSpec;
use crate::procfs;
use crate::ptrace::next_status;

/// Where the init process runs, which decides which process kills which.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum InitMode {
    /// The first process of a PID namespace: when it ends, the kernel kills the rest. The
    /// supervisor watches the controller.
    Namespace,
    /// The supervisor itself.
    Tree,
}

struct Init<'a> {
    spec: &'a LaunchSpec,
    sender: &'a EventSender,
    mode: InitMode,
    main: Option<Pid>,
    /// The main process exited successfully and left others running.
    left: bool,
    files: &'a InterceptorFiles,
    interceptor: Option<Interceptor>,
}

/// What to do next.
enum NextStep {
    Continue,
    /// End the node: none of its processes may remain.
    End,
}

/// Starts the node after its delay and returns when none of its processes is left, or may remain.
pub(super) fn run(
    spec: &LaunchSpec,
    files: &InterceptorFiles,
    sender: &EventSender,
    mut signals: Signals,
    mode: InitMode,
) -> Result<(), LaunchError> {
    let mut init = Init { spec, sender, mode, main: None, left: false, files, interceptor: None };
    sender.send(&SupervisorEvent::Init);
    let due = Instant::now() + spec.delay;
    if !spec.delay.is_zero() {
        sender.send(&SupervisorEvent::Delayed);
    }
    let result = loop {
        if init.main.is_none()
            && due <= Instant::now()
            && let Err(failure) = init.launch()
        {
            break Err(failure);
        }
        match init.poll_once(&mut signals, due) {
            Ok(NextStep::Continue) => {}
            Ok(NextStep::End) => break Ok(()),
            Err(failure) => break Err(failure),
        }
    };
    if mode == InitMode::Tree {
        kill_all(spec.user, sender);
    }
    result
}

impl Init<'_> {
    fn launch(&mut self) -> Result<(), LaunchError> {
        let launched = launch(self.spec, self.files, self.sender)?;
        self.main = Some(launched.main);
        self.interceptor = launched.interceptor;
        self.sender.send(&SupervisorEvent::Started);
        Ok(())
    }

    /// Waits for an event and handles it.
    fn poll_once(&mut self, signals: &mut Signals, due: Instant) -> Result<NextStep, LaunchError> {
        let timeout = match self.main {
            Some(_) => self.interceptor.as_mut().and_then(Interceptor::attend),
            None => Some(due.saturating_duration_since(Instant::now())),
        };
        let interceptor = self.interceptor.as_ref();
        let commands = interceptor.and_then(Interceptor::commands);
        // This runs for every stopped call. A source that is missing is watched for no event.
        let watch = |fd| match fd {
            Some(fd) => PollFd::new(fd, PollFlags::POLLIN),
            None => PollFd::new(signals.as_fd(), PollFlags::empty()),
        };
        let mut watched = [
            watch(Some(signals.as_fd())),
            watch((self.mode == InitMode::Tree).then(|| self.sender.as_fd())),
            watch(commands),
            watch(interceptor.map(Interceptor::calls)),
        ];
        match ppoll(&mut watched, timeout.map(TimeSpec::from), None) {
            Ok(_) => {}
            Err(Errno::EINTR) => return Ok(NextStep::Continue),
            Err(errno) => return Err(LaunchError::at_step("wait")(errno)),
        }
        let [signalled, kill_requested, commands, calls] = &watched;
        if is_readable(kill_requested) {
            return Ok(NextStep::End);
        }
        let (signalled, commands) = (is_readable(signalled), is_readable(commands));
        let calls = calls.revents().unwrap_or(PollFlags::empty());
        match self.intercept(commands, calls) {
            Ok(()) if !signalled && (commands || !calls.is_empty()) => {
                return Ok(NextStep::Continue);
            }
            Ok(()) => {}
            Err(error) if is_closed(&error) => return Ok(NextStep::End),
            Err(error) => return Err(LaunchError::at_step("intercept its system calls")(error)),
        }
        for signal in signals.take() {
            match (signal, self.mode, self.main) {
                (Signal::SIGTERM, InitMode::Tree, _) => return Ok(NextStep::End),
                (Signal::SIGCHLD, ..) | (_, _, None) => {}
                // A signal to the first process of a namespace is meant for the node.
                (signal, _, Some(main)) => {
                    procfs::signal(main, signal)
                        .map_err(LaunchError::at_step("forward a signal"))?;
                }
            }
        }
        self.reap()
    }

    /// Handles commands first, so that a point is armed for every call that is made afterwards.
    fn intercept(&mut self, commands: bool, calls: PollFlags) -> io::Result<()> {
        let Some(interceptor) = &mut self.interceptor else { return Ok(()) };
        if commands {
            interceptor.run_commands()?;
        }
        if !calls.is_empty() && !interceptor.handle_call(calls, self.sender)? {
            self.interceptor = None;
        }
        Ok(())
    }

    /// Reaps terminated processes and decides whether the node has ended.
    ///
    /// It has if its main process failed or was killed, or if no process is left. A main process
    /// that exits with 0 and leaves others running has daemonised, and the others are the node from
    /// then on.
    fn reap(&mut self) -> Result<NextStep, LaunchError> {
        loop {
            let (pid, raw) = match next_status() {
                Ok(None) => return Ok(NextStep::Continue),
                Ok(Some(status)) => status,
                Err(Errno::EINTR) => continue,
                Err(Errno::ECHILD) if self.main.is_none() => return Ok(NextStep::Continue),
                Err(Errno::ECHILD) => return Ok(NextStep::End),
                Err(errno) => return Err(LaunchError::at_step("reap child processes")(errno)),
            };
            if let Some(interceptor) = &mut self.interceptor {
                interceptor.notice(pid, raw);
            }
            if libc::WIFSTOPPED(raw) {
                continue;
            }
            let peek = WaitPidFlag::WEXITED | WaitPidFlag::WNOHANG | WaitPidFlag::WNOWAIT;
            let last = waitid(Id::All, peek) == Err(Errno::ECHILD);
            let main = Some(pid) == self.main;
            if main && raw == 0 && !last {
                self.left = true;
                self.sender.send(&SupervisorEvent::Daemonised);
            } else if main || (last && self.left) {
                self.sender.send(&SupervisorEvent::Ended(raw));
                return Ok(NextStep::End);
            }
        }
    }
}

/// Whether an error means that the controller has closed its socket.
fn is_closed(error: &io::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionReset, UnexpectedEof};
    matches!(error.kind(), BrokenPipe | ConnectionReset | UnexpectedEof)
}

/// Kills all descendants of this process until none is left. Orphans are reparented to this
/// process, so none escapes by losing its parent; a process forked meanwhile is killed in the next
/// round.
fn kill_all(user: Option<u32>, sender: &EventSender) {
    let mut state = false;
    loop {
        for pid in procfs::below(getpid()) {
            if let Err(error) = kill_as(user, pid)
                && !std::mem::replace(&mut state, true)
            {
                sender.send(&SupervisorEvent::Note(format!("pid {pid} cannot be killed: {error}")));
            }
        }
        loop {
            match next_status() {
                Err(Errno::ECHILD) => return,
                Ok(None) => break,
                Ok(_) | Err(Errno::EINTR) => {}
                Err(errno) => {
                    let error = io::Error::from(errno);
                    return sender
                        .send(&SupervisorEvent::Note(format!("reap child processes: {error}")));
                }
            }
        }
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// Kills a process; as the node's own user if this process does not have the permission.
fn kill_as(user: Option<u32>, pid: Pid) -> io::Result<()> {
    let Err(error) = procfs::signal(pid, Signal::SIGKILL) else { return Ok(()) };
    let Some(user) = user else { return Err(error) };
    // SAFETY: this process has one thread, so the child may do anything.
    match unsafe { fork() }? {
        ForkResult::Child => {
            let killed = setuid(Uid::from_raw(user)).map_err(io::Error::from);
            let killed = killed.and_then(|()| procfs::signal(pid, Signal::SIGKILL));
            std::process::exit(i32::from(killed.is_err()));
        }
        ForkResult::Parent { child } => match waitpid(child, None)? {
            WaitStatus::Exited(_, 0) => Ok(()),
            _ => Err(error),
        },
    }
}

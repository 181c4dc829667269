//! The node supervisor: a process between controller and node, one for each start of a node. It is
//! a newly executed program with one thread, so it may fork, enter namespaces and trace without
//! restrictions. It ensures that no process of the node outlives the controller, not even one that
//! has left its session or lost its parent.
//!
//! ```text
//! controller ── supervisor ── init (pid 1 of the node's namespace) ── main process ── …
//! controller ── supervisor (also the init process, without such namespaces) ── main process ── …
//! ```
//!
//! [`enter`] creates the node's environment, [`launch`] starts its main process, [`init`] handles
//! everything after that, and passes stopped system calls to [`intercept`].

mod enter;
mod init;
mod intercept;
mod launch;

use std::fs::File;
use std::os::fd::{AsFd, FromRawFd, OwnedFd, RawFd};
use std::process::ExitCode;

use nix::errno::Errno;
use nix::fcntl::{FcntlArg, FdFlag, OFlag, fcntl};
use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use nix::sys::prctl::{set_child_subreaper, set_dumpable, set_pdeathsig};
use nix::sys::signal::{SigSet, Signal};
use nix::sys::signalfd::{SfdFlags, SignalFd};
use nix::sys::wait::{WaitPidFlag, waitpid};
use nix::unistd::{ForkResult, Gid, Pid, fork, getppid, pipe2, setgid};

use self::intercept::InterceptorFiles;
use super::event::{EventSender, LaunchError, SupervisorEvent};
use super::isolation::{EXIT_UNAVAILABLE, Isolation};
use super::launch_spec::LaunchRequest;
use crate::container::cleaner;
use crate::helper::tools::{Args, print_error};
use crate::procfs;

/// `danso internal supervisor SPEC SOCKET`, two descriptors; or `… supervisor try ISOLATION`.
pub(crate) fn supervisor(args: Args) -> ExitCode {
    let words: Vec<_> = args.iter().filter_map(|a| a.to_str()).collect();
    match words.as_slice() {
        ["try", word] => match Isolation::from_trial(word).map(enter::attempt) {
            Some(Ok(())) => ExitCode::SUCCESS,
            Some(Err(failure)) => {
                print_error(&format!("{}: {}", failure.step, failure.error));
                ExitCode::from(EXIT_UNAVAILABLE)
            }
            None => ExitCode::from(254),
        },
        [spec, sender] => {
            let (Ok(spec), Ok(sender)) = (spec.parse(), sender.parse()) else {
                print_error("supervisor: the arguments must be two file descriptors");
                return ExitCode::from(254);
            };
            let sender = EventSender::new(inherited(sender));
            if let Err(failure) = supervise(File::from(inherited(spec)), &sender) {
                sender.send(&SupervisorEvent::Failed(failure));
                return ExitCode::FAILURE;
            }
            ExitCode::SUCCESS
        }
        _ => {
            print_error("supervisor: expected SPEC SOCKET, or try ISOLATION");
            ExitCode::from(254)
        }
    }
}

/// A descriptor that the parent process left open for this one.
fn inherited(fd: RawFd) -> OwnedFd {
    // SAFETY: the parent opened it for this process under this number; no other code in this new
    // process uses it. If it is not open, its first use fails.
    unsafe { OwnedFd::from_raw_fd(fd) }
}

/// Starts a node and returns when all its processes are gone.
fn supervise(spec: File, sender: &EventSender) -> Result<(), LaunchError> {
    let request =
        LaunchRequest::read(spec).map_err(LaunchError::at_step("read the launch specification"))?;
    let spec = &request.spec;
    fcntl(sender.as_fd(), FcntlArg::F_SETFD(FdFlag::FD_CLOEXEC))
        .map_err(LaunchError::at_step("set close-on-exec for the socket"))?;
    let points = spec.points.as_ref().map(|points| points.descriptors().map(inherited));
    let files = &InterceptorFiles::new(points)
        .map_err(LaunchError::at_step("prepare to intercept calls"))?;
    let held = spec.root.as_ref().map(cleaner::hold).transpose();
    let _held = held.map_err(LaunchError::at_step("lock its folder"))?;
    let mut signals = Signals::block()?;
    if let Some(group) = spec.group {
        // Before any setting that a change of group would reset.
        setgid(Gid::from_raw(group))
            .map_err(LaunchError::at_step(format!("enter group {group}")))?;
        set_dumpable(true).map_err(LaunchError::at_step("make the process dumpable"))?;
    }
    // From here on, the end of the controller sends a signal that allows a cleanup; until here it
    // would have killed this process.
    set_pdeathsig(Signal::SIGTERM).map_err(LaunchError::at_step("set the parent-death signal"))?;
    if getppid().as_raw() != request.parent {
        return Ok(());
    }
    enter::namespaces(spec)?;
    match request.isolation {
        Isolation::Tree => {
            set_child_subreaper(true).map_err(LaunchError::at_step("adopt orphans"))?;
            init::run(spec, files, sender, signals, init::InitMode::Tree)
        }
        isolation => {
            enter::begin(isolation)?;
            // The init process cannot see the supervisor's pid; the end of this pipe shows that the
            // supervisor is gone.
            let (supervisor_pipe, ours) =
                pipe2(OFlag::O_CLOEXEC).map_err(LaunchError::at_step("make a pipe"))?;
            // SAFETY: this process has one thread, so the child may do anything.
            match unsafe { fork() }.map_err(LaunchError::at_step("fork the init process"))? {
                ForkResult::Child => {
                    drop(ours);
                    let failed = set_pdeathsig(Signal::SIGKILL)
                        .map_err(LaunchError::at_step("set the parent-death signal"))
                        .and_then(|()| exit_if_orphaned(&supervisor_pipe))
                        .and_then(|()| enter::inside(spec, sender))
                        .and_then(|()| {
                            init::run(spec, files, sender, signals, init::InitMode::Namespace)
                        });
                    if let Err(failure) = failed {
                        sender.send(&SupervisorEvent::Failed(failure));
                        std::process::exit(1);
                    }
                    std::process::exit(0);
                }
                ForkResult::Parent { child } => watch(child, sender, &mut signals),
            }
        }
    }
}

/// Ends this process if the supervisor ended before its end could be reported by a signal.
fn exit_if_orphaned(supervisor_pipe: &OwnedFd) -> Result<(), LaunchError> {
    let mut watched = [PollFd::new(supervisor_pipe.as_fd(), PollFlags::POLLIN)];
    match poll(&mut watched, PollTimeout::ZERO) {
        Ok(0) => Ok(()),
        Ok(_) => std::process::exit(1),
        Err(errno) => Err(LaunchError::at_step("look for the supervisor")(errno)),
    }
}

/// Waits for the init process's end, or causes it.
fn watch(init: Pid, sender: &EventSender, signals: &mut Signals) -> Result<(), LaunchError> {
    let mut kill_requested = false;
    loop {
        let mut watched = vec![PollFd::new(signals.as_fd(), PollFlags::POLLIN)];
        if !kill_requested {
            watched.push(PollFd::new(sender.as_fd(), PollFlags::POLLIN));
        }
        match poll(&mut watched, PollTimeout::NONE) {
            Ok(_) | Err(Errno::EINTR) => {}
            Err(errno) => return Err(LaunchError::at_step("wait")(errno)),
        }
        let ended = watched.get(1).is_some_and(is_readable);
        let state = signals.take();
        if !kill_requested && (ended || state.contains(&Signal::SIGTERM)) {
            kill_requested = true;
            procfs::signal(init, Signal::SIGKILL)
                .map_err(LaunchError::at_step("kill the init process"))?;
        }
        match waitpid(init, Some(WaitPidFlag::WNOHANG)) {
            Ok(status) if status.pid().is_some() => return Ok(()),
            Ok(_) | Err(Errno::EINTR) => {}
            Err(errno) => return Err(LaunchError::at_step("wait for the init process")(errno)),
        }
    }
}

/// Whether a descriptor has data to read; a closed connection counts.
fn is_readable(watched: &PollFd<'_>) -> bool {
    watched.any() != Some(false)
}

/// Signals as data to read: none interrupts this process, none is lost.
struct Signals(SignalFd);

impl Signals {
    /// Blocks the signals that matter here; they stay blocked in forked processes until exec.
    fn block() -> Result<Signals, LaunchError> {
        let mut set = SigSet::empty();
        for signal in [Signal::SIGCHLD, Signal::SIGTERM, Signal::SIGINT, Signal::SIGHUP] {
            set.add(signal);
        }
        set.thread_block().map_err(LaunchError::at_step("block signals"))?;
        let flags = SfdFlags::SFD_CLOEXEC | SfdFlags::SFD_NONBLOCK;
        SignalFd::with_flags(&set, flags).map(Signals).map_err(LaunchError::at_step("read signals"))
    }

    /// The signals received since the last call.
    fn take(&mut self) -> Vec<Signal> {
        let mut came = Vec::new();
        while let Ok(Some(info)) = self.0.read_signal() {
            came.extend(Signal::try_from(info.ssi_signo.cast_signed()));
        }
        came
    }
}

impl AsFd for Signals {
    fn as_fd(&self) -> std::os::fd::BorrowedFd<'_> {
        self.0.as_fd()
    }
}

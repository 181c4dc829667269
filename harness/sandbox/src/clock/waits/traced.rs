//! [`Traced`]: a wait whose thread is traced, so that it ends when the supervisor decides.
//!
//! The thread repeats its call at its own instruction, and the timeout is removed at the entry. It stops
//! before every signal, and gets its registers back first. So a handler sees what it would see without
//! danso, which `pthread_cancel` and unwinding rely on.

use std::io;

use nix::errno::Errno;
use nix::sys::ptrace::{self, Options};
use nix::unistd::Pid;

use super::calls::Interruption;
use super::wait::{Wait, failure};
use crate::clock::arch::{Registers, is_interruption};
use crate::clock::error::PatchError;
use crate::clock::page::Page;
use crate::clock::tracee::proc_dir;
use crate::procfs;
use crate::ptrace::{LISTEN, SYSCALL_STOP, request};
use crate::seccomp::{Listener, Notification};

/// The next stop of the thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Phase {
    /// The first. `was_stopped` says whether seccomp had stopped the call, which was never made.
    Seized { was_stopped: bool },
    /// The first, and the thread has left the wait.
    Leaving,
    /// The entry of the call, or a signal before it.
    Restarting,
    /// The end of the replaced call.
    Waiting,
}

/// See the [module](self).
#[derive(Clone, Copy, Debug)]
pub(super) struct Traced {
    pub(super) phase: Phase,
    /// Whether the wait has reached its deadline.
    pub(super) is_due: bool,
    /// Whether the tracing must end at the next stop, even if the wait continues.
    is_released: bool,
}

/// What has stopped the thread.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stop {
    SystemCall,
    /// It is about to receive this signal.
    Signal(i32),
    /// Its process is paused.
    Group,
    Interrupt,
}

impl Stop {
    fn from_status(status: i32) -> Stop {
        match (status >> 16, libc::WSTOPSIG(status)) {
            (0, SYSCALL_STOP) => Stop::SystemCall,
            (0, signal) => Stop::Signal(signal),
            (_, libc::SIGTRAP) => Stop::Interrupt,
            _ => Stop::Group,
        }
    }

    fn signal(self) -> usize {
        if let Stop::Signal(signal) = self { signal as usize } else { 0 }
    }
}

impl Traced {
    /// Interrupts a thread that is asleep in its wait.
    pub(super) fn asleep(thread: Pid, is_due: bool) -> io::Result<Traced> {
        ptrace::seize(thread, Options::PTRACE_O_TRACESYSGOOD)?;
        ptrace::interrupt(thread)?;
        Ok(Traced { phase: Phase::Seized { was_stopped: false }, is_due, is_released: false })
    }

    /// Ends a stopped call with `EINTR`, and stops its thread before it sees that.
    pub(super) fn stopped(listener: &Listener, call: &Notification) -> io::Result<Traced> {
        ptrace::seize(call.thread(), Options::PTRACE_O_TRACESYSGOOD)?;
        // Before Linux 5.19, a signal may have cancelled the call. From now on, one stops the thread.
        let is_in_call = listener.is_stopped(call.id);
        ptrace::interrupt(call.thread())?;
        listener.fail(call.id, libc::EINTR)?;
        let phase = if is_in_call { Phase::Seized { was_stopped: true } } else { Phase::Leaving };
        Ok(Traced { phase, is_due: false, is_released: false })
    }

    /// Lets the wait time out.
    pub(super) fn end(&mut self, thread: Pid) {
        self.is_due = true;
        if self.phase == Phase::Waiting {
            // It fails only if the thread was killed.
            let _ = ptrace::interrupt(thread);
        }
    }

    /// Ends the tracing soon. The thread then begins its wait again.
    pub(super) fn release(&mut self, thread: Pid) {
        self.is_released = true;
        // As above.
        let _ = ptrace::interrupt(thread);
    }

    /// Handles a stop with this wait status. Returns whether the thread is still traced.
    pub(super) fn advance(&mut self, wait: &Wait, status: i32, page: &Page) -> io::Result<bool> {
        let stop = Stop::from_status(status);
        let registers = Registers::get(wait.thread).map_err(as_io)?;
        let detach_with = |registers: Registers| {
            registers.set(wait.thread).map_err(as_io)?;
            detach(wait.thread, stop)
        };
        let is_restartable = wait.timed.interruption == Interruption::AsUntimed;
        match self.phase {
            Phase::Leaving => return detach(wait.thread, stop),
            Phase::Seized { was_stopped } => {
                if !registers.is_interrupted_in(&wait.call, was_stopped || is_restartable) {
                    return detach(wait.thread, stop);
                }
                // A call that was never made may succeed at once, however late it is.
                if self.is_due && !was_stopped {
                    return detach_with(registers.returning(&wait.call, wait.expire()));
                }
            }
            Phase::Restarting if stop == Stop::SystemCall => {
                return self.enter(wait, registers, page);
            }
            Phase::Restarting => {}
            Phase::Waiting => {
                let is_interrupted = is_interruption(registers.result());
                if is_interrupted && self.is_due {
                    return detach_with(registers.returning(&wait.call, wait.expire()));
                }
                if !is_interrupted || is_restartable {
                    wait.store_rest(wait.deadline.rest(page), false);
                    return detach_with(registers.restoring(&wait.call));
                }
            }
        }
        // The kernel looks for signals next, and then the thread makes its call again.
        let restarting = registers.system_call(wait.call.start(), wait.call.number, wait.call.args);
        let ends_call = match stop {
            Stop::Signal(signal) => has_handler(wait.thread, signal),
            Stop::Group => wait.timed.interruption == Interruption::HandlerOrStop,
            Stop::SystemCall | Stop::Interrupt => false,
        };
        if ends_call && !is_restartable {
            wait.store_rest(wait.deadline.rest(page), true);
            return detach_with(registers.returning(&wait.call, failure(libc::EINTR)));
        }
        if ends_call || self.is_released {
            return detach_with(restarting);
        }
        restarting.set(wait.thread).map_err(as_io)?;
        self.phase = Phase::Restarting;
        let resume = if stop == Stop::Group { LISTEN } else { libc::PTRACE_SYSCALL as _ };
        request(resume, wait.thread, 0, stop.signal())?;
        Ok(true)
    }

    fn enter(&mut self, wait: &Wait, registers: Registers, page: &Page) -> io::Result<bool> {
        let replacement = wait.replacement(registers.stack(), page)?;
        registers.replace_call(wait.thread, &replacement).map_err(as_io)?;
        self.phase = Phase::Waiting;
        ptrace::syscall(wait.thread, None)?;
        if self.is_due || self.is_released {
            ptrace::interrupt(wait.thread)?;
        }
        Ok(true)
    }
}

/// Lets a stopped thread go after an error, with the signal of this wait status.
pub(super) fn abandon(thread: Pid, status: i32) {
    // It fails only if the thread was killed.
    let _ = detach(thread, Stop::from_status(status));
}

/// Always returns `false`, for callers that report whether the thread is still traced.
fn detach(thread: Pid, stop: Stop) -> io::Result<bool> {
    request(libc::PTRACE_DETACH as _, thread, 0, stop.signal())?;
    Ok(false)
}

fn has_handler(thread: Pid, signal: i32) -> bool {
    let caught = proc_dir(thread).ok().and_then(|it| procfs::status_field(&it, "SigCgt"));
    let caught = caught.and_then(|mask| u64::from_str_radix(&mask, 16).ok());
    caught.is_none_or(|mask| mask >> (signal - 1) & 1 == 1)
}

fn as_io(error: PatchError) -> io::Error {
    match error {
        PatchError::Gone(_) => Errno::ESRCH.into(),
        error => io::Error::other(error),
    }
}

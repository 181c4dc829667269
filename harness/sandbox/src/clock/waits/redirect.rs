//! Sends a thread from a stopped call into the shim: [`Shims`] finds the address, and [`Seized`] gives
//! access to the registers.

use std::collections::VecDeque;
use std::io;

use nix::errno::Errno;
use nix::sys::ptrace::{self, Options};
use nix::unistd::Pid;

use crate::clock::arch::{self, Registers};
use crate::clock::error::PatchError;
use crate::clock::{inside, tracee};
use crate::seccomp::{Listener, Notification, thread};

/// The number of programs whose shims are remembered.
const MAX_SHIMS: usize = 32;
/// The number of bytes by which the code for waits is recognized.
const SIGNATURE: usize = 64;

/// The addresses of the code for waits in the programs of a node, the latest first.
#[derive(Debug, Default)]
pub(super) struct Shims(VecDeque<u64>);

impl Shims {
    /// That in the program of this thread; `None` if it has true clocks.
    pub(super) fn wait_entry(&mut self, thread: Pid) -> io::Result<Option<u64>> {
        let shim = arch::shim().map_err(io::Error::other)?;
        let is_there = |address: &u64| {
            let mut code = [0; SIGNATURE];
            thread::read(thread, *address, &mut code).is_ok()
                && shim.code[shim.wait as usize..].starts_with(&code)
        };
        let entry = match self.0.iter().position(is_there) {
            Some(known) => self.0.remove(known),
            None => {
                inside::shim_of(thread).map_err(|_| Errno::EPERM)?.map(|start| start + shim.wait)
            }
        };
        if let Some(entry) = entry {
            self.0.truncate(MAX_SHIMS - 1);
            self.0.push_front(entry);
        }
        Ok(entry)
    }
}

/// A thread that is traced, and stopped at the end of a call. It continues when this is dropped.
pub(super) struct Seized {
    thread: Pid,
    /// The signal that it was about to receive, or 0.
    signal: i32,
}

impl Seized {
    /// Ends a stopped call with `EINTR`, and stops its thread before it sees that.
    pub(super) fn after(listener: &Listener, call: &Notification) -> io::Result<Seized> {
        let thread = call.thread();
        ptrace::seize(thread, Options::empty())?;
        // Before Linux 5.19, a signal may have cancelled the call. From now on, one stops the thread.
        let is_in_call = listener.is_stopped(call.id);
        let interrupted = ptrace::interrupt(thread);
        listener.fail(call.id, libc::EINTR)?;
        let signal = tracee::stop_with_signal(thread).map_err(|_| Errno::ESRCH)?;
        let seized = Seized { thread, signal };
        interrupted?;
        if is_in_call { Ok(seized) } else { Err(Errno::ESRCH.into()) }
    }

    pub(super) fn registers(&self) -> io::Result<Registers> {
        Registers::get(self.thread).map_err(as_io)
    }

    pub(super) fn set_registers(&self, registers: &Registers) -> io::Result<()> {
        registers.set(self.thread).map_err(as_io)
    }
}

impl Drop for Seized {
    fn drop(&mut self) {
        // SAFETY: this request takes numbers only. nix cannot pass on a real-time signal.
        if unsafe {
            libc::ptrace(libc::PTRACE_DETACH, self.thread.as_raw(), 0_usize, self.signal as usize)
        } < 0
        {
            // It was killed, and its process cannot end until its tracer has waited for it.
            let _ = tracee::stop_with_signal(self.thread);
        }
    }
}

fn as_io(error: PatchError) -> io::Error {
    match error {
        PatchError::Gone(_) => Errno::ESRCH.into(),
        error => io::Error::other(error),
    }
}

//! [`Pending`]: the waits that the threads of a node have begun, and when each needs attention.
//!
//! The supervisor does not learn that a wait has ended early, unless it traces the thread. So it looks
//! where a thread is before it interrupts it.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use nix::errno::Errno;
use nix::unistd::Pid;

use super::calls::Format;
use super::deadline::ENDLESS_NS;
use super::shims::Shims;
use super::traced::{self, Phase, Traced};
use super::wait::{Position, Wait};
use crate::clock::page::Page;
use crate::clock::skew::now;
use crate::clock::tracee::process_of;
use crate::procfs;
use crate::ptrace::status_of;
use crate::seccomp::{Listener, Notification, thread};

/// This many nanoseconds before the kernel ends a wait, its clock is read for the last time.
const LAST_LOOK_NS: i64 = 1_000_000;
/// The range of the time after which a running thread is looked at again.
const FIRST_RETRY_NS: i64 = 50_000;
const LAST_RETRY_NS: i64 = 20_000_000;
/// The waits of threads that have ended are removed whenever the number of waits has doubled from this.
const FEW_WAITS: usize = 256;
/// With this result, the kernel repeats an interrupted call.
const ERESTARTNOINTR: i32 = 513;

/// See the [module](self).
#[derive(Debug, Default)]
pub(super) struct Pending {
    entries: BTreeMap<Pid, Entry>,
    /// The generation of the page for which the entries were planned.
    generation: u64,
    /// No entry needs attention before this reading of the true monotonic clock.
    next: i64,
    /// The number of entries after the last removal of ended threads.
    living: usize,
    /// Whether a wait kept the true time, because danso may not trace its thread.
    pub(super) was_refused: bool,
}

#[derive(Debug)]
struct Entry {
    wait: Wait,
    traced: Option<Traced>,
    step: Step,
    /// The reading of the true monotonic clock at which to take the step.
    at: i64,
    retry: i64,
}

/// What must happen to a wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Step {
    /// The kernel ends it at the right time.
    Forget,
    /// The kernel would end it too early, or return a wrong rest of its timeout.
    Trace,
    /// It has reached its deadline.
    End,
}

impl Entry {
    fn plan(&mut self, page: &Page) {
        let deadline = self.wait.deadline;
        let (line, reading) = deadline.read(page);
        let own = deadline.distance(&line, reading);
        let native = deadline.native.saturating_sub(reading).clamp(0, ENDLESS_NS);
        let (step, after) = if self.wait.timed.format == Format::Timer {
            (Step::Trace, ENDLESS_NS)
        } else if self.traced.is_some() {
            (Step::End, own)
        } else if own == native {
            (Step::Forget, native - LAST_LOOK_NS)
        } else if own > native || own > 0 && self.wait.has_rest() {
            (Step::Trace, 0)
        } else {
            (Step::End, own)
        };
        (self.step, self.at) = (step, now(libc::CLOCK_MONOTONIC) + after);
    }

    /// Takes its step. Returns whether the wait may still be in progress.
    fn attend(&mut self, listener: &Listener, shims: &mut Shims, page: &Page) -> io::Result<bool> {
        let thread = self.wait.thread;
        if let Some(traced) = &mut self.traced {
            traced.end(thread);
            self.at = i64::MAX;
            return Ok(true);
        }
        if self.step == Step::Forget {
            return Ok(false);
        }
        match self.wait.position()? {
            Position::Elsewhere => return Ok(false),
            Position::Running => {
                self.at = now(libc::CLOCK_MONOTONIC) + self.retry;
                self.retry = (2 * self.retry).min(LAST_RETRY_NS);
                return Ok(true);
            }
            Position::Inside if !shims.is_in(thread)? => return Ok(false),
            // This may be a later call that only looks the same, and there the registers do not show it.
            Position::Inside if cfg!(target_arch = "aarch64") && listener.has_call() => {
                return Ok(true);
            }
            Position::Inside => {}
        }
        self.traced = Some(Traced::asleep(thread, self.step == Step::End)?);
        self.plan(page);
        Ok(true)
    }
}

impl Pending {
    pub(super) fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Answers a stopped call of a thread that is traced. Returns whether it is one.
    pub(super) fn answer_traced(
        &self,
        listener: &Listener,
        call: &Notification,
    ) -> io::Result<bool> {
        match self.entries.get(&call.thread()).and_then(|entry| entry.traced) {
            None => return Ok(false),
            // It sets its timer to the true time.
            Some(Traced { phase: Phase::Waiting, .. }) => listener.resume(call.id)?,
            // It has left the wait, and must stop before it makes another call.
            Some(_) => listener.fail(call.id, ERESTARTNOINTR)?,
        }
        Ok(true)
    }

    /// Answers the stopped call of a wait, or of a timer that must be replaced.
    pub(super) fn begin(
        &mut self,
        wait: Wait,
        (listener, call): (&Listener, &Notification),
        shims: &mut Shims,
        page: &Page,
    ) -> io::Result<()> {
        let mut entry = Entry { wait, traced: None, step: Step::End, at: 0, retry: FIRST_RETRY_NS };
        entry.plan(page);
        if entry.step != Step::Trace {
            listener.resume(call.id)?;
        } else if shims.is_in(wait.thread)? {
            entry.traced = Some(Traced::stopped(listener, call)?);
            entry.plan(page);
        } else {
            return listener.resume(call.id);
        }
        self.next = self.next.min(entry.at);
        self.entries.insert(wait.thread, entry);
        if self.entries.len() > 2 * self.living.max(FEW_WAITS) {
            self.entries.retain(|_, entry| {
                entry.traced.is_some()
                    || entry.wait.position().is_ok_and(|it| it != Position::Elsewhere)
            });
            self.living = self.entries.len();
        }
        Ok(())
    }

    /// A thread that makes a call has left its wait.
    pub(super) fn forget(&mut self, thread: Pid) {
        self.entries.remove(&thread);
    }

    /// Takes the steps that are due. Returns the time until the next one.
    pub(super) fn attend(
        &mut self,
        listener: &Listener,
        shims: &mut Shims,
        page: &Page,
    ) -> Duration {
        let generation = page.generation();
        if generation != self.generation {
            (self.generation, self.next) = (generation, 0);
            for entry in self.entries.values_mut() {
                entry.plan(page);
            }
        }
        let time = now(libc::CLOCK_MONOTONIC);
        if self.next <= time {
            self.entries.retain(|_, entry| {
                if entry.at > time {
                    return true;
                }
                entry.attend(listener, shims, page).unwrap_or_else(|error| {
                    // Otherwise the thread has ended.
                    self.was_refused |=
                        thread::is_refusal(&error) && !procfs::is_ending(entry.wait.thread);
                    false
                })
            });
            self.next = self.entries.values().map(|entry| entry.at).min().unwrap_or(i64::MAX);
        }
        Duration::from_nanos((self.next - time).max(0).cast_unsigned())
    }

    /// Handles a wait status of a thread.
    pub(super) fn notice(&mut self, thread: Pid, status: i32, page: &Page) {
        if !libc::WIFSTOPPED(status) {
            return self.forget(thread);
        }
        let Some(Entry { wait, traced: Some(traced), .. }) = self.entries.get_mut(&thread) else {
            return traced::abandon(thread, status);
        };
        match traced.advance(wait, status, page) {
            Ok(true) => {}
            Ok(false) => self.forget(thread),
            // It was killed, and its end is its next status.
            Err(error) if error.raw_os_error() == Some(Errno::ESRCH as i32) => {}
            Err(_) => {
                self.was_refused = true;
                traced::abandon(thread, status);
                self.forget(thread);
            }
        }
    }

    /// Stops tracing the threads of a process. An `execve` waits for the tracers of all of them.
    pub(super) fn release(&mut self, process: Pid, page: &Page) {
        let mut threads = Vec::new();
        for (thread, entry) in &mut self.entries {
            if let Some(traced) = &mut entry.traced
                && process_of(*thread) == process
            {
                traced.release(*thread);
                threads.push(*thread);
            }
        }
        while !threads.is_empty() {
            // If the process is killed, its first thread has no status until the others were waited for.
            for thread in &threads {
                match status_of(*thread) {
                    Ok(Some(status)) => self.notice(*thread, status, page),
                    Ok(None) => std::thread::yield_now(),
                    Err(_) => self.forget(*thread),
                }
            }
            threads.retain(|thread| self.entries.contains_key(thread));
        }
    }
}

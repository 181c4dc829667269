//! [`Pending`]: the waits that the threads of a node have begun, and when each needs attention.
//!
//! The supervisor does not learn that a wait has ended early, unless it traces the thread. So it looks
//! where a thread is before it interrupts it.

use std::collections::BTreeMap;
use std::io;

use nix::errno::Errno;
use nix::unistd::Pid;

use super::calls::Format;
use super::deadline::{ENDLESS_NS, run_time};
use super::shims::Shims;
use super::traced::{self, Phase, Traced};
use super::wait::{Position, Wait};
use crate::clock::due::Due;
use crate::clock::page::Page;
use crate::clock::tracee::process_of;
use crate::clock::wait_kinds::Waits;
use crate::procfs;
use crate::ptrace::status_of;
use crate::seccomp::{Listener, Notification, thread};

/// This many nanoseconds before the kernel ends a wait, its clock is read for the last time.
const LAST_LOOK_NS: i64 = 1_000_000;
/// If the kernel ends a wait at the right time, it gets this long to do so.
const KERNEL_DELAY_NS: i64 = 100_000;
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
    /// No entry needs attention before this reading of the run's monotonic clock.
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
    /// The reading of the run's monotonic clock at which to take the step.
    at: i64,
    /// The time from its planning until then.
    length: i64,
    retry: i64,
    /// Whether it keeps the true time, so that none may be skipped until it has ended.
    holds_time: bool,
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
        let native = deadline.native.saturating_sub(reading - page.skipped()).clamp(0, ENDLESS_NS);
        let may_skip = page.waits() == Waits::Skipping;
        let (step, after) = if self.wait.timed.format == Format::Timer {
            (Step::Trace, ENDLESS_NS)
        } else if self.traced.is_some() {
            (Step::End, own)
        } else if self.holds_time {
            (Step::End, LAST_RETRY_NS)
        } else if own == native && !may_skip {
            (Step::Forget, native - LAST_LOOK_NS)
        } else if own > native || own > 0 && self.wait.has_rest() {
            (Step::Trace, 0)
        } else if own == native {
            (Step::End, own + KERNEL_DELAY_NS)
        } else {
            (Step::End, own)
        };
        (self.step, self.at, self.length) = (step, run_time(page) + after, after);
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
                self.length = 0;
                self.at = run_time(page) + self.retry;
                self.retry = (2 * self.retry).min(LAST_RETRY_NS);
                return Ok(true);
            }
            Position::Inside if !shims.is_in(thread)? => {
                self.plan(page);
                return Ok(self.holds_time);
            }
            // This may be a later call that only looks the same, and there the registers do not show it.
            Position::Inside if cfg!(target_arch = "aarch64") && listener.has_call() => {
                return Ok(true);
            }
            Position::Inside => {}
        }
        let is_due =
            self.step == Step::End && (!self.holds_time || self.wait.deadline.rest(page) == 0);
        self.traced = Some(Traced::asleep(thread, is_due)?);
        self.holds_time = false;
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
        let holds_time = page.waits() == Waits::Skipping && !shims.is_in(wait.thread)?;
        let mut entry = Entry {
            wait,
            traced: None,
            step: Step::End,
            at: 0,
            length: 0,
            retry: FIRST_RETRY_NS,
            holds_time,
        };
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

    /// Takes the steps that are due. Returns when the next one is.
    pub(super) fn attend(&mut self, listener: &Listener, shims: &mut Shims, page: &Page) -> Due {
        let generation = page.generation();
        if generation != self.generation {
            (self.generation, self.next) = (generation, 0);
            for entry in self.entries.values_mut() {
                entry.plan(page);
            }
        }
        let time = run_time(page);
        if self.next <= time {
            self.entries.retain(|_, entry| {
                if entry.at > time {
                    return true;
                }
                entry.attend(listener, shims, page).unwrap_or_else(|error| {
                    // Otherwise the thread has ended.
                    let is_refused =
                        thread::is_refusal(&error) && !procfs::is_ending(entry.wait.thread);
                    self.was_refused |= is_refused;
                    entry.holds_time = is_refused && page.waits() == Waits::Skipping;
                    entry.plan(page);
                    entry.holds_time
                })
            });
            self.next = self.entries.values().map(|entry| entry.at).min().unwrap_or(i64::MAX);
        }
        if page.waits() != Waits::Skipping {
            return Due::at(self.next, 0);
        }
        let mut due = Due::NEVER;
        for entry in self.entries.values() {
            due = due.and(Due::at(entry.at, entry.length));
            if entry.holds_time {
                due = due.and(Due::HELD);
            }
        }
        due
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

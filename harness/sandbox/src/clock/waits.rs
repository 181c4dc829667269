//! [`Translator`]: makes timed waits follow the clocks of their node.
//!
//! A program computes a deadline from its changed clock, and the kernel compares it with the true one.
//! So the seccomp filter stops each timed wait, and the supervisor notes it in [`Pending`]. If the kernel
//! would end it too late, the supervisor interrupts the thread when it is due, and sets the result of a
//! timeout. If the kernel would end it too early, the thread repeats the call without a timeout, and is
//! [`traced`] until then. The program's deadline is never overwritten, since threads may share it.
//!
//! These waits differ from those on a real host:
//!
//! - A POSIX timer follows only the offset at which it was set, and so does a timerfd if
//!   `pidfd_getfd` is forbidden. Periods keep their length, and `TFD_TIMER_CANCEL_ON_SET` reports
//!   no step.
//! - The timeouts of `io_uring`, `alarm`, `setitimer`, sockets, System V semaphores, Linux AIO and
//!   TCP itself are not translated.
//! - A wait begins when the supervisor has received its call. A signal before that restarts the call if
//!   its handler has `SA_RESTART`. Otherwise the call fails with `EINTR`, without the rest of a sleep.
//!
//! Relative timeouts are translated only if a fault changes the monotonic clocks, or if time is skipped. That
//! slows a busy node down for the whole run. If time is skipped, [`alarms`] and [`sockets`] cover further waits.

mod alarms;
mod calls;
mod deadline;
mod pending;
mod shims;
pub(super) mod sockets;
mod timers;
mod traced;
mod wait;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::{Duration, Instant};

use nix::unistd::Pid;

use self::alarms::Alarms;
use self::calls::{Format, TimedCall};
use self::deadline::run_time;
use self::pending::Pending;
use self::shims::Shims;
use self::timers::Timers;
use self::wait::Wait;
use super::due::Due;
use super::page::Page;
use super::wait_kinds::{Untranslated, Waits};
use crate::helper::tools::print_error;
use crate::seccomp::ring::{self, Submitted};
use crate::seccomp::{Listener, Notification, Rule, thread};

/// Relative waits up to this many nanoseconds stay as they are: they are as long as a scheduler's delay.
const SHORTEST_NS: i64 = 1_000_000;
/// How soon waits and timers notice a change of their clock.
const CHANGE_NOTICED: Duration = Duration::from_millis(10);
/// While a clock is true, its timerfds are kept only because it may change before they expire. A thread
/// gets this many of them in each period, so that busy threads keep their speed.
const PRECAUTIONS: u8 = 4;
const PRECAUTION_PERIOD: Duration = Duration::from_millis(100);

/// See the [module](self).
#[derive(Debug)]
pub(super) struct Translator {
    page: Page,
    waits: Waits,
    shims: Shims,
    pending: Pending,
    timers: Timers,
    alarms: Alarms,
    /// The beginning of the current period, and the precautions of each thread in it.
    precautions: (Instant, BTreeMap<Pid, u8>),
    reported: BTreeSet<Untranslated>,
}

impl Translator {
    pub(super) fn new(page: Page) -> Translator {
        Translator {
            waits: page.waits(),
            page,
            shims: Shims::default(),
            pending: Pending::default(),
            timers: Timers::default(),
            alarms: Alarms::default(),
            precautions: (Instant::now(), BTreeMap::new()),
            reported: BTreeSet::new(),
        }
    }

    /// The calls that it needs.
    pub(super) fn rules(&self) -> Vec<Rule> {
        let mut rules = Vec::from_iter(self.timed_calls().map(|it| it.rule));
        if self.waits != Waits::None {
            rules.extend(ring::RULES);
        }
        if self.waits == Waits::Skipping {
            rules.extend(alarms::RULES);
            rules.push(sockets::RULE);
        }
        rules
    }

    fn timed_calls(&self) -> impl Iterator<Item = &'static TimedCall> {
        calls::all().filter(|it| it.needs <= self.waits)
    }

    pub(super) fn report(&mut self, wait: Untranslated) {
        if self.waits != Waits::None && self.reported.insert(wait) && !self.page.report(wait) {
            print_error(&format!("timed waits may end too early or too late: {wait}"));
        }
    }

    /// Ends the waits that are due, and follows changes of the clocks. Returns when to call it again,
    /// unless something happens before.
    pub(super) fn attend(&mut self, listener: &Listener) -> Option<Duration> {
        if self.timers.adjust(&self.page).is_err() {
            self.report(Untranslated::Timer);
        }
        let mut due = self.pending.attend(listener, &mut self.shims, &self.page);
        if self.pending.was_refused {
            self.report(Untranslated::Refused);
        }
        if self.waits == Waits::Skipping {
            let timers = self.timers.fire(&self.page).unwrap_or_else(|_| {
                self.report(Untranslated::Timer);
                Due::HELD
            });
            due = due.and(timers).and(self.alarms.fire(&self.page));
            self.page.set_due(due);
        }
        if self.timers.is_empty() && self.pending.is_empty() && self.alarms.is_empty() {
            return None;
        }
        let next = due.earliest.saturating_sub(run_time(&self.page)).max(0);
        let next = Duration::from_nanos(next.cast_unsigned());
        // Polling would make the run look busy. The timekeeper announces the first change.
        let polls = self.waits != Waits::Skipping || self.page.generation() > 0;
        Some(if polls { next.min(CHANGE_NOTICED) } else { next })
    }

    /// As [`Pending::notice`].
    pub(super) fn notice(&mut self, thread: Pid, status: i32) {
        self.pending.notice(thread, status, &self.page);
    }

    /// As [`Pending::release`].
    pub(super) fn release(&mut self, process: Pid) {
        self.pending.release(process, &self.page);
    }

    /// Answers a stopped call if it is a wait. Returns whether it has.
    pub(super) fn handle(&mut self, listener: &Listener, call: &Notification) -> io::Result<bool> {
        if self.pending.answer_traced(listener, call)? {
            return Ok(true);
        }
        self.pending.forget(call.thread());
        if self.waits == Waits::Skipping && self.answer_while_skipping(listener, call)? {
            return Ok(true);
        }
        let Some(timed) = self.timed_calls().find(|it| it.rule.matches(call)) else {
            if !self.reported.contains(&Untranslated::Ring)
                && ring::RULES.iter().any(|rule| rule.matches(call))
                && Submitted::by(call).has_timeout
            {
                self.report(Untranslated::Ring);
            }
            return Ok(false);
        };
        if let Err(error) = self.begin(listener, call, timed) {
            // Otherwise the thread has ended, or the kernel will reject an argument itself.
            if thread::is_refusal(&error) && listener.is_stopped(call.id) {
                self.report(Untranslated::Refused);
            }
            listener.resume(call.id)?;
        }
        Ok(true)
    }

    /// Answers the calls that matter only if time is skipped. Returns whether it has.
    fn answer_while_skipping(
        &mut self,
        listener: &Listener,
        call: &Notification,
    ) -> io::Result<bool> {
        if ring::SETUP.matches(call) {
            // Its timeouts would keep the true time. Programs fall back to other calls.
            listener.fail(call.id, libc::ENOSYS)?;
        } else if sockets::RULE.matches(call) {
            self.page.note_socket_timeout();
            listener.resume(call.id)?;
        } else if alarms::RULES.iter().any(|rule| rule.matches(call)) {
            match self.alarms.perform(call, &self.page) {
                Ok(Some(result)) => listener.succeed(call.id, result)?,
                Ok(None) | Err(_) => listener.resume(call.id)?,
            }
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    fn begin(
        &mut self,
        listener: &Listener,
        call: &Notification,
        timed: &'static TimedCall,
    ) -> io::Result<()> {
        let Some(timeout) = timed.timeout(call)? else { return listener.resume(call.id) };
        let shortest = if self.waits == Waits::Skipping { 0 } else { SHORTEST_NS };
        if !timeout.is_absolute && timeout.nanos <= shortest {
            return listener.resume(call.id);
        }
        let wait = Wait::new(call, timed, timeout, &self.page);
        if timed.format == Format::Timer {
            return self.set_timer(listener, call, wait);
        }
        self.pending.begin(wait, (listener, call), &mut self.shims, &self.page)
    }

    fn set_timer(
        &mut self,
        listener: &Listener,
        call: &Notification,
        wait: Wait,
    ) -> io::Result<()> {
        let Wait { timeout, deadline, .. } = wait;
        let (line, now) = deadline.read(&self.page);
        let has_rate = line.rate != 0 || line.slope(now) != 0;
        let has_offset = line.offset != 0 || line.slew != 0 || line.strobe_every != 0;
        let is_changed = has_rate || timeout.is_absolute && has_offset;
        let may_change = deadline.is_wall() || self.waits == Waits::All;
        let is_needed = is_changed
            || self.waits == Waits::Skipping
            || may_change && self.takes_precaution(wait.thread);
        if !is_needed || !self.shims.is_in(wait.thread)? {
            return listener.resume(call.id);
        }
        let is_set = call.number() == libc::SYS_timerfd_settime
            && self.timers.set(call, timeout, deadline, &self.page).is_ok();
        if has_rate && (!is_set || timeout.interval != [0, 0]) {
            self.report(Untranslated::Timer);
        }
        if is_set {
            listener.fail(call.id, 0)
        } else if is_changed {
            self.pending.begin(wait, (listener, call), &mut self.shims, &self.page)
        } else {
            listener.resume(call.id)
        }
    }

    fn takes_precaution(&mut self, thread: Pid) -> bool {
        if self.precautions.0.elapsed() > PRECAUTION_PERIOD {
            self.precautions = (Instant::now(), BTreeMap::new());
        }
        let count = self.precautions.1.entry(thread).or_default();
        *count = count.saturating_add(1);
        *count <= PRECAUTIONS
    }
}

//! [`Translator`]: makes timed waits follow the clocks of their node.
//!
//! A program computes a deadline from its changed clock, and the kernel compares it with the true one.
//! So the seccomp filter stops each timed wait. Its deadline must not be overwritten, since other
//! threads may share it. Instead the thread is traced for a moment, and sent to code in the shim that
//! repeats the call with a private timeout, in a [`Frame`] below its stack.
//!
//! The clock may change again during the wait. The private timeout is therefore only a part of it, after
//! which the shim asks whether to continue. All state is in the frame, so a thread may end at any time.
//!
//! These waits differ from those on a real host:
//!
//! - A POSIX timer follows only the offset at which it was set, and so does a timerfd if
//!   `pidfd_getfd` is forbidden. Periods keep their length, and `TFD_TIMER_CANCEL_ON_SET` reports
//!   no step.
//! - The timeouts of `io_uring`, `alarm`, `setitimer`, sockets, System V semaphores, Linux AIO and
//!   TCP itself are not translated.
//! - Rarely, a wait continues after a signal handler, where it should end with `EINTR`.
//! - `pthread_cancel` during a wait may skip the destructors of C++.
//!
//! Relative timeouts are translated only if a fault changes the monotonic clocks. That slows a busy
//! node down for the whole run.

mod calls;
mod deadline;
mod frame;
mod redirect;
mod timers;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::{Duration, Instant};

use nix::unistd::Pid;

use self::calls::{ASK, Format, RING, TimedCall};
use self::deadline::Deadline;
use self::frame::Frame;
use self::redirect::{Seized, Shims};
use self::timers::Timers;
use super::arch;
use super::page::Page;
use super::wait_kinds::{Untranslated, Waits};
use crate::helper::tools::print_error;
use crate::seccomp::{Listener, Notification, Rule, thread};

/// Relative waits up to this many nanoseconds stay as they are: they are as long as a scheduler's delay.
const SHORTEST_NS: i64 = 1_000_000;
/// While a clock is true, its waits are translated only because it may change before they end. A thread
/// gets this many of them in each period, so that busy threads keep their speed.
const PRECAUTIONS: u8 = 4;
const PRECAUTION_PERIOD: Duration = Duration::from_millis(100);

/// See the [module](self).
#[derive(Debug)]
pub(super) struct Translator {
    page: Page,
    waits: Waits,
    shims: Shims,
    timers: Timers,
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
            timers: Timers::default(),
            precautions: (Instant::now(), BTreeMap::new()),
            reported: BTreeSet::new(),
        }
    }

    /// The calls that it needs.
    pub(super) fn rules(&self) -> Vec<Rule> {
        let own = [ASK, RING].into_iter().filter(|_| self.waits != Waits::None);
        calls::all().filter(|it| it.needs <= self.waits).map(|it| it.rule).chain(own).collect()
    }

    pub(super) fn report(&mut self, wait: Untranslated) {
        if self.waits != Waits::None && self.reported.insert(wait) && !self.page.report(wait) {
            print_error(&format!("timed waits may end too early or too late: {wait}"));
        }
    }

    /// Sets timers again whose clock has changed. Returns whether any timer needs further calls.
    pub(super) fn adjust_timers(&mut self) -> bool {
        if self.timers.adjust(&self.page).is_err() {
            self.report(Untranslated::Timer);
        }
        !self.timers.is_empty()
    }

    /// Answers a stopped call if it is a wait. Returns whether it is one.
    pub(super) fn handle(&mut self, listener: &Listener, call: &Notification) -> io::Result<bool> {
        let answered = if ASK.matches(call) {
            self.proceed(listener, call)
        } else if let Some((row, timed)) =
            calls::all().enumerate().find(|(_, it)| it.rule.matches(call))
        {
            self.begin(listener, call, row, timed)
        } else {
            if RING.matches(call) {
                self.report(Untranslated::Ring);
            }
            return Ok(false);
        };
        if let Err(error) = answered {
            // Otherwise the thread has ended, or the kernel will reject an argument itself.
            if thread::is_refusal(&error) && listener.is_stopped(call.id) {
                self.report(Untranslated::Refused);
            }
            listener.resume(call.id)?;
        }
        Ok(true)
    }

    fn begin(
        &mut self,
        listener: &Listener,
        call: &Notification,
        row: usize,
        timed: &TimedCall,
    ) -> io::Result<()> {
        let Some(timeout) = timed.timeout(call)? else { return listener.resume(call.id) };
        let deadline = Deadline::new(timeout, &self.page);
        let (line, now) = deadline.read(&self.page);
        let has_rate = line.rate != 0 || line.slope(now) != 0;
        let has_offset = line.offset != 0 || line.slew != 0 || line.strobe_every != 0;
        let is_changed = has_rate || timeout.is_absolute && has_offset;
        let may_change = deadline.is_wall() || self.waits == Waits::All;
        if !timeout.is_absolute && timeout.nanos <= SHORTEST_NS
            || !(is_changed || may_change && self.takes_precaution(call.thread()))
        {
            return listener.resume(call.id);
        }
        let Some(entry) = self.shims.wait_entry(call.thread())? else {
            return listener.resume(call.id);
        };
        if timed.format == Format::Timer {
            let is_set = call.number() == libc::SYS_timerfd_settime
                && self.timers.set(call, timeout, deadline, &self.page).is_ok();
            if has_rate && (!is_set || timeout.interval != [0, 0]) {
                self.report(Untranslated::Timer);
            }
            if is_set {
                return listener.fail(call.id, 0);
            }
        }
        let frame = Frame::new(call, row, timed, timeout, deadline)?;
        let thread = match Seized::after(listener, call) {
            // The watch of a limit may be tracing it, and a precaution is not worth a warning.
            Err(error) if !is_changed && error.raw_os_error() == Some(libc::EPERM) => {
                return listener.resume(call.id);
            }
            seized => seized?,
        };
        let entered = frame.enter(&thread, entry, &self.page);
        if entered.as_ref().is_err_and(|error| error.raw_os_error() != Some(libc::ESRCH)) {
            // The call returns as if a signal had interrupted it.
            self.report(Untranslated::Refused);
        }
        entered
    }

    fn takes_precaution(&mut self, thread: Pid) -> bool {
        if self.precautions.0.elapsed() > PRECAUTION_PERIOD {
            self.precautions = (Instant::now(), BTreeMap::new());
        }
        let count = self.precautions.1.entry(thread).or_default();
        *count = count.saturating_add(1);
        *count <= PRECAUTIONS
    }

    /// Tells the shim to repeat its call, or to return.
    fn proceed(&self, listener: &Listener, call: &Notification) -> io::Result<()> {
        let mut frame = Frame::read(call.thread(), call.args[0])?;
        if frame.prolong(&self.page)? {
            return listener.fail(call.id, libc::EAGAIN);
        }
        if arch::SHIM_RESTORES_REGISTERS {
            return listener.fail(call.id, 0);
        }
        frame.leave(&Seized::after(listener, call)?)
    }
}

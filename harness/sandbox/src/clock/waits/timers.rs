//! [`Timers`]: the timerfds of a node, which its supervisor sets, and sets again when their clock changes.
//!
//! No copy of a descriptor is kept, since a closed timer would then stay in its epoll sets.

use std::collections::BTreeMap;
use std::io;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::unistd::Pid;

use super::calls::{Format, Timeout};
use super::deadline::{Deadline, run_time};
use crate::clock::due::Due;
use crate::clock::line::Line;
use crate::clock::page::Page;
use crate::clock::skew::{base, now};
use crate::clock::tracee::process_of;
use crate::clock::wait_kinds::Waits;
use crate::seccomp::{Notification, thread};

/// The shortest time between two comparisons of all timers with their clocks.
const ADJUST_INTERVAL: Duration = Duration::from_millis(5);

/// By how much the expiry of a timer may differ from the one that was computed from its rest.
const TOLERANCE_NS: i64 = 200_000;

/// `struct itimerspec`: the interval, and the first expiry.
type Setting = [u64; 4];

/// See the [module](self).
#[derive(Debug, Default)]
pub(super) struct Timers {
    pending: BTreeMap<(Pid, RawFd), Timer>,
    adjusted: Option<Instant>,
}

#[derive(Debug)]
struct Timer {
    timeout: Timeout,
    deadline: Deadline,
    /// The parameters for which it was set, and the true time of its expiry.
    line: Line,
    expiry: i64,
    /// The time that had been skipped then, and its expiry on the run's monotonic clock.
    skipped: i64,
    at: i64,
}

impl Timers {
    pub(super) fn is_empty(&self) -> bool {
        self.pending.is_empty()
    }

    /// Performs a `timerfd_settime`.
    pub(super) fn set(
        &mut self,
        call: &Notification,
        timeout: Timeout,
        deadline: Deadline,
        page: &Page,
    ) -> io::Result<()> {
        let (process, fd) = (process_of(call.thread()), call.args[0] as RawFd);
        let mut timer =
            Timer { timeout, deadline, line: Line::default(), expiry: 0, skipped: 0, at: 0 };
        let former = timer.arm(&thread::duplicate(process, fd)?, page)?;
        self.pending.insert((process, fd), timer);
        match call.args[3] {
            0 => Ok(()),
            place => thread::write_words(call.thread(), place, former),
        }
    }

    /// Sets those again whose clock has changed, and forgets those that have expired.
    pub(super) fn adjust(&mut self, page: &Page) -> io::Result<()> {
        if self.is_empty() || self.adjusted.is_some_and(|last| last.elapsed() < ADJUST_INTERVAL) {
            return Ok(());
        }
        self.adjusted = Some(Instant::now());
        let mut failure = None;
        self.pending.retain(|(process, fd), timer| {
            if timer.line == page.line(timer.deadline.clock) {
                return page.waits() == Waits::Skipping || timer.now() < timer.expiry;
            }
            // The program may have closed it, or set it in a way that needs no translation.
            let file = thread::duplicate(*process, *fd).ok().filter(|file| timer.is_set_in(file));
            file.is_some_and(|file| {
                timer.arm(&file, page).map_err(|error| failure = Some(error)).is_ok()
            })
        });
        failure.map_or(Ok(()), Err)
    }

    /// Lets those expire that are due earlier because time was skipped. Returns when the next one is.
    pub(super) fn fire(&mut self, page: &Page) -> io::Result<Due> {
        let (time, mut due, mut failure) = (run_time(page), Due::NEVER, None);
        self.pending.retain(|(process, fd), timer| {
            if timer.at <= time {
                // The program may have closed it.
                let Ok(file) = thread::duplicate(*process, *fd) else { return false };
                match timer.fire(&file, page) {
                    Ok(true) => {}
                    Ok(false) => return false,
                    Err(error) => {
                        failure = Some(error);
                        return false;
                    }
                }
            }
            due = due.and(Due::at(timer.at, 0));
            true
        });
        failure.map_or(Ok(due), Err)
    }
}

impl Timer {
    fn now(&self) -> i64 {
        now(base(self.timeout.clock as usize))
    }

    /// Lets it expire, unless the kernel has done that. Returns whether it expires again.
    fn fire(&mut self, file: &OwnedFd, page: &Page) -> io::Result<bool> {
        if self.skipped != page.skipped() && self.is_set_in(file) {
            self.arm(file, page)?;
            // The kernel expires timers in order, so this one wakes its thread before this sleep ends.
            std::thread::sleep(Duration::from_micros(1));
        }
        let interval = Format::Timer.decode(self.timeout.interval).unwrap_or(0);
        let [first, second, rest @ ..] = setting(file);
        if interval == 0 || [first, second] != self.timeout.interval {
            return Ok(false);
        }
        self.deadline = self.deadline.repeated(interval, page);
        // The kernel adds whole intervals. The sum of time and rest is not exact, since this thread may be
        // delayed between the two readings, and the timer would then no longer be recognized.
        let advance = self.now() + Format::Timer.decode(rest).unwrap_or(0) - self.expiry;
        self.expiry += advance.saturating_add(interval / 2) / interval * interval;
        self.at = self.deadline.reached_at(page);
        Ok(true)
    }

    /// Returns the former setting.
    fn arm(&mut self, file: &OwnedFd, page: &Page) -> io::Result<Setting> {
        let (line, now) = self.deadline.read(page);
        // A periodic timer counts the expiries since a deadline in the past.
        let overdue = (self.deadline.reading - line.at(now)).min(0);
        (self.line, self.skipped, self.at) = (line, page.skipped(), self.deadline.reached_at(page));
        self.expiry = (self.now() + overdue + self.deadline.distance(&line, now)).max(1);
        let setting = [self.timeout.interval, Format::Timer.encode(self.expiry)];
        let mut former = Setting::default();
        // SAFETY: both pointers are to four words, as in `struct itimerspec`.
        Errno::result(unsafe {
            libc::timerfd_settime(
                file.as_raw_fd(),
                libc::TFD_TIMER_ABSTIME,
                setting.as_ptr().cast(),
                former.as_mut_ptr().cast(),
            )
        })?;
        Ok(former)
    }

    fn is_set_in(&self, file: &OwnedFd) -> bool {
        let before = self.now();
        let [_, _, value @ ..] = setting(file);
        Format::Timer.decode(value).is_some_and(|rest| {
            rest > 0
                && (before - TOLERANCE_NS..=self.now() + TOLERANCE_NS)
                    .contains(&(self.expiry - rest))
        })
    }
}

/// That of a stopped timer if the file is none.
fn setting(file: &OwnedFd) -> Setting {
    let mut setting = Setting::default();
    // SAFETY: the pointer is to four words, as in `struct itimerspec`.
    unsafe { libc::timerfd_gettime(file.as_raw_fd(), setting.as_mut_ptr().cast()) };
    setting
}

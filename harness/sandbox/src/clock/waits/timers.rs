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
use super::deadline::Deadline;
use crate::clock::line::Line;
use crate::clock::page::Page;
use crate::clock::skew::{base, now};
use crate::clock::tracee::process_of;
use crate::seccomp::{Notification, thread};

/// The shortest time between two comparisons of all timers with their clocks.
const ADJUST_INTERVAL: Duration = Duration::from_millis(5);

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
        let mut timer = Timer { timeout, deadline, line: Line::default(), expiry: 0 };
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
                return timer.now() < timer.expiry;
            }
            // The program may have closed it, or set it in a way that needs no translation.
            let file = thread::duplicate(*process, *fd).ok().filter(|file| timer.is_set_in(file));
            file.is_some_and(|file| {
                timer.arm(&file, page).map_err(|error| failure = Some(error)).is_ok()
            })
        });
        failure.map_or(Ok(()), Err)
    }
}

impl Timer {
    fn now(&self) -> i64 {
        now(base(self.timeout.clock as usize))
    }

    /// Returns the former setting.
    fn arm(&mut self, file: &OwnedFd, page: &Page) -> io::Result<Setting> {
        let (line, now) = self.deadline.read(page);
        // A periodic timer counts the expiries since a deadline in the past.
        let overdue = (self.deadline.reading - line.at(now)).min(0);
        self.line = line;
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
        let (before, mut setting) = (self.now(), Setting::default());
        // SAFETY: as above. If it fails, the setting is that of a stopped timer.
        unsafe { libc::timerfd_gettime(file.as_raw_fd(), setting.as_mut_ptr().cast()) };
        let [_, _, value @ ..] = setting;
        Format::Timer
            .decode(value)
            .is_some_and(|rest| rest > 0 && (before..=self.now()).contains(&(self.expiry - rest)))
    }
}

//! [`Alarms`]: the timers that send signals, in a run that skips time. No other process can set these in the
//! kernel, so the supervisor keeps them itself: `alarm`, `setitimer` and POSIX timers.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

use libc::{c_int, clockid_t};
use nix::errno::Errno;
use nix::unistd::Pid;

use super::calls::{self, Format, Timeout};
use super::deadline::{Deadline, run_time};
use crate::clock::due::Due;
use crate::clock::page::Page;
use crate::clock::tracee::{proc_dir, process_of};
use crate::procfs::{self, start_time};
use crate::seccomp::Condition::OneOf;
use crate::seccomp::{Notification, Rule, thread};

const SECOND: i64 = 1_000_000_000;

/// The calls that set or read them.
pub(super) const RULES: &[Rule] = &[
    Rule { number: libc::SYS_setitimer, conditions: &[OneOf(0, 0, &[libc::ITIMER_REAL])] },
    Rule { number: libc::SYS_getitimer, conditions: &[OneOf(0, 0, &[libc::ITIMER_REAL])] },
    Rule { number: libc::SYS_timer_settime, conditions: &[] },
    Rule { number: libc::SYS_timer_gettime, conditions: &[] },
    #[cfg(target_arch = "x86_64")]
    Rule { number: libc::SYS_alarm, conditions: &[] },
];

/// A process, and the id of its POSIX timer; `None` is the timer of `alarm` and `setitimer`.
type Key = (Pid, Option<c_int>);

/// See the [module](self).
#[derive(Debug, Default)]
pub(super) struct Alarms(BTreeMap<Key, Alarm>);

#[derive(Debug)]
struct Alarm {
    deadline: Deadline,
    interval: i64,
    /// When its process started, since a later one may get the same pid.
    owner: Option<u64>,
}

/// A POSIX timer, as /proc describes it.
struct PosixTimer {
    clock: clockid_t,
    /// 0 if it sends none.
    signal: c_int,
    value: u64,
    thread: Option<Pid>,
}

impl Alarms {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Performs a call that one of the [`RULES`] has stopped, and returns its result. `None` or an error
    /// leaves the call to the kernel, which rejects what is invalid.
    pub(super) fn perform(&mut self, call: &Notification, page: &Page) -> io::Result<Option<i64>> {
        let (caller, process) = (call.thread(), process_of(call.thread()));
        let [first, second, third, fourth, ..] = call.args;
        let (id, format, new, old) = match call.number() {
            libc::SYS_setitimer => (None, Format::Timeval, Some(second), third),
            libc::SYS_getitimer => (None, Format::Timeval, None, second),
            libc::SYS_timer_settime => (Some(first as c_int), Format::Timer, Some(third), fourth),
            libc::SYS_timer_gettime => (Some(first as c_int), Format::Timer, None, second),
            _ => {
                let [_, rest] = self.setting((process, None), page);
                self.set(
                    (process, None),
                    Timeout::relative(i64::from(first as u32) * SECOND),
                    0,
                    page,
                );
                return Ok(Some(if rest == 0 { 0 } else { ((rest + SECOND / 2) / SECOND).max(1) }));
            }
        };
        let clock = match id {
            None => libc::CLOCK_MONOTONIC,
            Some(id) => PosixTimer::read(&proc_dir(process).map_err(io::Error::other)?, id)?.clock,
        };
        if !calls::is_translated(clock) {
            return Ok(None);
        }
        let former = self.setting((process, id), page).map(|nanos| format.encode(nanos));
        if let Some(new) = new {
            let [a, b, c, d] = thread::read_words(caller, new)?;
            let (interval, nanos) =
                format.decode([a, b]).zip(format.decode([c, d])).ok_or(Errno::EINVAL)?;
            let is_absolute = id.is_some() && second as c_int & libc::TIMER_ABSTIME != 0;
            self.set(
                (process, id),
                Timeout { clock, is_absolute, ..Timeout::relative(nanos) },
                interval,
                page,
            );
        }
        if old != 0 {
            let [[a, b], [c, d]] = former;
            thread::write_words(caller, old, [a, b, c, d])?;
        }
        Ok(Some(0))
    }

    /// The interval of a timer, and the time until it expires.
    fn setting(&self, key: Key, page: &Page) -> [i64; 2] {
        match self.0.get(&key) {
            // Zero would mean that it is stopped.
            Some(alarm) if alarm.owner == start_time(key.0) => {
                [alarm.interval, alarm.deadline.rest(page).max(1_000)]
            }
            _ => [0, 0],
        }
    }

    fn set(&mut self, key: Key, timeout: Timeout, interval: i64, page: &Page) {
        if timeout.nanos == 0 {
            self.0.remove(&key);
        } else {
            let deadline = Deadline::new(timeout, page);
            self.0.insert(key, Alarm { deadline, interval, owner: start_time(key.0) });
        }
    }

    /// Sends the signals that are due. Returns when the next one is.
    pub(super) fn fire(&mut self, page: &Page) -> Due {
        let mut due = Due::NEVER;
        self.0.retain(|key, alarm| {
            if alarm.deadline.reached_at(page) <= run_time(page) {
                // It fails if the process has ended, or has deleted the timer.
                let is_sent = alarm.owner == start_time(key.0) && send(*key).is_ok();
                if !is_sent || alarm.interval == 0 {
                    return false;
                }
                alarm.deadline = alarm.deadline.repeated(alarm.interval, page);
            }
            due = due.and(Due::at(alarm.deadline.reached_at(page), 0));
            true
        });
        due
    }
}

fn send((process, id): Key) -> io::Result<()> {
    let Some(id) = id else { return procfs::signal(process, nix::sys::signal::Signal::SIGALRM) };
    let timer = PosixTimer::read(&proc_dir(process).map_err(io::Error::other)?, id)?;
    // As in the kernel, a timer has at most one signal in the queue.
    let pending = match timer.thread {
        Some(thread) => procfs::status(thread, "SigPnd"),
        None => procfs::status(process, "ShdPnd"),
    };
    let pending = pending.and_then(|mask| u64::from_str_radix(&mask, 16).ok()).unwrap_or(0);
    if timer.signal == 0 || pending >> (timer.signal - 1) & 1 == 1 {
        return Ok(());
    }
    // `siginfo_t`: the signal, its code, the id of the timer, and the value.
    let mut info = [0_u64; 16];
    let low = |number: c_int| u64::from(number.cast_unsigned());
    info[..4].copy_from_slice(&[low(timer.signal), low(libc::SI_TIMER), low(id), timer.value]);
    let (process, info) = (process.as_raw(), info.as_ptr());
    // SAFETY: the kernel reads one `siginfo_t`, which has 128 bytes.
    let sent = unsafe {
        match timer.thread {
            Some(thread) => libc::syscall(
                libc::SYS_rt_tgsigqueueinfo,
                process,
                thread.as_raw(),
                timer.signal,
                info,
            ),
            None => libc::syscall(libc::SYS_rt_sigqueueinfo, process, timer.signal, info),
        }
    };
    Ok(Errno::result(sent).map(drop)?)
}

impl PosixTimer {
    fn read(process: &Path, id: c_int) -> io::Result<PosixTimer> {
        let text = fs::read_to_string(process.join("timers"))?;
        Ok(PosixTimer::parse(&text, id).ok_or(Errno::EINVAL)?)
    }

    fn parse(text: &str, id: c_int) -> Option<PosixTimer> {
        let heading = format!("ID: {id}");
        let mut lines = text.lines().skip_while(|line| *line != heading).skip(1);
        let (signal, value) = lines.next()?.strip_prefix("signal: ")?.split_once('/')?;
        let (how, receiver) = lines.next()?.strip_prefix("notify: ")?.split_once('/')?;
        let thread = match receiver.strip_prefix("tid.") {
            Some(thread) => Some(Pid::from_raw(thread.parse().ok()?)),
            None => None,
        };
        Some(PosixTimer {
            clock: lines.next()?.strip_prefix("ClockID: ")?.parse().ok()?,
            signal: if how == "none" { 0 } else { signal.parse().ok()? },
            value: u64::from_str_radix(value, 16).ok()?,
            thread,
        })
    }
}

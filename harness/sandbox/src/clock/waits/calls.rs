//! The system calls that have a timeout, and how each passes it.

use std::{fs, io};

use libc::{EAGAIN, ETIMEDOUT, c_int, c_long, clockid_t};

use self::Format::{Millis, Timer, Timespec};
use self::Start::{Argument, Clock, Now, OfTimer};
use crate::clock::wait_kinds::Waits::{self, All, Skipping, Wall};
use crate::seccomp::Condition::{self, Has, Lacks, NotNull, OneOf};
use crate::seccomp::{Notification, Rule, thread};

const SECOND: i64 = 1_000_000_000;
const MILLISECOND: i64 = 1_000_000;
/// The crate libc lacks this number, which is the same on all processors.
const FUTEX_WAIT: c_long = 455;
const ABSOLUTE: c_int = libc::TIMER_ABSTIME;
const REALTIME: c_int = libc::FUTEX_CLOCK_REALTIME;
const FUTEX_FLAGS: c_int = libc::FUTEX_PRIVATE_FLAG | REALTIME;
const FUTEX_UNTIL: Condition = OneOf(1, FUTEX_FLAGS, &[libc::FUTEX_WAIT_BITSET]);
/// Those for locks that inherit priority.
const FUTEX_PI_UNTIL: Condition =
    OneOf(1, FUTEX_FLAGS, &[libc::FUTEX_WAIT_REQUEUE_PI, libc::FUTEX_LOCK_PI2]);
const WALL_CLOCKS: &[clockid_t] =
    &[libc::CLOCK_REALTIME, libc::CLOCK_REALTIME_ALARM, libc::CLOCK_TAI];
const MONOTONIC_CLOCKS: &[clockid_t] =
    &[libc::CLOCK_MONOTONIC, libc::CLOCK_BOOTTIME, libc::CLOCK_BOOTTIME_ALARM];

/// From when a timeout counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Start {
    Now,
    /// The zero of this clock.
    Clock(clockid_t),
    /// That of the clock in the argument at this position.
    Argument(usize),
    /// That of the clock of a timer, if its flags say so.
    OfTimer,
}

/// The type of a timeout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Format {
    Timespec,
    Timeval,
    /// A number, and not a pointer.
    Millis,
    /// `struct itimerspec`. The call itself does not wait.
    Timer,
}

/// Where a call stores the rest of its timeout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rest {
    Nowhere,
    /// In the timeout.
    InPlace,
    /// In the argument after it, if a signal has interrupted the call.
    InNext,
}

/// When a signal makes a call fail with `EINTR`, as signal(7) says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Interruption {
    /// If it has a handler.
    Handler,
    /// Also if it stops the process.
    HandlerOrStop,
    /// As without a timeout, where `SA_RESTART` may restart the call. Its deadline is absolute.
    AsUntimed,
}

/// See the [module](self).
#[derive(Clone, Copy, Debug)]
pub(super) struct TimedCall {
    pub(super) rule: Rule,
    pub(super) needs: Waits,
    start: Start,
    /// The position of its timeout.
    pub(super) position: usize,
    pub(super) format: Format,
    /// The error number with which it times out, or 0.
    pub(super) expiry: c_int,
    pub(super) rest: Rest,
    pub(super) interruption: Interruption,
    /// Whether it clears the three sets of descriptors of `select`.
    pub(super) has_sets: bool,
}

const fn call(
    needs: Waits,
    number: c_long,
    start: Start,
    position: usize,
    expiry: c_int,
    conditions: &'static [Condition],
) -> TimedCall {
    let rule = Rule { number, conditions };
    TimedCall {
        rule,
        needs,
        start,
        position,
        format: Timespec,
        expiry,
        rest: Rest::Nowhere,
        interruption: Interruption::Handler,
        has_sets: false,
    }
}

const fn futex(needs: Waits, start: Start, conditions: &'static [Condition]) -> TimedCall {
    call(needs, libc::SYS_futex, start, 3, ETIMEDOUT, conditions)
}

const fn restartable(timed: TimedCall) -> TimedCall {
    TimedCall { interruption: Interruption::AsUntimed, ..timed }
}

const fn stoppable(timed: TimedCall) -> TimedCall {
    TimedCall { interruption: Interruption::HandlerOrStop, ..timed }
}

const fn sleep(needs: Waits, start: Start, conditions: &'static [Condition]) -> TimedCall {
    let rest = if matches!(start, Now) { Rest::InNext } else { Rest::Nowhere };
    TimedCall { rest, ..call(needs, libc::SYS_clock_nanosleep, start, 2, 0, conditions) }
}

const fn timer(needs: Waits, number: c_long, conditions: &'static [Condition]) -> TimedCall {
    restartable(TimedCall { format: Timer, ..call(needs, number, OfTimer, 2, 0, conditions) })
}

const fn relative(number: c_long, position: usize, conditions: &'static [Condition]) -> TimedCall {
    call(All, number, Now, position, 0, conditions)
}

const fn epoll(number: c_long) -> TimedCall {
    TimedCall {
        format: Millis,
        ..stoppable(relative(number, 3, &[Has(3, !0), Lacks(3, c_int::MIN)]))
    }
}

const fn select(number: c_long, format: Format) -> TimedCall {
    TimedCall { format, rest: Rest::InPlace, has_sets: true, ..relative(number, 4, &[NotNull(4)]) }
}

const WALL: Start = Clock(libc::CLOCK_REALTIME);
const MONOTONIC: Start = Clock(libc::CLOCK_MONOTONIC);

const CALLS: &[TimedCall] = &[
    futex(Wall, WALL, &[Has(1, REALTIME), FUTEX_UNTIL, NotNull(3)]),
    futex(All, MONOTONIC, &[FUTEX_UNTIL, Lacks(1, REALTIME), NotNull(3)]),
    futex(All, Now, &[OneOf(1, FUTEX_FLAGS, &[libc::FUTEX_WAIT]), NotNull(3)]),
    restartable(futex(Wall, WALL, &[Has(1, REALTIME), FUTEX_PI_UNTIL, NotNull(3)])),
    restartable(futex(All, MONOTONIC, &[FUTEX_PI_UNTIL, Lacks(1, REALTIME), NotNull(3)])),
    restartable(futex(Wall, WALL, &[OneOf(1, FUTEX_FLAGS, &[libc::FUTEX_LOCK_PI]), NotNull(3)])),
    restartable(call(Wall, libc::SYS_futex_waitv, Argument(4), 3, ETIMEDOUT, &[NotNull(3)])),
    restartable(call(Wall, FUTEX_WAIT, Argument(5), 4, ETIMEDOUT, &[NotNull(4)])),
    restartable(call(Wall, libc::SYS_mq_timedsend, WALL, 4, ETIMEDOUT, &[NotNull(4)])),
    restartable(call(Wall, libc::SYS_mq_timedreceive, WALL, 4, ETIMEDOUT, &[NotNull(4)])),
    sleep(Wall, Argument(0), &[Has(1, ABSOLUTE), OneOf(0, 0, WALL_CLOCKS)]),
    sleep(All, Argument(0), &[Has(1, ABSOLUTE), OneOf(0, 0, MONOTONIC_CLOCKS)]),
    sleep(All, Now, &[Lacks(1, ABSOLUTE), OneOf(0, 0, WALL_CLOCKS)]),
    sleep(All, Now, &[Lacks(1, ABSOLUTE), OneOf(0, 0, MONOTONIC_CLOCKS)]),
    timer(Wall, libc::SYS_timerfd_settime, &[Has(1, ABSOLUTE)]),
    timer(Wall, libc::SYS_timer_settime, &[Has(1, ABSOLUTE)]),
    timer(All, libc::SYS_timerfd_settime, &[]),
    timer(All, libc::SYS_timer_settime, &[]),
    TimedCall { rest: Rest::InNext, ..relative(libc::SYS_nanosleep, 0, &[]) },
    TimedCall { rest: Rest::InPlace, ..relative(libc::SYS_ppoll, 2, &[NotNull(2)]) },
    select(libc::SYS_pselect6, Timespec),
    epoll(libc::SYS_epoll_pwait),
    stoppable(relative(libc::SYS_epoll_pwait2, 3, &[NotNull(3)])),
    stoppable(call(All, libc::SYS_rt_sigtimedwait, Now, 2, EAGAIN, &[NotNull(2)])),
    stoppable(call(Skipping, libc::SYS_semtimedop, Now, 3, EAGAIN, &[NotNull(3)])),
    stoppable(call(Skipping, libc::SYS_io_getevents, Now, 4, 0, &[NotNull(4)])),
    #[cfg(target_arch = "x86_64")]
    epoll(libc::SYS_epoll_wait),
    #[cfg(target_arch = "x86_64")]
    select(libc::SYS_select, Format::Timeval),
    #[cfg(target_arch = "x86_64")]
    TimedCall {
        format: Millis,
        ..relative(libc::SYS_poll, 2, &[Has(2, !0), Lacks(2, c_int::MIN)])
    },
];

/// Calls whose timeout is an option of their socket, and a `connect` with such a timeout. No rule reports them.
pub(super) const ON_SOCKET: TimedCall =
    stoppable(call(Skipping, libc::SYS_read, Now, 0, EAGAIN, &[]));
pub(super) const CONNECT: TimedCall = TimedCall { expiry: libc::EINPROGRESS, ..ON_SOCKET };

pub(super) fn all() -> impl Iterator<Item = &'static TimedCall> {
    CALLS.iter()
}

/// Whether a clock is one of a node, and does not count processor time.
pub(super) fn is_translated(clock: clockid_t) -> bool {
    WALL_CLOCKS.contains(&clock) || MONOTONIC_CLOCKS.contains(&clock)
}

/// The timeout of one call.
#[derive(Clone, Copy, Debug)]
pub(super) struct Timeout {
    pub(super) clock: clockid_t,
    pub(super) is_absolute: bool,
    pub(super) nanos: i64,
    /// The `timespec` after which a timer repeats.
    pub(super) interval: [u64; 2],
}

impl Timeout {
    pub(super) fn relative(nanos: i64) -> Timeout {
        Timeout { clock: libc::CLOCK_MONOTONIC, is_absolute: false, nanos, interval: [0, 0] }
    }
}

impl TimedCall {
    /// `None` if it is invalid, endless, stops a timer, or counts processor time.
    pub(super) fn timeout(&self, call: &Notification) -> io::Result<Option<Timeout>> {
        let (thread, argument) = (call.thread(), call.args[self.position]);
        let mut interval = [0, 0];
        let nanos = match self.format {
            Millis => Some(i64::from(argument as c_int) * MILLISECOND),
            Timer => {
                let [first, second, value @ ..] = thread::read_words::<4>(thread, argument)?;
                interval = [first, second];
                Timer.decode(value).filter(|nanos| *nanos > 0)
            }
            format => format.decode(thread::read_words(thread, argument)?),
        };
        let Some(nanos) = nanos else { return Ok(None) };
        let clock = match self.start {
            Now => Some(libc::CLOCK_MONOTONIC),
            Clock(clock) => Some(clock),
            Argument(position) => Some(call.args[position] as clockid_t),
            OfTimer => clock_of_timer(call)?,
        };
        let clock = clock.filter(|it| is_translated(*it));
        Ok(clock.map(|clock| Timeout {
            clock,
            is_absolute: self.is_absolute(call.args),
            nanos,
            interval,
        }))
    }

    fn is_absolute(&self, args: [u64; 6]) -> bool {
        match self.start {
            Now => false,
            OfTimer => args[1] as c_int & ABSOLUTE != 0,
            Clock(_) | Argument(_) => true,
        }
    }
}

impl Format {
    /// The nanoseconds of its smallest unit.
    fn unit(self) -> i64 {
        match self {
            Timespec | Timer => 1,
            Format::Timeval => 1_000,
            Millis => MILLISECOND,
        }
    }

    /// Nanoseconds, from seconds and their fraction.
    pub(super) fn decode(self, words: [u64; 2]) -> Option<i64> {
        let [seconds, fraction] = words.map(|word| i64::try_from(word).ok());
        let nanos = fraction?.checked_mul(self.unit()).filter(|nanos| *nanos < SECOND)?;
        seconds?.checked_mul(SECOND)?.checked_add(nanos)
    }

    pub(super) fn encode(self, nanos: i64) -> [u64; 2] {
        [nanos / SECOND, nanos % SECOND / self.unit()].map(i64::cast_unsigned)
    }
}

fn clock_of_timer(call: &Notification) -> io::Result<Option<clockid_t>> {
    let (thread, timer) = (call.thread(), call.args[0] as c_int);
    let (file, heading, field) = if call.number() == libc::SYS_timerfd_settime {
        (format!("fdinfo/{timer}"), None, "clockid: ")
    } else {
        ("timers".to_owned(), Some(format!("ID: {timer}")), "ClockID: ")
    };
    let text = match fs::read_to_string(format!("/proc/{thread}/{file}")) {
        // Not every kernel lists POSIX timers.
        Err(_) if heading.is_some() => return Err(io::Error::from_raw_os_error(libc::ENOSYS)),
        text => text?,
    };
    let mut lines = text.lines().skip_while(|line| heading.as_ref().is_some_and(|it| it != line));
    Ok(lines.find_map(|line| line.strip_prefix(field)?.parse().ok()))
}

//! [`SocketWaits`]: waits whose timeout is `SO_RCVTIMEO` or `SO_SNDTIMEO`, in a run that skips time.
//!
//! No filter can tell them from other reads and writes. So the timekeeper looks for them before each step,
//! once a program has set such an option. They begin when it first sees them, and only true time has passed
//! until then.

use std::collections::BTreeMap;
use std::io;

use nix::sys::socket::{getsockopt, sockopt};
use nix::sys::time::TimeValLike;
use nix::unistd::Pid;

use super::calls::{CONNECT, ON_SOCKET, TimedCall, Timeout};
use super::deadline::Deadline;
use super::traced::Traced;
use super::wait::{Activity, Position, Wait, activity};
use crate::clock::arch::Call;
use crate::clock::due::Due;
use crate::clock::page::Page;
use crate::procfs;
use crate::ptrace::status_of;
use crate::seccomp::Condition::OneOf;
use crate::seccomp::{Rule, thread};

/// The call that sets such a timeout.
pub(super) const RULE: Rule = Rule {
    number: libc::SYS_setsockopt,
    conditions: &[
        OneOf(1, 0, &[libc::SOL_SOCKET]),
        OneOf(2, 0, &[libc::SO_RCVTIMEO, libc::SO_SNDTIMEO]),
    ],
};

const RECEIVING: [i64; 7] = [
    libc::SYS_read,
    libc::SYS_readv,
    libc::SYS_recvfrom,
    libc::SYS_recvmsg,
    libc::SYS_recvmmsg,
    libc::SYS_accept,
    libc::SYS_accept4,
];
const SENDING: [i64; 5] =
    [libc::SYS_write, libc::SYS_writev, libc::SYS_sendto, libc::SYS_sendmsg, libc::SYS_sendmmsg];

/// See the [module](self).
#[derive(Default)]
pub(in crate::clock) struct SocketWaits(BTreeMap<Pid, Entry>);

struct Entry {
    wait: Wait,
    /// How often its thread had slept, which tells it from a later call.
    sleeps: Option<String>,
    /// The reading of the run's monotonic clock at which it ends.
    at: i64,
}

fn sleeps(thread: Pid) -> Option<String> {
    procfs::status(thread, "voluntary_ctxt_switches")
}

/// The timeout of a call in nanoseconds, and its kind; `None` if it has none.
fn timeout_of(process: Pid, call: &Call) -> Option<(i64, &'static TimedCall)> {
    let socket = || thread::duplicate(process, call.args[0] as i32).ok();
    let (timeout, timed) = if RECEIVING.contains(&call.number) {
        (getsockopt(&socket()?, sockopt::ReceiveTimeout), &ON_SOCKET)
    } else if SENDING.contains(&call.number) {
        (getsockopt(&socket()?, sockopt::SendTimeout), &ON_SOCKET)
    } else if call.number == libc::SYS_connect {
        (getsockopt(&socket()?, sockopt::SendTimeout), &CONNECT)
    } else {
        return None;
    };
    let nanos = timeout.ok()?.num_microseconds().saturating_mul(1_000);
    (nanos > 0).then_some((nanos, timed))
}

impl SocketWaits {
    /// Looks at a thread that may have run since the last look. `now` is the run's monotonic time.
    pub(in crate::clock) fn look(&mut self, process: Pid, thread: Pid, now: i64) {
        let earlier = self.0.remove(&thread);
        let Ok(Activity::In(call)) = activity(thread) else { return };
        let Some((nanos, timed)) = timeout_of(process, &call) else { return };
        let sleeps = sleeps(thread);
        let entry = earlier.filter(|it| it.sleeps == sleeps).unwrap_or_else(|| {
            let (timeout, deadline) =
                (Timeout::relative(nanos), Deadline { clock: 0, reading: 0, native: 0 });
            Entry {
                wait: Wait { thread, call, timed, timeout, deadline },
                sleeps,
                at: now.saturating_add(nanos),
            }
        });
        self.0.insert(thread, entry);
    }

    /// Ends those that are due. Returns when the next one is.
    pub(in crate::clock) fn attend(&mut self, now: i64, page: &Page) -> Due {
        let mut due = Due::NEVER;
        self.0.retain(|thread, entry| {
            if entry.at > now {
                due = due.and(Due::at(entry.at, entry.wait.timeout.nanos));
                return true;
            }
            let is_inside = entry.wait.position().is_ok_and(|it| it == Position::Inside);
            // A thread of this process cannot be traced, nor one that has another tracer.
            let stays =
                is_inside && entry.sleeps == sleeps(*thread) && end(&entry.wait, page).is_err();
            if stays {
                due = due.and(Due::HELD);
            }
            stays
        });
        due
    }
}

fn end(wait: &Wait, page: &Page) -> io::Result<()> {
    let mut traced = Traced::asleep(wait.thread, true)?;
    loop {
        match status_of(wait.thread)? {
            Some(status) if libc::WIFSTOPPED(status) => {
                return traced.advance(wait, status, page).map(drop);
            }
            Some(_) => return Ok(()),
            None => std::thread::yield_now(),
        }
    }
}

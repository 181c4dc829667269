//! [`Wait`]: a call with a timeout that a thread has begun, and what it leaves in the thread's memory.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;

use nix::errno::Errno;
use nix::unistd::Pid;

use super::calls::{Format, Rest, TimedCall, Timeout};
use super::deadline::Deadline;
use crate::clock::arch::Call;
use crate::clock::page::Page;
use crate::clock::tracee::proc_dir;
use crate::seccomp::{Notification, thread};

/// The bytes below the stack pointer that a program may use.
const RED_ZONE: u64 = 128;
/// The most descriptors that a process can have by default, and so in a set of `select`.
const MAX_SET_BITS: u32 = 1 << 20;

/// See the [module](self).
#[derive(Clone, Copy, Debug)]
pub(super) struct Wait {
    pub(super) thread: Pid,
    pub(super) call: Call,
    pub(super) timed: &'static TimedCall,
    pub(super) timeout: Timeout,
    pub(super) deadline: Deadline,
}

/// Where the thread of a wait is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Position {
    /// Asleep in a call with the same instruction and arguments.
    Inside,
    /// It has left the wait, or has not yet fallen asleep.
    Running,
    Elsewhere,
}

impl Wait {
    pub(super) fn new(
        call: &Notification,
        timed: &'static TimedCall,
        timeout: Timeout,
        page: &Page,
    ) -> Wait {
        Wait {
            thread: call.thread(),
            call: Call { number: call.number(), args: call.args, end: call.instruction },
            timed,
            timeout,
            deadline: Deadline::new(timeout, page),
        }
    }

    /// Finds out without disturbing the thread.
    pub(super) fn position(&self) -> io::Result<Position> {
        Ok(match activity(self.thread)? {
            Activity::Running => Position::Running,
            Activity::In(call)
                if [self.call.number, libc::SYS_restart_syscall].contains(&call.number)
                    && call.args == self.call.args
                    && [self.call.end, self.call.start()].contains(&call.end) =>
            {
                Position::Inside
            }
            Activity::In(_) | Activity::Other => Position::Elsewhere,
        })
    }

    /// The call that the thread makes instead: the same wait without a timeout, or a timer with the true
    /// time. That is stored below this stack pointer, so the thread must not run before the call.
    pub(super) fn replacement(&self, stack: u64, page: &Page) -> io::Result<Call> {
        let mut call = self.call;
        if [libc::SYS_nanosleep, libc::SYS_clock_nanosleep].contains(&call.number) {
            // The first argument must stay on aarch64. Without descriptors, it is not used.
            return Ok(Call {
                number: libc::SYS_ppoll,
                args: [call.args[0], 0, 0, 0, 0, 0],
                ..call
            });
        }
        call.args[self.timed.position] = match self.timed.format {
            Format::Millis => u64::MAX,
            Format::Timespec | Format::Timeval => 0,
            Format::Timer => self.store_timer(stack, page)?,
        };
        Ok(call)
    }

    fn store_timer(&self, stack: u64, page: &Page) -> io::Result<u64> {
        let (line, now) = self.deadline.read(page);
        let start = if self.timeout.is_absolute { now } else { 0 };
        // It is never set again, so it must not assume that a rate lasts. Zero would stop it.
        let expiry = (start + (self.deadline.reading - line.at(now))).max(1);
        let words = [self.timeout.interval, Format::Timer.encode(expiry)];
        let bytes: Vec<u8> = words.as_flattened().iter().flat_map(|it| it.to_ne_bytes()).collect();
        let address = stack.wrapping_sub(RED_ZONE + bytes.len() as u64) & !15;
        if thread::write(self.thread, address, &bytes).is_err() {
            // Unlike that call, this file makes a stack grow.
            let memory = File::options().write(true).open(format!("/proc/{}/mem", self.thread));
            memory.map_err(|_| Errno::ESRCH)?.write_all_at(&bytes, address)?;
        }
        Ok(address)
    }

    /// Whether the program learns how much of its timeout was left.
    pub(super) fn has_rest(&self) -> bool {
        self.place_of_rest(true) != 0
    }

    fn place_of_rest(&self, is_interrupted: bool) -> u64 {
        match self.timed.rest {
            Rest::InPlace => self.call.args[self.timed.position],
            Rest::InNext if is_interrupted => self.call.args[self.timed.position + 1],
            Rest::InNext | Rest::Nowhere => 0,
        }
    }

    /// Stores these nanoseconds where the call returns the rest of its timeout.
    pub(super) fn store_rest(&self, nanos: i64, is_interrupted: bool) {
        let place = self.place_of_rest(is_interrupted);
        if place != 0 {
            // As in the kernel, a timeout in read-only memory is not an error.
            let _ = thread::write_words(self.thread, place, self.timed.format.encode(nanos));
        }
    }

    /// Stores what an interrupted call lacks of one that has timed out, and returns the result of that.
    pub(super) fn expire(&self) -> u64 {
        self.store_rest(0, false);
        let [bits, sets @ .., _, _] = self.call.args;
        let mut errno = self.timed.expiry;
        if self.timed.has_sets {
            let empty = vec![0; (bits as u32).min(MAX_SET_BITS).div_ceil(8) as usize];
            for set in sets {
                if set != 0 && thread::write(self.thread, set, &empty).is_err() {
                    errno = libc::EFAULT;
                }
            }
        }
        failure(errno)
    }
}

/// What a thread does.
pub(super) enum Activity {
    Running,
    /// It is asleep or stopped in this call.
    In(Call),
    /// It is stopped outside of a call, or has ended.
    Other,
}

/// Reads it from /proc.
pub(super) fn activity(thread: Pid) -> io::Result<Activity> {
    let Ok(folder) = proc_dir(thread) else { return Ok(Activity::Other) };
    let line = fs::read_to_string(folder.join("syscall"))?;
    let mut words = line.split_whitespace();
    let Ok(number) = words.next().unwrap_or_default().parse() else { return Ok(Activity::Running) };
    let values =
        words.filter_map(|word| u64::from_str_radix(word.trim_start_matches("0x"), 16).ok());
    Ok(match <[u64; 8]>::try_from(Vec::from_iter(values)) {
        Ok([args @ .., _stack, end]) => Activity::In(Call { number, args, end }),
        Err(_) => Activity::Other,
    })
}

/// What a system call returns for this error number.
pub(super) fn failure(errno: libc::c_int) -> u64 {
    (-i64::from(errno)).cast_unsigned()
}

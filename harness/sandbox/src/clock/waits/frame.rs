//! [`Frame`]: the state of a translated wait, on the stack of its thread.
//!
//! It is small, because the stack may be that of a goroutine.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt;

use nix::errno::Errno;
use nix::unistd::Pid;

use super::calls::{self, Format, Rest, TimedCall, Timeout};
use super::deadline::Deadline;
use super::redirect::Seized;
use crate::clock::arch;
use crate::clock::line::CLOCKS;
use crate::clock::page::Page;
use crate::clock::wait_abi::{ARGS, EXPIRY, FLAGS, MASK, NUMBER, RESULT, RETURN, STACK};
use crate::seccomp::{Condition, MARK, Notification, thread};

// The positions of the words that the shim does not use.
/// The number of its [`TimedCall`].
const ROW: usize = 19;
const CLOCK: usize = 20;
const DEADLINE: usize = 21;
/// The sum of the parts of the wait so far.
const WAITED: usize = 22;
/// The private timeout, after the interval of a timer.
const INTERVAL: usize = 23;
const TIMEOUT: usize = 25;
const WORDS: usize = 27;

/// The bytes below the stack pointer that a program may use.
const RED_ZONE: u64 = 128;
/// A part of a wait is an eighth of those before it, within these nanoseconds. A wait notices a change
/// of its clock only between two parts.
const SHORTEST_PART_NS: i64 = 50_000_000;
const LONGEST_PART_NS: i64 = 500_000_000;
/// The most descriptors in a set of `select` that the stack has room for.
const MAX_SET_BITS: u32 = 16_384;

/// See the [module](self).
pub(super) struct Frame {
    thread: Pid,
    address: u64,
    words: [u64; WORDS],
    timed: TimedCall,
    /// The sets of a `select` as the program has passed them. They follow the words.
    sets: Vec<u8>,
}

impl Frame {
    pub(super) fn new(
        call: &Notification,
        row: usize,
        timed: &TimedCall,
        timeout: Timeout,
        deadline: Deadline,
    ) -> io::Result<Frame> {
        let mut words = [0; WORDS];
        words[..NUMBER].copy_from_slice(&call.args);
        words[ARGS..RETURN].copy_from_slice(&call.args);
        words[INTERVAL..TIMEOUT].copy_from_slice(&timeout.interval);
        for condition in timed.rule.conditions {
            if let Condition::Unmarked(position) = *condition {
                let word = &mut words[position as usize];
                *word = u64::from(MARK) << 32 | u64::from(*word as u32);
            }
        }
        let always_asks = timed.rest != Rest::Nowhere || !arch::SHIM_RESTORES_REGISTERS;
        words[NUMBER] = call.number().cast_unsigned();
        words[EXPIRY] = result_of(timed.expiry);
        words[MASK] = if always_asks { 0 } else { u64::MAX };
        words[RETURN] = call.instruction;
        words[ROW] = row as u64;
        words[CLOCK] = deadline.clock as u64;
        words[DEADLINE] = deadline.reading.cast_unsigned();
        let mut frame =
            Frame { thread: call.thread(), address: 0, words, timed: *timed, sets: Vec::new() };
        for (address, length) in frame.places_of_sets()? {
            let start = frame.sets.len();
            frame.sets.resize(start + length, 0);
            thread::read(frame.thread, address, &mut frame.sets[start..])?;
        }
        Ok(frame)
    }

    pub(super) fn read(thread: Pid, address: u64) -> io::Result<Frame> {
        let words: [u64; WORDS] = thread::read_words(thread, address)?;
        let timed = calls::all().nth(words[ROW] as usize).filter(|_| words[CLOCK] < CLOCKS as u64);
        Ok(Frame { thread, address, words, timed: *timed.ok_or(Errno::EINVAL)?, sets: Vec::new() })
    }

    /// Pushes it, and lets the thread continue at `entry` in the shim.
    pub(super) fn enter(mut self, thread: &Seized, entry: u64, page: &Page) -> io::Result<()> {
        let registers = thread.registers()?;
        (self.words[STACK], self.words[FLAGS]) = (registers.stack(), registers.flags());
        let length = (8 * WORDS + self.sets.len()) as u64;
        self.address = registers.stack().wrapping_sub(RED_ZONE + length) & !15;
        self.set_timeout(page);
        let bytes = [self.words.map(u64::to_ne_bytes).as_flattened(), &self.sets].concat();
        if thread::write(self.thread, self.address, &bytes).is_err() {
            // Unlike that call, this file makes a stack grow.
            let memory = File::options().write(true).open(format!("/proc/{}/mem", self.thread));
            memory.map_err(|_| Errno::ESRCH)?.write_all_at(&bytes, self.address)?;
        }
        thread.set_registers(&registers.returning(entry, self.address, self.args(), 0))
    }

    /// Lets the thread return from the call of the program.
    pub(super) fn leave(&self, thread: &Seized) -> io::Result<()> {
        let [number, to, stack, result] = [NUMBER, RETURN, STACK, RESULT].map(|at| self.words[at]);
        let registers = thread.registers()?.system_call(to, number.cast_signed(), self.args());
        thread.set_registers(&registers.returning(to, stack, self.args(), result))
    }

    /// Prepares the next part of the wait, or the end of its call. Returns whether a part follows.
    pub(super) fn prolong(&mut self, page: &Page) -> io::Result<bool> {
        let TimedCall { position, format, rest, .. } = self.timed;
        let (line, now) = self.deadline().read(page);
        let missing = self.deadline().reading.saturating_sub(line.at(now)).max(0);
        if missing > 0 && self.words[RESULT] == self.words[EXPIRY] && format != Format::Timer {
            self.restore_sets()?;
            self.set_timeout(page);
            return thread::write_words(self.thread, self.address, self.words).map(|()| true);
        }
        let place = match rest {
            Rest::InPlace => self.args()[position],
            Rest::InNext if self.words[RESULT] == result_of(libc::EINTR) => {
                self.args()[position + 1]
            }
            _ => 0,
        };
        if place != 0 {
            // As in the kernel, a timeout in read-only memory is not an error.
            let _ = thread::write_words(self.thread, place, format.encode(missing));
        }
        Ok(false)
    }

    fn set_timeout(&mut self, page: &Page) {
        let TimedCall { position, format, .. } = self.timed;
        let (line, now) = self.deadline().read(page);
        let start = if self.timed.is_absolute(self.args()) { now } else { 0 };
        let span = if format == Format::Timer {
            // It is never set again, so it must not assume that a rate lasts. Zero would stop it.
            (self.deadline().reading - line.at(now)).max(1 - start)
        } else {
            let part =
                (self.words[WAITED].cast_signed() / 8).clamp(SHORTEST_PART_NS, LONGEST_PART_NS);
            self.words[WAITED] += part.cast_unsigned();
            self.deadline().distance(&line, now).min(part) + format.unit() - 1
        };
        self.words[TIMEOUT..].copy_from_slice(&format.encode(start.saturating_add(span)));
        self.words[position] = match format {
            Format::Millis => (span / format.unit()).cast_unsigned(),
            Format::Timer => self.address + 8 * INTERVAL as u64,
            Format::Timespec | Format::Timeval => self.address + 8 * TIMEOUT as u64,
        };
    }

    fn deadline(&self) -> Deadline {
        Deadline { clock: self.words[CLOCK] as usize, reading: self.words[DEADLINE].cast_signed() }
    }

    /// The arguments of the program.
    fn args(&self) -> [u64; 6] {
        std::array::from_fn(|position| self.words[ARGS + position])
    }

    /// The address and the length of each set of a `select`.
    fn places_of_sets(&self) -> io::Result<Vec<(u64, usize)>> {
        let [bits, sets @ .., _, _] = self.args();
        let bits = if self.timed.has_sets { bits as u32 } else { 0 };
        if bits > MAX_SET_BITS {
            return Err(Errno::ENOSYS.into());
        }
        let given = sets.into_iter().filter(|address| *address != 0 && bits > 0);
        Ok(given.map(|address| (address, bits.div_ceil(8) as usize)).collect())
    }

    fn restore_sets(&self) -> io::Result<()> {
        let mut saved = self.address + 8 * WORDS as u64;
        for (address, length) in self.places_of_sets()? {
            let mut set = vec![0; length];
            thread::read(self.thread, saved, &mut set)?;
            thread::write(self.thread, address, &set)?;
            saved += length as u64;
        }
        Ok(())
    }
}

/// What a system call returns for this error number.
fn result_of(errno: libc::c_int) -> u64 {
    (-i64::from(errno)).cast_unsigned()
}

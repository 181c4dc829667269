//! What a program submits to io_uring. Node.js uses a ring only for `epoll_ctl`, which matters neither
//! to clocks nor to points.

use std::fs;

use super::Condition::NotNull;
use super::{Notification, Rule};

/// The calls to report. With `IORING_SETUP_SQPOLL`, only the setup is a call.
pub(crate) const RULES: [Rule; 2] = [SETUP, ENTER];
pub(crate) const SETUP: Rule = Rule { number: libc::SYS_io_uring_setup, conditions: &[NotNull(1)] };
pub(crate) const ENTER: Rule = Rule { number: libc::SYS_io_uring_enter, conditions: &[] };

const SETUP_SQPOLL: u64 = 1 << 1;
const ENTER_EXT_ARG: u64 = 1 << 3;
const ENTER_REGISTERED_RING: u64 = 1 << 4;
/// Operations by their names, and by the numbers that Linux printed before 6.0.
const TIMEOUTS: &[&str] = &["TIMEOUT", "11", "TIMEOUT_REMOVE", "12", "LINK_TIMEOUT", "15"];
const POLLS: &[&str] = &["NOP", "0", "POLL_ADD", "6", "POLL_REMOVE", "7", "EPOLL_CTL", "29"];

/// What a stopped call passes to a ring.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Submitted {
    pub(crate) has_timeout: bool,
    /// Whether it has an operation on a file or a socket.
    pub(crate) has_io: bool,
}

/// What danso cannot see may be anything.
const UNSEEN: Submitted = Submitted { has_timeout: true, has_io: true };

impl Submitted {
    /// By a call that one of the [`RULES`] has stopped.
    pub(crate) fn by(call: &Notification) -> Submitted {
        if call.number() == libc::SYS_io_uring_setup {
            // The third field of `struct io_uring_params` has the flags.
            return match super::thread::read_words(call.thread(), call.args[1]) {
                Ok([_, flags]) if flags & SETUP_SQPOLL == 0 => Submitted::default(),
                _ => UNSEEN,
            };
        }
        let [ring, count, _, flags, ..] = call.args;
        let mut submitted = if count as u32 == 0 {
            Submitted::default()
        } else if flags & ENTER_REGISTERED_RING != 0 {
            UNSEEN
        } else {
            let info =
                fs::read_to_string(format!("/proc/{}/fdinfo/{}", call.thread(), ring as i32));
            Submitted::listed_in(&info.unwrap_or_default())
        };
        submitted.has_timeout |= flags & ENTER_EXT_ARG != 0;
        submitted
    }

    /// The fdinfo of a ring lists the pending entries since Linux 5.16.
    fn listed_in(info: &str) -> Submitted {
        if !info.contains("\nSQEs:") {
            return UNSEEN;
        }
        let mut submitted = Submitted::default();
        for entry in info.split(": opcode:").skip(1) {
            let operation = entry.split(',').next().unwrap_or_default();
            if TIMEOUTS.contains(&operation) {
                submitted.has_timeout = true;
            } else if !POLLS.contains(&operation) {
                submitted.has_io = true;
            }
        }
        submitted
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed(operations: &[&str]) -> (bool, bool) {
        let mut info = format!("pos:\t0\nSQEs:\t{}\n", operations.len());
        for (index, operation) in operations.iter().enumerate() {
            info += &format!("{index:5}: opcode:{operation}, fd:3, flags:0, off:0\n");
        }
        let submitted = Submitted::listed_in(&(info + "CQEs:\t0\n"));
        (submitted.has_timeout, submitted.has_io)
    }

    #[test]
    fn operations_are_classified_by_name_or_number() {
        assert_eq!(listed(&["EPOLL_CTL", "29"]), (false, false));
        assert_eq!(listed(&["EPOLL_CTL", "TIMEOUT"]), (true, false));
        assert_eq!(listed(&["3"]), (false, true));
        assert_eq!(listed(&["WRITE", "LINK_TIMEOUT"]), (true, true));
    }

    #[test]
    fn a_ring_that_lists_nothing_may_carry_anything() {
        assert_eq!(Submitted::listed_in("pos:\t0\nSqThread:\t-1\n"), UNSEEN);
    }
}

//! [`Filter`]: the BPF program that selects the system calls to report.

use std::io;
use std::os::fd::{FromRawFd, OwnedFd};

use libc::{c_int, c_long};

/// No rule may report a `sendmsg` or `sendto` with this flag, which has no effect on them. A
/// process that has installed a filter sends with it as long as no process reads the listener.
pub(crate) const UNREPORTED: c_int = libc::MSG_CMSG_CLOEXEC;

/// The architecture of this program as filters see it; `None` if they are not written for it.
const AUDIT_ARCH: Option<u32> = if cfg!(target_arch = "x86_64") {
    Some(0xc000_003e)
} else if cfg!(all(target_arch = "aarch64", target_endian = "little")) {
    Some(0xc000_00b7)
} else {
    None
};

const LOAD: u16 = (libc::BPF_LD | libc::BPF_W | libc::BPF_ABS) as u16;
const EQUAL: u16 = (libc::BPF_JMP | libc::BPF_JEQ | libc::BPF_K) as u16;
const ANY_FLAG: u16 = (libc::BPF_JMP | libc::BPF_JSET | libc::BPF_K) as u16;
const RETURN: u16 = (libc::BPF_RET | libc::BPF_K) as u16;
/// Offsets in `struct seccomp_data`, the input of a filter.
const NUMBER_AT: u32 = 0;
const ARCH_AT: u32 = 4;
const ARGS_AT: u32 = 16;
/// Only a fatal signal cancels a call whose notification was received. Since Linux 5.19.
const WAIT_KILLABLE_RECV: libc::c_ulong = 1 << 5;

/// A system call is reported if it fulfils all conditions. A filter has one rule for each number.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rule {
    pub(crate) number: c_long,
    pub(crate) conditions: &'static [Condition],
}

/// A condition for the argument at a position.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Condition {
    /// It has one of these flags.
    Has(u32, c_int),
    /// It has none of them.
    Lacks(u32, c_int),
}

/// See the [module](self).
#[derive(Debug)]
pub(crate) struct Filter {
    program: Vec<libc::sock_filter>,
}

impl Filter {
    pub(crate) fn new(rules: &[Rule]) -> Filter {
        let jump = |code, k, jt, jf| libc::sock_filter { code, jt, jf, k };
        let statement = |code, k| jump(code, k, 0, 0);
        let allow = statement(RETURN, libc::SECCOMP_RET_ALLOW);
        let mut program = vec![
            statement(LOAD, ARCH_AT),
            jump(EQUAL, AUDIT_ARCH.unwrap_or_default(), 1, 0),
            allow,
            statement(LOAD, NUMBER_AT),
        ];
        for rule in rules {
            // The instructions of this rule that are still to come; the last one allows the call.
            let mut left = 2 * rule.conditions.len() as u8 + 2;
            program.push(jump(EQUAL, rule.number as u32, 0, left));
            for condition in rule.conditions {
                left -= 2;
                let (position, flags, if_set, if_clear) = match *condition {
                    Condition::Has(position, flags) => (position, flags, 0, left - 1),
                    Condition::Lacks(position, flags) => (position, flags, left - 1, 0),
                };
                program.push(statement(LOAD, ARGS_AT + 8 * position));
                program.push(jump(ANY_FLAG, flags.cast_unsigned(), if_set, if_clear));
            }
            program.extend([statement(RETURN, libc::SECCOMP_RET_USER_NOTIF), allow]);
        }
        program.push(allow);
        Filter { program }
    }

    /// Installs the filter in this thread permanently, and returns its listener. Makes
    /// async-signal-safe calls only.
    pub(crate) fn install(&self) -> io::Result<OwnedFd> {
        // A signal must not cancel a notification that was already received: its caller is being
        // seized or held, and the restarted call would be counted again.
        self.install_with(WAIT_KILLABLE_RECV)
    }

    /// Like [`Filter::install`], for Linux before 5.19, where every signal cancels a stopped call.
    pub(crate) fn install_interruptible(&self) -> io::Result<OwnedFd> {
        self.install_with(0)
    }

    fn install_with(&self, flags: libc::c_ulong) -> io::Result<OwnedFd> {
        if AUDIT_ARCH.is_none() {
            return Err(io::Error::from_raw_os_error(libc::ENOSYS));
        }
        match self.listener(flags) {
            Err(error) if error.raw_os_error() == Some(libc::EACCES) => {
                // Without privileges, the kernel requires that the process can never gain any.
                nix::sys::prctl::set_no_new_privs()?;
                self.listener(flags)
            }
            result => result,
        }
    }

    fn listener(&self, flags: libc::c_ulong) -> io::Result<OwnedFd> {
        let program = libc::sock_fprog {
            len: self.program.len() as u16,
            filter: self.program.as_ptr().cast_mut(),
        };
        let flags = libc::SECCOMP_FILTER_FLAG_NEW_LISTENER | flags;
        // SAFETY: the kernel reads the program, which is valid until the call returns.
        let fd = unsafe {
            libc::syscall(
                libc::SYS_seccomp,
                libc::SECCOMP_SET_MODE_FILTER,
                flags,
                &raw const program,
            )
        };
        if fd < 0 {
            return Err(io::Error::last_os_error());
        }
        // SAFETY: the kernel has just created this descriptor, and nothing else owns it.
        Ok(unsafe { OwnedFd::from_raw_fd(fd as i32) })
    }
}

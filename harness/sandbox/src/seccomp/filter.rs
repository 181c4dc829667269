//! [`Filter`]: the BPF program that selects the system calls to report.

use std::io;
use std::os::fd::{FromRawFd, OwnedFd};

use libc::{c_int, c_long};

use super::Notification;
use super::unfiltered::spawn_unfiltered;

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
const AND: u16 = (libc::BPF_ALU | libc::BPF_AND | libc::BPF_K) as u16;
const RETURN: u16 = (libc::BPF_RET | libc::BPF_K) as u16;
/// Offsets in `struct seccomp_data`, the input of a filter.
const NUMBER_AT: u32 = 0;
const ARCH_AT: u32 = 4;
const ARGS_AT: u32 = 16;
/// Only a fatal signal cancels a call whose notification was received. Since Linux 5.19.
const WAIT_KILLABLE_RECV: libc::c_ulong = 1 << 5;

/// A system call is reported if it fulfils all conditions of any rule.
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
    /// Without these flags, it is one of these values.
    OneOf(u32, c_int, &'static [c_int]),
    /// It is not a null pointer.
    NotNull(u32),
}

impl Rule {
    /// Whether it reports this call.
    pub(crate) fn matches(&self, call: &Notification) -> bool {
        self.number == call.number() && self.conditions.iter().all(|it| it.holds(call.args))
    }

    /// Instructions that report the call, or continue after their end.
    fn compile(&self) -> Vec<libc::sock_filter> {
        let mut code = vec![statement(RETURN, libc::SECCOMP_RET_USER_NOTIF)];
        for condition in self.conditions.iter().rev() {
            code.splice(..0, condition.compile(code.len() as u8));
        }
        // The next rule needs the number again.
        code.push(statement(LOAD, NUMBER_AT));
        code.insert(0, jump(EQUAL, self.number as u32, 0, code.len() as u8));
        code
    }
}

impl Condition {
    fn holds(self, args: [u64; 6]) -> bool {
        let low = |position: u32| args[position as usize] as c_int;
        match self {
            Condition::Has(position, flags) => low(position) & flags != 0,
            Condition::Lacks(position, flags) => low(position) & flags == 0,
            Condition::OneOf(position, flags, values) => values.contains(&(low(position) & !flags)),
            Condition::NotNull(position) => args[position as usize] != 0,
        }
    }

    /// Instructions that skip the `rest` of their rule unless it holds.
    fn compile(self, rest: u8) -> Vec<libc::sock_filter> {
        let low = |position| statement(LOAD, ARGS_AT + 8 * position);
        let high = |position| statement(LOAD, ARGS_AT + 8 * position + 4);
        match self {
            Condition::Has(position, flags) => {
                vec![low(position), jump(ANY_FLAG, flags.cast_unsigned(), 0, rest)]
            }
            Condition::Lacks(position, flags) => {
                vec![low(position), jump(ANY_FLAG, flags.cast_unsigned(), rest, 0)]
            }
            Condition::OneOf(position, flags, values) => {
                let mut code = vec![low(position), statement(AND, !flags.cast_unsigned())];
                for (value, later) in values.iter().zip((0..values.len() as u8).rev()) {
                    let otherwise = if later == 0 { rest } else { 0 };
                    code.push(jump(EQUAL, value.cast_unsigned(), later, otherwise));
                }
                code
            }
            Condition::NotNull(position) => {
                vec![low(position), jump(EQUAL, 0, 0, 2), high(position), jump(EQUAL, 0, rest, 0)]
            }
        }
    }
}

fn jump(code: u16, value: u32, if_true: u8, if_false: u8) -> libc::sock_filter {
    libc::sock_filter { code, jt: if_true, jf: if_false, k: value }
}

fn statement(code: u16, value: u32) -> libc::sock_filter {
    jump(code, value, 0, 0)
}

/// See the [module](self).
#[derive(Debug)]
pub(crate) struct Filter {
    program: Vec<libc::sock_filter>,
    may_interrupt: bool,
}

impl Filter {
    pub(crate) fn new(rules: &[Rule]) -> Filter {
        let allow = statement(RETURN, libc::SECCOMP_RET_ALLOW);
        let mut program = vec![
            statement(LOAD, ARCH_AT),
            jump(EQUAL, AUDIT_ARCH.unwrap_or_default(), 1, 0),
            allow,
            statement(LOAD, NUMBER_AT),
        ];
        program.extend(rules.iter().flat_map(Rule::compile));
        program.push(allow);
        Filter { program, may_interrupt: false }
    }

    /// Lets [`Filter::install`] fall back to [`Filter::install_interruptible`].
    #[must_use]
    pub(crate) fn allowing_interruptions(self) -> Filter {
        Filter { may_interrupt: true, ..self }
    }

    /// Installs the filter in this thread permanently, and returns its listener. Makes
    /// async-signal-safe calls only.
    pub(crate) fn install(&self) -> io::Result<OwnedFd> {
        // A signal must not cancel a notification that was already received: its caller is being
        // seized or held, and the restarted call would be counted again.
        match self.install_with(WAIT_KILLABLE_RECV) {
            Err(_) if self.may_interrupt => self.install_interruptible(),
            installed => installed,
        }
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

/// Whether the kernel can let a stopped call proceed: since Linux 5.5.
pub(crate) fn can_resume_calls() -> bool {
    let release = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
    let mut numbers = release.split('.').map(|number| number.parse::<u32>().ok());
    numbers.next().flatten().zip(numbers.next().flatten()) >= Some((5, 5))
}

/// Whether calls can be intercepted here, at least by [`Filter::install_interruptible`].
pub(crate) fn probe() -> io::Result<()> {
    if !can_resume_calls() {
        return Err(io::Error::other("this needs Linux 5.5"));
    }
    // A filter applies only to the thread that installs it.
    let trial = spawn_unfiltered("trial", || Filter::new(&[]).install_interruptible().map(drop))?;
    trial.join().unwrap_or_else(|_| Err(io::Error::other("the trial panicked")))
}

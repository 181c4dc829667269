//! Code specific to a processor architecture: the injected code, and access to registers. To
//! support another architecture, add a file here.

#[cfg(target_arch = "aarch64")]
mod aarch64;
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
mod shared;
#[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
mod unsupported;
#[cfg(target_arch = "x86_64")]
mod x86_64;

#[cfg(not(any(target_arch = "x86_64", target_arch = "aarch64")))]
pub(super) use self::unsupported::*;
#[cfg(target_arch = "aarch64")]
pub(super) use self::{aarch64::*, shared::*};
#[cfg(target_arch = "x86_64")]
pub(super) use self::{shared::*, x86_64::*};

/// The code injected into processes, byte for byte, and the offsets of its parts. Its first 16
/// bytes are the addresses of the two original functions that it calls; the parameter page follows
/// 4096 bytes after its start.
pub(super) struct Shim {
    pub(super) code: &'static [u8],
    /// Replacement for `clock_gettime` that reads the node's clocks.
    pub(super) clock_gettime: u64,
    /// Replacement for `gettimeofday`.
    pub(super) gettimeofday: u64,
    /// Replacement for `time`.
    pub(super) time: u64,
    /// The real `clock_gettime`, by system call.
    pub(super) true_clock_gettime: u64,
    /// The real `gettimeofday`, by system call.
    pub(super) true_gettimeofday: u64,
    /// A function that fails with `ENOSYS`.
    pub(super) missing: u64,
    /// A system call instruction.
    pub(super) gadget: u64,
    /// A breakpoint instruction.
    pub(super) breakpoint: u64,
}

/// A system call of a program.
#[derive(Clone, Copy, Debug)]
pub(super) struct Call {
    pub(super) number: i64,
    pub(super) args: [u64; 6],
    /// The address after its instruction.
    pub(super) end: u64,
}

impl Call {
    /// The address of its instruction.
    pub(super) fn start(&self) -> u64 {
        self.end - GADGET.len() as u64
    }
}

/// Bytes before the actual code, which differ between processes.
pub(super) const HEAD: usize = 64;

//! Code specific to a processor architecture: the injected code, and access to registers. To
//! support another architecture, add a file here.

#[cfg(target_arch = "x86_64")]
mod x86_64;
#[cfg(target_arch = "x86_64")]
pub(super) use x86_64::{Registers, SUPPORTED, jump_from, jump_to, shim};

#[cfg(not(target_arch = "x86_64"))]
mod unsupported;
#[cfg(not(target_arch = "x86_64"))]
pub(super) use unsupported::{Registers, SUPPORTED, jump_from, jump_to, shim};

/// The code injected into processes, byte for byte, and the offsets of its parts. Its first 16
/// bytes are the addresses of the two original functions that it calls; the parameter page follows
/// one page after its start.
pub(super) struct Shim {
    pub(super) code: Vec<u8>,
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
    /// A system call instruction.
    pub(super) gadget: u64,
    /// A breakpoint instruction.
    pub(super) breakpoint: u64,
}

/// Bytes before the actual code, which differ between processes.
pub(super) const HEAD: usize = 64;

/// The system call instruction.
#[cfg(target_arch = "x86_64")]
pub(super) const GADGET: &[u8] = &[0x0f, 0x05];
/// The system call instruction.
#[cfg(not(target_arch = "x86_64"))]
pub(super) const GADGET: &[u8] = &[];

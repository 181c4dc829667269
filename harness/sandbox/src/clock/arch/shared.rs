//! What is the same on all supported processors: the symbols of the shim, and access to registers.

use nix::sys::ptrace;
use nix::unistd::Pid;

use super::Shim;
use crate::clock::error::PatchError;

/// Whether processes can be patched on this processor.
pub(in crate::clock) const SUPPORTED: bool = true;

unsafe extern "C" {
    static danso_clock_start: u8;
    static danso_clock_end: u8;
    static danso_clock_gettime: u8;
    static danso_clock_gettimeofday: u8;
    static danso_clock_time: u8;
    static danso_clock_true_gettime: u8;
    static danso_clock_true_gettimeofday: u8;
    static danso_clock_missing: u8;
    static danso_clock_gadget: u8;
    static danso_clock_breakpoint: u8;
}

/// The code to inject.
pub(in crate::clock) fn shim() -> Result<Shim, PatchError> {
    let start = &raw const danso_clock_start;
    let offset = |symbol: *const u8| symbol as u64 - start as u64;
    let length = offset(&raw const danso_clock_end) as usize;
    // SAFETY: the assembler put these bytes into our own text section, between the two symbols.
    let code = unsafe { std::slice::from_raw_parts(start, length) };
    Ok(Shim {
        code,
        clock_gettime: offset(&raw const danso_clock_gettime),
        gettimeofday: offset(&raw const danso_clock_gettimeofday),
        time: offset(&raw const danso_clock_time),
        true_clock_gettime: offset(&raw const danso_clock_true_gettime),
        true_gettimeofday: offset(&raw const danso_clock_true_gettimeofday),
        missing: offset(&raw const danso_clock_missing),
        gadget: offset(&raw const danso_clock_gadget),
        breakpoint: offset(&raw const danso_clock_breakpoint),
    })
}

/// Whether the result of a call says that it was interrupted: `EINTR`, or one of the kernel's own
/// codes from `ERESTARTSYS` to `ERESTART_RESTARTBLOCK`.
pub(in crate::clock) fn is_interruption(result: u64) -> bool {
    let errno = result.cast_signed().wrapping_neg();
    errno == i64::from(libc::EINTR) || (512..=516).contains(&errno)
}

/// A stopped thread's registers.
#[derive(Clone, Copy)]
pub(in crate::clock) struct Registers(pub(super) libc::user_regs_struct);

impl Registers {
    pub(in crate::clock) fn get(pid: Pid) -> Result<Registers, PatchError> {
        ptrace::getregs(pid).map(Registers).map_err(|e| PatchError::new(pid, "its registers", e))
    }

    pub(in crate::clock) fn set(&self, pid: Pid) -> Result<(), PatchError> {
        ptrace::setregs(pid, self.0).map_err(|e| PatchError::new(pid, "its registers", e))
    }
}
